// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@_spi(Benchmarks) @testable import FakeConsul
@testable import FakeConsulHarness

/// How `simulate` reports the rules. `RuleMatrixTests` tests the rules themselves.
@Suite(.liveOverlapping)
struct SimulationRuleTests {
    func report(
        disabling rules: Set<ClientRule> = [],
        acl: FakeConsul.ACLMode = .disabled,
        _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
    ) async -> String {
        do {
            return try await FakeConsul.search(.init(servers: 1, clients: 1, acl: acl), seeds: 1...6, parallel: false) {
                try await $0.simulate(disabledRules: rules, body)
            }
        } catch {
            return "\(error)"
        }
    }

    /// Starts a process that repeats a request until its first error.
    static func start(
        _ method: String,
        _ path: String,
        in sim: FakeConsul.Simulation,
        check: String? = nil,
        onError: @escaping (Int) -> Void = { _ in }
    ) {
        sim.process("app", on: sim.clients[0]) { process in
            if let check {
                _ = try await process.send(
                    "PUT",
                    "/v1/agent/service/register",
                    body: Array(#"{"Name":"api","Check":\#(check)}"#.utf8)
                )
            }

            var status = 200
            while [200, 404].contains(status) {
                try await process.clock.sleep(for: .seconds(2))
                status = (try? await process.send(method, path).status) ?? 0
            }
            onError(status)
            try await process.clock.sleep(for: .seconds(9_999))
        }
    }

    /// The first failure is a 500. A later run breaks the connection.
    @Test(arguments: [(0, #""no such error" was violated"#), (418, #"Run 2 failed"#)])
    func violation_waitsForTheInvariantsOfLaterRuns(status: Int, text: String) async {
        let report = await report { sim in
            var last = 200
            Self.start("GET", "/v1/kv/a", in: sim) { last = $0 }
            sim.always("no such error") { last != status }
            try await sim.randomFaults([.error], for: .seconds(30))
        }
        expect(report, contains: text)
    }

    @Test func checkThatPassesOnlyUntilItsTTL_failsTheRun() async {
        let report = await report { sim in
            Self.start("PUT", "/v1/agent/check/pass/service:api", in: sim, check: #"{"TTL":"30s"}"#)
            try await sim.clock.sleep(for: .seconds(5))
            try await sim.consul.inject(.fail(.rpcLimit), for: .seconds(3))
            try await sim.clock.sleep(for: .seconds(4))
            expectEqual(sim.committed.instances(of: "api", passingOnly: true).count, 1)
        }
        expect(report, contains: #"the rule "does not restore its checks" was violated"#)
    }

    @Test func loadThatEndsWithTheFaults_isNoViolation() async {
        let report = await report { sim in
            var hasLoad = true
            sim.process("app", on: sim.clients[0]) { process in
                while true {
                    _ = hasLoad ? try? await process.send("GET", "/v1/kv/a") : nil
                    try await process.clock.sleep(for: .seconds(2))
                }
            }
            try await sim.randomFaults([.overload], for: .seconds(30))
            hasLoad = false
        }
        expect(report, contains: "6 runs")
    }

    @Test func failure_listsWhatWasNotSimulated() async {
        let report = await report { sim in
            Self.start("GET", "/v1/kv/a", in: sim, check: #"{"HTTP":"http://127.0.0.1:8080/","Interval":"5s"}"#)
            try await sim.eventually(within: .seconds(20)) { false }
        }
        expect(report, contains: "Note: a health check failed because nothing in the simulation ever listened")
    }

    @Test func report_namesEachKeyThatIsDenied_butNotWhatAFilterExcludes() async {
        let report = await report(acl: .denyByDefault) { sim in
            sim.process("app", on: sim.clients[0], tokenRules: #"node "c1" { policy = "read" }"#) { process in
                for path in ["catalog/nodes?filter=Node==c1", "kv/optional", "kv/required"] {
                    _ = try await process.send("GET", "/v1/" + path)
                }
            }
            try await sim.eventually("it is ready", within: .seconds(1)) { false }
        }
        expect(report, contains: #"Note: the process app lacks 'key:read' on "required""#)
        expect(!report.contains("silently"), report)
    }

    @Test func processThatNeverStarts_isInconclusive() async {
        let report = await report { sim in
            Self.start("GET", "/v1/kv/a", in: sim)
            sim.process("stuck", on: sim.clients[0]) { try await $0.clock.sleep(for: .seconds(9_999)) }
            try await sim.randomFaults([.error], for: .seconds(30))
        }
        expect(report, contains: #"inconclusive: the rule "never starts" found that the process stuck"#)
    }
}
