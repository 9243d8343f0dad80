// SPDX-License-Identifier: MIT

/// The leader's controller for API gateways. It binds routes to listeners, and updates the status of gateways and
/// routes (`consul agent/consul/gateways`).
///
/// For each changed or deleted entry, it returns the commands to propose. Applying them changes other entries, which it
/// reconciles in turn, until nothing changes.
struct GatewayController {
    let store: StateStore
    let now: Instant

    /// Returns true if changes to entries of this kind can affect gateways or routes.
    static func isRelevant(_ kind: ConfigKind) -> Bool {
        kind.hasStatusController || kind == .boundAPIGateway || kind.isCertificate || affectsRouting(kind)
    }

    private static func affectsRouting(_ kind: ConfigKind) -> Bool {
        kind.isPartOfDiscoveryChain || kind == .serviceDefaults || kind == .proxyDefaults
    }

    private var gateways: [ConfigEntry] { store.configEntries.list(.apiGateway) }

    private var routes: [ConfigEntry] {
        store.configEntries.list(.httpRoute) + store.configEntries.list(.tcpRoute)
    }

    func commands(after kind: ConfigKind, _ name: String) -> [ConfigEntryCommand] {
        let entry = store.configEntries[kind, name]
        switch kind {
        case .apiGateway:
            return entry.map(reconcile(gateway:)) ?? deletion(ofBound: name)
        case .boundAPIGateway:
            if entry == nil {
                return orphaned(by: name)
            }
            return store.configEntries[.apiGateway, name] == nil ? deletion(ofBound: name) : []
        case .httpRoute, .tcpRoute:
            return entry.map(reconcile(route:)) ?? unbinding(of: kind, name)
        case .fileSystemCertificate, .inlineCertificate:
            return gateways.filter { $0.referencesCertificate(name) }.flatMap(reconcile(gateway:))
        default:
            return Self.affectsRouting(kind) ? routes.flatMap(reconcile(route:)) : []
        }
    }

    // MARK: Gateways

    private func reconcile(gateway: ConfigEntry) -> [ConfigEntryCommand] {
        let existing = store.configEntries[.boundAPIGateway, gateway.name]
        var bound = BoundGateway(gateway: gateway, existing: existing)
        let certificates = bound.bindCertificates(store)
        let areValid = certificates.allSatisfy { $0.status == "True" }
        var conditions: [GatewayCondition] = []
        conditions.set(certificates + [areValid ? .gatewayAccepted : .invalidCertificates])
        var commands: [ConfigEntryCommand] = []

        for route in routes {
            var routeConditions = route.conditions
            let binding = bound.bind(route, accepted: routeConditions.hasStatus(.routeAccepted))
            for parent in route.parents where parent.name == gateway.name {
                routeConditions.removeAll { $0.hasSameTypeAndSubject(.bound(parent)) }
            }

            routeConditions.set(binding.conditions)
            commands += routeConditions.update(route, at: now)
        }

        conditions.set(bound.conflicts)
        return conditions.update(gateway, at: now) + commands + bound.update(existing)
    }

    private func deletion(ofBound name: String) -> [ConfigEntryCommand] {
        guard let bound = store.configEntries[.boundAPIGateway, name] else { return [] }
        return [ConfigEntryCommand(.delete, bound, isConditional: true)]
    }

    /// Updates the status of the routes whose gateway was deleted.
    private func orphaned(by gateway: String) -> [ConfigEntryCommand] {
        routes.flatMap { route in
            var conditions = route.conditions
            for parent in route.parents(named: gateway) {
                conditions.set([.gatewayNotFound(parent)])
            }
            return conditions.update(route, at: now)
        }
    }

    // MARK: Routes

    private var boundGateways: [(earlier: ConfigEntry, bound: BoundGateway)] {
        store.configEntries.list(.boundAPIGateway).compactMap { entry in
            guard let gateway = store.configEntries[.apiGateway, entry.name] else { return nil }
            return BoundGateway(gateway: gateway, bound: entry).map { (entry, $0) }
        }
    }

