// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct RetryStormTests {
    static func send(_ sim: FakeConsul.Simulation, times: Int, pause: Duration? = nil) async throws {
        for _ in 1...times {
            _ = try? await sim.servers[0].send("GET", "/v1/kv/a")
            if let pause {
                try await sim.clock.sleep(for: pause)
            }
        }
    }

    @Test(arguments: [Fault.crash("node1"), .gray("node1", .error("planted"))])
    func loopWithoutADelay_failsTheRun(fault: Fault) async throws {
        let error = try await simulationError { sim in
            try await sim.consul.inject(fault)
            sim.spawn { try await Self.send(sim, times: 100, pause: .milliseconds(100)) }
            sim.process("worker", on: sim.servers[0]) { _ in try await Self.send(sim, times: 1_100) }
            try await sim.clock.sleep(for: .seconds(10))
        }
        expect(error.reason, contains: "worker retried 100 times without a delay: GET /v1/kv/a at node1")
    }

    /// The runs are the first, the same one to its end, and the one for the report.
    @Test(arguments: [(false, [false, true, false], "the rule"), (true, [false, true, true], #""planted""#)])
    func flood_endsItsRun_butHidesNoOtherFailure(fails: Bool, completions: [Bool], text: String) async throws {
        let runs = Locked<[Bool]>([])
        let error = try await simulationError { sim in
            try await sim.consul.inject(.crash("node1"))
            try await Self.send(sim, times: 120)
            runs { $0.append(!Task.isCancelled) }
            sim.always("planted") { !fails && !Task.isCancelled }
        }
        expectEqual(runs { $0 }, completions)
        expect(error.reason, contains: "s: " + text)
        expect(error.reason, contains: #"the rule "no back-off" was violated"#)
    }

    @Test func loopWithoutADelay_canBeAllowed() async throws {
        try await FakeConsul.simulate(.init(seed: 1), allowsInconclusive: true, disabledRules: [.noBackOff]) {
            try await $0.consul.inject(.crash("node1"))
            try await Self.send($0, times: 1_100)
        }
    }

    @Test func successfulRequests_areNoStorm() async throws {
        try await simulate { try await Self.send($0, times: 1_100) }
    }
}
