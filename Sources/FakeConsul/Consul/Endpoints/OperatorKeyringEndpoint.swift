// SPDX-License-Identifier: MIT

/// The keys for gossip encryption (`consul agent/operator_endpoint.go OperatorKeyringEndpoint`).
enum OperatorKeyringEndpoint: Endpoint {
    static let routes = [
        Route(
            "/v1/operator/keyring",
            (.get, list),
            (.post, { (call) throws(ConsulError) in try change(call) { .install($0) } }),
            (.put, { (call) throws(ConsulError) in try change(call) { .use($0) } }),
            (.delete, { (call) throws(ConsulError) in try change(call) { .remove($0) } })
        )
    ]

    @Sendable private static func list(_ call: Call) throws(ConsulError) -> Operation {
        try checkParameters(of: call)
        let isLocal = try localOnly(call)
        return send(call, onlyLocal: isLocal) { .list }
    }

    private static func change(
        _ call: Call,
        _ operation: @escaping ([UInt8]) -> KeyringOperation
    ) throws(ConsulError) -> Operation {
        let key = try call.decode(.plain("agent.keyringArgs")) { object in
            _ = (object.string("Token"), object.bool("LocalOnly"))
            _ = object.integer("RelayFactor", as: UInt8.self, type: "uint8")
            return object.string("Key")
        }

        try checkParameters(of: call)
        if try localOnly(call) {
            throw .badRequest("Invalid use of local-only: local-only can only be set for list requests")
        }

        return send(call, onlyLocal: false) { () throws(FormatError) -> KeyringOperation in
            let bytes = try Base64.standard.decode(key)
            return operation(bytes)
        }
    }

    private static func checkParameters(of call: Call) throws(ConsulError) {
        guard let text = call.nonEmpty(call.query["relay-factor"]) else { return }
        let factor = try attempt(GoNumber.atoi(text)) { .badRequest("Error parsing relay factor: " + $0) }
        try reject(
            if: !(0...5).contains(factor),
            .badRequest("Invalid relay-factor: Relay factor must be in range: [0, 5]")
        )
    }

    private static func localOnly(_ call: Call) throws(ConsulError) -> Bool {
        guard let text = call.nonEmpty(call.query["local-only"]) else { return false }
        return try attempt(GoNumber.bool(text)) { .badRequest("Error parsing local-only: " + $0) }
    }

    /// Runs the operation on a server's own gossip pools, then on the LAN pool of each other datacenter.
    private static func send(
        _ call: Call,
        onlyLocal: Bool,
        _ operation: @escaping () throws(FormatError) -> KeyringOperation
    ) -> Operation {
        let isList = call.request.method == .get
        let options = QueryOptions(datacenter: call.agent.identity.datacenter, token: call.token)
        var read = Read(options: options, needsNoLeader: true, omitsIndexHeaders: true)
        read.perform = { [options] (view, done) throws(ConsulError) in
            let query = KeyringQuery(operation: operation, token: options.token, isList: isList)
            let others = onlyLocal ? [] : Array(view.cluster.datacenters(knownTo: view.agent).dropFirst())
            try query.send(view, onlyLAN: onlyLocal) { own in
                query.sendToDatacenters(others, from: view, own) { outcome in
                    done(outcome.flatMap { reply($0, isList: isList) })
                }
            }
        }

        return .read(read)
    }

    private static func reply(
        _ responses: [KeyringResponse],
        isList: Bool
    ) -> Result<Reply, ConsulError> {
        let problems = responses.flatMap(\.errorMessages)
        guard problems.isEmpty else { return .failure(.internal(GoMultiError.text(problems))) }
        return .success(isList ? .json(responses) : .empty)
    }
}

private struct KeyringQuery {
    let operation: () throws(FormatError) -> KeyringOperation
    let token: String
    let isList: Bool

    typealias Outcome = Result<[KeyringResponse], ConsulError>

    func send(
        _ view: ReadView,
        onlyLAN: Bool,
        then proceed: @escaping ([KeyringResponse]) -> Void
    ) throws(ConsulError) {
        var view = view
        try view.authorizer().require(isList ? .read : .write, .keyring)

        do throws(FormatError) {
            let requested = try operation()
            view.cluster.performOnKeyrings(requested, by: view.agent, onlyLAN: onlyLAN, then: proceed)
        } catch {
            var lan = KeyringResponse(datacenter: view.agent.identity.datacenter)
            lan.error = error.message
            var wan = lan
            wan.isWAN = true
            proceed(onlyLAN ? [lan] : [wan, lan])
        }
    }

    func sendToDatacenters(
        _ datacenters: [String],
        from view: ReadView,
        _ own: [KeyringResponse],
        then proceed: @escaping (Outcome) -> Void
    ) {
        var outcome = Outcome.success(own)
        datacenters.forEachSequentially { datacenter, next in
            var theirs: [KeyringResponse] = []
            let options = QueryOptions(datacenter: datacenter, token: token)
            var read = Read(options: options, needsNoLeader: true, omitsIndexHeaders: true)
            read.perform = { (view, done) throws(ConsulError) in
                try send(view, onlyLAN: true) { responses in
                    theirs = responses
                    done(.success(.empty))
                }
            }

            view.cluster.request(.read(read), from: view.agent, "Internal.KeyringOperation") { _, result in
                outcome = outcome.flatMap { found in result.map { _ in found + theirs } }
                if case .failure = outcome {
                    next(true)
                } else {
                    next(false)
                }
            }
        } then: {
            proceed(outcome)
        }
    }
}
