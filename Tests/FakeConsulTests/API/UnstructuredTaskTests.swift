// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The ways in which code can start a task.
enum TaskKind: CaseIterable {
    case child, plain, detached, onActor, onActorOfDetached

    /// Only waits for a child task.
    func start(_ work: @escaping @Sendable () async throws -> Void) async {
        switch self {
        case .child: await withDiscardingTaskGroup { $0.addTask { try? await work() } }
        case .plain: Task { try? await work() }
        case .detached: Task.detached { try? await work() }
        case .onActor: await Service().start(work)
        case .onActorOfDetached: Task.detached { await Service().start(work) }
        }
    }

    private actor Service {
        private var starts = 0

        func start(_ work: @escaping @Sendable () async throws -> Void) {
            Task {
                starts += 1
                try? await work()
            }
        }
    }
}

struct UnstructuredTaskTests {
    /// Tasks of every kind feed one stream, whose order ends up in the trace.
    @Sendable static func race(_ sim: FakeConsul.Simulation) async throws {
        let (stream, continuation) = AsyncStream<String>.makeStream()
        for kind in TaskKind.allCases {
            sim.spawn {
                await kind.start {
                    while true {
                        continuation.yield("\(kind)")
                        try await sim.clock.sleep(for: .seconds(1))
                    }
                }
            }
        }

        let order = await stream.prefix(15).reduce("", +)
        try await Task.detached { try await sim.kv.put("order", order) }.value
    }

    @Test func seed_picksTheOrder() async throws {
        let orders = Locked<Set<[UInt8]>>([])
        for seed in 1...UInt64(3) {
            try await simulate(seed: seed) { sim in
                try await Self.race(sim)
                let order = try await sim.send("GET", "/v1/kv/order?raw").body
                orders { _ = $0.insert(order) }
            }
        }
        expectEqual(orders { $0.count }, 3)
    }

    /// The optimizer may remove such a call, which must not change the run.
    @Test func asyncCall_letsNoOtherJobRun_whenItDoesNotWait() async throws {
        try await simulate { sim in
            let hasOtherRun = Locked(false)
            let read: @Sendable () async -> Bool = { hasOtherRun { $0 } }
            let task = Task.detached {
                sim.clock.loop.perform { hasOtherRun { $0 = true } }
                return await read()
            }
            expectEqual(await task.value, false)
        }
    }

    @Test(arguments: TaskKind.allCases)
    func leftoverTask_endsAndIsFreed(kind: TaskKind) async throws {
        let isFreed = Locked(false)
        try await simulate { sim in
            let (stream, continuation) = AsyncStream<Void>.makeStream()
            let captured = TaskLifetime { isFreed { $0 = true } }
            sim.spawn {
                await kind.start {
                    try await sim.kv.put("a", "b")
                    for await _ in stream {}
                    withExtendedLifetime((captured, continuation)) {}
                }
            }
            try await sim.clock.sleep(for: .seconds(1))
        }
        expect(isFreed { $0 })
    }

    @Test func leftoverTask_isAbandoned_whenItIgnoresItsCancellation() async throws {
        let report = try await simulate { sim in
            Task {
                while true {
                    try? await sim.clock.sleep(for: .seconds(1))
                }
            }
            try await sim.clock.sleep(for: .seconds(3))
        }
        expectEqual(report.duration, .seconds(3))
    }

    @Test func taskFromBeforeTheRun_isNotCaptured_whenTheRunResumesIt() async throws {
        let (stream, continuation) = AsyncStream<EventLoop>.makeStream()
        let outside = Task { await stream.first { _ in true }?.isCurrent }
        try await simulate { continuation.yield($0.clock.loop) }
        expectEqual(await outside.value, false)
    }

    // MARK: Real sleeps

    @Test(arguments: TaskKind.allCases, 0..<3)
    func realSleep_failsTheRun(kind: TaskKind, form: Int) async throws {
        let error = try await simulationError { sim in
            sim.spawn {
                await kind.start {
                    try await sim.kv.put("a", "b")
                    switch form {
                    case 0: try await Task.sleep(for: .seconds(100_000))
                    case 1: try await Task.sleep(nanoseconds: 100_000_000_000_000)
                    default: try await SuspendingClock().sleep(for: .seconds(100_000))
                    }
                }
            }
            try await sim.clock.sleep(for: .seconds(1))
        }
        expectEqual(error.code, .outsideSimulation)
        expect(error.reason, contains: "because the task spawned at UnstructuredTaskTests.swift:")
        expect(error.reason, contains: "slept on a real clock")
    }

