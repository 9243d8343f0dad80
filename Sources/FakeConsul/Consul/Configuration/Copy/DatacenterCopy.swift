// SPDX-License-Identifier: MIT

/// A real datacenter that a simulation starts from: `simulation { from = "prod.snap" }`.
///
/// Every kind of source is converted to this value, and validated completely, before anything starts.
package struct DatacenterCopy: BinaryRecord, Sendable {
    /// Reads the datacenter at a path or URL.
    package typealias Reader = @Sendable (_ source: String) throws(FormatError) -> DatacenterCopy

    private(set) var datacenter = ""
    /// The nodes that have an agent: servers first, and failed agents last within each role.
    private(set) var agents: [SourceNode] = []
    private(set) var externalNodes: [SourceNode] = []
    /// The state with which the servers start. Its catalog has only the external nodes, because agents register
    /// themselves and their services.
    @Boxed var state = StateSnapshot()
    /// Sentences that tell the user how the copy differs from its source.
    package var notes: [String] = []
    /// The notes about missing data that could hide an outage. A topology file keeps them.
    private(set) var gaps: [String] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&datacenter, &agents, &externalNodes)
        io(&state)
        io(&notes, &gaps)
    }

    package mutating func addNote(_ note: String, isGap: Bool) {
        notes.append(note)
        if isGap {
            gaps.append(note)
        }
    }

    package static let reportWarning = "This report shows the nodes and services of a real datacenter."
    package static let recordingWarning =
        "The recording contains a real datacenter, with its keys and config entries. Keep it as safe as a snapshot."

    var servers: [SourceNode] { agents.filter { $0.role == .server } }
    /// The names of the nodes that hold Kubernetes pods, and are not machines.
    private var syntheticNodes: [String] { externalNodes.filter(\.isSynthetic).map(\.node.name) }
    package var agentCount: Int { agents.count }
    /// The number of service instances on the nodes that have an agent.
    package var instanceCount: Int { agents.reduce(0) { $0 + $1.services.count } }
    var hasACLs: Bool { state.acl.token(secret: ACLToken.anonymousSecret) != nil }

    /// The oldest release among the servers.
    package var release: ConsulRelease { servers.compactMap(\.release).min() ?? .defaultRelease }

    /// The size of the copy, such as `dc1: 5 servers, 35 client agents, ... Consul 1.20.6`, followed by its notes.
    package var summary: [String] {
        let services = (agents + externalNodes).flatMap { $0.services.map(\.service.name) }
        let counts = [
            counted(servers.count, "server"),
            counted(agents.count - servers.count, "client agent"),
            externalNodes.isEmpty ? nil : counted(externalNodes.count, "external node"),
            counted(Set(services).count, "service"),
            counted(services.count, "instance"),
            counted(state.kv.pairs.count, "key"),
        ]
        return ["\(datacenter): \(counts.compactMap { $0 }.joined(separator: ", ")). Consul \(release)"] + notes
    }
}

extension DatacenterCopy {
    /// Leaves room for the entries that follow the source's last one.
    private static let maxIndex: UInt64 = 1 << 62

    /// Reads a snapshot or a topology file.
    package init(file: [UInt8]) throws(FormatError) {
        if file.starts(with: [0x1f, 0x8b]) {
            try self.init(snapshot: file)
        } else if file.first(where: { $0 > UInt8(ascii: " ") }) == UInt8(ascii: "{") {
            try self.init(topology: try JSONValue(parsing: file))
        } else {
            throw FormatError(file.isEmpty ? "the file is empty" : "neither a Consul snapshot nor a topology file")
        }
    }

    private init(snapshot file: [UInt8]) throws(FormatError) {
        let archive = try attempt(SnapshotArchive.read(file), failure: "the snapshot is incomplete or corrupt")
        let time = Instant(nanoseconds: 0)
        var omitted: [StateRecord.Kind] = []
        let state = try StateSnapshot(records: archive.state, index: archive.metadata.index, at: time) { record in
            omitted.append(record.kind)
            return record.kind == .preparedQuery || record.kind == .configurationEntry
        }

        try self.init(state, peers: archive.metadata.servers)
        noteOmissions(
            queries: omitted.count { $0 == .preparedQuery },
            configEntries: omitted.count { $0 == .configurationEntry }
        )
    }

    /// Notes the records that use a feature that fake-consul lacks, such as a Unicode script in a regular expression.
    mutating func noteOmissions(queries: Int, configEntries: Int) {
        for (count, kind) in [(queries, "Prepared queries"), (configEntries, "Config entries")] where count > 0 {
            notes.append("\(kind) that fake-consul can't read are not copied. The source has \(count).")
        }
    }

    /// Copies the state of a real server.
    ///
    /// - Parameter peers: its Raft configuration.
    init(_ source: StateSnapshot, peers: [SnapshotMetadata.Server]) throws(FormatError) {
        let catalog = SourceCatalog(source.catalog, peers: peers)
        let nodes = catalog.nodes
        let datacenter = nodes.first { $0.role != .external && !$0.node.datacenter.isEmpty }?.node.datacenter
        try self.init(datacenter: datacenter ?? "dc1", nodes: nodes, data: source)

        for (note, isGap) in catalog.changes {
            addNote(note, isGap: isGap)
        }
    }

