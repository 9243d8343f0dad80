// SPDX-License-Identifier: MIT

/// A change to a simulation that no client of Consul could make. The control API, the Swift API, scenarios and exams
/// all construct these, and pass them to `World.perform`.
package indirect enum ControlOperation: Sendable {
    case inject(Injection)
    /// Injects random faults with a schedule that a search has chosen.
    case injectSchedule(Injection, FaultSchedule)
    /// Ends one fault, with everything that it has created.
    case undo(FaultID)
    /// Ends all faults.
    case heal
    /// Makes servers start an election.
    case elect(AgentSelector)
    /// Adds instances of a service that are already running, on the machine of the agent with this number.
    case addInstances(Int, service: String, tags: [String], agent: Int)
    /// Declares an application process on the machine of the agent with this number, and starts it.
    case addApplication(String, agent: Int, restart: RestartPolicy = .never)
    /// Ends an application process at its own request. The reason is for reports, and may be empty.
    case exitApplication(String, status: Int, reason: String)
    /// Creates an ACL token for these rules, unless it can share an existing one.
    case addToken(rules: String, isShared: Bool = true)
    case edit(DataEdit)
    case clearJournal
    /// Declares that a simulation test uses the world, so that no client has a real socket.
    case beginRun
}

/// What a `ControlOperation` has done. Members that don't apply to the operation are empty.
package struct ControlResult {
    /// The faults that were injected or undone.
    package var faults: [FaultState] = []
    /// The names of the servers that have started an election.
    var candidates: [String] = []
    /// The number of entries that were removed from the journal.
    var deletedEntries = 0
    /// The secret of the token that was added.
    var token = ""
    /// The name of the instance that an edit has added.
    package var instance: String?
}

extension World {
    /// Records or replicates an operation, and applies it.
    ///
    /// - Parameters:
    ///   - request: the request to the control API that gets the result or the error as its response.
    ///   - beforeEvents: called with the result, before the events that the operation has made due.
    /// - Returns: the result. It is empty if several processes share the world: the operation then comes back through
    ///   their log, and only the request gets its result.
    /// - Throws: `FakeConsulError` if the operation is invalid, or impossible in the cluster's current state.
    @discardableResult
    func perform(
        _ operation: ControlOperation,
        for request: RequestID? = nil,
        beforeEvents: (ControlResult) -> Void = { _ in }
    ) throws(FakeConsulError) -> ControlResult {
        do throws(FakeConsulError) {
            try operation.validate()
            if replicateOrRecord(.control(operation, request)) {
                return ControlResult()
            }

            defer { cluster.settle() }
            internalRequestsBeforeOperation = lastInternalRequest
            let result = try execute(operation)
            beforeEvents(result)
            if let request {
                let response = SimAPI.response(to: operation, result)
                let task = settling(after: operation).map { ControlCommand.task(.settle($0, response)) }
                cluster.effects.append(
                    task.map { .control(request, $0) { _ in response } } ?? .respond(request, response)
                )
            }
            return result
        } catch {
            if let request {
                cluster.effects.append(.respond(request, SimAPI.response { throw error }))
            }
            throw error
        }
    }

