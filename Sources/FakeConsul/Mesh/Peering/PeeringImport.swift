// SPDX-License-Identifier: MIT

/// Writes the resources that another cluster exports to the local catalog (`peerstream/replication.go`).
final class PeeringImport {
    private let id: String
    private let dialedAt: Instant
    private let leader: Agent
    private let completed: (ConsulError?) -> Void
    /// The names of all services that the other end exports, if it sent them.
    private var services: [String]?
    private var resources: ArraySlice<PeeringResource>
    private var commands: ArraySlice<Command> = []
    /// Nodes that the last resource did not contain. They may have no services left.
    private var possiblyEmptyNodes: [String] = []

    init(
        _ resources: [PeeringResource],
        of id: String,
        dialedAt: Instant,
        on leader: Agent,
        _ completed: @escaping (ConsulError?) -> Void
    ) {
        self.id = id
        self.dialedAt = dialedAt
        self.leader = leader
        self.resources = resources[...]
        self.completed = completed
    }

    /// Proposes the commands one at a time. It loops instead of recursing, because a write may complete synchronously.
    func run() {
        while true {
            guard let server = leader.server,
                let peerings = leader.peerings,
                peerings.isCurrent(id, dialedAt: dialedAt),
                let peering = server.store.peerings[id: id],
                peering.isActive
            else {
                return completed(.internal("peering does not exist or has been marked for deletion"))
            }
            guard let command = next(for: peering, in: server.store, peerings.leader.cluster.random) else {
                if let services {
                    peerings.imported(services, through: id)
                }
                return completed(nil)
            }

            var isDone = false
            var isWaiting = false
            peerings.leader.cluster.propose(command, on: leader) { [self] _, outcome in
                if case .failure(let error) = outcome {
                    return completed(error)
                }

                isDone = true
                if isWaiting {
                    run()
                }
            }

            guard isDone else {
                isWaiting = true
                return
            }
        }
    }

    /// Returns the next command to propose, or nil if the import is complete.
    private func next(for peering: Peering, in store: StateStore, _ random: RandomStreams) -> Command? {
        let peer = peering.name
        while true {
            if let command = commands.popFirst() {
                return command
            }

            let catalog = store.imported[peer] ?? Catalog()
            if !possiblyEmptyNodes.isEmpty {
                let empty = possiblyEmptyNodes.filter { catalog.services(onNode: $0).isEmpty }
                commands = empty.map { .deregister(DeregisterCommand(node: $0, peer: peer)) }[...]
                possiblyEmptyNodes = []
                continue
            }

            switch resources.popFirst() {
            case nil:
                return nil
            case .services(let names):
                services = names
                let known = catalog.servicesByName.map(\.value.value.service.name).sortedWithoutDuplicates
                let removed = known.filter { name in
                    !names.contains {
                        name.hasSameBytes(as: $0) || name.hasSameBytes(as: $0 + "-sidecar-proxy")
                    }
                }
                resources = removed.map { .service($0, []) } + resources
            case .service(let name, let instances):
                let difference = ImportDifference(
                    of: name,
                    instances,
                    from: peer,
                    against: catalog,
                    using: &random.workOrders
                )
                commands = difference.commands[...]
                possiblyEmptyNodes = difference.unusedNodes
            case .serverAddresses(let addresses):
                var peering = peering
                peering.peerServerAddresses = addresses
                return .peering(.write(peering, nil))
            }
        }
    }
}

/// The changes that make the instances of an imported service match those in the exporting cluster
/// (`peerstream/replication.go handleUpdateService`). Consul takes the nodes, their instances and the removed node
/// checks from maps, so their order is random.
struct ImportDifference {
    private(set) var commands: [Command] = []
    /// Nodes that have instances here but none left in the exporting cluster.
    private(set) var unusedNodes: [String] = []
    private let peer: String

    init(
        of service: String,
        _ received: [CheckServiceNode],
        from peer: String,
        against catalog: Catalog,
        using random: inout SeededRandom
    ) {
        self.peer = peer
        let stored = catalog.health(of: catalog.instances(of: service)).map(\.value)
        let local = Self.byNode(stored)
        let remote = Self.byNode(received)
        var seen: Set<KVKey> = []

        let nodes = received.map { KVKey($0.node.name) }.filter { seen.insert($0).inserted }
        for node in random.inMapOrder(nodes) {
            register(random.inMapOrder(remote[node] ?? []), over: local[node] ?? [])
        }

        remove(stored, except: remote, using: &random)
    }

    private static func byNode(_ instances: [CheckServiceNode]) -> [KVKey: [CheckServiceNode]] {
        Dictionary(grouping: instances) { KVKey($0.node.name) }
    }

    /// Registers the new or changed records of one node: the node itself, its instances and their checks.
    private mutating func register(_ received: [CheckServiceNode], over before: [CheckServiceNode]) {
        guard let node = received.first?.node else { return }

        if before.last?.node.isSame(as: node) != true {
            commands.append(register(node))
        }

        var checks: [HealthCheck] = []
        for instance in received {
            let known = before.last { $0.service.id.hasSameBytes(as: instance.service.id) }
            if known?.service.isSame(as: instance.service) != true {
                commands.append(register(node, instance.service))
            }

            checks += instance.checks.filter { check in
                known?.checks.contains { $0.id.hasSameBytes(as: check.id) && $0.isSame(as: check) } != true
            }
        }

        if !checks.isEmpty {
            commands.append(register(node, checks: checks))
        }
    }

    private func register(
        _ node: Node,
        _ service: NodeService? = nil,
        checks: [HealthCheck] = []
    ) -> Command {
        .register(RegisterCommand(node: node, service: service, checks: checks, peer: peer))
    }

    private mutating func remove(
        _ stored: [CheckServiceNode],
        except received: [KVKey: [CheckServiceNode]],
        using random: inout SeededRandom
    ) {
        var nodeChecks: [HealthCheck] = []
        for instance in stored {
            let node = instance.node.name
            let remote = received[KVKey(node)] ?? []
            if remote.isEmpty, !(unusedNodes.last?.hasSameBytes(as: node) ?? false) {
                unusedNodes.append(node)
            }

            guard let known = remote.last(where: { $0.service.id.hasSameBytes(as: instance.service.id) }) else {
                let command = DeregisterCommand(node: node, serviceID: instance.service.id, peer: peer)
                commands.append(.deregister(command))
                continue
            }

            for check in instance.checks
            where !known.checks.contains(
                where: {
                    $0.id.hasSameBytes(as: check.id)
                }
            ) {
                if !check.serviceID.isEmpty {
                    commands.append(remove(check))
                } else if !nodeChecks.contains(where: { $0.node == check.node && $0.id == check.id }) {
                    nodeChecks.append(check)
                }
            }
        }

        commands += random.inMapOrder(nodeChecks).map(remove)
        unusedNodes = random.inMapOrder(unusedNodes)
    }

    private func remove(_ check: HealthCheck) -> Command {
        .deregister(DeregisterCommand(node: check.node, checkID: check.id, peer: peer))
    }
}
