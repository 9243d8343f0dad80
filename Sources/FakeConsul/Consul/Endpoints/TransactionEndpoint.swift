// SPDX-License-Identifier: MIT

/// Transactions (`consul agent/txn_endpoint.go`, `agent/consul/txn_endpoint.go`).
enum TransactionEndpoint: Endpoint {
    static let routes = [Route("/v1/txn", (.put, transact))]

    private static func transact(_ call: Call) throws(ConsulError) -> Operation {
        let request = try TransactionRequest(call)
        if request.hasNull {
            return .hangUp
        }
        call.access.map(request.describe)
        return request.isReadOnly ? .read(try read(request, call)) : write(request, call)
    }

    /// Returns the read for a read-only transaction. It does not block, and its response has no index header.
    private static func read(_ request: TransactionRequest, _ call: Call) throws(ConsulError) -> Read {
        var options = try call.queryOptions()
        options.minIndex = 0
        return Read(options: options, metric: MetricsKey(.txnRead), countsAsQuery: false) {
            (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            let (operations, failures) = request.checked(in: view.store, by: authorizer) {
                view.cluster.lockDelayEnd(for: $0, on: view.agent)
            }
            guard failures.isEmpty else {
                // Consul returns here before it sets the leader fields of the query metadata.
                let contact = Reply.Contact(knownLeader: false)
                return reply(TransactionResult(failures: failures), contact: contact, index: 0)
            }

            var result = view.store.transact(operations, index: 0)
            let visible = try view.visible(result.items)
            result.items = visible.elements
            return reply(result, contact: view.contact, index: 1, isFiltered: visible.isFiltered)
        }
    }

    private static func write(_ request: TransactionRequest, _ call: Call) -> Operation {
        call.write(.txnApply) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            let (operations, failures) = request.checked(in: view.store, by: authorizer) {
                view.cluster.lockDelayEnd(for: $0, on: view.agent)
            }
            guard failures.isEmpty else { return .reply(reply(TransactionResult(failures: failures))) }

            return .propose(.transaction(operations)) { (result) throws(ConsulError) in
                guard case .transaction(var result) = result else {
                    throw .internal("unexpected return type \(result)")
                }
                result.items = authorizer.visible(result.items).elements
                return reply(result)
            }
        }
    }

    private static func reply(_ result: TransactionResult) -> Reply {
        var reply = Reply(
            result.failures.isEmpty ? .ok : .conflict,
            body: .json { json in json.object { write(result, to: &$0) } }
        )
        reply.missingPermission = result.failures.first?.missingPermission
        return reply
    }

    /// Returns the reply to a read-only transaction, which includes the metadata of Consul's RPC response.
    private static func reply(
        _ result: TransactionResult,
        contact: Reply.Contact,
        index: UInt64,
        isFiltered: Bool = false
    ) -> Reply {
        var reply = reply(result)
        reply.contact = contact
        let meta = queryMeta(contact, index: index, isFiltered: isFiltered)
        reply.body = .json { json in
            json.object { json in
                write(result, to: &json)
                json.append(meta)
            }
        }

        return reply
    }

    private static func write(_ result: TransactionResult, to json: inout JSONWriter) {
        json.key("Results")
        if result.failures.isEmpty {
            json.array { json in
                for item in result.items {
                    json.object { write(item, to: &$0) }
                }
            }
        } else {
            json.null()
        }

        json.key("Errors")
        guard !result.failures.isEmpty else { return json.null() }

        json.array { json in
            for failure in result.failures {
                json.object { json in
                    json.member("OpIndex", failure.operation)
                    json.member("What", failure.message)
                }
            }
        }
    }

    private static func write(_ item: TransactionResult.Item, to json: inout JSONWriter) {
        switch item {
        case .kv(let pair):
            json.member("KV", pair)
        case .node(let node):
            json.member("Node", node)
        case .service(let service):
            json.key("Service")
            service.writeAsStored(to: &json)
        case .check(let check):
            json.key("Check")
            check.writeAsStored(to: &json)
        }
    }
}

/// The operations in a client's request (`consul agent/txn_endpoint.go convertOps`).
struct TransactionRequest: Sendable {
    /// The operations. Empty elements are dropped, so the positions in error messages do not count them.
    let operations: [TransactionOperation]
    /// True if an operation is null. Consul's handler panics when it reaches one.
    let hasNull: Bool

    static let maxOperations = 128

    /// True if no Raft entry is needed. Unknown verbs count as reads for the KV store, but as writes for the catalog.
    var isReadOnly: Bool {
        operations.allSatisfy { operation in
            switch operation {
            case .kv(let verb, _): !verb.isWrite
            case .node(let verb, _), .service(let verb, _, _), .check(let verb, _): verb == .get
            }
        }
    }