    private func execute(_ operation: ControlOperation) throws(FakeConsulError) -> ControlResult {
        var result = ControlResult()
        switch operation {
        case .inject(let injection):
            result.faults = [try inject(injection)]
        case .injectSchedule(let injection, let schedule):
            result.faults = [try inject(injection, playing: schedule)]
        case .undo(let id):
            if let fault = cluster.faults[id], !fault.isPart {
                result.faults = [withEvidence(cluster.state(of: fault))]
                end(id)
            }
        case .heal:
            result.faults = cluster.faultStates.map(withEvidence)
            for state in result.faults {
                keepFinalCounts(of: state)
            }

            // Agents recover first, because the end of a named failure can send requests to them.
            let newestFirst = cluster.faults.active.reversed()
            for fault in newestFirst.filter(\.fault.isAppliedByCluster) + newestFirst {
                end(fault.id)
            }
        case .elect(let selector):
            result.candidates = try cluster.forceElection(of: selector)
        case .addInstances(let count, let service, let tags, let agent):
            try addInstances(count, of: service, tags: tags, at: agent)
        case .addApplication(let name, let agent, let restart):
            try cluster.addApplication(name, at: agent, restart: restart)
        case .exitApplication(let name, let status, let reason):
            try cluster.exitApplication(name, status: status, reason: reason)
        case .addToken(let rules, let isShared):
            result.token = try addToken(for: rules, isShared: isShared)
        case .edit(let edit):
            result.instance = try apply(edit)
        case .beginRun:
            cluster.faults.isPartOfRun = true
        case .clearJournal:
            result.deletedEntries = cluster.journal.inOrder.count
            cluster.journal.clear()
        }

        return result
    }

    private func addToken(for rules: String, isShared: Bool) throws(FakeConsulError) -> String {
        guard cluster.serverAgents.contains(where: \.requests.acl.isEnabled) else {
            throw FakeConsulError(
                #"a token needs ACLs: set acl="deny" in Python, ACL: "deny" in Go, or acl: .denyByDefault in Swift"#
            )
        }
        guard cluster.providedTokens.count < ProvidedToken.maxCount else {
            throw FakeConsulError("a simulation can have at most \(ProvidedToken.maxCount) such tokens")
        }
        return cluster.provideToken(for: rules, isShared: isShared)
    }

    // MARK: Faults

    private func inject(
        _ injection: Injection,
        playing schedule: FaultSchedule? = nil
    ) throws(FakeConsulError) -> FaultState {
        // A rejected fault doesn't use up an ID, so the next one must not inherit its symptom.
        let effective = try delayOfClients(for: injection) ?? injection
        cluster.journal.exposure.symptoms.recordSight(of: FaultID(cluster.faults.lastNumber + 1))
        let state = try start(effective, as: FaultID(cluster.faults.lastNumber + 1), playing: schedule)
        cluster.faults.lastNumber += 1
        return state
    }

    /// Returns the wire rule that stands for `slow` at a single agent, whose only links are those to its clients.
    private func delayOfClients(for injection: Injection) throws(FakeConsulError) -> Injection? {
        guard cluster.agents.count == 1, !cluster.faults.isPartOfRun,
            case .slow(let selector, nil, let latency, let jitter) = injection.fault
        else { return nil }

        var resolver = SelectorResolver(at: cluster.directory, random: SeededRandom(seed: 0))
        guard try resolver.agents(selector) == [0] else { return nil }

        let delay: WireAction = jitter > .zero ? .delay(.uniform(latency..<latency + jitter)) : .delay(latency)
        var rule = WireRule(name: "slow", RequestMatch(agent: cluster.name(of: 0)), delay)
        rule.isLatency = true
        return Injection(.wire(rule), lifetime: injection.lifetime)
    }

