// SPDX-License-Identifier: MIT

/// The `/v1/kv` endpoints (`consul agent/kvs_endpoint.go`, `agent/consul/kvs_endpoint.go`).
enum KVEndpoint: Endpoint {
    static let routes = [
        Route("/v1/kv/", (.get, validatingKey(read)), (.put, validatingKey(put)), (.delete, validatingKey(delete)))
    ]

    /// Wraps a handler so that it receives the parsed query options and a validated key.
    ///
    /// `call.tail` is the path after the route's prefix. `release.has(_:)` tests whether the simulated Consul release
    /// includes a change in behavior; `Tables/changes.txt` lists these changes.
    private static func validatingKey(
        _ handle: @escaping @Sendable (Call, KVKey, QueryOptions) throws(ConsulError) -> Operation
    ) -> Route.Handler {
        { (call) throws(ConsulError) in
            let options = try call.queryOptions()
            let isClean = !call.release.has(.keysTidied) || GoPath.isClean(call.request.path)
            let key = isClean ? call.tail : GoPath.cleanRelative(call.tail)
            guard !key.isEmpty, let message = KVKeyRules.validationError(of: key, at: call.agent) else {
                return try handle(call, KVKey(key), options)
            }

            if !call.agent.configuration.http.disableKVKeyValidation {
                throw .internal(message)
            }

            let advice = "Consider enabling key validation for security."
            return .withWarning("KV key validation bypassed: \(message). \(advice)") { () throws(ConsulError) in
                try handle(call, KVKey(key), options)
            }
        }
    }

    // MARK: Reading

    private static func read(
        _ call: Call,
        _ key: KVKey,
        _ options: QueryOptions
    ) throws(ConsulError) -> Operation {
        if call.query.has("keys") {
            try call.rejectNamespaces()
            call.declare(.readKeys(prefix: key, withValues: false))
            return .read(keys(withPrefix: key, separator: separator(call), options))
        }

        if call.query.has("recurse") {
            try call.rejectNamespaces()
            call.declare(.readKeys(prefix: key, withValues: true))
            return .read(list(key, options))
        }

        guard !key.isEmpty else { throw .missingKeyName }

        try call.rejectNamespaces()
        call.declare(.readKey(key))
        let plainText = call.release.has(.charset) ? "text/plain; charset=utf-8" : "text/plain"
        return .read(get(key, rawAs: call.query.has("raw") ? plainText : nil, options))
    }

    private static func get(_ key: KVKey, rawAs contentType: String?, _ options: QueryOptions) -> Read {
        Read(options: options) { (view) throws(ConsulError) in
            let authorizer = try view.initialAuthorizer()
            let found = view.store.kv.get(key, watch: &view.watch)
            try authorizer.require(.read, .key(key))
            guard let pair = found else {
                return Reply(.notFound, index: view.store.kv.maxIndex, changeStatus: .notFound)
            }

            if let contentType {
                return rawReply(pair, contentType)
            }

            return .json(index: pair.modifyIndex) { json in json.array { pair.write(to: &$0) } }
        }
    }

    /// Returns the raw value. The headers prevent browsers from rendering it as HTML and running its scripts.
    private static func rawReply(_ pair: KVPair, _ contentType: String) -> Reply {
        var reply = Reply(body: .bytes(pair.value, contentType: contentType), index: pair.modifyIndex)
        reply.headers.add(.contentTypeOptions, "nosniff")
        reply.headers.add(.contentSecurityPolicy, "sandbox")
        reply.headers.add(.contentLength, String(pair.value.count))
        return reply
    }

    /// Lists the pairs with a prefix. Unless ACLs have to filter them, the query only determines the index and whether
    /// any pair exists, and the pairs are read when the response is encoded.
    private static func list(_ prefix: KVKey, _ options: QueryOptions) -> Read {
        Read(options: options, hasStableBody: true) { (view) throws(ConsulError) in
            let isUnrestricted = try authorizeListing(prefix, in: &view)
            let index = view.store.kv.listIndex(prefix, watch: &view.watch)
            let pairs = view.store.kv.pairs
            guard isUnrestricted else {
                let found = try view.filterByInitialACLs(pairs.entries(withPrefix: prefix).map(\.value))
                if found.elements.isEmpty {
                    return Reply(.notFound, index: index).filtered(found.isFiltered)
                }
                return .json(found, index: index)
            }
            guard pairs.containsKey(withPrefix: prefix) else { return Reply(.notFound, index: index) }

            return .json(index: index) { json in
                json.array { json in
                    for (_, pair) in pairs.entries(withPrefix: prefix) {
                        pair.write(to: &json)
                    }
                }
            }
        }
    }

