// SPDX-License-Identifier: MIT

extension Command {
    /// Returns the series that measure how long it takes to apply the command (`consul
    /// agent/consul/fsm/commands_ce.go`).
    func metrics(at index: LogIndex, in store: StateStore) -> [MetricsKey] {
        switch self {
        case .kv(.reap, _):
            [MetricsKey(.fsmTombstone, ["reap"])]
        case .kv(let verb, _):
            [MetricsKey(.fsmKVS, [verb.rawValue])]
        case .session(.set):
            [MetricsKey(.fsmSession, ["create"])]
        case .session(.delete):
            [MetricsKey(.fsmSession, ["destroy"])]
        case .transaction:
            [MetricsKey(.fsmTransaction)]
        case .register:
            [MetricsKey(.fsmRegister)]
        case .deregister:
            [MetricsKey(.fsmDeregister)]
        case .autopilot:
            [MetricsKey(.fsmAutopilot)]
        case .connect(let commands):
            Self.metrics(of: commands)
        case .peering(let command):
            command.metrics
        case .acl(let command):
            [MetricsKey(.fsmACLRecord, [command.kind.rawValue, command.operation])]
        case .coordinates:
            [MetricsKey(.fsmCoordinates)]
        case .preparedQuery(.set(let query)):
            [
                MetricsKey(
                    .fsmPreparedQuery,
                    [store.created(query: query.id, at: index) ? "create" : "update"]
                )
            ]
        case .preparedQuery(.delete):
            [MetricsKey(.fsmPreparedQuery, ["delete"])]
        case .federation(let changes):
            changes.map { change in
                switch change {
                case .set(let state): MetricsKey(.fsmFederationState, [state.datacenter, "upsert"])
                case .delete(let datacenter): MetricsKey(.fsmFederationState, [datacenter, "delete"])
                }
            }
        case .configEntry(let command):
            [MetricsKey(.fsmConfigEntry, [command.entry.kind.rawValue, command.operation.rawValue])]
        case .intention(let command):
            [MetricsKey(.fsmIntention, [command.operation.rawValue])]
        case .manualVIPs:
            []
        }
    }

    /// The series that measures the whole write if an agent, not a client, sends the command.
    var endpointMetric: MetricsKey? {
        switch self {
        case .register: MetricsKey(.catalogRegister)
        case .deregister: MetricsKey(.catalogDeregister)
        default: nil
        }
    }
}

extension StateStore {
    fileprivate func created(query id: String, at index: LogIndex) -> Bool {
        (try? tables.preparedQueries.get(id))?.indexes.create == index
    }
}

extension ACLCommand {
    fileprivate var operation: String {
        guard resetIndex == nil else { return "bootstrap" }
        return deleted.isEmpty ? "upsert" : "delete"
    }
}

extension PeeringCommand {
    fileprivate var metrics: [MetricsKey] {
        switch self {
        case .write: [MetricsKey(.fsmPeering, ["write"])]
        case .writeSecrets: [MetricsKey(.fsmPeeringSecrets, ["write"])]
        case .delete: [MetricsKey(.fsmPeering, ["delete"])]
        case .terminate: [MetricsKey(.fsmPeering, ["terminate"])]
        case .removeImports: [MetricsKey(.fsmDeregister)]
        }
    }
}

extension Command {
    /// Consul writes one log entry for each step, except that roots and their configuration share one.
    private static func metrics(of commands: [ConnectCommand]) -> [MetricsKey] {
        let setsRoots = commands.contains {
            if case .setRoots = $0 {
                true
            } else {
                false
            }
        }

        let setsConfiguration = commands.contains {
            if case .setConfiguration = $0 {
                true
            } else {
                false
            }
        }

        return commands.compactMap { command in
            switch command {
            case .setConfiguration:
                setsRoots ? nil : MetricsKey(.fsmAuthority, ["set-config"])
            case .setRoots:
                MetricsKey(.fsmAuthority, [setsConfiguration ? "set-roots-config" : "set-roots"])
            case .setProviderState:
                MetricsKey(.fsmAuthority, ["set-provider-state"])
            case .deleteProviderState:
                MetricsKey(.fsmAuthority, ["delete-provider-state"])
            case .useSerial:
                MetricsKey(.fsmAuthority, ["increment-provider-serial"])
            case .issueLeaf:
                MetricsKey(.fsmLeaf, ["increment-index"])
            }
        }
    }
}
