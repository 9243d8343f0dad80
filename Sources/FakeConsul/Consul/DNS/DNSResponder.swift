// SPDX-License-Identifier: MIT

final class DNSResponder {
    let cluster: Cluster
    private var settings: [Int: (version: Int, settings: DNSSettings)] = [:]
    private var random: SeededRandom
    var lookupCache = DNSLookupCache()
    private var exchanges: [UInt64: (pending: PendingDNSRequest, completed: ([UInt8]?) -> Void)] = [:]
    private var lastExchange: UInt64 = 0

    init(cluster: Cluster) {
        self.cluster = cluster
        random = cluster.random.fork("dns")
    }

    /// Handles a packet that an agent received. The response is emitted as a cluster effect, now or later.
    func received(_ packet: [UInt8], id: RequestID, at agent: Agent, isTCP: Bool, client: String) {
        let verdict = DNSRouter.receive(packet)
        record(verdict, id: id, at: agent.number, client: client)

        switch cluster.links[agent.machine] {
        case .running:
            handle(verdict, packet, id: id, at: agent, isTCP: isTCP, client: client)
        case .frozen:
            // The packet stays in the socket until the process resumes.
            cluster.hold(on: agent.machine, owner: self) { responder in
                responder.handle(verdict, packet, id: id, at: agent, isTCP: isTCP, client: client)
            }
        case .dead:
            send(nil, to: id)
        }
    }

    /// Adds a valid query to the journal.
    func record(_ verdict: DNSRouter.Verdict, id: RequestID, at agent: Int, client: String, process: String? = nil) {
        guard case .request(let request) = verdict, let question = request.questions.first else { return }

        cluster.journal.recordStart(
            question.name.isRoot ? "." : String(question.name.text.dropLast()),
            question.type.name,
            from: client,
            process: process,
            access: cluster.journal.describe == nil
                ? nil
                : cluster.journal.continued?.access ?? access(of: question, in: request, at: cluster.agents[agent]),
            id: id,
            at: agent,
            now: cluster.now
        )
    }

    /// Returns the meaning of a query; nil if it has no question.
    func access(of packet: [UInt8], at agent: Int) -> RequestAccess? {
        if let known = cluster.journal.continued?.access {
            return known
        }

        guard let message = try? DNSDecoder.decode(packet), let question = message.questions.first else { return nil }
        return access(of: question, in: message, at: cluster.agents[agent])
    }

    /// Returns the meaning of a question, which follows from the first lookup that its answer needs.
    private func access(of question: DNSQuestion, in request: DNSMessage, at agent: Agent) -> RequestAccess {
        let name = question.name.text
        let settings = settings(of: agent)
        let access = RequestAccess(.dns, path: name, query: QueryParameters(pairs: []), datacenter: settings.datacenter)
        access.target += question.type.name
        access.omitsPorts = question.type != .srv
        guard DNSRouter.route(question, settings) == .zone else { return access }

        var answerer = DNSAnswerer(
            settings: settings,
            request: request,
            question: question,
            name: name,
            isTCP: false,
            client: "",
            clock: 0,
            results: [:],
            random: SeededRandom(seed: 0)
        )
        _ = answerer.answerInZone()

        switch answerer.missing.first {
        case .service(let lookup)?:
            access.operations = [.readService(lookup.service, tags: lookup.tag.isEmpty ? [] : [lookup.tag])]
            access.datacenter = lookup.datacenter
        case .virtualIP(let service, _)?:
            access.operations = [.readService(service, tags: [])]
        case .node(let node, let datacenter, _)?:
            access.operations = [.readNode(node)]
            access.datacenter = datacenter
        case .preparedQuery(let query, let datacenter, _)?:
            access.operations = [.executeQuery(query)]
            access.datacenter = datacenter
            access.resolvePreparedQuery(in: cluster)
        default:
            break
        }
        access.usesServers = !access.operations.isEmpty
        return access
    }

    private func handle(
        _ verdict: DNSRouter.Verdict,
        _ packet: [UInt8],
        id: RequestID,
        at agent: Agent,
        isTCP: Bool,
        client: String
    ) {
        switch verdict {
        case .ignored:
            send(nil, to: id)
        case .rejected(let response):
            send(DNSEncoder.encode(response, compresses: false), to: id)
        case .request(let request):
            cluster.requests.accept(id)
            let settings = settings(of: agent)
            let pending = PendingDNSRequest(
                id,
                request,
                packet,
                agent,
                settings,
                isTCP: isTCP,
                client: client,
                random: SeededRandom(seed: random.next()),
                at: cluster.now
            )

            if let failureMode = agent.faults.dns, failureMode != .truncated || !pending.isTCP {
                cluster.faults.countDNSQuery(at: agent.number)
                cluster.journal.recordFaultEffect(on: id, .interception)
                return respond(to: pending, failingWith: failureMode)
            }
            if let gray = agent.faults.gray {
                return respond(to: pending, gray)
            }

            start(pending)
        }
    }

