// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// Runs a body inside a simulation. It needs no evidence, because these tests are about the simulation itself.
@discardableResult
func simulate(
    _ options: FakeConsul.Options = .init(),
    seed: UInt64 = 1,
    timeLimit: Duration = .seconds(3600),
    _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
) async throws -> SimulationReport {
    var options = options
    options.seed = seed
    return try await ReportFile.directory.withValue(ReportFile.directory.get() ?? "") {
        try await FakeConsul.simulate(options, timeLimit: timeLimit, allowsInconclusive: true, body)
    }
}

/// Runs a body that must fail, and returns the error.
func simulationError(
    _ options: FakeConsul.Options = .init(),
    seed: UInt64 = 1,
    timeLimit: Duration = .seconds(3600),
    _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
) async throws -> FakeConsulError {
    var thrown: FakeConsulError?
    do {
        try await simulate(options, seed: seed, timeLimit: timeLimit, body)
    } catch let error as FakeConsulError {
        thrown = error
    }
    return try require(thrown)
}

struct SimulationTests {
    private static let cluster = FakeConsul.Options(servers: 3, clients: 2)

    // MARK: Time and order

    @Test func clock_movesToTheNextEvent_whenAllTasksWait() async throws {
        let report = try await simulate { sim in
            async let long: Void = sim.clock.sleep(for: .seconds(600))
            try await sim.clock.sleep(for: .seconds(5))
            try await long
        }
        expectEqual(report.duration, .seconds(600))
    }

    @Test func timeout_doesNotExpire_whenTheAgentResponds() async throws {
        try await simulate(Self.cluster) { sim in
            for _ in 1...8 {
                try await sim.clock.sleep(for: .seconds(5))
                expectEqual(try await status(of: "PUT", "/v1/kv/a", sim.clients[0], sim.clock), 200)
            }

            try await sim.consul.inject(.pause("c1"))
            expectNil(try await status(of: "PUT", "/v1/kv/a", sim.clients[0], sim.clock))
        }
    }

    @Test func seed_picksTheOrderOfTasks() async throws {
        var hashes: Set<String> = []
        for seed in 1...UInt64(8) {
            let first = try await simulate(seed: seed, Self.writeInOrderOfArrival)
            let second = try await simulate(seed: seed, Self.writeInOrderOfArrival)
            expectEqual(first, second)
            hashes.insert(first.traceHash)
        }
        expectEqual(hashes.count, 8)
    }

    @Sendable private static func writeInOrderOfArrival(_ sim: FakeConsul.Simulation) async throws {
        let log = Log()
        await withTaskGroup(of: Void.self) { group in
            for number in 1...6 {
                group.addTask { await log.append(number) }
            }
        }
        try await sim.kv.put("order", "\(await log.numbers)")
    }

    @Test func raceBetweenActorCalls_isFoundBySomeSeedsOnly() async throws {
        var counts: Set<Int> = []
        for seed in 1...UInt64(20) {
            let report = try await simulate(seed: seed) { sim in
                let log = Log()
                await withTaskGroup(of: Void.self) { group in
                    for number in 1...2 {
                        group.addTask {
                            if await log.numbers.isEmpty {
                                await log.append(number)
                            }
                        }
                    }
                }
                try await sim.clock.sleep(for: .seconds(await log.numbers.count))
            }
            counts.insert(Int(report.duration.components.seconds))
        }
        expectEqual(counts, [1, 2])
    }

    @Test func run_isTheSame_whetherOrNotTheClusterHadPorts() async throws {
        @Sendable func body(_ sim: FakeConsul.Simulation) async throws {
            try await sim.randomFaults(for: .seconds(60))
            try await sim.consul.wait(for: .leader, within: .seconds(120))
            _ = try await sim.send("PUT", "/v1/kv/a", body: sim.send("GET", "/v1/agent/self").body)
        }

        let options = FakeConsul.Options(servers: 3, instances: ["web": 1], seed: 1)
        let report = try await withFakeConsul(options) { try await $0.simulate(allowsInconclusive: true, body) }
        expectEqual(try await FakeConsul.simulate(options, allowsInconclusive: true, body), report)
    }

    @Test func traceHash_coversTheRequestsOfTheTest() async throws {
        let blue = try await simulate { try await $0.kv.put("color", "blue") }
        let pink = try await simulate { try await $0.kv.put("color", "pink") }
        expectNotEqual(blue.traceHash, pink.traceHash)
    }

    @Test func randomNumbers_dependOnlyOnTheSeed() async throws {
        @Sendable func sleepRandomly(_ sim: FakeConsul.Simulation) async throws {
            var random = sim.makeRandomNumberGenerator()
            try await sim.clock.sleep(for: .nanoseconds(Int.random(in: 1...1_000_000, using: &random)))
        }

        let first = try await simulate(seed: 1, sleepRandomly).duration
        expectEqual(try await simulate(seed: 1, sleepRandomly).duration, first)
        expectNotEqual(try await simulate(seed: 2, sleepRandomly).duration, first)
    }

