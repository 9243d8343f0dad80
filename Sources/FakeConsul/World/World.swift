// SPDX-License-Identifier: MIT

/// The complete core: a cluster and the API of its agents. It does no I/O. The shell or a test advances its time and
/// performs its effects.
package final class World {
    /// Only a checkpoint replaces these.
    package private(set) var cluster: Cluster
    private(set) var api: HTTPAPI
    private(set) var dns: DNSResponder
    var wire = Wire()
    var wireRandom: SeededRandom
    /// The state of `gossip-flap`, which all its injections share.
    var gossipFlap: GossipFlap?
    /// The serial of the last request that the simulation itself sent to an agent.
    var lastInternalRequest: UInt64 = 0
    /// The same serial before the latest control operation.
    var internalRequestsBeforeOperation: UInt64 = 0
    /// The agents that have asked the shell to stop them.
    private(set) var stoppedAgents: Set<Int> = []
    /// The agents whose listeners are closed by a rule.
    var refusingAgents: Set<Int> = []
    /// The final states of the latest faults that need evidence and have ended, oldest first.
    var endedFaults: [FaultState] = []
    /// The faults that a Swift test has injected, and that must affect a request before the test ends.
    var requiredFaults: Set<FaultID> = []
    var test = TestScope()
    /// The requests of application processes that are in flight, with the names of these.
    var applicationRequests: [RequestID: String] = [:]
    /// The writes of test helpers that are in flight.
    private var helperWrites: Set<RequestID> = []
    /// True if one of them has ended, and the driver has not yet called `Cluster.awaitFollowers`.
    var hasUnappliedSetup = false
    /// The schedules whose faults a test numbers and lists.
    var playbacks: [FaultID: SchedulePlayback] = [:]
    /// Called when a trigger has fired, with its request and the agent that has received that.
    var onTrigger: ((FaultState, Request, Int) -> Void)?
    /// Called for each request on a socket to an agent. The first one has the number of the client's idle connections.
    var onConnectionUse: ((_ process: String?, _ address: String, _ idleCount: Int?) -> Void)?
    private(set) lazy var variations = VariationReconciler(self)
    private(set) lazy var watches = AgentWatches(self)
    /// The history of the cluster, for diagrams.
    let history: ClusterHistory
    /// Nil unless a report may need the timeline.
    var timeline: TimelineRecorder?
    /// The time at which the world was ready for its first client.
    package var readyAt: Instant
    /// The reason why the catalog was not that of a copy's source or of the seed data at that time, or why a watch
    /// could not start, if any.
    package private(set) var startError: String?
    /// A summary for the user, line by line, of the seed data that was loaded and the files that were skipped.
    package let seedDataSummary: [String]
    /// Receives every input before it takes effect.
    private(set) var recorder: Recorder?
    /// Replicates an input to all processes that share this world. Nil if there is only one process.
    package var replicate: ((Input) -> Void)?
    /// The agents of each process that shares this world.
    package var processes: [String: [Int]] = [:]
    /// The `launchedAt` of each of these processes when it last joined.
    var launchTimes: [String: Instant] = [:]
    /// Called before an agent handles a request or DNS query, so that an exam can prepare the cluster for it. While
    /// it returns false, the request waits. It is not recorded or replicated.
    var isReadyForRequest: ((RequestAccess) -> Bool)?
    /// The cache of `access(of:at:)`.
    var knownAccesses: [String: RequestAccess] = [:]

    /// The application process that sends an agent's requests over real sockets, which don't show their sender.
    var socketClients: [Int: String] = [:]
    /// See `Testbed.guardControl`.
    var rejectControl: ((_ isReset: Bool) -> String?)?
    /// See `Testbed.isolatedCall`.
    private(set) var isolatedCall: (text: String, at: Instant)?
    /// The receivers of watches' HTTP handlers that are part of the simulation, by lowercase host name.
    var webhooks: [String: (Request) -> Response] = [:]
    /// If set, it runs the scripts of watches in place of the driver.
    var runScript: ((_ script: WatchScript) -> Void)?

    /// How often a waiting request calls `isReadyForRequest`.
    private static let readinessInterval = Duration.milliseconds(2)
    private static let tokenPollInterval = Duration.milliseconds(20)

    static var routes: [Route] { (HTTPAPI.endpoints + ServiceMesh.endpoints).flatMap { $0.routes } }
    private static let router = Router(routes)
    private static let routePatterns = routes.map { $0.pattern }

    /// Creates a world. Its agents have started and, if they can, elected leaders.
    ///
    /// - Parameters:
    ///   - now: the virtual time when this returns.
    ///   - keepsHistory: false to leave the history empty until `ClusterHistory.enable` is called.
    init(_ plan: WorldPlan, now: Instant, keepsHistory: Bool = true) {
        history = ClusterHistory(isEnabled: keepsHistory)
        let warmUp = plan.warmUp
        cluster = Cluster(
            seed: plan.seed,
            startingAt: now - warmUp,
            mesh: .complete,
            isMultiProcess: plan.isMultiProcess
        )
        cluster.indexBeforeReset = plan.indexBeforeReset
        readyAt = now
        let hasData = plan.agents.first?.durable?.isEmpty == false
        seedDataSummary = plan.agents.first?.configuration.simulation.seedData?.summary(serversHaveData: hasData) ?? []
        cluster.addObserver { [history] in history.record($1, in: $0) }
        api = HTTPAPI(cluster: cluster, router: Self.router)
        dns = DNSResponder(cluster: cluster)
        wireRandom = cluster.random.fork("wire")
        observeApplications()

        cluster.journal.contents = plan.keepsRequestContents ? RequestLog() : nil
        cluster.instances.useAddresses(plan.instanceAddresses)
        if warmUp == .zero {
            for agent in plan.agents {
                cluster.start(agent)
            }
            cluster.topologyChanged()
        } else {
            start(plan, until: now)
        }

        cluster.begin(plan.agents.first?.configuration.simulation.instances ?? [])
        for (agent, plan) in zip(cluster.agents, plan.agents) where plan.isRestarted {
            cluster.removeEarlierInstances(at: agent)
        }
        cluster.advance(to: now)

        if warmUp > .zero {
            cluster.restartRebalancing()
        }

        // Clients must see a lone server as newly started, although it already has a leader. This affects autopilot for
        // two seconds, the catalog overview for nine, and the first coordinate, which comes after 30 seconds. The
        // metrics of certificates have no value until a real server would have been elected.
        if plan.agents.count == 1 {
            if warmUp > .zero {
                awaitSecondSync(of: cluster.agents[0])
            }

            cluster.agents[0].coordinates?.restartTimer()
            cluster.agents[0].server?.autopilot.begin(at: now)
            cluster.agents[0].server?.overview.restart(at: now)
            cluster.agents[0].server?.expiryGauge.restart(at: now)
        }

        startError = plan.copy.flatMap(cluster.difference)
        if let seedData = plan.agents.first?.configuration.simulation.seedData {
            startError = startError ?? cluster.agents.compactMap(\.local.definitionError).first.map(seedData.locate)
        }
        startError = startError ?? watches.configurationError
        watches.begin()
        if cluster.agents.contains(where: { !$0.configuration.watches.isEmpty }) {
            cluster.settle()
        }

        history.begin(cluster)
        recorder = plan.recording.map { Recorder(plan, $0, of: cluster) }
    }

    /// The highest Raft index so far, which the world after a reset continues.
    package var lastIndex: UInt64 {
        cluster.serverAgents.reduce(cluster.indexBeforeReset) { max($0, $1.server?.raft.log.lastIndex ?? 0) }
    }

    /// Switches to another cluster that has the same agents. No wire rules may be active.
    func replace(_ new: Cluster) {
        if new.journal.contents == nil, cluster.journal.contents != nil {
            new.journal.contents = RequestLog()
        }
        cluster = new
        api = HTTPAPI(cluster: new, router: Self.router)
        dns = DNSResponder(cluster: new)
        new.addObserver { [history] in history.record($1, in: $0) }
        wireRandom = new.random.fork("wire")
        wire = Wire()
        variations = VariationReconciler(self)
        watches = AgentWatches(self)
        watches.begin()
        observeApplications()
        history.begin(new)
        recorder?.cluster = new
        timeline?.follow(new)
    }

    /// Puts an agent into the state before its second full sync, which a new Consul agent starts within three seconds.
    /// Until then, check results don't reach the catalog on their own.
    private func awaitSecondSync(of agent: Agent) {
        cluster.withLocal(of: agent) {
            $0.restartSync(after: LocalAntiEntropy.serverUpInterval / 2, at: cluster.now)
        }
    }

    /// Starts a cluster in the past. The services and checks of its configuration are registered late, so that no check
    /// expires before `now`.
    private func start(_ plan: WorldPlan, until now: Instant) {
        for agent in plan.agents {
            var bare = agent
            bare.configuration.services = []
            bare.configuration.nodeChecks = []
            cluster.start(bare)
        }

        cluster.membership.startsFormed = true
        cluster.topologyChanged()
        if let copy = plan.copy {
            cluster.populate(from: copy, until: now)
        }

        cluster.advance(to: now - .seconds(1))

        for (agent, plan) in zip(cluster.agents, plan.agents) {
            guard !plan.configuration.services.isEmpty || !plan.configuration.nodeChecks.isEmpty else {
                continue
            }

            agent.configuration = plan.configuration
            cluster.withLocal(of: agent) { local in
                local.restartSync(after: .milliseconds(500), at: cluster.now)
                local.registerDefinitions(of: plan.configuration, at: cluster.now)
                local.drainSignals(at: cluster.now)
            }
        }
    }

    // MARK: Inputs

    /// Replicates an input if several processes share this world, and returns true: the input is applied later, from
    /// the log. Otherwise records it and returns false.
    func replicateOrRecord(_ input: @autoclosure () -> Input) -> Bool {
        if let replicate {
            replicate(input())
            return true
        }
        recorder?.record(input())
        return false
    }

    /// Handles an external input: a DNS message, or the result of an effect.
    package func report(_ input: Input) {
        if replicateOrRecord(input) {
            return
        }

        switch input {
        case .dns(let packet, let id, let agent, let isTCP, let client):
            receivedDNS(packet, id: id, at: agent, isTCP: isTCP, client: client)
        case .resolverAnswer(let number, let answer):
            dns.exchangeCompleted(number, answer)
        case .probe(let id, let result):
            cluster.probed(id, result)
        case .handlerEnded(let id, let result):
            watches.handlerEnded(id, with: result)
        case .command(let id, let event):
            cluster.commandReported(id, event)
        case .relay(let id, let answer?) where id.isFrom(.tunnel):
            tunnelClosed(id, answer)
        case .relay(let id, let answer):
            cluster.relayed(id, answer)
        case .fetched(let agent, let request, let result):
            cluster.fetched(request, at: agent, result)
        case .effectCompleted(let number, let failure):
            cluster.requests.takeEffectCompletion(number)?(cluster, failure)
        case .listenFailed(let failures):
            for failure in failures {
                if let instance = cluster.instances[failure.instance] {
                    cluster.failedToListen(instance, failure.error)
                }
            }
        default:
            break
        }

        cluster.settle()
    }

    private func receivedDNS(_ packet: [UInt8], id: RequestID, at agent: Int, isTCP: Bool, client: String) {
        if let isReadyForRequest, let access = dns.access(of: packet, at: agent), !isReadyForRequest(access) {
            let record = cluster.journal.continued?.number
            cluster.schedule(after: Self.readinessInterval, owner: self) { world in
                _ = world.cluster.journal.continuing(record) {
                    world.receivedDNS(packet, id: id, at: agent, isTCP: isTCP, client: client)
                }
            }
            return
        }

        dns.received(packet, id: id, at: cluster.agents[agent], isTCP: isTCP, client: client)
    }

    /// Applies an input from a recording or from the replicated log. Inputs that only control a replay are ignored.
    package func apply(_ input: Input) throws(FormatError) {
        switch input {
        case .request(let request, let id, let agent):
            received(request, id: id, at: agent)
        case .control(let operation, let request):
            // A rejection is a valid outcome, and the request gets it as its response.
            _ = try? perform(operation, for: request)
        case .driverRequest(let request, let id):
            receivedControl(request, id: id)
        case .dns, .resolverAnswer, .probe, .handlerEnded, .command, .relay, .fetched, .effectCompleted, .listenFailed:
            report(input)
        case .hangUp(let id):
            _ = clientHungUp(id)
        case .reload(let agent, let record, let files):
            reload(
                agent,
                with: try record.map { (record) throws(FormatError) in try record.load() },
                files
            )
        case .processJoined(let process, let agents):
            try processJoined(process, with: agents)
        case .processExited(let process):
            processExited(process)
        case .processHung(let process, let hasRecovered):
            processHung(process, hasRecovered: hasRecovered)
        case .processLeaving(let process):
            processLeaving(process)
        case .processTerminating(let process):
            processTerminating(process)
        case .missedCall(let location, let client):
            recordMissedCall(location, by: client)
        case .checkpoint(nil):
            try takeCheckpoint()
        case .checkpoint(let saved?):
            recorder?.record(input)
            try resume(from: saved)
        case .heartbeats, .file, .effectsTaken, .end:
            break
        }
    }

    /// Handles a request to an agent. The response is emitted as an effect, now or later.
    func received(_ request: Request, id: RequestID, at agent: Int) {
        if replicateOrRecord(.request(request, id, agent: agent)) {
            return
        }

        var request = request
        if request.headers[.simWebUI] != nil {
            request.userAgent = Request.forwardedUserAgent
        }
        if !request.isRouted, let name = socketClients[agent], !request.isOwn,
            request.remoteAddress != Request.inProcessAddress
        {
            request.sender = cluster.applications.named(name)?.sender
        }

        if isFromDeadProcess(request) {
            return cluster.effects.append(.drop(id))
        }

        if request.isRouted ? isPortClosedByRule(agent) : refusingAgents.contains(agent), !request.isFromHelper {
            // Only requests without a socket get here, because the listener is closed.
            recordRefusal(of: request, at: agent)
            return cluster.effects.append(.hangUp(id, .reset, Response()))
        }

        if agent >= Instance.first {
            cluster.journal.recordStart(request, id: id, at: agent, now: cluster.now)
        } else if !isReadOfWebUI(request, at: agent) {
            recordStart(of: request, id: id, at: agent)
            updateFixtures(for: request, at: agent)
        }
        if request.isFromHelper, request.method != .get, !cluster.faults.isPartOfRun, !cluster.isMultiProcess {
            helperWrites.insert(id)
        }
        if let sender = request.sender {
            applicationRequests[id] = sender.process
        }

        if isWireIdle {
            dispatch(request, id: id, at: agent)
        } else {
            receivedOnWire(request, id: id, at: agent)
        }

        cluster.settle()
        if wire.interceptions[id] == nil, cluster.requests.open.contains(id) {
            wire.waiting[id] = (request, agent)
        }
    }

    /// Records a request that found its port closed, in the journal and for the rules that have closed the port.
    func recordRefusal(of request: Request, at agent: Int) {
        guard !isFromDeadProcess(request) else { return }

        let rule = cluster.faults.rules.countRefusal(
            at: cluster.name(of: agent),
            isInstance: agent >= Instance.first,
            isOwn: request.isOwn
        )
        cluster.journal.recordRefusal(of: request, at: agent, rule: rule, now: cluster.now)
    }

    func receivedControl(_ request: Request, id: RequestID, access: SimAccess = SimAccess()) {
        SimAPI.received(request, id: id, access: access, world: self)
        cluster.settle()
    }

    package func dispatch(_ request: Request, id: RequestID, at number: Int) {
        if let instance = cluster.instances[number] {
            return call(instance, request, id: id)
        }

        let agent = cluster.agents[number]
        cluster.accepted(id, at: agent)

        switch cluster.links[agent.machine] {
        case .running:
            handle(request, id: id, at: agent)
        case .frozen:
            cluster.hold(on: agent.machine, owner: self) { world in
                world.handle(request, id: id, at: agent)
            } dropped: { world in
                world.cluster.requests.drop(id)
            }
        case .dead:
            cluster.requests.drop(id)
        }
    }

    private func handle(_ request: Request, id: RequestID, at agent: Agent) {
        if !id.isFrom(.watch), isReadyForRequest?(access(of: request, at: agent.number)) == false {
            return cluster.received(id, at: agent, .stall(Self.readinessInterval)) { [weak self] in
                self?.handle(request, id: id, at: agent)
            }
        }

        if !cluster.providedTokens.isEmpty, cluster.isSpreading(request.sentToken) {
            cluster.requests.await(id, at: agent.number)
            return cluster.machines.resumeRequest(after: Self.tokenPollInterval, at: agent) { [weak self] cluster in
                if cluster.requests.endWait(of: id) {
                    self?.handle(request, id: id, at: agent)
                }
            }
        }

        guard let gray = agent.faults.gray else { return api.received(request, id: id, at: agent) }

        if case .error = gray, agent.servesAlone(request.rawPath),
            cluster.faults.active.contains(where: {
                $0.id.hasOwner && $0.affects(agent.number) && $0.fault.kind == "gray"
            })
        {
            return cluster.respond(with: .tooManyConnections, to: id, from: agent)
        }
        cluster.received(id, at: agent, gray) { [weak self] in
            self?.api.received(request, id: id, at: agent)
        }
    }

    /// Handles a client that has disconnected or will send nothing more. As in Consul, most waiting requests continue,
    /// and keep their connection until they have a response.
    ///
    /// - Returns: True if a response will still be sent.
    func clientHungUp(_ id: RequestID) -> Bool {
        replicateOrRecord(.hangUp(id)) ? outlivesClient(id) : disconnect(id)
    }

    private func outlivesClient(_ id: RequestID) -> Bool {
        wire.interceptions[id] == nil && cluster.requests.outlivesClient(id)
    }

    /// Like `clientHungUp`, for a disconnect that is not an input.
    func disconnect(_ id: RequestID) -> Bool {
        applicationRequests[id] = nil
        if outlivesClient(id) {
            cluster.requests.abandon(id)
            cluster.journal.recordEnd(id, .hangUp, now: cluster.now)
            return true
        }

        let willRespond = clientHungUpOnWire(id) ?? cluster.requests.clientHungUp(id)
        if willRespond, cluster.requests.open.contains(id) {
            cluster.requests.abandon(id)
        }

        // A frozen agent only notices the disconnect later.
        let isFrozen = cluster.journal.open(id).map { cluster.links[MachineID($0.agent)] == .frozen } ?? false
        if !willRespond || isFrozen {
            cluster.journal.recordEnd(id, .hangUp, now: cluster.now)
        } else {
            cluster.journal.reportHangUp(id, now: cluster.now)
        }

        return willRespond
    }

    /// Reloads an agent's configuration. With nil, only the files that it refers to are read again, such as
    /// certificates.
    ///
    /// - Parameter files: the files in the agent's data directory; nil if it has none.
    func reload(_ agent: Int, with new: AgentConfiguration?, _ files: LocalFiles? = nil) {
        if replicateOrRecord(.reload(agent: agent, new.map { ConfigurationRecord($0) }, files)) {
            return
        }

        let agent = cluster.agents[agent]
        if let files {
            agent.disk = files
        }

        cluster.reload(agent, with: new ?? agent.configuration)
    }

    /// Makes clients renew their sessions and checks from now on. Call this before advancing the clock.
    func startHeartbeats(_ heartbeats: Heartbeats) {
        if heartbeats != .lapse {
            recorder?.record(.heartbeats(heartbeats))
        }
        cluster.startHeartbeats(heartbeats)
    }

    /// Stops the renewals that `startHeartbeats` started. Call this after advancing the clock.
    func stopHeartbeats() {
        if !cluster.heartbeats.clients.isEmpty {
            recorder?.record(.heartbeats(nil))
        }
        cluster.stopHeartbeats()
    }

    /// Returns the effects for the shell, in order. Call this after each input.
    func takeEffects() -> [Effect] {
        var taken = cluster.effects.takeAll()
        if !taken.isEmpty {
            recorder?.record(.effectsTaken)
            if cluster.faults.hasArmedTrigger {
                fireTriggers(onResponsesIn: taken)
            }
        }
        if !wire.interceptions.isEmpty {
            taken = applyWireRules(taken)
        }

        for effect in taken {
            record(effect)
            if !applicationRequests.isEmpty, let id = effect.completedRequest {
                applicationRequests[id] = nil
            }
            if !helperWrites.isEmpty, let id = effect.completedRequest {
                helperWrites.remove(id)
            }
            if !wire.waiting.isEmpty {
                wire.removeCompleted(after: effect)
            }
        }

        return taken
    }

    /// Performs all effects, including those that result from them.
    func performEffects(_ perform: (Effect) -> Void) {
        while !cluster.effects.isEmpty {
            for effect in takeEffects() {
                if case .callHandler(let id, let call) = effect, intercept(call, as: id) {
                    continue
                }
                perform(effect)
            }
        }
    }

    private func recordIsolatedCall(_ text: String) {
        isolatedCall = isolatedCall ?? (text, cluster.now)
    }

    /// Performs an effect as if nothing existed outside the simulation. Health checks keep their status, and watches
    /// keep waiting for their handlers.
    ///
    /// - Returns: false if the effect concerns the simulation itself.
    func performIsolated(_ effect: Effect) -> Bool {
        switch effect {
        case .probe, .sendMetrics, .callHandler:
            break
        case .queryResolver(let call):
            report(.resolverAnswer(call.number, nil))
        case .relay(let id, _):
            recordIsolatedCall("an agent could not reach its metrics provider")
            report(.relay(id, nil))
        case .fetch(let agent, let request):
            recordIsolatedCall("an agent could not fetch the keys of an auth method, or another outside document")
            report(.fetched(agent: agent, request, .connectionRefused(request)))
        case .connectToProcess(let number, _, _, _):
            report(.effectCompleted(number, "there are no other processes"))
        case .command(let id, .run):
            recordIsolatedCall("an agent could not run a command, as for consul exec")
            report(.command(id, .failed("commands need real time")))
        case .respond, .begin, .send, .end, .hangUp, .drop, .respondDNS, .persist, .file, .wipe, .cancelProbe, .command,
            .refuseConnections, .acceptConnections, .closePort, .openPort, .reload, .control, .stop, .adjustConnections,
            .checkPort, .adjustApplication:
            return false
        }

        return true
    }

    var journalReader: JournalReader {
        let agents = cluster.agents.map { agent in
            JournalReader.AgentName(name: agent.name, datacenter: agent.identity.datacenter)
        }
        return JournalReader(
            journal: cluster.journal,
            agents: agents,
            instances: cluster.instances.all.map(\.name),
            defaultAgent: cluster.defaultAgent,
            routes: Self.routePatterns,
            now: cluster.now
        )
    }

    /// Returns true for an empty list that stands for a denial.
    private func isEmptiedByACLs(_ response: Response, to id: RequestID) -> Bool {
        guard response.body.count <= "[]\n".utf8.count, cluster.agents.first?.requests.acl.isEnabled == true,
            let record = cluster.journal.open(id), record.method == .get, record.agent < Instance.first,
            response.headers[.consulIndex] != nil
        else {
            return false
        }

        return record.missingPermission != nil || response.headers[.consulResultsFilteredByACLs] == "true"
            || record.token.isNone && cluster.isFilteredForAnonymous(token: "", at: cluster.agents[record.agent])
    }

    private func record(_ effect: Effect) {
        switch effect {
        case .respond(let id, let response):
            if isEmptiedByACLs(response, to: id) {
                cluster.journal.recordFiltered(id)
            }
            if !helperWrites.isEmpty, helperWrites.contains(id) {
                cluster.announceCommits()
                hasUnappliedSetup = true
            }
            cluster.journal.recordResponse(id, response, now: cluster.now)
        case .begin(let id, let response):
            cluster.journal.recordStreamStart(id, response)
        case .end(let id):
            cluster.journal.recordEnd(id, .none, now: cluster.now)
        case .hangUp(let id, let mode, let response):
            if let seen = mode.deliveredPart(of: response) {
                let isComplete = seen.body.count == response.body.count
                cluster.journal.recordResponse(id, seen, isComplete: isComplete, now: cluster.now)
            }
            cluster.journal.recordEnd(id, .rule, now: cluster.now)
        case .drop(let id):
            cluster.journal.recordEnd(id, .error, now: cluster.now)
        case .respondDNS(let id, let answer):
            guard let answer,
                answer.count > 3
            else {
                return cluster.journal.recordEnd(id, .none, now: cluster.now)
            }
            cluster.journal.recordResponse(id, Int(answer[3] & 0xf), bytes: answer.count, now: cluster.now)
        case .refuseConnections(let agent), .acceptConnections(let agent), .closePort(let agent), .openPort(let agent):
            // The current state decides, because a port that reopens in the same turn refuses no connection.
            let isClosed = cluster.links[MachineID(agent)] == .dead || refusingAgents.contains(agent)
            cluster.journal.recordPort(of: agent, isClosed: isClosed, now: cluster.now)
            if case .acceptConnections = effect {
                stoppedAgents.remove(agent)
            }
        case .stop(let agent, _):
            stoppedAgents.insert(agent)
        default:
            break
        }
    }
}
