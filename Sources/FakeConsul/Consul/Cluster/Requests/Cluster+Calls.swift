// SPDX-License-Identifier: MIT

/// The lifecycle of a request: starting its operation, finishing it, and responding to the client.
extension Cluster {
    /// Starts an operation. The response is emitted as an effect, immediately or later.
    func submit(_ operation: Operation, from caller: Caller) {
        do throws(ConsulError) {
            switch operation {
            case .reply(let reply):
                respond(with: reply, to: caller)
            case .read(let read):
                submit(read, from: caller)
            case .write(let write):
                dispatch(
                    operation,
                    at: caller.agent,
                    for: ReplyTarget(caller: caller, mapError: write.mapError)
                )
            case .agent(let token, let maxWait, let run):
                try read(as: token, maxWait, from: caller, run)
            case .local(let token, let isRead, let check):
                try start(check(view(of: caller, as: token)), isRead: isRead, as: token, from: caller)
            case .work(let token, let run):
                let replyTarget = awaited(ReplyTarget(caller: caller))
                do {
                    try run(view(of: caller, as: token)) { [unowned self] in
                        finish($0.map { SharedReply($0) }, for: replyTarget)
                    }
                } catch {
                    finish(.failure(error), for: replyTarget)
                }
            case .stream(let token, let open):
                openStream(try open(view(of: caller, as: token)), from: caller)
            case .relay(let token, let prepare):
                relay(try prepare(view(of: caller, as: token)), from: caller)
            case .hangUp:
                hangUp(caller)
            case .warned(let warning, let operation):
                caller.keyWarning = warning
                submit(try operation(), from: caller)
            }
        } catch {
            respond(with: error, to: caller)
        }

        if requests.open.contains(caller.id), ignoresHangUp(operation, of: caller) {
            requests.ignoreHangUp(of: caller.id)
        }
    }

    /// Returns true if Consul's handler does not notice that its client has disconnected. Only the agent's caches,
    /// streams and gRPC calls observe the request's context. RPCs and waits for the agent's local state don't.
    private func ignoresHangUp(_ operation: Operation, of caller: Caller) -> Bool {
        switch operation {
        case .read(let read):
            !read.isStreamed && !read.usesCache && read.transport == .rpc && !caller.usesMeshCache
        case .write(let write):
            write.transport == .rpc
        case .agent, .local:
            !caller.usesMeshCache
        case .reply, .work, .hangUp, .warned, .stream, .relay:
            false
        }
    }

    /// Returns true if a waiting request keeps running after its client has disconnected, until it has a response.
    func outlivesClient(_ id: RequestID) -> Bool {
        requests.ignoresHangUp(of: id) && (requests.isAwaiting(id) || parked.query(of: id) != nil)
    }

    /// The number of blocking queries whose clients are still waiting.
    var blockedClientCount: Int {
        parked.waiterCount - requests.abandoned.count { parked.query(of: $0) != nil }
    }

    private func submit(_ read: consuming Read, from caller: Caller) {
        if let change = read.since, let error = unknownMethodError(ofMethod: change, in: read.options.datacenter) {
            return respond(with: error, to: caller)
        }
        if let streaming = read.streaming {
            return readFromView(copy read, streaming, for: caller)
        }

        var replyTarget = ReplyTarget(
            caller: caller,
            addsMetadataToErrors: read.addsMetadataToErrors,
            mapError: read.mapError
        )

        if read.transport == .grpc {
            replyTarget.grpcRead = (.read(copy read), tries: 1)
        }
        if read.fallsBackToStale && read.options.consistency != .stale {
            replyTarget.fallback = .read(read.stale)
        }

        if let type = read.cacheType,
            let known = caller.agent.cache.agedReply(to: read, by: caller, at: now)
        {
            countCached(type, isHit: true, at: caller.agent)
            return finish(.success(known), for: replyTarget)
        }

        dispatch(.read(read), at: caller.agent, for: replyTarget)
    }

