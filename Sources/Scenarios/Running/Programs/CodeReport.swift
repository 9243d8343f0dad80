// SPDX-License-Identifier: MIT

import FakeConsul

/// The part of a run's result that describes the user's programs. Times count from the scenario's start.
struct CodeReport: Sendable {
    struct ReplicaReport {
        let name: String
        let agent: Testbed.Agent
        let states: [Timeline.State]
        /// The lines around the first failure, or else the last ones.
        var output: [(at: Duration, text: String)] = []
    }

    struct ProbeReport {
        let probe: Probe
        let samples: [RequestEvent]
        /// True if an expectation is about its errors or latencies.
        let isCounted: Bool
        /// The periods in which a replica has passed.
        let passes: [(replica: String, from: Duration, to: Duration)]
    }

    /// The events and the output of a run. A report only needs a small part of them, which depends on its verdict.
    ///
    /// The recorder is not thread-safe, but nothing else uses it once its run has finished.
    private struct Logs: @unchecked Sendable {
        let recorder: TimelineRecorder?
        let output: ProgramLog
        let start: Instant
        let end: Instant
        /// The scenario's end. The run goes on until `end`.
        let duration: Duration
    }

    private(set) var replicas: [ReplicaReport]
    let probes: [ProbeReport]
    /// Those of `RequestTracker.events` that have come during the scenario.
    let requests: [RequestEvent]
    let locks: [Timeline.Span]
    let hasProgramsInRealTime: Bool
    /// The events and the output that lead to each failure, by its time. Without a failure, that is the run's end.
    private(set) var chains: [Duration: [String]] = [:]
    /// The whole run; empty if it has passed.
    private(set) var timeline: [(time: Duration, source: String, text: String)] = []
    /// Nil after `explain`, because they keep the whole cluster in memory.
    private var logs: Logs?

    private static let maxOutputLines = 6

    init?(_ run: RunningScenario) {
        guard let programs = run.programs else { return nil }

        let start = run.startedAt
        let names = run.scenario.replicaNames
        let end = run.end ?? run.now
        logs = Logs(recorder: run.recorder, output: programs.log, start: start, end: run.testbed.now, duration: end)
        requests = (run.tracker?.events ?? []).filter { !$0.isExit && $0.at >= .zero }
        locks = run.tracker?.locks ?? []
        hasProgramsInRealTime = !programs.isVirtual

        replicas = zip(programs.replicas, programs.states).map { replica, states in
            ReplicaReport(
                name: replica.name,
                agent: run.testbed.agents[replica.agent],
                states: states.map { Timeline.State(since: max(.zero, $0 - start), phase: $1, term: 0, server: nil) }
            )
        }

        probes = programs.probes.map { runner in
            let passes = runner.changes.sorted { $0.key < $1.key }.flatMap { replica, changes in
                let times = changes.map { max(.zero, $0.at - start) } + [end]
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

    /// Keeps the output around a time, and finds the chain of events before each failure.
    ///
    /// - Parameters:
    ///   - failures: in order; empty if the run has passed.
    ///   - healedAt: the time of the final healing.
    mutating func explain(
        _ failures: [(time: Duration, cause: RunTimeline.Cause)],
        focus: Duration,
        healedAt: Duration?
    ) {
        guard let logs = logs.take() else { return }

        let start = logs.start
        for index in replicas.indices {
            let lines = logs.output.lines(of: replicas[index].name, around: start + focus)
            replicas[index].output = lines.map { ($0.at - start, $0.text) }
        }
        guard let recorder = logs.recorder, !failures.isEmpty else { return }

        let end: RunTimeline.Note = (logs.duration, "scenario", "its time ends")
        timeline = recorder.timeline(until: logs.end).allRows
        timeline.insert(end, at: timeline.firstIndex { $0.time >= end.time && end.time > .zero } ?? timeline.count)

        var earlier: Duration?
        for (time, cause) in failures {
            let events = recorder.timeline(until: start + time)
            let first = earlier.map { $0 + .nanoseconds(1) } ?? events.firstDisturbance
            let notes = output(in: logs, from: first, through: time, changes: cause.changes)
            chains[time] = events.chain(
                after: earlier,
                cause: cause,
                notes: notes + (time > end.time ? [end] : []),
                omitsHealing: time == healedAt
            )
            earlier = time
        }
    }

    /// Returns the last lines of a period, and those before each change in it.
    private func output(
        in logs: Logs,
        from first: Duration?,
        through last: Duration,
        changes: [Duration]
    ) -> [RunTimeline.Note] {
        // A program that can't start says why in more than a few lines.
        let limit = logs.duration > .zero ? Self.maxOutputLines : 20
        let ends = Set(changes.filter { $0 >= first ?? .zero } + [last]).sorted()

        var start = first.map { logs.start + $0 }
        var notes: [RunTimeline.Note] = []
        for end in ends.map({ logs.start + $0 }) {
            let lines = logs.output.excerpt(of: replicas.map(\.name), from: start, through: end, limit: limit)
            notes += lines.map { ($1.at - logs.start, $0, "prints: " + $1.text) }
            start = end + .nanoseconds(1)
        }
        return notes
    }
}
