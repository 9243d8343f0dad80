// SPDX-License-Identifier: MIT

/// An API gateway and the routes and certificates that are bound to its listeners
/// (`consul agent/consul/gateways gatewayMeta`).
struct BoundGateway {
    let gateway: ConfigEntry
    /// The gateway's entry of kind `bound-api-gateway`.
    private(set) var bound: ConfigEntry
    private var listeners: [Listener]
    private var services: SortedMap<[ConfigRecord]>

    fileprivate struct Listener {
        let name: String
        let protocolName: String
        let hostname: String
        var certificates: [ConfigRecord] = []
        var routes: [ConfigRecord] = []
    }

    /// Creates a gateway whose listeners have no routes or certificates yet.
    init(gateway: ConfigEntry, existing: ConfigEntry?) {
        self.gateway = gateway
        bound = existing ?? ConfigEntry(.boundAPIGateway, name: gateway.name)
        bound.body.set("Kind", ConfigKind.boundAPIGateway.rawValue)
        listeners = gateway.body.records("Listeners").map(Listener.init)
        services = Self.services(of: bound)
    }

    /// Creates a gateway with its current routes and certificates. Returns nil if its listeners have changed since they
    /// were bound.
    init?(gateway: ConfigEntry, bound: ConfigEntry) {
        self.init(gateway: gateway, existing: bound)
        let known = bound.body.records("Listeners")
        guard known.map({ $0.text("Name") }) == listeners.map(\.name) else { return nil }

        for (index, listener) in known.enumerated() {
            listeners[index].certificates = listener.records("Certificates")
            listeners[index].routes = listener.records("Routes")
        }
    }

    private static func services(of bound: ConfigEntry) -> SortedMap<[ConfigRecord]> {
        guard case .map(let map) = bound.body["Services"] else { return [:] }
        return SortedMap(map.pairs.map { (key: $0.key, value: $0.value.records) })
    }

    /// Returns the command that stores the bindings, or none if the existing entry already has them.
    func update(_ existing: ConfigEntry?) -> [ConfigEntryCommand] {
        var entry = bound
        entry.body["Listeners"] = .list(listeners.map { .record($0.record) })
        entry.body["Services"] = .map(
            SortedMap(
                services.pairs.map {
                    (key: $0.key, value: .list($0.value.map(ConfigValue.record)))
                }
            )
        )

        let isSame = existing.map { existing in
            Self.names(entry.body.records("Listeners")) == Self.names(existing.body.records("Listeners"))
                && services == Self.services(of: existing)
        }

        return isSame == true ? [] : [ConfigEntryCommand(.upsert, entry, isConditional: true)]
    }

    /// Returns the names of the listeners and of everything bound to them. The order of the bindings doesn't matter.
    private static func names(_ listeners: [ConfigRecord]) -> [[[String]]] {
        listeners.map { listener in
            [[listener.text("Name")]]
                + ["Routes", "Certificates"].map { field in
                    listener.records(field)
                        .map { "\($0.text("Kind"))/\($0.text("Name"))" }
                        .sorted { $0.precedesInBytes($1) }
                }
        }
    }

    // MARK: Certificates and conflicts

    func subject(of listener: String) -> GatewayCondition.Subject {
        .init(kind: ConfigKind.apiGateway.rawValue, name: gateway.name, section: listener)
    }

    /// Binds the certificates that exist. Returns a condition for each listener.
    mutating func bindCertificates(_ store: StateStore) -> [GatewayCondition] {
        let requested = gateway.body.records("Listeners").map {
            $0.record("TLS")?.records("Certificates") ?? []
        }
        return listeners.indices.map { index in
            var missing: String?
            for certificate in requested[index] {
                let name = certificate.text("Name")
                let kind = ConfigKind(rawValue: certificate.text("Kind")) ?? .inlineCertificate
                if store.configEntries[kind, name] == nil {
                    missing = name
                } else {
                    listeners[index].certificates.append(certificate)
                }
            }

            return .certificates(subject(of: listeners[index].name), missing: missing)
        }
    }

    /// A condition for each listener. TCP listeners can have only one route.
    var conflicts: [GatewayCondition] {
        listeners.map { listener in
            .conflict(
                subject(of: listener.name),
                exists: listener.protocolName == "tcp" && listener.routes.count > 1
            )
        }
    }

    // MARK: Routes

    /// Binds a route to the listeners that its parents name, and removes its earlier bindings. Returns a condition for
    /// each parent.
    mutating func bind(
        _ route: ConfigEntry,
        accepted isAccepted: Bool
    ) -> (conditions: [GatewayCondition], didChange: Bool) {
        let before = listeners.map { $0.has(route) }
        for index in listeners.indices {
            listeners[index].routes.removeAll { $0.isReference(to: route) }
        }

        var conditions: [GatewayCondition] = []
        for parent in route.parents(named: gateway.name) {
            conditions += bind(route, to: parent, isAccepted)
        }

        return (conditions, before != listeners.map { $0.has(route) })
    }