    @Test func realTimeout_failsTheRun_whenItIsCancelledInTime() async throws {
        let error = try await simulationError { sim in
            async let _ = Task.sleep(for: .seconds(100_000))
            try await sim.send("GET", "/v1/kv/a")
        }
        expect(error.reason, contains: "slept on a real clock")
    }

    @Test(arguments: TaskKind.allCases)
    func realSleep_failsTheRun_whenAKilledProcessHasDoneNothingElse(kind: TaskKind) async throws {
        let error = try await simulationError { sim in
            sim.process("worker", on: sim.servers[0]) { _ in
                await kind.start { try await Task.sleep(for: .seconds(100_000)) }
            }
            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.crash("worker"))
        }
        expect(error.reason, contains: "\"worker\", or a task that it started, slept on a real clock")
    }

    @Test func realSleep_failsTheRun_onTheMainActor() async throws {
        let error = try await simulationError { sim in
            await sim.consul.run { $0.loop.timeouts.escapedTasks = .milliseconds(1) }
            Task { @MainActor in try await Task.sleep(for: .seconds(100_000)) }
        }
        expectEqual(error.code, .outsideSimulation)
    }

    @Test func yield_staysInTheSimulation_onAnActor() async throws {
        actor Yielder {
            var count = 0

            func run() async {
                await Task {
                    await Task.yield()
                    count += 1
                }.value
            }
        }

        try await simulate { _ in await Yielder().run() }
    }

    @Test func actor_runsItsTasksInOrder() async throws {
        actor Log {
            var numbers: [Int] = []

            func start() {
                for number in 1...3 {
                    Task {
                        numbers.append(number)
                        assertIsolated()
                        numbers.append(0)
                    }
                }
            }
        }

        try await simulate { sim in
            let log = Log()
            await log.start()
            try await sim.clock.sleep(for: .seconds(1))
            await expectEqual(log.numbers, [1, 0, 2, 0, 3, 0])
        }
    }

    @Test func readerOfAStream_isNotBlamed_whenAConditionIsNotMet() async throws {
        let error = try await simulationError { sim in
            sim.spawn { for await _ in AsyncStream<Void>.makeStream().stream {} }
            try await sim.eventually(within: .seconds(5)) { false }
        }
        expect(error.reason, contains: "was still false")
        expect(!error.reason.contains("outside"), error.reason)
    }

    // MARK: Without the hook

    @Test(.live, arguments: [true, false])
    func plainTask_isRejected_whenTheSelfTestFails(isAwaited: Bool) async throws {
        let error = try await SimulationRun.loadRuntime.withValue({ nil }) {
            try await simulationError { sim in
                await sim.consul.removeTimeouts()
                let task = Task { try await sim.send("GET", "/v1/kv/a") }
                if isAwaited {
                    _ = try await task.value
                }
            }
        }
        expectEqual(error.code, .outsideSimulation)
        expect(error.reason, contains: "waited for GET /v1/kv/a at UnstructuredTaskTests.swift:")
        expect(error.reason, contains: "Task(executorPreference: sim.executor)")
    }

    #if !canImport(ObjectiveC)
    /// Repeats itself in a child process that has the variable.
    @Test(.live) func hook_isOff_whenTheVariableIsSet() async throws {
        guard Environment["FAKE_CONSUL_NO_TASK_HOOK"] == nil else { return expectNil(ConcurrencyRuntime.load()) }

        expect(ConcurrencyRuntime.load() != nil)
        let command = [CommandLine.arguments[0], "--testing-library", "swift-testing", "--filter", "hook_isOff_"]
        let outcome = try await TestProcess(command, environment: ["FAKE_CONSUL_NO_TASK_HOOK": "1"]).wait()
        expectEqual(outcome.status, 0, outcome.output)
        expect(outcome.output + outcome.errors, contains: "hook_isOff_whenTheVariableIsSet() passed")
    }
    #endif
}
