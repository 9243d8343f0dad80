// SPDX-License-Identifier: MIT

/// Conversion to and from `state.bin`, the format that real Consul servers read and write
/// (`consul agent/consul/fsm snapshot_ce.go`).
extension StateSnapshot {
    /// The content of `state.bin`.
    var records: [UInt8] {
        var records = StateRecordWriter(lastIndex: appliedIndex)
        for section in StateSection.all {
            section.write(self, &records)
        }
        return records.bytes
    }

    /// - Parameters:
    ///   - records: the content of `state.bin`.
    ///   - index: the index of the last entry in the snapshot. The restored state never claims a higher one.
    ///   - time: the time of the restore.
    ///   - maySkip: called for a record that can't be read. Returns true to continue without it.
    /// - Throws: Consul's error for invalid records.
    init(
        records: [UInt8],
        index: UInt64,
        at time: Instant,
        maySkip: (StateRecord) -> Bool = { _ in false }
    ) throws(FormatError) {
        var reader = try StateRecordReader(records)
        self.init(appliedIndex: min(reader.lastIndex, index), entryTime: time)
        var indexes: [(name: String, index: UInt64)] = []
        while let record = try reader.next() {
            if record.kind == .index {
                let fields = try RecordFields(record.value)
                indexes.append((try fields.text("Key"), try fields.uint("Value")))
            } else {
                do throws(FormatError) {
                    try StateSection.byKind[record.kind]?.read(&self, record.value)
                } catch {
                    guard maySkip(record) else { throw error }
                }
            }
        }

        deriveMesh()
        for (name, index) in indexes {
            restoreIndex(name, index)
        }

        for case (let name, let index as WritableKeyPath<StateSnapshot, UInt64>) in Self.tableIndexes {
            self[keyPath: index] = max(self[keyPath: index], indexes.last { $0.name == name }?.index ?? 0)
        }
    }

    /// Derives the tables that snapshots don't contain from services and configuration entries: upstreams, services
    /// behind gateways, and names by kind.
    mutating func deriveMesh() {
        let store = StateStore(.newest)
        store.restore(self)

        for (_, record) in catalog.services {
            let node = record.value.node
            let service = record.value.service
            store.linkUpstreams(of: service, onNode: node, before: nil, index: service.indexes.modify)
        }

        for entry in configEntries.all {
            store.restoreGateways(of: entry)
        }

        catalog.mesh = store.catalog.mesh
        catalog.kindNames = store.catalog.kindNames
    }

    // MARK: Indexes

    fileprivate func writeIndexes(to records: inout StateRecordWriter) {
        catalog.indexes.write(to: &records)
        for (peer, catalog) in imported.all {
            catalog.indexes.write(to: &records, peer: peer)
        }

        catalog.kindNames.write(to: &records)
        for (name, index) in Self.tableIndexes {
            records.index(name, self[keyPath: index])
        }
    }

    /// Restores a catalog index. Its name starts with `peer.~:` for the local catalog, and with `peer.NAME:` for a
    /// peer's.
    private mutating func restoreIndex(_ name: String, _ index: UInt64) {
        let parts = name.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, let peer = parts[0].removingPrefix("peer."), peer != "~" else {
            catalog.indexes.restore(parts.last ?? "", index)
            return catalog.kindNames.restore(parts.last ?? "", index)
        }

        if !peer.isEmpty {
            imported.change(peer) { $0.indexes.restore(parts[1], index) }
        }
    }

    /// The entries in Consul's `index` table that refer to whole tables. Derived indexes have read-only key paths.
    private static var tableIndexes: KeyValuePairs<String, KeyPath<StateSnapshot, UInt64>> {
        [
            "gateway-services": \.catalog.mesh.gatewayServices.index,
            "mesh-topology": \.catalog.mesh.topology.index,
            "service-virtual-ips": \.catalog.mesh.manualVIPs.index,
            "acl-tokens": \.acl.tokens.index,
            "acl-policies": \.acl.policies.index,
            "acl-roles": \.acl.roles.index,
            "acl-binding-rules": \.acl.bindingRules.index,
            "acl-auth-methods": \.acl.authMethods.index,
            "acl-token-bootstrap": \.acl.bootstrapped,
            "connect-ca-roots": \.connect.rootsIndex,
            "connect-ca-config": \.connect.configurationIndex,
            "connect-ca-builtin": \.connect.providerStates.index,
            "connect-ca-builtin-serial": \.connect.lastSerial,
            "connect-ca-leaf-certs": \.connect.leafIndex,
            "peering": \.peerings.index,
            "peering-trust-bundles": \.peerings.trustBundles.index,
            "coordinates": \.coordinates.index,
            "prepared-queries": \.preparedQueries.index,
            "federation-states": \.federationStates.index,
            "config-entries": \.configEntries.index,
            "sessions": \.sessions.index,
            "kvs": \.kv.pairsIndex,
            "tombstones": \.kv.tombstonesIndex,
        ]
    }
}

