// SPDX-License-Identifier: MIT

/// Everything needed to create the recorded world again.
struct WorldOrigin: BinaryRecord {
    /// The version of fake-consul that made the recording. Another version may simulate differently.
    var version = ProjectVersion.number
    var configuration = ConfigurationRecord()
    /// The agents' node IDs, in order. There are none at first if several processes share the world.
    var nodeIDs: [String] = []
    /// The stored data with which each agent started.
    var data: [AgentData] = []
    var seed: UInt64 = 0
    var startsCold = false
    /// True if the servers had data directories.
    var isDurable = false
    /// True if agents of other processes could join.
    var isMultiProcess = false
    /// The addresses of the service instances.
    var instanceAddresses = InstanceAddressRange()
    var now = Instant(nanoseconds: 0)
    var indexBeforeReset: UInt64 = 0

    mutating func fields(_ io: inout some BinaryFields) {
        io(&version, &configuration, &nodeIDs)
        io(&data)
        io(&seed, &startsCold)
        if io.version >= .v5 {
            io(&indexBeforeReset)
        }
        io(&isDurable, &isMultiProcess, &now)
        io(&instanceAddresses.block, &instanceAddresses.port, &instanceAddresses.replacedPorts)
    }

    func plan() throws(FakeConsulError) -> (world: WorldPlan, cluster: ClusterPlan?) {
        if nodeIDs.isEmpty {
            return (WorldPlan(agents: [], seed: seed, isMultiProcess: true, indexBeforeReset: indexBeforeReset), nil)
        }

        let configuration: AgentConfiguration
        do throws(FormatError) {
            configuration = try self.configuration.load()
        } catch {
            throw Recording.configurationError(error)
        }

        let cluster = ClusterPlan(configuration, seed: seed)
        guard cluster.members.count == nodeIDs.count, data.count == nodeIDs.count else {
            throw Recording.corruptionError(
                FormatError("\(nodeIDs.count) node IDs for \(cluster.members.count) agents")
            )
        }
        guard instanceAddresses.isValid else {
            throw Recording.corruptionError(FormatError("invalid instance addresses"))
        }

        var plan = WorldPlan(configuration, seed: seed, nodeIDs: nodeIDs)
        plan.startsCold = startsCold
        plan.indexBeforeReset = indexBeforeReset
        plan.isMultiProcess = isMultiProcess
        plan.instanceAddresses = instanceAddresses

        do throws(FormatError) {
            for index in plan.agents.indices {
                plan.agents[index].registrations = data[index].files
                guard isDurable, plan.agents[index].identity.isServer else { continue }
                plan.agents[index].durable = try data[index].durable()
            }
        } catch {
            throw Recording.corruptionError(error)
        }

        return (plan, cluster)
    }
}

extension WorldOrigin {
    init(_ plan: WorldPlan, now: Instant) {
        if let agent = plan.agents.first {
            configuration = ConfigurationRecord(agent.configuration)
        }

        nodeIDs = plan.agents.map(\.identity.nodeID)
        data = plan.agents.map { AgentData($0.durable, $0.registrations) }
        seed = plan.seed
        startsCold = plan.startsCold
        indexBeforeReset = plan.indexBeforeReset
        isDurable = plan.agents.contains { $0.durable != nil }
        isMultiProcess = plan.isMultiProcess
        instanceAddresses = plan.instanceAddresses
        self.now = now
    }
}

package struct ConfigurationRecord: BinaryRecord {
    var isDevMode = false
    var settings = JSONValue.null
    var hostName = ""
    var interfaces: [InterfaceAddress] = []
    var defaultInterface = ""
    var certificateEnd: Int64?
    /// The datacenter that `simulation.from` names, so that a replay doesn't need the source.
    @Boxed var copy: DatacenterCopy?
    /// A release that overrides the recorded one. It is not stored.
    var release: ConsulRelease?

    mutating func fields(_ io: inout some BinaryFields) {
        io(&isDevMode, &settings)
        io(&hostName, &interfaces, &defaultInterface)
        io(&certificateEnd)
        io(&copy)
    }

    func load() throws(FormatError) -> AgentConfiguration {
        let interfaces = NetworkInterfaces(addresses: interfaces, defaultInterface: defaultInterface)
        let inputs = AgentConfiguration.Inputs(
            flags: isDevMode ? .development() : AgentFlags(),
            files: [ConfigurationSource(name: "recording", format: .json, text: settings.json)],
            environment: ConfigurationEnvironment(hostName: hostName, interfaces: interfaces),
            copy: copy
        )

        do throws(FormatError) {
            var configuration = try AgentConfiguration.load(inputs).configuration
            configuration.tls.certificateExpiry = certificateEnd
            if let release {
                configuration.run(as: release)
            }
            return configuration
        } catch {
            throw FormatError("its configuration is invalid: \(error.message)")
        }
    }
}

