// SPDX-License-Identifier: MIT

import FakeConsul

/// A counter that several writers increment with check-and-set. Each writer has its own share of the total, so it can
/// tell whether a write without a response has taken effect.
final class Counter {
    enum Bug: CaseIterable {
        /// The writer assumes that a write that failed had no effect. From hashicorp/consul#2893.
        case repeatsAppliedWrite
        /// The writer takes the status 200 for success, although the body is `false`. From consul-kv 0.7.4, whose `put`
        /// returns the same in both cases.
        case ignoresLostCAS
    }

    private let consul: Consul
    private let writer: String
    private let bug: Bug?
    private var increments = 0

    init(_ consul: Consul, writer: String, bug: Bug?) {
        self.consul = consul
        self.writer = writer
        self.bug = bug
    }

    func total() async throws -> Int {
        try await consul.get("counter")?.value(as: [String: Int].self).values.reduce(0, +) ?? 0
    }

    /// Adds exactly one, however many attempts that takes.
    func increment() async throws {
        while (try? await attemptIncrement()) != true {
            try await consul.clock.sleep(for: .seconds(2))
        }
        increments += 1
    }

    private func attemptIncrement() async throws -> Bool {
        let entry = try await consul.get("counter")
        var shares = try entry?.value(as: [String: Int].self) ?? [:]
        if shares[writer, default: 0] > increments, bug != .repeatsAppliedWrite {
            return true
        }

        shares[writer, default: 0] += 1
        return try await consul.put("counter", shares, replacing: entry) || bug == .ignoresLostCAS
    }
}

extension Counter: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        let counters = sim.clients.map { Counter(Consul($0.transport, sim.clock), writer: $0.name, bug: bug) }
        var isStopping = false
        var stopped = 0
        var expected = 0

        for counter in counters {
            var random = sim.makeRandomNumberGenerator()
            sim.spawn {
                while !isStopping {
                    try await sim.clock.sleep(for: .milliseconds(Int.random(in: 2000...10_000, using: &random)))
                    try await counter.increment()
                    expected += 1
                }
                stopped += 1
            }
        }

        try await sim.randomFaults(for: .seconds(120))
        isStopping = true
        try await sim.eventually("the writers finish", within: .seconds(180)) { stopped == counters.count }

        var total: Int?
        try await sim.eventually("the total can be read", within: .seconds(180)) {
            total = try? await counters[0].total()
            return total != nil
        }
        try await sim.eventually("each increment counts once", within: .seconds(1)) { total == expected }
    }
}
