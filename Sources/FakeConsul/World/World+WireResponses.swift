// SPDX-License-Identifier: MIT

extension World {
    func applyWireRules(_ effects: [Effect]) -> [Effect] {
        var out: [Effect] = []
        for effect in effects {
            if case .respond(let id, let response) = effect, let interception = wire.interceptions[id] {
                handleInterceptedResponse(response, to: interception, id)
                out += cluster.effects.takeAll()
            } else {
                switch effect {
                case .drop(let id), .hangUp(let id, _, _): removeInterception(id)
                case .refuseConnections(let agent), .closePort(let agent): out += hangUps(at: agent)
                default: break
                }
                out.append(effect)
            }
        }

        return out
    }

    /// Ends the requests that rules hold back at an agent, because its connections are being reset.
    private func hangUps(at agent: Int) -> [Effect] {
        let held = wire.interceptions.filter { _, interception in
            interception.agent == agent && interception.phase != .dispatched
        }
        return held.keys.sorted(by: { ($0.slot, $0.serial) < ($1.slot, $1.serial) }).map { id in
            removeInterception(id)
            return .hangUp(id, .reset, Response())
        }
    }

    func removeInterception(_ id: RequestID) {
        guard let interception = wire.interceptions.removeValue(forKey: id) else { return }

        if let timer = interception.timer {
            cluster.machines.cancel(timer)
        }
        if case .held(let serial) = interception.phase {
            cluster.faults.rules.countHeld(-1, by: serial)
        }
    }

    /// Handles Consul's response to a request that matched a rule.
    private func handleInterceptedResponse(_ response: Response, to interception: WireInterception, _ id: RequestID) {
        // A hanging request is executed, but gets no response.
        guard interception.phase == .dispatched else { return }
        wire.interceptions[id] = nil
        for match in interception.matches {
            if let key = match.cacheKey {
                cluster.faults.rules.cache(response, as: key, serial: match.serial)
            }
        }
        respond(with: interception.substitute ?? response, to: interception, id)
    }

    func respond(with response: Response, to interception: WireInterception, _ id: RequestID) {
        var interception = interception
        var rewritten = response
        if let timer = interception.timer {
            cluster.machines.cancel(timer)
        }

        WireRewrite.apply(interception.plan.rewrites, to: &rewritten, for: interception.request)
        if interception.isVisible(in: rewritten, insteadOf: response) {
            recordSymptom(of: interception)
        }

        let response = rewritten
        let delay = interception.plan.delays.reduce(Duration.zero) { $0 + $1.sample(from: &wireRandom) }
        guard delay > .zero else { return deliver(response, of: interception, id) }

        if interception.matches.allSatisfy({ $0.plan.isLatency || $0.plan.delays.isEmpty }) {
            cluster.requests.expectArrival(at: cluster.now + delay)
        }

        interception.phase = .responding
        interception.timer = cluster.schedule(after: delay, owner: self) { [interception] world in
            world.deliver(response, of: interception, id)
        }
        wire.interceptions[id] = interception
    }

    private func deliver(_ response: Response, of interception: WireInterception, _ id: RequestID) {
        wire.interceptions[id] = nil
        switch interception.plan.deliveryMode {
        case .complete:
            guard let (bytes, every) = interception.plan.drip, !response.body.isEmpty else {
                return cluster.effects.append(.respond(id, response))
            }
            var head = response
            if response.hasKnownLength {
                head.headers[.contentLength] = String(response.body.count)
            } else {
                head.headers[.transferEncoding] = "chunked"
            }
            head.body = []
            cluster.effects.append(.begin(id, head))
            continueDrip(response, of: interception, id, from: 0, bytes: bytes, every: every)
        case .wrongLength(let by):
            var response = response
            response.headers[.contentLength] = String(max(0, response.body.count + by))
            cluster.effects.append(.hangUp(id, .respondAndClose, response))
        case .reset(let bytes?) where !response.body.isEmpty:
            // A client would not notice a reset after the whole response.
            cluster.effects.append(.hangUp(id, .resetWithin(afterBytes: min(bytes, response.body.count - 1)), response))
        case .reset:
            cluster.effects.append(.hangUp(id, .reset, response))
        case .emptyReply:
            cluster.effects.append(.hangUp(id, .emptyReply, response))
        case .garbage(let count):
            var bytes = wireRandom.bytes(count)
            // Set the high bit, so that no client mistakes the byte for the H of HTTP.
            bytes[0] |= 0x80
            cluster.effects.append(.hangUp(id, .garbage(bytes), response))
        }
    }

    private func continueDrip(
        _ response: Response,
        of interception: WireInterception,
        _ id: RequestID,
        from start: Int,
        bytes: Int,
        every: Duration
    ) {
        let end = min(response.body.count, start + bytes)
        cluster.effects.append(.send(id, Array(response.body[start..<end])))
        guard end < response.body.count else {
            wire.interceptions[id] = nil
            cluster.effects.append(.end(id))
            return
        }

        var interception = interception
        interception.phase = .responding
        interception.timer = cluster.schedule(after: every, owner: self) { [interception] world in
            world.continueDrip(response, of: interception, id, from: end, bytes: bytes, every: every)
        }
        wire.interceptions[id] = interception
    }

    func response(_ substitute: WireResponse, to interception: WireInterception) -> Response {
        var response = Response(status: substitute.status)
        if substitute.addsConsulHeaders, interception.agent < Instance.first {
            response = cluster.response(Reply(substitute.status), from: cluster.agents[interception.agent])
        }

        for field in substitute.headers {
            response.headers[HTTPHeader(field.name)] = field.value
        }

        response.body = substitute.body
        if !substitute.body.isEmpty, response.headers[.contentType] == nil {
            response.headers.add(.contentType, "text/plain; charset=utf-8")
        }

        return response
    }

    func interrupt(_ id: RequestID) {
        guard var interception = wire.interceptions[id],
            interception.phase == .dispatched,
            let (_, action) = interception.plan.interrupt
        else {
            return
        }

        interception.timer = nil
        wire.interceptions[id] = interception

        // A write that is already in the log will get its response soon.
        if cluster.requests.clientHungUp(id) {
            return
        }

        cluster.journal.recordWake(id, .rule, now: cluster.now)
        recordSymptom(of: interception)
        switch action {
        case .respond(let substitute): respond(with: response(substitute, to: interception), to: interception, id)
        case .early: dispatch(interception.request.withoutBlocking, id: id, at: interception.agent)
        }
    }
}

extension WireInterception {
    /// Returns true if the client can tell that rules have applied. `empty_list`, for one, spares some responses.
    fileprivate func isVisible(in response: Response, insteadOf original: Response) -> Bool {
        let plan = plan
        guard substitute == nil, !request.hidesData, plan.delays.isEmpty, plan.drip == nil || response.body.isEmpty,
            case .complete = plan.deliveryMode
        else { return true }

        return response.status != original.status || response.body != original.body
            || !response.headers.fields.elementsEqual(original.headers.fields) { $0.value == $1.value }
    }
}

extension Request {
    fileprivate var withoutBlocking: Request {
        var request = self
        let parameters = query.pairs.filter {
            $0.name != "index" && $0.name != "wait" && $0.name != "hash"
        }
        request.query = QueryParameters(pairs: parameters)
        request.rawQuery = request.query.encoded
        return request
    }
}
