// SPDX-License-Identifier: MIT

/// The nodes of a real catalog, converted to what a simulation can run, and the changes that this took.
///
/// Consul's catalog accepts more than its agents do, and can disagree with its Raft configuration. Neither may prevent
/// a copy, because the user can't edit a snapshot.
struct SourceCatalog {
    private(set) var nodes: [SourceNode] = []
    /// The nodes or records to which each change applies.
    private var subjects: [Adjustment: [String]] = [:]

    private enum Adjustment: String, CaseIterable {
        case unknownVoter = "Raft voters that are not in the catalog are copied as failed servers"
        case nonVoter = "Servers without a vote in the Raft configuration run as client agents"
        case revivedServer = "Servers that have failed in the source are running, because a copy needs a quorum"
        case omittedService = "Instances that a simulated agent can't register are not copied"
        case omittedCheck = "Checks of the servers' service consul are not copied"
        case port = "Instances with a port outside 0 to 65535 have no port"
        case status = "Checks with an unknown status have the status warning"
        case timing = "Checks with an invalid interval or timeout use the defaults"
        case version = "Agents with an invalid version run the release of the oldest server"

        /// True if the change can hide an outage that the source would have.
        var isGap: Bool { self == .revivedServer || self == .omittedService }
    }

    /// A sentence for each kind of change.
    var changes: [(note: String, isGap: Bool)] {
        Adjustment.allCases.compactMap { adjustment in
            guard let names = subjects[adjustment]?.unique else { return nil }
            let list = abbreviated(names, to: 5) { GoQuote.quote($0) }
            return (note: "\(adjustment.rawValue): \(list).", isGap: adjustment.isGap)
        }
    }

    /// - Parameter peers: the Raft configuration. Its voters become the servers.
    init(_ catalog: Catalog, peers: [SnapshotMetadata.Server]) {
        nodes = catalog.nodes.map { SourceNode($0.value.value, in: catalog) }
        assignServers(peers.filter { $0.suffrage == 0 })
        for index in nodes.indices {
            var source = nodes[index]
            if source.role != .external {
                removeServerService(from: &source)
                adjustAgent(&source)
            }

            omitInvalidServices(of: &source)
            nodes[index] = source
        }
    }

    private mutating func record(_ adjustment: Adjustment, _ path: String...) {
        subjects[adjustment, default: []].append(path.joined(separator: "/"))
    }

    // MARK: Servers

    private mutating func assignServers(_ voters: [SnapshotMetadata.Server]) {
        var unmatched: [SnapshotMetadata.Server] = []
        for voter in voters {
            if let index = nodes.firstIndex(where: { !voter.id.isEmpty && $0.node.id.isSameName(as: voter.id) }) {
                nodes[index].role = .server
            } else {
                unmatched.append(voter)
            }
        }

        // `/v1/status/peers` has no IDs, and a registration through the catalog can remove a node's.
        for (number, voter) in unmatched.enumerated() {
            let candidates = nodes.indices.filter { nodes[$0].role == .client && nodes[$0].rpcAddress == voter.address }
            if let index = candidates.first(where: { !nodes[$0].hasFailed }) ?? candidates.first {
                nodes[index].role = .server
            } else {
                var server = SourceNode(role: .server, hasFailed: true)
                server.node.name = "unknown-voter-\(number + 1)"
                nodes.append(server)
                record(.unknownVoter, voter.address)
            }
        }

        let servers = nodes.indices.filter { nodes[$0].role == .server }
        let failed = servers.filter { nodes[$0].hasFailed }
        for index in failed where failed.count * 2 >= servers.count {
            nodes[index].hasFailed = false
            record(.revivedServer, nodes[index].node.name)
        }
    }

    /// Removes the service that the leader registers for a server. A client agent keeps its own service of that name.
    private mutating func removeServerService(from source: inout SourceNode) {
        guard let index = source.services.firstIndex(where: { $0.service.id.isSameName(as: "consul") }) else { return }

        let service = source.services[index].service
        if source.role == .server {
            source.serverPort = (1...65_535).contains(service.port) ? service.port : nil
        } else if service.meta?["raft_version"] != nil {
            record(.nonVoter, source.node.name)
        } else {
            return
        }

        source.version = service.meta?["version"] ?? source.version
        for check in source.services.remove(at: index).checks {
            record(.omittedCheck, source.node.name, check.id)
        }
    }

    // MARK: Services and checks

    private mutating func adjustAgent(_ source: inout SourceNode) {
        if !source.version.isEmpty, source.release == nil {
            source.version = ""
            record(.version, source.node.name)
        }

        adjust(&source.checks)
        for index in source.services.indices {
            adjust(&source.services[index].checks)
            if !(0...65_535).contains(source.services[index].service.port) {
                source.services[index].service.port = 0
                record(.port, source.node.name, source.services[index].service.id)
            }
        }
    }

    private mutating func adjust(_ checks: inout [HealthCheck]) {
        for (index, check) in checks.enumerated() {
            // Like an unknown status, a warning is neither passing nor critical.
            if !check.status.isValid {
                checks[index].status = .warning
                record(.status, check.node, check.id)
            }

            if [check.interval, check.timeout].contains(where: { !$0.isEmpty && (try? GoDuration.parse($0)) == nil }) {
                checks[index].interval = ""
                checks[index].timeout = ""
                record(.timing, check.node, check.id)
            }
        }
    }

    private mutating func omitInvalidServices(of source: inout SourceNode) {
        for service in source.services.map(\.service) where source.validationError(of: service) != nil {
            source.services.removeAll { $0.service.id == service.id }
            record(.omittedService, source.node.name, service.id)
        }
    }
}

extension SourceNode {
    /// The address that this node has in the Raft configuration, if it is a server.
    fileprivate var rpcAddress: String? {
        services.first { $0.service.id == "consul" }.map { node.address.withPort($0.service.port) }
    }
}
