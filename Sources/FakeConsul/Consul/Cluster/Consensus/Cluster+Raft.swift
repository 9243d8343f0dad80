// SPDX-License-Identifier: MIT

/// Performs the effects of Raft nodes: timers, messages, and entries to apply or persist.
extension Cluster {
    /// Passes an input to an agent's Raft node, then performs the resulting effects.
    func withRaft(_ agent: Agent, _ input: (inout RaftNode<Command>) -> Void) {
        guard let server = agent.server else { return }
        server.raft.now = now
        input(&server.raft)
        performEffects(of: agent, server)
    }

    /// Appends a command to the leader's log. Calls `completion` with the result once the leader has applied it, or
    /// with an error.
    func propose(
        _ command: Command,
        on leader: Agent,
        for request: RequestID? = nil,
        then completion: @escaping ClusterCompletion<CommandResult>
    ) {
        guard let server = leader.server else { return completion(self, .failure(.noKnownServers)) }

        if server.disk.isWriting {
            return postpone(command, on: leader, server, for: request, then: completion)
        }

        var raftError: RaftError?
        withRaft(leader) { raft in
            do throws(RaftError) {
                let index = try raft.propose(command)
                awaitCommit(of: index, term: raft.term, by: leader, server, for: request, then: completion)
            } catch {
                raftError = error
            }
        }

        if let raftError {
            completion(self, .failure(.internal(command.failurePrefix + raftError.message)))
        }
    }

    /// Calls `completion` when the leader has applied a new entry.
    func awaitCommit(
        of index: LogIndex,
        term: Term,
        by leader: Agent,
        _ server: Server,
        for request: RequestID?,
        then completion: @escaping ClusterCompletion<CommandResult>
    ) {
        // After a loss of data, the cluster's own entry can have the index and the term of an earlier request's entry.
        journal.proposals?.proposers.set(
            request,
            for: .init(datacenter: leader.identity.datacenter, index: index, term: term)
        )

        let startedAt = now
        leader.metrics.count(.raftApply, at: now)
        server.proposals[index] = { cluster, outcome in
            cluster.countCommit(by: leader, since: startedAt)
            completion(cluster, outcome)
        }
    }

    /// Confirms with a quorum that a server is still the leader, then calls `completion`.
    func verifyLeader(_ leader: Agent, then completion: @escaping ClusterCompletion<Void>) {
        guard let server = leader.server else { return completion(self, .failure(.noKnownServers)) }

        onMainThread(of: server) { cluster in
            leader.metrics.count(.raftVerifyLeader, at: cluster.now)
            server.raft.now = cluster.now

            do throws(RaftError) {
                let id = try server.raft.verifyLeader()
                server.verifications[id] = completion
                cluster.expectResponsesInFlight(for: id, at: leader, server)
            } catch {
                return completion(cluster, .failure(.internal(error.message)))
            }

            cluster.performEffects(of: leader, server)
        }
    }

    /// Transfers leadership. Calls `completion` with nil once the target has been instructed to take over or leadership
    /// is lost, and otherwise with an error.
    func transferLeadership(
        from leader: Agent,
        to target: ServerID?,
        then completion: @escaping (Cluster, RaftError?) -> Void
    ) {
        guard let server = leader.server else { return completion(self, .notLeader) }

        onMainThread(of: server) { cluster in
            server.raft.now = cluster.now
            do throws(RaftError) {
                try server.raft.transferLeadership(to: target)
            } catch {
                return completion(cluster, error)
            }

            server.transfers.append(completion)
            cluster.performEffects(of: leader, server)
        }
    }

    private func performEffects(of agent: Agent, _ server: Server) {
        var effects = server.raft.takeEffects()
        perform(effects, of: agent, server)
        server.raft.recycle(&effects)
    }

