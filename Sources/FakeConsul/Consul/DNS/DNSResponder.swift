// SPDX-License-Identifier: MIT

final class DNSResponder {
    let cluster: Cluster
    private var settings: [Int: (version: Int, settings: DNSSettings)] = [:]
    private var random: SeededRandom
    var remembered = DNSMemory()
    private var exchanges: [UInt64: ([UInt8]?) -> Void] = [:]
    private var lastExchange: UInt64 = 0

    init(cluster: Cluster) {
        self.cluster = cluster
        random = cluster.random.fork("dns")
    }

    /// Handles a packet that an agent received. The response is emitted as a cluster effect, now or later.
    func received(_ packet: [UInt8], id: RequestID, at agent: Agent, isTCP: Bool, client: String) {
        let reception = DNSGate.receive(packet)
        if case .request(let request) = reception, let question = request.questions.first {
            let name = question.name.isRoot ? "." : String(question.name.text.dropLast())
            cluster.journal.began(
                name,
                question.type.name,
                from: client,
                id: id,
                at: agent.number,
                now: cluster.now
            )
        }

        let proceed = { [unowned self] in
            take(reception, packet, id: id, at: agent, isTCP: isTCP, client: client)
        }
        switch cluster.links[agent.machine] {
        case .running: proceed()
        // The packet stays in the socket until the process resumes.
        case .frozen: cluster.machines.hold(on: agent.machine, proceed)
        case .dead: send(nil, to: id)
        }
    }

