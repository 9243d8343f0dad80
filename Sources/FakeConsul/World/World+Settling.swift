// SPDX-License-Identifier: MIT

/// When a control operation has taken effect, so that a test's next step doesn't race with it.
///
/// A fault whose effect is an outage, such as a crash, has nothing to wait for: the test is meant to meet that outage.
extension World {
    /// Returns what the caller of an operation that has just been performed must wait for; nil for nothing.
    package func settling(after operation: ControlOperation) -> Settling? {
        guard !cluster.faults.isPartOfRun else { return nil }

        switch operation {
        case .elect:
            return Settling(datacenters: cluster.datacenterNames)
        case .undo, .heal:
            if hasInternalRequests || lastInternalRequest != internalRequestsBeforeOperation {
                return Settling()
            }
            return cluster.joins.hasUpcomingJoin ? Settling(awaitsJoins: true) : nil
        case .inject(let injection):
            return settling(after: injection.fault)
        default:
            return nil
        }
    }

    private func settling(after fault: Fault) -> Settling? {
        switch fault {
        case .transferLeadership, .recover, .fail(.startsEmpty, _), .fail(.indexGoesBack, _):
            return Settling(datacenters: cluster.datacenterNames)
        case .fail(let failure, _):
            return failure.changesData ? Settling() : nil
        case .scale:
            return Settling(awaitsSync: true)
        case .restart(_, let wipesData, _, _, _, nil) where fault.isInstantaneous:
            // Without their data, the servers are a new cluster. A lone agent has no outage to speak of.
            let datacenters = cluster.datacenterNames.filter { datacenter in
                cluster.agents.count == 1
                    || wipesData && cluster.servers(of: datacenter).allSatisfy { $0.server?.lastApplied == 0 }
            }
            return datacenters.isEmpty ? nil : Settling(datacenters: datacenters)
        default:
            return nil
        }
    }

    /// Returns true if there is nothing left to wait for, or if another fault prevents that.
    func hasSettled(_ settling: Settling) -> Bool {
        if hasInternalRequests, cluster.nextStepOfRequests(upTo: cluster.now + .seconds(1)) != nil {
            return false
        }
        if settling.awaitsJoins, cluster.joins.hasUpcomingJoin || cluster.membership.hasBriefRequests {
            return false
        }
        if settling.awaitsSync, cluster.hasUnsyncedServices {
            return false
        }
        return settling.datacenters.allSatisfy { datacenter in
            guard let leader = cluster.readyLeader(of: datacenter) else {
                return !cluster.canElectLeader(of: datacenter)
            }
            // A new cluster's leader registers the nodes last, and a session needs its node.
            return leader.server?.store.catalog.nodes.isEmpty == false
        }
    }

    private var hasInternalRequests: Bool { cluster.requests.open.contains { $0.isFrom(.failureMode) } }
}
