// SPDX-License-Identifier: MIT

/// Serves health queries from the agent's materialized views (`consul agent/submatview`, `agent/rpcclient/health`).
/// Such a query never reaches a server: it waits at the agent until the view changes or its subscription fails.
extension Cluster {
    /// Responds from the view if that is newer than the query's index, and parks the query otherwise.
    func readFromView(_ read: Read, _ streaming: Read.Streaming, for caller: Caller) {
        let agent = caller.agent
        if agent.isTerminating {
            return respond(with: .subscriberShuttingDown, to: caller)
        }

        let key = MaterializedView.Key(
            datacenter: read.options.datacenter,
            token: read.options.token,
            parameters: streaming.parameters
        )

        let existing = agent.views[key]
        if existing == nil {
            do {
                try streaming.validate()
            } catch {
                return respond(with: error, to: caller)
            }
        }

        let view = existing ?? addView(key, of: read, at: agent)
        view.lastUsed = now

        if view.index > read.options.minIndex {
            return respond(from: view, to: read, caller, isHit: existing != nil)
        }

        let dedupKey = ParkedQuery.DedupKey(
            agent: agent.number,
            server: -1,
            target: caller.target,
            token: read.options.token,
            format: caller.format,
            minIndex: read.options.minIndex
        )

        let query = parked.query(matching: dedupKey, .view(view, read), watching: [])
        if query.waiters.isEmpty {
            view.queries.removeAll { parked[$0] == nil }
            view.queries.append(query.id)
        }

        let wait = agent.configuration.queries.waitTime(read.options.maxWait)
        join(query, replyTarget: ReplyTarget(caller: caller), wait: wait)
    }

    /// Responds with the current content of a view.
    ///
    /// - Parameter isHit: true if the request did not have to wait for the view.
    func respond(from view: MaterializedView, to read: Read, _ caller: Caller, isHit: Bool = false) {
        view.lastUsed = now
        if serverAgents.count > 1, let origin = view.latest?.origin {
            journal.recordRead(caller.id, upTo: origin.appliedIndex, in: read.options.datacenter, now: now)
        }

        var readInfo = ReadInfo(
            knownLeader: false,
            consistency: read.shownConsistency,
            backend: "streaming"
        )

        if read.options.useCache {
            readInfo.cache = ReadInfo.CacheInfo(isHit: isHit, age: .zero)
        }

        respond(with: view.reply(for: caller, after: &requests.lastBody), readInfo: readInfo, to: caller)
    }

    /// Returns true if a query waits for the view.
    func hasQueries(_ view: MaterializedView) -> Bool {
        view.queries.contains { parked[$0] != nil }
    }

    /// Finishes the queries that wait for an agent's views, as if they had timed out.
    func abandonViewQueries(of agent: Agent) {
        for view in agent.views.all {
            finishQueries(of: view, .abandoned) { _ in true }
        }
    }

    /// Closes the streams of an agent that is shutting down. Its subscribers and its own clients get errors.
    func endStreaming(of agent: Agent) {
        for view in agent.views.all {
            finishQueries(of: view, .error, error: .subscriberShuttingDown) { _ in true }
            remove(view, at: agent)
        }

        if agent.identity.isServer {
            failStreams(to: agent, with: .publisherShuttingDown)
        }
    }

    // MARK: Updates

    private func subscribe(_ view: MaterializedView, at agent: Agent) {
        guard view.expiry != nil else { return }

        let subscription = Subscription(at: agent, to: view.read, in: agent.identity.datacenter) {
            [unowned self, unowned agent, weak view] event in
            guard let view else { return }
            switch event {
            case .success(let update): apply(update, to: view)
            case .failure(let error): subscriptionFailed(of: view, at: agent, with: error)
            }
        }

        subscription.view = view
        view.subscription = subscription
        attempt(subscription)
    }

    private func apply(_ update: Subscription.Update, to view: MaterializedView) {
        let wake: JournalWakeReason = view.latest == nil ? .index : .key
        view.latest = update
        view.failures = 0
        finishQueries(of: view, wake) { view.index > $0.minIndex }
    }

    /// Passes an error to the queries that are waiting, and subscribes again. The view keeps its content, so later
    /// queries get that, or wait for the next error.
    private func subscriptionFailed(of view: MaterializedView, at agent: Agent, with error: ConsulError) {
        let values: KeyValuePairs = ["err": error.message, "failure_count": String(view.failures + 1)]
        log(.error, AgentLog.Line("agent.rpcclient.health", "subscribe call failed", values), of: agent)

        if error == .streamReset {
            view.latest = nil
        } else {
            finishQueries(of: view, .error, error: error) { _ in true }
        }

        view.failures += 1
        runAfter(view.retryDelay(using: &random.streams), at: agent) { [unowned self] in
            subscribe(view, at: agent)
        }
    }

    private func finishQueries(
        of view: MaterializedView,
        _ wake: JournalWakeReason,
        error: ConsulError? = nil,
        where matches: (ParkedQuery) -> Bool
    ) {
        for id in view.queries {
            guard let query = parked[id],
                case .view(_, let read) = query.source,
                matches(query)
            else {
                continue
            }

            view.lastUsed = now
            parked.remove(query)

            for member in query.waiters {
                let caller = member.replyTarget.caller
                journal.recordWake(caller.id, wake, now: now)
                machines.cancel(member.deadline)

                if let error {
                    respond(with: error, to: caller)
                } else {
                    respond(from: view, to: read, caller)
                }
            }
        }
    }

    // MARK: Adding and removing views

    private func addView(
        _ key: MaterializedView.Key,
        of read: Read,
        at agent: Agent
    ) -> MaterializedView {
        while agent.views.isOverLimit,
            let unused = agent.views.leastRecentlyUsed(where: { !hasQueries($0) })
        {
            remove(unused, at: agent)
        }

        let view = MaterializedView(key: key, read: read, at: now)
        agent.views.insert(view)
        scheduleExpiry(of: view, at: agent)
        subscribe(view, at: agent)
        return view
    }

    private func scheduleExpiry(of view: MaterializedView, at agent: Agent) {
        let delay = view.lastUsed + MaterializedView.idleTimeout - now
        view.expiry = machines.runAfter(delay, at: agent) { [unowned self] in
            if hasQueries(view) {
                view.lastUsed = now
            }
            if now - view.lastUsed < MaterializedView.idleTimeout {
                return scheduleExpiry(of: view, at: agent)
            }

            remove(view, at: agent)
        }
    }

    private func remove(_ view: MaterializedView, at agent: Agent) {
        if let expiry = view.expiry.take() {
            machines.cancel(expiry)
        }
        if let subscription = view.subscription.take() {
            cancel(subscription)
        }

        agent.views.remove(view)
    }
}
