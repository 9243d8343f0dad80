// SPDX-License-Identifier: MIT

/// Consul's data: the catalog, keys and locks.
extension ClusterInspector {
    /// A key that a session holds, with the settings of that session.
    package struct HeldLock: Hashable, Sendable {
        package let key: String
        package let session: String
        package let lockDelay: Duration
    }

    /// The names of the agents' nodes, by the number of the agent.
    package var nodeNames: [String] { cluster.agents.map(\.identity.nodeName) }

    /// The IDs of a service's instances whose checks all pass, in order.
    package func passing(_ service: String, in datacenter: String) -> [String] {
        cluster.newestStore(of: datacenter)?.passingIDs(ofService: service) ?? []
    }

    /// Returns the number of passing instances. After a change, this is much faster than listing them.
    package func passingCount(_ service: String, in datacenter: String) -> Int {
        cluster.newestStore(of: datacenter).map { $0.healthCache.passingCount(of: service, in: $0.catalog) } ?? 0
    }

    package func value(of key: String, in datacenter: String) -> String? {
        cluster.newestStore(of: datacenter)?.kv.pairs[KVKey(key)].map {
            String(decoding: $0.value, as: UTF8.self)
        }
    }

    /// The index of the newest change of a datacenter's state.
    package func index(of datacenter: String) -> UInt64 {
        cluster.newestStore(of: datacenter)?.appliedIndex ?? 0
    }

    /// Returns the locks, in the order of their keys.
    package func locks(in datacenter: String) -> [HeldLock] {
        guard let store = cluster.newestStore(of: datacenter) else { return [] }

        return store.kv.pairs.compactMap { pair in
            guard !pair.value.session.isEmpty, let session = store.sessions[pair.value.session] else { return nil }
            return HeldLock(
                key: pair.key.text,
                session: session.id,
                lockDelay: max(.zero, min(session.lockDelay, Session.maxLockDelay))
            )
        }
    }

    /// Returns the keys that were never used as locks, in order.
    package func plainKeys(in datacenter: String) -> [(key: String, flags: UInt64)] {
        let pairs = cluster.newestStore(of: datacenter)?.kv.pairs.filter { $0.value.lockIndex == 0 } ?? []
        return pairs.map { ($0.key.text, $0.value.flags) }
    }

    /// Returns the services that are registered with an agent.
    package func localServices(of agent: Int) -> [(id: String, name: String)] {
        cluster.agents[agent].local.state.services.pairs.compactMap { pair in
            pair.value.isDeleted ? nil : pair.value.service.map { ($0.id, $0.name) }
        }
    }

    /// Returns true if the catalog has an instance of the service, whatever its health.
    package func isInCatalog(_ service: String, in datacenter: String) -> Bool {
        cluster.newestStore(of: datacenter)?.catalog.hasInstances(of: service) ?? false
    }

    /// Returns true if every running server has this many passing instances, so that even a stale read finds them.
    package func allServersList(_ count: Int, of service: String, in datacenter: String) -> Bool {
        cluster.serverAgents
            .filter { $0.identity.datacenter == datacenter && cluster.links[$0.machine] == .running }
            .map { $0.server?.store.passingIDs(ofService: service).count ?? 0 }
            .allSatisfy { $0 >= count }
    }

    /// Returns the instances of a service in the catalog.
    package func health(
        of service: String,
        in datacenter: String
    ) -> [(id: String, address: String, isPassing: Bool, isCritical: Bool)] {
        guard let catalog = cluster.newestStore(of: datacenter)?.catalog else { return [] }
        return catalog.health(of: catalog.instances(of: service)).map { instance in
            let address = instance.service.address.isEmpty ? instance.node.value.address : instance.service.address
            return (
                instance.service.id, address, instance.isPassing,
                instance.checks.contains { $0.value.status == .critical }
            )
        }
    }

    /// Returns the names of a service's simulated instances whose checks all pass.
    package func passingInstances(of service: String, in datacenter: String) -> [String] {
        let passing = cluster.newestStore(of: datacenter)?.health(ofService: service).filter { $0.isPassing } ?? []
        let nodes = Dictionary(grouping: passing) { $0.service.id }
        return cluster.members(of: Instances.Group(service: service, datacenter: datacenter))
            .filter { instance in
                let node = instance.externalNode ?? cluster.agents[instance.agent].identity.nodeName
                return nodes[instance.serviceID]?.contains { $0.node.value.name.isSameName(as: node) } == true
            }
            .map(\.name)
    }
}
