// SPDX-License-Identifier: MIT

/// The agents' network coordinates. Real agents measure them with Vivaldi. Here the *settled* coordinates are computed
/// from the links, and cached until those change. `Coordinate.withNoise` turns them into estimates when they are read.
final class NetworkCoordinates {
    /// The coordinates of the members of each zone.
    private struct Pool {
        let generation: Int
        /// By agent number.
        let zones: [Int]
        let coordinates: [Int: Coordinate]

        subscript(agent: Agent) -> Coordinate? {
            agent.number < zones.count ? coordinates[zones[agent.number]] : nil
        }
    }

    /// The error estimate of a node that has measured a stable network for a while.
    fileprivate static let settledError = 0.01

    private let links: Links
    private var pools: [String: Pool] = [:]
    /// The revision of the links for which agents last updated their coordinates.
    private var reviewedLinks: UInt64 = 0
    /// Incremented whenever probes may start to measure something else.
    private var generation = 0

    init(links: Links) {
        self.links = links
    }

    /// Returns true if the coordinates may have changed since the last call.
    ///
    /// - Parameter includesCuts: true if links may have been cut or healed, which hides or reveals their latency.
    func takeLinkChange(includesCuts: Bool) -> Bool {
        guard links.revision != reviewedLinks || includesCuts && !pools.isEmpty else { return false }

        reviewedLinks = links.revision
        generation += 1
        if links.isHealthy {
            pools = [:]
        }
        return true
    }

    /// Returns the coordinate of an agent in a pool, which consists of the agents that satisfy `isMember`.
    func coordinate(
        of agent: Agent,
        pool: String,
        probeTimeout: (Agent) -> Duration,
        among agents: [Agent],
        where isMember: (Agent) -> Bool
    ) -> Coordinate {
        guard agents.contains(where: { $0 !== agent && isMember($0) }) else { return .origin }

        let known = pools[pool]
        let quality = links.defaultQuality
        let oneWay = (quality.latency + quality.jitter / 2).seconds
        if links.isUniform, known == nil {
            return Self.coordinate(NetworkSpace.Point(height: oneWay))
        }
        if let known, known.generation == generation, known.zones.count == agents.count {
            return known[agent] ?? .origin
        }

        let zones = links.zones(of: agents.map(\.machine))
        // Agents with equal links have equal coordinates, so a few of them are enough.
        var samples: [(zone: Int, agent: Agent)] = []
        var counts: [Int: Int] = [:]
        for member in agents where isMember(member) && counts[zones[member.number], default: 0] < 3 {
            counts[zones[member.number], default: 0] += 1
            samples.append((zones[member.number], member))
        }

        // Without a measurement, two agents keep their previous distance.
        func distance(_ a: Agent, _ b: Agent) -> Double {
            if let measured = measure(between: a, and: b, within: max(probeTimeout(a), probeTimeout(b))) {
                return measured.seconds
            }
            guard let from = known?[a], let to = known?[b], let previous = from.distance(to: to) else {
                return oneWay * 2
            }
            return Double(previous) / 1e9
        }

        let distances: [[Double]] = samples.map { a in
            samples.map { b in a.agent === b.agent ? 0 : distance(a.agent, b.agent) }
        }
        let points = zip(samples, NetworkSpace.points(distances)).map { ($0.zone, Self.coordinate($1)) }
        let coordinates = Dictionary(points) { first, _ in first }
        pools[pool] = Pool(
            generation: generation,
            zones: zones,
            coordinates: coordinates
        )

        return coordinates[zones[agent.number]] ?? .origin
    }

    /// Returns the mean round-trip time of the probes that get a direct answer over UDP in time, or nil if none does.
    /// Other probes are not measured (`memberlist state.go probeNode`).
    private func measure(between a: Agent, and b: Agent, within timeout: Duration) -> Duration? {
        let least = links.minRoundTrip(between: a.machine, and: b.machine)
        guard least < timeout, links.passesBothWays(.gossipUDP, between: a.machine, and: b.machine) else { return nil }
        return (least + min(timeout, links.maxRoundTrip(between: a.machine, and: b.machine))) / 2
    }

    private static func coordinate(_ point: NetworkSpace.Point) -> Coordinate {
        Coordinate(
            vector: point.vector,
            error: settledError,
            height: max(point.height, Coordinate.minHeight)
        )
    }
}

extension Coordinate {
    /// True if `NetworkCoordinates` computed the coordinate, and false if a client wrote it.
    var isSettled: Bool { error == NetworkCoordinates.settledError && adjustment == 0 }

    /// Returns an estimate of a settled coordinate. The ranges are fitted to five real agents on a flat network.
    func withNoise(members: Int, using random: inout SeededRandom) -> Coordinate {
        func draw(_ least: Double, _ greatest: Double) -> Double {
            least + (greatest - least) * Double(random.below(1 << 20)) / 0x1p20
        }

        var estimate = self
        let spread: Double = 0.000_15 + height / 100
        for axis in vector.indices {
            estimate.vector[axis] += draw(-spread, spread)
        }
        estimate.error = draw(0.1, 0.4)

        // Unequal adjustments can make another node seem nearer than the node itself. Two members measure the same
        // link, so they agree.
        if members > 2 {
            estimate.adjustment = draw(-0.000_15, 0.000_4)
        }
        return estimate
    }
}

extension Duration {
    fileprivate var seconds: Double { Double(nanoseconds) / 1e9 }
}
