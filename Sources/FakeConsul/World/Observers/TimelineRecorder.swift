// SPDX-License-Identifier: MIT

/// Collects the timeline of a run, also across resets. It only observes, so the run has the same trace without it.
package final class TimelineRecorder {
    /// A timeline with what its diagram needs.
    struct Details: Sendable {
        var timeline: RunTimeline
        /// The data of the diagram, from `HistoryReader`. JSON text needs far less memory than its values.
        let history: [UInt8]
        let raftMultiplier: Int
    }

    /// The newest rows of one sort. Each sort has its own limit, so that requests can't displace faults.
    private struct Buffer {
        var rows: [RunTimeline.Row] = []
        var droppedCount = 0

        mutating func append(_ row: RunTimeline.Row) {
            if rows.count == TimelineRecorder.maxRows {
                rows.removeFirst(TimelineRecorder.maxRows / 4)
                droppedCount += TimelineRecorder.maxRows / 4
            }
            rows.append(row)
        }
    }

    private struct FaultSpan {
        let id: FaultID
        let summary: String
        let agents: [Int]
        let destroysSessions: Bool
        let order: Int
        let start: Instant
        var end: Instant?
    }

    private var cluster: Cluster
    private let start: Instant
    /// The time from which the timeline counts, if that is later than its start.
    package var origin: Instant?
    private let log = DetailLog()
    private var events = Buffer()
    private var watchEvents = Buffer()
    private var notes = Buffer()
    private var evidence = Buffer()
    /// The requests from before the journal was cleared or replaced.
    private var earlierRequests = Buffer()
    /// The number of the journal's requests up to that point.
    private var earlierTotal: UInt64 = 0
    private var leaders: LeaderTracker
    private var commits: CommitTracker?
    /// The last committed state of each datacenter.
    private var states: [String: StateSnapshot] = [:]
    private var faults: [FaultSpan] = []
    private var lastFaultChange: Instant?
    private var frozenSince: [Int: Instant] = [:]
    private var freezes: [RequestRows.Freeze] = []

    private static let maxRows = 10_000
    private static let maxCriticalChecks = 3
    /// The limit for `faults` and `freezes`.
    private static let maxSpans = 200
    /// The number of last notes that take precedence over failed requests.
    private static let prominentNotes = 8
    /// How long gossip may take to declare a node dead.
    private static let detectionTime = Duration.seconds(15)

    fileprivate init(_ cluster: Cluster, listsInProcessClients: Bool) {
        self.cluster = cluster
        start = cluster.now
        earlierTotal = cluster.journal.total
        leaders = LeaderTracker(cluster)

        log.listsInProcessClients = listsInProcessClients
        log.willClear = { [weak self] in self?.keepRequests() }
        log.newestWrite = { [weak self] record in
            self.flatMap { $0.states[$0.cluster.datacenter(of: record)] }?.newestWrite(readBy: record) ?? 0
        }
        observe()
    }

    /// Continues with the cluster of a reset or a checkpoint.
    func follow(_ new: Cluster) {
        if new.journal !== cluster.journal {
            keepRequests()
            add("the simulation is reset", .anomaly)
            earlierTotal = 0
            faults = []
            frozenSince = [:]
        }

        cluster = new
        leaders = LeaderTracker(new)
        observe()
    }

    private func observe() {
        commits = CommitTracker(cluster)
        commits?.onCommit = { [weak self] in self?.recordCommit(by: $0, index: $1, term: $2) }
        for datacenter in cluster.serverAgents.map(\.identity.datacenter).unique {
            states[datacenter] = commits?.store(of: datacenter)?.tables
        }

        if let configuration = cluster.agents.first?.configuration {
            // The values of a real datacenter don't belong in the logs of CI.
            log.showsValues = configuration.simulation.copy == nil
            log.secrets.addAll(of: configuration)
        }

        cluster.journal.details = log
        cluster.journal.recordProposals()
        cluster.addObserver { [weak self] in self?.record($1) }
        for fault in cluster.faults.active where !fault.isArmed && !faults.contains(where: { $0.id == fault.id }) {
            record(.fault(fault, isOver: false))
        }
    }

    // MARK: Reading

    /// The secrets of the configuration and of all requests so far.
    package var secrets: SecretFilter {
        get { log.secrets }
        set { log.secrets = newValue }
    }

    /// The run up to now.
    package var timeline: RunTimeline { timeline(until: nil, marking: nil) }

    /// Returns the run as it was at a time, counted from `origin`.
    package func timeline(until time: Instant) -> RunTimeline {
        timeline(until: time, marking: nil).counting(from: (origin ?? start) - start)
    }

    /// Returns the run as it was at a time, or else now.
    func timeline(until time: Instant?, marking mark: RequestRows.Mark?) -> RunTimeline {
        let end = min(time ?? cluster.now, cluster.now)
        var noteRows = collapsingOutput(in: notes.rows.filter { $0.time <= end - start })
        for position in noteRows.indices.suffix(Self.prominentNotes) {
            noteRows[position].relevance = .anomaly
        }

        var laterCounts: [String: Int] = [:]
        for var row in evidence.rows.reversed() where row.time <= end - start {
            row.relevance = laterCounts[row.source, default: 0] < 2 ? .fault : .routine
            laterCounts[row.source, default: 0] += 1
            noteRows.append(row)
        }

        let requests = allRequests(until: end, marking: mark)
        let rows = [events.rows, watchEvents.rows, noteRows, requests.rows].joined()
        return RunTimeline(
            rows: rows.sorted { ($0.time, $0.order) < ($1.time, $1.order) },
            duration: end - start,
            droppedCount: events.droppedCount + watchEvents.droppedCount + notes.droppedCount + requests.droppedCount,
            secrets: log.secrets,
            placeOfViolation: mark.flatMap { cluster.journal.record($0.request)?.details?.place }
        ).ending(at: end - start)
    }

    /// Returns the timeline with the data for its diagram.
    func details(with history: ClusterHistory) -> Details {
        var json = JSONWriter()
        var reader = HistoryReader(from: start)
        reader.write(history, of: cluster, to: &json)

        return Details(
            timeline: timeline,
            history: json.bytes,
            raftMultiplier: cluster.agents[0].configuration.performance.raftMultiplier
        )
    }

    private var faultTimes: [Duration] { faults.flatMap { [$0.start - start, ($0.end ?? $0.start) - start] }.sorted() }

    /// Keeps only the first of three or more lines that differ just in their numbers, until a fault starts or ends.
    private func collapsingOutput(in rows: [RunTimeline.Row]) -> [RunTimeline.Row] {
        var laterFaults = faultTimes[...]
        var similar: [String: [Int]] = [:]
        for (position, row) in rows.enumerated() where row.isOutput {
            laterFaults = laterFaults.drop { $0 <= row.time }
            similar["\(laterFaults.count) \(row.source) \(row.text.withoutWordsWithDigits)", default: []].append(
                position
            )
        }

        var result: [RunTimeline.Row?] = rows
        for positions in similar.values where positions.count > 2 {
            result[positions[0]]?.repetitions = (positions.count, rows[positions[positions.count - 1]].time)
            for position in positions.dropFirst() {
                result[position] = nil
            }
        }
        return result.compactMap { $0 }
    }

    private func allRequests(until end: Instant, marking mark: RequestRows.Mark?) -> Buffer {
        let current = RequestRows(
            of: cluster,
            from: start,
            origin: origin,
            to: end,
            faultTimes: faultTimes,
            freezes: freezes,
            mark: mark
        )

        var all = earlierRequests
        all.droppedCount += current.droppedCount + Int(max(cluster.journal.dropped, earlierTotal) - earlierTotal)
        for row in current.rows {
            all.append(row)
        }
        return all
    }

    private func keepRequests() {
        earlierRequests = allRequests(until: cluster.now, marking: nil)
        earlierTotal = cluster.journal.total
    }

    // MARK: Recording

    /// Adds an event of the test or of its code.
    package func note(_ text: String, from source: String) {
        notes.append(makeRow(text, from: source, kind: nil, .change))
    }

    /// Adds the start of a scenario's step.
    package func noteStep(_ text: String, from source: String) {
        var row = makeRow(text, from: source, kind: nil, .change)
        row.isStep = true
        notes.append(row)
    }

    func noteOutput(_ line: String, from source: String) {
        var row = makeRow("prints: " + line, from: source, kind: nil, .change)
        row.isOutput = true
        notes.append(row)
    }

    func addEvidence(_ text: String, from source: String) {
        evidence.append(makeRow(text, from: source, kind: "\(evidence.rows.count)", .routine))
    }

    func removeEventsOfInstances() {
        events.rows.removeAll { row in
            row.text.split { $0 == " " || $0 == ":" }.contains { cluster.instances.named(String($0)) != nil }
        }
    }

    /// Adds the output of the HTTP and TCP checks that are critical now. A check that has never passed has no commit
    /// that would show it.
    func addCriticalChecks() {
        let texts = cluster.agents.flatMap { agent in
            agent.local.state.allChecks
                .filter { $0.status == .critical && ["http", "tcp"].contains($0.type) && !$0.output.isEmpty }
                .map { "\($0.title) on \(agent.name) is still critical: \($0.output.shortenedInTheMiddle(to: 140))" }
        }
        for text in texts.prefix(Self.maxCriticalChecks) {
            add(text, .error)
        }
    }

    private func record(_ observation: Observation) {
        switch observation {
        case .fault(let fault, let isOver) where !fault.isPart:
            record(fault, isOver: isOver)
        case .process(let number, let condition):
            // A fault's own row already says what it does at once.
            let isFirstStart = condition == .running && cluster.applications[number]?.incarnation == 1
            if let exit = cluster.applications[number]?.exit?.summary {
                add("\(cluster.name(of: number)) \(exit)", .error)
            } else if lastFaultChange != cluster.now, !isFirstStart {
                add("\(cluster.name(of: number)) is \(condition)", .error)
            }

            if condition == .frozen {
                frozenSince[number] = frozenSince[number] ?? cluster.now
            } else if let since = frozenSince.removeValue(forKey: number), condition == .running {
                freezes =
                    freezes.suffix(Self.maxSpans) + [(cluster.name(of: number), since..<cluster.now, log.nextOrder())]
            }
        case .watch(let number, let event):
            watchEvents.append(makeRow(event, from: cluster.name(of: number), kind: nil, .change))
        case .sawDatacenter(let number, let datacenter, let status):
            record(status, of: datacenter, seenBy: cluster.agents[number])
        default:
            break
        }

        if let (datacenter, leader) = leaders.update(after: observation, in: cluster) {
            add(leader.map { "\($0.name) becomes the leader" } ?? "\(datacenter) has no leader", .anomaly)
        }
    }

    private func record(_ status: DatacenterStatus, of datacenter: String, seenBy agent: Agent) {
        let event =
            switch status {
            case .reachable: "reaches \(datacenter) again"
            case .failed: "loses \(datacenter): WAN gossip sees all its servers as failed"
            case .offline: "loses \(datacenter): no server responds, so requests for it fail without a call"
            case .left: "loses \(datacenter): all its servers have left the WAN pool"
            }
        events.append(makeRow("\(agent.name) \(event)", from: "cluster", kind: event, .anomaly))
    }

    private func record(_ fault: ActiveFault, isOver: Bool) {
        var isInstantaneous = fault.fault.isInstantaneous
        switch fault.fault {
        case .randomFaults: return
        case .trigger(let action, _, _, _, _, _): isInstantaneous = !action.takesTime
        case .wire: log.secrets.addAll(in: fault.injection.json)
        default: break
        }
        guard !isInstantaneous || !isOver else { return }

        lastFaultChange = cluster.now
        let change = isOver ? "ends: " : "starts: "
        let phase = isInstantaneous ? "" : change
        let state = cluster.state(of: fault)
        // Users know their own rules by their fields, but not those of a schedule.
        let isRandomRule = fault.id.hasOwner && fault.ruleSerial != nil
        let text = isRandomRule ? FaultDescription(state.fault, state, in: cluster, profile: nil).text : state.summary
        let summary = text.shortened(to: 400)
        var row = makeRow(phase + summary, from: "fault", kind: nil, .fault)
        row.isEndOfFault = isOver
        events.append(row)

        if !isOver {
            let end = isInstantaneous ? cluster.now : nil
            let destroysSessions = if case .fail(.sessionGone, _) = fault.fault { true } else { false }
            let span = FaultSpan(
                id: fault.id,
                summary: summary,
                agents: fault.agents,
                destroysSessions: destroysSessions,
                order: row.order,
                start: cluster.now,
                end: end
            )
            faults = faults.suffix(Self.maxSpans) + [span]
        } else if let position = faults.lastIndex(where: { $0.id == fault.id }) {
            faults[position].end = cluster.now
        }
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
        let proposals = command == nil ? nil : cluster.journal.proposals
        let id = proposals?.proposers[.init(datacenter: datacenter, index: index, term: term)]
        let request = id.flatMap { proposals?.requests[$0]?.details }
        let proposer: DataChanges.Origin = request == nil ? .otherRequest : .client
        let origin = id == nil ? .leader : proposer
        let changes = DataChanges(old: old, new: server.store.tables, command: command, origin: origin)
        if changes.hasEffect {
            request?.commits.append((index, cluster.now))
        }

        for change in changes.all {
            let suspects = change.loser.map { self.suspects(forEndOf: $0, by: changes) }
            let names = (suspects ?? []).map {
                "\($0.summary) (\(RunTimeline.format($0.start - (self.origin ?? start))))"
            }
            let cause = names.isEmpty ? "" : ", probably because of " + names.joined(separator: " or ")
            var row = makeRow(
                "\(change.text), index \(index)\(cause)",
                from: "cluster",
                kind: change.kind,
                change.relevance
            )
            row.suspects = suspects?.map(\.order)
            row.committedAt = row.time
            events.append(row)
        }
    }

    /// Returns the two faults that lasted longest in the time that led to the end of a session. Faults of the
    /// servers or the whole cluster only count if its own machine had none.
    private func suspects(forEndOf session: Session, by changes: DataChanges) -> [FaultSpan] {
        var window = Self.detectionTime
        var hasExpired = false
        if case .session = changes.command {
            // Only a fault destroys a session without a client.
            guard changes.origin == .leader else {
                return faults.last(where: \.destroysSessions).map { [$0] } ?? []
            }
            hasExpired = true
            window = ((try? GoDuration.parse(session.ttl)) ?? .zero) * 2
        }

        let (from, now) = (cluster.now - window, cluster.now)
        let node = cluster.agents.first { $0.identity.nodeName == session.node }?.number
        // A fault that destroys sessions does so only at its start, however long it lasts.
        let recent = faults.filter { !$0.destroysSessions && ($0.end ?? now) >= from }
        let own = recent.filter { fault in
            // A fault without agents, such as a wire rule, can stop renewals, but not gossip.
            fault.agents.isEmpty
                ? hasExpired : fault.agents.contains { (cluster.applications[$0]?.agent ?? $0) == node }
        }
        let shared = recent.filter {
            $0.agents.isEmpty
                || $0.agents.contains { cluster.agents.indices.contains($0) && cluster.agents[$0].identity.isServer }
        }

        func overlap(_ fault: FaultSpan) -> Duration {
            (fault.end ?? now) - max(fault.start, from)
        }
        return Array((own.isEmpty ? shared : own).sorted { overlap($0) > overlap($1) }.prefix(2))
    }

    func add(_ text: String, _ relevance: RunTimeline.Relevance) {
        events.append(makeRow(text, from: "cluster", kind: nil, relevance))
    }

    private func makeRow(
        _ text: String,
        from source: String,
        kind: String?,
        _ relevance: RunTimeline.Relevance
    ) -> RunTimeline.Row {
        let text = text.utf8.count > 1_000 ? text.shortened(to: 1_000) : text
        return RunTimeline.Row(
            time: cluster.now - start,
            source: source,
            text: text,
            kind: kind.map { String($0.prefix(200)) } ?? text,
            relevance: relevance,
            order: log.nextOrder()
        )
    }
}

