// SPDX-License-Identifier: MIT

/// The interface of a simulation for scenarios. Simulated clients send requests through it, and the scenario observes
/// the cluster.
package final class Testbed {
    package struct Agent: Sendable {
        package let name: String
        package let datacenter: String
        package let isServer: Bool
    }

    package struct ServiceInstance: Sendable {
        package let name: String
        package let service: String
        package let agent: String
        package let datacenter: String
        package let address: String
        /// The term is 1 when Consul no longer lists a dead instance.
        package let states: [(since: Instant, phase: AgentPhase, term: UInt64)]
    }

    package enum WatchedData {
        case none, catalog, all
    }

    package let agents: [Agent]
    /// The names of the datacenters, sorted.
    package let datacenters: [String]
    /// The client agents, or the servers if there are none.
    private let defaultAgents: [Int]
    /// Called once after all events of one moment, if they may have changed the cluster.
    package var onChange: () -> Void = {}
    /// The data changes that trigger `onChange`. Changes of processes and leaders always do.
    package var watchedData = WatchedData.all
    /// True if completed requests trigger `onChange`.
    package var watchesRequests = false

    /// The metrics that agents expose to Prometheus; nil for all. Hundreds of scrapes are only fast with few metrics.
    package var exposedMetrics: [Metric]? {
        get { cluster.exposedMetrics }
        set { cluster.exposedMetrics = newValue }
    }

    /// Makes the agents expose the metrics that agents with a data directory have.
    package func exposeDiskMetrics() {
        cluster.exposesDiskMetrics = true
    }

    /// Runs a command for a step. `done` gets the error, or nil if the command succeeded.
    package var run: (_ command: String, _ done: @escaping (String?) -> Void) -> Void = { _, done in
        done("commands require real time: run the scenario with -- COMMAND")
    }

    let driver: any WorldDriver
    /// The number of requests to each path, and the record of the journal up to which they were counted.
    var counts: [String: (upTo: UInt64, count: Int)] = [:]
    /// Parsed requests, without body and token. They are cached because simulated clients repeat the same requests.
    var parsed: [String: Request] = [:]
    private var isChangePending = false
    /// The index of the newest change of the catalog that each server has applied.
    private var catalogIndexes: [MachineID: UInt64] = [:]
    /// The agents whose process has changed since `takeChangedAgents`.
    private var changedProcesses: Set<Int> = []
    /// The instances that a scenario will add by scaling, so that its other steps can name them.
    private var plannedInstances: [AgentDirectory.ServiceInstance] = []
    var cluster: Cluster { driver.world.cluster }

    package init(_ driver: any WorldDriver) {
        self.driver = driver
        agents = driver.world.cluster.agents.map {
            Agent(name: $0.name, datacenter: $0.identity.datacenter, isServer: $0.identity.isServer)
        }
        datacenters = Set(agents.map(\.datacenter)).sorted()
        let usable = driver.world.cluster.agents.filter { !driver.world.cluster.isDownAsInSource($0) }
        let clients = usable.filter { !$0.identity.isServer }
        defaultAgents = (clients.isEmpty ? usable : clients).map(\.number)
        cluster.addObserver { [weak self] _, observation in
            switch observation {
            case .process(let agent, _):
                self?.changedProcesses.insert(agent)
                self?.changed()
            case .became, .followed, .restored:
                self?.changed()
            case .applied(let agent, _, _):
                self?.applied(at: agent)
            case .responded:
                if self?.watchesRequests == true {
                    self?.changed()
                }
            case .saw, .receivedRequest, .fault:
                break
            }
        }
    }

    /// The time of the cluster's current event. On a busy machine, a running clock is ahead of it.
    package var now: Instant { cluster.now }
    package var seed: UInt64 { cluster.random.seed }
    /// The real datacenter that the cluster copies; nil if there is none.
    package var copy: DatacenterCopy? { cluster.agents[0].configuration.simulation.copy }
    /// The reason why a copy's catalog was not that of its source at the start; nil if it was, or if there is no copy.
    package var copyError: String? { driver.world.copyError }
    package var raftMultiplier: Int { cluster.agents[0].configuration.performance.raftMultiplier }

    /// Returns the paths of Consul's settings with this name, such as `["performance", "raft_multiplier"]`.
    package static func settings(named name: String) -> [[String]] {
        Stanza.root.paths(of: name)
    }

    package func after(_ delay: Duration, _ work: @escaping () -> Void) {
        driver.after(delay, work)
    }

    /// Calls `onChange` once everything that is due now has happened.
    package func changed() {
        guard !isChangePending else { return }
        isChangePending = true
        driver.after(.zero) { [weak self] in
            self?.isChangePending = false
            self?.onChange()
        }
    }

    private func applied(at agent: Int) {
        switch watchedData {
        case .none:
            return
        case .all:
            changed()
        case .catalog:
            let index = cluster.agents[agent].server?.store.catalog.indexes.newest
            if catalogIndexes.updateValue(index ?? 0, forKey: MachineID(agent)) != index {
                changed()
            }
        }
    }
}

