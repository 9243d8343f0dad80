// SPDX-License-Identifier: MIT

/// Consul's data: the catalog, keys and locks.
extension ClusterInspector {
    /// A key that a session holds, with the settings of that session.
    package struct HeldLock: Hashable, Sendable {
        package let key: String
        package let session: String
        package let lockDelay: Duration
        package let node: String
        package let flags: UInt64
    }

    /// An instance of a service in the catalog.
    package struct CatalogInstance: Hashable, Sendable {
        /// The name of the simulated instance, or else the service ID.
        package let name: String
        package let isSimulated: Bool
        package let id: String
        /// Its own, or else its node's.
        package let address: String
        package let port: Int
        package let isPassing: Bool
        package let isCritical: Bool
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
                lockDelay: max(.zero, min(session.lockDelay, Session.maxLockDelay)),
                node: session.node,
                flags: pair.value.flags
            )
        }
    }

    /// The longest time that Consul can take to act if a client stops working: until a check fails, or until a session
    /// has expired and its locks are free again.
    package var longestExpiry: Duration {
        // A TTL of years belongs to a check whose status is only set by hand.
        let checks = cluster.agents.flatMap { $0.local.runners.all.map(\.type) }
        let ofChecks = checks.filter { max($0.ttl, $0.interval) < .seconds(365 * 86_400) }.map { check in
            max(check.ttl, check.interval * min(max(1, check.failuresBeforeCritical), 100))
        }

        let datacenters = cluster.serverAgents.map(\.identity.datacenter).unique
        let sessions = datacenters.flatMap { cluster.newestStore(of: $0)?.sessions.all ?? [] }
        let ofSessions = sessions.map { session -> Duration in
            // Consul waits for twice the TTL. Without a TTL, gossip has to notice the failure.
            let expiry = max((session.ttlDuration ?? .zero) * 2, .seconds(20))
            return expiry + max(.zero, min(session.lockDelay, Session.maxLockDelay))
        }
        return (ofChecks + ofSessions).max() ?? .zero
    }

    /// Returns true if the catalog has an agent's node name with another node ID, so that the agent has not updated it.
    ///
    /// - Parameter service: a service that this node must have; nil for any node.
    package func hasNodeIDConflict(at agent: Int, listing service: String?) -> Bool {
        let identity = cluster.agents[agent].identity
        guard let catalog = cluster.newestStore(of: identity.datacenter)?.catalog,
            let node = catalog.node(named: identity.nodeName)?.value, !node.id.isEmpty, node.id != identity.nodeID
        else { return false }
        guard let service else { return true }
        return catalog.health(of: catalog.instances(of: service)).contains { $0.node.value.name == node.name }
    }

    /// True while a simulated instance waits for the end of its `starts_in`.
    package var hasStartingInstance: Bool { cluster.instances.all.contains { $0.start != nil } }

    /// Returns the name of the process that holds a lock, or else that of its session's agent.
    package func holder(of key: String, in datacenter: String) -> String? {
        cluster.holder(of: key, in: datacenter).map(cluster.name)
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

    /// Returns true if the catalog lists one of an agent's services as passing.
    package func hasPassingService(at agent: Int) -> Bool {
        localServices(of: agent).contains { id, name in
            health(of: name, in: cluster.agents[agent].identity.datacenter).contains { $0.id == id && $0.isPassing }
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
    package func health(of service: String, in datacenter: String) -> [CatalogInstance] {
        guard let catalog = cluster.newestStore(of: datacenter)?.catalog else { return [] }

        let local = cluster.agents.filter { $0.identity.datacenter == datacenter }
        let agents = Dictionary(local.map { ($0.identity.nodeName, $0.number) }) { first, _ in first }
        return catalog.health(of: catalog.instances(of: service)).map { entry in
            let (id, node) = (entry.service.id, entry.node.value)
            let simulated =
                agents[node.name].flatMap { cluster.instances.instance(withServiceID: id, at: $0) }
                ?? cluster.instances.of(entry.service.name).first { $0.listedID == id && $0.externalNode == node.name }
            return CatalogInstance(
                name: simulated?.name ?? id,
                isSimulated: simulated != nil,
                id: id,
                address: entry.service.address.isEmpty ? node.address : entry.service.address,
                port: entry.service.defaultPort,
                isPassing: entry.isPassing,
                isCritical: entry.checks.contains { $0.value.status == .critical }
            )
        }
    }
}
