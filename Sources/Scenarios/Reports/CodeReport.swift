// SPDX-License-Identifier: MIT

import FakeConsul

/// The part of a run's result that describes the user's programs. Times count from the scenario's start.
struct CodeReport: Sendable {
    struct ReplicaReport {
        let name: String
        let agent: Testbed.Agent
        let states: [Timeline.State]
        /// The lines around the first failure, or else the last ones.
        let output: [(at: Duration, text: String)]
    }

    struct ProbeReport {
        let probe: Probe
        let samples: [RequestEvent]
        /// True if an expectation is about its errors or latencies.
        let isCounted: Bool
        /// The periods in which a replica has passed.
        let passes: [(replica: String, from: Duration, to: Duration)]
    }

    let replicas: [ReplicaReport]
    let probes: [ProbeReport]
    /// See `RequestTracker.events`.
    let requests: [RequestEvent]
    let locks: [Timeline.Span]
    let hasProgramsInRealTime: Bool
    /// The events and the output that lead to each failure, by its time. Without a failure, that is the run's end.
    private(set) var chains: [Duration: [String]] = [:]
    /// The whole run; empty if it has passed.
    private(set) var timeline: [(time: Duration, source: String, text: String)] = []

    private static let maxOutputLines = 6

    /// - Parameter focus: the time whose output the reports show.
    init?(_ run: RunningScenario, focus: Duration) {
        guard let programs = run.programs else { return nil }

        let start = run.startedAt
        let names = run.scenario.replicaNames
        requests = (run.tracker?.events ?? []).filter { !$0.isExit }
        locks = run.tracker?.locks ?? []
        hasProgramsInRealTime = !programs.isVirtual

        replicas = zip(programs.replicas, programs.states).map { replica, states in
            let lines = programs.log.lines(of: replica.name, around: start + focus)
            return ReplicaReport(
                name: replica.name,
                agent: run.testbed.agents[replica.agent],
                states: states.map { Timeline.State(since: max(.zero, $0 - start), phase: $1, term: 0, server: nil) },
                output: lines.map { ($0 - start, $1) }
            )
        }

        probes = programs.probes.map { runner in
            let passes = runner.changes.sorted { $0.key < $1.key }.flatMap { replica, changes in
                let times = changes.map { max(.zero, $0.at - start) } + [run.now]
                return changes.indices.filter { changes[$0].isPassing }.map {
                    (replica: names[replica], from: times[$0], to: times[$0 + 1])
                }
            }
            let isCounted = run.resolved.expectations.compactMap { $0?.condition }.contains {
                $0.countsRequests && $0.subject == runner.probe.name
            }
            let samples = runner.events.filter { !$0.isExit }
            return ProbeReport(probe: runner.probe, samples: samples, isCounted: isCounted, passes: passes)
        }
    }

    /// Finds the chain of events before each of these times, which must be in order.
    mutating func explain(_ times: [Duration], of run: RunningScenario) {
        guard let recorder = run.recorder, let programs = run.programs else { return }

        let start = run.startedAt
        timeline = recorder.timeline(until: run.testbed.now).allRows
        // A program that can't start says why in more than a few lines.
        let limit = run.hasBegun ? Self.maxOutputLines : 20
        for (earlier, time) in zip([nil] + times.map(Optional.some), times) {
            let output = programs.replicas.map { replica in
                let recent = programs.log.lines(of: replica.name, around: start + time)
                    .map { (time: $0.at - start, source: replica.name, text: $0.text) }
                    .filter { $0.time <= time && $0.time > earlier ?? $0.time - .seconds(1) }
                    .suffix(4 * limit)

                // Equal lines appear once, at the time of the last one.
                let counts = Dictionary(recent.map { ($0.text, 1) }, uniquingKeysWith: +)
                var seen: Set<String> = []
                return recent.reversed().filter { seen.insert($0.text).inserted }.reversed().map { time, source, text in
                    let count = counts[text, default: 1]
                    return (time: time, source: source, text: text + (count > 1 ? " (\(count) times)" : ""))
                }
            }
            let share = max(2, limit / max(1, output.count { !$0.isEmpty }))
            let shown = output.flatMap { $0.suffix(share) }.sorted { $0.time < $1.time }.suffix(max(limit, 2 * share))
            chains[time] = recorder.timeline(until: start + time)
                .chain(after: earlier, output: Array(shown), omitsHealing: time == run.healedAt)
        }
    }
}
