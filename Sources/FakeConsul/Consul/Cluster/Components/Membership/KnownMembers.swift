// SPDX-License-Identifier: MIT

/// The members that an agent last knew. Serf stores them in the data directory (`serf snapshot.go`), so that a new
/// process can rejoin its cluster even without a join address.
///
/// The file has a line for each event: `alive: NAME ADDRESS`, `not-alive: NAME`, and `leave` if the agent itself left.
struct KnownMembers {
    /// The addresses of the members that were alive, by name.
    private(set) var addresses = StringMap()

    init(_ file: [UInt8], rejoinsAfterLeave: Bool) {
        for line in String(decoding: file, as: UTF8.self).split(separator: "\n") {
            if line.hasPrefix("alive: ") {
                let member = line.dropFirst(7)
                guard let space = member.lastIndex(of: " ") else { continue }
                addresses[String(member[..<space])] = String(member[space...].dropFirst())
            } else if line.hasPrefix("not-alive: ") {
                addresses[String(line.dropFirst(11))] = nil
            } else if line == "leave", !rejoinsAfterLeave {
                addresses = [:]
            }
        }
    }

    var file: [UInt8] { addresses.pairs.flatMap { Array("alive: \($0.key) \($0.value)\n".utf8) } }
}

/// Writes and reads the files of `KnownMembers`. Only agents that run in their own process need them. Agents within a
/// single process find each other without.
struct KnownMembersStore {
    /// The size in bytes at which the file is compacted to only the members that are alive.
    private static let compactionThreshold = 1 << 16

    private let effects: EffectQueue
    private let isEnabled: Bool

    init(effects: EffectQueue, isEnabled: Bool) {
        self.effects = effects
        self.isEnabled = isEnabled
    }

    /// Returns the names and addresses of the other members that an agent knew in one of its pools.
    func peers(of agent: Agent, wan: Bool) -> [(key: String, value: String)] {
        guard isEnabled else { return [] }

        let file = agent.disk[.serf][fileName(wan: wan)] ?? []
        let known = KnownMembers(file, rejoinsAfterLeave: agent.configuration.join.rejoinAfterLeave)
        let own = wan ? agent.wanMember.name : agent.member.name
        return known.addresses.pairs.filter { !$0.key.hasSameBytes(as: own) }
    }

    /// Persists a member's new status, as an agent sees it.
    func record(_ subject: Agent, seenBy observer: Agent, as status: Member.Status, wan: Bool) {
        guard isEnabled else { return }

        let member = wan ? subject.wanMember : subject.member
        switch status {
        case .alive:
            let address = member.address.withPort(member.port)
            append("alive: \(member.name) \(address)", of: observer, wan: wan)
        case .left, .failed:
            append("not-alive: \(member.name)", of: observer, wan: wan)
        case .none, .leaving:
            break
        }
    }

    /// Persists that an agent leaves a pool, so that its next process does not rejoin it.
    func recordLeave(of agent: Agent, wan: Bool) {
        append("leave", of: agent, wan: wan)
    }

    private func append(_ line: String, of agent: Agent, wan: Bool) {
        guard isEnabled, !agent.configuration.isDevMode else { return }

        let name = fileName(wan: wan)
        var file = (agent.disk[.serf][name] ?? []) + line.utf8 + [UInt8(ascii: "\n")]
        if file.count > Self.compactionThreshold, line != "leave" {
            file = KnownMembers(file, rejoinsAfterLeave: false).file
        }

        let change = LocalFile.write(.serf, id: name, file)
        agent.disk.apply(change)
        effects.append(.file(agent: agent.number, change))
    }

    private func fileName(wan: Bool) -> String {
        wan ? "remote.snapshot" : "local.snapshot"
    }
}

/// The Lamport time of the latest user event in serf's snapshot. The next process ignores events up to that time.
///
/// Serf flushes the file only when it adds a line, and at most twice a second. So a killed agent can forget events.
struct SavedEventTime: BinaryRecord {
    private(set) var onDisk: UInt64 = 0
    private var buffered: UInt64 = 0
    private var nextFlush = Instant(nanoseconds: 0)

    private static let flushInterval = Duration.milliseconds(500)

    /// Adds a line about a user event or, without a time, about a member.
    mutating func addLine(eventTime: UInt64 = 0, at now: Instant) {
        buffered = max(buffered, eventTime)
        if now > nextFlush {
            flush()
            nextFlush = now + Self.flushInterval
        }
    }

    mutating func flush() {
        onDisk = buffered
    }

    mutating func discardBuffer() {
        buffered = onDisk
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&onDisk, &buffered, &nextFlush)
    }
}
