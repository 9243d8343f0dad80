// SPDX-License-Identifier: MIT

/// One run of code in another process, on a new cluster. Its time moves only in `step`.
///
/// An operation that throws has changed nothing.
final class LockstepRun {
    private let driver: EmbeddedWorld
    private let assignment: SeedSearch.Run
    private let log: RunLog
    private let network: ClientNetwork
    private let probes: VirtualProbes

    /// The sockets that the user's code has not closed; nil except for TCP connections. Accepted ones are negative.
    private var sockets: [Int: VirtualSocket?] = [:]
    private var datagramSockets: [Int: VirtualDatagramSocket] = [:]
    /// The numbers of the live processes that have got SIGTERM.
    private var terminating: Set<Int> = []
    private var acceptedCount = 0
    private var events: [JSONValue] = []
    /// True from a read of the cluster's state until its next change.
    private var isWatched = false
    /// The control API's responses that the client hasn't fetched yet, keyed by ticket.
    private var controlResponses: [Int: Response] = [:]
    private var ticketCount = 0
    private let rulesOption: String

    private var cluster: Cluster { driver.world.cluster }

    private static let maxSockets = 100_000
    /// A step returns early after this many instants, so that a distant deadline doesn't block the process.
    private static let maxInstantsPerStep = 20_000
    /// The latest deadline of a step, in nanoseconds: ten years.
    private static let maxTime = 315_360_000_000_000_000

    init(_ configuration: AgentConfiguration, _ assignment: SeedSearch.Run, of test: LockstepTest) {
        self.assignment = assignment
        rulesOption = test.rulesOption
        let seed = assignment.settings.schedule.seed
        driver = EmbeddedWorld(WorldPlan(configuration, seed: seed), now: .simulationStart, keepsHistory: false)
        log = RunLog(on: driver, assignment.settings, options: .init(disabledRules: test.disabledRules))
        network = ClientNetwork(on: driver, hasLatency: true)
        network.throttleFloods(provenBy: log.rules)
        network.startDNS()
        let advice = "start that server in the test, at localhost, at its agent's address or at a declared host name"
        probes = VirtualProbes(on: network, evidence: log.evidence, advice: advice)
        network.http.onRequest = { [world = driver.world, evidence = log.evidence] request in
            if world.lacksTelemetry(for: request) {
                evidence.recordLimitation("\(request.rawPath) has no data without the option simulates_telemetry")
            }
        }

        cluster.addObserver { [weak self] in self?.observe($1) }
        driver.onEffect = { [weak self] in self?.perform($0) }
        driver.perform()
    }

    /// Everything that the other process needs to start its code.
    var description: JSONValue {
        let agents = zip(cluster.agents, cluster.directory.members).map { agent, member -> JSONValue in
            .object(merging: [
                "name": agent.name,
                "node": agent.identity.nodeName,
                "datacenter": member.datacenter,
                "server": member.isServer,
                "host": agent.identity.address,
                "port": network.agentPort,
                "dns_port": network.dns?.port,
            ])
        }

        let dns = driver.world.dns.settings(of: cluster.agents[0])
        let acl = cluster.agents[0].configuration.acl
        return .object(merging: [
            "id": assignment.id,
            "seed": String(cluster.random.seed),
            "start": Instant.simulationStart,
            "first": assignment.id == 0 && assignment.settings.schedule.faults?.isEmpty != false,
            "final": assignment.settings.recordsTimeline,
            "token": acl.isEnabled ? acl.tokens.initialManagement : "",
            "helper_token": acl.isEnabled ? cluster.simulationToken : "",
            "default_agent": cluster.agents[network.defaultAgent].name,
            "dns_domains": [dns.domain, dns.alternateDomain].filter { $0.count > 1 },
            "agents": agents,
        ])
    }

    // MARK: Steps

    /// Performs the actions, and advances to the first event or the deadline.
    func step(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let until = try fields.integer("until", in: Self.elapsed(at: driver.now)...Self.maxTime)
        let deadline = Instant.simulationStart + .nanoseconds(try fields.required("until", until))
        var actions: [LockstepAction] = []
        for (path, value) in try fields.list("actions", upTo: .max) ?? [] {
            actions.append(try LockstepAction(value, at: path))
        }
        try fields.finish()
        try check(actions)

        actions.forEach(perform)

        var instantsLeft = Self.maxInstantsPerStep
        let isEarly = driver.advance(within: deadline - driver.now) {
            instantsLeft -= 1
            return !events.isEmpty || instantsLeft < 0
        }
        driver.advance(to: isEarly ? driver.now : deadline)

        let next = driver.nextEvent.map(Self.elapsed)
        let now = Self.elapsed(at: driver.now)
        guard log.flood == nil else {
            return ["now": now, "events": events.takeAll(), "next_event": next, "stop": true]
        }
        return ["now": now, "events": events.takeAll(), "next_event": next]
    }

