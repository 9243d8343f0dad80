// SPDX-License-Identifier: MIT

/// Intentions: which services may connect to which (`consul agent/intentions_endpoint.go`, `agent/connect_auth.go`,
/// `agent/consul intention_endpoint.go`).
enum IntentionEndpoint: Endpoint {
    static let routes = [
        Route("/v1/connect/intentions", (.get, list), (.post, createLegacy)),
        Route("/v1/agent/connect/authorize", (.post, authorize)),
        Route("/v1/connect/intentions/match", (.get, match)),
        Route("/v1/connect/intentions/check", (.get, check)),
        Route("/v1/connect/intentions/exact", (.get, exact), (.put, putExact), (.delete, deleteExact)),
        Route("/v1/connect/intentions/", (.get, legacy), (.put, updateLegacy), (.delete, deleteLegacy)),
    ]

    /// Returns an operation that fails if Connect is disabled, otherwise nil. Any server can return this error, not
    /// only the leader.
    static func connectDisabledOperation(_ call: Call, stampsErrors: Bool = false) -> Operation? {
        guard !call.agent.configuration.connect.isEnabled else { return nil }
        let options = QueryOptions(datacenter: call.datacenter)
        return .read(Read(options: options, addsMetadataToErrors: stampsErrors, needsNoLeader: true)) {
            (_) throws(ConsulError) in
            throw .connectNotEnabled
        }
    }

    // MARK: Lists

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        try call.rejectNamespaces()

        if let rejection = connectDisabledOperation(call, stampsErrors: true) {
            return rejection
        }

        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            try view.requireConnect()
            let filter = try CompiledFilter.compile(options, for: Intention.self)
            _ = try view.initialAuthorizer()
            let found = view.store.intentions(watch: &view.watch)
            return .json(try view.visible(found.value) { filter.applied(to: $0) }, index: found.index)
        }
    }

    // MARK: By source and destination

    static func exact(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let options = try call.queryOptions()
        let from = try call.singleValue("source")
        let to = try call.singleValue("destination")
        let source = try IntentionName(from, parameter: "source", allowsPeer: true)
        let destination = try IntentionName(to, parameter: "destination")

        if let rejection = connectDisabledOperation(call) {
            return rejection
        }

        return readOne(options, mapsToNotFound: { $0.contains(notFound) }) { (view) throws(ConsulError) in
            try source.requireDefaultNamespace("", quoted: "SourceNS")
            try destination.requireDefaultNamespace("", quoted: "DestinationNS")
            let missing = [
                ("SourceName", source.name),
                ("DestinationName", destination.name),
            ].filter(\.1.isEmpty)

            guard missing.isEmpty else {
                throw .internal(GoMultiError.text(missing.map { "\($0.0) is missing" }))
            }

            return view.store.intention(
                from: source.name,
                peer: source.peer,
                to: destination.name,
                watch: &view.watch
            )
        }
    }

    static let notFound = "Intention not found"

    /// Returns a read of one intention. It can block, although its responses have no index header.
    static func readOne(
        _ options: QueryOptions,
        mapsToNotFound: @escaping (String) -> Bool,
        _ find: @escaping (inout ReadView) throws(ConsulError) -> CatalogResult<Intention?>
    ) -> Operation {
        let mapError = { (error: ConsulError) -> ConsulError in
            guard error.status == .internalServerError else { return error }
            if mapsToNotFound(error.message) {
                return .notFound(error.message)
            }
            return error.message.contains("UUID") ? .badRequest(error.message) : error
        }

        return .read(Read(options: options, omitsIndexHeaders: true, countsAsQuery: true, mapError: mapError)) {
            (view) throws(ConsulError) in
            try view.requireConnect()
            let authorizer = try view.initialAuthorizer()
            let found = try find(&view)
            guard let intention = found.value else { throw .internal(notFound) }
            guard authorizer.isUnrestricted || intention.isVisible(to: authorizer) else {
                throw authorizer.terseDenial(.read, .intention(intention.destinationName))
            }

            return .json(intention, index: found.index)
        }
    }

    // MARK: Writing

    static func putExact(_ call: Call) throws(ConsulError) -> Operation {
        let (source, destination) = try exactNames(call)
        var intention = try call.decode(Intention.shape, orReject: Call.undecodable) { Intention(&$0) }
        intention.id = ""
        intention.sourceName = source.name
        intention.destinationName = destination.name
        return try write(call, peer: intention.sourcePeer) { [intention] (view) throws(ConsulError) in
            try requireWritable(intention, in: view)
            let earlier = view.store.configEntries[.serviceIntentions, intention.destinationName]
            try checkMeta(of: intention, over: earlier)
            var source = intention
            source.meta = nil
            let command = IntentionCommand(
                operation: .upsert,
                destination: intention.destinationName,
                source: source.source(isLegacy: false)
            )

            return propose(command, .bool(true))
        }
    }

    static func deleteExact(_ call: Call) throws(ConsulError) -> Operation {
        let (source, destination) = try exactNames(call)
        return try write(call) { (view) throws(ConsulError) in
            let requested = Intention(sourceName: source.name, destinationName: destination.name)
            try requireWritable(requested, in: view)
            var watch = WatchSet(isRecording: false)
            let found = view.store.intention(from: source.name, to: destination.name, watch: &watch)
            guard found.value != nil else { return .reply(.bool(true)) }

            let command = IntentionCommand(
                operation: .delete,
                destination: destination.name,
                source: requested.source(isLegacy: false)
            )

            return propose(command, .bool(true))
        }
    }

    /// Throws if the request changes the metadata, which belongs to the whole configuration entry. Clients may send
    /// back the existing metadata.
    private static func checkMeta(
        of intention: Intention,
        over earlier: ConfigEntry?
    ) throws(ConsulError) {
        guard let meta = intention.meta, !meta.isEmpty else { return }
        guard let earlier else { throw .internal("Meta must not be specified") }
        guard earlier.meta == meta else {
            throw .internal("Meta must not be specified, or should be unchanged during an update.")
        }
    }

    private static func exactNames(
        _ call: Call
    ) throws(ConsulError) -> (source: IntentionName, destination: IntentionName) {
        try call.rejectNamespaces()
        let names = try ["source", "destination"].map { (parameter) throws(ConsulError) in
            let text = try call.singleValue(parameter)
            guard !text.isEmpty else { throw .notSet(parameter) }
            return (parameter, text)
        }

        let parsed = try names.map { (name) throws(ConsulError) in
            try IntentionName(name.1, parameter: name.0)
        }
        return (parsed[0], parsed[1])
    }

    // MARK: Shared by all writes

    /// Returns a write of intentions. It goes to the primary datacenter, which replicates them to the others.
    static func write(
        _ call: Call,
        peer: String = "",
        _ prepare: @escaping Write.Preparation
    ) throws(ConsulError) -> Operation {
        try call.requireConnectOnServer()
        let metric = MetricsKey(.intentionApply)
        return .write(Write(datacenter: call.primaryDatacenter, token: call.token, metric: metric)) {
            (view) throws(ConsulError) in
            guard view.agent.configuration.connect.isEnabled else { throw .connectNotEnabled }
            guard peer.isEmpty else {
                throw .internal("SourcePeer field is not supported on this endpoint. Use config entries instead")
            }
            return try prepare(&view)
        }
    }

    /// Throws if the token may not write the intention. Without a destination, no token may.
    static func requireWritable(_ intention: Intention, in view: LeaderView) throws(ConsulError) {
        let authorizer = try view.authorizer()
        let name = intention.destinationName
        guard !name.isEmpty, authorizer.allows(.write, .intention(name)) else {
            throw authorizer.terseDenial(.write, .intention(name))
        }
    }

    static func propose(_ command: IntentionCommand, _ reply: Reply) -> Prepared {
        .propose(.intention(command)) { (result) throws(ConsulError) in
            try result.throwIfRejected()
            return reply
        }
    }
}

