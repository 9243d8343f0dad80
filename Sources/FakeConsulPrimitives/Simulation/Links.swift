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

    package var reversed: LinkEnds { LinkEnds(source: target, target: source) }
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
package enum MachineCondition: String, Hashable, Sendable {
    /// The process is running and responds to messages.
    case running
    /// There is no process, so the kernel refuses connections.
    case dead
    /// The process or the machine is suspended, so messages get no response.
    case frozen
}

/// The traffic that a partition blocks, like a firewall rule for one port or protocol.
public enum BlockedTraffic: String, CaseIterable, Hashable, Sendable {
    /// Port 8300, which carries Raft, RPCs and health streams.
    case rpc
    /// Ports 8301 and 8302, over TCP and UDP.
    case gossip
    /// All UDP. Gossip falls back to TCP.
    case udp
    /// Both `rpc` and `gossip`. Programs on the same machines still reach each other.
    case consul

    fileprivate func includes(_ traffic: Traffic) -> Bool {
        switch (self, traffic) {
        case (.rpc, .rpc), (.gossip, .gossipTCP), (.gossip, .gossipUDP), (.udp, .gossipUDP): true
        case (.consul, _): traffic != .other
        default: false
        }
    }
}

/// The kinds of packets that a firewall can tell apart.
package enum Traffic: CaseIterable, Sendable {
    case rpc, gossipTCP, gossipUDP
    /// TCP to any other port, such as that of the HTTP API, a service instance or peerings.
    case other
}

