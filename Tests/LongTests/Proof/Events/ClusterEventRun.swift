// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulTests

/// An event that was timed on real clusters, and is reproduced here on simulated ones.
struct MeasuredEvent: Sendable {
    let name: String
    /// The `raft_multiplier`s with which it was measured.
    let multipliers: [Int]
    /// Runs the event in a new world.
    ///
    /// - Returns: the measured times, by name, such as `newLeader`.
    let run: @Sendable (_ seed: UInt64, _ multiplier: Int) -> [String: [Duration]]

    static let all: [MeasuredEvent] = elections + gossip + local + sessions + partitions

    /// Runs the event once for each seed, with one multiplier.
    func samples(seeds: Range<UInt64>, multiplier: Int) -> [String: TimeSample] {
        var samples: [String: TimeSample] = [:]
        for seed in seeds {
            for (what, times) in run(seed, multiplier) {
                samples["\(name).\(what).m\(multiplier)", default: TimeSample()].add(times)
            }
        }

        return samples
    }
}

/// Records the times of one run: when each agent first observed something.
struct Stopwatch {
    let lab: ClusterLab
    let start: Instant
    private var seen: [String: [Int: Duration]] = [:]

    init(_ lab: ClusterLab) {
        self.lab = lab
        start = lab.now
    }

    /// Records the current time, unless this agent has already made this observation.
    mutating func record(_ what: String, _ whom: Int = 0, ifTrue isSeen: Bool = true) {
        guard isSeen, seen[what]?[whom] == nil else { return }
        seen[what, default: [:]][whom] = lab.now - start
    }

    func has(_ what: String, _ count: Int = 1) -> Bool {
        seen[what, default: [:]].count >= count
    }

    func time(of what: String, _ whom: Int = 0) -> Duration? {
        seen[what]?[whom]
    }

    var times: [String: [Duration]] { seen.mapValues { $0.sorted { $0.key < $1.key }.map(\.value) } }
}

extension ClusterLab {
    /// Measures the time until the condition is true. The result is empty on a timeout.
    func times(
        _ limit: Duration,
        every step: Duration = .milliseconds(20),
        until condition: () -> Bool
    ) -> [Duration] {
        wait(limit, every: step, until: condition).map { [$0] } ?? []
    }
}
