// SPDX-License-Identifier: MIT

/// The state of the Connect CA (`consul agent/consul/state/connect_ca.go`).
struct ConnectTable: BinaryRecord {
    /// Sorted by ID.
    var roots: [CARoot] = []
    var rootsIndex: UInt64 = 0
    var configuration: CAConfiguration?
    var providerStates = RecordTable<CAProviderState>()
    /// The last serial number that was used, or 0.
    var lastSerial: UInt64 = 0
    /// The index at which the last leaf certificate was issued.
    var leafIndex: UInt64 = 0

    var configurationIndex: UInt64 { configuration?.modifyIndex ?? 0 }

    var activeRoot: CARoot? { roots.first { $0.isActive } }

    func providerState(_ id: String) -> CAProviderState? {
        providerStates[KVKey(id)]
    }

    func roots(replacedBy root: CARoot, at now: Instant) -> [CARoot] {
        let others =
            roots
            .filter { $0.id != root.id }
            .map { known in
                var known = known
                if known.isActive {
                    known.rotatedOutAt = now
                }
                known.isActive = false
                return known
            }

        return others + [root]
    }

    /// Returns the roots for clients, and the index of roots and configuration. Returns nil until there is a cluster
    /// ID.
    func trustedRoots(watch: inout WatchSet) -> (roots: TrustedRoots, index: UInt64)? {
        watch.insert(.table(.caRoots))
        watch.insert(.table(.caConfiguration))
        guard let configuration, let trustDomain else { return nil }
        let trusted = TrustedRoots(trustDomain: trustDomain, roots: roots)
        return (trusted, max(rootsIndex, configuration.modifyIndex))
    }

    /// The cluster's trust domain, or nil until there is a cluster ID.
    var trustDomain: String? {
        guard let id = configuration?.clusterID, !id.isEmpty else { return nil }
        return "\(id).consul".lowercased()
    }

    mutating func put(_ configuration: CAConfiguration, index: UInt64) {
        var next = configuration
        next.createIndex = self.configuration?.createIndex ?? index
        next.modifyIndex = index

        if next.clusterID.isEmpty {
            next.clusterID = self.configuration?.clusterID ?? ""
        }

        self.configuration = next
    }

    mutating func put(_ roots: [CARoot], index: UInt64) {
        self.roots = roots.map { root in
            var root = root
            root.createIndex = self.roots.first { $0.id == root.id }?.createIndex ?? index
            root.modifyIndex = index
            return root
        }.sorted { $0.id < $1.id }

        rootsIndex = index
    }

    mutating func put(_ state: CAProviderState, index: UInt64) {
        var state = state
        state.createIndex = providerState(state.id)?.createIndex ?? index
        state.modifyIndex = index
        providerStates.insert(state, index: index)
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&roots, &rootsIndex, &configuration)
        io(&providerStates, &lastSerial, &leafIndex)
    }
}

extension CAProviderState: TableRecord {
    var key: KVKey { KVKey(id) }
}

enum ConnectCommand: Sendable, BinaryCodable {
    case setConfiguration(CAConfiguration)
    /// Replaces the roots if they were last changed at `expectedIndex`. Exactly one must be active.
    case setRoots([CARoot], expectedIndex: UInt64)
    case setProviderState(CAProviderState)
    case deleteProviderState(id: String)
    /// Marks a serial number as used.
    case useSerial(UInt64)
    case issueLeaf

    func write(to writer: inout BinaryWriter) {
        switch self {
        case .setConfiguration(let configuration): writer.enumCase(1, configuration)
        case .setRoots(let roots, let expected): writer.enumCase(2, roots, expected)
        case .setProviderState(let state): writer.enumCase(3, state)
        case .deleteProviderState(let id): writer.enumCase(4, id)
        case .useSerial(let serial): writer.enumCase(5, serial)
        case .issueLeaf: writer.enumCase(6)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 1: self = .setConfiguration(try reader.value())
        case 2: self = .setRoots(try reader.value(), expectedIndex: try reader.value())
        case 3: self = .setProviderState(try reader.value())
        case 4: self = .deleteProviderState(id: try reader.value())
        case 5: self = .useSerial(try reader.value())
        case 6: self = .issueLeaf
        case let kind: throw FormatError("unknown CA command type \(kind)")
        }
    }
}

extension StateStore {
    /// Returns `.accepted(false)` if the roots have changed since `expectedIndex`.
    func apply(_ commands: [ConnectCommand], index: UInt64) -> CommandResult {
        for case .setRoots(let roots, let expected) in commands {
            guard roots.count(where: \.isActive) == 1 else {
                return .rejected("there must be exactly one active CA")
            }
            guard expected == tables.connect.rootsIndex else { return .accepted(false) }
        }

        for command in commands {
            perform(command, index: index)
        }

        return .accepted(true)
    }

    private func perform(_ command: ConnectCommand, index: UInt64) {
        switch command {
        case .setConfiguration(let configuration):
            tables.connect.put(configuration, index: index)
            touch(.table(.caConfiguration))
        case .setRoots(let roots, _):
            tables.connect.put(roots, index: index)
            touch(.table(.caRoots))
        case .setProviderState(let state):
            tables.connect.put(state, index: index)
        case .deleteProviderState(let id):
            tables.connect.providerStates.remove(KVKey(id), index: index)
        case .useSerial(let serial):
            tables.connect.lastSerial = max(tables.connect.lastSerial, serial)
        case .issueLeaf:
            tables.connect.leafIndex = index
        }
    }
}
