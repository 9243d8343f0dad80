// SPDX-License-Identifier: MIT

import FakeConsul

/// The timeline of a run: agent states, faults, steps and locks.
struct Timeline {
    struct State {
        let since: Duration
        let phase: AgentPhase
        let term: UInt64
        /// The server that a client agent sends its RPCs to.
        let server: Int?
    }

    struct Span {
        let what: String
        /// Details that the agents don't report, such as `latency 200ms`.
        var detail = ""
        /// The fault's state when it was injected; nil for other spans.
        var state: FaultState?
        /// The index of the step that injected the fault; nil during setup, and for other spans.
        var step: Int?
        let agents: [String]
        let from: Duration
        var to: Duration?

        /// The fault with the selector as it was written; nil for other spans.
        var summary: String? { state?.summary }

        /// The kind of fault, plus its target if that is not an agent: `wire: reset, path /v1/kv/*`.
        var name: String { what == "fail" || agents.isEmpty && !detail.isEmpty ? "\(what): \(detail)" : what }
    }

    private let agents: [Testbed.Agent]
    private(set) var states: [[State]]
    private(set) var faults: [Span] = []
    private(set) var steps: [(step: Int, at: Duration)] = []
    /// The random faults that were injected, with their times since the start of the run.
    var randomFaults: [(step: Int, entry: FaultSchedule.Entry)] = []
    /// The start time of each load; negative if its clients started before the run.
    var loads: [Int: Duration] = [:]
    /// The locks, with the client in place of the agents.
    private(set) var locks: [Span] = []
    /// The first calls and errors of the agents' watches.
    private(set) var watchEvents: [(at: Duration, text: String)] = []
    private static let maxWatchEvents = 10_000
    /// The leader of each datacenter and term.
    private var leaders: [String: [UInt64: Int]] = [:]
    /// The elections since the scenario's start, in order.
    private(set) var elections: [(datacenter: String, at: Duration)] = []
    /// A description of two leaders in the same term; nil if that never happened.
    private(set) var safetyViolation: String?
    /// With more agents than this, the timeline samples each agent's server only twice a second.
    private static let maxAgentsInDetail = 128
    private var nextFullSample = Duration.zero

    init(_ testbed: Testbed) {
        agents = testbed.agents
        states = testbed.agents.map { _ in [] }
    }

    mutating func sample(at testbed: Testbed, _ now: Duration, changed: [Int]) {
        var changed = changed.filter(agents.indices.contains)
        if agents.count <= Self.maxAgentsInDetail || now >= nextFullSample {
            changed = Array(agents.indices)
            nextFullSample = now + .milliseconds(500)
        }

        for agent in changed {
            let (phase, term) = testbed.state.phase(of: agent)
            let server = testbed.state.preferredServer(of: agent)
            if let last = states[agent].last,
                last.phase == phase,
                last.term == term,
                last.server == server
            {
                continue
            }

            states[agent].append(State(since: now, phase: phase, term: term, server: server))
            guard phase == .leader else { continue }

            let datacenter = agents[agent].datacenter
            if let other = leaders[datacenter]?[term], other != agent {
                safetyViolation = "\(agents[other].name) and \(agents[agent].name) were both leader in term \(term)"
            }
            // A server that leads in its first state was elected before the scenario.
            if leaders[datacenter]?[term] == nil, states[agent].count > 1 {
                elections.append((datacenter, now))
            }

            leaders[datacenter, default: [:]][term] = agent
        }
    }

    var hasActiveFaults: Bool { faults.contains { $0.to == nil } }

    /// Discards the known leaders, because terms are about to restart.
    mutating func forgetLeaders() {
        leaders = [:]
    }

    mutating func recordStep(_ step: Int, at time: Duration) {
        steps.append((step, time))
    }

    mutating func recordWatchEvent(_ text: String, of agent: Int, at time: Duration) {
        if watchEvents.count < Self.maxWatchEvents, agents.indices.contains(agent) {
            watchEvents.append((time, "\(agents[agent].name): \(text)"))
        }
    }

    /// Records the start of a fault or another disruption. Returns its index, for `recordEnd`.
    mutating func recordStart(_ fault: Span) -> Int {
        faults.append(fault)
        return faults.count - 1
    }

    mutating func recordEnd(_ fault: Int, at time: Duration) {
        faults[fault].to = faults[fault].to ?? max(time, faults[fault].from)
    }

    mutating func lockChanged(of client: Client, _ load: Load, at time: Duration) {
        let key: String
        switch load.clients {
        case .lockers(_, let lock, _, _): key = lock
        case .like(let kind, _, let service): key = kind.lock(of: client.number, for: service)
        default: return
        }

        let name = "\(load.name) \(client.number + 1)"
        if client.holdsLock {
            return locks.append(Span(what: key, agents: [name], from: time))
        }
        if let held = locks.lastIndex(where: { $0.agents == [name] && $0.to == nil }) {
            locks[held].to = time
        }
    }
}
