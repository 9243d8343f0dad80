// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

struct SearchTests {
    typealias Body = @Sendable (FakeConsul.Simulation) async throws -> Void

    /// Returns the summary of a pass, or the error.
    func search(
        runs: Int = 20,
        from first: Int = 1,
        regressions: [String] = [],
        environment: [String: String] = [:],
        cores: Int = 1,
        disabledRules: Set<ClientRule> = [],
        onRun: @escaping @Sendable (SimulationReport) -> Void = { _ in },
        _ body: @escaping Body
    ) async throws -> String {
        let options = FakeConsul.Options(servers: 1, clients: 2)
        do {
            let runner = try SearchVariables.current.withValue(SearchVariables { environment[$0] }) {
                try SeedRunner(
                    options,
                    seeds: first...first + runs - 1,
                    regressions: regressions,
                    isParallel: true,
                    name: TestName("test"),
                    id: "test"
                )
            }
            return try await SeedRunner.capacity.withValue(SeedCapacity(cores: cores)) {
                try await ReportFile.directory.withValue("") {
                    try await runner.run {
                        onRun(try await $0.simulate(timeLimit: .seconds(200), disabledRules: disabledRules, body))
                    }
                }
            } ?? ""
        } catch let error as FakeConsulError {
            return "\(error)"
        }
    }

    func schedule(in report: String) throws -> String {
        String(try require(report.firstMatch(of: /FAKE_CONSUL_SCHEDULE='(.*)'/), report).1)
    }

    // MARK: Programs

