// SPDX-License-Identifier: MIT

import FakeConsul

/// The part of a run's result that describes the user's programs or command. Times count from the scenario's start.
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
    /// The run up to its first failure; nil if there is none.
    let timeline: RunTimeline?
    let hasProgramsInRealTime: Bool
    /// The command's lines around the first failure, or else its last ones.
    let commandOutput: [(at: Duration, text: String)]

    init?(_ run: RunningScenario, failedAt failure: Duration?) {
        guard run.programs != nil || run.command != nil else { return nil }

        let start = run.startedAt
        let names = run.scenario.replicaNames
        requests = run.tracker?.events ?? []
        locks = run.tracker?.locks ?? []
        timeline = failure.flatMap { time in
            time == run.command?.failure?.at
                ? run.command?.failure?.timeline : run.recorder?.timeline(until: start + time)
        }
        hasProgramsInRealTime = run.programs?.isVirtual == false

        let focus = start + (failure ?? run.now)
        commandOutput = (run.command?.log.lines(of: CommandUnderTest.name, around: focus) ?? []).map {
            ($0 - start, $1)
        }
        replicas = zip(run.programs?.replicas ?? [], run.programs?.states ?? []).map { replica, states in
            let lines = run.programs?.log.lines(of: replica.name, around: focus) ?? []
            return ReplicaReport(
                name: replica.name,
                agent: run.testbed.agents[replica.agent],
                states: states.map { Timeline.State(since: max(.zero, $0 - start), phase: $1, term: 0, server: nil) },
                output: lines.map { ($0 - start, $1) }
            )
        }

        probes = (run.programs?.probes ?? []).map { runner in
            let passes = runner.changes.sorted { $0.key < $1.key }.flatMap { replica, changes in
                let times = changes.map { max(.zero, $0.at - start) } + [run.now]
                return changes.indices.filter { changes[$0].isPassing }.map {
                    (replica: names[replica], from: times[$0], to: times[$0 + 1])
                }
            }
            let isCounted = run.resolved.expectations.compactMap { $0?.condition }.contains {
                $0.countsRequests && $0.subject == runner.probe.name
            }
            return ProbeReport(probe: runner.probe, samples: runner.events, isCounted: isCounted, passes: passes)
        }
    }

    /// Returns each replica's last lines up to a time, and its first ones after it.
    func outputLines(around time: Duration, count: Int) -> [String] {
        replicas.filter { !$0.output.isEmpty }.flatMap { replica -> [String] in
            let lines =
                replica.output.filter { $0.at <= time }.suffix(count) + replica.output.filter { $0.at > time }.prefix(2)
            return ["Output of \(replica.name):"]
                + lines.map { "  \(ScenarioRun.time($0))  \($1.shortenedInTheMiddle(to: 300))" }
        }
    }
}