    /// Starts a fault of any kind, and schedules the end of its lifetime.
    ///
    /// - Parameters:
    ///   - isPart: true for a part of a named failure.
    ///   - schedule: the schedule of random faults; nil to draw it.
    @discardableResult
    func start(
        _ injection: Injection,
        as id: FaultID,
        isPart: Bool = false,
        playing schedule: FaultSchedule? = nil
    ) throws(FakeConsulError) -> FaultState {
        guard cluster.faults.active.count < FaultTable.maxActiveFaults else {
            throw FakeConsulError("too many active faults (limit \(FaultTable.maxActiveFaults)): undo some first")
        }

        var fault = ActiveFault(id: id, injection: injection, since: cluster.now, isPart: isPart)
        let state: FaultState
        switch injection.fault {
        case .fail(let failure, let agent):
            let indexes = cluster.datacenterNames.map {
                cluster.servers(of: $0).compactMap(\.server?.lastApplied).max()
            }
            awaitSymptom(of: failure, id, after: indexes.compactMap { $0 }.min() ?? 0)
            try startFailure(failure, at: agent.map(number(ofAgent:)), as: &fault)
            state = cluster.register(fault)
        case .wire(let rule):
            try addRule(rule, as: &fault)
            _ = cluster.register(fault)
            if rule.includesInFlight, let serial = fault.ruleSerial {
                applyRuleToRequestsInFlight(serial)
            }
            state = cluster.state(of: fault)
        case .trigger(let action, _, let skip, _, let request, let agent):
            fault.progress = .armed(requestsToSkip: skip, request.flatMap { try? RequestClass($0) })
            fault.setAgents(try agent.map(number(ofAgent:)).map { [$0] } ?? [])
            fault.nextChild = action == .halfOpen ? scheduleTriggerForParkedQueries(id) : nil
            cluster.faults.insert(fault)
            state = cluster.state(of: fault)
        case .randomFaults(let kinds, _):
            state = try startSchedule(schedule, of: kinds, as: fault)
        case .untidy(let variation, _):
            try variations.start(variation, as: fault)
            state = cluster.register(fault)
            // A schedule's variation without a lifetime outlasts the schedule.
            if id.hasOwner, injection.lifetime == nil {
                cluster.faults.remove(id)
            }
        case .partition:
            state = try cluster.inject(fault)
            updateListeners()
        default:
            state = try cluster.inject(fault)
        }

        if let lifetime = injection.lifetime, cluster.faults[id] != nil {
            let expiry = cluster.schedule(after: lifetime, owner: self) { $0.end(id) }
            cluster.faults[id]?.expiry = expiry
        }
        return state
    }

    private func number(ofAgent name: String) throws(FakeConsulError) -> Int {
        var resolver = SelectorResolver(at: cluster.directory, random: SeededRandom(seed: 0))
        return try resolver.agents(.named(name))[0]
    }

    /// Ends a fault, and the faults that it owns. Does nothing for those that have already ended.
    func end(_ id: FaultID) {
        if let fault = cluster.faults[id], !fault.isPart {
            keepFinalCounts(of: cluster.state(of: fault))
        }

        for child in cluster.faults.children(of: id).reversed() {
            end(child.id)
        }

        guard let fault = cluster.faults[id] else { return }

        cluster.undo(id)
        playbacks[id] = nil
        if case .partition = fault.fault {
            updateListeners()
        }
        if fault.fault.isVariation {
            variations.end(id)
        }
        if let timer = fault.nextChild {
            cluster.machines.cancel(timer)
        }
        if let serial = fault.ruleSerial {
            removeRule(serial)
        }
        if case .fail(let failure, _) = fault.fault {
            endFailure(failure, sending: fault.undoRequests)
        }
    }

    // MARK: Instances

    private func addInstances(_ count: Int, of service: String, tags: [String], at agent: Int) throws(FakeConsulError) {
        guard cluster.agents.indices.contains(agent) else { throw FakeConsulError("unknown agent \(agent)") }
        guard count >= 0, count <= InstanceSettings.maxInstances - cluster.instances.all.count else {
            throw FakeConsulError("a simulation can have at most \(InstanceSettings.maxInstances) instances")
        }

        let settings = InstanceSettings(service)
        for _ in 0..<count {
            let instance = cluster.addInstance(of: settings, at: agent, isRunning: true)
            if !tags.isEmpty {
                instance.tags = tags
                cluster.register(instance, status: "passing")
            }
        }

        // An agent that has just started delays its syncs by up to three seconds.
        cluster.withLocal(of: cluster.agents[agent]) { $0.restartSync(after: .zero, at: cluster.now) }
    }
}

