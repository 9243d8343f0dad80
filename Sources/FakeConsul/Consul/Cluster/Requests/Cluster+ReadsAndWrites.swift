// SPDX-License-Identifier: MIT

/// Runs reads and writes on a server.
extension Cluster: ParkedQueriesDelegate {
    /// Starts a read on a server. For a consistent read, a quorum first confirms the leader.
    func startRead(
        _ read: Read,
        on agent: Agent,
        _ server: Server,
        for replyTarget: ReplyTarget
    ) throws(ConsulError) {
        guard read.options.consistency == .consistent, !read.needsNoLeader else {
            return try runRead(read, on: agent, server, for: replyTarget)
        }

        // Most handlers resolve the token before they wait for the leader, which may still be replaying its log.
        var read = read
        if server.leadership?.isEstablished != true, agent.resolvesTokens(from: server.store) {
            let token = read.options.token
            read.earlyAuthorizer = Result { () throws(ConsulError) in
                try authorizer(for: token, on: agent, server.store)
            }
        }

        runConsistentRead(
            read,
            on: agent,
            server,
            for: replyTarget,
            until: now + agent.configuration.performance.rpcHoldTimeout
        )
    }

    /// Runs a read once a quorum has confirmed the leader and all entries of earlier terms are applied.
    private func runConsistentRead(
        _ read: Read,
        on agent: Agent,
        _ server: Server,
        for replyTarget: ReplyTarget,
        until deadline: Instant
    ) {
        verifyLeader(agent) { cluster, outcome in
            do throws(ConsulError) {
                try outcome.get()
                if server.leadership?.isEstablished == true {
                    let start = deadline - agent.configuration.performance.rpcHoldTimeout
                    agent.metrics.measure(.rpcConsistentRead, since: start, at: cluster.now)
                    return try cluster.runRead(read, on: agent, server, for: replyTarget)
                }

                guard cluster.now < deadline else { throw .notReadyForConsistentReads }

                cluster.machines.resumeRequest(after: agent.firstRetryDelay, at: agent) { cluster in
                    cluster.runConsistentRead(read, on: agent, server, for: replyTarget, until: deadline)
                }
            } catch {
                cluster.finish(.failure(error), for: replyTarget)
            }
        }
    }

    /// Runs a read for the first time. If nothing has changed since the index of a blocking query, the query is parked:
    /// it waits in `ParkedQueries` for a change or a timeout.
    private func runRead(
        _ read: Read,
        on agent: Agent,
        _ server: Server,
        for replyTarget: ReplyTarget
    ) throws(ConsulError) {
        var view = view(for: read, at: agent, on: server, earlierRuns: 0)
        if let perform = read.perform {
            return self.perform(perform, view, for: read, replyTarget)
        }

        let reply: Reply
        do {
            reply = try read.reply(in: &view)
        } catch {
            guard error == .tokenLookupPending else { throw error }
            return runAfterTokenLookup(read, in: view, for: replyTarget)
        }

        if read.isQuery && !read.usesCache {
            agent.metrics.count(.rpcQuery, at: now)
        }
        if read.options.blocks, reply.changeStatus != .stateUnread, agent.configuration.isObserved {
            server.blockingQueries = (blockingQueries(on: agent, server) + 1, now)
        }

        guard read.options.blocks,
            reply.changeStatus != .stateUnread,
            max(1, reply.index) <= read.options.minIndex
        else {
            return finish(read, with: reply, from: agent, server, for: replyTarget)
        }

        parked.park(read, after: reply, in: view, for: replyTarget, wait: waitTime(read.options.maxWait, at: agent))
    }

    private func runAfterTokenLookup(_ read: Read, in view: ReadView, for replyTarget: ReplyTarget) {
        let agent = view.agent
        let server = view.server
        afterTokenLookup(at: agent, for: replyTarget) { (cluster, replyTarget) throws(ConsulError) in
            // A query must not be parked for a client that has had its response.
            let caller = replyTarget.caller
            guard !read.options.blocks || !caller.isClient || cluster.requests.isAwaiting(caller.id) else { return }
            try cluster.runRead(read, on: agent, server, for: replyTarget)
        }
    }