    private func respond(to pending: PendingDNSRequest, _ gray: Fault.Gray) {
        guard case .stall(let time) = gray else { return respond(to: pending, failingWith: .serverFailure) }
        guard let time else { return finish(pending, nil) }

        cluster.requests.stall(pending.id)
        cluster.runAfter(time, at: pending.agent, owner: self) { responder in
            responder.cluster.requests.resume(pending.id)
            responder.start(pending)
        }
    }

    private func start(_ pending: PendingDNSRequest) {
        guard let question = pending.question else { return respond(to: pending, with: refusedResponse(of: pending)) }

        pending.route = DNSRouter.route(question, pending.settings)
        switch pending.route {
        case .zone, .reverse: resolve(pending)
        case .recursors: recurse(pending)
        case .unhandled: respond(to: pending, with: refusedResponse(of: pending))
        }
    }

    private func refusedResponse(of pending: PendingDNSRequest) -> DNSMessage {
        var refusedResponse = DNSMessage(answering: pending.request)
        refusedResponse.code = .refused
        return refusedResponse
    }

    /// Runs the answerer until it returns a response. Between runs, performs the missing lookups one at a time.
    func resolve(_ pending: PendingDNSRequest) {
        while !pending.isWaiting {
            guard let question = pending.question else { return }

            if pending.pendingLookups.isEmpty {
                var answerer = answerer(of: question, for: pending)
                if pending.route == .reverse {
                    switch answerer.answerReverse() {
                    case .reply(let reply): return respond(to: pending, with: reply)
                    case .unknown: return recurse(pending)
                    case .pending: break
                    }
                } else if let reply = answerer.answerInZone() {
                    if let name = answerer.invalidName {
                        let line = AgentLog.Line("agent.dns", "QName invalid", ["qname": name])
                        cluster.log(.warn, line, of: pending.agent)
                    }
                    return respond(to: pending, with: reply)
                }

                pending.pendingLookups = answerer.missing
            }

            performNextLookup(of: pending)
        }
    }

    private func answerer(of question: DNSQuestion, for pending: PendingDNSRequest) -> DNSAnswerer {
        DNSAnswerer(
            settings: pending.settings,
            request: pending.request,
            question: question,
            name: question.name.text,
            isTCP: pending.isTCP,
            client: pending.client,
            clock: cluster.clock(of: pending.agent).seconds,
            results: pending.results,
            random: pending.random
        )
    }

    private func performNextLookup(of pending: PendingDNSRequest) {
        let lookup = pending.pendingLookups.removeFirst()
        pending.isWaiting = true
        var isSynchronous = true
        performLookup(lookup, for: pending) { [weak self] result in
            pending.results[lookup] = result
            pending.isWaiting = false
            if !isSynchronous {
                self?.resolve(pending)
            }
        }

        isSynchronous = false
    }

    // MARK: Sending

    func respond(to pending: PendingDNSRequest, with reply: DNSMessage) {
        finish(pending, DNSEncoder.encode(reply, compresses: pending.settings.compresses))
    }

    /// Completes a request. The client gets no response if `bytes` is nil.
    func finish(_ pending: PendingDNSRequest, _ bytes: [UInt8]?) {
        let start = pending.startedAt
        let now = cluster.now
        switch pending.route {
        case .zone: pending.agent.metrics.measure(pending.settings.domainQueryMetric, since: start, at: now)
        case .reverse: pending.agent.metrics.measure(pending.settings.reverseQueryMetric, since: start, at: now)
        case .recursors, .unhandled: break
        }

        if pending.agent.identity.release.has(.newMetrics), let type = pending.question?.type {
            let key = MetricsKey(.dnsQuery, [pending.settings.nodeName, type.name])
            pending.agent.metrics.measure(key, since: start, at: now)
        }

        cluster.requests.close(pending.id)
        send(bytes, to: pending.id)
    }