    private static func keys(withPrefix prefix: KVKey, separator: [UInt8], _ options: QueryOptions) -> Read {
        Read(options: options, hasStableBody: true) { (view) throws(ConsulError) in
            let isUnrestricted = try authorizeListing(prefix, in: &view)
            let index = view.store.kv.listIndex(prefix, watch: &view.watch)
            let kv = view.store.kv
            guard isUnrestricted else {
                let found = try view.filterByInitialACLs(kv.pairs.entries(withPrefix: prefix).map(\.value))
                if found.elements.isEmpty && !prefix.isEmpty {
                    return Reply(.notFound, index: index).filtered(found.isFiltered)
                }

                let names = KVTable.names(
                    of: found.elements.map(\.key),
                    withPrefix: prefix,
                    separator: separator
                )

                return .json(index: index) { json in
                    json.array { json in
                        for name in names {
                            json.string(utf8: name.bytes)
                        }
                    }
                }.filtered(found.isFiltered)
            }
            guard prefix.isEmpty || kv.pairs.containsKey(withPrefix: prefix) else {
                return Reply(.notFound, index: index)
            }

            return .json(index: index) { json in
                json.array { json in
                    for key in kv.keys(withPrefix: prefix, separator: separator) {
                        json.string(utf8: key.bytes)
                    }
                }
            }
        }
    }

    /// Checks that the token may list the keys (`acl.enable_key_list_policy`).
    ///
    /// - Returns: true if ACLs are disabled, so that the results need no filtering.
    private static func authorizeListing(_ prefix: KVKey, in view: inout ReadView) throws(ConsulError) -> Bool {
        let authorizer = try view.initialAuthorizer()
        if view.agent.configuration.acl.enableKeyListPolicy {
            try authorizer.require(.list, .keyPrefix(prefix))
        }
        return authorizer.isUnrestricted
    }

    /// Returns the separator. Consul also accepts an old, misspelt name of the parameter.
    private static func separator(_ call: Call) -> [UInt8] {
        Array((call.query["separator"] ?? call.query["seperator"] ?? "").utf8)
    }

    // MARK: Writing

    private static func put(
        _ call: Call,
        _ key: KVKey,
        _ options: QueryOptions
    ) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        guard !key.isEmpty else { throw .missingKeyName }

        try rejectConflictingFlags(["cas", "acquire", "release"], in: call)
        var pair = KVPair(key: key)
        pair.flags = try call.unsigned("flags") ?? 0
        let modifyIndex = try call.unsigned("cas")
        try rejectLargeBody(call)
        pair.value = call.readBody()

        if let session = call.query["release"] {
            pair.session = session
            return write(.unlock, pair, call)
        }

        if let session = call.query["acquire"] {
            pair.session = session
            return write(.lock, pair, call)
        }

        guard let modifyIndex else { return write(.set, pair, call) }

        pair.modifyIndex = modifyIndex
        return write(.cas, pair, call)
    }

    private static func delete(
        _ call: Call,
        _ key: KVKey,
        _ options: QueryOptions
    ) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        try rejectConflictingFlags(["recurse", "cas"], in: call)

        if call.query.has("recurse") {
            return write(.deleteTree, KVPair(key: key), call)
        }

        guard !key.isEmpty else { throw .missingKeyName }
        guard let modifyIndex = try call.unsigned("cas") else {
            return write(.delete, KVPair(key: key), call)
        }

        return write(.deleteCAS, KVPair(key: key, modifyIndex: modifyIndex), call)
    }

    private static func write(_ verb: KVVerb, _ pair: KVPair, _ call: Call) -> Operation {
        call.declare(DataOperation(verb, pair))
        return call.write(.kvsApply) { (view) throws(ConsulError) in
            try view.authorizer().vet(verb, pair.key)
            // The leader checks the lock-delay before it proposes the entry, because replicas could disagree on whether
            // it has expired.
            if case .lock = verb, let end = view.cluster.lockDelayEnd(for: pair.key, on: view.agent) {
                view.cluster.journal.proposals?.requests[view.request]?.details?.lockDelayEnd = end
                view.cluster.log(
                    .warn,
                    AgentLog.Line(
                        "agent.server.kvs",
                        "Rejecting lock of key due to lock-delay",
                        [
                            "key": String(decoding: pair.key.bytes, as: UTF8.self),
                            "expire_time": Timestamp.goString(nanoseconds: end.nanoseconds),
                        ]
                    ),
                    of: view.agent
                )
                return .reply(.bool(false))
            }

            return .propose(.kv(verb, pair)) { (result) throws(ConsulError) in
                try result.throwIfRejected("raft apply failed: ")
                return .bool(result.isAccepted)
            }
        }
    }

    // MARK: Validation

    private static func rejectConflictingFlags(_ names: [String], in call: Call) throws(ConsulError) {
        guard names.filter(call.query.has).count > 1 else { return }
        let end = call.release.has(.newlineAfterConflict) ? "\n" : ""
        throw .badRequest("Conflicting flags: \(call.query.encoded)\(end)")
    }

    private static func rejectLargeBody(_ call: Call) throws(ConsulError) {
        let limit = call.agent.configuration.limits.kvMaxValueSize
        let length = call.request.contentLength
        try reject(
            if: length > limit,
            .bodyTooLarge(length: length, limit: limit, setting: "kv_max_value_size", call.release)
        )

        // Consul accepts one byte more in a chunked body.
        if call.request.body.count > limit + 1 && call.release.has(.chunkedLimits) {
            call.abandonBody(at: limit + 1, notifiesServer: false)
            throw .bodyTooLarge(limit: limit)
        }
        if let error = call.request.bodyError {
            throw .internal(error.goMessage)
        }
    }
}

