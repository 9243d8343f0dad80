// SPDX-License-Identifier: MIT

/// The network, as far as it matters to gossip.
struct GossipLinks: Equatable, Sendable {
    /// One direction between two members.
    struct Path: Equatable, Sendable {
        var quality = LinkQuality.local
        var passesUDP = true
        /// True if a firewall refuses connections.
        var rejects = false
    }

    /// The zone of each member, by member number. Members of the same zone have identical links to all others.
    var zones: [Int] = []
    /// The pairs of zones that cannot connect to each other. A pair of equal zones means that gossip fails within that
    /// zone.
    var brokenPairs: Set<MemberPair> = []
    /// The paths, by the zones of their source and target. Empty in a healthy network.
    var paths: [[Path]] = []

    static let healthy = GossipLinks()

    /// Linux's `TCP_TIMEOUT_INIT`, after which it first repeats a SYN.
    private static let synTimeout = Duration.seconds(1)

    func zone(of member: Int) -> Int {
        member < zones.count ? zones[member] : -1
    }

    func isBroken(_ a: Int, _ b: Int) -> Bool {
        !brokenPairs.isEmpty && brokenPairs.contains(MemberPair(zone(of: a), zone(of: b)))
    }

    func path(from source: Int, to target: Int) -> Path {
        paths.isEmpty || max(source, target) >= zones.count ? Path() : paths[zones[source]][zones[target]]
    }

    func passesUDP(_ a: Int, _ b: Int) -> Bool {
        path(from: a, to: b).passesUDP && path(from: b, to: a).passesUDP
    }

    /// True if some members can only reach each other over TCP.
    var blocksOnlyUDP: Bool {
        paths.indices.contains { a in
            paths.indices.contains { !paths[a][$0].passesUDP && !brokenPairs.contains(MemberPair(a, $0)) }
        }
    }

    /// Returns true if a probe between two zones can fail, although they are connected.
    func isUnreliable(zones a: Int, _ b: Int, timings: GossipTimings) -> Bool {
        guard !brokenPairs.contains(MemberPair(a, b)) else { return false }

        let there = paths[a][b]
        let back = paths[b][a]
        let roundTrip = there.quality.latency + there.quality.jitter + back.quality.latency + back.quality.jitter
        let longest = there.passesUDP && back.passesUDP ? roundTrip : timings.probeTimeout + roundTrip * 2
        return there.quality.loss.numerator > 0 || longest >= timings.probeInterval
    }

    /// Draws the time that a UDP message takes along a route of members. Returns nil if it is lost.
    func datagramTime(along route: [Int], using random: inout SeededRandom) -> Duration? {
        var time = Duration.zero
        for hop in 1..<route.count {
            let path = path(from: route[hop - 1], to: route[hop])
            guard path.passesUDP, !random.chance(path.quality.loss) else { return nil }
            time += path.quality.latency + random.duration(upTo: path.quality.jitter)
        }
        return time
    }

    /// Draws whether a member can open a TCP connection, send a request and get the response in time.
    func completesExchange(_ a: Int, _ b: Int, within limit: Duration, using random: inout SeededRandom) -> Bool {
        guard !isBroken(a, b) else { return false }

        let there = path(from: a, to: b).quality
        let back = path(from: b, to: a).quality
        let dataTimeout = Links.minRetransmissionTimeout + there.latency + back.latency
        var time = Duration.zero
        for var pause in [Self.synTimeout, dataTimeout] {
            for quality in [there, back] {
                while time < limit, random.chance(quality.loss) {
                    time += pause
                    pause *= 2
                }
                time += quality.latency + random.duration(upTo: quality.jitter)
            }
        }

        return time < limit
    }
}

extension GossipLinks {
    /// - Parameter machines: the machine of each member, by member number.
    init(_ links: Links, machines: [MachineID]) {
        zones = links.zones(of: machines)

        // The first two machines of each zone represent the whole zone.
        var samples: [[MachineID]] = []
        for (machine, zone) in zip(machines, zones) {
            if zone == samples.count {
                samples.append([])
            }
            if samples[zone].count < 2 {
                samples[zone].append(machine)
            }
        }

        paths = Array(repeating: Array(repeating: Path(), count: samples.count), count: samples.count)
        for zone in samples.indices {
            let source = samples[zone][0]
            for other in samples.indices {
                guard let target = samples[other].first(where: { $0 != source }) else { continue }
                paths[zone][other] = Path(
                    quality: links.quality(from: source, to: target),
                    passesUDP: links.passes(.gossipUDP, from: source, to: target),
                    rejects: links.rejects(.gossipTCP, from: source, to: target)
                )
                if other <= zone, !links.carriesGossip(between: source, and: target) {
                    brokenPairs.insert(MemberPair(zone, other))
                }
            }
        }
    }
}

extension Links {
    /// Returns true if two members can connect to each other, even if only after many attempts.
    func carriesGossip(between a: MachineID, and b: MachineID) -> Bool {
        passesBothWays(.gossipTCP, between: a, and: b)
            && quality(from: a, to: b).latency + quality(from: b, to: a).latency < GossipTimings.lan.tcpTimeout
    }
}