    /// Returns the error of a server that lacks a gRPC method. An agent's gRPC connection can go to any server, even if
    /// the agent is the leader, so the simulation assumes the server with the oldest release.
    private func unknownMethodError(ofMethod change: Change, in datacenter: String) -> ConsulError? {
        let servers = serverAgents.filter {
            $0.identity.datacenter == datacenter && links[$0.machine] != .dead
        }
        guard let oldest = servers.compactMap({ $0.server?.store.release }).min(),
            !oldest.has(change)
        else {
            return nil
        }

        let method = oldest.has(.exportedServices) ? "method GetImportedServices for " : ""
        return .internal("unknown \(method)service hashicorp.consul.internal.configentry.ConfigEntryService")
    }

    func accepted(_ id: RequestID, at agent: Agent) {
        requests.accept(id)
        record(.receivedRequest(agent: agent.number))
    }

    /// Cancels the request of a client that has closed or half-closed its connection.
    ///
    /// - Returns: true if the request still gets a response, because its write is already in the log or its agent is
    ///   frozen. It then stays open. The client may have closed only its own half of the connection.
    func clientHungUp(_ id: RequestID) -> Bool {
        if requests.open.contains(id), !requests.isAwaiting(id), parked.query(of: id) == nil {
            return true
        }

        let wasWaiting = requests.forget(id)
        if leaveParked(id) {
            return false
        }

        for number in requests.streamingAgents where agents[number].streams.contains(where: { $0.id == id }) {
            agents[number].streams.removeAll { $0.id == id }
            return false
        }

        return !wasWaiting
    }

    /// Removes a caller from its parked query. Returns false if the caller has no parked query.
    @discardableResult
    func leaveParked(_ id: RequestID) -> Bool {
        guard let query = parked.query(of: id) else { return false }
        cancelDeadline(of: id, in: query)
        parked.leave(query, waiter: id)
        return true
    }

    // MARK: Finishing requests

    /// Registers a caller that waits for another agent. The returned target ignores the outcome if the caller no longer
    /// waits.
    func awaited(_ replyTarget: ReplyTarget) -> ReplyTarget {
        let caller = replyTarget.caller
        requests.await(caller.id, at: caller.agent.number)
        var awaited = replyTarget
        awaited.completion = { [unowned self] outcome in
            guard requests.arrived(caller.id) else { return }
            // A server may still hold the caller's parked query, for example after a timeout.
            leaveParked(caller.id)
            finish(outcome, for: replyTarget)
        }

        return awaited
    }

    /// Delivers the outcome of a request to the client or agent that sent it. A failed read may instead be retried, or
    /// fall back to a stale read.
    func finish(_ outcome: RequestOutcome, for replyTarget: ReplyTarget) {
        if let completion = replyTarget.completion {
            return completion(outcome)
        }

        let caller = replyTarget.caller
        if case .failure = outcome, retryOverGRPC(replyTarget) {
            return
        }

        if case .failure(let error) = outcome, error.isNoLeader, let fallback = replyTarget.fallback {
            var last = replyTarget
            last.fallback = nil
            return dispatch(fallback, at: caller.agent, for: last)
        }

        switch outcome {
        case .success(let reply):
            measure(caller)
            respond(with: reply.response(to: caller, render: render), to: caller)
        case .failure(let error):
            let error = replyTarget.mapError?(error) ?? error
            respond(
                with: error,
                readInfo: replyTarget.addsMetadataToErrors ? ReadInfo(knownLeader: false) : nil,
                to: caller
            )
        }
    }

    func finish(_ reply: Reply, readInfo: ReadInfo? = nil, for replyTarget: ReplyTarget) {
        if let completion = replyTarget.completion {
            return completion(.success(SharedReply(reply, readInfo: readInfo)))
        }
        respond(with: reply, readInfo: readInfo, to: replyTarget.caller)
    }

    // MARK: Responding to clients