    /// Returns the time after which a blocking query times out. Random jitter of up to 1/16 keeps queries from all
    /// timing out together (`consul agent/consul/rpc.go RPCQueryTimeout`).
    private func waitTime(_ requested: Duration, at agent: Agent) -> Duration {
        let wait = agent.configuration.queries.waitTime(requested)
        return wait + .nanoseconds(Int64(random.waits.below(UInt64(max(1, wait.nanoseconds / 16)))))
    }

    /// Starts a read's asynchronous work, and responds when it is done.
    private func perform(
        _ work: Read.Work,
        _ view: ReadView,
        for read: Read,
        _ replyTarget: ReplyTarget
    ) {
        let replyTarget = replyTarget.completion == nil ? registerWait(for: replyTarget) : replyTarget
        let done = endpointCompletion { [agent = view.agent, server = view.server] cluster, outcome in
            switch outcome {
            case .success(let reply):
                cluster.finish(read, with: reply, from: agent, server, contact: reply.remoteContact, for: replyTarget)
            case .failure(let error):
                cluster.finish(.failure(error), for: replyTarget)
            }
        }

        do {
            try work(view, done)
        } catch .tokenLookupPending {
            runAfterTokenLookup(read, in: view, for: replyTarget)
        } catch {
            finish(.failure(error), for: replyTarget)
        }
    }

    /// Returns the state store of the datacenter's server that has applied the most entries.
    func newestStore(of datacenter: String) -> StateStore? {
        let servers = serverAgents.filter { $0.identity.datacenter == datacenter }.compactMap(\.server)
        return servers.max { $0.lastApplied < $1.lastApplied }?.store
    }

    /// Runs a read that does not block.
    func runOnce(_ read: Read, on agent: Agent, _ server: Server) throws(ConsulError) -> Reply {
        var view = view(for: read, at: agent, on: server, earlierRuns: 0)
        return try read.reply(in: &view)
    }

    func view(for read: Read, at agent: Agent, on server: Server, earlierRuns: Int) -> ReadView {
        ReadView(
            cluster: self,
            agent: agent,
            server: server,
            token: read.options.token,
            datacenters: read.needsNoLeader ? datacenters(knownTo: agent) : [],
            store: server.store,
            isStreamed: read.isStreamed,
            permissions: QueryPermissions(first: read.earlyAuthorizer),
            watch: WatchSet(isRecording: read.options.blocks),
            earlierRuns: earlierRuns,
            now: now,
            knowsLeader: server.knowsLeader,
            lastContact: server.lastContact(at: now),
            oldestHopRelease: read.oldestHopRelease,
            isKeptInCache: read.usesCache && !read.agesInCache
        )
    }

    /// Adds the query metadata to a server's reply, and delivers it.
    ///
    /// - Parameter contact: the server's contact with the leader when the read ran; nil if it has just run.
    func finish(
        _ read: Read,
        with reply: Reply,
        from agent: Agent,
        _ server: Server,
        contact: Reply.Contact? = nil,
        for replyTarget: ReplyTarget
    ) {
        let contact = contact ?? server.contact(at: now)
        count(reply, to: read, from: agent, requestedAt: replyTarget.caller.startedAt)
        recordStaleness(of: server, at: agent, for: replyTarget.caller.id)
        var reply = reply

        // With ACLs, the body also depends on the token, whose permissions can expire.
        let isRestricted = agent.requests.acl.isEnabled || read.options.token.first == Authorizer.denyReadsPrefix
        // Servers of other releases may return a different response at the same index.
        let isSameRelease = server.store.release == replyTarget.caller.agent.identity.release
        if read.hasStableBody, !reply.hasRandomOrder, !isRestricted, isSameRelease {
            reply.version = server.store.appliedIndex
        }

        if exceedsMaxStale(read, contact) {
            var read = read
            read.options.consistency = .default
            read.options.maxStale = .zero
            return dispatch(.read(read), at: agent, for: replyTarget)
        }

        let caller = replyTarget.caller
        guard !read.omitsIndexHeaders else { return finish(reply, for: replyTarget) }

        var readInfo = readInfo(of: read, from: agent, server, contact, requestedBy: caller)
        if reply.changeStatus == .stateUnread {
            readInfo.knownLeader = false
            readInfo.lastContact = .zero
        }

        guard readInfo.cache != nil else { return finish(reply, readInfo: readInfo, for: replyTarget) }

        let shared = SharedReply(reply, readInfo: readInfo)
        cache(shared, to: read, by: caller)
        finish(.success(shared), for: replyTarget)
    }