    fileprivate func describe(in access: RequestAccess) {
        access.isRead = isReadOnly
        access.operations = operations.map { operation in
            switch operation {
            case .kv(let verb, let pair): DataOperation(verb, pair)
            case .node(let verb, let node): verb == .get ? .readNode(node.name) : .writeNode(node.name)
            case .service(let verb, _, let node): verb == .get ? .readNode(node) : .writeNode(node)
            case .check(let verb, let check): verb == .get ? .readNode(check.node) : .writeNode(check.node)
            }
        }

        // All transactions have the same path.
        if let key = access.operations.lazy.compactMap({ $0.key }).first {
            access.qualify(with: (isReadOnly ? " to read " : " to write ") + key.text)
        }
    }

    init(_ call: Call) throws(ConsulError) {
        let configuration = call.agent.configuration
        let limit = max(configuration.limits.txnMaxRequestLength, configuration.limits.kvMaxValueSize)
        try Self.rejectLargeBody(call, limit: limit)
        let datacenter = call.agent.identity.datacenter
        let read: [TransactionOperation?]
        let firstNull: Int?

        do {
            let document = try JSONParser.parse(call.readJSONBody())
            firstNull = document.elements.firstIndex(where: \.isNull)
            read = try JSONObjectReader.readList(
                document,
                type: "api.TxnOps",
                of: .plain("api.TxnOp"),
                release: call.release
            ) { Self.operation(&$0, datacenter: datacenter) }
        } catch {
            throw .badRequest("Failed to parse body: " + error.message)
        }

        try reject(
            if: read.count > Self.maxOperations,
            ConsulError(
                .payloadTooLarge,
                "Transaction contains too many operations (\(read.count) > \(Self.maxOperations))"
            )
        )

        hasNull = firstNull != nil
        operations = read.prefix(firstNull ?? read.count).compactMap { $0 }

        for case .kv(_, let pair) in operations {
            if call.release.has(.keysWithoutSlash) {
                try Self.rejectInvalidKey(pair.key, call.release)
            }
            try Self.rejectLargeValue(of: pair, limit: configuration.limits.kvMaxValueSize)
        }
    }

    private static func rejectInvalidKey(_ key: KVKey, _ release: ConsulRelease) throws(ConsulError) {
        let message = key.isEmpty ? "empty key name is not allowed" : KVKeyRules.validationError(of: key.bytes, release)
        if let message {
            throw .badRequest("Invalid key in transaction: \(message)")
        }
    }

    private static func rejectLargeBody(_ call: Call, limit: Int) throws(ConsulError) {
        let length = call.request.contentLength
        let setting = "txn_max_req_len"
        if length > limit {
            throw .bodyTooLarge(length: length, limit: limit, setting: setting, call.release)
        }

        if call.request.body.count > limit || call.request.bodyError == .tooLong {
            call.abandonBody(at: limit, notifiesServer: true)
            throw ConsulError(
                .payloadTooLarge,
                "Request body too large, max size: \(limit) bytes. "
                    + "See \(ConsulError.documentationURL(ofSetting: setting, call.release))."
            )
        }

        if let fault = call.request.bodyError {
            throw .badRequest("Failed to parse body: " + fault.goMessage)
        }
    }

    private static func rejectLargeValue(of pair: KVPair, limit: Int) throws(ConsulError) {
        guard pair.value.count > limit else { return }
        let sizes = "(\(pair.value.count) > \(limit) bytes)"
        throw ConsulError(
            .payloadTooLarge,
            "Value for key \(GoQuote.quote(pair.key.text)) is too large \(sizes)"
        )
    }

    private static func operation(
        _ object: inout JSONObjectReader,
        datacenter: String
    ) -> TransactionOperation? {
        let kv = object.struct("KV", .plain("api.KVTxnOp"), kvOperation)
        let node = object.struct("Node", .plain("api.NodeTxnOp")) {
            nodeOperation(&$0, datacenter: datacenter)
        }
        let service = object.struct("Service", .plain("api.ServiceTxnOp"), serviceOperation)
        let check = object.struct("Check", .plain("api.CheckTxnOp"), checkOperation)
        return kv ?? node ?? service ?? check
    }

    private static func kvOperation(_ object: inout JSONObjectReader) -> TransactionOperation {
        let verb = KVVerb(rawValue: object.string("Verb", type: "api.KVOp"))
        var pair = KVPair(key: KVKey(object.string("Key")))
        pair.value = object.bytes("Value") ?? []
        pair.flags = object.uint64("Flags")
        pair.modifyIndex = object.uint64("Index")
        pair.session = object.string("Session")
        _ = object.string("Namespace")
        _ = object.string("Partition")
        return .kv(verb: verb, pair)
    }