/// What happens to one packet.
package enum LinkOutcome: Equatable, Sendable {
    case delivered(after: Duration)
    /// A firewall answers with a reset or an ICMP error.
    case rejected
    /// The packet is lost, and the sender is not notified.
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

    private struct Cut: Equatable, Sendable {
        let links: LinkSet
        let only: BlockedTraffic?
        let rejects: Bool
    }

    /// The quality of links that no change applies to.
    package var defaultQuality: LinkQuality { didSet { revision += 1 } }
    /// Incremented whenever the quality of a link changes.
    package private(set) var revision: UInt64 = 0
    private var changes: [Change] = []
    private var cuts: [Cut] = []
    private var withoutPower: Set<MachineID> = []
    private var powerLosses: [MachineID: Int] = [:]
    /// The machine of each service instance's agent.
    private var hosts: [MachineID: MachineID] = [:]
    private var conditions: [MachineID: MachineCondition] = [:]

    init(defaultQuality: LinkQuality = .local) {
        self.defaultQuality = defaultQuality
    }

    package func quality(from source: MachineID, to target: MachineID) -> LinkQuality {
        var quality = defaultQuality
        for change in changes where applies(change.links, from: source, to: target) {
            // A change of a whole machine's links spares the traffic within it.
            let host: MachineID? =
                if hosts[source] == target {
                    target
                } else if hosts[target] == source {
                    source
                } else {
                    nil
                }
            if host.map({ change.links.contains($0, .outside) }) != true {
                change.apply(&quality)
            }
        }
        return quality
    }

    /// Puts a service instance on the machine of an agent.
    package func place(_ instance: MachineID, on host: MachineID) {
        hosts[instance] = host
    }

    /// Within the cluster, an instance shares the links of its agent, unless the set names the instance itself.
    private func applies(_ links: LinkSet, from source: MachineID, to target: MachineID) -> Bool {
        guard !hosts.isEmpty, source != .outside, target != .outside else { return links.contains(source, target) }

        func end(_ machine: MachineID) -> MachineID {
            guard let host = hosts[machine], !links.names(machine) else { return machine }
            return host
        }
        return links.contains(end(source), end(target))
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
        LinkSet.ends(of: cuts.map(\.links) + changes.map(\.links), atMost: limit)
    }

    package var isUniform: Bool { changes.isEmpty }

    /// True if no link is cut or changed, and every machine has power.
    package var isHealthy: Bool { cuts.isEmpty && withoutPower.isEmpty && changes.isEmpty && defaultQuality == .local }

    /// Assigns a zone number to each machine. Machines with identical links to all others share a zone. The first
    /// machine is in zone 0.
    package func zones(of machines: [MachineID]) -> [Int] {
        let sets = cuts.map(\.links) + changes.map(\.links)
        var numbers: [[Int]: Int] = [:]
        return machines.map { machine in
            let signature = sets.flatMap { $0.signature(of: machine) } + [hasPower(machine) ? 1 : 0]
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

    package func hasPower(_ machine: MachineID) -> Bool {
        withoutPower.isEmpty || !withoutPower.contains(machine)
    }

    /// A machine without power has no kernel that could refuse or reset connections, so it is silent.
    package func setPower(_ isOn: Bool, of machine: MachineID) {
        if isOn {
            withoutPower.remove(machine)
        } else {
            withoutPower.insert(machine)
            powerLosses[machine, default: 0] += 1
        }
    }

    /// Returns how often the machine has lost power, and with it all its connections.
    package func powerLossCount(of machine: MachineID) -> Int {
        powerLosses[machine] ?? 0
    }

    /// Decides what happens to a packet between two kernels. The state of their processes doesn't matter.
    package func outcome(
        of traffic: Traffic,
        from source: MachineID,
        to target: MachineID,
        using random: inout SeededRandom
    ) -> LinkOutcome {
        if let cut = cut(of: traffic, from: source, to: target) {
            return cut.rejects ? .rejected : .lost
        }

        let quality = quality(from: source, to: target)
        guard hasPower(source), hasPower(target), !random.chance(quality.loss) else { return .lost }
        return .delivered(after: quality.latency + random.duration(upTo: quality.jitter))
    }

    /// Returns true if packets can arrive in this direction, even if only after retries.
    package func passes(_ traffic: Traffic, from source: MachineID, to target: MachineID) -> Bool {
        guard hasPower(source), hasPower(target), cut(of: traffic, from: source, to: target) == nil else {
            return false
        }

        let loss = quality(from: source, to: target).loss
        return loss.numerator < loss.denominator
    }

    package func passesBothWays(_ traffic: Traffic, between a: MachineID, and b: MachineID) -> Bool {
        passes(traffic, from: a, to: b) && passes(traffic, from: b, to: a)
    }

    /// Returns true if a firewall answers the source's packets with an error.
    package func rejects(_ traffic: Traffic, from source: MachineID, to target: MachineID) -> Bool {
        cut(of: traffic, from: source, to: target)?.rejects ?? false
    }

    /// Returns true if both processes are running and no packet of their RPC connections can be lost.
    package func isReliable(between a: MachineID, and b: MachineID) -> Bool {
        func isLossless(from source: MachineID, to target: MachineID) -> Bool {
            cut(of: .rpc, from: source, to: target) == nil && quality(from: source, to: target).loss.numerator == 0
        }

        return self[a] == .running && self[b] == .running && isLossless(from: a, to: b) && isLossless(from: b, to: a)
    }

    /// Returns true if RPC packets between two kernels take the local latency, and are never lost.
    package func isUnaffected(between a: MachineID, and b: MachineID) -> Bool {
        changes.isEmpty && defaultQuality == .local && passesBothWays(.rpc, between: a, and: b)
    }

    package func maxRoundTrip(between a: MachineID, and b: MachineID) -> Duration {
        let there = quality(from: a, to: b)
        let back = quality(from: b, to: a)
        return there.latency + there.jitter + back.latency + back.jitter
    }

    // MARK: Retransmission

    /// Linux's `TCP_RTO_MIN` of 200 ms, plus two ticks of 4 ms: it rounds up both the timeout and its timer.
    package static let minRetransmissionTimeout = Duration.milliseconds(208)
    /// Linux's `TCP_RTO_MAX`.
    private static let maxRetransmissionTimeout = Duration.seconds(120)
    /// Linux's `tcp_retries2`.
    private static let maxRetransmissions = 15
    /// The number of pauses before a connection times out, after about 15 minutes. The tail loss probe and the wait for
    /// the last retransmission add one each.
    package static let maxLosses = maxRetransmissions + 2
    /// The same limit after the process has closed its socket (Linux's `tcp_orphan_retries`).
    private static let maxOrphanLosses = 8
    /// The pause after each SYN (Linux 6.5: `TCP_TIMEOUT_INIT`, `tcp_syn_linear_timeouts`, `tcp_syn_retries`). After
    /// the last one, `connect` times out.
    package static let synPauses: [Duration] = [1, 1, 1, 1, 1, 2, 4, 8, 16, 32, 64].map { .seconds($0) }

    /// Returns the pause before a socket's next retransmission, or nil if its kernel gives up.
    package func backoff(on link: LinkEnds, losses: Int, isOrphan: Bool = false) -> Duration? {
        guard losses <= (isOrphan ? Self.maxOrphanLosses : Self.maxLosses) else { return nil }
        return retransmissionTimeout(from: link.source, to: link.target, losses: losses)
    }

    /// Returns TCP's pause after consecutive losses. The first retransmission is a tail loss probe (RFC 8985), so the
    /// pause only doubles from the third loss on.
    package func retransmissionTimeout(from source: MachineID, to target: MachineID, losses: Int) -> Duration {
        Self.retransmissionTimeout(roundTrip: maxRoundTrip(between: source, and: target), losses: losses)
    }

    static func retransmissionTimeout(roundTrip: Duration, losses: Int) -> Duration {
        min((minRetransmissionTimeout + roundTrip) * (1 << max(0, losses - 2)), maxRetransmissionTimeout)
    }

    /// Returns the latency of a message that has a TCP connection to itself, including retransmissions.
    package func travelTime(from source: MachineID, to target: MachineID, using random: inout SeededRandom) -> Duration
    {
        let quality = quality(from: source, to: target)
        var time = quality.latency + random.duration(upTo: quality.jitter)
        var losses = 0
        while losses < Self.maxRetransmissions, random.chance(quality.loss) {
            losses += 1
            time += retransmissionTimeout(from: source, to: target, losses: losses)
        }
        return time
    }

    // MARK: Cuts

    /// Returns true if any traffic is blocked in this direction.
    package func isCut(from source: MachineID, to target: MachineID) -> Bool {
        cuts.contains { $0.links.contains(source, target) }
    }

    /// Summarizes the cuts in this direction. `only` is empty if one of them blocks all traffic.
    package func cutOptions(from source: MachineID, to target: MachineID) -> (only: [BlockedTraffic], rejects: Bool) {
        let blocked = cuts.filter { $0.links.contains(source, target) }.map { $0.only }
        return (
            blocked.contains(nil) ? [] : BlockedTraffic.allCases.filter { blocked.contains($0) },
            Traffic.allCases.contains { rejects($0, from: source, to: target) }
        )
    }

    /// Returns the oldest cut that applies, like the first matching rule of a firewall.
    private func cut(of traffic: Traffic, from source: MachineID, to target: MachineID) -> Cut? {
        cuts.first { $0.only?.includes(traffic) != false && applies($0.links, from: source, to: target) }
    }

    package func cut(_ links: LinkSet, only: BlockedTraffic? = nil, rejects: Bool = false) {
        cuts.append(Cut(links: links, only: only, rejects: rejects))
    }

    /// Undoes one `cut` with the same arguments.
    package func heal(_ links: LinkSet, only: BlockedTraffic? = nil, rejects: Bool = false) {
        if let index = cuts.firstIndex(of: Cut(links: links, only: only, rejects: rejects)) {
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

    package func contains(_ source: MachineID, _ target: MachineID) -> Bool {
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

    fileprivate func names(_ machine: MachineID) -> Bool {
        bundles.contains { bundle in
            switch bundle {
            case .between(let groups): groups[machine] != nil
            case .oneWay(let sources, let targets): sources.contains(machine) || targets.contains(machine)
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