extension ControlOperation: BinaryCodable {
    /// Throws if the operation is invalid in any cluster. A recording could not read it back.
    fileprivate func validate() throws(FakeConsulError) {
        switch self {
        case .inject(let injection), .injectSchedule(let injection, _): try injection.validate()
        case .elect(let selector): _ = try AgentSelector(selector.description)
        case .addApplication(_, _, let restart): try restart.validate()
        case .addToken(let rules, _): try Self.validate(tokenRules: rules, field: "rules")
        case .undo, .heal, .addInstances, .exitApplication, .edit, .clearJournal, .beginRun: break
        }
    }

    package static func validate(tokenRules rules: String, field: String) throws(FakeConsulError) {
        do {
            _ = try ACLRules(parsing: rules) { subject, level in
                "\(subject) has the policy \(GoQuote.quote(level)): use read, write or deny, or list for keys"
            }
        } catch {
            throw FakeConsulError(error.message, field: field)
        }
    }

    package func write(to writer: inout BinaryWriter) {
        switch self {
        case .inject(let injection): writer.enumCase(0, injection.body)
        case .undo(let id): writer.enumCase(1, id.path)
        case .heal: writer.enumCase(2)
        case .elect(let selector): writer.enumCase(3, selector.description)
        case .addInstances(let count, let service, let tags, let agent): writer.enumCase(4, count, service, tags, agent)
        case .clearJournal: writer.enumCase(5)
        case .addApplication(let name, let agent, let restart): writer.enumCase(7, name, agent, restart)
        case .injectSchedule(let injection, let schedule):
            let entries = schedule.entries
            writer.enumCase(8, injection.body, schedule.seed, entries.map(\.at), entries.map(\.injection.body))
        case .exitApplication(let name, let status, let reason): writer.enumCase(9, name, status, reason)
        case .beginRun: writer.enumCase(11)
        case .addToken(let rules, let isShared): writer.enumCase(isShared ? 12 : 13, rules)
        case .edit(let edit): writer.enumCase(14, edit)
        }
    }

    private static func injection(from reader: inout BinaryReader) throws(FormatError) -> Injection {
        let body = try reader.value([UInt8].self)
        guard let injection = try? Injection(body: body) else { throw reader.decodingError("invalid fault") }
        return injection
    }

    private static func schedule(from reader: inout BinaryReader) throws(FormatError) -> FaultSchedule {
        let seed = try reader.value(UInt64.self)
        let times = try reader.value([Duration].self)
        let faults = try reader.value([[UInt8]].self).compactMap { try? Injection(body: $0) }
        guard times.count == faults.count, times == times.sorted(), !faults.contains(where: \.fault.isSchedule),
            times.allSatisfy((.zero...FaultSchedule.maxDuration).contains)
        else {
            throw reader.decodingError("invalid schedule")
        }
        return FaultSchedule(seed: seed, entries: zip(times, faults).map { .init(at: $0, $1) })
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0:
            self = .inject(try Self.injection(from: &reader))
        case 1:
            self = .undo(FaultID(path: try reader.value()))
        case 2:
            self = .heal
        case 3:
            let text = try reader.value(String.self)
            guard let selector = try? AgentSelector(text) else { throw reader.decodingError("invalid selector") }
            self = .elect(selector)
        case 4:
            self = .addInstances(
                try reader.value(),
                service: try reader.value(),
                tags: try reader.value(),
                agent: try reader.value()
            )
        case 5:
            self = .clearJournal
        case 7:
            self = .addApplication(try reader.value(), agent: try reader.value(), restart: try reader.value())
        case 8:
            self = .injectSchedule(try Self.injection(from: &reader), try Self.schedule(from: &reader))
        case 9:
            self = .exitApplication(try reader.value(), status: try reader.value(), reason: try reader.value())
        case 11:
            self = .beginRun
        case 12:
            self = .addToken(rules: try reader.value())
        case 13:
            self = .addToken(rules: try reader.value(), isShared: false)
        case 14:
            self = .edit(try reader.value())
        case let kind:
            throw reader.decodingError("unknown operation \(kind)")
        }
    }
}