    private static func elapsed(at time: Instant) -> Int {
        Int((time - .simulationStart).nanoseconds)
    }

    private func check(_ actions: [LockstepAction]) throws(FakeConsulError) {
        guard sockets.count + actions.count(where: { $0.opensSocket }) <= Self.maxSockets else {
            throw FakeConsulError("too many open sockets (limit \(Self.maxSockets))", field: "actions")
        }

        var changed: [Int: LockstepAction.Kind] = [:]
        for action in actions {
            let number = action.socket
            let isOpen = changed[number].map { $0 != .close } ?? (sockets[number] != nil)
            let isConnected = changed[number] == nil && sockets[number]??.hasConnected == true

            var problem: String?
            if action.opensSocket, number <= 0 {
                problem = "must be positive"
            } else if action.opensSocket {
                problem = isOpen ? "is already open" : nil
            } else if !isOpen {
                problem = "is not open"
            } else if action.kind == .send || action.kind == .shutdown, !isConnected {
                problem = "is not connected"
            } else if action.kind == .sendTo, changed[number].map({ $0 != .bind }) ?? (datagramSockets[number] == nil) {
                problem = "is not a UDP socket"
            }
            if let problem {
                throw FakeConsulError("\(number) \(problem)", field: action.path + ".socket")
            }

            if let name = action.process, cluster.applications.named(name) == nil {
                throw FakeConsulError("unknown process \(GoQuote.quote(name))", field: action.path + ".process")
            }
            if action.opensSocket || action.kind == .close {
                changed[number] = action.kind
            }
        }
    }

    private func perform(_ action: LockstepAction) {
        let number = action.socket
        let process = action.process.flatMap(cluster.applications.named)
        let owner = VirtualSocket.Owner(agent: process?.agent, sender: process?.sender)
        log.recordRequest("\(action.kind.rawValue) \(number) \(action.address.text)", body: action.bytes)
        if let process, action.opensSocket {
            log.rules.client(ofProcess: process.name).usesNetwork = true
        }

        switch action.kind {
        case .connect where process?.state == .dead, .listen where process?.state == .dead:
            sockets[number] = .some(nil)
        case .connect:
            sockets[number] = network.connect(to: action.address, as: owner) { [self] in
                emit($0, of: number, to: action.address)
            }
            fallthrough
        case .keepAlive:
            sockets[number]??.keepAlive = action.keepAlive
        case .listen:
            sockets[number] = .some(nil)
            network.listen(id: number, at: action.address, as: owner) { [self] in accept($0, $1, number) }
        case .bind:
            sockets[number] = .some(nil)
            datagramSockets[number] = .init(id: number, at: action.address, of: owner, on: network) { [self] in
                emit($0, of: number)
            }
            if process?.state == .dead {
                closeSockets { $0.sender == owner.sender }
            }
        case .sendTo:
            datagramSockets[number]?.send(action.bytes, to: action.address)
            // The socket may be closed before an error could arrive.
            if !network.isInside(action.address.asDestination, isUDP: true) {
                emit("outside", ["host": action.address.host, "port": action.address.port])
            }
        case .send:
            sockets[number]??.send(.data(action.bytes))
        case .shutdown:
            sockets[number]??.send(.eof)
        case .close:
            sockets.removeValue(forKey: number)??.close()
            datagramSockets.removeValue(forKey: number)?.close()
            network.removeListener(number)
        }

        if let place = action.place {
            sockets[number]??.connection.place = place
        }
    }

    private func accept(_ socket: VirtualSocket, _ client: VirtualAddress, _ listener: Int) {
        guard sockets.count < Self.maxSockets else { return socket.close(with: .failed(.reset)) }

        acceptedCount += 1
        let number = -acceptedCount
        sockets[number] = socket
        socket.onEvent = { [self] in emit($0, of: number) }
        emit("accepted", ["socket": listener, "connection": number, "host": client.host, "port": client.port])
    }