/// The records of one kind in a snapshot.
private struct StateSection: Sendable {
    typealias Write = @Sendable (StateSnapshot, inout StateRecordWriter) -> Void
    typealias Read = @Sendable (inout StateSnapshot, MessagePack) throws(FormatError) -> Void

    let kind: StateRecord.Kind
    let write: Write
    let read: Read

    init(_ kind: StateRecord.Kind, write: @escaping Write, read: @escaping Read = { _, _ in }) {
        self.kind = kind
        self.write = write
        self.read = read
    }

    /// A table whose records are stored one by one.
    static func table<Record>(
        _ kind: StateRecord.Kind,
        _ table: WritableKeyPath<StateSnapshot, RecordTable<Record>> & Sendable,
        _ write: @escaping @Sendable (Record) -> MessagePack,
        _ read: @escaping @Sendable (MessagePack) throws(FormatError) -> Record
    ) -> StateSection {
        StateSection(kind) { state, records in
            for record in state[keyPath: table].all {
                records.add(kind, write(record))
            }
        } read: { (state, value) throws(FormatError) in
            let index = (try? RecordFields(value).uint("ModifyIndex")) ?? 0
            state[keyPath: table].insert(try read(value), index: index)
        }
    }

    static let byKind = Dictionary(all.map { ($0.kind, $0) }, uniquingKeysWith: { first, _ in first })

    /// In Consul's order.
    static let all: [StateSection] = catalog + accessControl + others + peerings

    private static let catalog = [
        StateSection(.virtualIP) { state, records in
            state.catalog.virtualIPs.write(to: &records, manual: state.catalog.mesh.manualVIPs)
        } read: { (state, value) throws(FormatError) in
            guard let (service, manual) = try state.catalog.virtualIPs.restore(assigned: value) else {
                return
            }
            state.catalog.mesh.manualVIPs.set(manual, of: service)
        },
        StateSection(.freeVirtualIP) {
            $0.catalog.virtualIPs.writeFree(to: &$1)
        } read: { (state, value) throws(FormatError) in
            try state.catalog.virtualIPs.restore(free: value)
        },
        StateSection(.registration) { state, records in
            for (_, catalog) in state.imported.all {
                catalog.write(to: &records)
            }
            state.catalog.write(to: &records)
        } read: { (state, value) throws(FormatError) in
            let peer = try RecordFields(value).text("PeerName")
            if peer.isEmpty {
                return try state.catalog.restore(registration: value)
            }

            try state.imported.change(peer) { (catalog) throws(FormatError) in
                try catalog.restore(registration: value)
            }
        },
        StateSection(.coordinates) { state, records in
            for coordinate in state.coordinates.all {
                records.add(.coordinates, .array([coordinate.record]))
            }
        } read: { (state, value) throws(FormatError) in
            for coordinate in try NodeCoordinate.batch(of: value) {
                state.coordinates.restore(coordinate)
            }
        },
        .table(.session, \.sessions, { $0.record }, Session.init(record:)),
    ]

    private static let accessControl: [StateSection] = [
        .table(.token, \.acl.tokens, { $0.record }, ACLToken.init(hashed:)),
        .table(.policy, \.acl.policies, { $0.record }, ACLPolicy.init(hashed:)),
        .table(.role, \.acl.roles, { $0.record }, ACLRole.init(hashed:)),
        .table(.bindingRule, \.acl.bindingRules, { $0.record }, ACLBindingRule.init(record:)),
        .table(.authMethod, \.acl.authMethods, { $0.record }, ACLAuthMethod.init(record:)),
    ]