    // MARK: The API inside a simulation

    @Test func transport_isSubjectToFaultsAndRules_andIsInTheJournal() async throws {
        try await simulate(Self.cluster) { sim in
            let agent = sim.clients[0]
            try await sim.consul.withFault(.crash("c1")) {
                await expectEqual(errorCode { try await agent.send("GET", "/v1/kv/a") }, .connectionRefused)
            }

            try await sim.consul.withFault(.wire(.all, .reset(afterBytes: 3))) {
                await expectEqual(errorCode { try await agent.send("GET", "/v1/agent/self") }, .connectionReset)
            }

            expectEqual(await sim.consul.journal.entries().map(\.path), ["/v1/kv/a", "/v1/agent/self"])
        }
    }

    @Test func transport_callsServiceInstances() async throws {
        try await simulate(.init(instances: ["web": 1])) { sim in
            let url = await "http://" + sim.consul.instances[0].address + "/orders"
            expectEqual(try await sim.send("GET", url).status, 200)

            try await sim.consul.withFault(.crash("web-1")) {
                await expectEqual(errorCode { try await sim.send("GET", url) }, .connectionRefused)
            }

            try await sim.eventually(within: .seconds(60)) { (try? await sim.send("GET", url).status) == 200 }
            expectEqual(try await sim.send("GET", "http://localhost:8500/v1/status/leader").status, 200)
        }
    }

    @Test func wait_usesVirtualTime() async throws {
        try await simulate(Self.cluster) { sim in
            try await sim.kv.put("a", "b")
            try await sim.consul.inject(.crash(.leader))
            try await sim.consul.wait(for: .leader)
            expectEqual(try await sim.kv.get("a")?.text, "b")

            await expectEqual(errorCode { try await sim.consul.wait(for: .healthy("web")) }, .timedOut)
            await expectEqual(errorCode { try await sim.consul.advance(by: .seconds(1)) }, .invalidArgument)
        }
    }

    @Test func usedCluster_isRejected() async throws {
        try await withFakeConsul { consul in
            try await consul.kv.put("a", "b")
            await expectEqual(errorCode { try await consul.simulate { _ in } }, .invalidArgument)
        }
    }

    @Test func cluster_canBeInspectedAfterwards() async throws {
        try await withFakeConsul { consul in
            try await consul.simulate { try await $0.kv.put("a", "b") }
            expectEqual(try await consul.kv.get("a")?.text, "b")
        }
    }

    // MARK: Failures

    @Test func always_seesAStateThatLastsNoTime() async throws {
        let error = try await simulationError { sim in
            var isBroken = false
            sim.always("never broken") { !isBroken }
            isBroken = true
            await Task.yield()
            isBroken = false
        }
        expect(error.reason, contains: "\"never broken\" was violated (SimulationTests.swift:")
    }

    @Test func always_readsActors_untilTheBodyReturns() async throws {
        let error = try await simulationError { sim in
            let log = Log()
            sim.always("empty") { await log.numbers.isEmpty }
            try await sim.clock.sleep(for: .seconds(3))
            await log.append(1)
        }
        expect(error.reason, hasPrefix: "Seed 1 failed after 3.000s: \"empty\" was violated")
    }

    @Test func eventually_fails_whenItsConditionIsStillWaiting() async throws {
        let error = try await simulationError { sim in
            try await sim.eventually(within: .seconds(5)) {
                try await sim.clock.sleep(for: .seconds(6))
                return true
            }
        }
        expect(error.reason, contains: "the condition was still false after 5s")
    }

    @Test func spawnedTask_failsTheRun_unlessItWasCancelled() async throws {
        try await simulate { sim in
            let task = sim.spawn { try await sim.clock.sleep(for: .seconds(9)) }
            try await sim.clock.sleep(for: .seconds(1))
            task.cancel()
            try await sim.clock.sleep(for: .seconds(1))
        }

        let error = try await simulationError { sim in
            sim.spawn { throw Planted() }
            try await sim.clock.sleep(for: .seconds(1))
        }
        expect(error.reason, contains: "threw Planted")
    }

    @Test func deadlock_namesTheTasks() async throws {
        let error = try await simulationError { sim in
            let (stream, continuation) = AsyncStream<Int>.makeStream()
            for await _ in stream {}
            continuation.finish()
        }
        expect(error.reason, contains: "every task is waiting")
        expect(error.reason, contains: "the body at SimulationTests.swift:")
    }

    @Test func timeLimit_namesWhatTasksWaitFor() async throws {
        let error = try await simulationError(Self.cluster, timeLimit: .seconds(90)) { sim in
            try await sim.consul.inject(.pause("c1"))
            try await sim.clients[0].send("GET", "/v1/kv/a")
        }
        expect(error.reason, contains: "waits for GET /v1/kv/a")
    }