    /// Performs effects, then calls the callbacks. The callbacks run last, because they may pass the next input to the
    /// node.
    func perform(_ effects: [RaftEffect<Command>], of agent: Agent, _ server: Server) {
        var callbacks: [(Cluster) -> Void] = []
        effects: for index in effects.indices {
            let effect = effects[index]
            switch effect {
            case .setTimer(let timer, let deadline):
                setTimer(timer, at: deadline, of: agent, server)
            case .cancelTimer(let timer):
                if let event = server.timers.removeValue(forKey: timer) {
                    machines.cancel(event)
                }
            case .apply(let range):
                committed(range, on: agent, server, &callbacks)
            case .failProposals(let range, let error):
                fail(range, with: error, on: server, &callbacks)
            case .leaderVerified(let id):
                if let completion = server.verifications.removeValue(forKey: id) {
                    callbacks.append { completion($0, .success(())) }
                }
            case .leaderNotVerified(let id, let error):
                guard let completion = server.verifications.removeValue(forKey: id) else { continue }
                callbacks.append { completion($0, .failure(.internal(error.message))) }
            case .became(let role, let term):
                record(.became(agent: agent.number, role, term: term))
                logRole(role, term: term, of: agent, server)
                if role == .leader {
                    releaseBacklog(of: agent)
                }
                callbacks.append { $0.raftCallbacks.changedRole($0)(agent, server, role) }
            case .leaderChanged(let leader):
                record(.followed(agent: agent.number, leader: leader.flatMap { agentsByServerID[$0] }))
                server.lastLeader = leader ?? server.lastLeader
                watchPeriodicCalls()
                agent.metrics.set(.following, leader != nil && leader != server.id, at: now)
                agent.metrics.set(.replicating, leader != nil, at: now)
            case .leadershipTransferEnded(let error):
                let waiting = server.transfers
                server.transfers = []
                for completion in waiting {
                    callbacks.append { completion($0, error) }
                }
            case .persistVote, .persistEntries, .truncate, .persistSnapshot:
                persist(effect, of: agent, server)
                countStorage(of: effect, on: agent)
                let isSlow = agent.faults.diskLatency > .zero
                if isSlow, waitForDisk(effect, then: effects[(index + 1)...], of: agent, server) {
                    break effects
                }
            case .restore(let mark):
                let replies = parked.lastReplies(on: agent)
                callbacks.append { $0.parked.abandon(replies) }
                // A former leader may not have applied all of its own entries yet.
                fail(0...mark.index, with: .leadershipLost, on: server, &callbacks)
                restore(server, mark)
                agent.metrics.measure(.raftFSMRestore, since: now, at: now)
                parked.changed(server: agent)
                record(.restored(agent: agent.number, index: mark.index))
            case .send(let message, let target):
                send(message, to: target, from: agent, server)
            case .endQuiescence(let other):
                endQuiescence(with: other, of: server)
            case .report(let event):
                logRaftEvent(event, of: agent, server)
            }
        }

        for callback in callbacks {
            callback(self)
        }

        if server.raft.wantsSnapshot {
            scheduleSnapshot(agent, server)
        }
    }

    // MARK: Timers

    private func setTimer(_ timer: RaftTimer, at deadline: Instant, of agent: Agent, _ server: Server) {
        let event = machines.setTimer(at: deadline, on: agent.machine) { cluster in
            cluster.raftTimerFired(timer, of: agent)
        }
        if let old = server.timers.updateValue(event, forKey: timer) {
            machines.cancel(old)
        }
    }

    private func raftTimerFired(_ timer: RaftTimer, of agent: Agent) {
        guard let server = agent.server else { return }

        server.timers.removeValue(forKey: timer)
        if case .heartbeat(let follower) = timer {
            if quiesce(agent, with: follower) {
                return
            }
        } else if server.disk.isWriting {
            return onMainThread(of: server) { cluster in cluster.withRaft(agent) { $0.timerFired(timer) } }
        }

        withRaft(agent) { $0.timerFired(timer) }
    }

    // MARK: Entries

    func applyNow(
        _ range: ClosedRange<LogIndex>,
        on agent: Agent,
        _ server: Server,
        _ callbacks: inout [(Cluster) -> Void]
    ) {
        precondition(range.lowerBound > server.lastApplied, "entries \(range) applied after \(server.lastApplied)")
        precondition(range.upperBound <= server.raft.commitIndex, "entries \(range) applied before their commit")

        // A debug build iterates only a `Range<Int>` quickly.
        for offset in 0..<Int(range.upperBound - range.lowerBound) + 1 {
            let index = range.lowerBound + LogIndex(offset)
            guard let entry = server.raft.log[index] else {
                preconditionFailure("the log of agent \(agent.number) has no entry \(index)")
            }

            var result = CommandResult.done
            if case .command(let command) = entry.kind {
                server.sampleOverview(at: now)
                sampleUsage(of: agent)
                let sessionCount = server.store.tables.sessions.count
                result = apply(command, of: entry, server)
                parked.changed(server: agent)
                count(command, index: index, on: agent, server)

                if server.leadership != nil {
                    countSessions(lostTo: command, sessionCount - server.store.tables.sessions.count)
                    let isNew = entry.term == server.raft.term
                    journal.recordIndex(index, in: agent.identity.datacenter, isNew: isNew, now: now)
                    raftCallbacks.applied(self)(command, result, agent, server)
                }
            }

            if case .configuration = entry.kind, server.isLeader {
                countPeers(of: server)
                countContacts(of: agent)
            }

            // A single server commits at once, so the callback above may have applied further entries.
            server.lastApplied = max(server.lastApplied, index)
            record(.applied(agent: agent.number, index: index, term: entry.term))
            guard let completion = server.proposals.removeValue(forKey: index) else { continue }
            callbacks.append { [result] cluster in completion(cluster, .success(result)) }
        }
    }

