// SPDX-License-Identifier: MIT

/// User events (`consul agent/event_endpoint.go`).
enum EventEndpoint: Endpoint {
    static let routes = [Route("/v1/event/fire/", (.put, fire)), Route("/v1/event/list", (.get, list))]

    @Sendable static func fire(_ call: Call) throws(ConsulError) -> Operation {
        var event = UserEvent(name: call.tailText)
        if event.name.isEmpty {
            throw .badRequest("Missing name")
        }

        event.nodeFilter = call.query["node"] ?? ""
        event.serviceFilter = call.query["service"] ?? ""
        event.tagFilter = call.query["tag"] ?? ""
        event.payload = try payload(of: call)

        if let message = event.validationError {
            throw .internal(message)
        }

        let options = QueryOptions(datacenter: call.datacenter, token: call.token)
        return .read(Read(options: options, needsNoLeader: true, omitsIndexHeaders: true, mapError: reworded)) {
            [event] (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            if !authorizer.allows(.write, .event(event.name)) {
                let id = Authorizer.logName(ofAccessor: authorizer.accessorID)
                let values: AgentLog.Values = ["event": event.name, "accessorID": id]
                let line = AgentLog.Line("agent.server.internal", "user event blocked by ACLs", values)
                view.cluster.log(.warn, line, of: view.agent)
            }

            try authorizer.require(.write, .event(event.name))
            return .json(try view.cluster.fire(event, from: view.server))
        }
    }

    /// Returns the payload, or nil if there is none. Consul ignores a chunked body, and newer releases reject it.
    private static func payload(of call: Call) throws(ConsulError) -> [UInt8]? {
        let length = call.request.contentLength
        let limit = 300
        if call.release.has(.eventLimit) {
            if length < 0 {
                throw .badRequest("Event payload size must be greater than zero")
            }

            let sizes = "received \(length) bytes, max size: \(limit) bytes"
            let advice = "User events should be kept small for efficient gossip propagation."
            if length > limit {
                throw ConsulError(.payloadTooLarge, "Event payload too large, \(sizes). \(advice)")
            }
        }

        return length > 0 ? call.readBody() : nil
    }

    /// Shortens a permission error, as Consul does. All other errors get status 500, including the one for an unknown
    /// token.
    private static func reworded(_ error: ConsulError) -> ConsulError {
        if error.message.contains(ConsulError.permissionDenied.message) {
            var short = ConsulError.permissionDenied
            short.missingPermission = error.missingPermission
            return short
        }
        return .internal(error.message)
    }

    /// Lists the events. The index identifies the newest event but is not monotonic, so a request blocks until that
    /// index differs from the client's.
    @Sendable static func list(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readEvents)
        let options = try call.waitOptions()
        let name = call.query["name"] ?? ""
        var cachedAuthorizer: Authorizer?
        let limits = call.agent.configuration.queries
        let wait = options.maxWait == .zero ? limits.maxTime : limits.waitTime(options.maxWait)
        return .agent(as: call.token, maxWait: options.blocks ? wait : nil) { (view) throws(ConsulError) in
            let authorizer = if let cachedAuthorizer { cachedAuthorizer } else { try view.authorizer() }
            cachedAuthorizer = authorizer
            view.watch.insert(.events(agent: view.agent.number))
            let events = view.agent.events.entries().filter {
                name.isEmpty || $0.name.hasSameBytes(as: name)
            }
            let seen = view.visible(events, to: authorizer)
            let index = seen.elements.last?.index ?? 1
            var reply = Reply.json(seen).filtered(by: authorizer)
            reply.headers.add(.consulIndex, String(max(1, index)))

            if index == options.minIndex {
                reply.changeStatus = .unchanged
            }

            return reply
        }
    }
}