    private func reconcile(route: ConfigEntry) -> [ConfigEntryCommand] {
        var conditions: [GatewayCondition] = []
        conditions.set(route.routedServices.map { acceptance(of: route, $0) })

        if route.routedServices.isEmpty {
            conditions.set([.noUpstreams])
        }

        let isAccepted = route.conditions.hasStatus(.routeAccepted)
        var bindings: [GatewayCondition] = []
        var commands: [ConfigEntryCommand] = []
        var changes: [ConfigEntryCommand] = []

        for (existing, entry) in boundGateways {
            var bound = entry
            let binding = bound.bind(route, accepted: isAccepted)
            bindings += binding.conditions

            if binding.didChange {
                changes += bound.update(existing)
            }

            var gatewayConditions = bound.gateway.conditions
            gatewayConditions.set(bound.conflicts)
            commands += gatewayConditions.update(bound.gateway, at: now)
        }

        conditions.set(bindings)
        for parent in route.parents where !bindings.contains(where: { $0.subject == parent }) {
            conditions.set([.gatewayNotFound(parent)])
        }

        return commands + conditions.update(route, at: now) + changes
    }

    /// Returns whether a route to a service is accepted. The service's chain must compile and have the route's
    /// protocol.
    private func acceptance(of route: ConfigEntry, _ service: String) -> GatewayCondition {
        do {
            let chain = try store.proposedChain(of: service, nil)
            return chain.protocolName == route.routedProtocol
                ? .routeAccepted
                : .invalidChain("route protocol does not match targeted service protocol")
        } catch {
            return .invalidChain(error.message)
        }
    }

    private func unbinding(of kind: ConfigKind, _ name: String) -> [ConfigEntryCommand] {
        boundGateways.flatMap { existing, entry in
            var bound = entry
            return bound.unbind(kind, name) ? bound.update(existing) : []
        }
    }
}

extension ConfigEntry {
    fileprivate func referencesCertificate(_ name: String) -> Bool {
        body.records("Listeners").contains { listener in
            (listener.record("TLS")?.records("Certificates") ?? []).contains { $0.text("Name") == name }
        }
    }
}

/// Reconciles the API gateways when an entry that affects them changes.
final class GatewayReconciler: LeaderRoutine {
    private unowned let leader: any Leader
    /// Changed entries that the gateway controller has not processed yet, in order and without duplicates.
    private var queue: [(kind: ConfigKind, name: String)] = []
    /// True while the commands for an entry are being committed.
    private var isBusy = false

    init(of leader: any Leader) {
        self.leader = leader
    }

    func begin() {
        for kind in [ConfigKind.apiGateway, .httpRoute, .tcpRoute, .boundAPIGateway] {
            for entry in leader.store.configEntries.list(kind) {
                add(kind, entry.name)
            }
        }
        processNext()
    }

    func applied(_ command: Command, _ result: CommandResult) {
        guard case .configEntry(let command) = command,
            GatewayController.isRelevant(command.entry.kind)
        else {
            return
        }

        // A rejected write changes nothing. Reconciling would only make the controller retry its own write forever.
        if case .rejected = result {
            return
        }

        add(command.entry.kind, command.entry.name)
        processNext()
    }

    private func add(_ kind: ConfigKind, _ name: String) {
        if !queue.contains(where: { $0.kind == kind && $0.name == name }) {
            queue.append((kind, name))
        }
    }

    /// Processes entries until one requires writes. The remaining entries wait until those writes are committed.
    private func processNext() {
        while !isBusy, !queue.isEmpty {
            let (kind, name) = queue.removeFirst()
            let controller = GatewayController(store: leader.store, now: leader.clock)
            let commands = controller.commands(after: kind, name)
            isBusy = !commands.isEmpty
            propose(commands[...])
        }
    }

    /// Proposes the commands one at a time. Stops at the first failure.
    private func propose(_ commands: ArraySlice<ConfigEntryCommand>) {
        guard let command = commands.first else { return }

        leader.propose(.configEntry(command), owner: self) { routine, outcome in
            guard case .success = outcome else { return }
            if commands.count > 1 {
                return routine.propose(commands.dropFirst())
            }
            routine.isBusy = false
            routine.processNext()
        }
    }
}