    func respond(with reply: Reply, readInfo: ReadInfo? = nil, to caller: Caller) {
        measure(caller)
        respond(with: render(reply, readInfo: readInfo, for: caller), to: caller)
    }

    private func render(_ reply: Reply, readInfo: ReadInfo?, for caller: Caller) -> Response {
        let reply = caller.agent.bodies.rendered(reply, for: caller, after: &requests.lastBody)
        var response = QueryMetadata.response(reply, readInfo: readInfo, format: caller.format, agent: caller.agent)
        response.body = requests.lastBody.share(response.body)
        return response
    }

    func respond(with error: ConsulError, readInfo: ReadInfo? = nil, to caller: Caller) {
        logRequestError(error, caller)
        measure(caller, isError: true)
        respond(
            with: QueryMetadata.errorResponse(error, readInfo: readInfo, format: caller.format, agent: caller.agent),
            to: caller
        )
    }

    /// Sends a handler's response. Go doesn't interrupt a handler that exceeds the write timeout, but its response is
    /// lost.
    private func respond(with response: Response, to caller: Caller) {
        if let limit = caller.agent.requests.writeTimeout, now - caller.startedAt >= limit {
            return hangUp(caller)
        }

        var response = response
        if let warning = caller.keyWarning {
            response.headers.add(.consulKVWarning, warning)
        }

        if response.body.isEmpty,
            response.status == .ok,
            response.headers[.contentType] == nil,
            let type = caller.emptyBodyContentType
        {
            response.headers.add(.contentType, type)
        }

        respond(with: response, to: caller.id, from: caller.agent)
    }

    func respond(with response: Response, to id: RequestID, from agent: Agent) {
        requests.close(id)
        record(.responded(agent: agent.number, status: response.status.code))
        effects.append(.respond(id, response))
    }

    /// Closes a client's connection normally, but without a response, or without the rest of it.
    private func hangUp(_ caller: Caller) {
        requests.close(caller.id)
        effects.append(.hangUp(caller.id, .emptyReply, Response()))
    }

    /// Notifies the shell that a client's request gets no response, because the agent's process has exited.
    func drop(_ id: RequestID) {
        requests.resume(id)
        if requests.close(id) {
            effects.append(.drop(id))
        }
    }

    func openStream(_ source: StreamSource, from caller: Caller) {
        caller.agent.streams.append(ResponseStream(source: source, id: caller.id))
        requests.streamingAgents.insert(caller.agent.number)
        requests.close(caller.id)
        effects.append(.begin(caller.id, QueryMetadata.streamHead(agent: caller.agent)))

        if case .metrics(let read) = source {
            scheduleMetrics(of: caller.agent, for: caller.id, read)
        }

        let agent = caller.agent
        guard let limit = agent.requests.writeTimeout else { return }

        machines.runAfter(limit, at: agent) { [unowned self] in
            guard let index = agent.streams.firstIndex(where: { $0.id == caller.id }) else { return }
            agent.streams.remove(at: index)
            hangUp(caller)
        }
    }

    /// Schedules the metrics of the next interval for a client that streams them.
    private func scheduleMetrics(of agent: Agent, for id: RequestID, _ read: @escaping (Cluster, Agent) -> [UInt8]?) {
        let length = Metrics.interval.nanoseconds
        let next = Instant(nanoseconds: (now.nanoseconds / length + 1) * length)
        machines.schedule(at: next) { [unowned self] in
            guard agent.streams.contains(where: { $0.id == id }) else { return }
            guard let chunk = read(self, agent) else {
                agent.streams.removeAll { $0.id == id }
                return effects.append(.end(id))
            }

            effects.append(.send(id, chunk))
            scheduleMetrics(of: agent, for: id, read)
        }
    }

    func relay(_ step: RelayStep, from caller: Caller) {
        switch step {
        case .reply(let reply):
            respond(with: reply, to: caller)
        case .pass(let request):
            requests.relay(awaited(ReplyTarget(caller: caller)))
            effects.append(.relay(caller.id, request))
        }
    }

