// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Runs of `simulate` and scoped faults pass only with evidence.
struct SimulationEvidenceTests {
    private typealias Body = @Sendable (FakeConsul.Simulation) async throws -> Void

    private func verdict(_ body: @escaping Body) async throws -> Verdict {
        do {
            let report = try await FakeConsul.simulate(.init(servers: 3, clients: 1, seed: 1), body)
            expect(report.verdict.isPass)
            return report.verdict
        } catch let error as FakeConsulError {
            let verdict = try require(error.report).verdict
            expectEqual(error.code, verdict.isFailure ? .simulationFailed : .inconclusive)
            return verdict
        }
    }

    private func expectInconclusive(_ reason: String, _ body: @escaping Body) async throws {
        let verdict = try await verdict(body)
        expectEqual(verdict.name, "inconclusive", reason)
        expect(verdict.reason, contains: reason)
    }

    enum Check: CaseIterable {
        case always, asyncAlways, eventually, wait
    }

    /// The subject writes a key as the last act of the run. The idle one writes none.
    @Test(arguments: Check.allCases, [("good", "passed"), ("bad", "failed"), ("", "inconclusive")])
    func eachCheck_tellsCorrectBuggyAndIdleCodeApart(check: Check, subject: (key: String, verdict: String)) async throws
    {
        let verdict = try await verdict { sim in
            var written = ""
            if check == .always {
                sim.always("never bad") { written != "bad" }
            } else if check == .asyncAlways {
                sim.always("never bad") { try await sim.kv.get("bad") == nil }
            }

            try await sim.clock.sleep(for: .seconds(1))
            if !subject.key.isEmpty {
                try await sim.kv.put(subject.key, "1")
                written = subject.key
            }

            if check == .eventually {
                try await sim.eventually(within: .seconds(1)) { written != "bad" }
            } else if check == .wait {
                try await sim.consul.wait(within: .seconds(1)) { written != "bad" }
            }
        }
        expectEqual(verdict.name, subject.verdict, "\(verdict)")
    }

    @Test(arguments: [
        (0, 900, "was never evaluated"), (1, 900, "was not evaluated at the end"), (1, 40, "was stuck for"),
    ])
    func invariant_isInconclusive_whenItsAgentIsFrozen(start: Int, length: Int, reason: String) async throws {
        try await expectInconclusive(reason) { sim in
            sim.always("responds") { try await sim.clients[0].send("GET", "/v1/agent/services").status == 200 }
            try await sim.clock.sleep(for: .seconds(start))
            try await sim.consul.inject(.pause("c1"), for: .seconds(length))
            try await sim.send("PUT", "/v1/kv/a")
            try await sim.clock.sleep(for: .seconds(45))
        }
    }

    @Test func unfinishedWork_isInconclusive() async throws {
        try await expectInconclusive("was never true") { sim in
            sim.spawn { try await sim.eventually(within: .seconds(60)) { false } }
            try await sim.send("PUT", "/v1/kv/a")
        }
        try await expectInconclusive("was still waiting") { sim in
            sim.spawn { try await sim.consul.wait(for: .healthy("web")) }
            try await sim.send("PUT", "/v1/kv/a")
        }
        try await expectInconclusive("ended as soon as its random faults had begun") { sim in
            sim.spawn { try await sim.randomFaults(for: .seconds(60)) }
            try await sim.send("PUT", "/v1/kv/a")
        }
    }

    @Test func faults_areInconclusive_whenNoCodeMeetsThem() async throws {
        try await expectInconclusive("sent no request") { sim in
            try await sim.kv.put("a", "b")
            try await sim.randomFaults(for: .seconds(10))
        }
        try await expectInconclusive("was never applied") { sim in
            try await sim.consul.inject(.fail(.txnConflict))
            try await sim.send("PUT", "/v1/kv/a")
        }
    }

    @Test(arguments: [(true, false, "passed"), (true, true, "passed"), (false, true, "inconclusive")])
    func invariant_mustBeActiveDuringTheFaults(isEarly: Bool, isLate: Bool, expected: String) async throws {
        let verdict = try await verdict { sim in
            try await sim.send("PUT", "/v1/kv/a")
            sim.spawn {
                while true {
                    _ = try? await sim.send("PUT", "/v1/kv/a")
                    try await sim.clock.sleep(for: .seconds(1))
                }
            }

            if isEarly {
                sim.always("early") { true }
            }
            try await sim.randomFaults(for: .seconds(60))
            if isLate {
                sim.always("late") { true }
            }
            try await sim.clock.sleep(for: .seconds(30))
        }
        expectEqual(verdict.name, expected, "\(verdict)")
    }