    @Test func cancellation_endsTheRun() async throws {
        let (started, signal) = AsyncStream<Void>.makeStream()
        let test = Task {
            try await simulate(timeLimit: .seconds(1_000_000_000)) { sim in
                signal.yield()
                while true {
                    try await sim.clock.sleep(for: .milliseconds(1))
                }
            }
        }

        await started.first { _ in true }
        test.cancel()
        await #expect(throws: CancellationError.self) { try await test.value }
    }

    // MARK: Shrinking

    @Test func failure_isShrunkToTheFaultsThatCauseIt() async throws {
        let error = try await simulationError(Self.cluster) { sim in
            var refusingAgents: Set<String> = []
            for agent in sim.clients {
                sim.spawn {
                    while true {
                        if await errorCode({ try await agent.send("GET", "/v1/agent/services") }) == .connectionRefused
                        {
                            refusingAgents.insert(agent.name)
                        }
                        try await sim.clock.sleep(for: .seconds(10))
                    }
                }
            }

            sim.always("one agent never refuses") { refusingAgents.count < 2 }
            try await sim.randomFaults([.crash, .restart, .pause], for: .seconds(1800))
        }

        let faults = try require(error.report?.faults)
        expectEqual(faults.count, 2)
        expect(error.reason, contains: "Faults that cause it (2 of ")
        expect(error.reason, contains: #"FAKE_CONSUL_SCHEDULE='{"seed":1,"faults":[{"at":"#)
    }

    @Test func failureThatDoesNotRepeat_saysSo() async throws {
        let log = Log()
        let error = try await simulationError { _ in
            await log.append(1)
            if await log.numbers.count == 1 {
                throw Planted()
            }
        }
        expect(error.reason, contains: "took a different course. 0 of 10 reruns failed")
        expect(!error.reason.contains("Reproduce it with"))
    }

    @Test func randomFaults_areAllUndoneAtTheEnd() async throws {
        let report = try await simulate(Self.cluster) { sim in
            try await sim.randomFaults(for: .seconds(600))
            try await sim.consul.wait(for: .leader, within: .seconds(120))
            expectEqual(await sim.consul.faults, [])
            expectEqual(await Set(sim.consul.cluster.agents.map(\.process)), [.running])
        }

        let kinds = Set(report.faults.map { $0.summary.filter(\.isLetter) })
        expectGreaterThan(kinds.count, 4)
    }

    @Test func randomFaults_rejectAnUnknownAgent() async throws {
        let error = try await simulationError { try await $0.randomFaults([.fault(.crash("typo"))], for: .seconds(60)) }
        expect(error.reason, contains: "typo")
    }
}

/// A task outside the simulation runs on another thread, in real time.
@Suite(.live)
struct SimulationEscapeTests {
    /// Runs a body that must fail, and waits for its tasks however long they take to get a thread.
    private func escapeError(
        _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
    ) async throws -> FakeConsulError {
        try await simulationError { sim in
            await sim.consul.removeTimeouts()
            try await body(sim)
        }
    }

    @Test func mainActor_isReported() async throws {
        let error = try await escapeError { _ in await MainActor.run {} }
        expectEqual(error.code, .outsideSimulation)
    }

    @Test func stop_fromAnotherThread_isNotReportedAsAnEscape() async throws {
        let error = try await escapeError { sim in
            await Task { @MainActor in await sim.consul.stop() }.value
        }
        expectEqual(error.code, .stopped)
    }

    @Test func plainTask_isMentioned_whenAConditionIsNotMet() async throws {
        let (stream, continuation) = AsyncStream<Void>.makeStream()
        defer { continuation.finish() }
        let blocker = Task { for await _ in stream {} }

        let error = try await simulationError { sim in
            Task { await blocker.value }
            try await sim.eventually(within: .seconds(5)) { false }
        }
        expect(error.reason, contains: "may be waiting outside the simulation:\n  the body at")
    }

    @Test func taskOnTheExecutor_staysInside() async throws {
        let report = try await simulate { sim in
            try await Task(executorPreference: sim.executor) { try await sim.clock.sleep(for: .seconds(7)) }.value
        }
        expectEqual(report.duration, .seconds(7))
    }
}

/// Returns the code of the `FakeConsulError` that the body throws; nil if it throws none.
func errorCode<Result>(
    isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Result
) async -> FakeConsulError.Code? {
    do {
        _ = try await body()
        return nil
    } catch {
        return (error as? FakeConsulError)?.code
    }
}

/// Sends a request with a timeout of two seconds, and returns its status; nil on timeout.
private func status(
    of method: String,
    _ target: String,
    _ agent: FakeConsul.Agent,
    _ clock: FakeConsul.Clock
) async throws -> Int? {
    try await withThrowingTaskGroup(of: Int?.self) { group in
        group.addTask { try await agent.send(method, target).status }
        group.addTask {
            try await clock.sleep(for: .seconds(2))
            return nil
        }

        defer { group.cancelAll() }
        return try await group.next() ?? nil
    }
}

private struct Planted: Error {}

private actor Log {
    private(set) var numbers: [Int] = []

    func append(_ number: Int) {
        numbers.append(number)
    }
}