    private mutating func bind(
        _ route: ConfigEntry,
        to parent: GatewayCondition.Subject,
        _ isAccepted: Bool
    ) -> [GatewayCondition] {
        if listeners.isEmpty {
            return [.unbound(parent, "route cannot bind because gateway has no listeners")]
        }

        var didBind = false
        var error: String?
        for index in listeners.indices where parent.section.isEmpty || parent.section == listeners[index].name {
            switch bindingError(
                of: route,
                at: listeners[index],
                isAccepted,
                isNamed: !parent.section.isEmpty
            ) {
            case .some(let reason):
                if !reason.isEmpty {
                    error = reason
                }
            case nil:
                didBind = true
                if !listeners[index].has(route) {
                    listeners[index].routes.append(route.reference)
                }
            }
        }

        if !didBind && error == nil {
            error = "failed to bind route \(route.name) to gateway \(gateway.name) with listener '\(parent.section)'"
        }

        let unbound = error.map { [GatewayCondition.unbound(parent, $0)] } ?? []
        guard didBind else { return unbound }

        for service in route.routedServices {
            let known = services[service] ?? []
            if !known.contains(where: { $0.isReference(to: route) }) {
                services[service] = known + [route.reference]
            }
        }

        return [.bound(parent)] + unbound
    }

    /// Returns the reason why a route can't be bound to a listener, or nil if it can. The reason is empty if the
    /// listener has another protocol and the route doesn't name it.
    private func bindingError(
        of route: ConfigEntry,
        at listener: Listener,
        _ isAccepted: Bool,
        isNamed: Bool
    ) -> String? {
        let failed = "failed to bind route to gateway \(gateway.name)"
        if !gateway.conditions.hasStatus(.gatewayAccepted) {
            return "\(failed): gateway has not been accepted"
        }
        if !isAccepted {
            return "\(failed): route has not been accepted"
        }
        if route.kind == .httpRoute && !route.matches(host: listener.hostname) {
            return "\(failed): listener \(listener.name) is does not have any hostnames that match the route"
        }
        if listener.protocolName == route.routedProtocol {
            return nil
        }

        guard isNamed else { return "" }
        return "failed to bind route \(route.name) to gateway \(gateway.name): listener \(listener.name) is not a "
            + "\(route.routedProtocol) listener"
    }

    mutating func unbind(_ kind: ConfigKind, _ name: String) -> Bool {
        let route = ConfigEntry(kind, name: name)
        guard listeners.contains(where: { $0.has(route) }) else { return false }

        for index in listeners.indices {
            listeners[index].routes.removeAll { $0.isReference(to: route) }
        }

        for (service, routes) in services.pairs {
            let remaining = routes.filter { !$0.isReference(to: route) }
            services[service] = remaining.isEmpty ? nil : remaining
        }

        return true
    }
}

extension BoundGateway.Listener {
    fileprivate init(_ listener: ConfigRecord) {
        self.init(
            name: listener.text("Name"),
            protocolName: listener.text("Protocol"),
            hostname: listener.has("Hostname") ? listener.text("Hostname") : "*"
        )
    }

    fileprivate func has(_ route: ConfigEntry) -> Bool {
        routes.contains { $0.isReference(to: route) }
    }

    fileprivate var record: ConfigRecord {
        let list: ([ConfigRecord]) -> ConfigValue = {
            $0.isEmpty ? .null : .list($0.map(ConfigValue.record))
        }
        return ConfigRecord(
            "BoundAPIGatewayListener",
            [("Name", .text(name)), ("Routes", list(routes)), ("Certificates", list(certificates))]
        )
    }
}

extension ConfigRecord {
    fileprivate func isReference(to entry: ConfigEntry) -> Bool {
        text("Kind") == entry.kind.rawValue && text("Name") == entry.name
    }
}

extension ConfigEntry {
    fileprivate var reference: ConfigRecord {
        GatewayCondition.Subject(kind: kind.rawValue, name: name).record
    }

    var parents: [GatewayCondition.Subject] { body.records("Parents").map(GatewayCondition.Subject.init) }

    func parents(named gateway: String) -> [GatewayCondition.Subject] {
        parents.filter { $0.kind == ConfigKind.apiGateway.rawValue && $0.name == gateway }
    }

    var routedProtocol: String { kind == .httpRoute ? "http" : "tcp" }

    /// The services that a route targets, in the route's order. The list may contain duplicates.
    var routedServices: [String] {
        let services =
            kind == .httpRoute ? body.records("Rules").flatMap { $0.records("Services") } : body.records("Services")
        return services.map { $0.text("Name") }
    }

    /// Returns true if one of the route's hostnames matches that of a listener (`FilteredHostnames`).
    fileprivate func matches(host: String) -> Bool {
        let hosts = body.strings("Hostnames")
        guard !hosts.isEmpty else { return true }

        let isWildcard = host.utf8.contains(UInt8(ascii: "*"))
        var name = host.utf8[...]
        if name.first == UInt8(ascii: "*") {
            name.removeFirst()
        }
        if name.first == UInt8(ascii: ".") {
            name.removeFirst()
        }

        return hosts.contains { own in
            isWildcard ? own.utf8.suffix(name.count).elementsEqual(name) : own.utf8.elementsEqual(name)
        }
    }
}
