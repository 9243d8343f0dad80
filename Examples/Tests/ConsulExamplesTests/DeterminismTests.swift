// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul
import Testing

/// A seed determines the whole run, including the order of the examples' tasks and every request that they send.
struct DeterminismTests {
    @Test func oneSeed_givesOneTraceHash_in100Runs() async throws {
        // Several simulations at a time keep the machine busy.
        let hashes = try await withThrowingTaskGroup(of: [String].self) { group in
            for _ in 1...10 {
                group.addTask {
                    var hashes: [String] = []
                    for _ in 1...10 {
                        hashes.append(try await runBothExamples(seed: 1).traceHash)
                    }
                    return hashes
                }
            }
            return try await group.reduce([], +)
        }

        #expect(hashes.count == 100)
        #expect(Set(hashes).count == 1)
    }

    @Test func differentSeeds_giveDifferentTraceHashes() async throws {
        var hashes: Set<String> = []
        for seed in 1...UInt64(20) {
            let report = try await runBothExamples(seed: seed)
            printTraceHash(of: "both examples", report)
            hashes.insert(report.traceHash)
        }

        #expect(hashes.count == 20)
    }

    private func runBothExamples(seed: UInt64) async throws -> SimulationReport {
        var options = discoveryCluster
        options.seed = seed

        return try await withFakeConsul(options) { consul in
            try await consul.simulate { sim in
                for transport in sim.clients.map(\.transport) {
                    let election = LeaderElection(key: "leader", transport: transport, clock: sim.clock)
                    let random = sim.makeRandomNumberGenerator()
                    let web = ServiceDiscovery(service: "web", transport: transport, clock: sim.clock, random: random)
                    sim.spawn { try await election.run() }
                    sim.spawn { try await web.run() }
                }

                try await sim.randomFaults(for: .seconds(60))
            }
        }
    }
}

/// Prints a line that `.ci/examples` compares between a debug and a release build.
func printTraceHash(of name: String, _ report: SimulationReport) {
    print("trace hash of \(name), seed \(report.seed): \(report.traceHash)")
}
