// SPDX-License-Identifier: MIT

/// The network, as far as it matters to gossip.
package struct GossipLinks: Equatable, Sendable {
    /// One direction between two members.
    package struct Path: Equatable, Sendable {
        package var quality = LinkQuality.local
        package var passesUDP = true
        package var passesTCP = true
        /// True if a firewall refuses connections.
        package var rejects = false

        /// Draws the time that a packet takes. Returns nil if it is lost.
        func travelTime(using random: inout SeededRandom) -> Duration? {
            random.chance(quality.loss) ? nil : quality.latency + random.duration(upTo: quality.jitter)
        }
    }

    /// The zone of each member, by member number. Members of the same zone have identical links to all others.
    private var zones: [Int] = []
    /// The paths, by the zones of their source and target. Empty in a healthy network.
    private var paths: [[Path]] = []

    /// True if some members can't connect to each other.
    package private(set) var hasCuts = false

    package static let healthy = GossipLinks()

    package func zone(of member: Int) -> Int {
        member < zones.count ? zones[member] : -1
    }

    package func path(from source: Int, to target: Int) -> Path {
        max(source, target) < zones.count ? paths[zones[source]][zones[target]] : Path()
    }

    /// Returns true if TCP passes in both directions, even if only after many attempts.
    package func connects(_ a: Int, _ b: Int) -> Bool {
        !hasCuts || path(from: a, to: b).passesTCP && path(from: b, to: a).passesTCP
    }

    /// Returns true if every datagram from one member to another gets its response within the limit.
    package func isReliable(_ a: Int, _ b: Int, within limit: Duration) -> Bool {
        var longest = Duration.zero
        for path in [path(from: a, to: b), path(from: b, to: a)] {
            guard path.passesUDP, path.quality.loss.numerator == 0 else { return false }
            longest += path.quality.latency + path.quality.jitter
        }
        return longest < limit
    }

    /// Returns true if the members form groups within which all links are reliable, and between which nothing passes.
    package func arePartitionedCleanly(among members: [Int], within limit: Duration) -> Bool {
        var samples: [Int: Int] = [:]
        for member in members {
            samples[zone(of: member)] = member
        }

        var groups: Set<Set<Int>> = []
        for member in samples.values {
            let reached = samples.values.filter { other in
                let path = path(from: member, to: other)
                return path.passesUDP || path.passesTCP
            }
            guard reached.allSatisfy({ isReliable(member, $0, within: limit) }) else { return false }
            groups.insert(Set(reached))
        }

        // The groups overlap if two members only reach each other through a third.
        return groups.reduce(0) { $0 + $1.count } == Set(groups.joined()).count
    }

    package func meanRoundTrip(_ a: Int, _ b: Int) -> Duration {
        let there = path(from: a, to: b).quality
        let back = path(from: b, to: a).quality
        return there.latency + back.latency + (there.jitter + back.jitter) / 2
    }
}

extension GossipLinks {
    /// - Parameter machines: the machine of each member, by member number.
    package init(_ links: Links, machines: [MachineID]) {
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

        paths = samples.map { sources in
            samples.map { targets in
                let source = sources[0]
                guard let target = targets.first(where: { $0 != source }) else { return Path() }
                return Path(
                    quality: links.quality(from: source, to: target),
                    passesUDP: links.passes(.gossipUDP, from: source, to: target),
                    passesTCP: links.passes(.gossipTCP, from: source, to: target),
                    rejects: links.rejects(.gossipTCP, from: source, to: target)
                )
            }
        }
        hasCuts = paths.contains { $0.contains { !$0.passesTCP } }
    }
}