extension ConsulError {
    static func notSet(_ parameter: String) -> ConsulError {
        .internal("required query parameter '\(parameter)' not set")
    }
}

extension Call {
    /// Returns the parameter's value. Throws unless there is exactly one.
    func singleValue(_ parameter: String) throws(ConsulError) -> String {
        let values = query.all(parameter)
        guard values.count == 1 else { throw .notSet(parameter) }
        return values[0]
    }
}

/// The name of a service in a parameter: `name`, `namespace/name`, `partition/namespace/name`, or `peer:peer/name`
/// (`consul agent/intentions_endpoint.go parseIntentionStringComponent`).
struct IntentionName: Sendable {
    var peer = ""
    var partition = ""
    var namespace = ""
    var name: String

    static func plain(_ name: String) -> IntentionName {
        IntentionName(name: name)
    }

    private init(name: String) {
        self.name = name
    }

    init(_ text: String, parameter: String, allowsPeer: Bool = false) throws(ConsulError) {
        func invalid(_ reason: String) -> ConsulError {
            .internal("\(parameter) \(GoQuote.quote(text)) is invalid: \(reason)")
        }

        let hasPeerPrefix = text.hasPrefix(Self.peerPrefix)
        if hasPeerPrefix && !allowsPeer {
            throw invalid("cannot specify a peer here")
        }

        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 3 else { throw invalid("input can contain at most two '/'") }

        name = parts[parts.count - 1]
        if parts.count > 1 {
            namespace = parts[parts.count - 2]
        }

        guard hasPeerPrefix else {
            if parts.count == 3 {
                partition = parts[0]
            }
            return
        }

        if parts.count == 1 {
            throw invalid("need to specify the service name as well")
        }

        peer = String(parts[0].dropFirst(Self.peerPrefix.count))
        if parts.count == 2 {
            namespace = ""
        }
    }

    private static let peerPrefix = "peer:"

    /// Throws if there is a namespace other than `default`, because others need Consul Enterprise.
    func requireDefaultNamespace(_ prefix: String, quoted name: String = "namespace") throws(ConsulError) {
        guard !namespace.isEmpty, namespace.lowercased() != Intention.defaultNamespace else { return }
        throw .internal(
            "Invalid \(prefix)\(name) \(GoQuote.quote(namespace)): Namespaces is a Consul Enterprise feature"
        )
    }

    func requireDefaultTenancy(_ prefix: String) throws(ConsulError) {
        try requireDefaultNamespace(prefix)
        guard !partition.isEmpty, partition.lowercased() != "default" else { return }
        throw .internal(
            "Invalid \(prefix)partition \(GoQuote.quote(partition)): Partitions is a Consul Enterprise feature"
        )
    }
}
