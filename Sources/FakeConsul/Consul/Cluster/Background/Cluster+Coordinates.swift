// SPDX-License-Identifier: MIT

extension Cluster {
    /// Returns the servers of each datacenter with their coordinates, as a server knows them from the WAN pool (`consul
    /// agent/router GetDatacenterMaps`).
    func datacenterMaps(knownTo agent: Agent) -> [DatacenterMap] {
        guard agent.identity.isInWANPool else { return [] }

        var maps: [String: [NodeCoordinate]] = [:]
        for server in serverAgents {
            let status = server === agent ? .alive : membership.wanStatus(of: server, seenBy: agent)
            guard status != .none, status != .left else { continue }

            let coordinate = NodeCoordinate(
                node: server.identity.nodeName,
                coordinate: wanCoordinate(of: server)
            )

            maps[server.identity.datacenter, default: []].append(coordinate)
        }

        return
            maps
            .sorted { $0.key.precedesInBytes($1.key) }
            .map { DatacenterMap(datacenter: $0, coordinates: $1) }
    }
}

/// The servers of a datacenter (`/v1/coordinate/datacenters`).
struct DatacenterMap: JSONWritable {
    let datacenter: String
    let coordinates: [NodeCoordinate]

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Datacenter", datacenter)
            json.member("AreaID", "wan")
            json.member("Coordinates", coordinates)
        }
    }
}

/// Updates the coordinates in the catalog. The leader collects the updates from `CoordinateUpdates` and writes them to
/// the log in batches (`consul agent/consul/coordinate_endpoint.go`).
extension Cluster {
    /// The maximum number of coordinates in a log entry, and of log entries in a batch.
    private static let batchSize = 128
    private static let maxBatches = 5
    static let coordinateBatchPeriod = Duration.seconds(5)

    /// Schedules updates from all agents, because a change of the links' quality changes the coordinates.
    func linkQualitiesChanged(includesCuts: Bool) {
        guard coordinates.takeLinkChange(includesCuts: includesCuts) else { return }
        for agent in agents where links[agent.machine] != .dead {
            agent.coordinates?.sendLater()
        }
    }

    /// Schedules updates from agents whose coordinates are missing in the catalog.
    func reviewCoordinates(of nodes: [String]?, by leader: Agent) {
        guard let store = leader.server?.store else { return }
        let numbers = nodes?.flatMap { agentsByNode[CatalogKey.of($0)] ?? [] }.sorted()
        for agent in numbers?.map({ agents[$0] }) ?? agents
        where agent.identity.datacenter == leader.identity.datacenter && links[agent.machine] != .dead {
            agent.coordinates?.review(store.coordinates)
        }
    }

    /// Adds a coordinate to the next batch. It replaces an older one of the same node.
    func enqueueCoordinate(_ update: NodeCoordinate, on leader: Agent) {
        guard let server = leader.server else { return }
        server.pendingCoordinates[CatalogKey.of(update.node, update.segment)] = update
        guard server.pendingCoordinates.count == 1 else { return }
        let period = leader.configuration.isDevMode ? Duration.milliseconds(100) : Self.coordinateBatchPeriod
        let due = server.autopilot.nextTick(of: period, after: now) - now
        runAfter(due, at: leader) { cluster in cluster.logCoordinates(on: leader, server) }
    }

    private func logCoordinates(on leader: Agent, _ server: Server) {
        // The order decides which updates are discarded if there are too many.
        let pending = random.workOrders.inMapOrder(server.pendingCoordinates.sorted { $0.key < $1.key }.map(\.value))
        server.pendingCoordinates = [:]
        var remaining = pending.prefix(Self.batchSize * Self.maxBatches)
        while !remaining.isEmpty {
            propose(.coordinates(Array(remaining.prefix(Self.batchSize))), on: leader) { _, _ in }
            remaining = remaining.dropFirst(Self.batchSize)
        }
    }
}

extension LeaderView {
    /// Accepts a coordinate from an agent or a client. If it is not valid, throws Consul's error.
    func take(_ update: NodeCoordinate) throws(ConsulError) -> Prepared {
        if agent.configuration.agent.disableCoordinates {
            throw .internal("Coordinates are disabled")
        }

        let coordinate = update.coordinate
        guard coordinate.isValid else { throw .internal("invalid coordinate") }
        guard coordinate.vector.count == Coordinate.dimensions else {
            throw .internal("incompatible coordinate")
        }

        try authorizer().require(.write, .node(update.node))
        return .perform { cluster, leader, done in
            cluster.enqueueCoordinate(update, on: leader)
            done(.success(.empty))
        }
    }
}

/// Makes agents send their coordinates again if the catalog does not have them.
final class CoordinateReview: LeaderRoutine {
    private unowned let leader: Leadership

    init(of leader: Leadership) {
        self.leader = leader
    }

    func begin() {
        review(nil)
    }

    /// - Parameter nodes: the nodes whose coordinates may be lost; nil for all.
    private func review(_ nodes: [String]?) {
        leader.cluster.reviewCoordinates(of: nodes, by: leader.agent)
    }

    func applied(_ command: Command, _ result: CommandResult) {
        switch command {
        case .deregister(let command) where command.serviceID.isEmpty && command.checkID.isEmpty:
            review([command.node])
        case .coordinates(let updates):
            review(updates.map(\.node))
        default:
            break
        }
    }
}
