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
        recorded.world.world.recorder?.end()
        return try UpgradeReport(Recording(recorded.bytes), from: .v1_16, to: .v1_22)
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
        expectEqual("\(report)", "PASS: 66 responses, compared between Consul 1.16.4 and 1.22.0")
    }

    /// Each program first makes a request that works, unless its name says otherwise.
    @Test(arguments: [
        ("open watch", "PASS: 2 responses"),
        ("only an open query", "INCONCLUSIVE: 1 request got no response to compare"),
        ("breaks while its agent is down", "INCONCLUSIVE: 1 request got no response to compare"),
        ("breaks behind a wire rule", "INCONCLUSIVE: 1 request got no response to compare"),
        ("breaks with the word leader", "FAIL: 1 breaking change"),
        ("exceeds the size limit", "INCONCLUSIVE: the recording ends early"),
        ("never works", "INCONCLUSIVE: both releases rejected every request"),
    ])
    func verdict_needsComparedResponses(program: String, verdict: String) throws {
        let recorded = try RecordedWorld(#"simulation { consul_version = "1.16" }"#, seed: 1, limit: 100_000)
        recorded.send("PUT", program == "never works" ? "/v1/catalog/register" : "/v1/kv/a", "x")
        switch program {
        case "open watch":
            recorded.send("GET", "/v1/kv/a")
            recorded.send("GET", "/v1/kv/a?index=1000&wait=5m")
        case "only an open query":
            recorded.send("GET", "/v1/kv/a?index=1000&wait=5m")
        case "breaks while its agent is down":
            recorded.send("POST", "/sim/v1/faults", #"{"kind":"crash","selector":"all"}"#)
            recorded.send("PUT", "/v1/kv/red%20", "x")
        case "breaks behind a wire rule":
            try recorded.world.inject(.wire(WireRule("", RequestMatch(path: "/v1/kv/*"), .respond(status: 503))))
            recorded.send("PUT", "/v1/kv/red%20", "x")
        case "breaks with the word leader":
            recorded.send("PUT", "/v1/config", #"{"Kind":"service-defaults","Name":"a","Protocol":"leader"}"#)
        case "exceeds the size limit":
            recorded.send("PUT", "/v1/kv/a", String(repeating: "x", count: 100_000))
            recorded.send("PUT", "/v1/kv/red%20", "x")
        default:
            break
        }

        expect(try report(recorded).verdict.description, hasPrefix: verdict)
    }

    @Test(arguments: [
        ("/v1/catalog/nodes", true, "passed"),
        ("/v1/catalog/nodes", false, "inconclusive"),
        ("/v1/status/leader", true, "inconclusive"),
        ("/", true, "inconclusive"),
    ])
    func evidence_excludesWatchesAndReadinessProbes(path: String, isOfClient: Bool, verdict: String) throws {
        let recorded = try RecordedWorld(#"simulation { consul_version = "1.16" }"#, seed: 1)
        let headers = isOfClient ? [(name: "User-Agent", value: "curl")] : []
        let request = try require(Request(method: "GET", target: path, headers: headers, body: []))
        _ = recorded.world.takeResponse(to: recorded.world.submit(request), within: .seconds(2))
        expectEqual(try report(recorded).verdict.name, verdict)
    }

    @Test func copyWithMixedReleases_isInconclusive() throws {
        let file = #"{"Nodes": [{"Node": "a", "Role": "server"}, {"Node": "b", "Version": "1.17.1"}]}"#
        let recorded = RecordedWorld(try DatacenterCopyTests.plan(DatacenterCopy(file: Array(file.utf8))))
        _ = recorded.world.send("PUT", "/v1/kv/red%20", "x", at: "b")
        expect(try report(recorded).verdict.description, hasPrefix: "INCONCLUSIVE: some agents keep their releases")
    }

    @Test func compressedResponses_areCompared() {
        let responses = [#"{"Port":1}"#, #"{"Port":2}"#].map { body in
            var response = Response()
            response.headers[.contentEncoding] = "gzip"
            response.body = Gzip.store(Array(body.utf8))
            return RerunResponse(response)
        }
        expectEqual(Array(responses[1].differences(from: responses[0]).values), ["Port"])
    }

    @Test func divergence_failsTheReplay_andMakesTheUpgradeInconclusive() throws {
        let recorded = try recordOrdinaryProgram("servers = 3")
        recorded.world.world.recorder?.end()
        var recording = try Recording(recorded.bytes)
        recording.seed += 1

        let replay = try Replay(recording)
        while try replay.step() {}
        expect(replay.verdict.description, hasPrefix: "FAIL: the replay diverged")
        expect(try UpgradeReport(recording, to: .v1_22).verdict.description, hasPrefix: "INCONCLUSIVE: the replay div")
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
        expectEqual(report.verdict, .failed("3 breaking changes in Consul 1.22.0"))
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
