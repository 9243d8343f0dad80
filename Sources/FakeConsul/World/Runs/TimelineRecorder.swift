// SPDX-License-Identifier: MIT

/// Collects the timeline of a run. It only observes, so the run has the same trace with and without it.
final class TimelineRecorder {
    private let world: World
    private let start: Instant
    private var events: [RunTimeline.Row] = []
    private var droppedCount = 0
    private var leaders: LeaderTracker
    /// The last committed state of each datacenter.
    private var states: [String: StateSnapshot] = [:]
    private var lastFaultChange: Instant?

    private var cluster: Cluster { world.cluster }
    private static let maxEvents = 10_000

    init(_ world: World, commits: CommitTracker) {
        self.world = world
        start = world.cluster.now
        leaders = LeaderTracker(world.cluster)

        for datacenter in cluster.serverAgents.map(\.identity.datacenter).unique {
            states[datacenter] = commits.store(of: datacenter)?.tables
        }

        world.history.enable(in: cluster)
        cluster.journal.keepsDetails = true
        cluster.addObserver { [weak self] in self?.record($1) }
        commits.onCommit = { [weak self] in self?.recordCommit(by: $0, index: $1, term: $2) }
    }

    /// The run up to now.
    var details: FailureReport.Details {
        let faultTimes = events.filter { $0.relevance == .fault }.map(\.time)
        let rows = (events + RequestRows(of: cluster, since: start, faultTimes: faultTimes).rows).sorted {
            $0.time < $1.time
        }
        let dropped = droppedCount + Int(clamping: cluster.journal.dropped)

        var history = JSONWriter()
        var reader = HistoryReader(from: start)
        reader.write(world.history, of: cluster, to: &history)

        return FailureReport.Details(
            timeline: RunTimeline(rows: rows, duration: cluster.now - start, droppedCount: dropped),
            history: JSONValue.reading(history.bytes) ?? .null,
            raftMultiplier: cluster.agents[0].configuration.performance.raftMultiplier
        )
    }

    private func record(_ observation: Observation) {
        switch observation {
        case .fault(let fault, let isOver) where !fault.isPart:
            record(fault, isOver: isOver)
        case .process(let number, let condition):
            // A fault's own row already says what it does at once.
            let isFirstStart = condition == .running && cluster.applications[number]?.incarnation == 1
            if let exit = cluster.applications[number]?.exitSummary {
                add("\(cluster.name(of: number)) \(exit)", .error)
            } else if lastFaultChange != cluster.now, !isFirstStart {
                add("\(cluster.name(of: number)) is \(condition)", .error)
            }
        default:
            break
        }

        if let (datacenter, leader) = leaders.update(after: observation, in: cluster) {
            add(leader.map { "\($0.name) becomes the leader" } ?? "\(datacenter) has no leader", .anomaly)
        }
    }

    private func record(_ fault: ActiveFault, isOver: Bool) {
        var isInstantaneous = fault.fault.isInstantaneous
        switch fault.fault {
        case .randomFaults: return
        case .trigger(let action, _, _, _): isInstantaneous = !action.takesTime
        default: break
        }
        guard !isInstantaneous || !isOver else { return }

        lastFaultChange = cluster.now
        let phase = isInstantaneous ? "" : isOver ? "ends: " : "starts: "
        add(phase + cluster.state(of: fault).summary, from: "fault", .fault)
    }

    private func recordCommit(by agent: Agent, index: LogIndex, term: Term) {
        let datacenter = agent.identity.datacenter
        guard let server = agent.server, let old = states.updateValue(server.store.tables, forKey: datacenter) else {
            return
        }

        if index <= old.appliedIndex {
            add("\(datacenter) has lost data: its index goes back from \(old.appliedIndex) to \(index)", .anomaly)
        }

        let command: Command? = if case .command(let command) = server.raft.log[index]?.kind { command } else { nil }
        let id = cluster.journal.takeProposal(at: .init(datacenter: datacenter, index: index, term: term))
        let request = id.flatMap(cluster.journal.details)
        let origin: DataChanges.Origin = request != nil ? .client : id != nil ? .otherRequest : .leader
        let changes = DataChanges(old: old, new: server.store.tables, command: command, origin: origin)
        if changes.hasEffect {
            request?.commits.append((index, cluster.now))
        }

        for change in changes.all {
            add("\(change.text), index \(index)", kind: change.kind, change.relevance)
        }
    }

    private func add(
        _ text: String,
        from source: String = "cluster",
        kind: String? = nil,
        _ relevance: RunTimeline.Relevance
    ) {
        if events.count == Self.maxEvents {
            events.removeFirst(Self.maxEvents / 4)
            droppedCount += Self.maxEvents / 4
        }

        let time = cluster.now - start
        events.append(RunTimeline.Row(time: time, source: source, text: text, kind: kind ?? text, relevance: relevance))
    }
}
