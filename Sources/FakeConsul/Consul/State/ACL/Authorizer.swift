// SPDX-License-Identifier: MIT

final class Authorizer {
    /// The decision if no rule matches (`consul acl/static_authorizer.go`).
    enum Fallback: Sendable {
        case deny
        /// Allows everything except access to ACLs and snapshots.
        case allow
        case manage

        /// Converts a configuration's default policy.
        init(policy: String) {
            self = policy == "allow" ? .allow : .deny
        }
    }

    let accessorID: String
    /// True if ACLs are disabled. Then everything is allowed, and nothing needs to be filtered.
    let isUnrestricted: Bool
    private let rules: CompiledACLRules?
    private let fallback: Fallback
    /// True if the token may not read any nodes, services, keys, sessions, events or queries.
    private let deniesReads: Bool
    private var recordsDenials = false
    /// The first read permission that a copy from `recordingDenials` has denied, such as `'node:read' on "c1"`.
    private(set) var missingPermission: String?

    /// The accessor ID of the anonymous token, which applies to requests without a token.
    static let anonymousID = "00000000-0000-0000-0000-000000000002"
    /// The accessor ID of a token that no server could resolve, so that the `down_policy` applies.
    static let unresolvedID = "primary-dc-down"

    init(
        accessorID: String,
        rules: CompiledACLRules? = nil,
        fallback: Fallback,
        isUnrestricted: Bool = false,
        deniesReads: Bool = false
    ) {
        self.accessorID = accessorID
        self.isUnrestricted = isUnrestricted
        self.rules = rules
        self.fallback = fallback
        self.deniesReads = deniesReads
    }

    // It never changes, because it records no denials.
    nonisolated(unsafe) static let unrestricted = Authorizer(accessorID: "", fallback: .manage, isUnrestricted: true)

    /// A prefix for a token's secret. The prefixed token resolves to the original token's `withReadsDenied` authorizer.
    static let denyReadsPrefix: Character = "\u{1}"

    /// An authorizer with the same permissions, except that it may not read nodes, services, keys, sessions, events or
    /// queries. If ACLs are disabled, it identifies as the anonymous token.
    var withReadsDenied: Authorizer {
        let id = isUnrestricted ? Self.anonymousID : accessorID
        return Authorizer(accessorID: id, rules: rules, fallback: fallback, deniesReads: true)
    }

    func allows(_ access: ACLAccess, _ resource: ACLResource) -> Bool {
        if deniesReads, access != .write, Self.hiddenKinds.contains(resource.kind) {
            return false
        }

        let isAllowed =
            switch rules?.decision(access, resource) ?? .undecided {
            case .allow: true
            case .deny: false
            case .undecided: allowsByDefault(resource)
            }

        if !isAllowed, recordsDenials, access != .write, missingPermission == nil {
            missingPermission = Self.permission(access, resource)
        }
        return isAllowed
    }

    /// Returns an authorizer for one read, which can tell afterwards why results were hidden.
    func recordingDenials() -> Authorizer {
        guard !isUnrestricted, accessorID != Self.unresolvedID else { return self }
        let copy = Authorizer(accessorID: accessorID, rules: rules, fallback: fallback, deniesReads: deniesReads)
        copy.recordsDenials = true
        return copy
    }

    private static func permission(_ access: ACLAccess, _ resource: ACLResource) -> String {
        "'\(resource.kind):\(access.rawValue)'" + (resource.name.isEmpty ? "" : " on \"\(resource.name)\"")
    }

    private static let hiddenKinds: Set = ["node", "service", "key", "session", "event", "query"]

    private func allowsByDefault(_ resource: ACLResource) -> Bool {
        switch (fallback, resource) {
        case (.manage, _): true
        case (.deny, _), (.allow, .acl), (.allow, .snapshot): false
        case (.allow, _): true
        }
    }

    /// Throws if the token lacks a permission.
    ///
    /// - Throws: Consul's error with status 403, which names the token and the missing permission.
    func require(_ access: ACLAccess, _ resource: ACLResource) throws(ConsulError) {
        guard allows(access, resource) else { throw denial(access, resource) }
    }

    /// Returns the error for a missing permission (`consul acl/errors.go PermissionDeniedError`).
    func denial(_ access: ACLAccess, _ resource: ACLResource) -> ConsulError {
        let isAnonymous = accessorID == Self.anonymousID
        var text = "Permission denied: " + (isAnonymous ? "anonymous token" : "token with AccessorID '\(accessorID)'")
        text += " lacks permission " + Self.permission(access, resource)
        if isAnonymous {
            text += ". The anonymous token is used implicitly when a request does not specify a token."
        }

        var error = terseDenial(access, resource)
        error.message = text
        return error
    }

    /// Returns the error of those endpoints that only say "Permission denied".
    func terseDenial(_ access: ACLAccess, _ resource: ACLResource) -> ConsulError {
        var error = ConsulError.permissionDenied
        error.missingPermission = accessorID == Self.unresolvedID ? nil : Self.permission(access, resource)
        return error
    }

    // MARK: Authorizing writes before the leader proposes an entry

    /// Vets the commands that agents send themselves, for example for anti-entropy.
    func vet(_ command: Command, against catalog: Catalog) throws(ConsulError) {
        switch command {
        case .register(let command):
            if let service = command.service {
                try vet(service)
            }
            try vet(command, against: catalog)
        case .deregister(let command):
            try vet(command, against: catalog)
        case .kv(let verb, let pair):
            try vet(verb, pair.key)
        case .session, .transaction, .autopilot, .connect, .peering, .acl, .coordinates, .preparedQuery, .federation,
            .configEntry, .intention, .manualVIPs:
            break
        }
    }

