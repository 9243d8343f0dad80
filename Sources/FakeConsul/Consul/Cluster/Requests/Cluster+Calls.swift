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
            case .local(let token, let check):
                start(try check(view(of: caller.agent, as: token)), as: token, from: caller)
            case .work(let token, let run):
                let replyTarget = registerWait(for: ReplyTarget(caller: caller))
                do throws(ConsulError) {
                    let done = endpointCompletion { cluster, result in
                        cluster.finish(result.map { SharedReply($0) }, for: replyTarget)
                    }
                    try run(view(of: caller.agent, as: token), done)
                } catch .tokenLookupPending {
                    requests.ignoreHangUp(of: caller.id)
                    afterTokenLookup(for: caller) { $0.submit(operation, from: caller) }
                } catch {
                    finish(.failure(error), for: replyTarget)
                }
            case .stream(let token, let open):
                let source = try open(view(of: caller.agent, as: token))
                requests.openStream(source, head: response(.empty, from: caller.agent), for: caller)
            case .relay(let token, let prepare):
                switch try prepare(view(of: caller.agent, as: token)) {
                case .reply(let reply): respond(with: reply, to: caller)
                case .pass(let request): requests.relay(request, for: registerWait(for: ReplyTarget(caller: caller)))
                }
            case .hangUp:
                requests.hangUp(caller.id)
            case .withWarning(let warning, let operation):
                caller.keyWarning = warning
                submit(try operation(), from: caller)
            }
        } catch .tokenLookupPending {
            afterTokenLookup(for: caller) { $0.submit(operation, from: caller) }
        } catch {
            respond(with: error, to: caller)
        }

        if requests.open.contains(caller.id), ignoresHangUp(operation, of: caller) {
            requests.ignoreHangUp(of: caller.id)
        }
    }

    private func afterTokenLookup(for caller: Caller, _ retry: @escaping (Cluster) -> Void) {
        requests.beginLocalWait(of: caller)
        afterTokenLookup(at: caller.agent) { cluster in
            cluster.requests.endLocalWait(of: caller)
            if cluster.requests.open.contains(caller.id) {
                retry(cluster)
            }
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
        case .reply, .work, .hangUp, .withWarning, .stream, .relay:
            false
        }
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
            let cached = caller.agent.cache.agedReply(to: read, by: caller, at: now)
        {
            countCached(type, isHit: true, at: caller.agent)
            journal.recordSource(caller.id, upTo: cached.readInfo?.appliedIndex ?? .max, isCached: true)
            return finish(.success(cached), for: replyTarget)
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

    // MARK: Finishing requests

    /// Returns the completion that an endpoint calls when its asynchronous work is done.
    ///
    /// Endpoints call it without the cluster, so it has to capture the cluster. That is safe, because they only call it
    /// from callbacks that the cluster itself runs.
    func endpointCompletion(_ completion: @escaping ClusterCompletion<Reply>) -> Completion<Reply> {
        { [unowned self] result in completion(self, result) }
    }

    /// Registers a caller that waits for another agent. The returned target ignores the outcome if the caller no longer
    /// waits.
    func registerWait(for replyTarget: ReplyTarget) -> ReplyTarget {
        let caller = replyTarget.caller
        requests.await(caller.id, at: caller.agent.number)
        var target = replyTarget
        target.completion = { cluster, outcome in
            guard cluster.requests.endWait(of: caller.id) else { return }
            // A server may still hold the caller's parked query, for example after a timeout.
            cluster.parked.cancel(caller.id)
            cluster.finish(outcome, for: replyTarget)
        }

        return target
    }

    /// Delivers the outcome of a request to the client or agent that sent it. A failed read may instead be retried, or
    /// fall back to a stale read.
    func finish(_ outcome: RequestOutcome, for replyTarget: ReplyTarget) {
        if let completion = replyTarget.completion {
            return completion(self, outcome)
        }

        let caller = replyTarget.caller
        if case .failure = outcome, retryOverGRPC(replyTarget) {
            return
        }

        if case .failure(let error) = outcome, error.isNoLeader, let fallback = replyTarget.fallback {
            var fallbackTarget = replyTarget
            fallbackTarget.fallback = nil
            return dispatch(fallback, at: caller.agent, for: fallbackTarget)
        }

        switch outcome {
        case .success(let reply):
            measure(caller)
            journal.recordMissingPermission(reply.reply.missingPermission, of: caller.id)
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
            return completion(self, .success(SharedReply(reply, readInfo: readInfo)))
        }
        respond(with: reply, readInfo: readInfo, to: replyTarget.caller)
    }

    // MARK: Responding to clients

    func respond(with reply: Reply, readInfo: ReadInfo? = nil, to caller: Caller) {
        measure(caller)
        journal.recordMissingPermission(reply.missingPermission, of: caller.id)
        respond(with: render(reply, readInfo: readInfo, for: caller), to: caller)
    }

    /// Returns an agent's response, with the headers that all API responses have.
    func response(
        _ reply: Reply,
        readInfo: ReadInfo? = nil,
        format: ResponseFormat = ResponseFormat(),
        from agent: Agent
    ) -> Response {
        let date = agent.faults.isClockSkewed ? clock(of: agent) : nil
        return QueryMetadata.response(reply, readInfo: readInfo, format: format, agent: agent, date: date)
    }

    private func render(_ reply: Reply, readInfo: ReadInfo?, for caller: Caller) -> Response {
        let reply = caller.agent.bodies.rendered(reply, for: caller, after: lastBody)
        var response = response(reply, readInfo: readInfo, format: caller.format, from: caller.agent)
        response.body = lastBody.share(response.body)
        return response
    }

    func respond(with error: ConsulError, readInfo: ReadInfo? = nil, to caller: Caller) {
        logRequestError(error, caller)
        journal.recordMissingPermission(error.missingPermission, of: caller.id)
        measure(caller, isError: true)
        let reply = Reply(error.status, body: .text(error.message))
        respond(with: response(reply, readInfo: readInfo, format: caller.format, from: caller.agent), to: caller)
    }

    /// Sends a handler's response. Go doesn't interrupt a handler that exceeds the write timeout, but its response is
    /// lost.
    private func respond(with response: Response, to caller: Caller) {
        if let limit = caller.agent.requests.writeTimeout, now - caller.startedAt >= limit {
            return requests.hangUp(caller.id)
        }

        var response = response
        if let warning = caller.keyWarning {
            response.headers.add(.consulKVWarning, warning)
        }
        if caller.closesConnection {
            response.headers[.connection] = "close"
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

    /// Completes a relayed request. The response is nil if the server was unreachable. Does nothing if the client is no
    /// longer waiting.
    func relayed(_ id: RequestID, _ response: Response?) {
        guard let replyTarget = requests.endRelay(of: id) else { return }
        guard let response else { return finish(Reply(.badGateway), for: replyTarget) }
        var reply = Reply(response.status, body: .bytes(response.body, contentType: nil))
        reply.headers = response.headers.forwardable
        if response.headers[.contentLength] != nil {
            reply.headers.add(.contentLength, String(response.body.count))
        }
        finish(reply, for: replyTarget)
    }

    /// Handles a client's request to an agent with a gray failure.
    ///
    /// - Parameter completion: handles the request, once the agent has stalled it for long enough.
    func received(_ id: RequestID, at agent: Agent, _ gray: Fault.Gray, completion: @escaping () -> Void) {
        switch gray {
        case .error(let text):
            let reply = Reply(.internalServerError, body: .text(text))
            respond(with: response(reply, from: agent), to: id, from: agent)
        case .stall(let time):
            requests.await(id, at: agent.number)
            requests.stall(id)
            guard let time else { return }
            runAfter(time, at: agent) { cluster in
                cluster.requests.resume(id)
                if cluster.requests.endWait(of: id) {
                    completion()
                }
            }
        }
    }
}

/// Reads of the local state of the agent that received the request.
extension Cluster {
    func view(of agent: Agent, as token: String) -> AgentView {
        AgentView(agent: agent, cluster: self, token: token, now: now)
    }

    private func read(
        as token: String,
        _ maxWait: Duration?,
        from caller: Caller,
        _ run: @escaping (inout AgentView) throws(ConsulError) -> Reply
    ) throws(ConsulError) {
        var view = view(of: caller.agent, as: token)
        let reply = try run(&view)
        guard let maxWait, reply.changeStatus == .unchanged else { return respond(with: reply, to: caller) }

        parked.park(run, in: view, for: caller, wait: maxWait)
    }

    /// Runs a request for an agent's services and checks. Consul locks them while it syncs them to the catalog, so the
    /// request may have to wait. During an outage, that takes seconds.
    private func start(_ read: @escaping LocalRead, as token: String, from caller: Caller) {
        let hasWaited = caller.agent.local.isSyncing
        wait(for: .readLock, of: caller) { $0.run(read, as: token, from: caller, amongReaders: hasWaited) }
    }

    /// - Parameter amongReaders: true if other requests hold the read lock too, so that a change has to queue.
    private func run(_ read: @escaping LocalRead, as token: String, from caller: Caller, amongReaders: Bool) {
        guard requests.open.contains(caller.id) else { return }
        do throws(ConsulError) {
            switch try read(view(of: caller.agent, as: token)) {
            case .perform(let operation): submit(operation, from: caller)
            case .change(let change) where amongReaders: enqueue(caller, for: .change) { change($0, caller) }
            case .change(let change): wait(for: .change, of: caller) { change($0, caller) }
            }
        } catch .tokenLookupPending {
            afterTokenLookup(for: caller) { $0.run(read, as: token, from: caller, amongReaders: false) }
        } catch {
            respond(with: error, to: caller)
        }
    }

    /// Runs work as soon as an agent's state meets a condition.
    func wait(for condition: LocalWaits.Condition, at agent: Agent, then work: @escaping LocalWaits.Work) {
        condition.isMet(by: agent.local) ? work(self) : agent.localWaits.add(work, for: condition)
    }

    /// Like `wait(for:at:then:)`, for a request. The work runs even if the request has been cancelled by then.
    func wait(for condition: LocalWaits.Condition, of caller: Caller, then work: @escaping LocalWaits.Work) {
        condition.isMet(by: caller.agent.local) ? work(self) : enqueue(caller, for: condition, work)
    }

    private func enqueue(_ caller: Caller, for condition: LocalWaits.Condition, _ work: @escaping LocalWaits.Work) {
        requests.beginLocalWait(of: caller)
        journal.recordParked(caller.id, now: caller.startedAt)
        let resume: LocalWaits.Work = { cluster in
            cluster.requests.endLocalWait(of: caller)
            cluster.journal.recordWake(caller.id, .none, now: cluster.now)
            work(cluster)
        }
        caller.agent.localWaits.add(resume, for: condition)
    }
}
