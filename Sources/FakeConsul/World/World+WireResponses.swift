// SPDX-License-Identifier: MIT

extension World {
    func throughWire(_ effects: [Effect]) -> [Effect] {
        var out: [Effect] = []
        for effect in effects {
            if case .respond(let id, let response) = effect, let item = wire.cases[id] {
                answeredOnWire(response, to: item, id)
                out += cluster.takeEffects()
            } else {
                switch effect {
                case .drop(let id), .hangUp(let id, _, _): forget(id)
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
        let held = wire.cases.filter { _, item in item.agent == agent && item.phase != .asked }
        return held.keys.sorted(by: { ($0.slot, $0.serial) < ($1.slot, $1.serial) }).map { id in
            forget(id)
            return .hangUp(id, .reset, Response())
        }
    }

    func forget(_ id: RequestID) {
        if let timer = wire.cases.removeValue(forKey: id)?.timer {
            cluster.machines.cancel(timer)
        }
    }

    /// Handles Consul's response to a request that matched a rule.
    private func answeredOnWire(_ response: Response, to item: WireCase, _ id: RequestID) {
        // A hanging request is executed, but gets no response.
        guard item.phase == .asked else { return }
        wire.cases[id] = nil
        if let key = item.hit.remembersAs {
            wire.desk.remember(response, as: key, serial: item.hit.serial)
        }
        respond(with: item.substitute ?? response, to: item, id)
    }

    func respond(with response: Response, to item: WireCase, _ id: RequestID) {
        var item = item
        var rewritten = response
        if let timer = item.timer {
            cluster.machines.cancel(timer)
        }

        WireRewrite.apply(item.hit.plan.rewrites, to: &rewritten, for: item.request)
        let response = rewritten
        let delay = item.hit.plan.delay.map { $0.draw(from: &wireRandom) } ?? .zero
        guard delay > .zero else { return deliver(response, of: item, id) }

        item.phase = .answering
        item.timer = schedule(after: delay) { [unowned self, item] in deliver(response, of: item, id) }
        wire.cases[id] = item
    }

    private func deliver(_ response: Response, of item: WireCase, _ id: RequestID) {
        wire.cases[id] = nil
        switch item.hit.plan.manner {
        case .whole:
            guard let (bytes, every) = item.hit.plan.drip, !response.body.isEmpty else {
                return cluster.effects.append(.respond(id, response))
            }
            var head = response
            head.headers[.contentLength] = String(response.body.count)
            head.body = []
            cluster.effects.append(.begin(id, head))
            continueDrip(response, of: item, id, from: 0, bytes: bytes, every: every)
        case .wrongLength(let by):
            var response = response
            response.headers[.contentLength] = String(max(0, response.body.count + by))
            cluster.effects.append(.hangUp(id, .answerAndClose, response))
        case .reset(nil):
            cluster.effects.append(.hangUp(id, .reset, response))
        case .reset(let bytes?):
            cluster.effects.append(.hangUp(id, .resetWithin(afterBytes: bytes), response))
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
        of item: WireCase,
        _ id: RequestID,
        from start: Int,
        bytes: Int,
        every: Duration
    ) {
        let end = min(response.body.count, start + bytes)
        cluster.effects.append(.send(id, Array(response.body[start..<end])))
        guard end < response.body.count else {
            wire.cases[id] = nil
            cluster.effects.append(.end(id))
            return
        }

        var item = item
        item.phase = .answering
        item.timer = schedule(after: every) { [unowned self, item] in
            continueDrip(response, of: item, id, from: end, bytes: bytes, every: every)
        }
        wire.cases[id] = item
    }

    func response(_ answer: WireResponse, to item: WireCase) -> Response {
        var response = Response(status: answer.status)
        if answer.looksLikeConsul, item.agent < Instance.first {
            response = Stamp.response(
                Reply(answer.status),
                facts: nil,
                form: ResponseForm(),
                agent: cluster.agents[item.agent]
            )
        }

        for field in answer.headers {
            response.headers[HTTPHeader(field.name)] = field.value
        }

        response.body = answer.body
        if !answer.body.isEmpty, response.headers[.contentType] == nil {
            response.headers.add(.contentType, "text/plain; charset=utf-8")
        }

        return response
    }

    @discardableResult
    func schedule(after delay: Duration, _ event: @escaping () -> Void) -> EventID {
        cluster.machines.schedule(at: cluster.now + delay, event)
    }

    func interrupt(_ id: RequestID) {
        guard var item = wire.cases[id],
            item.phase == .asked,
            let (_, what) = item.hit.plan.interrupt
        else {
            return
        }

        item.timer = nil
        wire.cases[id] = item

        // A write that is already in the log will get its response soon.
        if cluster.clientHungUp(id) {
            return
        }

        cluster.journal.woke(id, .rule, now: cluster.now)
        switch what {
        case .answer(let answer): respond(with: response(answer, to: item), to: item, id)
        case .early: ask(item.request.withoutBlocking, id: id, at: item.agent)
        }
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
