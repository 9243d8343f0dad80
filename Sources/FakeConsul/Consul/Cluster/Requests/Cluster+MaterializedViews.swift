// SPDX-License-Identifier: MIT

/// Serves health queries from the agent's materialized views (`consul agent/submatview`, `agent/rpcclient/health`).
/// Such a query never reaches a server: it waits at the agent until the view changes or its subscription fails.
extension Cluster: StreamNetworkDelegate {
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

        let wait = agent.configuration.queries.waitTime(read.options.maxWait)
        parked.park(read, on: view, for: caller, wait: wait)
    }

    /// Responds with the current content of a view.
    ///
    /// - Parameter isHit: true if the request did not have to wait for the view.
    func respond(from view: MaterializedView, to read: Read, _ caller: Caller, isHit: Bool) {
        view.lastUsed = now
        if let origin = view.latest?.origin {
            journal.recordSource(caller.id, upTo: origin.appliedIndex, isCached: true)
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

        respond(with: view.reply(for: caller, after: lastBody), readInfo: readInfo, to: caller)
    }

    /// Closes the streams of an agent that is shutting down. Its subscribers and its own clients get errors.
    func endStreaming(of agent: Agent) {
        for view in agent.views.all {
            parked.finishQueries(of: view, .error, error: .subscriberShuttingDown)
            remove(view, at: agent)
        }

        if agent.identity.isServer {
            streams.failStreams(to: agent, with: .publisherShuttingDown)
        }
    }

    // MARK: Updates

    func received(_ event: Subscription.Event, for view: MaterializedView, at agent: Agent) {
        switch event {
        case .success(let update): apply(update, to: view)
        case .failure(let error): subscriptionFailed(of: view, at: agent, with: error)
        }
    }

    private func apply(_ update: Subscription.Update, to view: MaterializedView) {
        let wake: JournalWakeReason = view.latest == nil ? .index : .key
        view.latest = update
        view.failures = 0
        parked.finishQueries(of: view, wake) { view.index > $0 }
    }

    /// Passes an error to the queries that are waiting, and subscribes again. The view keeps its content, so later
    /// queries get that, or wait for the next error.
    private func subscriptionFailed(of view: MaterializedView, at agent: Agent, with error: ConsulError) {
        logFailedSubscription(of: view, error, at: agent)

        if error == .streamReset {
            view.latest = nil
        } else {
            parked.finishQueries(of: view, .error, error: error)
        }

        view.failures += 1
        runAfter(view.retryDelay(using: &random.streams), at: agent) { cluster in
            // The view may have been removed in the meantime.
            guard view.expiry != nil else { return }
            cluster.streams.subscribe(view, at: agent)
        }
    }

    // MARK: Adding and removing views

    private func addView(
        _ key: MaterializedView.Key,
        of read: Read,
        at agent: Agent
    ) -> MaterializedView {
        while agent.views.isOverLimit,
            let unused = agent.views.leastRecentlyUsed(where: { !parked.hasQueries(for: $0) })
        {
            remove(unused, at: agent)
        }

        let view = MaterializedView(key: key, read: read, at: now)
        agent.views.insert(view)
        scheduleExpiry(of: view, at: agent)
        streams.subscribe(view, at: agent)
        return view
    }

    private func scheduleExpiry(of view: MaterializedView, at agent: Agent) {
        let delay = view.lastUsed + MaterializedView.idleTimeout - now
        view.expiry = machines.runAfter(delay, at: agent) { cluster in
            if cluster.parked.hasQueries(for: view) {
                view.lastUsed = cluster.now
            }
            if cluster.now - view.lastUsed < MaterializedView.idleTimeout {
                return cluster.scheduleExpiry(of: view, at: agent)
            }

            cluster.remove(view, at: agent)
        }
    }

    private func remove(_ view: MaterializedView, at agent: Agent) {
        if let expiry = view.expiry.take() {
            machines.cancel(expiry)
        }
        if let subscription = view.subscription.take() {
            streams.cancel(subscription)
        }

        agent.views.remove(view)
    }
}
