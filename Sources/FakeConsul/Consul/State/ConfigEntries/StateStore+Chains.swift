// SPDX-License-Identifier: MIT

/// Discovery chains, compiled from configuration entries (`consul agent/consul/state/config_entry.go`).
extension StateStore {
    /// A proposed change to an entry, which is checked before it is stored. A nil `entry` means a deletion.
    struct ConfigOverride {
        let kind: ConfigKind
        let name: String
        let entry: ConfigEntry?

        func matches(_ kind: ConfigKind, _ name: String) -> Bool {
            self.kind == kind && CatalogKey.of(self.name) == CatalogKey.of(name)
        }
    }

    /// Returns a service's current chain, the entries that it depends on, and their index.
    ///
    /// - Parameter request: the request without trust domain and virtual IP, which are filled in here.
    func discoveryChain(
        _ request: ChainRequest,
        watch: inout WatchSet
    ) throws(ChainError) -> (chain: DiscoveryChain, entries: ChainEntries, index: UInt64) {
        var request = request
        request.trustDomain = trustDomain
        request.virtualIP = virtualIP(of: request.service)
        let entries = chainEntries(of: request.service, watch: &watch)

        do {
            return (try ChainCompiler.compile(request, entries), entries, configEntries.index)
        } catch {
            throw ChainError("failed to compile discovery chain: " + error.message)
        }
    }

    /// Returns the chain that would result from a proposed change. Its datacenter and trust domain are placeholders,
    /// because the callers don't depend on them.
    func proposedChain(
        of service: String,
        _ override: ConfigOverride?
    ) throws(ChainError) -> DiscoveryChain {
        var watch = WatchSet(isRecording: false)
        let request = ChainRequest(
            service: service,
            datacenter: "dc1",
            trustDomain: "b6fc9da3-03d4-4b5a-9134-c045e9b20152.consul"
        )

        return try ChainCompiler.compile(request, chainEntries(of: service, override, watch: &watch))
    }

    /// Returns all entries that a service's chain can depend on, including those of the services that they refer to
    /// (`readDiscoveryChainConfigEntriesTxn`).
    func chainEntries(
        of service: String,
        _ override: ConfigOverride? = nil,
        watch: inout WatchSet
    ) -> ChainEntries {
        var reader = ChainReader(store: self, override: override, watch: watch)
        reader.read(service)
        watch = reader.watch
        return reader.entries
    }
}

private struct ChainReader {
    let store: StateStore
    let override: StateStore.ConfigOverride?
    var watch: WatchSet
    var entries = ChainEntries()

    mutating func read(_ service: String) {
        let router = get(.serviceRouter, service)
        entries.routers[service] = router
        let split = follow(.serviceSplitter, from: router?.linkedServices ?? [service], into: \.splitters)
        let resolved = follow(.serviceResolver, from: split, into: \.resolvers)
        var visited: Set<String> = []

        for name in [service] + split + resolved where visited.insert(name).inserted {
            entries.services[name] = get(.serviceDefaults, name)
        }

        entries.proxyDefaults = get(.proxyDefaults, ConfigEntry.globalName)
    }

    private mutating func get(_ kind: ConfigKind, _ name: String) -> ConfigEntry? {
        if let override, override.matches(kind, name) {
            return override.entry
        }
        return store.configEntries.get(kind, name, watch: &watch)
    }

    /// Follows the references between entries of one kind. Returns every service that it visited.
    private mutating func follow(
        _ kind: ConfigKind,
        from first: [String],
        into table: WritableKeyPath<ChainEntries, [String: ConfigEntry]>
    ) -> [String] {
        var waiting = first
        var visited: Set<String> = []
        var found: [String] = []
        while let name = waiting.popLast() {
            guard visited.insert(name).inserted else { continue }
            found.append(name)
            guard let entry = get(kind, name) else { continue }
            entries[keyPath: table][name] = entry
            waiting += entry.linkedServices
        }

        return found
    }
}

extension StateStore {
    /// The cluster's trust domain. Empty until the CA is initialized.
    var trustDomain: String { tables.connect.trustDomain ?? "" }

    // MARK: Central configuration (`consul agent/consul/state ReadResolvedServiceConfigEntries`)

    /// - Returns: the configuration, and the index of the configuration entries.
    func serviceConfig(
        _ request: ServiceConfig.Query,
        watch: inout WatchSet
    ) throws(FormatError) -> (config: ServiceConfig, index: UInt64) {
        let proxies = configEntries.get(.proxyDefaults, ConfigEntry.globalName, watch: &watch)
        var defaults: [String: ConfigEntry] = [:]
        let own = configEntries.get(.serviceDefaults, request.service, watch: &watch)
        defaults[request.service] = own
        let modes = [request.mode, own?.body.text("Mode") ?? "", proxies?.body.text("Mode") ?? ""]
        let isTransparent = modes[0] == "transparent" || modes[1...].first { !$0.isEmpty } == "transparent"

        if !request.upstreams.isEmpty || isTransparent {
            let overrides = own?.body.record("UpstreamConfig")?.records("Overrides") ?? []
            let names =
                request.upstreams.filter(\.peer.isEmpty).map(\.name)
                + overrides.filter { $0.has("Name") && !$0.has("Peer") }.map { $0.text("Name") }

            for name in names where defaults[name] == nil {
                defaults[name] = configEntries.get(.serviceDefaults, name, watch: &watch)
            }
        }

        let config = try ServiceConfig(request, proxyDefaults: proxies, defaults: defaults)
        return (config, configEntries.index)
    }

    /// Returns an instance merged with its central configuration, and the index of the configuration entries. The index
    /// is 0 if central configuration doesn't apply to the instance.
    func mergingCentralConfig(
        _ service: NodeService,
        watch: inout WatchSet
    ) throws(ConsulError) -> (service: NodeService, index: UInt64) {
        guard service.takesCentralConfig else { return (service, 0) }

        let found: (config: ServiceConfig, index: UInt64)
        do {
            found = try serviceConfig(ServiceConfig.Query(for: service), watch: &watch)
        } catch {
            throw ConsulError.internal("Failure computing service defaults for \(service.id): \(error.message)")
        }

        do {
            return (try service.merged(with: found.config), found.index)
        } catch {
            throw ConsulError.internal(
                "Failure merging service definition with config entry defaults for \(service.id): \(error.message)"
            )
        }
    }
}
