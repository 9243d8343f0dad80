// SPDX-License-Identifier: MIT

/// Checks that a change to an entry breaks nothing. It compiles every affected discovery chain, and checks the gateways
/// and intentions that use them (`validateProposedConfigEntryInServiceGraph`).
struct ConfigGraphCheck {
    let store: StateStore
    let kind: ConfigKind
    let name: String
    /// The new entry, or nil if it is to be deleted.
    let new: ConfigEntry?

    var services: Set<String> = []
    var gateways: [ConfigEntry] = []
    var intentions: [ConfigEntry] = []
    var chains: [String: DiscoveryChain] = [:]

    private var override: StateStore.ConfigOverride { .init(kind: kind, name: name, entry: new) }

    mutating func run() throws(ChainError) {
        switch kind {
        case .exportedServices:
            if let new {
                let names = ExportedNames(store: store, override: override).names(of: new)
                for service in names {
                    try rejectUnsafeExport(service, nil)
                }
            }
            return
        case .mesh:
            return
        case .serviceIntentions, .ingressGateway:
            if new == nil {
                return
            }
        default:
            break
        }

        collectAffectedEntries()
        try compileChains()

        for gateway in gateways {
            try check(gateway: gateway)
        }

        for entry in intentions {
            try check(intentions: entry)
        }
    }

    // MARK: Affected entries

    private mutating func collectAffectedEntries() {
        let entries = store.configEntries
        switch kind {
        case .proxyDefaults:
            services.formUnion(entries.chainServices)
            gateways = entries.list(.ingressGateway)
            intentions = entries.list(.serviceIntentions)
        case .samenessGroup:
            services = Set(entries.list(.serviceResolver).map(\.name))
        case .serviceIntentions:
            intentions = [new].compactMap { $0 }
        case .ingressGateway:
            gateways = [new].compactMap { $0 }
        default:
            intentions = entries.list(.serviceIntentions)
            services.insert(name)
            for entry in entries.linking(to: name) {
                if entry.kind.isPartOfDiscoveryChain {
                    services.insert(entry.name)
                }
                if entry.kind == .ingressGateway {
                    gateways.append(entry)
                }
            }
        }

        for gateway in gateways {
            services.formUnion(gateway.linkedServices)
        }

        services.formUnion(intentions.map(\.name))
    }

    private mutating func compileChains() throws(ChainError) {
        let exported = Set(ExportedNames(store: store, override: override).names)
        for service in services.sorted(by: { $0.precedesInBytes($1) }) {
            let chain = try store.proposedChain(of: service, override)
            chains[service] = chain
            guard exported.contains(service) else { continue }

            try rejectUnsafeExport(service, override)
            if !ConfigRule.isHTTPLike(chain.protocolName) {
                try rejectNewTargets(chain)
            }
        }
    }

    // MARK: Gateways and intentions

    private func check(gateway: ConfigEntry) throws(ChainError) {
        for listener in gateway.body.records("Listeners") {
            let expected = listener.text("Protocol")
            for service in listener.records("Services").map({ $0.text("Name") }) where service != "*" {
                let chain = chains[service]
                let found = chain?.protocolName ?? ""
                if found == expected {
                    continue
                }

                // A TCP listener can forward to instances of any protocol, if the chain has no router or splitter. A
                // change to the gateway itself is not allowed to rely on this.
                let isPlain = expected == "tcp" && chain?.startNode?.type == "resolver"
                if isPlain && kind != .ingressGateway {
                    continue
                }

                throw ChainError(
                    "service \(GoQuote.quote(service)) has protocol \(GoQuote.quote(found)), which does not match "
                        + "defined listener protocol \(GoQuote.quote(expected))"
                )
            }
        }
    }

    private func check(intentions entry: ConfigEntry) throws(ChainError) {
        guard entry.name != "*", entry.hasPermissions else { return }

        let found = chains[entry.name]?.protocolName ?? ""
        if ConfigRule.isHTTPLike(found) {
            return
        }

        throw ChainError(
            "service \(GoQuote.quote(entry.name)) has protocol \(GoQuote.quote(found)), which is incompatible with L7 "
                + "intentions permissions"
        )
    }

    // MARK: Exports to peers

    /// Throws if an exported service redirects to another datacenter or peer, or fails over to another datacenter
    /// (`validateChainIsPeerExportSafe`).
    private func rejectUnsafeExport(
        _ service: String,
        _ override: StateStore.ConfigOverride?
    ) throws(ChainError) {
        var watch = WatchSet(isRecording: false)
        let prefix = "peer exported service \(GoQuote.quote(service)) contains"
        let resolvers = store.chainEntries(of: service, override, watch: &watch).resolvers
        for resolver in resolvers.sorted(by: { $0.key.precedesInBytes($1.key) }).map(\.value) {
            if let redirect = resolver.body.record("Redirect") {
                if redirect.has("Datacenter") {
                    throw ChainError("\(prefix) cross-datacenter resolver redirect")
                }
                if redirect.has("Peer") {
                    throw ChainError("\(prefix) cross-peer resolver redirect")
                }
            }

            for (_, failover) in resolver.body.recordMap("Failover") {
                let targets = failover.records("Targets")
                if failover.has("Datacenters") || targets.contains(where: { $0.has("Datacenter") }) {
                    throw ChainError("\(prefix) cross-datacenter failover")
                }
            }
        }
    }

