// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

extension SearchTests {
    @Test func requestOfTheRecovery_getsAFaultOfItsOwn() async throws {
        let report = try await search(runs: 12) { sim in
            var hasGivenUp = false
            sim.process("app", on: sim.clients[0]) { process in
                var needsReload = false
                while true {
                    let isUp = (try? await process.send("GET", "/v1/kv/a")) != nil
                    if isUp, needsReload {
                        hasGivenUp = (try? await process.send("GET", "/v1/kv/reload"))?.status == 500
                    }
                    needsReload = !isUp
                    try await process.clock.sleep(for: .seconds(5))
                }
            }

            sim.always("it reloads") { !hasGivenUp }
            try await sim.randomFaults(for: .seconds(100))
        }
        expect(report, contains: "s  GET /v1/kv/reload at the agent c1 fails with 500\n")
    }

    @Test func runs_areTheSame_onAnyNumberOfCores() async throws {
        var results: [[String]] = []
        for cores in [1, 8] {
            let traces = Locked<[String]>([])
            let summary = try await search(
                runs: 40,
                cores: cores,
                onRun: { run in traces { $0.append(run.traceHash) } },
                Self.poller()
            )
            results.append(traces { $0 } + [summary])
        }
        expectEqual(results[0].count, 41)
        expectEqual(results[1], results[0])
    }

    @Test(arguments: ["always", "eventually", "throw"])
    func ownFailure_comesFirst_whenARuleIsViolatedWithoutFaults(style: String) async throws {
        let body: Body = { sim in
            Self.startSilentService(in: sim)
            try await sim.clock.sleep(for: .seconds(1))
            try await Self.poller([.error])(sim)
            guard sim.run.host.world.cluster.journal.exposure.total.errors > 0 else { return }

            switch style {
            case "always": sim.always("planted") { false }
            case "eventually": try await sim.eventually("planted", within: .seconds(1)) { false }
            default: throw FakeConsulError("planted")
            }
        }

        let report = try await search(body)
        let (main, others) = try require(report.cut(at: "The search has also found"), report)
        expect(String(main.prefix { $0 != "\n" }), contains: "planted")
        expect(String(others), contains: #"the rule "misses heartbeats" was violated"#)

        let again = try await search(environment: ["FAKE_CONSUL_SCHEDULE": schedule(in: String(others))], body)
        expect(again, contains: #"s: the rule "misses heartbeats" was violated"#)
    }

    @Test func rememberedViolation_hidesNoOtherFailure() async throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }

        for (isFragile, text) in [(false, "Run 1 failed"), (false, "The remembered run"), (true, #""no 500""#)] {
            let report = try await search(runs: 4, environment: ["FAKE_CONSUL_CACHE": folder]) { sim in
                Self.startSilentService(in: sim)
                try await sim.clock.sleep(for: .seconds(1))
                try await Self.poller([.error], isFragile: isFragile)(sim)
            }
            expect(report, contains: text)
        }
    }

    @Test func reportOfAFlood_isTheSame_onAnyNumberOfCores() async throws {
        let body: Body = { sim in
            sim.process("app", on: sim.clients[0]) { process in
                while !Task.isCancelled {
                    if (try? await process.send("GET", "/v1/kv/a")) != nil {
                        try await process.clock.sleep(for: .seconds(5))
                    }
                }
            }
            try await sim.randomFaults([.crash], for: .seconds(20))
        }

        let report = try await search(runs: 6, body)
        expect(report, contains: "  <- no back-off\nReproduce it with")
        expectEqual(try await search(runs: 6, cores: 8, body), report)
    }

    @Test(arguments: [(false, "test: 2 runs"), (true, "retried 240 times")])
    func batchOfRequests_isNoRetryStorm(retries: Bool, result: String) async throws {
        let report = try await search(runs: 2) { sim in
            sim.spawn {
                while true {
                    for _ in 1...120 {
                        while (try? await sim.clients[0].send("GET", "/v1/kv/a")) == nil, retries, !Task.isCancelled {}
                    }
                    try await sim.clock.sleep(for: .seconds(20))
                }
            }
            try await sim.randomFaults([.crash], for: .seconds(30))
        }
        expect(report, contains: result)
    }
}
