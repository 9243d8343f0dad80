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

/// Agents that run in their own process persist the members that they see. Agents within a single process find each
/// other without this.
extension Cluster {
    /// The size in bytes at which the file is compacted to only the members that are alive.
    private static let compactionThreshold = 1 << 16

    private func fileName(wan: Bool) -> String {
        wan ? "remote.snapshot" : "local.snapshot"
    }

    /// Persists a member's new status, as an agent sees it.
    func persistMember(_ subject: Agent, seenBy observer: Agent, as status: Member.Status, wan: Bool) {
        guard requests.isMultiProcess else { return }

        let member = wan ? subject.wanMember : subject.member
        switch status {
        case .alive:
            let address = member.address.withPort(member.port)
            persist("alive: \(member.name) \(address)", of: observer, wan: wan)
        case .left, .failed:
            persist("not-alive: \(member.name)", of: observer, wan: wan)
        case .none, .leaving:
            break
        }
    }

    /// Announces to the other members of a pool that an agent leaves it.
    func leavePool(_ agent: Agent, wan: Bool) {
        persist("leave", of: agent, wan: wan)
        gossip(of: agent, wan: wan) { $0.leaves(agent.number, at: $1) }
    }

    /// Persists that an agent leaves all pools, so that its next process does not rejoin them.
    func persistLeave(of agent: Agent) {
        persist("leave", of: agent, wan: false)
        if agent.identity.isServer {
            persist("leave", of: agent, wan: true)
        }
    }

    private func persist(_ line: String, of agent: Agent, wan: Bool) {
        guard requests.isMultiProcess, !agent.configuration.isDevMode else { return }

        let name = fileName(wan: wan)
        var file = (agent.disk[.serf][name] ?? []) + line.utf8 + [UInt8(ascii: "\n")]
        if file.count > Self.compactionThreshold, line != "leave" {
            file = KnownMembers(file, rejoinsAfterLeave: false).file
        }

        let change = LocalFile.write(.serf, id: name, file)
        agent.disk.apply(change)
        effects.append(.file(agent: agent.number, change))
    }

    /// Makes a new process try to rejoin the members that its agent knew (`serf.go handleRejoin`).
    func rejoinKnownMembers(_ agent: Agent) {
        guard requests.isMultiProcess else { return }

        for wan in agent.identity.isServer ? [false, true] : [false] {
            let file = agent.disk[.serf][fileName(wan: wan)] ?? []
            let known = KnownMembers(file, rejoinsAfterLeave: agent.configuration.join.rejoinAfterLeave)
            let own = wan ? agent.wanMember.name : agent.member.name
            let others = known.addresses.pairs.filter { !$0.key.hasSameBytes(as: own) }

            // In a new process, the shell must be ready first.
            if !others.isEmpty {
                runAfter(.zero, at: agent) { [unowned self] in rejoin(others[...], agent, wan: wan) }
            }
        }
    }

    private func rejoin(_ members: ArraySlice<(key: String, value: String)>, _ agent: Agent, wan: Bool) {
        guard otherMembers(of: agent, wan: wan).isEmpty else { return }

        let loggerName = "agent.\(agent.kind).serf.\(wan ? "wan" : "lan")"
        guard let member = members.first else {
            let message = "serf: Failed to re-join any previously known node"
            return log(.warn, AgentLog.Line(loggerName, message), of: agent)
        }

        let name = "previously known node: \(member.key): \(member.value)"
        log(.info, AgentLog.Line(loggerName, "serf: Attempting re-join to \(name)"), of: agent)
        contact(agent, at: member.value, wan: wan) { [unowned self] failure in
            if failure != nil {
                return rejoin(members.dropFirst(), agent, wan: wan)
            }
            log(.info, AgentLog.Line(loggerName, "serf: Re-joined to \(name)"), of: agent)
        }
    }
}