    private func countSessions(lostTo command: Command, _ count: Int) {
        // The command doesn't say whether a client has asked for it. The leader counts expired sessions itself.
        if case .session = command {
            return
        }
        journal.recordLostSessions(count)
    }

    /// Applies an entry to a server's state. Equal logs give equal states, so the first server of a Raft group computes
    /// the new state, and the others reuse it.
    private func apply(
        _ command: Command,
        of entry: LogEntry<Command>,
        _ server: Server
    ) -> CommandResult {
        let store = server.store
        let index = entry.index
        let time = entry.proposedAt
        store.applyDelay = now - time

        let group = server.raft.membership.latest
        guard store.wasNeverRestored,
            group.servers.count > 1
        else {
            return store.apply(command, index: index, at: time)
        }

        if let known = applied.step(at: index, term: entry.term, in: group),
            known.release == store.release
        {
            return store.adopt(known, index: index, at: time)
        }

        // Caching a state forces the next write to copy whatever it changes. In a burst, only the last few states would
        // be reused.
        let isInBurst = server.raft.log.lastIndex - index >= AppliedStateCache.capacity
        if isInBurst {
            return store.apply(command, index: index, at: time)
        }

        let step = StateStore.AppliedEntry(applying: command, index: index, at: time, to: store)
        applied.add((server.id, index, entry.term, step))
        return step.result
    }

    private func fail(
        _ range: ClosedRange<LogIndex>,
        with error: RaftError,
        on server: Server,
        _ callbacks: inout [(Cluster) -> Void]
    ) {
        for index in server.proposals.keys.filter({ range.contains($0) }).sorted() {
            guard let completion = server.proposals.removeValue(forKey: index) else { continue }
            var prefix = "raft apply failed: "
            if case .command(let command)? = server.raft.log[index]?.kind {
                prefix = command.failurePrefix
            }
            callbacks.append { completion($0, .failure(.internal(prefix + error.message))) }
        }
    }

    /// Schedules a snapshot for the server's next check of its log (`raft_snapshot_interval`).
    private func scheduleSnapshot(_ agent: Agent, _ server: Server) {
        let interval = server.raft.timings.snapshotInterval
        if interval == .zero || server.raft.needsSnapshot {
            _ = compact(agent, server)
            return
        }
        if let due = server.snapshotAt, due >= now {
            return
        }

        server.snapshotAt = now + interval
        runAfter(interval, at: agent) { cluster in
            if server.raft.wantsSnapshot {
                cluster.compact(agent, server)
            }
        }
    }

    /// Takes a snapshot and compacts the log. Returns false if there are no new entries.
    @discardableResult
    func compact(_ agent: Agent, _ server: Server) -> Bool {
        guard (try? server.raft.compact(upTo: server.lastApplied)) != nil else { return false }

        server.snapshotState = server.store.snapshot
        countSnapshot(of: agent)
        logRaft(.info, "starting snapshot up to", ["index": server.lastApplied], of: agent)
        logRaft(.info, "snapshot complete up to", ["index": server.lastApplied], of: agent)

        for effect in server.raft.takeEffects() {
            persist(effect, of: agent, server)
        }

        return true
    }
}

extension Command {
    /// The prefix of Raft's error message if the command was not committed (`consul agent/consul/*_endpoint.go`).
    var failurePrefix: String {
        switch self {
        case .kv, .transaction, .autopilot, .preparedQuery:
            "raft apply failed: "
        case .session:
            "apply failed: "
        case .register, .deregister, .coordinates, .federation, .configEntry, .connect, .peering, .intention,
            .manualVIPs:
            ""
        case .acl(let command):
            command.failurePrefix
        }
    }
}

