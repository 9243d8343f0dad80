// SPDX-License-Identifier: MIT

/// Parks blocking queries until a change wakes them or their wait time expires.
extension Cluster {
    func join(_ query: ParkedQuery, replyTarget: ReplyTarget, wait: Duration) {
        let id = query.id
        let member = replyTarget.caller.id
        let end = parked.restoredDeadlines.removeValue(forKey: member) ?? now + wait

        // The timer belongs to the process in which the query waits, and does not fire while that is frozen.
        let holder = agents[query.dedupKey.server < 0 ? query.dedupKey.agent : query.dedupKey.server]
        let deadline = machines.schedule(at: end, on: holder.machine) { [unowned self] in
            timeOut(id, member: member)
        }
        parked.join(query, replyTarget: replyTarget, deadline: deadline)
        journal.recordParked(replyTarget.caller.id, now: now)
    }

    /// Returns the time after which a blocking query times out. Random jitter of up to 1/16 keeps queries from all
    /// timing out together (`consul agent/consul/rpc.go RPCQueryTimeout`).
    func waitTime(_ requested: Duration, at agent: Agent) -> Duration {
        let wait = agent.configuration.queries.waitTime(requested)
        return wait + .nanoseconds(Int64(random.waits.below(UInt64(max(1, wait.nanoseconds / 16)))))
    }

    /// Runs the parked queries whose watched keys have changed, until nothing more changes.
    func wakeTouched() {
        while parked.hasChanges {
            for query in parked.watching(parked.takeTouched()) where parked[query.id] != nil {
                rerun(query)
            }

            continueLocalWork()
            for number in parked.takeChangedServers() {
                guard let touched = agents[number].server?.store.takeTouched(),
                    !parked.isEmpty
                else {
                    continue
                }

                for query in parked.watching(touched) where query.dedupKey.server == number {
                    if parked[query.id] != nil {
                        rerun(query)
                    }
                }
            }
        }
    }

    /// Runs a parked query again, and finishes it if there is a change.
    private func rerun(_ query: ParkedQuery) {
        do throws(ConsulError) {
            switch query.source {
            case .read(let read, let agent, let server):
                // A deposed leader can no longer confirm its reads.
                if read.options.consistency == .consistent, !server.isLeader {
                    throw .internal(RaftError.notLeader.message)
                }

                var view = view(for: read, at: agent, on: server, earlierRuns: query.runs)
                view.permissions = query.permissions
                let reply = try read.run(&view)
                query.permissions = view.permissions
                query.runs += 1

                if shouldWake(reply, for: query) {
                    return finish(query, with: reply, readInfo: (read, agent, server))
                }

                query.lastIndex = reply.index
                parked.rewatch(query, keys: view.watch.keys)
            case .agent(let token, let run):
                let agent = agents[query.dedupKey.agent]
                var view = AgentView(agent: agent, cluster: self, token: token, now: now)
                let reply = try run(&view)
                query.runs += 1
                if reply.changeStatus != .unchanged {
                    return finish(query, with: reply, readInfo: nil)
                }
                parked.rewatch(query, keys: view.watch.keys)
            case .subscription(let stream, let read):
                publish(read, to: stream, query)
            case .view:
                break
            }
        } catch {
            finish(query, .error, with: .failure(error))
        }
    }

    /// Returns true if the reply must wake the callers. `.notFound` and `.unchanged` correspond to the two sentinel
    /// errors in `consul agent/blockingquery`. They also lower a requested index that was too high.
    private func shouldWake(_ reply: Reply, for query: ParkedQuery) -> Bool {
        switch reply.changeStatus {
        case .notFound:
            if query.foundNothingBefore {
                parked.setMinIndex(max(1, reply.index), of: query)
            }
            query.foundNothingBefore = true
        case .unchanged:
            parked.setMinIndex(max(1, reply.index), of: query)
        case .changed, .stateUnread:
            break
        }

        return reply.index > query.minIndex
    }

    private func finish(
        _ query: ParkedQuery,
        with reply: Reply,
        readInfo source: (Read, Agent, Server)?,
        wake: JournalWakeReason = .key
    ) {
        guard let first = query.waiters.first?.replyTarget.caller else { return }

        if let (read, agent, server) = source {
            count(reply, to: read, from: agent, requestedAt: first.startedAt, times: query.waiters.count)
            for member in query.waiters {
                recordStaleness(of: server, at: agent, for: member.replyTarget.caller.id)
            }
        }

        let readInfo = source.map { self.readInfo(of: $0.0, from: $0.1, $0.2, requestedBy: first) }
        finish(query, wake, with: .success(SharedReply(reply, readInfo: readInfo)))
    }

    /// Removes a parked query, and finishes the request of each of its callers.
    private func finish(_ query: ParkedQuery, _ wake: JournalWakeReason, with outcome: RequestOutcome) {
        parked.remove(query)
        for member in query.waiters {
            journal.recordWake(member.replyTarget.caller.id, wake, now: now)
            machines.cancel(member.deadline)
            finish(outcome, for: member.replyTarget)
        }
    }

    func cancelDeadline(of id: RequestID, in query: ParkedQuery) {
        for member in query.waiters where member.replyTarget.caller.id == id {
            machines.cancel(member.deadline)
        }
    }

