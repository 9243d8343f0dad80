// SPDX-License-Identifier: MIT

/// The configuration entries, by kind and case-insensitive name (`consul agent/consul/state`, table `config-entries`).
typealias ConfigEntryTable = RecordTable<ConfigEntry>

extension ConfigEntry: TableRecord {
    var key: KVKey { ConfigEntryTable.key(kind, name) }

    /// A key for each service that the entry refers to. Unlike the names of entries, those of linked services are
    /// case-sensitive.
    var secondaryKeys: [KVKey] { linkedServices.map { KVKey(CatalogKey.exact($0).bytes + key.bytes) } }
}

extension ConfigEntryTable {
    subscript(_ kind: ConfigKind, _ name: String) -> ConfigEntry? { self[Self.key(kind, name)] }

    static func key(_ kind: ConfigKind, _ name: String) -> KVKey {
        CatalogKey.of(kind.rawValue, name)
    }

    func get(_ kind: ConfigKind, _ name: String, watch: inout WatchSet) -> ConfigEntry? {
        let key = Self.key(kind, name)
        let entry = self[key]
        watch.insert(entry == nil ? watched(key) : .record(.configEntries, key))
        return entry
    }

    /// Returns the `service-intentions` entries. Unlike `list`, this only watches entries of that kind.
    func intentions(watch: inout WatchSet) -> [ConfigEntry] {
        watch.insert(watched(CatalogKey.of(ConfigKind.serviceIntentions.rawValue)))
        return list(.serviceIntentions)
    }

    private func watched(_ prefix: KVKey) -> WatchKey {
        .records(.configEntries, prefix: watchedPrefix(of: prefix))
    }

    /// Returns the entries of a kind, or all for nil, sorted by kind and name.
    func list(_ kind: ConfigKind?, watch: inout WatchSet) -> [ConfigEntry] {
        watch.insert(.table(.configEntries))
        return kind.map(list) ?? all
    }

    func list(_ kind: ConfigKind) -> [ConfigEntry] {
        all(withPrefix: CatalogKey.of(kind.rawValue))
    }

    /// Returns the entries that refer to a service. Sharing the service's name doesn't count as a reference.
    func linking(to service: String) -> [ConfigEntry] {
        all(withSecondaryPrefix: CatalogKey.exact(service))
    }

    /// The services with a router, splitter or resolver.
    var chainServices: Set<String> {
        ConfigKind.discoveryChainKinds.reduce(into: []) { $0.formUnion(list($1).map(\.name)) }
    }
}

/// A change to a configuration entry. To delete one, its kind and name are enough.
struct ConfigEntryCommand: BinaryCodable, Sendable {
    enum Operation: String, BinaryCodable, Sendable {
        /// Adds an entry or replaces the one with the same kind and name. The old status is kept.
        case upsert
        /// Also replaces the status.
        case upsertWithStatus = "upsert_with_status"
        case delete
    }

    let operation: Operation
    let entry: ConfigEntry
    /// True to apply it only if the stored entry has the same modify index. Index 0 means that there must be none.
    let isConditional: Bool

    init(_ operation: Operation, _ entry: ConfigEntry, isConditional: Bool = false) {
        self.operation = operation
        self.entry = entry
        self.isConditional = isConditional
    }

    func write(to writer: inout BinaryWriter) {
        writer.values(operation, entry, isConditional)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(try reader.value(), try reader.value(), isConditional: try reader.value())
    }
}

/// Changes to the configuration entries (`consul agent/consul/state/config_entry.go`).
extension StateStore {
    func apply(_ command: ConfigEntryCommand, index: UInt64) -> CommandResult {
        let entry = command.entry
        if command.isConditional {
            let existing = configEntries[entry.kind, entry.name]?.indexes.modify
            let expectedIndex = existing ?? 0
            guard entry.indexes.modify == expectedIndex,
                command.operation != .delete || existing != nil
            else {
                return .accepted(false)
            }
        }

        do {
            if command.operation == .delete {
                try deleteConfigEntry(entry.kind, entry.name, index: index)
                return command.isConditional ? .accepted(true) : .done
            }
            try ensureConfigEntry(entry, keepsStatus: command.operation == .upsert, index: index)
            return .accepted(true)
        } catch {
            return .rejected(error.message)
        }
    }