    private func take(
        _ reception: DNSGate.Reception,
        _ packet: [UInt8],
        id: RequestID,
        at agent: Agent,
        isTCP: Bool,
        client: String
    ) {
        switch reception {
        case .ignored:
            send(nil, to: id)
        case .refused(let refusal):
            send(DNSEncoder.encode(refusal, compresses: false), to: id)
        case .request(let request):
            cluster.requests.accept(id)
            let settings = settings(of: agent)
            let item = PendingDNSRequest(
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

            if let trouble = agent.faults.dns {
                return respond(to: item, troubled: trouble)
            }
            if let gray = agent.faults.gray {
                return respond(to: item, gray)
            }

            begin(item)
        }
    }

    private func respond(to item: PendingDNSRequest, _ gray: Fault.Gray) {
        guard case .stall(let time) = gray else { return respond(to: item, troubled: .serverFailure) }
        guard let time else { return finish(item, nil) }

        cluster.requests.stall(item.id)
        cluster.later(time, at: item.agent) { [unowned self] in
            cluster.requests.resume(item.id)
            begin(item)
        }
    }

    private func begin(_ item: PendingDNSRequest) {
        guard let question = item.question else { return respond(to: item, with: refusal(of: item)) }

        item.route = DNSGate.route(question, item.settings)
        switch item.route {
        case .zone, .reverse: goOn(item)
        case .recursors: recurse(item)
        case .nobody: respond(to: item, with: refusal(of: item))
        }
    }

    private func refusal(of item: PendingDNSRequest) -> DNSMessage {
        var refusal = DNSMessage(answering: item.request)
        refusal.code = .refused
        return refusal
    }

    /// Runs the answerer until it returns a response. Between runs, performs the missing lookups one at a time.
    func goOn(_ item: PendingDNSRequest) {
        while !item.isWaiting {
            guard let question = item.question else { return }

            if item.toFind.isEmpty {
                var answerer = answerer(of: question, for: item)
                if item.route == .reverse {
                    switch answerer.answerReverse() {
                    case .reply(let reply): return respond(to: item, with: reply)
                    case .unknown: return recurse(item)
                    case .pending: break
                    }
                } else if let reply = answerer.answerInZone() {
                    return respond(to: item, with: reply)
                }

                item.toFind = answerer.missing
            }

            findNext(of: item)
        }
    }

    private func answerer(of question: DNSQuestion, for item: PendingDNSRequest) -> DNSAnswerer {
        DNSAnswerer(
            settings: item.settings,
            request: item.request,
            question: question,
            name: question.name.text,
            isTCP: item.isTCP,
            client: item.client,
            clock: cluster.clock(of: item.agent).seconds,
            findings: item.findings,
            random: item.random
        )
    }

    private func findNext(of item: PendingDNSRequest) {
        let lookup = item.toFind.removeFirst()
        item.isWaiting = true
        var isAtOnce = true
        look(lookup, for: item) { [unowned self] finding in
            item.findings[lookup] = finding
            item.isWaiting = false
            if !isAtOnce {
                goOn(item)
            }
        }

        isAtOnce = false
    }

    // MARK: Sending

    func respond(to item: PendingDNSRequest, with reply: DNSMessage) {
        finish(item, DNSEncoder.encode(reply, compresses: item.settings.compresses))
    }

    /// Completes a request. The client gets no response if `bytes` is nil.
    func finish(_ item: PendingDNSRequest, _ bytes: [UInt8]?) {
        let start = item.startedAt
        let now = cluster.now
        switch item.route {
        case .zone: item.agent.metrics.measure(item.settings.domainQueryMetric, since: start, at: now)
        case .reverse: item.agent.metrics.measure(item.settings.reverseQueryMetric, since: start, at: now)
        case .recursors, .nobody: break
        }

        if item.agent.identity.release.has(.newMetrics), let type = item.question?.type {
            let key = MetricsKey(.dnsQuery, [item.settings.nodeName, type.name])
            item.agent.metrics.measure(key, since: start, at: now)
        }

        cluster.requests.close(item.id)
        send(bytes, to: item.id)
    }

    private func send(_ bytes: [UInt8]?, to id: RequestID) {
        cluster.effects.append(.answerDNS(id, bytes))
    }

    private func respond(to item: PendingDNSRequest, troubled trouble: Fault.DNSTrouble) {
        guard trouble != .silence, let question = item.question else { return finish(item, nil) }

        var reply = DNSMessage(answering: item.request)
        switch trouble {
        case .serverFailure, .silence: reply.code = .serverFailure
        case .nameError: reply = answerer(of: question, for: item).empty(.nameError)
        case .empty: reply = answerer(of: question, for: item).empty(.noError)
        case .truncated: reply.flags.formUnion([.authoritative, .truncated])
        }

        respond(to: item, with: reply)
    }

    private func settings(of agent: Agent) -> DNSSettings {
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
        for item: PendingDNSRequest,
        _ completed: @escaping ([UInt8]?) -> Void
    ) {
        lastExchange += 1
        let number = lastExchange
        cluster.requests.close(item.id)
        exchanges[number] = { [unowned self] bytes in
            guard item.agent.incarnation == item.incarnation,
                cluster.links[item.agent.machine] != .dead
            else {
                return send(nil, to: item.id)
            }

            cluster.requests.accept(item.id)
            completed(bytes)
        }

        let call = ResolverCall(
            number: number,
            resolver: recursor,
            isTCP: isTCP,
            message: message,
            timeout: item.settings.dns.recursorTimeout
        )

        cluster.effects.append(.askResolver(call))
    }

    func exchanged(_ number: UInt64, _ bytes: [UInt8]?) {
        exchanges.removeValue(forKey: number)?(bytes)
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
    var route = DNSGate.Route.nobody
    var findings: [DNSLookup: DNSFinding] = [:]
    var toFind: [DNSLookup] = []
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
struct DNSMemory {
    private struct Key: Hashable {
        let agent: Int
        let incarnation: Int
        let lookup: DNSLookup
    }

    private var findings: [Key: DNSFinding] = [:]
    private static let capacity = 4096

    mutating func keep(_ finding: DNSFinding, of lookup: DNSLookup, at agent: Agent) {
        if findings.count >= Self.capacity {
            findings = [:]
        }
        findings[Key(agent: agent.number, incarnation: agent.incarnation, lookup: lookup)] = finding
    }

    func finding(of lookup: DNSLookup, at agent: Agent) -> DNSFinding? {
        findings[Key(agent: agent.number, incarnation: agent.incarnation, lookup: lookup)]
    }
}
