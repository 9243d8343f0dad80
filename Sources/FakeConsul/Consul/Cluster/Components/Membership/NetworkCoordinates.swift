// SPDX-License-Identifier: MIT

/// The agents' network coordinates. Real agents measure them with Vivaldi. Here they are computed from the links, and
/// cached until those change.
final class NetworkCoordinates {
    /// The coordinates of the members of each zone, with the links' revision for which they are valid.
    private struct Pool {
        let revision: UInt64
        /// By agent number.
        let zones: [Int]
        let coordinates: [Int: Coordinate]
    }

    /// The error estimate of a node that has measured a stable network for a while.
    private static let settledError = 0.01

    private let links: Links
    private var pools: [String: Pool] = [:]
    /// The revision of the links for which agents last updated their coordinates.
    private var reviewedLinks: UInt64 = 0

    init(links: Links) {
        self.links = links
    }

    /// Returns true if the links have changed since the last call.
    func takeLinkChange() -> Bool {
        defer { reviewedLinks = links.revision }
        return links.revision != reviewedLinks
    }

    /// Returns the coordinate of an agent in a pool, which consists of the agents that satisfy `isMember`.
    func coordinate(of agent: Agent, pool: String, among agents: [Agent], where isMember: (Agent) -> Bool) -> Coordinate
    {
        guard agents.contains(where: { $0 !== agent && isMember($0) }) else { return .origin }

        if links.isUniform {
            let quality = links.defaultQuality
            return Self.coordinate(NetworkSpace.Point(height: (quality.latency + quality.jitter / 2).seconds))
        }

        let known = pools[pool]
        if let known, known.revision == links.revision, known.zones.count == agents.count {
            return known.coordinates[known.zones[agent.number]] ?? .origin
        }

        let zones = links.zones(of: agents.map(\.machine))
        // Agents with equal links have equal coordinates, so a few of them are enough.
        var samples: [(zone: Int, agent: Agent)] = []
        var counts: [Int: Int] = [:]
        for member in agents where isMember(member) && counts[zones[member.number], default: 0] < 3 {
            counts[zones[member.number], default: 0] += 1
            samples.append((zones[member.number], member))
        }

        let distances = samples.map { a in
            samples.map { b in a.agent === b.agent ? 0 : roundTripTime(between: a.agent, and: b.agent) }
        }
        let points = zip(samples, NetworkSpace.points(distances)).map { ($0.zone, Self.coordinate($1)) }
        let coordinates = Dictionary(points) { first, _ in first }
        pools[pool] = Pool(
            revision: links.revision,
            zones: zones,
            coordinates: coordinates
        )

        return coordinates[zones[agent.number]] ?? .origin
    }

    /// Returns the average round-trip time in seconds.
    func roundTripTime(between a: Agent, and b: Agent) -> Double {
        let there = links.quality(from: a.machine, to: b.machine)
        let back = links.quality(from: b.machine, to: a.machine)
        return (there.latency + there.jitter / 2 + back.latency + back.jitter / 2).seconds
    }

    private static func coordinate(_ point: NetworkSpace.Point) -> Coordinate {
        Coordinate(
            vector: point.vector,
            error: settledError,
            height: max(point.height, Coordinate.minHeight)
        )
    }
}

extension Duration {
    fileprivate var seconds: Double { Double(nanoseconds) / 1e9 }
}
