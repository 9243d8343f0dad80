// SPDX-License-Identifier: MIT

/// The nodes of a cluster and their services, for finding out what a failure takes down.
extension Testbed {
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

    /// Returns the number of voters that a datacenter needs, or nil if it has no leader.
    package func quorum(of datacenter: String) -> Int? {
        leader(of: datacenter).flatMap { cluster.agents[$0].server?.raft.membership.latest.quorum }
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

    /// Kills these agents and the service instances on their machines, for good. Some may be down already.
    package func crashMachines(of agents: [Int]) {
        for agent in agents {
            cluster.crash(cluster.agents[agent])
        }

        let crashed = Set(agents)
        for instance in cluster.instances.all where crashed.contains(instance.agent) {
            cluster.crash(instance)
        }

        driver.perform()
    }
}