    /// Throws if an exported service that doesn't use HTTP gets new targets. Peers identify such a service only by the
    /// names in its certificates, so there must be no new ones.
    private func rejectNewTargets(_ chain: DiscoveryChain) throws(ChainError) {
        let service = GoQuote.quote(chain.service)
        let old: DiscoveryChain
        do {
            old = try store.proposedChain(of: chain.service, nil)
        } catch {
            throw ChainError("error compiling current discovery chain for \(service): \(error.message)")
        }

        let known = Set(Self.identities(old).map(\.identity))
        guard let added = Self.identities(chain).first(where: { !known.contains($0.identity) }) else {
            return
        }

        throw ChainError(
            "peer exported service \(service) uses protocol=\(GoQuote.quote(chain.protocolName)) and cannot introduce "
                + "new discovery chain targets like \(GoQuote.quote(added.target))"
        )
    }

    /// Returns the identities in the certificates of a chain's targets. Targets that are only used for failover are
    /// left out.
    private static func identities(_ chain: DiscoveryChain) -> [(identity: String, target: String)] {
        var fallbacks: Set<String> = []
        for node in chain.nodes.values {
            if case .resolver(let resolver) = node.step {
                fallbacks.formUnion(resolver.failover)
            }
        }

        return chain.targets.values
            .filter { !fallbacks.contains($0.id) }
            .sorted { $0.id.precedesInBytes($1.id) }
            .map { target in
                let options = target.options
                let prefix = options.peer.isEmpty ? "dc/" + options.datacenter : "peer/" + options.peer
                return (identity: prefix + "/" + options.service, target: target.id)
            }
    }
}

/// The services that are exported to any peer (`listServicesExportedToAnyPeerByConfigEntry`).
private struct ExportedNames {
    let store: StateStore
    let override: StateStore.ConfigOverride

    var names: [String] {
        let isOwn = override.matches(.exportedServices, "default")
        let entry = isOwn ? override.entry : store.configEntries[.exportedServices, "default"]
        return entry.map(names) ?? []
    }

    func names(of entry: ConfigEntry) -> [String] {
        var names: [String] = []
        for service in entry.body.records("Services")
        where service.records("Consumers").contains(where: { $0.has("Peer") }) {
            if service.text("Name") == "*" {
                names += chainNames
            } else {
                names.append(service.text("Name"))
            }
        }

        return names.sortedWithoutDuplicates
    }

    /// The services that a wildcard exports: those with a router, splitter or resolver.
    private var chainNames: [String] {
        var names = store.configEntries.chainServices
        // Consul treats the changed entry as one of these, whatever its kind.
        if override.entry != nil {
            names.insert(override.name)
        } else {
            names.remove(override.name)
        }

        return names.sorted { $0.precedesInBytes($1) }
    }
}

/// Checks an entry against the other entries (`validateProposedConfigEntryInGraph`).
extension StateStore {
    /// - Parameter new: the new entry, or nil if it is to be deleted.
    func validateInGraph(
        _ kind: ConfigKind,
        _ name: String,
        new: ConfigEntry?,
        existing: ConfigEntry?
    ) throws(StateError) {
        switch kind {
        case .proxyDefaults, .serviceDefaults:
            try checkMutualTLS(of: new, existing: existing)
        case .ingressGateway:
            try rejectNameConflict(kind, name, with: .terminatingGateway)
        case .terminatingGateway:
            try rejectNameConflict(kind, name, with: .ingressGateway)
        case .serviceIntentions:
            if let new {
                try requireProviders(of: new)
            }
        case .jwtProvider:
            if new == nil {
                try requireUnreferenced(provider: name)
            }
        default:
            break
        }

        var check = ConfigGraphCheck(store: self, kind: kind, name: name, new: new)
        do {
            try check.run()
        } catch {
            throw StateError(error.message)
        }
    }

    /// Throws if an entry switches to permissive mutual TLS while the `mesh` entry doesn't allow that. An entry that
    /// already uses the mode can keep it.
    private func checkMutualTLS(of new: ConfigEntry?, existing: ConfigEntry?) throws(StateError) {
        let mode = new?.body.text("MutualTLSMode")
        guard mode == ConfigRule.permissiveTLS,
            existing?.body.text("MutualTLSMode") != mode
        else {
            return
        }

        if configEntries[.mesh, "mesh"]?.body.flag("AllowEnablingPermissiveMutualTLS") != true {
            throw StateError(
                "cannot set MutualTLSMode=permissive because AllowEnablingPermissiveMutualTLS=false in the mesh config "
                    + "entry"
            )
        }
    }

    private func rejectNameConflict(
        _ kind: ConfigKind,
        _ name: String,
        with other: ConfigKind
    ) throws(StateError) {
        guard configEntries[other, name] != nil else { return }
        throw StateError(
            "cannot create a \"\(kind.rawValue)\" config entry with name \(GoQuote.quote(name)), "
                + "a \"\(other.rawValue)\" config entry with that name already exists"
        )
    }

    private func requireProviders(of intentions: ConfigEntry) throws(StateError) {
        let missing = intentions.referencedProviders.filter {
            configEntries[.jwtProvider, $0]?.name != $0
        }
        guard !missing.isEmpty else { return }

        throw StateError(
            GoMultiError.text(
                missing.map {
                    "Referenced JWT Provider does not exist. Provider Name: \($0)"
                }
            )
        )
    }

    private func requireUnreferenced(provider name: String) throws(StateError) {
        guard let found = configEntries.list(.serviceIntentions).first(where: { $0.referencedProviders.contains(name) })
        else {
            return
        }

        throw StateError(
            "cannot delete jwt provider config entry referenced by an intention. Provider name: \(name), intention "
                + "name: \(found.name)"
        )
    }
}
