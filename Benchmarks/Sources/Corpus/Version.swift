// SPDX-License-Identifier: MIT

@_spi(Benchmarks) import FakeConsul
import Foundation

/// The test of one version of a client: the correct one, or one with a single bug.
struct Version: Sendable {
    let name: String
    let cluster: FakeConsul.Options
    /// The number of runs within which the search must find the bug, or that the correct version must pass.
    let runs: Int
    let test: @Sendable (FakeConsul.Simulation) async throws -> Void

    struct Search {
        /// The summary of a pass, or else the error.
        let report: String
        let hasPassed: Bool
        /// Includes the reruns that shrink a failure.
        let cpuSeconds: Double

        /// The number of the run in which one of the test's checks has failed; nil after a pass or another error.
        var failedRun: Int? {
            report.prefixMatch(of: /Run (\d+) failed.*(was violated|was still false)/).flatMap { Int($0.1) }
        }
    }

    /// The same test in a cluster that denies by default, with a token for the clients.
    var withACLs: Version {
        guard cluster.acl == .disabled else { return self }
        var restricted = cluster
        restricted.acl = .denyByDefault
        let kinds = [("key", "write"), ("session", "write"), ("service", "write"), ("node", "read")]
        let rules = kinds.map { #"\#($0)_prefix "" { policy = "\#($1)" }"# }.joined(separator: "\n")
        return Version(name: name, cluster: restricted, runs: runs) { sim in
            try await Consul.$token.withValue(sim.consul.createToken(rules: rules)) { try await test(sim) }
        }
    }

    /// Runs the test until it fails. Nothing else may run in this process in the meantime.
    func search(_ seeds: ClosedRange<Int>, parallel: Bool) async -> Search {
        let start = Self.cpuTime
        do {
            let summary = try await FakeConsul.search(cluster, seeds: seeds, parallel: parallel, function: name) {
                try await $0.simulate(test)
            }
            return Search(report: summary, hasPassed: true, cpuSeconds: Self.cpuTime - start)
        } catch {
            return Search(report: "\(error)", hasPassed: false, cpuSeconds: Self.cpuTime - start)
        }
    }

    private static var cpuTime: Double {
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
}
