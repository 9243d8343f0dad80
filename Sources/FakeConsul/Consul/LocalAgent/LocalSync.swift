// SPDX-License-Identifier: MIT

struct LocalWrite: Sendable {
    enum Target: Equatable, Sendable {
        case node
        case service(String)
        case check(String)
        case removedService(String)
        case removedCheck(String)
    }

    enum Outcome: Equatable, Sendable {
        case done
        /// ACLs denied the write for the token with this accessor ID. It is not retried before the next full sync.
        case denied(accessor: String)
        /// The write failed with this message. A later sync retries it.
        case failed(String)
    }

    let target: Target
    var token = ""
    var service: NodeService?
    var checks: [HealthCheck] = []
    var skipsNodeUpdate = false
}

/// One sync, which tries to write each out-of-sync record once: the node, then services, then checks (`consul
/// agent/local SyncChanges`). Consul keeps the services and the checks in maps, so their order is random.
struct LocalSyncRun: Sendable {
    private var isNodePending: Bool
    private var services: ArraySlice<String>
    private var checks: ArraySlice<String>
    private var errors: [String] = []
    private var didNodeFail = false

    /// - Parameter token: limits the sync to the services and checks that were registered with it; nil for all records.
    init(over state: LocalState, onlyFor token: String?, using random: inout SeededRandom) {
        func isIncluded(_ own: String) -> Bool {
            token == nil || own == token
        }

        isNodePending = token == nil
        // A request adds its service and the sidecar in two steps, and the first step already starts a sync.
        let pending = state.idsOfServices(inMapOrder: &random) {
            ($0.isDeleted || !$0.isInSync) && isIncluded($0.token)
        }
        let isAddedLater = { (id: String) in state.services[id].map { $0.isSidecar && !$0.isLocallyDefined } == true }
        services = (pending.filter { !isAddedLater($0) } + pending.filter(isAddedLater))[...]
        checks = state.idsOfChecks(inMapOrder: &random) { ($0.isDeleted || !$0.isInSync) && isIncluded($0.token) }[...]
    }

    mutating func next(in state: inout LocalState, tokens: AgentTokens) -> LocalWrite? {
        if isNodePending {
            isNodePending = false
            if !state.isNodeInSync {
                return LocalWrite(target: .node, token: tokens.agentOrUser)
            }
        }

        while let id = services.popFirst() {
            if let write = state.write(forService: id, tokens: tokens) {
                return write
            }
        }

        while let id = checks.popFirst() {
            if let write = state.write(forCheck: id, tokens: tokens) {
                return write
            }
        }

        return nil
    }

    /// The error message for the log, in the format of HashiCorp's go-multierror; nil if there were no errors.
    var failure: String? {
        guard let first = errors.first else { return nil }
        if didNodeFail {
            return first
        }
        return GoMultiError.text(errors)
    }

    /// Handles the outcome of the last write. If the node's own record cannot be written, the run ends.
    mutating func receive(_ outcome: LocalWrite.Outcome, of write: LocalWrite) {
        guard case .failed(let error) = outcome else { return }

        errors.append(error)
        if write.target == .node {
            didNodeFail = true
            services = []
            checks = []
        }
    }
}

extension AgentTokens {
    var agentOrUser: String { agent.isEmpty ? user : agent }
}

extension LocalState {
    fileprivate func write(forService id: String, tokens: AgentTokens) -> LocalWrite? {
        guard let entry = services[id] else { return nil }

        if entry.isDeleted {
            return LocalWrite(target: .removedService(id), token: tokens.agentOrUser)
        }

        guard !entry.isInSync, let service = entry.service else { return nil }

        let token = token(entry.token, isLocallyDefined: entry.isLocallyDefined, tokens)
        let piggybackedChecks = entries(ofService: id).filter {
            !$0.isInSync && self.token($0.token, isLocallyDefined: $0.isLocallyDefined, tokens) == token
        }
        return LocalWrite(
            target: .service(id),
            token: token,
            service: service,
            checks: piggybackedChecks.compactMap(\.check),
            skipsNodeUpdate: isNodeInSync
        )
    }

    fileprivate mutating func write(forCheck id: String, tokens: AgentTokens) -> LocalWrite? {
        guard let entry = checks[id] else { return nil }

        if entry.isDeleted {
            return LocalWrite(target: .removedCheck(id), token: tokens.agentOrUser)
        }

        guard !entry.isInSync, let check = entry.check else { return nil }

        checks[id]?.hasDeferredSync = false
        return LocalWrite(
            target: .check(id),
            token: token(entry.token, isLocallyDefined: entry.isLocallyDefined, tokens),
            service: service(check.serviceID),
            checks: [check],
            skipsNodeUpdate: isNodeInSync
        )
    }

    /// Returns the record's own token, else the token for configuration files, else the agent's default token.
    private func token(_ own: String, isLocallyDefined: Bool, _ tokens: AgentTokens) -> String {
        if !own.isEmpty {
            return own
        }
        if isLocallyDefined && !tokens.configFileRegistration.isEmpty {
            return tokens.configFileRegistration
        }

        return tokens.user
    }

