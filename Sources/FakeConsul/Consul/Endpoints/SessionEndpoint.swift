// SPDX-License-Identifier: MIT

/// The `/v1/session` endpoints (`consul agent/session_endpoint.go`, `agent/consul/session_endpoint.go`).
///
/// Each handler parses a `Call`, the HTTP request at the agent that received it, and returns an `Operation` for the
/// cluster to run. The operation's closure runs later, on a server, and `view` gives it access to that server's state.
enum SessionEndpoint: Endpoint {
    static let routes = [
        Route("/v1/session/create", (.put, create)),
        Route("/v1/session/destroy/", (.put, destroy)),
        Route("/v1/session/renew/", (.put, renew)),
        Route("/v1/session/info/", (.get, info)),
        Route("/v1/session/node/", (.get, node)),
        Route("/v1/session/list", (.get, list)),
    ]

    private static func create(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.createSession)
        try call.rejectNamespaces()
        let request = try SessionRequest(call)
        let configuration = call.agent.configuration
        if call.datacenter != call.agent.identity.datacenter, !call.agent.identity.isServer {
            throw .internal("cross datacenter lock must be created at server agent")
        }

        return call.write(.sessionApply) { (view) throws(ConsulError) in
            let minTTL = configuration.agent.sessionTTLMin
            var session = try request.validated(
                by: { () throws(ConsulError) in try view.authorizer() },
                minTTL: minTTL
            )

            session.id = view.newID { $0.sessions[$1] != nil }
            return .propose(.session(.set(session))) { (result) throws(ConsulError) in
                .id(try sessionID(from: result))
            }
        }
    }

    private static func destroy(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.destroySession(call.tailText))
        try call.rejectNamespaces()
        let id = try call.name(orReject: "Missing session")
        return call.write(.sessionApply) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            guard let session = view.store.sessions[id] else { return .reply(.bool(true)) }

            try authorizer.require(.write, .session(session.node))
            return .propose(.session(.delete(id: id))) { (result) throws(ConsulError) in
                _ = try sessionID(from: result)
                return .bool(true)
            }
        }
    }

    /// Resets the session's TTL timer. Only the leader tracks it, so nothing is written to the Raft log.
    private static func renew(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.renewSession(call.tailText))
        _ = try call.queryOptions()
        try call.rejectNamespaces()
        let id = try call.name(orReject: "Missing session")
        let renewal = Write(
            datacenter: call.datacenter,
            token: call.token,
            metric: MetricsKey(.sessionRenew),
            isRetriedLikeRead: true
        )
        return .write(renewal) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            guard let session = view.store.sessions[id] else {
                return .reply(Reply(.notFound, body: .text("Session id '\(id)' not found")))
            }

            try authorizer.require(.write, .session(session.node))
            view.renewedSessions.append(session)
            return .reply(.json([session]))
        }
    }

    /// Returns the session ID from the result of a Raft apply, or throws if the state machine rejected the command.
    private static func sessionID(from result: CommandResult) throws(ConsulError) -> String {
        try result.throwIfRejected("apply failed: ")
        return if case .id(let id) = result { id } else { "" }
    }

    private static func info(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readSessions)
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        let id = try call.name(orReject: "Missing session")
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            let session = view.store.sessions.get(id, watch: &view.watch)
            return .json(
                try view.filterByInitialACLs(session.map { [$0] } ?? []),
                index: view.store.sessions.index,
                changeStatus: session == nil ? .notFound : .changed
            )
        }
    }

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readSessions)
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            let found = view.store.sessions.list(watch: &view.watch)
            return .json(try view.filterByInitialACLs(found), index: view.store.sessions.index)
        }
    }

    private static func node(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readSessions)
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        let node = try call.name(orReject: "Missing node name")
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            let found = view.store.sessions.list(onNode: node, watch: &view.watch)
            return .json(try view.filterByInitialACLs(found), index: view.store.sessions.index)
        }
    }
}

/// A client's request for a new session. The agent's defaults replace missing fields.
struct SessionRequest: Sendable {
    private var session: Session
    /// The requested behavior, which only the leader validates.
    private var behavior = ""

    init(_ call: Call) throws(ConsulError) {
        session = Session(
            id: "",
            node: call.agent.identity.nodeName,
            nodeChecks: [Self.serfHealth],
            checks: [Self.serfHealth]
        )

        if call.request.contentLength > 0 {
            if let error = call.request.bodyError {
                throw Call.undecodable(error.goMessage)
            }
            try decode(call.readJSONBody(), call.release)
        }

        reconcileCheckLists()
    }

