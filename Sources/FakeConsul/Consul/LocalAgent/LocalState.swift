// SPDX-License-Identifier: MIT

/// The services and checks of one agent, and whether they are in sync with the catalog (`consul agent/local`).
struct LocalState: Sendable {
    enum Signal: Equatable, Sendable {
        case syncRequested
        /// The service with this ID or one of its checks changed. Blocking queries on it must wake.
        case touched(service: String)
        case aliasesNotified(service: String)
        /// Only the output of a check changed, so it is synced later (`check_update_interval`).
        case syncDeferred(check: String)
    }

    struct Service: Sendable {
        /// Nil for a service that exists only in the catalog, where it must be removed.
        var service: NodeService?
        var token = ""
        var isInSync = false
        /// Removed here, but not yet from the catalog.
        var isDeleted = false
        var isLocallyDefined = false
        /// Registered along with another service, and removed along with it.
        var isSidecar = false
        /// Higher for entries that were added later. An entry keeps its rank when it is replaced.
        var rank: UInt64 = 0
    }

    struct Check: Sendable {
        /// Nil for a check that exists only in the catalog, where it must be removed.
        var check: HealthCheck?
        var token = ""
        var isInSync = false
        var isDeleted = false
        var isLocallyDefined = false
        /// The time at which the check became critical; nil if it is not.
        var criticalSince: Instant?
        var hasDeferredSync = false
        /// True if a test has set the status, which then ignores probes until the check is registered again.
        var isPinned = false
        /// Higher for entries that were added later. An entry keeps its rank when it is replaced.
        var rank: UInt64 = 0
    }

    var checkSettings = AgentConfiguration.Checks(updateInterval: .zero)
    let nodeName: String

    var services = SortedMap<Service>() { didSet { servicesVersion &+= 1 } }
    private(set) var servicesVersion: UInt64 = 0
    var checks = SortedMap<Check>()
    /// The IDs of each service's checks. This index avoids a linear search among thousands of checks.
    private var checkIDs = SortedMap<SortedMap<Bool>>()
    var isNodeInSync = false
    private(set) var signals: [Signal] = []
    private var lastRank: UInt64 = 0

    init(nodeName: String) {
        self.nodeName = nodeName
    }

    mutating func nextRank() -> UInt64 {
        lastRank += 1
        return lastRank
    }

    mutating func record(_ signal: Signal) {
        signals.append(signal)
    }

    mutating func takeSignals() -> [Signal] {
        signals.takeAll()
    }

    /// Takes the pending notifications for aliases of removed services, and returns the IDs of those services.
    mutating func takeRemovedAliasTargets() -> [String] {
        var removed = SortedMap<Bool>()
        var others: [Signal] = []
        for signal in signals {
            if case .aliasesNotified(let id) = signal, services[id]?.isDeleted == true {
                removed[id] = true
            } else {
                others.append(signal)
            }
        }

        signals = others
        return removed.keys
    }

    func service(_ id: String) -> NodeService? {
        guard let entry = services[id], !entry.isDeleted else { return nil }
        return entry.service
    }

    func check(_ id: String) -> HealthCheck? {
        guard let entry = checks[id], !entry.isDeleted else { return nil }
        return entry.check
    }

    var allServices: [NodeService] {
        services.pairs.compactMap { $0.value.isDeleted ? nil : $0.value.service }
    }

    var allChecks: [HealthCheck] { checks.pairs.compactMap { $0.value.isDeleted ? nil : $0.value.check } }

    func checks(ofService id: String) -> [HealthCheck] {
        entries(ofService: id).compactMap(\.check)
    }

    func entries(ofService id: String) -> [Check] {
        (checkIDs[id]?.keys ?? []).compactMap { checks[$0] }.filter { !$0.isDeleted }
    }

    /// Returns the IDs of some services, in an order in which Consul could iterate over its map of services.
    func idsOfServices(inMapOrder random: inout SeededRandom, where isIncluded: (Service) -> Bool) -> [String] {
        random.inMapOrder(services.pairs, insertedBy: { $0.value.rank }, where: { isIncluded($0.value) }).map(\.key)
    }

    /// Returns the IDs of some checks, in an order in which Consul could iterate over its map of checks.
    func idsOfChecks(inMapOrder random: inout SeededRandom, where isIncluded: (Check) -> Bool) -> [String] {
        random.inMapOrder(checks.pairs, insertedBy: { $0.value.rank }, where: { isIncluded($0.value) }).map(\.key)
    }

    /// Adds, replaces or removes a check.
    mutating func set(check id: String, to entry: Check?) {
        if let service = checks[id]?.check?.serviceID, var ids = checkIDs[service] {
            ids[id] = nil
            checkIDs[service] = ids.isEmpty ? nil : ids
        }

        if let service = entry?.check?.serviceID {
            if checkIDs[service] == nil {
                checkIDs[service] = [:]
            }
            checkIDs[service]?[id] = true
        }

        checks[id] = entry
    }

    mutating func add(_ service: NodeService, token: String, isLocallyDefined: Bool, isSidecar: Bool) {
        var entry = Service(
            service: service,
            token: token,
            isLocallyDefined: isLocallyDefined,
            isSidecar: isSidecar
        )

        let old = services[service.id]
        entry.rank = old?.rank ?? nextRank()
        if let known = old?.service {
            entry.isInSync = service.isSame(as: known)
        }

        services[service.id] = entry
        record(.touched(service: service.id))

        if old == nil {
            record(.aliasesNotified(service: service.id))
        }

        record(.syncRequested)
    }