    /// Vets one operation of a transaction (`consul agent/consul/txn_endpoint.go preCheck`). Plain reads always pass,
    /// because results that the token may not read are removed from the response.
    func vet(_ operation: TransactionOperation, exemptsConsul: Bool = true) throws(ConsulError) {
        switch operation {
        case .kv(let verb, let pair):
            try vet(verb, pair.key)
        case .node(.get, _), .service(.get, _, _), .check(.get, _):
            break
        case .node(_, let node):
            try require(.write, .node(node.name))
        case .service(_, let service, _):
            try vet(service, exemptsConsul: exemptsConsul)
        case .check(_, let check):
            try require(.write, check.serviceID.isEmpty ? .node(check.node) : .service(check.serviceName))
        }
    }

    /// Vets a change to the KV store, or an operation on it (`consul agent/consul/kvs_endpoint.go kvsPreApply`).
    func vet(_ verb: KVVerb, _ key: KVKey) throws(ConsulError) {
        switch verb {
        case .get, .getTree, .getOrEmpty: break
        case .checkSession, .checkIndex: try require(.read, .key(key))
        case .deleteTree: try require(.write, .keyPrefix(key))
        default: try require(.write, .key(key))
        }
    }

    /// Vets a service registration (`servicePreApply`). A proxy also needs write access to the service that it
    /// represents, because clients find the proxy in its place.
    func vet(_ service: NodeService, exemptsConsul: Bool = true) throws(ConsulError) {
        // Servers register themselves under this name.
        if !(exemptsConsul && service.name.hasSameBytes(as: "consul")) {
            try require(.write, .service(service.name))
        }
        guard service.kind == .connectProxy else { return }
        try require(.write, .service(service.proxy.destinationServiceName))
    }

    /// Vets a registration of a node, service and checks (`vetRegisterWithACL`). Write access to the node is only
    /// needed if the registration creates or changes it.
    ///
    /// - Throws: a permission error, or Consul's error for a check that doesn't belong to the registration.
    func vet(_ command: RegisterCommand, against catalog: Catalog) throws(ConsulError) {
        let node = catalog.node(nameOrID: command.node.name)
        if node.map(command.changes) ?? true {
            try require(.write, .node(command.node.name))
        }

        let registered = { (id: String) in
            node
                .flatMap { catalog.service(id, onNode: $0.name)?.value.service }
                .flatMap { $0.id.hasSameBytes(as: id) ? $0 : nil }
        }

        if let service = command.service {
            try require(.write, .service(service.name))
            if let replaced = registered(service.id), !allows(.write, .service(replaced.name)) {
                throw terseDenial(.write, .service(replaced.name))
            }
        }

        for check in command.checks {
            try vet(check, of: command, besides: registered)
        }
    }

    private func vet(
        _ check: HealthCheck,
        of command: RegisterCommand,
        besides registered: (String) -> NodeService?
    ) throws(ConsulError) {
        let node = command.node.name
        guard check.node.isSameName(as: node) else {
            throw .internal(
                "Node '\(check.node)' for check '\(check.id)' doesn't match register request node '\(node)'"
            )
        }

        if check.serviceID.isEmpty {
            return try require(.write, .node(node))
        }
        if command.service?.id.hasSameBytes(as: check.serviceID) == true {
            return
        }

        guard let other = registered(check.serviceID) else {
            throw .internal("Unknown service ID '\(check.serviceID)' for check ID '\(check.id)'")
        }

        try require(.write, .service(other.name))
    }

    /// Vets a deregistration (`vetDeregisterWithACL`). Write access to the node is enough to remove anything from it.
    func vet(_ command: DeregisterCommand, against catalog: Catalog) throws(ConsulError) {
        if allows(.write, .node(command.node)) {
            return
        }

        if !command.serviceID.isEmpty {
            guard let service = catalog.service(command.serviceID, onNode: command.node)?.value.service else {
                throw .internal("Unknown service ID '\(command.serviceID)'")
            }
            return try require(.write, .service(service.name))
        }

        guard !command.checkID.isEmpty else { throw denial(.write, .node(command.node)) }
        guard let check = catalog.check(command.checkID, onNode: command.node)?.value else {
            throw .internal("Unknown check ID '\(command.checkID)'")
        }

        try require(.write, check.serviceID.isEmpty ? .node(command.node) : .service(check.serviceName))
    }
}

extension ConsulError {
    /// The short form of the error, without token and resource.
    static let permissionDenied = ConsulError(.forbidden, "Permission denied")
}

/// A cache of authorizers by token. Any change to the ACL tables clears it.
///
/// This is a class because read-only operations on the store populate it.
final class AuthorizerCache {
    private struct Entry {
        let authorizer: Authorizer
        let token: ACLToken
    }

    private var entries: [KVKey: Entry] = [:]

    /// The same limit as in Consul's servers.
    private static let capacity = 1024

    /// Returns the cached authorizer for a secret, or nil if there is none or the token has expired.
    func authorizer(for secret: String, at now: Instant) -> Authorizer? {
        guard let entry = entries[KVKey(secret)], !entry.token.isExpired(at: now) else { return nil }
        return entry.authorizer
    }

    func insert(_ authorizer: Authorizer, for token: ACLToken) {
        if entries.count >= Self.capacity {
            entries.removeAll()
        }
        entries[token.key] = Entry(authorizer: authorizer, token: token)
    }

    func removeAll() {
        entries.removeAll()
    }
}

extension Authorizer {
    /// Returns the name of a token in the agent's log.
    static func logName(ofAccessor id: String) -> String {
        id == anonymousID ? "anonymous token" : id
    }
}