/// Membership changes of the Raft group, which are made one at a time.
extension Cluster {
    /// The delay before a retry while another change of the group is in progress.
    private static let membershipRetryDelay = Duration.milliseconds(20)

    /// Removes a server. Calls `completion` when the change is committed, or with an error.
    func removeFromGroup(
        _ id: ServerID,
        by leader: Agent,
        then completion: @escaping (ConsulError?) -> Void = { _ in }
    ) {
        changeGroup(.remove(id), by: leader, then: completion) { $0.contains(id) }
    }

    /// Changes the group once no other change is in progress, if the change is still needed by then.
    func changeGroup(
        _ change: MembershipChange,
        by leader: Agent,
        then completion: @escaping (ConsulError?) -> Void = { _ in },
        if isNeeded: @escaping (RaftConfiguration) -> Bool
    ) {
        guard let server = leader.server, server.leadership != nil else {
            return completion(.internal(RaftError.notLeader.message))
        }

        let retry = { (cluster: Cluster) in cluster.changeGroup(change, by: leader, then: completion, if: isNeeded) }
        if server.disk.isWriting {
            return server.disk.tasks.append(retry)
        }

        guard isNeeded(server.raft.membership.latest) else { return completion(nil) }
        guard server.raft.canChangeMembership else { return runAfter(Self.membershipRetryDelay, at: leader, retry) }

        var raftError: RaftError?
        withRaft(leader) { raft in
            do throws(RaftError) {
                let index = try raft.changeMembership(change)
                server.proposals[index] = { _, outcome in
                    if case .failure(let error) = outcome {
                        completion(error)
                    } else {
                        completion(nil)
                    }
                }
            } catch {
                raftError = error
            }
        }

        if let raftError {
            completion(.internal(raftError.message))
        }

        server.leadership?.forEachRoutine { $0.groupChanged() }
    }

    // MARK: Persistence. These effects precede the responses that depend on them

    /// Returns the format of a server's log; nil on client agents, and with `-dev`, where the log is not on a disk.
    func logFormat(of agent: Agent) -> LogFormat? {
        guard agent.server != nil, exposesDiskMetrics || !agent.configuration.isDevMode else { return nil }
        return agent.logFormat
    }

    func persist(_ effect: RaftEffect<Command>, of agent: Agent, _ server: Server) {
        guard server.isDurable else { return }

        switch effect {
        case .persistVote(let term, let votedFor):
            persist(.vote(term: term, votedFor: votedFor), of: agent)
        case .persistEntries(let range):
            for index in range {
                if let entry = server.raft.log[index] {
                    persist(.entry(entry), of: agent)
                }
            }
        case .truncate(let index):
            persist(.truncate(from: index), of: agent)
        case .persistSnapshot(let mark):
            persistSnapshot(mark, of: agent, server)
        default:
            break
        }
    }

    func persist(_ record: DurableRecord, of agent: Agent) {
        effects.append(.persist(agent: agent.number, .append(record.binaryEncoding)))
    }

    /// Replaces the stored data with a snapshot and the entries after it. Raft may hold older entries for followers
    /// that lag. After a restart, those followers get the snapshot.
    private func persistSnapshot(_ mark: RaftSnapshotMeta, of agent: Agent, _ server: Server) {
        let snapshot = DurableSnapshot(mark: mark, state: server.incoming ?? server.store.snapshot)
        let records = server.raft.durable.records(after: mark.index)
        effects.append(
            .persist(
                agent: agent.number,
                .replace(snapshot: snapshot.binaryEncoding, records: records)
            )
        )
    }

    func restore(_ server: Server, _ mark: RaftSnapshotMeta) {
        guard let state = server.incoming else { return }

        // The indexes of the data may go back, but the position in the log may not.
        precondition(mark.index >= server.lastApplied, "snapshot \(mark.index) restored after \(server.lastApplied)")
        precondition(state.appliedIndex <= mark.index, "snapshot \(mark.index) has entry \(state.appliedIndex)")
        server.incoming = nil
        server.store.restore(state)
        server.snapshotState = state
        server.lastApplied = mark.index
        clearBodyCaches()
    }

    /// Clears the caches of rendered response bodies, because an index may now refer to a different state.
    func clearBodyCaches() {
        for agent in agents {
            agent.bodies = BodyCache()
        }
    }
}
