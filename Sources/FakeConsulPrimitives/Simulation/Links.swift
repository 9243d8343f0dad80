// SPDX-License-Identifier: MIT

package struct MachineID: FastHashable, Comparable, Sendable, CustomStringConvertible {
    package let number: Int

    package init(_ number: Int) {
        self.number = number
    }

    /// The machines outside the cluster, from which programs call service instances.
    package static let outside = MachineID(-1)

    package static func < (a: MachineID, b: MachineID) -> Bool {
        a.number < b.number
    }

    package var digest: UInt64 { UInt64(truncatingIfNeeded: number) }
    package var description: String { "m\(number)" }
}

/// One direction between two machines.
package struct LinkEnds: FastHashable, Comparable, Sendable {
    package let source: MachineID
    package let target: MachineID

    package init(source: MachineID, target: MachineID) {
        self.source = source
        self.target = target
    }

    package var digest: UInt64 { source.digest << 32 ^ target.digest }

    package static func < (a: LinkEnds, b: LinkEnds) -> Bool {
        a.source != b.source ? a.source < b.source : a.target < b.target
    }
}

package struct LinkQuality: Equatable, Sendable {
    package var latency: Duration
    package var jitter: Duration
    package var loss: Ratio

    package init(latency: Duration, jitter: Duration = .zero, loss: Ratio = .never) {
        self.latency = latency
        self.jitter = jitter
        self.loss = loss
    }

    package static let local = LinkQuality(latency: .microseconds(200))
}

/// The state of the process on a machine.
public enum MachineCondition: String, Hashable, Sendable {
    /// The process is running and responds to messages.
    case running
    /// There is no process, so the kernel refuses connections.
    case dead
    /// The process or the machine is suspended, so messages get no response.
    case frozen
}

package enum LinkOutcome: Equatable, Sendable {
    case delivered(after: Duration)
    /// No process listens at the target, so the connection is refused immediately.
    case refused
    /// The message is lost, and the sender is not notified.
    case lost
}

/// The network: a link for each direction between two machines.
///
/// Cuts are counted: if two partitions cut a link, it only comes back up once both are healed.
package final class Links {
    /// A change to the quality of some links. It applies until it is undone.
    private struct Change: Sendable {
        let id: String
        let links: LinkSet
        let apply: @Sendable (inout LinkQuality) -> Void
    }

    /// The quality of links that no change applies to.
    package var defaultQuality: LinkQuality { didSet { revision += 1 } }
    /// Incremented whenever the quality of a link changes.
    package private(set) var revision: UInt64 = 0
    private var changes: [Change] = []
    private var cuts: [LinkSet] = []
    private var conditions: [MachineID: MachineCondition] = [:]

    init(defaultQuality: LinkQuality = .local) {
        self.defaultQuality = defaultQuality
    }

    package func quality(from source: MachineID, to target: MachineID) -> LinkQuality {
        var quality = defaultQuality
        for change in changes where change.links.contains(source, target) {
            change.apply(&quality)
        }
        return quality
    }

    /// Changes the quality of some links, on top of all earlier changes.
    package func change(_ links: LinkSet, id: String, _ apply: @escaping @Sendable (inout LinkQuality) -> Void) {
        changes.append(Change(id: id, links: links, apply: apply))
        revision += 1
    }

    package func undoChange(_ id: String) {
        changes.removeAll { $0.id == id }
        revision += 1
    }

    /// Returns up to `limit` links that are cut or have a changed quality, in sorted order.
    package func changed(atMost limit: Int) -> [LinkEnds] {
        LinkSet.ends(of: cuts + changes.map(\.links), atMost: limit)
    }

    package var isUniform: Bool { changes.isEmpty }

    /// True if no link is cut or changed.
    package var isHealthy: Bool { cuts.isEmpty && changes.isEmpty && defaultQuality == .local }

    /// Assigns a zone number to each machine. Machines with identical links to all others share a zone. The first
    /// machine is in zone 0.
    package func zones(of machines: [MachineID]) -> [Int] {
        let sets = cuts + changes.map(\.links)
        var numbers: [[Int]: Int] = [:]
        return machines.map { machine in
            let signature = sets.flatMap { $0.signature(of: machine) }
            if let known = numbers[signature] {
                return known
            }

            let number = numbers.count
            numbers[signature] = number
            return number
        }
    }

    /// The state of the machine's process; `running` by default.
    package subscript(machine: MachineID) -> MachineCondition {
        get { conditions.isEmpty ? .running : conditions[machine] ?? .running }
        set { conditions[machine] = newValue == .running ? nil : newValue }
    }

    package func outcome(
        from source: MachineID,
        to target: MachineID,
        using random: inout SeededRandom
    ) -> LinkOutcome {
        guard !isCut(from: source, to: target), self[source] == .running else { return .lost }

        switch self[target] {
        case .dead: return isCut(from: target, to: source) ? .lost : .refused
        case .frozen: return .lost
        case .running: break
        }

        let quality = quality(from: source, to: target)
        if random.chance(quality.loss) {
            return .lost
        }

        return .delivered(after: quality.latency + random.duration(upTo: quality.jitter))
    }

    /// Returns true if messages can arrive in this direction, even if only after retries.
    package func passes(from source: MachineID, to target: MachineID) -> Bool {
        !isCut(from: source, to: target) && quality(from: source, to: target).loss != .always
    }

    package func passesBothWays(between a: MachineID, and b: MachineID) -> Bool {
        passes(from: a, to: b) && passes(from: b, to: a)
    }

    /// Returns the latency over TCP. Lost packets are retransmitted, with a timeout that doubles each time.
    func travelTime(
        from source: MachineID,
        to target: MachineID,
        using random: inout SeededRandom
    ) -> Duration {
        let quality = quality(from: source, to: target)
        var time = quality.latency + random.duration(upTo: quality.jitter)
        var timeout = Self.retransmissionTimeout
        var retransmissions = 0

        while retransmissions < Self.maxRetransmissions, random.chance(quality.loss) {
            retransmissions += 1
            time += timeout
            timeout *= 2
        }

        return time
    }

    /// TCP's first retransmission timeout, and the maximum number of retries.
    private static let retransmissionTimeout = Duration.milliseconds(200)
    private static let maxRetransmissions = 6

    /// Returns true if both processes are running and no message between them can be lost.
    package func isReliable(between a: MachineID, and b: MachineID) -> Bool {
        guard self[a] == .running, self[b] == .running else { return false }
        return [(a, b), (b, a)].allSatisfy { source, target in
            !isCut(from: source, to: target) && quality(from: source, to: target).loss.numerator == 0
        }
    }

    package func isCut(from source: MachineID, to target: MachineID) -> Bool {
        cuts.contains { $0.contains(source, target) }
    }

    package func cut(_ links: LinkSet) {
        cuts.append(links)
    }

    /// Undoes one `cut` of the same links.
    package func heal(_ links: LinkSet) {
        if let index = cuts.firstIndex(of: links) {
            cuts.remove(at: index)
        }
    }

    package func healAll() {
        cuts.removeAll()
    }
}

