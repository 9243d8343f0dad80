// SPDX-License-Identifier: MIT

/// The gossip pools of a cluster: a LAN pool for each datacenter, and a WAN pool for all servers. Members are
/// identified by their agent numbers.
struct GossipPools {
    /// The LAN pools, by datacenter.
    private(set) var lan: [String: any GossipPool] = [:]
    private(set) var wan: (any GossipPool)?
    /// All pools, in the order of their creation.
    private(set) var all: [any GossipPool] = []
    /// The same pools, by kind.
    private(set) var simulated: [SerfPool] = [], large: [LargeGossipPool] = []
    /// The federation of each datacenter, named after one of its datacenters. Empty if all datacenters are federated,
    /// as in a single-process simulation.
    var federations: [String: String] = [:]
    private let random: SeededRandom

    init(random: SeededRandom) {
        self.random = random
    }

    /// Returns one of an agent's pools; nil before any of its members has started.
    func pool(of agent: Agent, wan isWAN: Bool = false) -> (any GossipPool)? {
        isWAN ? wan : lan[agent.identity.datacenter]
    }

    /// Creates one of an agent's pools. A large one takes its settings from this agent.
    ///
    /// - Parameter size: the number of members with which it starts.
    mutating func addPool(of agent: Agent, wan isWAN: Bool, size: Int) -> any GossipPool {
        let datacenter = agent.identity.datacenter
        let random = random.fork(isWAN ? "wan" : "lan \(datacenter)")
        let pool: any GossipPool
        if size > LargeGossipPool.threshold {
            let new = LargeGossipPool(timings: GossipTimings(agent.configuration, wan: isWAN), random: random)
            large.append(new)
            pool = new
        } else {
            let new = SerfPool(random: random)
            simulated.append(new)
            pool = new
        }

        all.append(pool)
        if isWAN {
            wan = pool
        } else {
            lan[datacenter] = pool
        }
        return pool
    }

    /// Returns the log lines of all pools that have no event, up to a time and oldest first.
    func takeLogLines(upTo limit: Instant) -> [(line: GossipLogLine, wan: Bool)] {
        let lines = all.flatMap { pool in pool.takeLogLines(upTo: limit).map { (line: $0, wan: pool === wan) } }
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
}

extension GossipTimings {
    /// Creates the timings for one of an agent's pools.
    init(_ configuration: AgentConfiguration, wan: Bool) {
        let gossip = wan ? configuration.gossipWAN : configuration.gossipLAN
        self = wan ? .wan : .lan
        probeInterval = gossip.probeInterval
        probeTimeout = gossip.probeTimeout
        gossipInterval = gossip.gossipInterval
        gossipNodes = gossip.gossipNodes
        retransmitMultiplier = gossip.retransmitMultiplier
        suspicionMultiplier = gossip.suspicionMultiplier

        let reconnect = wan ? configuration.leave.reconnectTimeoutWAN : configuration.leave.reconnectTimeoutLAN
        if reconnect > .zero {
            reconnectTimeout = reconnect
        }
    }
}

extension AgentIdentity {
    /// For each of the agent's pools, true if it is the WAN pool.
    var poolsAreWAN: [Bool] { isInWANPool ? [false, true] : [false] }
}

extension ConnectionFailure {
    /// Returns Go's error for a connection from a host to an address with a port.
    func text(from host: String, to target: String, at time: Instant) -> String {
        switch self {
        case .refused:
            return "dial tcp \(target): connect: connection refused"
        case .dialTimedOut:
            return "dial tcp \(target): i/o timeout"
        case .readTimedOut:
            // Any port of Linux's `ip_local_port_range` will do.
            let port = 32_768 + Int(time.nanoseconds.magnitude % 28_232)
            return "read tcp \(host.withPort(port))->\(target): i/o timeout"
        }
    }
}
