// SPDX-License-Identifier: MIT

/// Consul's data: the catalog, keys and locks.
extension ClusterInspector {
    /// An agent's node, or an external node.
    package struct CatalogNode: Sendable {
        package let name: String
        package let datacenter: String
        /// The number of the node's agent; nil for an external node.
        package let agent: Int?
        /// True if the node has an agent, and it is running.
        package let isRunning: Bool
        /// True if the node is a running server that counts towards the quorum.
        package let isVoter: Bool
        package let meta: [String: String]
        package let instances: [CatalogInstance]
    }

    package struct CatalogInstance: Sendable {
        package let id: String
        package let service: String
        /// True if a query with `?passing` returns the instance.
        package let isPassing: Bool
    }

    /// A key that a session holds, with the settings of that session.
    package struct HeldLock: Hashable, Sendable {
        package let key: String
        package let session: String
        package let lockDelay: Duration
    }

    /// Returns the nodes of a datacenter: those of the agents, and then the external ones.
    package func nodes(in datacenter: String) -> [CatalogNode] {
        guard let catalog = cluster.newestStore(of: datacenter)?.catalog else { return [] }

        func node(named name: String, of number: Int?) -> CatalogNode {
            let agent = number.map { cluster.agents[$0] }
            let isRunning = agent.map { cluster.links[$0.machine] == .running } ?? false
            let registered = catalog.node(named: name)?.value.meta?.pairs ?? []
            return CatalogNode(
                name: name,
                datacenter: datacenter,
                agent: number,
                isRunning: isRunning,
                isVoter: isRunning && agent.map(cluster.hasVote) == true,
                meta: registered.reduce(into: agent?.identity.nodeMeta ?? [:]) { $0[$1.key] = $0[$1.key] ?? $1.value },
                instances: catalog.health(of: catalog.services(onNode: name)).map {
                    CatalogInstance(id: $0.service.id, service: $0.service.name, isPassing: $0.isPassing)
                }
            )
        }

        let local = cluster.agents.filter { $0.identity.datacenter == datacenter }
        let names = Set(local.map { $0.identity.nodeName.lowercased() })
        let external = catalog.nodes.map(\.value.value.name).filter { !names.contains($0.lowercased()) }
        return local.map { node(named: $0.identity.nodeName, of: $0.number) }
            + external.map { node(named: $0, of: nil) }
    }

    /// Returns true if a query with `?passing` returns the instance with this ID.
    package func isPassing(_ id: String, on node: CatalogNode) -> Bool {
        guard let catalog = cluster.newestStore(of: node.datacenter)?.catalog,
            let record = catalog.service(id, onNode: node.name)
        else {
            return false
        }

        return catalog.health(of: [record]).contains(where: \.isPassing)
    }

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
            .allSatisfy { $0.server?.store.passingIDs(ofService: service).count ?? 0 >= count }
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
