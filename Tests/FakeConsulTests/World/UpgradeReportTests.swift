// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

struct UpgradeReportTests {
    /// A program that uses the most common endpoints, and nothing that any release changes.
    private func recordOrdinaryProgram(
        _ settings: String = "",
        with release: String = "1.16"
    ) throws -> RecordedWorld {
        let text = #"simulation { consul_version = "\#(release)" \#(settings) }"#
        let recorded = try RecordedWorld(text, seed: 1)
        recorded.send(
            "PUT",
            "/v1/agent/service/register",
            #"{"Name":"web","Port":80,"Check":{"TTL":"30s"}}"#
        )

        recorded.send("PUT", "/v1/agent/check/pass/service:web")
        let session = recorded.send("PUT", "/v1/session/create", #"{"TTL":"10s"}"#)
        let id = try require(session.flatMap { JSONValue.reading($0.body)?.text("ID") })
        for number in 0..<5 {
            recorded.send("PUT", "/v1/kv/jobs/\(number)", "x")
            recorded.send("PUT", "/v1/kv/lock?acquire=\(id)", id)

            for (key, change) in [("jobs/\(number)", "cas"), ("lock", "acquire=\(id)&flags")] {
                let index = recorded.send("GET", "/v1/kv/\(key)")?.headers[.consulIndex] ?? ""
                recorded.send("PUT", "/v1/kv/\(key)?\(change)=\(index)", "y")
                recorded.send("GET", "/v1/kv/\(key)?index=\(index)&wait=1s")
            }

            recorded.send("PUT", "/v1/session/renew/\(id)")
            recorded.send("GET", "/v1/health/service/web?passing")
            recorded.send("GET", "/v1/catalog/service/web")
            recorded.send("GET", "/v1/kv/missing")
            recorded.world.advance(by: .seconds(3))
        }

        recorded.send("PUT", "/v1/event/fire/deploy", "small")
        recorded.send("PUT", "/v1/config", #"{"Kind":"service-defaults","Name":"web","Protocol":"http"}"#)
        recorded.send("PUT", "/v1/session/destroy/\(id)")
        return recorded
    }

    private func report(_ recorded: RecordedWorld) throws -> UpgradeReport {
        try UpgradeReport(Recording(recorded.bytes), from: .v1_16, to: .v1_22)
    }

    @Test func closedIdleStreams_dependOnTheServersRelease() throws {
        let settings = #"disable_coordinates = true simulation { consul_version = "2.0.3" servers = 1 clients = 1 }"#
        let recorded = try RecordedWorld(settings, seed: 1)
        for _ in 0..<3 {
            _ = recorded.world.send("PUT", "/v1/kv/a", "x", at: "c1")
            recorded.world.advance(by: .seconds(20))
        }

        let report = try UpgradeReport(Recording(recorded.bytes), to: require(ConsulRelease("2.0.4")))
        let withNewLeader = try require(report.mixed.first { $0.to == report.to })
        expectEqual(withNewLeader.findings.map(\.change), [.idleStreamsClosed], "\(report)")
    }

    @Test func changesOfConsul2_areNamed() throws {
        let recorded = try RecordedWorld(#"simulation { consul_version = "1.22" }"#, seed: 1)
        recorded.send(
            "PUT",
            "/v1/catalog/register",
            #"{"Node":"n","Address":"a","Service":{"Service":"web"}}"#
        )

        recorded.send(
            "PUT",
            "/v1/txn",
            #"[{"Service":{"Verb":"set","Node":"n","Service":{"ID":"web","Service":"b"}}}]"#
        )

        recorded.send("PUT", "/v1/kv/a//b", "x")
        let report = try UpgradeReport(Recording(recorded.bytes), from: .v1_22, to: .v2_0)
        for change in [Change.transactionNames, .temporaryRedirects] {
            expect("\(report)".contains(change.text), "\(report)")
        }
    }

    @Test(arguments: ["", "servers = 3 clients = 1"])
    func ordinaryProgram_hasNoHarmfulFindings(settings: String) throws {
        let report = try report(recordOrdinaryProgram(settings))
        expect(report.findings.isEmpty, "\(report)")
        expect(!report.isHarmful, "\(report)")
        expect(
            "\(report)",
            hasPrefix: "No differences between Consul 1.16.4 and 1.22.0 in 66 requests",
            "\(report)"
        )
    }

    /// It makes no difference with which release the program was recorded.
    @Test(arguments: ["1.16", "1.22"])
    func programThatBreaks_getsItsThreeReasons(release: String) throws {
        let recorded = try recordOrdinaryProgram(with: release)
        for color in ["red", "blue"] {
            recorded.send("PUT", "/v1/kv/\(color)%20", "x")
        }

        for _ in 0..<3 {
            recorded.send("PUT", "/v1/event/fire/deploy", String(repeating: "x", count: 400))
        }

        recorded.send("PUT", "/v1/config", #"{"Kind":"service-defaults","Name":"dns","Protocol":"udp"}"#)
        // These find the data all the same, so they don't appear.
        recorded.send("GET", "/v1/config/service-defaults/dns")
        recorded.send("GET", "/v1/kv/?keys")
        recorded.send("GET", "/v1/event/list")
        let report = try report(recorded)
        expectEqual(
            report.findings.map(\.request),
            ["PUT /v1/kv/red%20", "PUT /v1/event/fire/deploy", "PUT /v1/config"]
        )
        expectEqual(report.findings.map(\.change), [.keyChecks, .eventLimit, .noUDP])
        expectEqual(report.findings.map(\.count), [2, 3, 1])
        expect(report.isHarmful)
        expect(report.findings.allSatisfy(\.isHarmful))
        expect("\(report)", contains: "PUT /v1/event/fire/deploy (3 times): 200, now 413: ", "\(report)")
    }

    @Test func hourWithBothReleases_hasFindingsOfItsOwn() throws {
        let recorded = try RecordedWorld(#"simulation { consul_version = "1.22" }"#, seed: 1)
        recorded.send(
            "PUT",
            "/v1/config",
            #"{"Kind":"service-defaults","Name":"web","MaxRequestHeadersKB":96}"#
        )

        recorded.send("GET", "/v1/config/service-defaults/web")
        recorded.send("PUT", "/v1/config", #"{"Kind":"service-defaults","Name":"dns","Protocol":"udp"}"#)
        let parts = try "\(report(recorded))".components(separatedBy: "During the upgrade, with the agent on ")
        guard parts.count == 3 else { return expect(false, "\(parts)") }

        expect(parts[1], hasPrefix: "1.22.0 and the leader on 1.16.4", "\(parts[1])")
        expect(parts[1], contains: "web: the response no longer has `MaxRequestHeadersKB`", "\(parts[1])")
        expect(
            parts[2],
            contains: "PUT /v1/config: 200, now 500: invalid value for protocol: udp",
            "\(parts[2])"
        )
    }

    /// With another seed, every ID is another one.
    @Test func clients_useTheIDsOfTheirOwnRun() throws {
        var recording = try Recording(recordOrdinaryProgram("servers = 3").bytes)
        let recorded = try Rerun(recording, as: .v1_16)
        recording.origin.seed += 1
        let other = try Rerun(recording, as: .v1_16, following: recorded)
        expectEqual(other.responses.map { $0?.status }, recorded.responses.map { $0?.status })

        let sessions = [recorded, other].map {
            $0.responses[2].map { String(decoding: $0.body, as: UTF8.self) }
        }
        expect(sessions[0] != nil)
        expectNotEqual(sessions[0], sessions[1])
    }
}