extension ConfigurationRecord {
    init(_ configuration: AgentConfiguration) {
        isDevMode = configuration.isDevMode
        settings = (configuration.simulation.sharedSettings ?? configuration.settings).json
        hostName = configuration.environment.hostName
        interfaces = configuration.environment.interfaces.addresses
        defaultInterface = configuration.environment.interfaces.defaultInterface
        certificateEnd = configuration.tls.certificateExpiry
        copy = configuration.simulation.copy
        release = configuration.simulation.release
    }
}

extension InterfaceAddress: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.values(interface, network.description, flags.rawValue)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        let interface = try reader.value(String.self)
        guard let network = IPNetwork(try reader.value()) else { throw reader.decodingError("invalid network") }
        self.init(interface: interface, network: network, flags: Flags(rawValue: try reader.value()))
    }
}

/// The stored data of an agent, in the form of its data directory.
package struct AgentData: BinaryRecord {
    package private(set) var snapshot: [UInt8]?
    package private(set) var log: [[UInt8]] = []
    var files = LocalFiles()

    mutating func fields(_ io: inout some BinaryFields) {
        io(&snapshot, &log, &files)
    }

    /// The server's part; empty if there is none.
    func durable() throws(FormatError) -> DurableState {
        var state = try DurableStateBuilder(snapshot: snapshot)
        for record in log {
            try state.add(record)
        }
        return try state.finish()
    }

    /// Replaces the secrets of the server's ACL tokens.
    mutating func replaceSecrets(_ placeholder: (String) -> String) throws(FormatError) {
        if let bytes = snapshot {
            var copy = try DurableSnapshot(binaryEncoding: bytes)
            copy.state.acl.replaceSecrets(placeholder)
            snapshot = copy.binaryEncoding
        }

        for index in log.indices {
            guard case .entry(let entry) = try DurableRecord(binaryEncoding: log[index]),
                case .command(.acl(let command)) = entry.kind
            else {
                continue
            }

            let kind = LogEntry<Command>.Kind.command(.acl(command.replacingSecrets(placeholder)))
            log[index] =
                DurableRecord.entry(
                    LogEntry(
                        index: entry.index,
                        term: entry.term,
                        proposedAt: entry.proposedAt,
                        kind: kind
                    )
                ).binaryEncoding
        }
    }
}

extension AgentData {
    /// The snapshot and the records are encoded values too, so they must be converted to the current version.
    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init()
        try readFields(from: &reader)

        let version = reader.version
        if let bytes = snapshot {
            snapshot = try DurableState.migrate(snapshot: bytes, from: version)
        }
        for index in log.indices {
            log[index] = try DurableState.migrate(record: log[index], from: version)
        }
    }

    init(_ state: DurableState?, _ files: LocalFiles) {
        self.files = files
        guard let state, !state.isEmpty else { return }

        let raft = state.raft
        if let mark = raft.log.snapshot, let copy = state.state {
            snapshot = DurableSnapshot(mark: mark, state: copy).binaryEncoding
        }

        log = raft.records(after: raft.log.snapshotIndex)
    }

    /// The data that a new process of the agent would find.
    package init(_ agent: Agent) {
        self.init(
            agent.server.map { DurableState(raft: $0.raft.durable, state: $0.snapshotState) },
            agent.disk
        )
    }
}

extension LocalFiles: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        let all = LocalFile.Folder.allCases.flatMap { folder in
            self[folder].pairs.map { (folder, $0.key, $0.value) }
        }
        writer.array(all) { $0.values($1.0, $1.1, $1.2) }
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        self.init()
        let files = try reader.array { (reader) throws(FormatError) in
            let folder: LocalFile.Folder = try reader.value()
            return (folder: folder, name: try reader.value(String.self), content: try reader.bytes())
        }

        for file in files {
            self[file.folder][file.name] = file.content
        }
    }
}

extension LocalFile.Folder: BinaryCodable {}
