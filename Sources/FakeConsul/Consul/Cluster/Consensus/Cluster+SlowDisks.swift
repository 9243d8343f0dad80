// SPDX-License-Identifier: MIT

/// Slow disks.
///
/// The main thread of hashicorp/raft blocks on each write to the log file. During that time it appends and commits
/// nothing, casts no votes and confirms no leadership. Heartbeats run on separate threads, so a leader with a slow disk
/// stays the leader, but elections take longer.
extension Cluster {
    /// The timeout for an entry that is queued for the disk (`consul agent/consul/rpc.go` enqueueLimit).
    private static let enqueueTimeout = Duration.seconds(30)
    /// The maximum number of queued messages from other servers.
    static let maxQueuedMessages = 1_000

    /// Returns how long a write takes because the disk is slow; zero for effects that write nothing.
    private func writeTime(
        of effect: RaftEffect<Command>,
        on agent: Agent,
        _ server: Server
    ) -> Duration {
        switch effect {
        case .persistEntries, .truncate, .persistVote(_, nil):
            agent.faults.diskLatency
        // The term and both parts of the vote are written one after the other.
        case .persistVote(_, let vote):
            agent.faults.diskLatency * (vote == server.id ? 3 : 2)
        default:
            .zero
        }
    }

    /// Defers the effects that follow a write until the write completes.
    ///
    /// - Returns: false if the disk is not slow.
    func waitForDisk(
        _ effect: RaftEffect<Command>,
        then remaining: ArraySlice<RaftEffect<Command>>,
        of agent: Agent,
        _ server: Server
    ) -> Bool {
        let delay = writeTime(of: effect, on: agent, server)
        guard delay > .zero else { return false }

        // A snapshot that came with a message.
        let incoming = server.incoming
        let start = now
        let continuation = { (cluster: Cluster) in
            if let incoming {
                server.incoming = incoming
            }

            // A message counts as a contact once it is handled.
            if server.raft.lastContact == start {
                server.raft.lastContact = cluster.now
            }

            cluster.count(effect, writtenIn: delay, by: agent)
            cluster.perform(remaining.compactMap { $0.after(cluster.now - start, on: server.raft) }, of: agent, server)
        }

        let begin = { (cluster: Cluster) in
            server.disk.continuation = continuation
            server.disk.write = cluster.machines.runAfter(delay, at: agent) { $0.finishWrite(of: agent) }
        }

        onMainThread(of: server, begin)
        return true
    }

    /// Completes the current write, and runs queued work until the next write starts.
    func finishWrite(of agent: Agent) {
        guard links[agent.machine] == .running,
            let server = agent.server,
            let write = server.disk.write
        else {
            return
        }

        machines.cancel(write)
        let remaining = server.disk.continuation
        server.disk.write = nil
        server.disk.continuation = { _ in }
        remaining(self)

        while !server.disk.isWriting {
            if let task = server.disk.tasks.popFirst() {
                task(self)
            } else if server.disk.proposals.isEmpty {
                return
            } else {
                proposeDelayed(on: agent, server)
            }
        }
    }

    /// Runs work on Raft's main thread: immediately, or once the disk has caught up.
    func onMainThread(of server: Server, _ work: @escaping (Cluster) -> Void) {
        if server.disk.isWriting {
            server.disk.tasks.append(work)
        } else {
            work(self)
        }
    }

    /// Queues a proposal until the disk is free.
    func postpone(
        _ command: Command,
        on leader: Agent,
        _ server: Server,
        for request: RequestID?,
        then completion: @escaping ClusterCompletion<CommandResult>
    ) {
        server.disk.lastNumber += 1
        let number = server.disk.lastNumber
        server.disk.proposals.append(
            DiskQueue.Proposal(number: number, command: command, request: request, completion: completion)
        )
        runAfter(Self.enqueueTimeout, at: leader) { cluster in
            guard let position = server.disk.proposals.firstIndex(where: { $0.number == number }) else {
                return
            }
            server.disk.proposals.remove(at: position)
            completion(cluster, .failure(.internal(command.failurePrefix + RaftError.enqueueTimeout.message)))
        }
    }

    /// Writes the queued proposals in a batch.
    private func proposeDelayed(on leader: Agent, _ server: Server) {
        let batch = Array(server.disk.proposals.prefix(Int(server.raft.timings.maxAppendEntries)))
        server.disk.proposals.removeFirst(batch.count)
        var raftError: RaftError?
        withRaft(leader) { raft in
            do throws(RaftError) {
                let indexes = try raft.propose(contentsOf: batch.map(\.command))
                for (index, proposal) in zip(indexes ?? 0...0, batch) {
                    awaitCommit(
                        of: index,
                        term: raft.term,
                        by: leader,
                        server,
                        for: proposal.request,
                        then: proposal.completion
                    )
                }
            } catch {
                raftError = error
            }
        }

        guard let raftError else { return }

        for proposal in batch {
            proposal.completion(self, .failure(.internal(proposal.command.failurePrefix + raftError.message)))
        }
    }

    /// Records the metrics of a slow write to the log file. Normal writes are counted as `PeriodicWork`.
    private func count(_ effect: RaftEffect<Command>, writtenIn time: Duration, by agent: Agent) {
        guard case .persistEntries(let range) = effect, logFormat(of: agent) == .boltDB else { return }

        agent.metrics.measure(.boltStore, since: now - time, at: now)
        agent.metrics.measure(MetricsKey(.boltTime, ["write"]), since: now - time, at: now)
        agent.metrics.count(
            .boltCapacity,
            by: Double(range.count) / max(0.001, time / .seconds(1)),
            at: now
        )
    }
}

extension RaftEffect {
    /// Returns the effect adjusted for a delay; nil if the node has since superseded it.
    fileprivate func after(_ delay: Duration, on node: RaftNode<Command>) -> RaftEffect? {
        switch self {
        case .setTimer(let timer, let deadline):
            node.deadlines[timer] == deadline ? .setTimer(timer, at: deadline + delay) : nil
        case .cancelTimer(let timer):
            node.deadlines[timer] == nil ? self : nil
        default:
            self
        }
    }
}