    /// Returns one reply for several callers of the same query, and records the read for each of them.
    func share(
        _ reply: Reply,
        to read: Read,
        from agent: Agent,
        _ server: Server,
        contact: Reply.Contact?,
        among callers: [Caller]
    ) -> SharedReply {
        let first = callers[0]
        count(reply, to: read, from: agent, requestedAt: first.startedAt, times: callers.count)
        for caller in callers {
            recordStaleness(of: server, at: agent, for: caller.id)
        }

        let readInfo = readInfo(of: read, from: agent, server, contact ?? server.contact(at: now), requestedBy: first)
        let shared = SharedReply(reply, readInfo: readInfo)
        if read.stopsRefreshing(at: first.agent) {
            cache(shared, to: read, by: first)
        }
        return shared
    }

    /// Records the staleness of a read in the journal (the request log).
    private func recordStaleness(of server: Server, at agent: Agent, for id: RequestID) {
        journal.recordSource(id, upTo: server.lastApplied, isCached: false)
        journal.recordRead(id, upTo: server.lastApplied, in: agent.identity.datacenter, now: now)
    }

    /// Returns true if a stale response is older than the client allows, so that the leader must handle the read
    /// (`MaxStaleDuration`).
    private func exceedsMaxStale(_ read: Read, _ contact: Reply.Contact) -> Bool {
        guard read.options.consistency == .stale,
            read.showsConsistency,
            read.options.maxStale > .zero
        else {
            return false
        }

        return contact.lastContact > read.options.maxStale
    }

    /// Returns the query metadata for the response headers: leader contact, consistency mode and cache status.
    private func readInfo(
        of read: Read,
        from agent: Agent,
        _ server: Server,
        _ contact: Reply.Contact,
        requestedBy caller: Caller
    ) -> ReadInfo {
        var readInfo = ReadInfo(knownLeader: contact.knownLeader, lastContact: contact.lastContact)
        readInfo.appliedIndex = server.lastApplied
        readInfo.consistency = read.shownConsistency
        guard read.usesCache, let type = read.cacheType else { return readInfo }

        let cached = caller.agent.cache.touch(read, by: caller, at: now)
        if !cached.isHit && read.isQuery {
            agent.metrics.count(.rpcQuery, at: now)
        }

        countCached(type, isHit: cached.isHit, at: caller.agent)
        readInfo.cache = cached
        return readInfo
    }

    /// Stores a reply in the cache of the caller's agent.
    private func cache(_ shared: SharedReply, to read: Read, by caller: Caller) {
        let agent = caller.agent
        agent.cache.store(shared, to: read, by: caller, at: now)
        if read.stopsRefreshing(at: agent), agent.cache.beginRefresh(of: read, by: caller) {
            runAfter(.zero, at: agent) { $0.refresh(read, after: shared.reply.index, by: caller) }
        }
    }

    /// Runs the blocking query that updates a cache entry. The client's request has ended by the time of its result, so
    /// Go's `select` picks between the next query and the cancellation (`consul agent/cache/cache.go fetch`).
    private func refresh(_ read: Read, after index: UInt64, by caller: Caller) {
        let agent = caller.agent
        var query = read.stale
        query.options.useCache = false
        query.options.minIndex = max(1, index)
        query.options.maxWait = AgentCache.refreshWait
        query.options.maxStale = .zero

        let purpose = RPCSpec(.read(read), for: caller).name + " " + caller.target
        request(.read(query), from: agent, purpose) { cluster, outcome in
            let shared = try? outcome.get()
            agent.cache.endRefresh(of: read, by: caller, with: shared, at: cluster.now)
            if cluster.random.retries.chance(Ratio(1, in: 2)), agent.cache.beginRefresh(of: read, by: caller) {
                cluster.runAfter(.zero, at: agent) { $0.refresh(read, after: shared?.reply.index ?? index, by: caller) }
            }
        }
    }