    /// Marks a service as removed, until the catalog no longer has it. Returns false if there is none.
    mutating func removeService(_ id: String) -> Bool {
        guard var entry = services[id], !entry.isDeleted else { return false }

        entry.isInSync = false
        entry.isDeleted = true
        services[id] = entry
        record(.touched(service: id))
        record(.aliasesNotified(service: id))
        record(.syncRequested)
        return true
    }

    mutating func pruneService(_ id: String) {
        services[id] = nil
        for check in checkIDs[id]?.keys ?? [] where checks[check]?.isDeleted == true {
            set(check: check, to: nil)
        }
    }

    /// Returns Consul's error message if the check's service does not exist, otherwise nil.
    mutating func add(_ check: HealthCheck, token: String, isLocallyDefined: Bool) -> String? {
        var check = check
        if checkSettings.discardOutput {
            check.output = ""
        }

        check.node = nodeName
        if !check.serviceID.isEmpty && services[check.serviceID] == nil {
            return "Check ID \(GoQuote.quote(check.id)) refers to non-existent service ID "
                + GoQuote.quote(check.serviceID)
        }

        var entry = Check(check: check, token: token, isLocallyDefined: isLocallyDefined)
        let old = checks[check.id]
        entry.rank = old?.rank ?? nextRank()
        if let old {
            if let known = old.check {
                entry.isInSync = check.isSame(as: known)
            }

            if old.hasDeferredSync {
                entry.hasDeferredSync = true
                entry.isInSync = false
            }
        }

        set(check: check.id, to: entry)
        record(.aliasesNotified(service: check.serviceID))
        record(.syncRequested)
        return nil
    }

    mutating func pin(check id: String, status: HealthStatus, output: String, at now: Instant) {
        checks[id]?.isPinned = false
        update(check: id, status: status, output: output, at: now)
        checks[id]?.isPinned = true
    }

    /// Sets the status and output of a check. If only the output changes, it is synced later.
    mutating func update(check id: String, status: HealthStatus, output: String, at now: Instant) {
        guard var entry = checks[id], !entry.isDeleted, !entry.isPinned, var check = entry.check else { return }

        let output = checkSettings.discardOutput ? "" : output
        entry.criticalSince = status == .critical ? entry.criticalSince ?? now : nil
        let keepsStatus = check.status == status
        if !(keepsStatus && check.output.hasSameBytes(as: output)) {
            check.status = status
            check.output = output

            if keepsStatus && checkSettings.updateInterval > .zero {
                if !entry.hasDeferredSync {
                    record(.syncDeferred(check: id))
                }
                entry.hasDeferredSync = true
            } else {
                entry.isInSync = false
                record(.aliasesNotified(service: check.serviceID))
                record(.syncRequested)
            }

            entry.check = check
        }

        checks[id] = entry
    }

    mutating func deferredSyncDue(check id: String) {
        guard var entry = checks[id], entry.hasDeferredSync else { return }

        entry.hasDeferredSync = false
        if !entry.isDeleted {
            entry.isInSync = false
            record(.syncRequested)
        }

        checks[id] = entry
    }

    mutating func removeCheck(_ id: String) {
        guard var entry = checks[id], !entry.isDeleted else { return }
        record(.aliasesNotified(service: entry.check?.serviceID ?? ""))
        entry.isInSync = false
        entry.isDeleted = true
        checks[id] = entry
        record(.syncRequested)
    }

    // MARK: Permissions

    /// Checks that the token may register the service. This also requires permission for the service that it replaces,
    /// and for a proxy's destination service.
    func vet(registering service: NodeService, by authorizer: Authorizer) throws(ConsulError) {
        try authorizer.require(.write, .service(service.name))
        if let existing = self.service(service.id) {
            try authorizer.require(.write, .service(existing.name))
        }
        guard service.kind == .connectProxy else { return }
        try authorizer.require(.write, .service(service.proxy.destinationServiceName))
    }

    func vet(updatingService id: String, by authorizer: Authorizer) throws(ConsulError) {
        guard let existing = service(id) else {
            throw .notFound(
                "Unknown service ID \(GoQuote.quote(id)). Ensure that the service ID is passed, not the service name."
            )
        }
        try authorizer.require(.write, .service(existing.name))
    }

    /// Requires write permission for the service or node of a new check, and of the check that it replaces.
    func vet(registering check: HealthCheck, by authorizer: Authorizer) throws(ConsulError) {
        try authorizer.require(.write, owner(of: check))
        if let existing = self.check(check.id) {
            try authorizer.require(.write, owner(of: existing))
        }
    }

    func vet(updatingCheck id: String, by authorizer: Authorizer) throws(ConsulError) {
        guard let existing = check(id) else {
            throw .notFound(
                "Unknown check ID \(GoQuote.quote(id)). Ensure that the check ID is passed, not the check name."
            )
        }
        try authorizer.require(.write, owner(of: existing))
    }

    private func owner(of check: HealthCheck) -> ACLResource {
        check.serviceName.isEmpty ? .node(nodeName) : .service(check.serviceName)
    }

    /// Returns the checks that the token may read. Service checks need permission for the service, others for the node.
    func visible(_ checks: [HealthCheck], to authorizer: Authorizer) -> [HealthCheck] {
        authorizer.isUnrestricted ? checks : checks.filter { authorizer.allows(.read, owner(of: $0)) }
    }
}
