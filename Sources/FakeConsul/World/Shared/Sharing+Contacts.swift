// SPDX-License-Identifier: MIT

/// Managing connections to peers, and merging worlds.
extension Sharing {
    /// Returns the latest connection to a process.
    func contact(_ name: String) -> Contact? {
        contacts.last { $0.hello?.name == name }
    }

    /// Returns the hello of the peer on a connection, or nil if it has not arrived yet.
    func hello(over link: LinkID) -> PeerHello? {
        contacts.first { $0.id == link }?.hello
    }

    /// Opens a connection to a known process, unless one already exists.
    mutating func connect(to process: PeerHello) {
        let isKnown = contacts.contains { ($0.hello?.name ?? $0.expected) == process.name }
        let isPlanned = effects.contains {
            if case .connect(process) = $0 {
                true
            } else {
                false
            }
        }

        if !isKnown, !isPlanned, process.address != own.address, !isReplaced(process) {
            emit(.connect(to: process))
        }
    }

    mutating func close(_ link: LinkID) {
        contacts.removeAll { $0.id == link }
        emit(.close(link))
    }

    mutating func lost(_ link: LinkID) {
        guard let position = contacts.firstIndex(where: { $0.id == link }) else { return }

        let contact = contacts.remove(at: position)
        guard let name = contact.hello?.name ?? contact.expected,
            self.contact(name) == nil
        else {
            return
        }

        failures[name, default: 0] += 1
        failAnswers(of: name)

        // Reconnecting reveals immediately whether the process has exited.
        if case .member = phase, failures[name, default: 0] <= 2 {
            emit(.review)
        }
        if order.raft.leader?.name == name {
            tell { $0.leaderEnded() }
        }
    }

    /// Returns true if the process is gone from this world: nothing listens at its address, a new process without its
    /// state listens there, or it has moved to another world.
    func hasEnded(_ process: PeerHello) -> Bool {
        if isReplaced(process) {
            return true
        }

        guard let present = contact(process.name)?.hello else {
            return failures[process.name, default: 0] >= 2
        }

        return present.start > process.start || present.since != own.since
    }

    /// Returns true if a process with another name has taken over a process's address.
    func isReplaced(_ process: PeerHello) -> Bool {
        guard process.name != own.name, contact(process.name) == nil else { return false }
        return process.address == own.address || contacts.contains { $0.hello?.address == process.address }
    }

    // MARK: Handshake

    mutating func introduce(_ position: Int) {
        contacts[position].toldWorld = own.since
        var hello = own

        // Peers must not join this process while it has no working world.
        switch phase {
        case .entering, .cutOff: hello.company = 0
        case .alone, .member, .returning: break
        }

        emit(.introduce(hello, over: contacts[position].id))
    }

    /// Announces this process's current world to all peers, so that they agree on which world to join.
    mutating func introduceAgain() {
        for position in contacts.indices where contacts[position].hello != nil {
            introduce(position)
        }
    }

    mutating func received(_ message: PeerMessage, over link: LinkID) {
        guard let position = contacts.firstIndex(where: { $0.id == link }) else { return }

        switch (message, contacts[position].hello) {
        case (.hello(let hello), _):
            met(hello, position)
        case (.refusal(let reason), _):
            emit(.refused(nil, reason, over: link))
            close(link)
        case (_, nil):
            close(link)
        case (.proposal(let entry), let sender?):
            received(entry, from: sender, over: link)
        case (.raft(let message), let sender?):
            if sender.since == own.since {
                received(message, from: sender)
            }
        case (.snapshot(let snapshot), let sender?):
            if sender.since == own.since {
                order.keep(snapshot)
            }
        case (.stored(let event), let sender?):
            guard sender.since == own.since else { return }
            answers.stored[sender.name] = event
            releaseAnswers()
        }
    }

    private mutating func met(_ other: PeerHello, _ position: Int) {
        let link = contacts[position].id
        if let reason = refusal(of: other, expecting: contacts[position].expected) {
            emit(.send(.refusal(reason), over: link))
            return emit(.refused(other, reason, over: link))
        }

        let former = contacts[position].hello
        contacts[position].hello = other
        contacts[position].sentSnapshot = 0
        failures[other.name] = nil

        // This process may have moved to another world since it sent its hello.
        if contacts[position].toldWorld != own.since {
            introduce(position)
        }

        if case .entering(let way) = phase, way.guide?.name == other.name, other.company > 0 {
            if other.since != own.since {
                // The seed peer has moved to another world, which has a different log.
                own.since = other.since
                leaveWorld(guide: other)
                introduceAgain()
                askForPlace()
            } else if former == nil {
                askForPlace()
            }
        }

        if other.since == own.since, former?.start != other.start || former?.since != other.since {
            // The peer may have restarted with an empty log. If a majority of the logs are empty, nothing can be
            // committed until they have caught up.
            tell { $0.restartReplication(to: ServerID(other.name)) }
        }

        // Storage reports are lost while there is no connection, and clients may be waiting for them.
        if let event = answers.stored[own.name] {
            emit(.send(.stored(event), over: link))
        }

        mustCompareWorlds = true
    }

    /// Returns the reason why this process cannot share a world with another one, or nil if it can.
    ///
    /// - Parameter expected: the known peer to which this process opened the connection, if any. Processes in the same
    ///   world always connect to each other's LAN port, so the hello from that port doesn't indicate the connection's
    ///   purpose.
    private func refusal(of other: PeerHello, expecting expected: String?) -> String? {
        if other.version != own.version {
            return "\(other.nodeName) runs fake-consul \(other.version), and \(own.nodeName) runs \(own.version)"
        }

        let isSameDatacenter = other.datacenter == own.datacenter
        // The other process knows the purpose, and compares the keys unless the clusters are only peered.
        if expected != nil, !isSameDatacenter {
            return nil
        }
        if other.purpose != .peering, other.key != own.key {
            return "\(other.nodeName) and \(own.nodeName) have different 'encrypt' keys"
        }
        if other.purpose == .lan, !isSameDatacenter {
            return "Member '\(other.nodeName)' part of wrong datacenter '\(other.datacenter)'"
        }
        if other.purpose == .peering, isSameDatacenter {
            return "processes can only peer clusters with different datacenter names, and both are '\(own.datacenter)'"
        }

        return nil
    }

    // MARK: Moving to another world

    /// Leaves the current world for a larger or older one, if there is one. The other processes of the old world then
    /// reconnect to this process and follow it.
    mutating func compareWorlds() {
        mustCompareWorlds = false
        var present = own
        if case .cutOff = phase {
            present.company = 0
        }

        let better = contacts.last { contact in
            contact.hello.map { $0.since != own.since && $0.outranks(present) } ?? false
        }
        guard let better, let other = better.hello else { return }

        own.company = min(other.company, 1 << 32) + 1
        own.since = other.since

        if other.purpose == .wan {
            own.federation = other.datacenter
        }

        for old in contacts where old.hello != nil && old.id != better.id {
            close(old.id)
        }

        leaveWorld(guide: other)
        introduceAgain()
        askForPlace()
    }
}
