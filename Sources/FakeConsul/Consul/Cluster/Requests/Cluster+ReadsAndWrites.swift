// SPDX-License-Identifier: MIT

extension Cluster {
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

        confirm(
            read,
            on: agent,
            server,
            for: replyTarget,
            until: now + agent.configuration.performance.rpcHoldTimeout
        )
    }

    /// Runs a read once a quorum has confirmed the leader and all entries of earlier terms are applied.
    private func confirm(
        _ read: Read,
        on agent: Agent,
        _ server: Server,
        for replyTarget: ReplyTarget,
        until limit: Instant
    ) {
        verifyLeader(agent) { [unowned self] outcome in
            do throws(ConsulError) {
                try outcome.get()
                if server.leadership?.isEstablished == true {
                    let start = limit - agent.configuration.performance.rpcHoldTimeout
                    agent.metrics.measure(.rpcConsistentRead, since: start, at: now)
                    return try runRead(read, on: agent, server, for: replyTarget)
                }

                guard now < limit else { throw .notReadyForConsistentReads }

                let pause = firstRetryDelay(of: agent)
                resumeRequest(after: pause, at: agent) { [unowned self] in
                    confirm(read, on: agent, server, for: replyTarget, until: limit)
                }
            } catch {
                finish(.failure(error), for: replyTarget)
            }
        }
    }

    /// Runs a read for the first time. Parks a blocking query if nothing has changed since its index.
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

        let reply = try read.run(&view)
        if read.isQuery && !read.usesCache {
            agent.metrics.count(.rpcQuery, at: now)
        }

        guard read.options.blocks,
            reply.changeStatus != .stateUnread,
            max(1, reply.index) <= read.options.minIndex
        else {
            return finish(read, with: reply, from: agent, server, for: replyTarget)
        }

        let caller = replyTarget.caller
        let dedupKey = ParkedQuery.DedupKey(
            agent: caller.agent.number,
            server: agent.number,
            target: caller.target + read.bodyKey,
            token: read.options.token,
            format: caller.format,
            minIndex: read.options.minIndex
        )

        let query = parked.query(
            matching: dedupKey,
            .read(read, on: agent, server),
            permissions: view.permissions,
            foundNothing: reply.changeStatus == .notFound,
            watching: view.watch.keys
        )

        query.lastIndex = reply.index
        join(query, replyTarget: replyTarget, wait: waitTime(read.options.maxWait, at: agent))
    }

    /// Starts a read's asynchronous work, and responds when it is done.
    private func perform(
        _ work: Read.Work,
        _ view: ReadView,
        for read: Read,
        _ replyTarget: ReplyTarget
    ) {
        let replyTarget = replyTarget.completion == nil ? awaited(replyTarget) : replyTarget
        do {
            try work(view) { [unowned self] outcome in
                switch outcome {
                case .success(let reply):
                    finish(read, with: reply, from: view.agent, view.server, for: replyTarget)
                case .failure(let error):
                    finish(.failure(error), for: replyTarget)
                }
            }
        } catch {
            finish(.failure(error), for: replyTarget)
        }
    }

    /// Runs a read that does not block.
    func runOnce(_ read: Read, on agent: Agent, _ server: Server) throws(ConsulError) -> Reply {
        var view = view(for: read, at: agent, on: server, earlierRuns: 0)
        return try read.run(&view)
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
            watch: WatchSet(isRecording: read.options.blocks),
            earlierRuns: earlierRuns,
            now: now,
            knowsLeader: server.knowsLeader,
            lastContact: server.lastContact(at: now),
            oldestHopRelease: read.oldestHopRelease
        )
    }

    func finish(
        _ read: Read,
        with reply: Reply,
        from agent: Agent,
        _ server: Server,
        for replyTarget: ReplyTarget
    ) {
        count(reply, to: read, from: agent, requestedAt: replyTarget.caller.startedAt)
        recordStaleness(of: server, at: agent, for: replyTarget.caller.id)
        var reply = reply

        // With ACLs, the body also depends on the token, whose permissions can expire.
        let isRestricted = agent.requests.acl.isEnabled || read.options.token.first == Authorizer.denyReadsPrefix
        // Servers of other releases may return a different response at the same index.
        let hasOwnRelease = server.store.release == replyTarget.caller.agent.identity.release
        if read.hasStableBody, !isRestricted, hasOwnRelease {
            reply.version = server.store.appliedIndex
        }

        if isTooOld(read, server) {
            var read = read
            read.options.consistency = .default
            read.options.maxStale = .zero
            return dispatch(.read(read), at: agent, for: replyTarget)
        }

        let caller = replyTarget.caller
        guard !read.omitsIndexHeaders else { return finish(reply, for: replyTarget) }

        var readInfo = readInfo(of: read, from: agent, server, requestedBy: caller)
        if reply.changeStatus == .stateUnread {
            readInfo.knownLeader = false
            readInfo.lastContact = .zero
        }

        guard readInfo.cache != nil else { return finish(reply, readInfo: readInfo, for: replyTarget) }

        let shared = SharedReply(reply, readInfo: readInfo)
        caller.agent.cache.store(shared, to: read, by: caller, at: now)
        finish(.success(shared), for: replyTarget)
    }

    /// Records in the journal how stale the data is that a request reads. A single server's data is never stale.
    func recordStaleness(of server: Server, at agent: Agent, for id: RequestID) {
        guard serverAgents.count > 1 else { return }
        journal.recordRead(id, upTo: server.lastApplied, in: agent.identity.datacenter, now: now)
    }

    /// Returns true if a stale response is older than the client allows, so that the leader must handle the read
    /// (`MaxStaleDuration`).
    private func isTooOld(_ read: Read, _ server: Server) -> Bool {
        guard read.options.consistency == .stale,
            read.showsConsistency,
            read.options.maxStale > .zero
        else {
            return false
        }

        return server.lastContact(at: now) > read.options.maxStale
    }

    func readInfo(of read: Read, from agent: Agent, _ server: Server, requestedBy caller: Caller) -> ReadInfo {
        var readInfo = ReadInfo(
            knownLeader: server.knowsLeader || now < server.replayEnd,
            lastContact: server.lastContact(at: now)
        )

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

    /// Returns the agent's cached reply for a request that no server can handle. Replies that age in the cache are only
    /// used until they expire.
    func cachedReply(to request: ForwardedRequest) -> SharedReply? {
        guard case .read(let read) = request.operation,
            read.usesCache,
            !read.agesInCache,
            !read.options.blocks,
            request.replyTarget.caller.agent === request.agent,
            let known = request.agent.cache.reply(to: read, by: request.replyTarget.caller)
        else {
            return nil
        }

        var readInfo = known.readInfo
        readInfo?.cache = request.agent.cache.touch(read, by: request.replyTarget.caller, at: now)
        return SharedReply(known.reply, readInfo: readInfo)
    }

    // MARK: Writes: the leader prepares them, appends them to the log, and responds once they are applied

    func startWrite(
        _ write: Write,
        on leader: Agent,
        _ server: Server,
        for replyTarget: ReplyTarget
    ) throws(ConsulError) {
        let startedAt = now
        let finished = { [unowned self] in
            if let metric = write.metric {
                leader.metrics.measure(metric, since: startedAt, at: now)
            }
        }

        var view = LeaderView(
            cluster: self,
            agent: leader,
            token: write.token,
            store: server.store,
            now: clock(of: leader),
            random: server.random
        )

        view.fetched = write.fetched
        let prepared: Prepared
        do {
            prepared = try write.prepare(&view)
        } catch {
            finished()
            throw error
        }

        server.random = view.random
        for session in view.renewedSessions {
            server.leadership?.sessions?.restart(session)
            heartbeats.renewed(session.id, through: replyTarget.caller.agent.number)
        }

        switch prepared {
        case .reply(let reply):
            finished()
            finish(reply, for: replyTarget)
        case .fetch(let request):
            fetch(request, for: write, on: leader, server, replyTarget)
        case .perform(let work):
            work(self, leader) { [unowned self] in
                finished()
                finish($0.map { SharedReply($0) }, for: replyTarget)
            }
        case .propose(let command, let render):
            propose(command, on: leader) { [unowned self] outcome in
                finished()
                do throws(ConsulError) {
                    finish(try render(outcome.get()), for: replyTarget)
                } catch {
                    finish(.failure(error), for: replyTarget)
                }
            }
        }
    }
}