    /// Marks the written records as in sync. This includes writes that ACLs deny, so that they are not retried
    /// immediately.
    mutating func receive(_ outcome: LocalWrite.Outcome, of write: LocalWrite) {
        if case .failed = outcome {
            return
        }

        let isDone = outcome == .done
        switch write.target {
        case .node:
            isNodeInSync = true
        case .service(let id):
            services[id]?.isInSync = true
            for check in write.checks {
                checks[check.id]?.isInSync = true
            }
            if isDone {
                isNodeInSync = true
            }
        case .check(let id):
            checks[id]?.isInSync = true
            if isDone {
                isNodeInSync = true
            }
        case .removedService(let id):
            if isDone {
                pruneService(id)
            } else {
                services[id]?.isInSync = true
            }
        case .removedCheck(let id):
            if isDone {
                set(check: id, to: nil)
            } else {
                checks[id]?.isInSync = true
            }
        }
    }

    /// Compares the catalog with the local state and marks what must be written or removed. Services and checks that
    /// the agent does not know are removed from the catalog, except those that the servers maintain: the service
    /// `consul` and the check `serfHealth`.
    mutating func compare(with catalog: CatalogNodeView, node: Node) {
        let isSame = catalog.node.map { known in
            known.id.hasSameBytes(as: node.id) && known.taggedAddresses == node.taggedAddresses
                && known.locality == node.locality && known.meta == node.meta
        }

        if isSame != true {
            isNodeInSync = false
        }

        compareServices(with: catalog.services)
        compareChecks(with: catalog.checks)
    }

    /// Makes the next sync write the services and checks that have this token, without a comparison.
    mutating func markOutOfSync(registeredWith token: String) {
        for (id, entry) in services.pairs where entry.token == token {
            services[id]?.isInSync = false
        }
        for (id, entry) in checks.pairs where entry.token == token {
            checks[id]?.isInSync = false
        }
    }

    private mutating func compareServices(with remote: [NodeService]) {
        for remoteService in remote {
            guard var entry = services[remoteService.id] else {
                if remoteService.id.hasSameBytes(as: "consul") {
                    continue
                }
                let rank = nextRank()
                services[remoteService.id] = Service(isDeleted: true, rank: rank)
                continue
            }
            guard !entry.isDeleted, var service = entry.service else { continue }

            if service.enableTagOverride {
                service.tags = remoteService.tags
            }

            for (name, address) in remoteService.taggedAddresses?.pairs ?? [] where name.hasPrefix("consul-") {
                service.taggedAddresses = service.taggedAddresses ?? [:]
                service.taggedAddresses?[name] = address
            }

            entry.service = service
            entry.isInSync = service.isSame(as: remoteService)
            services[remoteService.id] = entry
        }

        let known = SortedMap(remote.map { (key: $0.id, value: true) })
        for id in services.keys where known[id] == nil {
            services[id]?.isInSync = false
        }
    }

    private mutating func compareChecks(with remote: [HealthCheck]) {
        for remoteCheck in remote {
            guard var entry = checks[remoteCheck.id] else {
                if remoteCheck.id.hasSameBytes(as: HealthCheck.serfHealthID) {
                    continue
                }
                let rank = nextRank()
                checks[remoteCheck.id] = Check(isDeleted: true, rank: rank)
                continue
            }
            guard !entry.isDeleted, var check = entry.check else { continue }

            if checkSettings.updateInterval > .zero && entry.hasDeferredSync {
                check.output = remoteCheck.output
            }

            entry.isInSync = check.isSame(as: remoteCheck)
            checks[remoteCheck.id] = entry
        }

        let known = SortedMap(remote.map { (key: $0.id, value: true) })
        for id in checks.keys where known[id] == nil {
            checks[id]?.isInSync = false
        }
    }
}

struct LocalSyncQueue: Sendable {
    enum Origin: Equatable, Sendable {
        case antiEntropy(inFull: Bool)
        /// A request waits for the sync that has this ticket.
        case request(UInt64)
        /// Only the records with this token are written.
        case seedData(token: String)
    }

    private(set) var waiting: [Origin] = []
    var run: LocalSyncRun?
    /// True while a sync is starting or ending. New syncs have to wait.
    var isAdvancing = false
    private(set) var origin: Origin?
    private var lastTicket: UInt64 = 0
    private var openTickets: Set<UInt64> = []

    var isWriting: Bool { run != nil }

    mutating func append(_ origin: Origin) {
        waiting.append(origin)
    }

    mutating func appendForRequest() -> UInt64 {
        lastTicket += 1
        openTickets.insert(lastTicket)
        append(.request(lastTicket))
        return lastTicket
    }

    func isDone(_ ticket: UInt64) -> Bool {
        !openTickets.contains(ticket)
    }

    mutating func begin(over state: LocalState, using random: inout SeededRandom) -> Bool {
        guard run == nil, !waiting.isEmpty else { return false }
        origin = waiting.removeFirst()
        let token: String? = if case .seedData(let token)? = origin { token } else { nil }
        run = LocalSyncRun(over: state, onlyFor: token, using: &random)
        return true
    }

    mutating func end() -> (origin: Origin, failure: String?)? {
        guard let run, let origin else { return nil }

        self.run = nil
        self.origin = nil
        if case .request(let ticket) = origin {
            openTickets.remove(ticket)
        }

        return (origin, run.failure)
    }
}

struct CatalogNodeView: Sendable {
    var node: Node?
    var services: [NodeService] = []
    var checks: [HealthCheck] = []
}