/// The state of the cluster, for scenarios. Reading it takes no time and changes nothing.
extension Testbed {
    package func phase(of agent: Int) -> (phase: AgentPhase, term: UInt64) {
        cluster.phase(of: cluster.agents[agent])
    }

    /// Returns the agents whose phase may have changed since the last call, in order.
    package func takeChangedAgents() -> [Int] {
        defer { changedProcesses = [] }
        return changedProcesses.union(cluster.serverAgents.map(\.number)).filter(agents.indices.contains).sorted()
    }

    /// Returns the server that a client agent tries first; nil for a server.
    package func preferredServer(of agent: Int) -> Int? {
        cluster.agents[agent].preferredServer
    }

    /// The running leader of a datacenter that a quorum of its Raft group follows.
    package func leader(of datacenter: String) -> Int? {
        guard let leader = cluster.leader(of: datacenter),
            cluster.links[leader.machine] == .running,
            let id = leader.server?.id,
            let quorum = leader.server?.raft.membership.latest.quorum
        else {
            return nil
        }

        let servers = cluster.serverAgents.filter { $0.identity.datacenter == datacenter }
        let followers = servers.count {
            $0.server?.raft.leader == id && cluster.links[$0.machine] == .running
        }
        return followers >= quorum ? leader.number : nil
    }