extension DataOperation {
    init(_ verb: KVVerb, _ pair: KVPair) {
        self =
            switch verb {
            case .get, .getOrEmpty: .readKey(pair.key)
            case .getTree: .readKeys(prefix: pair.key, withValues: true)
            case .checkSession, .checkIndex, .checkNotExists, .reap, .unknown: .checkKey(pair.key)
            case .set: .setKey(pair.key, isConditional: false)
            case .cas: .setKey(pair.key, isConditional: true)
            case .lock: .acquire(pair.key, session: pair.session, flags: pair.flags)
            case .unlock: .release(pair.key, session: pair.session)
            case .delete: .deleteKey(pair.key, isConditional: false)
            case .deleteCAS: .deleteKey(pair.key, isConditional: true)
            case .deleteTree: .deleteKeys(prefix: pair.key)
            }
    }
}

extension ConsulError {
    static let missingKeyName = ConsulError(.badRequest, "Missing key name")

    static func bodyTooLarge(
        length: Int,
        limit: Int,
        setting: String,
        _ release: ConsulRelease
    ) -> ConsulError {
        let page = documentationURL(ofSetting: setting, release)
        return ConsulError(
            .payloadTooLarge,
            "Request body(\(length) bytes) too large, max size: \(limit) bytes. See \(page)."
        )
    }

    /// The error for a body without a declared length, or whose limit is not configurable.
    static func bodyTooLarge(limit: Int) -> ConsulError {
        ConsulError(.payloadTooLarge, "Request body too large. Max allowed is \(limit) bytes.")
    }

    static func documentationURL(ofSetting setting: String, _ release: ConsulRelease) -> String {
        let site = release.has(.developerLinks) ? "developer.hashicorp.com" : "www.consul.io"
        return "https://\(site)/docs/agent/config/config-files#\(setting)"
    }
}

/// Consul's rules for the keys of the KV store (`consul agent/kvs_endpoint.go validateKVKey`).
enum KVKeyRules {
    static func validationError(of key: [UInt8], at agent: Agent) -> String? {
        let release = agent.identity.release
        if release.has(.keyChecks) {
            return validationError(of: key, release)
        }

        guard release.has(.keyFormat), !agent.requests.disablesUnprintableFilter else { return nil }

        if key.allSatisfy({ $0.isASCIILetter || $0.isASCIIDigit || ",_./-?&=".utf8.contains($0) }) {
            return nil
        }

        return #"invalid key name, keys should respect the "^[a-zA-Z0-9,_./\\-?&=]+$" format"#
    }

    static func validationError(of key: [UInt8], _ release: ConsulRelease) -> String? {
        let space = UInt8(ascii: " ")
        let slash = UInt8(ascii: "/")
        let spaces = "invalid key name, leading/trailing spaces are not allowed"
        let traversal = "invalid key name, path traversal is not allowed"

        if key.first == slash && release.has(.keysWithoutSlash) {
            return "invalid key name, must not begin with '/'"
        }
        if key.first == space || key.last == space {
            return spaces
        }
        if containsDotDot(key), key.split(separator: slash).contains(where: { $0.elementsEqual("..".utf8) }) {
            return traversal
        }

        // The key may be percent-encoded twice.
        guard key.contains(UInt8(ascii: "%")),
            let decoded = PercentEncoding.decodePath(key)
        else {
            return nil
        }

        if containsDotDot(decoded) {
            return traversal
        }
        return decoded.contains(space) ? spaces : nil
    }

    private static let dotDot = ByteSearch("..")

    private static func containsDotDot(_ text: [UInt8]) -> Bool {
        dotDot.isFound(in: text)
    }
}
