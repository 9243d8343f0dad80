// SPDX-License-Identifier: MIT

/// The agents' network coordinates, and their noisy estimates.
extension Cluster {
    /// Returns an agent's settled coordinate in the gossip pool of its datacenter.
    func coordinate(of agent: Agent) -> Coordinate {
        let datacenter = agent.identity.datacenter
        return coordinates.coordinate(
            of: agent,
            pool: "lan " + datacenter,
            probeTimeout: { $0.configuration.gossipLAN.probeTimeout },
            among: agents,
            where: { $0.identity.datacenter == datacenter }
        )
    }

    /// Returns a server's current estimate of its coordinate in the WAN pool.
    func wanCoordinate(of server: Agent) -> Coordinate {
        let settled = coordinates.coordinate(
            of: server,
            pool: "wan",
            probeTimeout: { $0.configuration.gossipWAN.probeTimeout },
            among: agents,
            where: \.identity.isServer
        )
        return estimate(of: settled, by: server, members: serverAgents.count)
    }

    /// Returns the median distance from a server to others in the WAN pool, in nanoseconds.
    func wanDistance(from server: Agent, to others: [Int]) -> Int64 {
        let origin = wanCoordinate(of: server)
        let distances = others.compactMap { origin.distance(to: wanCoordinate(of: agents[$0])) }.sorted()
        return distances.isEmpty ? .max : distances[distances.count / 2]
    }

    /// Returns an agent's estimate of its settled coordinate. It changes as often as a real agent sends an update. It
    /// depends only on the seed and the time, so it needs neither events nor state.
    ///
    /// - Parameter isUpdated: false if the agent's updates don't reach the reader, so that the estimate stays the same.
    func estimate(of settled: Coordinate, by agent: Agent, members: Int, isUpdated: Bool = true) -> Coordinate {
        guard settled.isSettled else { return settled }

        var noise = random.fork("coordinate noise \(agent.number)")
        if isUpdated, links[agent.machine] == .running, let interval = agent.coordinates?.interval(members: members) {
            let period: Duration = min(max(interval * 3 / 2, .seconds(1)), .seconds(86_400))
            let time = now + noise.duration(upTo: period)
            noise = noise.fork(String(time.nanoseconds / period.nanoseconds))
        }
        return settled.withNoise(members: members, using: &noise)
    }
}

extension ReadView {
    /// Returns stored coordinates with the noise of the updates that real agents keep sending.
    func estimates(of stored: [NodeCoordinate]) -> [NodeCoordinate] {
        stored.map { entry in
            let namesakes = (cluster.agentsByNode[CatalogKey.of(entry.node)] ?? []).map { cluster.agents[$0] }
            guard let owner = namesakes.first(where: { $0.identity.datacenter == agent.identity.datacenter }) else {
                return entry
            }

            let isConnected = owner === agent || cluster.links.passes(.rpc, from: owner.machine, to: agent.machine)
            var entry = entry
            entry.coordinate = cluster.estimate(
                of: entry.coordinate,
                by: owner,
                members: store.coordinates.count,
                isUpdated: isConnected && knowsLeader && !isKeptInCache
            )
            return entry
        }
    }
}