    package func isLeader(_ agent: Int) -> Bool {
        cluster.leader(of: agents[agent].datacenter)?.number == agent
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

    /// The number of requests to a path that agents have received; `*` matches anything.
    package func requests(to path: String) -> Int {
        var seen = counts[path] ?? (upTo: 0, count: 0)
        let match = JournalMatch(RequestMatch(path: PathPattern(path)))
        for record in cluster.journal.after(seen.upTo) where match.matches(record, agent: "") {
            seen.count += 1
        }

        seen.upTo = cluster.journal.total
        counts[path] = seen
        return seen.count
    }

    /// Returns the agents that a selector names. Without a selector, returns the client agents, or the servers if there
    /// are no client agents.
    package func agents(for selector: AgentSelector?) -> [Int] {
        guard let selector else { return defaultAgents }
        var resolver = SelectorResolver(at: cluster.directory, random: SeededRandom(seed: seed))
        return (try? resolver.agents(selector)) ?? []
    }

    /// Returns the node that a name such as `s2` or `c1` stands for in a copy; nil for any other name.
    package func nodeName(aliased alias: String) -> String? {
        guard let letter = alias.first, "sc".contains(letter), Int(alias.dropFirst()) != nil else { return nil }
        return agents(for: AgentSelector(stringLiteral: alias)).first.map { cluster.agents[$0].identity.nodeName }
    }

    /// The first running client agent, or else the first running server.
    package var runningAgent: Int {
        let running = agents.indices.filter { cluster.links[cluster.agents[$0].machine] == .running }
        return running.first { !agents[$0].isServer } ?? running.first ?? 0
    }

    /// The reason why the cluster has not converged; nil if it has. In a converged cluster, all servers of a datacenter
    /// follow one leader, and all agents see each other.
    package var convergenceProblem: String? {
        for (datacenter, servers) in cluster.serversByDatacenter {
            guard let leader = leader(of: datacenter), let id = cluster.agents[leader].server?.id else {
                return "\(datacenter) has no leader"
            }

            for server in servers where !cluster.isDownAsInSource(server) {
                if cluster.links[server.machine] != .running {
                    return "\(server.name) is not running"
                }
                if server.server?.raft.leader != id {
                    return "\(server.name) does not follow the leader"
                }
            }
        }

        for observer in cluster.agents where !cluster.isDownAsInSource(observer) {
            if cluster.membership.seesAllMembers(observer) {
                continue
            }

            for member in cluster.agents where member.identity.datacenter == observer.identity.datacenter {
                if cluster.membership.status(of: member, seenBy: observer) != .alive, !cluster.isDownAsInSource(member)
                {
                    return "\(observer.name) does not see \(member.name)"
                }
            }
        }

        return nil
    }

    /// The difference between the servers of a datacenter; nil if all have the same data. While clients write, one
    /// server is always ahead.
    package var difference: String? {
        for (datacenter, servers) in cluster.serversByDatacenter {
            let servers = servers.filter { !cluster.isDownAsInSource($0) }
            let newest = servers.compactMap { $0.server?.raft.log.lastIndex }.max()
            if let server = servers.first(where: { $0.server?.lastApplied != newest }) {
                return "\(server.name) is behind the others"
            }
            if Set(servers.compactMap { $0.server?.store.digest }).count > 1 {
                return "the servers of \(datacenter) have different data"
            }
        }

        return nil
    }

    /// Returns the partitioned or degraded links after each change since a time, as `[from, to, change]`.
    package func changedLinks(since start: Instant) -> [(at: Duration, changed: [[String]])] {
        driver.world.history.updateLinks(of: cluster)
        return driver.world.history.links.map { (max(.zero, $0.since - start), $0.changed) }
    }

    /// The service instances, with their states since a time.
    package func instances(since start: Instant) -> [ServiceInstance] {
        let states = Dictionary(grouping: driver.world.history.states, by: \.agent)
        return cluster.instances.all.map { instance in
            let all = states[instance.number] ?? []
            let agent = agents[instance.agent]
            return ServiceInstance(
                name: instance.name,
                service: instance.settings.service,
                agent: agent.name,
                datacenter: agent.datacenter,
                address: instance.location,
                states: all[(all.lastIndex { $0.since <= start } ?? 0)...].map { ($0.since, $0.phase, $0.term) }
            )
        }
    }

    package func verify(_ check: JournalCheck) -> JournalVerdict {
        driver.world.journalReader.verify(check)
    }

    package func isActive(fault id: String) -> Bool {
        FaultID(id).flatMap { cluster.faults[$0] } != nil
    }

    package var traceHash: String { cluster.trace.hash }

    /// Starts a cluster without sockets, whose clock moves only on request. When this returns, the cluster has leaders.
    ///
    /// - Parameters:
    ///   - simulation: the settings of the stanza `simulation`, such as `servers`.
    ///   - configuration: settings from Consul's configuration files, in HCL or JSON.
    ///   - recording: the target of a recording, which `endRecording` completes.
    ///   - isObserved: false if the agents' logs and metrics will not be read.
    ///   - readDatacenter: reads the source of a copy.
    package convenience init(
        simulation: JSONValue,
        configuration: String,
        seed: UInt64,
        recording: RecordingTarget? = nil,
        isObserved: Bool = true,
        readDatacenter: DatacenterCopy.Reader? = nil
    ) throws(FakeConsulError) {
        let loaded = try Self.configuration(configuration, simulation: simulation, readDatacenter: readDatacenter)
        self.init(loaded, seed: seed, recording: recording, isObserved: isObserved)
    }

    /// Loads a configuration, from which any number of clusters can start.
    package static func configuration(
        _ configuration: String,
        simulation: JSONValue,
        readDatacenter: DatacenterCopy.Reader? = nil
    ) throws(FakeConsulError) -> AgentConfiguration {
        var settings: [String: ConfigurationTree.Value] = [:]
        if case .object(let members) = simulation {
            for (name, value) in members {
                settings[name] = (name == "from" ? nil : Int(value.text)).map { .int($0) } ?? .string(value.text)
            }
        }

        do throws(FormatError) {
            return try .development(configuration, simulation: settings, readDatacenter: readDatacenter)
        } catch {
            let bare = try? AgentConfiguration.development("", simulation: settings, readDatacenter: readDatacenter)
            let shapeField = settings["from"] == nil ? "datacenters" : "from"
            throw FakeConsulError(error.message, field: bare == nil ? shapeField : "config")
        }
    }

    /// Starts a cluster from a loaded configuration.
    package convenience init(
        _ configuration: AgentConfiguration,
        seed: UInt64,
        recording: RecordingTarget? = nil,
        isObserved: Bool = true
    ) {
        // The agents' logs are never read here.
        var settled = configuration
        settled.log.levelName = "ERROR"
        settled.isObserved = isObserved
        var plan = WorldPlan(settled, seed: seed)

        // Scenarios start with leaders, even if the configuration requests a cold start.
        plan.startsCold = false
        plan.recording = recording
        let embedded = EmbeddedWorld(plan, now: .simulationStart)
        self.init(embedded)
        embedded.onEffect = { [weak embedded] effect in
            guard let embedded else { return }

            // There is nothing outside the simulation: probes succeed, and external servers do not respond.
            switch effect {
            case .stop(let agent, _):
                embedded.world.recorder?.end()
                embedded.world.cluster.crash(embedded.world.cluster.agents[agent])
            case .probe(let id, _):
                embedded.world.report(.probe(id, ProbeResult(status: .passing, output: "")))
            default:
                _ = embedded.world.performIsolated(effect)
            }
        }

        embedded.perform()
    }

    /// Writes out the rest of the recording, if there is one.
    package func endRecording() {
        driver.world.recorder?.end(because: "the scenario finished")
    }

    /// Cancels all timers. They hold the scenario, which holds the testbed, so neither would be freed.
    package func cancelTimers() {
        (driver as? EmbeddedWorld)?.cancelAll()
    }

    /// Moves the clock from event to event until the condition holds. Returns false if it does not hold in time.
    package func advance(within limit: Duration, until condition: () -> Bool) -> Bool {
        guard let embedded = driver as? EmbeddedWorld else { return false }
        return embedded.advance(within: limit, until: condition)
    }

    package func advance(by duration: Duration) {
        (driver as? EmbeddedWorld)?.advance(by: duration)
    }

    /// Validates a fault against the cluster's agents. It is not yet known which server will lead when it is injected.
    ///
    /// Later validations accept the instances that the fault adds.
    package func check(_ fault: Fault) throws(FakeConsulError) {
        do throws(FakeConsulError) {
            try check { (resolver) throws(FakeConsulError) in
                if case .transferLeadership(let to?) = fault {
                    _ = try Fault.candidates(to, &resolver)
                } else {
                    let target = try fault.target(&resolver)
                    if case .scale(let name, let count, _) = fault {
                        try planInstances(count - target.agents.count, of: name, in: resolver.directory)
                    }
                }
            }
        } catch {
            throw FakeConsulError(fault.inScenario(error.reason))
        }
    }

    private func planInstances(_ count: Int, of name: String, in directory: AgentDirectory) throws(FakeConsulError) {
        guard count > 0 else { return }

        let (service, datacenter) = try directory.scaledGroup(name)
        let hosts = cluster.instanceHosts(in: datacenter)
        let known = directory.instances.count { $0.service == service }
        let total = cluster.instances.all.count + plannedInstances.count
        guard total + count <= InstanceSettings.maxInstances else {
            throw FakeConsulError("a simulation can have at most \(InstanceSettings.maxInstances) instances")
        }

        plannedInstances += (0..<count).map {
            AgentDirectory.ServiceInstance(
                number: Instance.first + total + $0,
                name: "\(service)-\(known + $0 + 1)",
                service: service,
                agent: hosts[(total + $0) % hosts.count]
            )
        }
    }

    package func check(_ selector: AgentSelector) throws(FakeConsulError) {
        try check { (resolver) throws(FakeConsulError) in _ = try resolver.agents(selector) }
    }

    package func check(_ rule: WireRule) throws(FakeConsulError) {
        try rule.match.check(
            among: agents.map(\.name),
            cluster.instances.all.map(\.name) + plannedInstances.map(\.name)
        )
    }

    package func check(_ match: JournalMatch) throws(FakeConsulError) {
        try driver.world.journalReader.check(match)
    }

    private func check(_ take: (inout SelectorResolver) throws(FakeConsulError) -> Void) throws(FakeConsulError) {
        var directory = cluster.directory
        for instance in plannedInstances {
            directory.add(instance)
        }

        var resolver = SelectorResolver(at: directory, random: SeededRandom(seed: 0))
        do throws(FakeConsulError) {
            try take(&resolver)
        } catch {
            throw FakeConsulError(error.description)
        }
    }
}

extension Cluster {
    fileprivate var serversByDatacenter: [(datacenter: String, servers: [Agent])] {
        Set(serverAgents.map(\.identity.datacenter)).sorted().map { datacenter in
            (datacenter, serverAgents.filter { $0.identity.datacenter == datacenter })
        }
    }
}

extension StateStore {
    var digest: UInt64 {
        var hash = FNV1a()
        hash.add(snapshot.binaryEncoding)
        return hash.value
    }
}

extension Fault {
    /// Removes the field name from a fault's error message, because scenarios name the first field after the fault.
    package func inScenario(_ errorMessage: String) -> String {
        let name = [kind, "to", "groups", "from and to"].first { errorMessage.hasPrefix($0 + ": ") }
        return name.map { String(errorMessage.dropFirst($0.count + 2)) } ?? errorMessage
    }
}