    private func emit(_ event: VirtualSocket.Event, of socket: Int, to address: VirtualAddress? = nil) {
        log.recordDelivery()
        switch event {
        case .connected(let local): emit("connected", ["socket": socket, "host": local.host, "port": local.port])
        case .data(let bytes): emit("data", ["socket": socket, "data": Base64.standard.encode(bytes)])
        case .eof: emit("eof", ["socket": socket])
        case .failed(let failure) where sockets[socket]??.hasConnected == true:
            emit("reset", ["socket": socket, "timed_out": failure == .timedOut])
        case .failed(let failure):
            let isOutside = address.map { !network.isInside($0.asDestination) } ?? false
            emit("refused", ["socket": socket, "outside": isOutside, "timed_out": failure == .timedOut])
        }
    }

    private func emit(_ event: VirtualDatagramSocket.Event, of socket: Int) {
        log.recordDelivery()
        switch event {
        case .datagram(let bytes, let sender):
            let data = Base64.standard.encode(bytes)
            emit("datagram", ["socket": socket, "host": sender.host, "port": sender.port, "data": data])
        case .unreachable(let target):
            emit("unreachable", ["socket": socket, "host": target.host, "port": target.port])
        }
    }

    private func emit(_ name: String, _ members: JSONMembers) {
        events.append(.object(merging: ["event": name], members))
    }

    private func perform(_ effect: Effect) {
        switch effect {
        case .acceptConnections(let number) where number < Instance.first:
            let agent = cluster.agents[number]
            if !agent.formerAddresses.isEmpty {
                emit("address", ["name": agent.name, "host": agent.identity.address])
            }
        case .adjustApplication(let process) where process.isTerminating && !terminating.contains(process.number):
            terminating.insert(process.number)
            emit("signal", ["name": process.name, "signal": "SIGTERM"])
        case .adjustApplication(let process):
            let hasLostPower = cluster.faults.cutsPower(of: process.agent)
            emit("process", ["name": process.name, "state": "\(process.state)", "power_loss": hasLostPower])
            if process.state == .dead {
                terminating.remove(process.number)
                closeSockets { $0.sender == process.sender }
            }
        default:
            if !probes.perform(effect) {
                network.perform(effect)
            }
        }
    }

    /// Closes sockets as the kernel does for a process that has died. Their numbers stay in use.
    private func closeSockets(where predicate: (VirtualSocket.Owner) -> Bool) {
        network.removeListeners { predicate($0.owner) }
        for socket in datagramSockets.values where predicate(socket.owner) {
            socket.close()
        }
        for case (_, let socket?) in sockets.sorted(by: { $0.key < $1.key }) where predicate(socket.owner) {
            socket.close()
        }
    }

    private func observe(_ observation: Observation) {
        guard isWatched else { return }

        switch observation {
        case .receivedRequest, .responded:
            break
        default:
            isWatched = false
            emit("changed", [:])
        }
    }

    // MARK: Other operations

    func addProcess(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let name = try fields.requiredText("name")
        let agent = try cluster.agents(named: [fields.requiredText("agent")], in: "agent")[0]
        var restart = RestartPolicy(condition: try fields.choice("restart") ?? .never)
        restart.delay = try fields.duration("restart_delay") ?? restart.delay
        try fields.finish()

        try driver.world.perform(.addApplication(name, agent: agent.number, restart: restart))
        driver.perform()
        return [:]
    }

    func exitProcess(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let name = try fields.requiredText("name")
        let status = try fields.integer("status", in: 0...255) ?? 0
        let reason = try fields.text("reason", upTo: .max) ?? ""
        try fields.finish()

        try driver.world.perform(.exitApplication(name, status: status, reason: reason))
        driver.perform()
        return [:]
    }

    func declareHost(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let name = try fields.requiredText("name", upTo: 255)
        let target = try fields.requiredText("target", upTo: 255)
        try fields.finish()

        try network.declareHost(name, as: target)
        return [:]
    }

    func note(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let text = try fields.requiredText("text", upTo: .max)
        let process = try fields.text("process")
        try fields.finish()

        log.note(text, from: process)
        return [:]
    }

    func playRandomFaults(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let object = try fields.object("fault")
        var fault = try fields.required("fault", object)
        let injection = try Injection(reading: &fault)
        try fields.finish()

        let playback = try log.play(injection)
        driver.perform()
        return ["id": playback.id.description]
    }