    private func send(_ bytes: [UInt8]?, to id: RequestID) {
        let delay: Duration =
            bytes == nil || cluster.faults.rules.isEmpty ? .zero : cluster.faults.rules.delayDNSAnswer()
        guard delay > .zero else { return cluster.effects.append(.respondDNS(id, bytes)) }

        cluster.journal.recordFaultEffect(on: id, .interception)
        cluster.requests.expectArrival(at: cluster.now + delay)
        cluster.schedule(after: delay, owner: self) { $0.cluster.effects.append(.respondDNS(id, bytes)) }
    }

    private func respond(to pending: PendingDNSRequest, failingWith failureMode: Fault.DNSFailureMode) {
        guard failureMode != .silence, let question = pending.question else { return finish(pending, nil) }

        var reply = DNSMessage(answering: pending.request)
        switch failureMode {
        case .serverFailure, .silence: reply.code = .serverFailure
        case .nameError: reply = answerer(of: question, for: pending).empty(.nameError)
        case .empty: reply = answerer(of: question, for: pending).empty(.noError)
        case .truncated: reply.flags.formUnion([.authoritative, .truncated])
        }

        respond(to: pending, with: reply)
    }

    func settings(of agent: Agent) -> DNSSettings {
        if let known = settings[agent.number], known.version == agent.configurationVersion {
            return known.settings
        }

        let new = DNSSettings(
            agent.configuration,
            nodeName: agent.identity.nodeName,
            datacenter: agent.identity.datacenter
        )

        settings[agent.number] = (agent.configurationVersion, new)
        return new
    }

    // MARK: Recursors

    /// Sends a message to a recursor. Until it responds, the request does not count as open, so the clock does not wait
    /// for it.
    func exchange(
        _ message: [UInt8],
        with recursor: String,
        isTCP: Bool,
        for pending: PendingDNSRequest,
        _ completed: @escaping ([UInt8]?) -> Void
    ) {
        lastExchange += 1
        let number = lastExchange
        cluster.requests.close(pending.id)
        exchanges[number] = (pending, completed)

        let call = ResolverCall(
            number: number,
            resolver: recursor,
            isTCP: isTCP,
            message: message,
            timeout: pending.settings.dns.recursorTimeout
        )

        cluster.effects.append(.queryResolver(call))
    }

    func exchangeCompleted(_ number: UInt64, _ bytes: [UInt8]?) {
        guard let (pending, completed) = exchanges.removeValue(forKey: number) else { return }
        guard pending.agent.incarnation == pending.incarnation,
            cluster.links[pending.agent.machine] != .dead
        else {
            return send(nil, to: pending.id)
        }

        cluster.requests.accept(pending.id)
        completed(bytes)
    }
}

final class PendingDNSRequest {
    let id: RequestID
    let request: DNSMessage
    let packet: [UInt8]
    let agent: Agent
    /// The incarnation of the agent that received the request. If that process exits, the request is dropped.
    let incarnation: Int
    let settings: DNSSettings
    let isTCP: Bool
    let client: String
    let random: SeededRandom
    let startedAt: Instant
    var question: DNSQuestion? { request.questions.first }
    var route = DNSRouter.Route.unhandled
    var results: [DNSLookup: DNSLookupResult] = [:]
    var pendingLookups: [DNSLookup] = []
    var isWaiting = false

    init(
        _ id: RequestID,
        _ request: DNSMessage,
        _ packet: [UInt8],
        _ agent: Agent,
        _ settings: DNSSettings,
        isTCP: Bool,
        client: String,
        random: SeededRandom,
        at now: Instant
    ) {
        self.id = id
        self.request = request
        self.packet = packet
        self.agent = agent
        incarnation = agent.incarnation
        self.settings = settings
        self.isTCP = isTCP
        self.client = client
        self.random = random
        startedAt = now
    }
}

/// The last lookup results of agents with `dns_config.use_cache`. They are only used if no server responds. Otherwise
/// the agent queries a server, because Consul's cache would be equally fresh.
struct DNSLookupCache {
    private struct Key: Hashable {
        let agent: Int
        let incarnation: Int
        let lookup: DNSLookup
    }

    private var results: [Key: DNSLookupResult] = [:]
    private static let capacity = 4096

    mutating func store(_ result: DNSLookupResult, of lookup: DNSLookup, at agent: Agent) {
        if results.count >= Self.capacity {
            results = [:]
        }
        results[Key(agent: agent.number, incarnation: agent.incarnation, lookup: lookup)] = result
    }

    func result(of lookup: DNSLookup, at agent: Agent) -> DNSLookupResult? {
        results[Key(agent: agent.number, incarnation: agent.incarnation, lookup: lookup)]
    }
}