    private static let serfHealth = "serfHealth"

    /// Authorizes and validates the session, as the leader does (`consul agent/consul/session_endpoint.go Apply`).
    func validated(
        by authorizer: () throws(ConsulError) -> Authorizer,
        minTTL: Duration
    ) throws(ConsulError) -> Session {
        guard !session.node.isEmpty else { throw .internal("Must provide Node") }

        try authorizer().require(.write, .session(session.node))
        var session = session
        if !behavior.isEmpty {
            guard let behavior = Session.Behavior(rawValue: behavior) else {
                throw .internal("Invalid Behavior setting '\(behavior)'")
            }
            session.behavior = behavior
        }

        guard !session.ttl.isEmpty else { return session }

        let ttl = try attempt(GoDuration.parse(session.ttl)) {
            .internal("Session TTL '\(session.ttl)' invalid: \($0)")
        }
        guard ttl == .zero || (ttl >= minTTL && ttl <= Session.maxTTL) else {
            let bounds = GoDuration.format(minTTL) + "=" + GoDuration.format(Session.maxTTL)
            throw .internal("Invalid Session TTL '\(ttl.nanoseconds)', must be between [\(bounds)]")
        }

        return session
    }

    /// If a client sends one of the two check lists empty, clears the other list's default (`fixupEmptySessionChecks`).
    private mutating func reconcileCheckLists() {
        let checks = session.checks ?? []
        if checks.isEmpty {
            session.nodeChecks = []
        } else if checks.count == 1 && checks[0] == Self.serfHealth || session.nodeChecks?.isEmpty ?? true {
            session.checks = nil
        }
    }

    /// The JSON schema of Consul's `structs.Session`. Its `UnmarshalJSON` method decodes into an anonymous struct, and
    /// ignores unknown fields.
    private static let schema = JSONStruct.aliased(
        "structs.Session",
        adding: ["LockDelay interface {}"],
        unknownFields: .ignored
    )

    private mutating func decode(_ body: [UInt8], _ release: ConsulRelease) throws(ConsulError) {
        let defaults = self
        let decoded = { (object: inout JSONObjectReader) in
            var request = defaults
            request.decode(&object)
            return request
        }

        self = try attempt(
            JSONObjectReader.read(body, Self.schema, release: release, decoded),
            Call.undecodable
        )
    }

    private mutating func decode(_ object: inout JSONObjectReader) {
        session.name = object.string("Name")
        if object.isSet("Node") {
            session.node = object.string("Node")
        }

        behavior = object.string("Behavior", type: "structs.SessionBehavior")
        session.ttl = object.string("TTL")

        if object.has("NodeChecks") {
            session.nodeChecks = object.strings("NodeChecks")
        }
        if object.has("Checks") {
            session.checks = object.strings("Checks", type: "[]types.CheckID")
        }

        session.serviceChecks = object.structs(
            "ServiceChecks",
            type: "[]structs.ServiceCheck",
            of: .plain("structs.ServiceCheck")
        ) { check in Session.ServiceCheck(id: check.string("ID"), namespace: check.string("Namespace")) }

        // These values are unused, but a value of the wrong type must still fail the request.
        _ = object.string("ID")
        _ = object.uint64("CreateIndex")
        _ = object.uint64("ModifyIndex")

        if let delay = lockDelay(&object) {
            session.lockDelay = delay
        }
    }

    /// Parses the lock-delay. A string is a duration. A number is in nanoseconds, or in seconds if it is below 1,000.
    /// Any other type counts as 0.
    private func lockDelay(_ object: inout JSONObjectReader) -> Duration? {
        guard let value = object.interface("LockDelay") else { return nil }

        var nanoseconds: Int64 = 0
        switch value {
        case .string(let text):
            do {
                nanoseconds = try GoDuration.nanoseconds(text)
            } catch {
                object.reject(error.message)
            }
        case .number(let text):
            let number = Double(text) ?? 0
            nanoseconds = number.magnitude < 0x1p63 ? Int64(number) : .min
        default:
            break
        }

        return .nanoseconds(nanoseconds < 1_000 ? nanoseconds &* 1_000_000_000 : nanoseconds)
    }
}

extension JSONObjectReader {
    /// Returns true if the field is present and not null.
    fileprivate func isSet(_ name: String) -> Bool {
        members.contains { !$0.value.isNull && $0.name.matchesGoField(name) }
    }
}