    /// Adds or replaces an entry. Throws if that would break other entries.
    func ensureConfigEntry(_ entry: ConfigEntry, keepsStatus: Bool, index: UInt64) throws(StateError) {
        let existing = configEntries[entry.kind, entry.name]
        var entry = entry
        entry.indexes = RaftIndexes(create: existing?.indexes.create ?? index, modify: index)

        if keepsStatus && entry.kind.hasStatusController {
            entry.body["Status"] = existing?.body["Status"] ?? .record(ConfigSchema["Status"].zero)
        }

        try validateInGraph(entry.kind, entry.name, new: entry, existing: existing)
        guard !entry.name.isEmpty else {
            throw StateError("failed inserting config entry: object missing primary index")
        }

        if entry.kind == .proxyDefaults {
            do {
                try entry.computeProtocol()
            } catch {
                throw StateError(error.message)
            }
        }

        try linkGateways(of: entry, over: existing, index: index)
        if entry.hasVirtualIP {
            try assignVirtualIP(to: entry.name, index: index)
        }

        configEntries.insert(entry, index: index)
        touchConfigEntry(entry.kind, entry.name)
    }

    /// Deletes an entry. Throws if that would break other entries. Does nothing if there is no such entry.
    func deleteConfigEntry(_ kind: ConfigKind, _ name: String, index: UInt64) throws(StateError) {
        guard let existing = configEntries[kind, name] else { return }

        try validateInGraph(kind, name, new: nil, existing: existing)
        unlinkGateways(of: existing, index: index)
        configEntries.remove(ConfigEntryTable.key(kind, name), index: index)
        touchConfigEntry(kind, name)

        if existing.hasVirtualIP {
            freeVirtualIP(of: name, index: index)
        }
    }

    private func touchConfigEntry(_ kind: ConfigKind, _ name: String) {
        touch(.record(.configEntries, ConfigEntryTable.key(kind, name)))
        touch(.table(.configEntries))
    }
}

extension ConfigEntry {
    /// True if the entry gives its service a virtual IP for transparent proxies (`configEntryHasVirtualIP`).
    var hasVirtualIP: Bool {
        guard !name.isEmpty else { return false }
        if kind == .serviceIntentions {
            return !name.utf8.contains(UInt8(ascii: "*"))
        }
        return kind.isPartOfDiscoveryChain || kind == .serviceDefaults
    }

    // MARK: Permissions (`CanRead` and `CanWrite` of each kind)

    /// Access to any one of these resources is enough to read the entry. If there are none, any token may read it.
    private var readResources: [ACLResource] {
        switch kind {
        case .proxyDefaults, .mesh, .samenessGroup:
            []
        case .serviceIntentions:
            [.intention(name)]
        case .exportedServices, .fileSystemCertificate, .inlineCertificate, .httpRoute, .tcpRoute:
            [.mesh]
        // Sidecars need to read the providers.
        case .jwtProvider:
            [.anyService, .mesh]
        case .serviceDefaults, .serviceRouter, .serviceSplitter, .serviceResolver, .ingressGateway, .terminatingGateway,
            .apiGateway, .boundAPIGateway:
            [.service(name)]
        }
    }

    func isReadable(by authorizer: Authorizer) -> Bool {
        authorizer.isUnrestricted || readResources.isEmpty || readResources.contains { allows(authorizer, $0) }
    }

    private func allows(_ authorizer: Authorizer, _ resource: ACLResource) -> Bool {
        if case .anyService = resource {
            return authorizer.allows(.write, resource)
        }
        return authorizer.allows(.read, resource)
    }

    func requireReadable(by authorizer: Authorizer) throws(ConsulError) {
        guard !isReadable(by: authorizer), let resource = readResources.last else { return }
        try authorizer.require(.read, resource)
    }

    func requireWritable(by authorizer: Authorizer) throws(ConsulError) {
        switch kind {
        case .serviceDefaults:
            try authorizer.require(.write, .service(name))
        case .serviceRouter, .serviceSplitter, .serviceResolver:
            try authorizer.require(.write, .service(name))
            // To route traffic to another service, read access to that service is enough.
            for service in linkedServices where !service.utf8.elementsEqual(name.utf8) {
                try authorizer.require(.read, .service(service))
            }
        case .serviceIntentions:
            try authorizer.require(.write, .intention(name))
        case .boundAPIGateway:
            throw ConsulError(.forbidden, "Permission denied: only writeable by controller")
        case .proxyDefaults, .mesh, .exportedServices, .samenessGroup, .jwtProvider, .ingressGateway,
            .terminatingGateway, .apiGateway, .httpRoute, .tcpRoute, .fileSystemCertificate, .inlineCertificate:
            try authorizer.require(.write, .mesh)
        }
    }
}
