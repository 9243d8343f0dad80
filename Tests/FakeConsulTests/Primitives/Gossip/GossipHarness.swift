// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulPrimitives

/// The inputs with their usual arguments.
extension GossipPool {
    func started(_ member: Int, atNewAddress: Bool = false, aggregated: Bool = false, at now: Instant) {
        var process = GossipProcess(timings: .lan)
        process.hasNewAddress = atNewAddress
        process.isAggregated = aggregated
        started(member, as: process, at: now)
    }

    func join(_ member: Int, to contact: Int, at now: Instant) {
        join(member, to: contact, ignoringOldEvents: true, request: 0, at: now)
    }

    func leave(_ member: Int, at now: Instant) {
        leave(member, request: 0, at: now)
    }

    func forceLeave(_ subject: Int, by member: Int, prune: Bool, at now: Instant) {
        forceLeave(subject, by: member, prune: prune, request: 0, at: now)
    }

    /// Broadcasts an event of the usual size.
    func fire(_ name: String, from member: Int, at now: Instant) {
        broadcast(SerfEvent(time: eventTime(of: member), name: name, payload: [], size: 110), from: member, at: now)
    }
}

extension GossipHarness<SerfPool> {
    /// Creates a pool whose members have known each other for a long time.
    init(_ count: Int, seed: UInt64 = 1, timings: GossipTimings = .lan, maySleep: Bool = true, isObserved: Bool = true)
    {
        self.init(pool: SerfPool(random: SeededRandom(seed: seed), maySleep: maySleep), size: count)

        var process = GossipProcess(timings: timings)
        process.isObserved = isObserved
        for member in 0..<count {
            pool.started(member, as: process, at: now)
        }

        pool.form(at: now)
        run(.seconds(60))
        mark()
    }
}

/// A pool of members 0, 1, 2 ..., and what they come to see.
struct GossipHarness<Pool: GossipPool> {
    struct Seen: Equatable {
        let observer: Int
        let subject: Int
        let status: Member.Status
        /// Seconds since the last `mark`.
        let after: Double
    }

    let pool: Pool
    let size: Int
    private(set) var now = Instant(nanoseconds: 0)
    private var marked = Instant(nanoseconds: 0)
    private(set) var seen: [Seen] = []
    /// The names of the events that each member has received.
    private(set) var events: [Int: [String]] = [:]
    private(set) var completedCount = 0
    private var lines: [GossipLogLine] = []

    init(pool: Pool, size: Int) {
        self.pool = pool
        self.size = size
    }

    /// Times count from now; what was seen before is forgotten.
    mutating func mark() {
        marked = now
        seen = []
    }

    mutating func run(_ duration: Duration) {
        note()
        let end = now + duration
        while let next = pool.nextDeadline, next <= end {
            now = next
            lines += pool.takeLogLines(upTo: now)
            pool.advance(to: now)
            note()
        }

        now = end
        lines += pool.takeLogLines(upTo: now)
    }

    func count(_ message: GossipLogLine.Message, by author: Int) -> Int {
        lines.count { $0.message == message && $0.author == author }
    }

    /// Replaces the links with healthy ones, and then changes those.
    mutating func setLinks(_ change: (Links) -> Void) {
        let links = Links()
        change(links)
        let machines = (0..<size).map { MachineID($0) }
        input { $0.linksChanged(GossipLinks(links, machines: machines), at: $1) }
    }

    /// Changes the links between a member and all others.
    mutating func impair(_ member: Int, _ change: (Links, LinkSet) -> Void) {
        let others = (0..<size).filter { $0 != member }
        setLinks { change($0, LinkSet(between: [[member], others])) }
    }

    /// Something happens now.
    mutating func input(_ body: (Pool, Instant) -> Void) {
        body(pool, now)
        note()
    }

    /// Members of different groups do not hear each other; none for no partition.
    mutating func split(_ groups: [[Int]], only: BlockedTraffic? = nil) {
        setLinks { links in
            if !groups.isEmpty {
                links.cut(LinkSet(between: groups), only: only)
            }
        }
    }

    func status(_ subject: Int, by observer: Int) -> Member.Status {
        pool.listedStatus(of: subject, seenBy: observer)
    }

    /// Returns the members that a member lists, itself included, whatever their status.
    func members(seenBy observer: Int) -> [Int] {
        (0..<size + 2).filter { status($0, by: observer) != .none }
    }

    var allSeeAllAlive: Bool {
        (0..<size).allSatisfy { observer in (0..<size).allSatisfy { status($0, by: observer) == .alive } }
    }

    /// When each observer came to see a member so, in order.
    func times(of subject: Int, _ status: Member.Status, by observers: [Int]? = nil) -> [Double] {
        seen
            .filter { event in
                event.subject == subject && event.status == status && event.observer != subject
                    && (observers?.contains(event.observer) ?? true)
            }
            .map(\.after)
    }

    private mutating func note() {
        for output in pool.takeOutputs() {
            switch output {
            case .member(let event):
                let after = Double((now - marked).nanoseconds) / 1e9
                seen.append(Seen(observer: event.observer, subject: event.subject, status: event.status, after: after))
            case .event(let event, let member):
                events[member, default: []].append(event.name)
            case .line(let line):
                lines.append(line)
            case .completed:
                completedCount += 1
            case .metric:
                break
            }
        }
    }
}

extension LinkSet {
    /// The links between members of different groups.
    init(between groups: [[Int]]) {
        self = .groups(groups.map { $0.map { MachineID($0) } })
    }
}

/// Values of many runs.
struct Sample {
    private var values: [Double] = []

    mutating func add(_ more: [Double]) {
        values += more
    }

    var count: Int { values.count }
    var least: Double { values.min() ?? .nan }
    var most: Double { values.max() ?? .nan }
    var median: Double { quantile(0.5) }
    var mean: Double { values.reduce(0, +) / Double(values.count) }

    func quantile(_ fraction: Double) -> Double {
        values.isEmpty ? .nan : values.sorted()[Int(Double(values.count) * fraction)]
    }

    var description: String { "\([least, quantile(0.05), median, quantile(0.95), most])" }

    /// Checks that the median is near a measured one, and that nine of ten values are near the measured range, because
    /// a few real runs don't show the tails. The tolerance is a quarter, or the 0.1 s that real runs needed to start a
    /// command and to poll.
    func agrees(with measured: (least: Double, median: Double, most: Double)) -> Bool {
        func tolerance(_ value: Double) -> Double {
            max(value / 4, 0.1)
        }

        return abs(median - measured.median) <= tolerance(measured.median)
            && quantile(0.05) >= measured.least - tolerance(measured.least)
            && quantile(0.95) <= measured.most + tolerance(measured.most)
    }
}