    /// Responds to a caller whose wait has timed out. The data has not changed since the last run. Consul does not run
    /// the query again, so the response also has the index of the last run.
    private func timeOut(_ id: ParkedQuery.ID, member: RequestID) {
        guard let query = parked[id],
            let replyTarget = query.waiters.first(where: { $0.replyTarget.caller.id == member })?.replyTarget
        else {
            return
        }

        parked.leave(query, waiter: member)
        journal.recordWake(member, .timeout, now: now)

        do {
            switch query.source {
            case .read(let read, let agent, let server):
                var view = view(for: read, at: agent, on: server, earlierRuns: 0)
                view.permissions = query.permissions.final
                var reply = try read.run(&view)
                reply.index = query.lastIndex
                finish(read, with: reply, from: agent, server, for: replyTarget)
            case .agent(let token, let run):
                var view = AgentView(
                    agent: replyTarget.caller.agent,
                    cluster: self,
                    token: token,
                    now: now
                )
                finish(try run(&view), for: replyTarget)
            case .view(let view, let read):
                respond(from: view, to: read, replyTarget.caller)
            case .subscription:
                break
            }
        } catch {
            finish(.failure(error), for: replyTarget)
        }
    }

    /// Finishes a server's blocking queries with their previous results, as Consul does when a snapshot replaces the
    /// server's state (`consul agent/blockingquery`, AbandonCh). Clients get the new state with their next query.
    /// Subscriptions continue with the new state.
    ///
    /// - Returns: A closure that ends the queries. The state may change before it is called.
    func abandonQueries(on agent: Agent) -> () -> Void {
        let queries = parked.all.filter { $0.dedupKey.server == agent.number }
        let replies = queries.map { lastReply(to: $0) }
        return { [unowned self] in
            for (query, last) in zip(queries, replies) where parked[query.id] != nil {
                guard let (reply, source) = last else {
                    rerun(query)
                    continue
                }
                finish(query, with: reply, readInfo: source, wake: .abandoned)
            }
        }
    }

    /// Returns the reply that a parked query would get if its wait ended now; nil if that is an error.
    private func lastReply(to query: ParkedQuery) -> (Reply, (Read, Agent, Server))? {
        guard case .read(let read, let agent, let server) = query.source else { return nil }
        var view = view(for: read, at: agent, on: server, earlierRuns: query.runs)
        view.permissions = query.permissions.final
        guard var reply = try? read.run(&view) else { return nil }
        reply.index = query.lastIndex
        return (reply, (read, agent, server))
    }

    // MARK: Advancing time. After each event, queries whose data has changed wake up

    /// Advances the time, and runs every event that is due by then in order.
    func advance(to time: Instant) {
        while machines.runNext(upTo: time) {
            wakeTouched()
        }
    }

    /// Runs the events that are due now, such as the immediate consequences of the last input.
    func settle() {
        wakeTouched()
        advance(to: now)
    }

    /// How far the cluster may run ahead of a running clock, so that clients need not wait for calls between agents.
    /// The lead does not accumulate across requests, because TTLs would otherwise expire early under load.
    static let maxClockLead = Duration.milliseconds(1)

    /// Advances the time until all client requests have a response or cannot make progress, but not beyond `end`.
    ///
    /// - Parameter includingDelays: true to wait for retries and timeouts as well, such as those without a leader.
    func settleRequests(upTo end: Instant, includingDelays: Bool = false) {
        while let next = nextStepOfRequests(upTo: end, includingDelays: includingDelays) {
            advance(to: next)
        }
    }

    /// Returns the time to which `settleRequests` would advance first; nil if it has nothing to do.
    func nextStepOfRequests(upTo end: Instant, includingDelays: Bool = false) -> Instant? {
        guard let next = machines.nextDeadline, next <= end else { return nil }
        if requests.hasClientAwaitingRetry(where: canReachLeader) {
            return next
        }
        guard machines.messageCount > 0 || includingDelays else { return nil }
        return canRequestProgress(includingDelays: includingDelays) ? next : nil
    }

    /// Returns true if an agent can reach a leader, or a candidate whose votes are in transit. In that case a retry
    /// succeeds after a short delay, without waiting for a fault to end.
    private func canReachLeader(_ agent: Agent) -> Bool {
        serverAgents.contains { server in
            guard server.identity.datacenter == agent.identity.datacenter,
                isReachable(server, by: agent)
            else {
                return false
            }
            return server.isLeader || server.server?.raft.role == .candidate && machines.messageCount > 0
        }
    }

    /// Returns true if any client request can make progress. A request cannot make progress while it waits for a
    /// blocking query, a cut link or a server outside the simulation.
    ///
    /// - Parameter includingDelays: true to count requests that wait for a retry or a network timeout, too.
    private func canRequestProgress(includingDelays: Bool) -> Bool {
        if let arrival = requests.lastStreamArrival, now < arrival {
            return true
        }
        if includingDelays, parked.hasPendingViewRead {
            return true
        }

        var moving = requests.open.count - parked.waiterCount
        if !includingDelays {
            moving -= requests.pausedClients + rpc.stuckClientCalls
            for (agent, waits) in requests.localWaits.byAgent where isSyncStuck(of: agents[agent]) {
                moving -= waits.count
            }
        }

        moving -= requests.stuckCount + machines.heldCount
        return moving > 0
    }

    /// Returns true if an agent's write to the catalog waits for a timer or for a cut link.
    private func isSyncStuck(of agent: Agent) -> Bool {
        requests.hasPaused(of: agent) || rpc.hasStuckCall(of: agent)
    }
}