    @Test(arguments: [
        (Fault.fail(.noLeader), "none sent a request"), (.gray(.leader, .error("EOF")), "none sent a request"),
        (.fail(.sessionGone), "there was no session"), (.fail(.unknownService), "there was no service"),
        (.fail(.checksCritical), "there was no TTL check"), (.fail(.watchesAbandoned), "there was no blocking query"),
    ])
    func faultOfACluster_isInconclusive_whenItHasTouchedNothing(fault: Fault, reason: String) async throws {
        try await expectInconclusive(reason) { sim in
            try await sim.send("PUT", "/v1/kv/a")
            try await sim.consul.withFault(fault) {}
        }
    }

    @Test func faultWithoutVisibleEffect_isOnlyAWarning() async throws {
        try await withFakeConsul(.init(servers: 3, clock: .manual)) { consul in
            let outage = try await consul.inject(.gray("s2", .error("EOF")))
            try await consul.send("GET", "/v1/kv/a?stale")
            try await expect(require(outage.state?.warning), contains: "no request failed")

            let refusal = try await consul.inject(.fail(.connectionRefused))
            try await expectNil(require(refusal.state).warning)
        }
    }

    @Test func absence_passes_whenTheClientHasBeenSilentSinceTheJournalWasCleared() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            for _ in 1...3 {
                try await consul.send("GET", "/v1/kv/a")
            }
            await expect(consul.check(.all, .atMostPerSecond(2)).description, contains: "the clock was paused")

            try await consul.journal.clear()
            let verdict = await consul.check(JournalMatch(RequestMatch(path: "/v1/kv/*")), .exactly(0))
            expectEqual(verdict.description, "PASS: 3 earlier requests, 0 matching")
        }
    }

    @Test func inconclusiveRun_isReturned_whenAllowed() async throws {
        let report = try await FakeConsul.simulate(.init(), allowsInconclusive: true) { _ in }
        expectEqual(report.verdict.name, "inconclusive")
    }

    @Test func wait_rejectsAConditionThatIsAlwaysTrue() async throws {
        try await withFakeConsul { consul in
            await expectEqual(errorCode { try await consul.wait(for: .healthy("web", count: 0)) }, .invalidArgument)
        }
    }

    @Test(arguments: [
        Fault.wire(WireRule(RequestMatch(path: "/v1/kv"), .reset())),
        .fail(.txnConflict), .fail(.dnsFails), .fail(.datacenterCut),
        .wire(WireRule(.all, .respondEarly())),
    ])
    func scopedFault_isInconclusive_whenItIsNeverApplied(fault: Fault) async throws {
        try await withFakeConsul { consul in
            let code = await errorCode {
                try await consul.withFault(fault) { try await consul.send("GET", "/v1/kv/a?dc=dc1") }
            }
            expectEqual(code, .inconclusive)
            await expectEqual(consul.faults, [])
            try await consul.withFault(fault, allowsInconclusive: true) {}
        }
    }

    @Test(arguments: [false, true], [false, true])
    func unscopedFault_isCheckedAtTheEndOfTheTest(sendsRequest: Bool, isAllowed: Bool) async {
        let code = await errorCode {
            try await withFakeConsul { consul in
                try await consul.inject(.fail(.indexZero), allowsInconclusive: isAllowed)
                if sendsRequest {
                    try await consul.send("GET", "/v1/kv/a")
                }
            }
        }
        expectEqual(code, sendsRequest || isAllowed ? nil : .inconclusive)
    }

    @Test func scopedFault_needsMoreThanATestHelper() async throws {
        try await withFakeConsul { consul in
            let code = await errorCode {
                try await consul.withFault(.fail(.indexZero)) { try await consul.kv.get("a") }
            }
            expectEqual(code, .inconclusive)
            _ = try await consul.withFault(.fail(.indexZero)) { try await consul.send("GET", "/v1/kv/a") }
        }
    }

    @Test func failureMode_keepsTheSumOfItsRules_afterItsEnd() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            try await consul.register(.init("web"))
            let failure = try await consul.inject(.fail(.agentAndCatalogDiffer), for: .seconds(1))
            try await consul.send("GET", "/v1/catalog/service/web")
            try await consul.send("GET", "/v1/health/service/web")
            try await consul.advance(by: .seconds(2))
            await expectEqual(consul.faults, [])
            await expectEqual(failure.state?.verdict?.description, "PASS: 2 affected requests")
        }
    }

    @Test func fixtures_areRejected_insideAnotherSimulation() async throws {
        try FakeConsul.checkIsNotEnclosed { $0 == "CONSUL_SIM_ADDR" ? "127.0.0.1:8400" : nil }
        let code = await errorCode {
            try FakeConsul.checkIsNotEnclosed { $0 == "FAKE_CONSUL_ENCLOSING" ? "127.0.0.1:8400" : nil }
        }
        expectEqual(code, .invalidArgument)
    }
}
