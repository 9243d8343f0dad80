// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ExposureTests {
    struct Row: CustomTestStringConvertible {
        let fault: Fault
        let request: String
        /// The seconds from the fault to the request.
        var delay = 0
        let isAffected: Bool

        var testDescription: String { "\(fault), \(request) after \(delay)s" }
    }

    private static let rows = [
        Row(fault: .crash(.leader), request: "PUT /v1/kv/a", isAffected: true),
        Row(fault: .crash(.leader), request: "PUT /v1/kv/a", delay: 40, isAffected: false),
        Row(fault: .crash(.majority), request: "GET /v1/agent/services", isAffected: false),
        Row(fault: .crash(.leader), request: "GET /v1/kv/a?dc=unknown", delay: 40, isAffected: false),
        Row(fault: .crash("c2"), request: "GET /v1/kv/a", isAffected: false),
        Row(fault: .crash("c2"), request: "GET /v1/kv/a?index=9999&wait=5s", isAffected: false),
        Row(
            fault: .lag(.followers, by: .time(.seconds(1))),
            request: "GET /v1/kv/a?index=9999&wait=5s",
            isAffected: false
        ),
        Row(fault: .pause("c1"), request: "GET /v1/kv/a", isAffected: true),
        Row(fault: .slow(.servers, latency: .milliseconds(100)), request: "GET /v1/kv/a", isAffected: true),
        Row(fault: .crash("web-1"), request: "GET /v1/health/service/web?passing", delay: 40, isAffected: true),
        Row(fault: .crash("web-1"), request: "GET /v1/health/service/db?passing", delay: 40, isAffected: false),
        Row(fault: .fail(.indexGoesBack), request: "GET /v1/health/service/web", delay: 1, isAffected: true),
        Row(fault: .fail(.indexZero), request: "GET /v1/kv/a", isAffected: true),
        Row(fault: .fail(.rpcLimit), request: "GET /v1/kvv/a", isAffected: false),
        Row(fault: .wire(WireRule(.all, .respondEarly())), request: "GET /v1/kv/a", isAffected: false),
    ]

    @Test(arguments: rows)
    func request_isAffected_onlyIfTheFaultChangesItsOutcome(_ row: Row) throws {
        let simulation = JSONValue.object(merging: ["servers": 3, "clients": 2])
        let testbed = try EmbeddedTestbed(simulation: simulation, configuration: "", seed: 1, isObserved: false)
        defer { testbed.cancelTimers() }
        try testbed.perform(.addInstances(2, service: "web", tags: [], agent: 4))
        try testbed.perform(.addInstances(1, service: "db", tags: [], agent: 4))
        testbed.advance(by: .seconds(20))

        let (method, target) = try require(row.request.cut(at: " "))
        func send() {
            testbed.send(String(method), String(target), by: "app", to: 3, within: .seconds(20)) { _ in }
            testbed.advance(by: .seconds(21))
        }

        send()
        let fault = try testbed.perform(.inject(Injection(row.fault))).faults[0]
        testbed.advance(by: .seconds(row.delay))
        send()

        expectEqual(testbed.journal.exposure.affected, row.isAffected ? 1 : 0)
        expectEqual(
            testbed.journal.exposure(to: fault.id),
            FaultExposure(concurrent: 1, affected: row.isAffected ? 1 : 0)
        )
    }

    @Test(arguments: ["/v1/health/service/web", "/v1/catalog/services", "/v1/kv/a/?recurse"], ["allow", "deny"])
    func emptyList_isNoSuccess_whenTheClientMayReadNothing(target: String, policy: String) throws {
        let settings = #"acl { enabled = true  default_policy = "\#(policy)" }"#
        let testbed = try EmbeddedTestbed(simulation: .null, configuration: settings, seed: 1, isObserved: false)
        defer { testbed.cancelTimers() }

        testbed.send("GET", target, by: "app", to: 0, within: .seconds(1)) { _ in }
        testbed.advance(by: .seconds(1))
        expectEqual(testbed.journal.exposure.succeeded, policy == "allow" ? 1 : 0)
    }

    @Test(arguments: ["/v1/kv/missing", "/v1/health/service/missing"])
    func resetInBody_alsoFailsAShorterResponse(target: String) throws {
        let testbed = try EmbeddedTestbed(simulation: .null, configuration: "", seed: 1)
        try testbed.perform(.inject(Injection(.wire(WireRule(.all, .reset(afterBytes: 10))))))
        testbed.send("GET", target, by: "app", to: 0, within: .seconds(1)) { _ in }
        testbed.advance(by: .seconds(1))

        expectEqual(testbed.journal.exposure.errors, 1)
        expectEqual(testbed.journal.exposure.succeeded, 0)
    }

    @Test func wireRule_endsInDiagrams_afterItsLastRequest() throws {
        let testbed = try EmbeddedTestbed(simulation: .null, configuration: "", seed: 1)
        var rule = WireRule(.all, .respondEarly())
        rule.count = 2
        try testbed.perform(.inject(Injection(.wire(rule))))

        for isActive in [true, false] {
            testbed.send("GET", "/v1/kv/a", by: "app", to: 0, within: .seconds(1)) { _ in }
            expectEqual(testbed.driver.world.history.faults.all.map { $0.to == nil }, [isActive])
        }
    }

    @Test(arguments: [(1, "inconclusive"), (9, "inconclusive"), (10, "passed")])
    func search_needsEvidenceInHalfOfItsSeeds(passCount: Int, verdict: String) throws {
        var search = RunTally()
        let pass = Verdict.passed(try require(Verdict.Evidence(1, "request")))
        for seed in 0..<20 {
            search.record(seed < passCount ? pass : .inconclusive("idle"), lacksData: false)
        }
        expectEqual(search.verdict.name, verdict)

        search.record(pass, lacksData: false)
        search.record(.inconclusive("the journal has overflowed"), lacksData: true)
        expectEqual(search.verdict.name, "inconclusive")
    }
}
