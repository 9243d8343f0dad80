// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The memory, thread and descriptors of a simulation.
@Suite(.live.last)
struct FakeConsulResourceTests {
    enum Use: CaseIterable {
        case requests, interruptedAdvance, passingSimulation, failingSimulation
    }

    /// The thread holds the loop until it exits, and the loop closes its descriptors when it is freed.
    private struct Remains: @unchecked Sendable {
        weak var loop: EventLoop?
        weak var host: AnyObject?
        weak var world: World?
        weak var cluster: Cluster?

        var isEmpty: Bool { loop == nil && host == nil && world == nil && cluster == nil }
    }

    private func use(_ use: Use, stopping: Bool) async throws -> Remains {
        let consul = try await FakeConsul.start(.init(servers: 3, instances: ["web": 1], seed: 1, clock: .manual))
        switch use {
        case .requests:
            try await consul.kv.put("a", "1")
            try await consul.inject(.fail(.aclNotFound), for: .seconds(3_600))
            try await consul.inject(.crash(.leader), for: .seconds(3_600))
            try await consul.wait(for: .leader)
        case .interruptedAdvance:
            let sleeper = Task { [clock = consul.clock] in try await clock.sleep(for: .seconds(1)) }
            try await consul.wait(for: .sleepers(1), within: .unlimited)
            await consul.run { _ = $0.host.clock.advance(.by(.seconds(2))) { _ in } }
            sleeper.cancel()
        case .passingSimulation:
            try await consul.simulate(allowsInconclusive: true, Self.watchThroughFaults)
        case .failingSimulation:
            await expectError(.simulationFailed) {
                try await consul.simulate { sim in
                    try await Self.watchThroughFaults(sim)
                    throw FakeConsulError("a failed test")
                }
            }
        }

        let remains = await consul.run {
            Remains(loop: $0.loop, host: $0.host, world: $0.host.world, cluster: $0.host.world.cluster)
        }
        if stopping {
            await consul.stop()
        }
        return remains
    }

    @Sendable private static func watchThroughFaults(_ sim: FakeConsul.Simulation) async throws {
        sim.spawn { _ = try? await sim.send("GET", "/v1/kv/a?index=999") }
        sim.always("the clock runs") { sim.clock.now > Instant(nanoseconds: 0) }
        try await sim.randomFaults(without: [.halfOpen], for: .seconds(30))
    }

    @Test(arguments: Use.allCases, [true, false])
    func simulation_isFreed_whenItIsDropped(after use: Use, stopping: Bool) async throws {
        let remains = try await self.use(use, stopping: stopping)
        let deadline = ContinuousClock.now + .unlimited
        while !remains.isEmpty, ContinuousClock.now < deadline {
            try await Task.sleep(for: .milliseconds(1))
        }
        expect(remains.isEmpty, "\(remains)")
    }

    // On macOS, the tests are a bundle, which cannot run by itself.
    #if !canImport(ObjectiveC)
    private static let childVariable = "RUN_OUT_OF_DESCRIPTORS"

    /// Repeats itself in a child process, because the limit would break other tests.
    ///
    /// This is not an exit test, because those never end while another child process is waiting to be reaped.
    @Test func start_throws_andLeaksNothing_whenDescriptorsRunOut() async throws {
        guard Environment[Self.childVariable] == nil else { return try await startWithEverMoreDescriptors() }

        try await repeatInChildProcess("whenDescriptorsRunOut")
    }

    @Test func manyClusters_start_whenTheSoftLimitIsLow() async throws {
        guard Environment[Self.childVariable] != nil else {
            return try await repeatInChildProcess("whenTheSoftLimitIsLow")
        }

        var limit = rlimit(rlim_cur: 64, rlim_max: 512)
        expectEqual(setrlimit(number(of: RLIMIT_NOFILE), &limit), 0)
        var clusters: [FakeConsul] = []
        for _ in 0..<20 {
            clusters.append(try await FakeConsul.start())
        }
        expectEqual(Set(clusters.map(\.port)).count, 20)
    }

    private func repeatInChildProcess(_ test: String) async throws {
        let command = [CommandLine.arguments[0], "--testing-library", "swift-testing", "--filter", test]
        let outcome = try await TestProcess(command, environment: [Self.childVariable: "1"]).wait()
        expectEqual(outcome.status, 0, outcome.output + outcome.errors)
        expect(outcome.output + outcome.errors, contains: "with 1 test")
    }
    #endif
}

/// Starts a cluster with no free descriptor, then with one, and so on, until that succeeds.
private func startWithEverMoreDescriptors() async throws {
    func takeAllDescriptors() -> [Int32] {
        Array(sequence(state: ()) { _ in dup(STDERR_FILENO) }.prefix { $0 >= 0 })
    }

    // Swift's runtime opens its own descriptors on first use.
    try await Task.sleep(for: .milliseconds(1))

    var limit = rlimit(rlim_cur: 128, rlim_max: 128)
    guard setrlimit(number(of: RLIMIT_NOFILE), &limit) == 0 else { throw SystemError.last }

    var taken = takeAllDescriptors()
    for free in 0..<taken.count {
        do throws(FakeConsulError) {
            let consul = try await FakeConsul.start(.init(servers: 3))
            guard free > 3 else { throw FakeConsulError("started with \(free) descriptors") }
            return await consul.stop()
        } catch {
            guard error.code == .startFailed, error.reason.contains("too many open files") else { throw error }
        }

        let remaining = takeAllDescriptors()
        guard remaining.count == free else { throw FakeConsulError("\(remaining.count) of \(free) descriptors remain") }
        (remaining + [taken.removeLast()]).forEach(closeDescriptor)
    }

    throw FakeConsulError("it never started")
}

/// The C library declares a resource as a number on macOS, and as an enum on Linux.
private func number(of resource: Int32) -> Int32 {
    resource
}

private func number(of resource: some RawRepresentable<UInt32>) -> Int32 {
    Int32(resource.rawValue)
}