/// A set of links, described by the machines at their ends, so that it stays small with thousands of machines. It never
/// contains a link from a machine to itself.
package struct LinkSet: Equatable, Sendable {
    private enum Bundle: Equatable, Sendable {
        /// The links between machines in different groups. The dictionary maps each machine to its group number.
        case between([MachineID: Int])
        case oneWay(from: Set<MachineID>, to: Set<MachineID>)
    }

    private var bundles: [Bundle]

    /// Returns the links between groups of machines. Links of machines that are in no group are not included.
    package static func groups(_ groups: [[MachineID]]) -> LinkSet {
        var numbers: [MachineID: Int] = [:]
        for (number, group) in groups.enumerated() {
            for machine in group {
                numbers[machine] = number
            }
        }

        return LinkSet(bundles: [.between(numbers)])
    }

    package static func oneWay(from sources: [MachineID], to targets: [MachineID]) -> LinkSet {
        LinkSet(bundles: [.oneWay(from: Set(sources), to: Set(targets))])
    }

    package static func + (a: LinkSet, b: LinkSet) -> LinkSet {
        LinkSet(bundles: a.bundles + b.bundles)
    }

    func contains(_ source: MachineID, _ target: MachineID) -> Bool {
        source != target
            && bundles.contains { bundle in
                switch bundle {
                case .between(let groups):
                    groups[source].map { $0 != groups[target] ?? $0 } ?? false
                case .oneWay(let sources, let targets):
                    sources.contains(source) && targets.contains(target)
                }
            }
    }

    /// Returns a signature that is equal for machines that this set treats identically.
    func signature(of machine: MachineID) -> [Int] {
        bundles.map { bundle in
            switch bundle {
            case .between(let groups):
                groups[machine] ?? -1
            case .oneWay(let sources, let targets):
                (sources.contains(machine) ? 1 : 0) + (targets.contains(machine) ? 2 : 0)
            }
        }
    }

    /// Returns up to `limit` links from the union of several sets, in sorted order.
    package static func ends(of sets: [LinkSet], atMost limit: Int = .max) -> [LinkEnds] {
        var (sources, targets): (Set<MachineID>, Set<MachineID>) = ([], [])
        for bundle in sets.flatMap(\.bundles) {
            switch bundle {
            case .between(let groups):
                sources.formUnion(groups.keys)
                targets.formUnion(groups.keys)
            case .oneWay(let from, let to):
                sources.formUnion(from)
                targets.formUnion(to)
            }
        }

        var result: [LinkEnds] = []
        let ordered = targets.sorted()
        for source in sources.sorted() {
            for target in ordered where sets.contains(where: { $0.contains(source, target) }) {
                if result.count == limit {
                    return result
                }
                result.append(LinkEnds(source: source, target: target))
            }
        }

        return result
    }
}