    /// Two workers that keep believing in their lock while they get no response.
    private static func election(_ kinds: [RandomFault] = RandomFault.defaults, seconds: Int = 100) -> Body {
        { sim in
            var leaders: Set<String> = []
            for agent in sim.clients {
                sim.process("worker-" + agent.name, on: agent) { process in
                    let created = try await process.send(
                        "PUT",
                        "/v1/session/create",
                        body: Array(#"{"TTL":"15s"}"#.utf8)
                    )
                    let id = created.json.text("ID")
                    while true {
                        _ = try? await process.send("PUT", "/v1/session/renew/" + id)
                        if (try? await process.send("PUT", "/v1/kv/lock?acquire=" + id))?.json == .bool(true) {
                            leaders.insert(process.name)
                        }
                        try await process.clock.sleep(for: .seconds(5))
                    }
                }
            }

            sim.always("one leader") { leaders.count <= 1 }
            try await sim.randomFaults(kinds, for: .seconds(seconds))
        }
    }

    /// Reads a key every five seconds. If it is fragile, the test fails at a 500.
    static func poller(_ kinds: [RandomFault] = RandomFault.defaults, isFragile: Bool = false) -> Body {
        { sim in
            var hasFailed = false
            sim.process("app", on: sim.clients[0]) { process in
                while true {
                    hasFailed = (try? await process.send("GET", "/v1/kv/a"))?.status == 500 && isFragile
                    try await process.clock.sleep(for: .seconds(5))
                }
            }

            sim.always("no 500") { !hasFailed }
            try await sim.randomFaults(kinds, for: .seconds(30))
        }
    }

    // MARK: Aiming

    @Test(arguments: [1, 1_001, 2_001])
    func twoHolders_showInTheSecondRun(firstSeed: Int) async throws {
        let report = try await search(from: firstSeed, Self.election())
        expect(report, hasPrefix: "Run 2 failed")
        expect(report.contains(/s  the holder's agent c\d is cut off for \d\d?s\n/), report)
    }

    @Test func failureWithoutFaults_isReportedAtOnce() async throws {
        let count = Locked(0)
        let report = try await search { sim in
            count { $0 += 1 }
            try await sim.randomFaults(for: .seconds(30))
            sim.always("planted") { false }
        }
        expect(report, hasPrefix: "Run 1 failed")
        expect(report, contains: "It fails without random faults.")
        expectEqual(count { $0 }, 2)
    }

    @Test(arguments: [(330, "test: 3 runs"), (86_400, "Run 2 failed")])
    func parkedQuery_needsATimeout_whateverItsWait(timeout: Int, result: String) async throws {
        let report = try await search(runs: 3) { sim in
            var isFound = false
            sim.spawn {
                var index: UInt64 = 0
                while true {
                    let query = sim.spawn {
                        let response = try await sim.clients[0].send("GET", "/v1/kv/a?index=\(index)")
                        isFound = response.status == 200
                        index = response.index ?? 0
                    }
                    let timer = sim.spawn {
                        try await sim.clock.sleep(for: .seconds(timeout))
                        query.cancel()
                    }
                    await query.value
                    timer.cancel()
                    try await sim.clock.sleep(for: .seconds(1))
                }
            }

            try await sim.clock.sleep(for: .seconds(5))
            try await sim.randomFaults([.halfOpen], for: .seconds(30))
            try await sim.kv.put("a", "new")
            try await sim.eventually("the key is seen", within: .seconds(5)) { isFound }
        }
        expect(report, hasPrefix: result)
    }

    @Test func runs_respectTheBudget_theKinds_andTheDuration() async throws {
        let reports = Locked<[SimulationReport]>([])
        let summary = try await search(onRun: { run in reports { $0.append(run) } }, Self.poller([.pause]))
        expect(summary, hasSuffix: "Runs: 1 without faults, 2 of 2 single faults, and 17 random schedules")

        let runs = reports { $0 }
        expectEqual(runs.count, 20)
        // The recovery may wait a second for a response.
        expectEqual(Set(runs.map(\.duration)).subtracting([.seconds(31)]), [.seconds(30)])
        expectEqual(runs[0].faults, [])
        expectEqual(runs.flatMap(\.faults).filter { !$0.summary.contains("is frozen for") }, [])
    }

    @Test func pass_saysWhatTheBudgetAndTheDurationWereTooShortFor() async throws {
        // The recovery would give the second leader the time to show.
        let summary = try await search(
            runs: 2,
            disabledRules: Set(ClientRule.all),
            Self.election([.crash], seconds: 10)
        )
        expect(summary.contains(/1 of \d+ single faults.*; too few runs for \d+ of these faults;/), summary)
        expect(summary, hasSuffix: "the program's TTLs and waits need 1m10s of faults")
    }

    @Test func programThatStopsAtOnce_isInconclusive_althoughAimedFaultsReachIt() async throws {
        let result = try await search { sim in
            sim.process("app", on: sim.clients[0]) { process in
                for key in ["a", "b"] {
                    _ = try? await process.send("GET", "/v1/kv/\(key)1")
                }
            }
            try await sim.randomFaults(without: [.processCrash], for: .seconds(60))
        }
        expect(result, hasPrefix: "The test is inconclusive")
    }

    // MARK: Several failures

    /// Starts a process whose TTL check gets no heartbeats, which violates a rule in every run.
    static func startSilentService(in sim: FakeConsul.Simulation) {
        sim.process("service", on: sim.clients[1]) { process in
            let service = #"{"Name":"api","Check":{"TTL":"5s"}}"#
            _ = try await process.send("PUT", "/v1/agent/service/register", body: Array(service.utf8))
            try await process.clock.sleep(for: .seconds(9_999))
        }
    }

    @Test(arguments: [("FAKE_CONSUL_SEEDS", "1..4", 4), ("FAKE_CONSUL_TIME", "0s", 2)])
    func violation_isReportedAfterTheLastRun(name: String, value: String, runs: Int) async throws {
        let count = Locked(0)
        let report = try await search(environment: [name: value], onRun: { _ in count { $0 += 1 } }) { sim in
            Self.startSilentService(in: sim)
            try await Self.poller([.slowResponse])(sim)
        }
        expect(report, hasPrefix: "Run 1 failed")
        expect(report, contains: "Timeline:")
        expectEqual(count { $0 }, runs)
    }

    @Test func failureBeforeTheRandomFaults_hasTheNameOfItsRun() async throws {
        expect(try await search(from: 7) { $0.always("planted") { false } }, hasPrefix: "Run 1 failed")
    }

    // MARK: Shrinking

    @Test func singleFault_takesOneRunToShorten() async throws {
        let count = Locked(0)
        let report = try await search(cores: 8) { sim in
            count { $0 += 1 }
            try await Self.election()(sim)
        }
        expect(report, contains: "is cut off for 25s")
        expectEqual(count { $0 }, 4)
    }

    @Test func faultThatOnlyShiftsTheTiming_isNotBlamed() async throws {
        let report = try await search { sim in
            try await Self.poller()(sim)

            // This stands for a race, whose outcome changes with the seed and with any fault.
            let hasFaults = sim.run.host.world.cluster.faults.injectedCount > 0
            sim.always("no race") { sim.consul.seed != (hasFaults ? 2 : 9) }
        }
        expect(report, contains: "It also fails without faults.")
        try expectEqual(schedule(in: report), #"{"seed":9,"faults":[]}"#)
    }

    // MARK: Schedules

    @Test func printedSchedule_reproducesTheFailure_andIsARegressionCase() async throws {
        let first = try await search(Self.poller(isFragile: true))
        let printed = try schedule(in: first)

        let again = try await search(environment: ["FAKE_CONSUL_SCHEDULE": printed], Self.poller(isFragile: true))
        expectEqual(again.cut(at: "Timeline:")?.1, first.cut(at: "Timeline:")?.1)

        let edited = try await search(regressions: [printed]) { sim in
            sim.process("new", on: sim.clients[1]) { _ = try await $0.send("GET", "/v1/kv/other") }
            try await Self.poller([.dns], isFragile: true)(sim)
        }
        expect(edited, hasPrefix: "Regression case 1 failed")
        expect(
            try await search(runs: 2, regressions: [printed], Self.poller()),
            hasPrefix: "test: 1 regression case, 2 runs"
        )
    }

    @Test(arguments: [
        (#""kind":"pause","selector":"renamed""#, #"doesn't fit the test: no agent matches "renamed""#),
        (#""kind":"fail","name":"session-gone","agent":"c9""#, #"doesn't fit the test: no agent matches "c9""#),
        (#""kind":"untidy","variation":"warning","of":"renamed""#, "doesn't fit the test: "),
        (#""at":"1m","kind":"pause","selector":"c1""#, "its fault at 1m0s comes after the end"),
        (#""call":2,"kind":"pause","selector":"c1""#, "did not ask for the random faults"),
        (#""kind":"random_faults","for":"1s""#, "regressions[0].faults[0].kind: must be a single fault"),
        (#""kind":"trigger","action":"reject","on":"read","matching":"a""#, "must be like PUT /v1/kv/*"),
        ("}", "regressions[0]: must be a schedule"),
    ])
    func regressionCase_neverPasses_whenItCannotBePlayed(fault: String, error: String) async throws {
        expect(try await search(regressions: [#"{"seed":1,"faults":[{\#(fault)}]}"#], Self.poller()), contains: error)
    }

    @Test(arguments: [
        (#""kind":"wire","rule":{"match":{"path":"/v1/kv/renamed"},"action":"reset"}"#, "affected no request"),
        (#""kind":"crash","selector":"c1","for":"75s""#, "has cut a fault of the schedule short"),
    ])
    func outdatedRegressionCase_getsAWarning(fault: String, warning: String) async throws {
        let summary = try await search(runs: 2, regressions: [#"{"seed":1,"faults":[{\#(fault)}]}"#], Self.poller())
        expect(summary, contains: warning)
    }

    @Test func failure_isRemembered_untilItIsFixedOrItsKindIsExcluded() async throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        func run(_ body: @escaping Body) async throws -> String {
            try await search(runs: 3, environment: ["FAKE_CONSUL_CACHE": folder], body)
        }

        for passing in [Self.poller([.error]), Self.poller([.slowResponse], isFragile: true)] {
            expect(try await run(Self.poller([.error], isFragile: true)), hasPrefix: "Run 2 failed")
            expect(try await run(Self.poller([.error], isFragile: true)), hasPrefix: "The remembered run failed")
            expect(try await run(passing), hasPrefix: "test: 3 runs")
        }
    }

    @Test(arguments: [
        ("FAKE_CONSUL_TIME", "0s", "test: 2 runs"), ("FAKE_CONSUL_SEEDS", "7..10", "test: 4 runs"),
        ("FAKE_CONSUL_SEEDS", "new", "The first seed was "), ("FAKE_CONSUL_SEEDS", "9..7", "must be new, or a range"),
        ("FAKE_CONSUL_TIME", "soon", "must be a duration"),
        ("FAKE_CONSUL_TIME", "0s", "FAKE_CONSUL_TIME is set, so the search had 0s to start runs"),
        ("FAKE_CONSUL_SEEDS", "7..8", "FAKE_CONSUL_SEEDS is set, so the search had 2 seeds instead of 3"),
        ("FAKE_CONSUL_SEED", "7", "FAKE_CONSUL_SEED is set, so only that run was performed"),
        ("FAKE_CONSUL_SCHEDULE", #"{"seed":7}"#, "FAKE_CONSUL_SCHEDULE is set, so only that run was performed"),
    ])
    func variables_changeTheSearch(name: String, value: String, text: String) async throws {
        expect(try await search(runs: 3, environment: [name: value], Self.poller()), contains: text)
    }

    // MARK: Costs

    @Test(arguments: [Fault.crash("c1"), .fail(.rpcLimit)])
    func acceptedRetryStorm_isSlowedDown(fault: Fault) async throws {
        try await FakeConsul.simulate(.init(servers: 1, clients: 1, seed: 1), disabledRules: [.noBackOff]) { sim in
            var attempts = 0
            try await sim.consul.inject(fault, for: .seconds(10))
            while (try? await sim.clients[0].send("GET", "/v1/kv/a"))?.status != 404 {
                attempts += 1
            }
            expect((130..<160).contains(attempts), "\(attempts) attempts")
        }
    }

    @Test func initialInstances_wakeNoWatch() async throws {
        try await FakeConsul.simulate(.init(servers: 1, clients: 1, instances: ["web": 2], seed: 1)) { sim in
            let first = try await sim.send("GET", "/v1/health/service/web").index
            try await sim.clock.sleep(for: .seconds(600))
            expectEqual(try await sim.send("GET", "/v1/health/service/web").index, first)
        }
    }
}