    private static let others = [
        StateSection(.kv) { state, records in
            for entry in state.kv.pairs {
                records.add(.kv, entry.value.record)
            }
        } read: { (state, value) throws(FormatError) in
            state.kv.restore(try KVPair(record: value))
        },
        // A tombstone is a pair with only a key and a modify index.
        StateSection(.tombstone) { state, records in
            for (key, index) in state.kv.tombstones {
                records.add(.tombstone, KVPair(key: key, modifyIndex: index).record)
            }
        } read: { (state, value) throws(FormatError) in
            let pair = try KVPair(record: value)
            state.kv.restoreTombstone(of: pair.key, index: pair.modifyIndex)
        },
        .table(.preparedQuery, \.preparedQueries, { $0.query.record }, StoredQuery.init(record:)),
        StateSection(.autopilot) { state, records in
            if let autopilot = state.autopilot {
                records.add(.autopilot, autopilot.record)
            }
        } read: { (state, value) throws(FormatError) in
            state.autopilot = try AutopilotConfiguration(stored: value)
        },
        StateSection(.caRoot) { state, records in
            for root in state.connect.roots {
                records.add(.caRoot, root.record)
            }
        } read: { (state, value) throws(FormatError) in
            state.connect.roots = (state.connect.roots + [try CARoot(record: value)]).sorted { $0.id < $1.id }
        },
        .table(.caProviderState, \.connect.providerStates, { $0.record }, CAProviderState.init(record:)),
        StateSection(.caConfiguration) { state, records in
            if let configuration = state.connect.configuration {
                records.add(.caConfiguration, configuration.archived)
            }
        } read: { (state, value) throws(FormatError) in
            state.connect.configuration = try CAConfiguration(archived: value)
        },
        .table(.configurationEntry, \.configEntries, { $0.record }, ConfigEntry.init(record:)),
        .table(.federationState, \.federationStates, { $0.request }, FederationState.init(request:)),
        StateSection(.systemMetadata) {
            $0.writeMetadata(to: &$1)
        } read: { (state, value) throws(FormatError) in
            try state.restoreMetadata(value)
        },
        StateSection(.index) { $0.writeIndexes(to: &$1) },
    ]

    private static let peerings: [StateSection] = [
        StateSection(.peering) { state, records in
            for peering in state.peerings.all {
                records.add(.peering, peering.record)
            }
        } read: { (state, value) throws(FormatError) in
            let peering = try Peering(record: value)
            state.peerings.put(peering, index: max(state.peerings.index, peering.modifyIndex))
        },
        .table(
            .peeringTrustBundle,
            \.peerings.trustBundles,
            { $0.record },
            PeeringTrustBundle.init(record:)
        ),
        StateSection(.peeringSecrets) { state, records in
            for secrets in state.peerings.secrets {
                records.add(.peeringSecrets, secrets.record)
            }
        } read: { (state, value) throws(FormatError) in
            state.peerings.put(try PeeringSecrets(record: value))
        },
    ]
}

// MARK: Metadata

extension StateSnapshot {
    /// The key of the token that servers use for requests to each other.
    private static let serverToken = "server-management-token"

    /// Writes the system metadata that marks Consul's data migrations as complete.
    fileprivate func writeMetadata(to records: inout StateRecordWriter) {
        var entries = [
            ("intention-format", "config-entry"),
            ("virtual-ips", "true"),
            ("virtual-ips-term-gateway", "true"),
        ]

        if !acl.serverManagementToken.isEmpty {
            entries.append((Self.serverToken, acl.serverManagementToken))
        }

        for (key, value) in entries {
            records.add(
                .systemMetadata,
                .record([
                    "CreateIndex": .uint(1),
                    "Key": .text(key),
                    "ModifyIndex": .uint(1),
                    "Value": .text(value),
                ])
            )
        }
    }

    fileprivate mutating func restoreMetadata(_ record: MessagePack) throws(FormatError) {
        let fields = try RecordFields(record)
        if try fields.text("Key") == Self.serverToken {
            acl.serverManagementToken = try fields.text("Value")
        }
    }

    /// Returns the same data with all indexes halved, as if it had been produced by fewer writes.
    ///
    /// - Parameter time: the time of the restore.
    func withHalfIndexes(at time: Instant) throws(FormatError) -> StateSnapshot {
        var reader = try StateRecordReader(records)
        var halved = StateRecordWriter(lastIndex: reader.lastIndex.halved)
        while let record = try reader.next() {
            let names: Set<String> = record.kind == .index ? ["Value"] : ["CreateIndex", "ModifyIndex"]
            halved.add(record.kind, record.value.halving(names))
        }

        return try StateSnapshot(records: halved.bytes, index: appliedIndex, at: time)
    }
}

extension UInt64 {
    /// Half the index, rounded up because 0 stands for a missing index.
    fileprivate var halved: UInt64 { self / 2 + self % 2 }
}

extension MessagePack {
    /// Halves the fields with these names, at any depth.
    fileprivate func halving(_ names: Set<String>) -> MessagePack {
        switch self {
        case .array(let elements):
            return .array(elements.map { $0.halving(names) })
        case .map(let members):
            return .map(
                members.map { member in
                    guard names.contains(member.name), case .uint(let index) = member.value else {
                        return MapEntry(name: member.name, value: member.value.halving(names))
                    }
                    return MapEntry(name: member.name, value: .uint(index.halved))
                }
            )
        default:
            return self
        }
    }
}