extension World {
    /// Starts a new timeline, whose times count from now.
    ///
    /// - Parameter listsInProcessClients: false to leave out the requests of the simulated clients beside a command.
    @discardableResult
    package func recordTimeline(listsInProcessClients: Bool) -> TimelineRecorder {
        let recorder = TimelineRecorder(cluster, listsInProcessClients: listsInProcessClients)
        timeline = recorder
        return recorder
    }

    /// Ends the recording of a failed command, so that a replay stops at the failure and mentions it.
    package func endRecording(afterExitWith status: Int32) {
        if status != 0 {
            recorder?.end(because: "the command exited with status \(status)")
        }
    }
}

extension String {
    /// The letters of the text, except those of numbers, times and hexadecimal IDs.
    fileprivate var withoutWordsWithDigits: String {
        var kept: [UInt8] = []
        var wordStart = 0
        var hasDigit = false
        for byte in utf8 {
            let isLetter = byte >= 0x80 || byte | 0x20 >= UInt8(ascii: "a") && byte | 0x20 <= UInt8(ascii: "z")
            if byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") {
                kept.removeLast(kept.count - wordStart)
                hasDigit = true
            } else if !isLetter {
                wordStart = kept.count
                hasDigit = false
            } else if !hasDigit {
                kept.append(byte)
            }
        }
        return String(decoding: kept, as: UTF8.self)
    }
}
