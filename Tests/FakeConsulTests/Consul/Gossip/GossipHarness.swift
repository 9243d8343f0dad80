// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulPrimitives

extension GossipPool {
    /// Returns the members that a member knows, itself included, whatever their status.
    func members(seenBy observer: Int) -> [Int] {
        participants.indices.filter { status(of: $0, seenBy: observer) != .none }
    }
}

/// A pool of members 0, 1, 2 ... that have known each other for long, and what they come to see.
struct GossipHarness {
    struct Seen: Equatable {
        let observer: Int
        let subject: Int
        let status: Member.Status
        /// Seconds since the last `mark`.
        let after: Double
    }

    var pool: GossipPool
    var now = Instant(nanoseconds: 0)
    private var marked = Instant(nanoseconds: 0)
    private(set) var seen: [Seen] = []
    private var lines: [GossipLog.Line] = []

    init(_ count: Int, seed: UInt64 = 1, timings: GossipTimings = .lan) {
        pool = GossipPool(timings: timings, random: SeededRandom(seed: seed))
        pool.participants = Array(
            repeating: GossipPool.Participant(condition: .running, group: 0),
            count: count
        )

        pool.groups[0] = GossipPool.MemberGroup(members: Array(0..<count), tracked: Array(0..<count))
        pool.computeComponents()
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

    mutating func startLog() {
        pool.enableLog()
    }

    func count(_ message: GossipLog.Message, by author: Int) -> Int {
        lines.count { $0.message == message && $0.author == author }
    }

    /// Changes the links between a member and all others.
    mutating func impair(_ member: Int, _ change: (Links, LinkSet) -> Void) {
        let links = Links()
        let machines = pool.participants.indices.map { MachineID($0) }
        change(links, .groups([[machines[member]], machines.filter { $0.number != member }]))
        input { $0.linksChanged(GossipLinks(links, machines: machines), at: $1) }
    }

    /// Something happens now.
    mutating func input(_ body: (inout GossipPool, Instant) -> Void) {
        body(&pool, now)
        note()
    }

    /// Members of different groups do not hear each other; none for no partition.
    mutating func split(_ groups: [[Int]]) {
        var silence = GossipLinks(zones: pool.participants.map { _ in -1 })
        for (index, group) in groups.enumerated() {
            for member in group {
                silence.zones[member] = index
            }
            for other in 0..<index {
                silence.brokenPairs.insert(MemberPair(index, other))
            }
        }

        input { $0.linksChanged(silence, at: $1) }
    }

    func status(_ subject: Int, by observer: Int) -> Member.Status {
        pool.status(of: subject, seenBy: observer)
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
        for event in pool.takeMemberEvents() {
            let after = Double((now - marked).nanoseconds) / 1e9
            seen.append(
                Seen(
                    observer: event.observer,
                    subject: event.subject,
                    status: event.status,
                    after: after
                )
            )
        }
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
    var median: Double { values.isEmpty ? .nan : values.sorted()[values.count / 2] }

    /// Checks that the median is within a quarter of a measured one and all values within the measured range, widened
    /// by a quarter.
    func agrees(with measured: (least: Double, median: Double, most: Double)) -> Bool {
        median >= measured.median * 0.75 && median <= measured.median * 1.25 && least >= measured.least * 0.75
            && most <= measured.most * 1.25
    }
}