    /// Completes a relayed request. The response is nil if the server was unreachable. Does nothing if the client is no
    /// longer waiting.
    func relayed(_ id: RequestID, _ response: Response?) {
        guard let replyTarget = requests.relayed(id) else { return }
        guard let response else { return finish(Reply(.badGateway), for: replyTarget) }
        var reply = Reply(response.status, body: .bytes(response.body, contentType: nil))
        reply.headers = response.headers.forwardable
        finish(reply, for: replyTarget)
    }

    /// Handles a client's request to an agent with a gray failure.
    ///
    /// - Parameter proceed: handles the request, once the agent has stalled it for long enough.
    func received(_ id: RequestID, at agent: Agent, _ gray: Fault.Gray, completion: @escaping () -> Void) {
        switch gray {
        case .error(let text):
            let reply = Reply(.internalServerError, body: .text(text))
            respond(
                with: QueryMetadata.response(reply, readInfo: nil, format: ResponseFormat(), agent: agent),
                to: id,
                from: agent
            )
        case .stall(let time):
            requests.await(id, at: agent.number)
            requests.stall(id)
            guard let time else { return }
            runAfter(time, at: agent) { [unowned self] in
                requests.resume(id)
                if requests.arrived(id) {
                    completion()
                }
            }
        }
    }
}

/// Reads of the local state of the agent that received the request.
extension Cluster {
    func view(of caller: Caller, as token: String) -> AgentView {
        AgentView(agent: caller.agent, cluster: self, token: token, now: now)
    }

    private func read(
        as token: String,
        _ maxWait: Duration?,
        from caller: Caller,
        _ run: @escaping (inout AgentView) throws(ConsulError) -> Reply
    ) throws(ConsulError) {
        var view = view(of: caller, as: token)
        let reply = try run(&view)
        guard let maxWait, reply.changeStatus == .unchanged else { return respond(with: reply, to: caller) }

        let dedupKey = ParkedQuery.DedupKey(
            agent: caller.agent.number,
            server: -1,
            target: caller.target,
            token: token,
            format: caller.format,
            minIndex: 0
        )

        let query = parked.query(matching: dedupKey, .agent(as: token, run), watching: view.watch.keys)
        join(query, replyTarget: ReplyTarget(caller: caller), wait: maxWait)
    }

    // Runs work on an agent's services and checks. Consul locks them while it syncs them to the catalog, so all
    // requests for them have to wait. During an outage, that takes seconds.

    func start(
        _ work: @escaping LocalWork,
        isRead: Bool,
        as token: String,
        from caller: Caller
    ) throws(ConsulError) {
        try wait(
            caller,
            for: isRead ? .readLock(endedSyncs: caller.agent.local.syncs.endedCount) : .writeLock
        ) { [unowned self] () throws(ConsulError) in
            let (reply, sync) = try work(view(of: caller, as: token))
            guard let sync else { return respond(with: reply, to: caller) }
            try wait(caller, for: .sync(ticket: sync)) { [unowned self] in
                respond(with: reply, to: caller)
            }
        }
    }

    private func wait(
        _ caller: Caller,
        for condition: LocalWaits.Condition,
        then completion: @escaping () throws(ConsulError) -> Void
    ) throws(ConsulError) {
        let wait = LocalWaits.Wait(caller, for: condition, then: completion)
        if wait.isSatisfied {
            return try completion()
        }

        requests.await(caller.id, at: caller.agent.number)
        requests.localWaits.add(wait)
        journal.recordParked(caller.id, now: caller.startedAt)
    }

    /// Resumes the requests whose wait has ended.
    func continueLocalWork() {
        while let wait = requests.localWaits.takeNext() {
            _ = requests.arrived(wait.caller.id)
            journal.recordWake(wait.caller.id, .key, now: now)

            do {
                try wait.completion()
            } catch {
                respond(with: error, to: wait.caller)
            }
        }
    }
}
