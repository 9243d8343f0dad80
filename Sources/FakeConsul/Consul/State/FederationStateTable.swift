// SPDX-License-Identifier: MIT

/// The federation states: the mesh gateways that the datacenters publish to each other
/// (`consul agent/consul/state/federation_state.go`).
typealias FederationStateTable = RecordTable<FederationState>

extension FederationState: TableRecord {
    var key: KVKey { CatalogKey.of(datacenter) }
}

extension FederationStateTable {
    subscript(datacenter: String) -> FederationState? { self[CatalogKey.of(datacenter)] }

    func get(_ datacenter: String, watch: inout WatchSet) -> FederationState? {
        watch.insert(.table(.federationStates))
        return self[datacenter]
    }

    func list(watch: inout WatchSet) -> [FederationState] {
        watch.insert(.table(.federationStates))
        return all
    }

    /// Sets a state. In the primary datacenter, `primaryModifyIndex` is still 0 and becomes this index.
    mutating func set(_ state: FederationState, index: UInt64) {
        var state = state
        state.indexes = RaftIndexes(
            create: self[state.datacenter]?.indexes.create ?? index,
            modify: index
        )

        if state.primaryModifyIndex == 0 {
            state.primaryModifyIndex = index
        }

        insert(state, index: index)
    }
}

extension StateStore {
    func apply(_ changes: [RecordChange<FederationState>], index: UInt64) -> CommandResult {
        var isChanged = false
        for change in changes {
            switch change {
            case .set(let state):
                tables.federationStates.set(state, index: index)
                isChanged = true
            case .delete(let datacenter):
                let removed = tables.federationStates.remove(CatalogKey.of(datacenter), index: index)
                isChanged = isChanged || removed != nil
            }
        }

        if isChanged {
            touch(.table(.federationStates))
        }

        return .accepted(true)
    }
}

extension Catalog {
    var meshGateways: [CheckServiceNode] {
        let records = services.lazy.map(\.value).filter { $0.value.service.kind == .meshGateway }
        return health(of: Array(records)).map(\.value)
    }
}