    /// Returns the time for which the test must still wait after its random faults, or after its body.
    func recovery(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let isFinal = try fields.bool("final") ?? false
        try fields.finish()

        let time = isFinal ? log.continueRecovery() ?? .zero : driver.world.timeUntilHalfOpenQueriesAreOverdue
        return ["duration": Int(time.nanoseconds)]
    }

    /// Handles a request to the control API, unless it would move the clock.
    ///
    /// A request that needs virtual time gets status 202 and a ticket, with which the client polls for its response.
    func control(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let method = try fields.requiredText("method")
        let target = try fields.requiredText("target")
        let body = fields.take("body").map { Array($0.orderedJSON.utf8) } ?? []
        try fields.finish()

        if target.hasPrefix(Self.ticketPath), let ticket = Int(target.dropFirst(Self.ticketPath.count)),
            (0..<ticketCount).contains(ticket)
        {
            return controlResponse(for: ticket)
        }
        guard let request = Request(method: method, target: target, headers: [], body: body),
            Self.controlPaths.contains(where: request.rawPath.hasPrefix)
        else {
            throw fields.error("target", "must be a valid request to " + Self.controlPaths.joined(separator: ", "))
        }

        let ticket = ticketCount
        ticketCount += 1
        driver.send(request, to: nil) { [weak self] in self?.controlResponses[ticket] = $1 ?? .badGateway }
        isWatched = isWatched || request.method == .get
        return controlResponse(for: ticket)
    }

    private func controlResponse(for ticket: Int) -> JSONMembers {
        guard let response = controlResponses.removeValue(forKey: ticket) else {
            return ["status": 202, "body": #"{"ticket":\#(ticket)}"#]
        }
        return ["status": response.status.code, "body": String(decoding: response.body, as: UTF8.self)]
    }

    private static let ticketPath = "/sim/v1/tickets/"
    private static let controlPaths = [
        "cluster", "elections", "failures", "faults", "health", "instances", "journal", "locks", "schedules",
        "services",
        "sessions", "test/check", "tokens", "trace",
    ].map { "/sim/v1/" + $0 }

    /// Returns the data that a datacenter has committed.
    func committed(_ fields: inout StrictObject) throws(FakeConsulError) -> JSONMembers {
        let data = try CommittedQuery.read(&fields, in: cluster, from: log.commits.store(of:))
        isWatched = true
        return data
    }

    // MARK: Ending

    /// Ends the run with the other process's observations.
    func end(_ fields: inout StrictObject) throws(FakeConsulError) -> SimulationOutcome {
        var failure: SimulationFailure?
        if var object = try fields.object("failure") {
            let identity = try object.text("identity")
            let message = try object.requiredText("message", upTo: .max)
            try object.finish()
            failure = SimulationFailure(kind: identity.map { .repeatable(identity: $0) } ?? .escape, message: message)
        }

        let gaps = try fields.texts("gaps", upTo: 10_000) ?? []
        let declared = try fields.texts("sometimes", upTo: 10_000) ?? []
        let reached = try fields.texts("reached", upTo: 10_000) ?? []
        var invariants: [(name: String, since: Instant)] = []
        for (path, value) in try fields.list("invariants", upTo: 10_000) ?? [] {
            var invariant = try StrictObject(value, at: path)
            let name = try invariant.requiredText("name")
            let since = try invariant.integer("since", in: 0...Self.maxTime)
            invariants.append((name, .simulationStart + .nanoseconds(try invariant.required("since", since))))
            try invariant.finish()
        }
        try fields.finish()

        for gap in gaps {
            log.evidence.openGap(gap)
        }
        invariants.forEach(log.evidence.addInvariant)
        declared.map(RunSummary.Goal.sometimes).forEach(log.evidence.declare)
        reached.map(RunSummary.Goal.sometimes).forEach(log.evidence.reach)

        // The journal must not take the end of the run for clients that give up.
        probes.close()
        defer { close() }

        var outcome = log.finish()
        outcome.conclude(with: failure) { rule in
            rulesOption.cut(at: "%s").map { "\($0)\(GoQuote.quote(rule.name))\($1)" } ?? rulesOption
        }
        return outcome
    }

    /// Releases the sockets and timers, whose closures keep the run alive.
    func close() {
        probes.close()
        closeSockets { _ in true }
        network.http.closeAll()
        network.dns?.closeAll()
        driver.cancelAll()
    }
}

extension StrictObject {
    mutating func requiredText(_ name: String, upTo limit: Int = maxStringLength) throws(FakeConsulError) -> String {
        let value = try text(name, upTo: limit)
        return try required(name, value)
    }
}
