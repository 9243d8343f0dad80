// SPDX-License-Identifier: MIT

extension Call {
    /// Throws if ACLs are disabled (`checkACLDisabled`).
    func requireACLs() throws(ConsulError) {
        guard agent.requests.acl.isEnabled else { throw .aclsDisabled }
    }

    var primaryDatacenter: String { agent.primaryDatacenter }

    /// True if the agent's datacenter stores its own tokens (`LocalTokensEnabled`).
    var hasLocalTokens: Bool { agent.hasLocalTokens }

    /// Returns the datacenter for a request about tokens: the primary one if the agent's datacenter stores none.
    func tokenDatacenter(_ requested: String) -> String {
        hasLocalTokens ? requested : primaryDatacenter
    }

    func requireLocalTokens() throws(ConsulError) {
        guard hasLocalTokens else {
            throw .internal("Token replication is required for auth methods to function")
        }
    }

    func aclName(orReject message: String) throws(ConsulError) -> String {
        try requireACLs()
        return try name(orReject: message)
    }

    func decodeACL<Value: GoStruct>(_ failure: String) throws(ConsulError) -> Value {
        try decodeACL(failure) { body throws(JSONError) in try Value(json: body, release) }
    }

    func decodeACL<Value>(
        _ failure: String,
        _ read: ([UInt8]) throws(JSONError) -> Value
    ) throws(ConsulError) -> Value {
        if let fault = request.bodyError {
            throw .badRequest("\(failure): \(fault.goMessage)")
        }
        return try attempt(read(readJSONBody())) { .badRequest("\(failure): \(Self.reworded($0))") }
    }

    func aclRead(
        datacenter: String? = nil,
        _ options: QueryOptions,
        _ run: @escaping Read.Run
    ) -> Operation {
        var options = options
        options.datacenter = datacenter ?? options.datacenter
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .acl)
            return try run(&view)
        }
    }

    func aclList(_ kind: ACLRecordKind, _ run: @escaping Read.Run) throws(ConsulError) -> Operation {
        let options = try aclReadOptions()
        if kind.needsLocalTokens {
            try requireLocalTokens()
        }

        return aclRead(options) { (view) throws(ConsulError) in
            view.watch.insert(.table(kind.table))
            return try run(&view)
        }
    }

    /// Returns a read of the record named in the path. A blocking query wakes when that record changes or, if it
    /// doesn't exist, when any record in the table changes.
    func aclRecord<Record: ACLRecord & JSONWritable>(
        _ kind: ACLRecordKind,
        by key: String = "ID",
        in path: KeyPath<ACLTables, RecordTable<Record>>,
        _ find: @escaping (ACLTables, String) throws(ConsulError) -> Record?
    ) throws(ConsulError) -> Operation {
        let name = try aclName(orReject: "Missing \(kind.rawValue) \(key)")
        let options = try aclReadOptions()
        if kind.needsLocalTokens {
            try requireLocalTokens()
        }

        return aclRead(options) { (view) throws(ConsulError) in
            let record = try find(view.store.acl, name)
            view.watch.insert(record.map { WatchKey.record(kind.table, $0.secondaryKey) } ?? .table(kind.table))
            let index = view.store.acl[keyPath: path].index
            if let record {
                return .json(record, index: index)
            }

            let text = "Requested \(kind.rawValue) does not exist: ACL not found"
            return Reply(.notFound, body: .text(text), index: index, changeStatus: .notFound).with(.late)
        }
    }

    func aclReadOptions() throws(ConsulError) -> QueryOptions {
        try requireACLs()
        let options = try queryOptions()
        try rejectNamespaces()
        return options
    }

    func aclWrite(
        _ kind: String,
        _ metric: Metric.Event = .aclUpsert,
        in datacenter: String,
        _ prepare: @escaping Write.Preparation
    ) -> Operation {
        write(metric, [kind], in: datacenter) { (view) throws(ConsulError) in
            try view.authorizer().require(.write, .acl)
            return try prepare(&view)
        }
    }

    /// Returns a write that deletes the record named in the path. `command` returns nil if the record doesn't exist.
    func aclDeletion(
        _ kind: ACLRecordKind,
        by key: String = "ID",
        _ command: @escaping (ACLTables, String) throws(ConsulError) -> ACLCommand?
    ) throws(ConsulError) -> Operation {
        let name = try aclName(orReject: "Missing \(kind.rawValue) \(key)")
        try rejectNamespaces()

        if kind.needsLocalTokens {
            try requireLocalTokens()
        }

        let deletion = aclWrite(
            kind.metric,
            .aclDelete,
            in: kind.needsLocalTokens ? datacenter : primaryDatacenter
        ) { (view) throws(ConsulError) in
            guard let command = try command(view.store.acl, name) else {
                throw ConsulError(.forbidden, "\(kind.rawValue) does not exist: ACL not found")
            }
            return .change(command) { .bool(true) }
        }

        guard case .write(var write) = deletion else { return deletion }

        write.mapError = Write.mappingNotFound("Cannot find \(kind.rawValue) to delete")
        return .write(write)
    }
}

/// The kinds of records that clients read and delete in the same way.
enum ACLRecordKind: String {
    case policy, role
    case authMethod = "auth method"
    case bindingRule = "binding rule"

    /// True if records of this kind require a datacenter with local tokens. The other kinds are stored in the primary
    /// datacenter.
    var needsLocalTokens: Bool { self == .authMethod || self == .bindingRule }

    var metric: String { rawValue.filter { $0 != " " } }

    var table: WatchKey.Table {
        switch self {
        case .policy: .aclPolicies
        case .role: .aclRoles
        case .authMethod: .aclAuthMethods
        case .bindingRule: .aclBindingRules
        }
    }
}

extension Write {
    static func mappingNotFound(_ notFound: String) -> (ConsulError) -> ConsulError {
        { error in error.isACLNotFound ? .notFound(notFound) : error }
    }
}

extension Prepared {
    static func change(
        _ command: ACLCommand,
        _ render: @escaping () throws(ConsulError) -> Reply
    ) -> Prepared {
        .propose(.acl(command)) { (result) throws(ConsulError) in
            try result.throwIfRejected(command.failurePrefix)
            return try render()
        }
    }

    static func forwarded(_ write: Write, as method: String) -> Prepared {
        .perform { cluster, leader, done in
            cluster.request(.write(write), from: leader, method) { _, outcome in done(outcome.map(\.reply)) }
        }
    }
}

extension LeaderView {
    /// The primary datacenter; nil if this is the primary one.
    var otherPrimary: String? {
        agent.requests.acl.isPrimary ? nil : agent.requests.acl.primaryDatacenter
    }
}

extension LeaderView {
    /// Returns the token as Consul stores it, after it has collected the service identities in a map (`Deduplicate`).
    func inStoredOrder(_ token: ACLToken) -> ACLToken {
        guard token.serviceIdentities.count > 1 else { return token }

        var token = token
        token.serviceIdentities = cluster.random.storedOrders.inMapOrder(token.serviceIdentities)
        return token.hashed
    }

    var tokenWriter: ACLTokenWriter {
        ACLTokenWriter(
            acl: store.acl,
            now: now,
            storesTokens: agent.hasLocalTokens,
            isPrimary: agent.requests.acl.isPrimary,
            salt: cluster.random.salt
        )
    }
}