    /// - Parameter source: the keys, ACLs and other data. Its nodes, services and checks are ignored.
    init(datacenter: String, nodes: [SourceNode], data source: StateSnapshot) throws(FormatError) {
        try AgentConfiguration.checkBasicName("datacenter", datacenter.lowercased())
        try reject(if: source.appliedIndex > Self.maxIndex, "its Raft index is too high")

        self.datacenter = datacenter.lowercased()
        let ordered = nodes.filter { !$0.hasFailed } + nodes.filter(\.hasFailed)
        agents = ordered.filter { $0.role == .server } + ordered.filter { $0.role == .client }
        externalNodes = nodes.filter { $0.role == .external }
        try validate()

        state = try initialState(from: source)
        notes = differences(from: source)
    }

    private func validate() throws(FormatError) {
        let (maxAgents, maxInstances) = (ClusterShape.maxAgentCount, InstanceSettings.maxInstances)
        try reject(if: servers.isEmpty, "it has no servers")
        try reject(if: servers.count(where: \.hasFailed) * 2 >= servers.count, "too many of its servers have failed")
        try reject(
            if: servers.count > ClusterShape.maxServersPerDatacenter,
            "it has \(servers.count) servers, and the limit is \(ClusterShape.maxServersPerDatacenter)"
        )
        try reject(if: agents.count > maxAgents, "it has \(agents.count) agents, and the limit is \(maxAgents)")
        try reject(
            if: instanceCount > maxInstances,
            "it has \(instanceCount) service instances, and the limit is \(maxInstances)"
        )

        var names: Set<String> = []
        var ids: Set<String> = []
        for source in agents + externalNodes {
            let node = source.node
            do throws(FormatError) {
                try source.validate()
                try reject(if: !names.insert(node.name.lowercased()).inserted, "duplicate name")
                try reject(if: !node.id.isEmpty && !ids.insert(node.id.lowercased()).inserted, "duplicate ID")
            } catch {
                throw FormatError("node \(GoQuote.quote(node.name)): \(error.message)")
            }
        }
    }

    /// Picks the tables to copy. The others would connect the copy to production: with the source's CA, for example,
    /// it would issue certificates that real proxies trust.
    private func initialState(from source: StateSnapshot) throws(FormatError) -> StateSnapshot {
        var state = StateSnapshot(appliedIndex: source.appliedIndex + 1)
        state.acl = source.acl
        state.autopilot = source.autopilot
        state.configEntries = source.configEntries
        state.catalog.virtualIPs = source.catalog.virtualIPs
        state.catalog.mesh.manualVIPs = source.catalog.mesh.manualVIPs

        for (_, var pair) in source.kv.pairs {
            pair.session = ""
            state.kv.restore(pair)
        }

        for stored in source.preparedQueries.all {
            var query = stored.query
            query.session = ""
            state.preparedQueries.insert(try StoredQuery(query), index: source.preparedQueries.index)
        }

        state.deriveMesh()
        let store = StateStore(.newest)
        store.restore(state)
        for node in externalNodes {
            for command in node.registrations(in: datacenter) {
                try store.ensureRegistration(command, index: state.appliedIndex)
            }
        }

        return store.snapshot
    }

    private func differences(from source: StateSnapshot) -> [String] {
        let sessionCount = source.sessions.all.count
        let failed = agents.filter(\.hasFailed).map(\.node.name)
        let unsupported = agents.filter { !$0.version.isEmpty && $0.release?.description != $0.versionNumber }
        let synthetic = syntheticNodes
        var notes = unsupported.map { "Consul \($0.version) is not supported, so \($0.release ?? release) runs." }
            .unique

        if !failed.isEmpty {
            let names = abbreviated(failed, to: 5) { $0 }
            notes.append("\(counted(failed.count, "agent")) down, as in the source: \(names).")
        }
        if servers.contains(where: \.hasFailed), source.autopilot?.cleanupDeadServers == true {
            notes.append("Autopilot may remove the failed servers at the start, which can lower the quorum.")
        }
        if sessionCount > 0 {
            notes.append("Sessions and locks are not copied. The source has \(counted(sessionCount, "session")).")
        }
        if !source.peerings.all.isEmpty {
            notes.append("Peerings and imported services are not copied.")
        }
        if source.federationStates.all.count > 1 {
            notes.append("The other datacenters of the source's federation are not copied.")
        }
        if externalNodes.count > synthetic.count {
            notes.append("External nodes keep their real addresses, so a client can reach the real service.")
        }
        if !synthetic.isEmpty {
            let names = abbreviated(synthetic, to: 5) { GoQuote.quote($0) }
            notes.append("Kubernetes pods can't be failed, and keep their real addresses. Their nodes: \(names).")
        }

        return notes
    }

    /// Returns the reason why faults can't select an external node, or a service on one; nil for other names.
    func reasonForNoFaults(of name: String) -> String? {
        let service = String(name.prefix { $0 != "/" })
        let source = externalNodes.first { source in
            source.node.name == name || source.services.contains { $0.service.name == service || $0.service.id == name }
        }
        guard let source else { return nil }

        return (source.isSynthetic ? "Kubernetes pods" : "external nodes")
            + " can't be failed, because a copy has only their catalog entries; change those with /v1/catalog/register"
    }
}