    /// Returns the agent's cached reply for a request that no server can handle. Replies without background refresh are
    /// only used until they expire.
    func cachedReply(to request: ForwardedRequest) -> SharedReply? {
        guard case .read(let read) = request.operation,
            read.usesCache,
            !read.agesInCache,
            !read.stopsRefreshing(at: request.agent),
            !read.options.blocks,
            request.replyTarget.caller.agent === request.agent,
            let cached = request.agent.cache.reply(to: read, by: request.replyTarget.caller)
        else {
            return nil
        }

        journal.recordSource(request.replyTarget.caller.id, upTo: cached.readInfo?.appliedIndex ?? .max, isCached: true)
        var readInfo = cached.readInfo
        readInfo?.cache = request.agent.cache.touch(read, by: request.replyTarget.caller, at: now)
        return SharedReply(cached.reply, readInfo: readInfo)
    }

    // MARK: Writes

    /// Prepares a write on the leader, appends it to the Raft log, and responds once it is applied.
    func startWrite(
        _ write: Write,
        on leader: Agent,
        _ server: Server,
        for replyTarget: ReplyTarget
    ) throws(ConsulError) {
        let startedAt = now
        let recordLatency = { (now: Instant) in
            if let metric = write.metric {
                leader.metrics.measure(metric, since: startedAt, at: now)
            }
        }

        var view = LeaderView(
            cluster: self,
            agent: leader,
            request: replyTarget.caller.id,
            token: write.token,
            store: server.store,
            now: clock(of: leader),
            random: server.random
        )

        view.fetched = write.fetched
        let prepared: Prepared
        do {
            prepared = try write.prepare(&view)
        } catch .tokenLookupPending {
            return afterTokenLookup(at: leader, for: replyTarget) { (cluster, replyTarget) throws(ConsulError) in
                guard server.isLeader else { throw .internal(RaftError.notLeader.message) }
                try cluster.startWrite(write, on: leader, server, for: replyTarget)
            }
        } catch {
            recordLatency(now)
            throw error
        }

        server.random = view.random
        for session in view.renewedSessions {
            server.leadership?.sessions?.restart(session)
            heartbeats.renewed(session.id, through: replyTarget.caller.agent.number)
        }

        switch prepared {
        case .reply(let reply):
            recordLatency(now)
            finish(reply, for: replyTarget)
        case .fetch(let request):
            fetch(request, for: write, on: leader, server, replyTarget)
        case .perform(let work):
            let done = endpointCompletion { cluster, outcome in
                recordLatency(cluster.now)
                cluster.finish(outcome.map { SharedReply($0) }, for: replyTarget)
            }
            work(self, leader, done)
        case .propose(let command, _) where command.acquiresLock && faultMayHideLockDelay(on: server):
            // The leader may not know of a lock-delay yet. No client without fencing survives that, so a fault must not
            // make it more likely. The result would have to wait for the earlier entries anyway.
            let replyTarget = replyTarget.completion == nil ? registerWait(for: replyTarget) : replyTarget
            machines.resumeRequest(after: leader.firstRetryDelay, at: leader) { cluster in
                cluster.forwardRequest(ForwardedRequest(.write(write), at: leader, for: replyTarget, now: cluster.now))
            }
        case .propose(let command, let render):
            propose(command, on: leader, for: replyTarget.caller.id) { cluster, outcome in
                recordLatency(cluster.now)
                do throws(ConsulError) {
                    cluster.finish(try render(outcome.get()), for: replyTarget)
                } catch {
                    cluster.finish(.failure(error), for: replyTarget)
                }
            }
        }
    }

    /// Returns true during an extended log replay, or if random faults may be delaying the end of a session.
    private func faultMayHideLockDelay(on server: Server) -> Bool {
        guard server.replay?.isExtended != true else { return true }
        guard faults.active.contains(where: { $0.fault.isSchedule }) else { return false }

        return server.disk.proposals.contains { $0.command.mayEndSession }
            || stride(from: server.lastApplied + 1, through: server.raft.log.lastIndex, by: 1).contains {
                if case .command(let command) = server.raft.log[$0]?.kind { command.mayEndSession } else { false }
            }
    }
}

extension Command {
    fileprivate var mayEndSession: Bool {
        switch self {
        case .session(.delete), .deregister: true
        case .register(let command): command.checks.contains { $0.status == .critical }
        default: false
        }
    }

    fileprivate var acquiresLock: Bool {
        switch self {
        case .kv(.lock, _): true
        case .transaction(let operations): operations.contains { if case .kv(.lock, _) = $0 { true } else { false } }
        default: false
        }
    }
}
