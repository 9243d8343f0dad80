// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Compares the timings of simulated clusters with those of real ones.
///
/// `.ci/distributions` runs more seeds of each event and prints the table.
struct DistributionTests {
    static let seeds = Effort.seeds(8)
    /// The events whose times vary too much for eight runs to show their range and median.
    private static let widelySpread: Set<String> = ["restart-client", "leader-c1", "client-alone"]

    private static func seeds(for event: MeasuredEvent) -> Range<UInt64> {
        guard widelySpread.contains(event.name) else { return seeds }
        return seeds.lowerBound..<max(seeds.upperBound, seeds.lowerBound + 32)
    }

    struct Run: Sendable, CustomTestStringConvertible {
        let event: MeasuredEvent
        let multiplier: Int
        var testDescription: String { "\(event.name), raft_multiplier \(multiplier)" }
    }

    static let runs = MeasuredEvent.all.flatMap { event in
        event.multipliers.map { Run(event: event, multiplier: $0) }
    }

    @Test(arguments: runs)
    func times_areThoseOfRealClusters(_ run: Run) {
        let samples = run.event.samples(seeds: Self.seeds(for: run.event), multiplier: run.multiplier)
        var rows: [String] = []
        for id in samples.keys.sorted() {
            guard let measured = MeasuredTime.all[id] else { continue }
            let comparison = TimeComparison(measured: measured, sample: samples[id] ?? TimeSample())
            rows.append(comparison.row)
            MeasurementsFile.expect(id, comparison.isRight, comparison.row)
        }

        expect(!rows.isEmpty, "nothing was timed of \(run.event.name)")
        if Effort.isHigh {
            print(([TimeComparison.heading] + rows).joined(separator: "\n"))
        }
    }
}
