// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// Compares the timings of simulated clusters with those of real ones.
///
/// `.ci/distributions` runs more seeds of each event and prints the table.
struct DistributionTests {
    static let seeds = Effort.seeds(8)
    /// The events whose times vary too much for eight runs to show their range and median.
    private static let widelySpread: Set<String> = [
        "restart-client", "leader-alone", "follower-alone", "leader-c1", "client-alone",
    ]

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
            check(comparison, against: Deviation.all[id])
        }

        expect(!rows.isEmpty, "nothing was timed of \(run.event.name)")
        if !Effort.isDefault {
            print(([TimeComparison.heading] + rows).joined(separator: "\n"))
        }
    }

    @Test func deviations_areDocumented_withTheirSizes() {
        let page = SourceFile.text(at: "docs/reference/cluster-behaviour.md")
        for (id, deviation) in Deviation.all where !deviation.size.isEmpty {
            let size = deviation.size.map(\.description).joined(separator: " / ")
            expect(MeasuredTime.all[id] != nil, "\(id) was not measured")
            expect(page.contains("| \(size) |"), "cluster-behaviour.md does not list \(id) with \(size)")
        }
    }

    private func check(_ comparison: TimeComparison, against deviation: Deviation?) {
        // The size of a deviation depends on the seeds.
        guard deviation == nil || Effort.isDefault else { return }
        guard let deviation, !deviation.size.isEmpty else { return expect(comparison.isRight, comparison.row) }

        expect(!comparison.isRight, "no longer differs, so remove its size from deviations.json: \(comparison.row)")
        expect(deviation.describes(comparison.sample), "deviations.json has \(deviation.size): \(comparison.row)")
    }
}
