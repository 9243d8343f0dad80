// SPDX-License-Identifier: MIT

/// The interface of a simulation for scenarios: its timers, its operations, and connections for simulated clients.
package class Testbed {
    package struct Agent: Sendable {
        package let name: String
        package let datacenter: String
        package let isServer: Bool

        package init(name: String, datacenter: String, isServer: Bool) {
            self.name = name
            self.datacenter = datacenter
            self.isServer = isServer
        }
    }

    package let state: ClusterInspector
    package let journal: JournalInspector
    package let agents: [Agent]
    /// The names of the datacenters, sorted.
    package let datacenters: [String]
    /// The default agent and the client agents, or the servers if there are none.
    private let defaultAgents: [Int]
    /// Called when an application process must start, freeze, resume, terminate or die.
    package var onApplicationChange: ((ApplicationProcess) -> Void)?
    /// The ACL token of the simulated exporters.
    package var exporterToken = ""
    /// The number of times that programs have scraped them.
    package internal(set) var exporterScrapes = 0

    let driver: any WorldDriver
    let network: ClientNetwork
    /// Parsed requests, without body and token. They are cached because simulated clients repeat the same requests.
    var parsed: [String: Request] = [:]
    var cluster: Cluster { driver.world.cluster }

    package init(_ driver: any WorldDriver) {
        self.driver = driver
        network = ClientNetwork(on: driver, hasLatency: false)
        driver.world.history.enable(in: driver.world.cluster)
        state = ClusterInspector(driver: driver)
        journal = JournalInspector(driver)
        agents = driver.world.cluster.agents.map {
            Agent(name: $0.name, datacenter: $0.identity.datacenter, isServer: $0.identity.isServer)
        }
        datacenters = Set(agents.map(\.datacenter)).sorted()
        let usable = driver.world.cluster.agents.filter { !driver.world.cluster.isDownAsInSource($0) }
        let clients = usable.filter { !$0.identity.isServer }.map(\.number)
        let first = driver.world.cluster.defaultAgent
        let all = clients.isEmpty ? usable.map(\.number) : clients
        defaultAgents = all.contains(first) || !usable.contains { $0.number == first } ? all : [first] + all
    }

    /// The time of the cluster's current event. On a busy machine, a running clock is ahead of it.
    package var now: Instant { cluster.now }
    package var seed: UInt64 { cluster.random.seed }
    /// The reasons why the status of some health check may not be the real one.
    package var healthCheckGaps: [String] { [] }
    /// The reasons why the calls of some agent's watch have not arrived.
    package var watchGaps: [String] { [] }
    /// The first fault that the gossip of a large cluster has ignored.
    package var gossipGap: (text: String, at: Instant)? {
        cluster.membership.ignoredFaultTime.map { (ClusterMembership.ignoredFaultMessage, $0) }
    }

    package func after(_ delay: Duration, _ work: @escaping () -> Void) {
        driver.after(delay, work)
    }

    /// Changes the simulation, and performs the resulting effects.
    @discardableResult
    package func perform(_ operation: ControlOperation) throws(FakeConsulError) -> ControlResult {
        driver.perform()
        defer { driver.perform() }
        return try driver.world.perform(operation)
    }

    /// Starts an application process that receives signals. Unless it shares its agent with another one, it is the
    /// sender of that agent's requests over real sockets.
    package func addProgram(_ name: String, at agent: Int, restart: RestartPolicy) throws(FakeConsulError) {
        driver.world.socketClients[agent] = cluster.applications.all.contains { $0.agent == agent } ? nil : name
        cluster.journal.expectSocketClient(of: agent)
        try perform(.addApplication(name, agent: agent, restart: restart))
    }

    /// Lets a closure reject the control API's requests from other processes that would change the faults, or reset the
    /// world. It returns the error message, or nil to permit the request.
    package func guardControl(_ reject: ((_ isReset: Bool) -> String?)?) {
        driver.world.rejectControl = reject
    }

    /// The first health check that exists but can't run, with the reason; nil if there is none.
    package var skippedHealthCheck: String? {
        cluster.agents.lazy.compactMap { agent in
            agent.local.state.allChecks.first { $0.type == "docker" }.map {
                "a health check did not run (\($0.id) on \(agent.name)), because Docker is not simulated"
            }
        }.first
    }

    /// The first call of an agent that has failed because nothing outside the simulation exists.
    package var isolatedCall: (text: String, at: Instant)? { driver.world.isolatedCall }

    /// Adds an event of a program to the timeline, if there is one.
    ///
    /// - Parameter isEvidence: true for a state or a write. A timeline always shows the last two of each source.
    package func note(_ text: String, from source: String, isEvidence: Bool = false) {
        if isEvidence {
            driver.world.timeline?.addEvidence(text, from: source)
        } else {
            driver.world.timeline?.note(text, from: source)
        }
    }

    /// The secrets of the configuration and, if there is a timeline, those of all requests so far.
    package var secrets: SecretFilter {
        var secrets = driver.world.timeline?.secrets ?? SecretFilter()
        if driver.world.timeline == nil, let configuration = cluster.agents.first?.configuration {
            secrets.addAll(of: configuration)
        }
        return secrets
    }

    /// Returns a text as the timeline would show it.
    package func hidingSecrets(in text: String) -> String {
        secrets.hide(in: text)
    }

    /// Removes the starts of the simulated instances so far from the timeline.
    package func omitSetupFromTimeline() {
        driver.world.timeline?.removeEventsOfInstances()
    }

    /// Returns a fault's state. An ended fault only has a state if it needs evidence.
    package func faultState(_ id: FaultID) -> FaultState? {
        // Scenarios and exams have their own rules for what a client must have seen.
        var state = driver.world.faultState(id)
        state?.symptom = nil
        return state
    }

    /// Passes a command to the driver's clock. The completion gets the error message, or nil.
    package func controlClock(_ command: ControlCommand, completion: @escaping (String?) -> Void = { _ in }) {
        var errorMessage: String?
        let id = driver.requests.add(to: nil) { _, _ in completion(errorMessage) }
        cluster.effects.append(
            .control(id, command) { outcome in
                if case .failure(let error) = outcome {
                    errorMessage = error.description
                }
                return Response()
            }
        )
        driver.perform()
    }

    /// Calls the closure before an agent handles a request or DNS query. While it returns false, the request waits.
    package func holdRequests(until isReady: @escaping (RequestAccess) -> Bool) {
        driver.world.isReadyForRequest = isReady
    }

    /// Makes the agents expose metrics to Prometheus as agents with a data directory do.
    ///
    /// - Parameter metrics: nil for all. Hundreds of scrapes are only fast with few metrics.
    package func exposeMetrics(_ metrics: [Metric]?) {
        cluster.exposesDiskMetrics = true
        cluster.exposedMetrics = metrics
    }

    /// Makes the agents report TLS certificates that expire after these times.
    package func assumeCertificates(ofServers servers: Duration, ofClients clients: Duration) {
        for agent in cluster.agents {
            agent.configuration.tls.certificateExpiry = (now + (agent.identity.isServer ? servers : clients)).seconds
        }
    }

    // MARK: Choosing agents

    /// Returns the agents that a selector names. Without a selector, returns the client agents, or the servers if there
    /// are no client agents.
    package func agents(for selector: AgentSelector?) -> [Int] {
        guard let selector else { return defaultAgents }
        var resolver = cluster.makeResolver(random: SeededRandom(seed: seed))
        return (try? resolver.agents(selector)) ?? []
    }

    /// Returns the agents on the machines of the agents and processes that a selector names.
    package func machines(for selector: AgentSelector) throws(FakeConsulError) -> [Int] {
        var resolver = cluster.makeResolver(random: SeededRandom(seed: seed))
        resolver.applications = .machine
        return try resolver.agents(selector)
    }

    /// Returns the names of the agents, instances and processes that a fault would affect now, with leaders last.
    package func targets(of fault: Fault) throws(FakeConsulError) -> [String] {
        var resolver = cluster.makeResolver(random: cluster.random.faults)
        let numbers = try fault.target(&resolver).agents
        let leaders = numbers.filter { agents.indices.contains($0) && state.isLeader($0) }
        return (numbers.filter { !leaders.contains($0) } + leaders).map(cluster.name)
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
}

extension Testbed {
    /// Starts the timeline of a command.
    package func recordTimeline() -> TimelineRecorder {
        driver.world.recordTimeline(listsInProcessClients: false)
    }

    /// Draws the schedule of an injection that has been validated. Returns nil unless its kind is `random_faults`.
    ///
    /// - Parameter count: the number of schedules before this one, which determines its default seed.
    package func drawSchedule(of injection: Injection, after count: Int) -> FaultSchedule? {
        cluster.drawSchedule(of: injection, after: count)
    }
}

/// The preparations for an exam's next schedule. Like `write`, they are not recorded.
extension Testbed {
    /// Ends all faults, and reverts the variations that would last for the rest of the run.
    package func healAndRevertVariations() {
        driver.world.variations.endAll()
        _ = try? perform(.heal)
    }

    /// Makes the log of each datacenter continue after an index, as in a cluster that has run for some time.
    package func raiseIndexes(to index: UInt64) {
        for leader in datacenters.compactMap(cluster.runningLeader) {
            if let server = leader.server, server.lastApplied < index, server.lastApplied == server.raft.log.lastIndex {
                cluster.raiseIndex(to: index, on: leader, server)
            }
        }
        driver.perform()
    }
}

extension StepValidator {
    package convenience init(_ testbed: Testbed) {
        self.init(testbed.driver.world)
    }
}