    // MARK: Checks

    func checked(
        in store: StateStore,
        by authorizer: Authorizer,
        delayEnd: (KVKey) -> Instant?
    ) -> (operations: [TransactionOperation], failures: [TransactionResult.Failure]) {
        var checked = operations
        var failures: [TransactionResult.Failure] = []
        for position in checked.indices {
            if let error = Self.check(&checked[position], in: store, by: authorizer, delayEnd: delayEnd) {
                failures.append(
                    .init(operation: position, message: error.message, missingPermission: error.missingPermission)
                )
            }
        }

        return (checked, failures)
    }

    private static func check(
        _ operation: inout TransactionOperation,
        in store: StateStore,
        by authorizer: Authorizer,
        delayEnd: (KVKey) -> Instant?
    ) -> ConsulError? {
        if store.release.has(.unknownVerbs), let message = validationError(ofVerbIn: operation) {
            return .internal(message)
        }
        if let message = normalizeAndValidate(&operation, store.release) {
            return .internal(message)
        }

        do {
            let trustsNames = !store.release.has(.transactionNames)
            try authorizer.vet(
                trustsNames ? operation : try named(operation, in: store),
                exemptsConsul: trustsNames
            )
        } catch {
            return error
        }

        guard case .kv(.lock, let pair) = operation,
            delayEnd(pair.key) != nil
        else {
            return nil
        }

        return .internal("failed to lock key \(GoQuote.quote(pair.key.text)) due to lock delay")
    }

    /// Returns the operation as it is used for ACL checks, where a health check has the service name from the catalog.
    ///
    /// - Throws: if the operation uses a different name for an existing service, or no name for an unknown one.
    private static func named(
        _ operation: TransactionOperation,
        in store: StateStore
    ) throws(ConsulError) -> TransactionOperation {
        switch operation {
        case .service(let verb, let service, let node) where verb != .get:
            let existing = store.catalog.service(service.id, onNode: node)?.value.service
            if existing?.name.hasSameBytes(as: service.name) ?? true {
                return operation
            }
            throw .internal(
                "service name does not match existing service name for service ID \(GoQuote.quote(service.id)) on node "
                    + GoQuote.quote(node)
            )
        case .check(let verb, let requested) where verb != .get:
            if requested.node.isEmpty || requested.id.isEmpty {
                throw .internal("check lookup failed: failed check lookup: \(StateError.missingValue)")
            }

            var check = store.catalog.check(requested.id, onNode: requested.node)?.value ?? requested
            if let existing = store.catalog.service(check.serviceID, onNode: check.node),
                !check.serviceID.isEmpty
            {
                check.serviceName = existing.value.service.name
            } else if !check.serviceID.isEmpty && check.serviceName.isEmpty {
                throw .internal(
                    "unknown service ID \(GoQuote.quote(check.serviceID)) for check ID \(GoQuote.quote(check.id))"
                )
            }

            return .check(verb: verb, check)
        default:
            return operation
        }
    }

    /// Returns the error for an unknown verb. Older releases only detect it when they run the operation.
    private static func validationError(ofVerbIn operation: TransactionOperation) -> String? {
        switch operation {
        case .kv(_, let pair) where pair.key.isEmpty: nil
        case .kv(.reap, _): "unknown KV operation: reap"
        case .kv(.unknown(let verb), _): "unknown KV operation: \(verb)"
        case .node(.unknown(let verb), _): "unknown node operation: \(verb)"
        case .service(.unknown(let verb), _, _): "unknown service operation: \(verb)"
        case .check(.unknown(let verb), _): "unknown check operation: \(verb)"
        default: nil
        }
    }

    private static func normalizeAndValidate(
        _ operation: inout TransactionOperation,
        _ release: ConsulRelease
    ) -> String? {
        switch operation {
        case .kv(let verb, let pair):
            return pair.key.isEmpty && verb != .deleteTree ? "Must provide key" : nil
        case .node(let verb, let node):
            return verb == .get ? nil : CatalogRules.validationError(ofNode: node.name, id: node.id)
        case .service(.get, _, _), .check(.get, _):
            return nil
        case .service(let verb, var service, let node):
            defer { operation = .service(verb: verb, service, node: node) }
            return CatalogRules.normalizeAndValidate(&service, release)
        case .check(let verb, var check):
            if check.id.isEmpty {
                check.id = check.name
            }
            operation = .check(verb: verb, check)
            return nil
        }
    }
}
