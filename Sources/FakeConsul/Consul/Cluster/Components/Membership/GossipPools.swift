// SPDX-License-Identifier: MIT

/// The gossip pools of a cluster: a LAN pool for each datacenter, and a WAN pool for all servers. Members are
/// identified by their agent numbers.
struct GossipPools {

    /// The LAN pools, by datacenter.
    private(set) var lan: [String: GossipPool] = [:]
    private(set) var wan: GossipPool
    /// The federation of each datacenter, named after one of its datacenters. Empty if all datacenters are federated,
    /// as in a single-process simulation.
    var federations: [String: String] = [:]
    private let random: SeededRandom

    init(random: SeededRandom) {
        self.random = random
        wan = GossipPool(timings: .wan, random: random.fork("wan"))
    }

    /// The datacenters that have a pool, by name.
    private(set) var datacenters: [String] = []

    var nextDeadline: Instant? {
        var next = wan.nextDeadline
        for pool in lan.values {
            guard let deadline = pool.nextDeadline else { continue }
            next = min(next ?? deadline, deadline)
        }
        return next
    }

    var nextLogTime: Instant? {
        var next = wan.nextLogTime
        for pool in lan.values {
            guard let time = pool.nextLogTime else { continue }
            next = min(next ?? time, time)
        }
        return next
    }

    /// Returns the log lines of all pools up to a time, oldest first.
    mutating func takeLogLines(upTo limit: Instant) -> [(line: GossipLog.Line, wan: Bool)] {
        var lines = wan.takeLogLines(upTo: limit).map { (line: $0, wan: true) }
        for datacenter in datacenters {
            lines += lan[datacenter]?.takeLogLines(upTo: limit).map { (line: $0, wan: false) } ?? []
        }
        return lines.sorted { $0.line.time < $1.line.time }
    }

    /// Returns true if servers of the two datacenters discover each other without an explicit join.
    func areFederated(_ first: String, _ second: String) -> Bool {
        federations[first] == federations[second]
    }

    /// Adds a datacenter to the federation of `other`. Passing a new datacenter's own name starts a new federation.
    mutating func federate(_ datacenter: String, with other: String) {
        let old = federations[datacenter]
        let new = federations[other] ?? other
        federations[datacenter] = new
        if let old {
            federations = federations.mapValues { $0 == old ? new : $0 }
        }
    }

    /// Runs the closure on the pool of an agent's datacenter. A new pool takes its settings from this agent.
    mutating func inLAN<Result>(of agent: Agent, _ body: (inout GossipPool) -> Result) -> Result {
        let datacenter = agent.identity.datacenter
        if !datacenters.contains(datacenter) {
            datacenters = (datacenters + [datacenter]).sorted { $0.precedesInBytes($1) }
        }

        return body(
            &lan[
                datacenter,
                default: GossipPool(
                    timings: GossipTimings(lan: agent.configuration),
                    random: random.fork("lan \(datacenter)")
                )
            ]
        )
    }

    /// Records a starting agent's reconnect timeout (`advertise_reconnect_timeout`) and its settings for the WAN pool
    /// (`gossip_wan`, `reconnect_timeout_wan`).
    mutating func recordSettings(of agent: Agent) {
        if agent.configuration.isObserved {
            inPools(of: agent) { $0.enableLog() }
        }

        let leave = agent.configuration.leave
        let advertised = leave.advertisedReconnectTimeout
        inLAN(of: agent) { $0.reconnectTimeouts[agent.number] = advertised > .zero ? advertised : nil }
        guard agent.identity.isInWANPool else { return }

        wan.timings.adopt(agent.configuration.gossipWAN, wan: true)
        if leave.reconnectTimeoutWAN > .zero {
            wan.timings.reconnectTimeout = leave.reconnectTimeoutWAN
        }
    }

    mutating func takeLANEvents(of datacenter: String) -> [GossipPool.MemberEvent] {
        lan[datacenter]?.takeMemberEvents() ?? []
    }

    mutating func inWAN<Result>(_ body: (inout GossipPool) -> Result) -> Result {
        body(&wan)
    }

    /// Runs the closure on every pool that the agent is in.
    mutating func inPools(of agent: Agent, _ body: (inout GossipPool) -> Void) {
        inLAN(of: agent, body)
        if agent.identity.isInWANPool {
            body(&wan)
        }
    }

    mutating func inAll(_ body: (inout GossipPool) -> Void) {
        for datacenter in datacenters {
            guard var pool = lan.removeValue(forKey: datacenter) else { continue }
            body(&pool)
            lan[datacenter] = pool
        }
        body(&wan)
    }
}

extension GossipTimings {
    /// Creates the timings of a datacenter's pool from an agent's configuration.
    init(lan configuration: AgentConfiguration) {
        self = .lan
        adopt(configuration.gossipLAN, wan: false)
        let reconnect = configuration.leave.reconnectTimeoutLAN
        if reconnect > .zero {
            reconnectTimeout = reconnect
        }
    }

    mutating func adopt(_ gossip: AgentConfiguration.Gossip, wan: Bool) {
        let (timings, settings) = wan ? (Self.wan, .wan) : (Self.lan, AgentConfiguration.Gossip())
        probeInterval = gossip.probeInterval
        probeTimeout = gossip.probeTimeout
        gossipInterval = gossip.gossipInterval
        gossipNodes = gossip.gossipNodes
        retransmitMultiplier = gossip.retransmitMultiplier
        suspicionMultiplier = gossip.suspicionMultiplier
        gossipSpread = timings.gossipSpread(
            every: gossip.gossipInterval,
            to: gossip.gossipNodes,
            insteadOf: settings.gossipInterval
        )
    }
}
