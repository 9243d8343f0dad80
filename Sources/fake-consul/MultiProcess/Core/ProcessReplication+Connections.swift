// SPDX-License-Identifier: MIT

import FakeConsul

/// Manages the connections to peers, and decides which world survives when two groups of processes meet.
extension ProcessReplication {
    /// Returns the latest connection to a process.
    func connection(_ name: String) -> PeerConnection? {
        connections.last { $0.hello?.name == name }
    }

    /// Returns the hello of the peer on a connection, or nil if it has not arrived yet.
    func hello(over connectionID: PeerConnectionID) -> PeerHello? {
        connections.first { $0.id == connectionID }?.hello
    }

    /// Opens a connection to a known process, unless one already exists.
    mutating func connect(to process: PeerHello) {
        let isKnown = connections.contains { ($0.hello?.name ?? $0.expectedPeer) == process.name }
        let isPending = effects.contains {
            if case .connect(process) = $0 {
                true
            } else {
                false
            }
        }

        if !isKnown, !isPending, process.address != localPeer.address, !isReplaced(process) {
            emit(.connect(to: process))
        }
    }

    mutating func close(_ connectionID: PeerConnectionID) {
        connections.removeAll { $0.id == connectionID }
        emit(.close(connectionID))
    }

    mutating func handleDisconnect(_ connectionID: PeerConnectionID) {
        guard let index = connections.firstIndex(where: { $0.id == connectionID }) else { return }

        let connection = connections.remove(at: index)
        guard let name = connection.hello?.name ?? connection.expectedPeer,
            self.connection(name) == nil
        else {
            return
        }

        connectionFailures[name, default: 0] += 1
        failResponses(of: name)

        // Reconnecting reveals immediately whether the process has exited.
        if case .member = phase, connectionFailures[name, default: 0] <= 2 {
            emit(.tickNow)
        }
        if replicatedLog.raft.leader?.name == name {
            stepRaft { $0.leaderExited() }
        }
    }

    /// Returns true if the process is gone from this world: nothing listens at its address, a new process without its
    /// state listens there, or it has moved to another world.
    func hasExited(_ process: PeerHello) -> Bool {
        if isReplaced(process) {
            return true
        }

        guard let current = connection(process.name)?.hello else {
            return connectionFailures[process.name, default: 0] >= 2
        }

        return current.joinStartedAt > process.joinStartedAt || current.worldStartedAt != localPeer.worldStartedAt
    }

    /// Returns true if a process with another name has taken over a process's address.
    func isReplaced(_ process: PeerHello) -> Bool {
        guard process.name != localPeer.name, connection(process.name) == nil else { return false }
        return process.address == localPeer.address || connections.contains { $0.hello?.address == process.address }
    }

    // MARK: Handshake

    private var localPeerWithNames: PeerHello {
        var hello = localPeer
        for peer in connections.compactMap(\.hello) where peer.datacenter == localPeer.datacenter {
            hello.peerNames[peer.nodeID] = peer.nodeName
        }
        return hello
    }

    mutating func sendHello(connectionAt index: Int) {
        connections[index].announcedWorld = localPeer.worldStartedAt
        var hello = localPeerWithNames

        // Peers must not join this process while it has no working world.
        switch phase {
        case .joining, .partitioned: hello.memberCount = 0
        case .standalone, .member, .resyncing: break
        }

        emit(.sendHello(hello, over: connections[index].id))
    }

    /// Announces this process's current world to all peers, so that they agree on which world to join.
    mutating func broadcastHello() {
        for index in connections.indices where connections[index].hello != nil {
            sendHello(connectionAt: index)
        }
    }

    mutating func received(_ message: PeerMessage, over connectionID: PeerConnectionID) {
        guard let index = connections.firstIndex(where: { $0.id == connectionID }) else { return }

        switch (message, connections[index].hello) {
        case (.hello(let hello), _):
            handleHello(hello, connectionAt: index)
        case (.rejection(let reason), _):
            emit(.rejected(nil, reason, over: connectionID))
            close(connectionID)
        case (_, nil):
            close(connectionID)
        case (.proposal(let entry), let sender?):
            received(entry, from: sender, over: connectionID)
        case (.raft(let message), let sender?):
            if sender.worldStartedAt == localPeer.worldStartedAt {
                received(message, from: sender)
            }
        case (.snapshot(let snapshot), let sender?):
            if sender.worldStartedAt == localPeer.worldStartedAt {
                replicatedLog.store(snapshot)
            }
        case (.stored(let storedIndex), let sender?):
            guard sender.worldStartedAt == localPeer.worldStartedAt else { return }
            responses.storedIndexes[sender.name] = storedIndex
            releaseResponses()
        }
    }

    private mutating func handleHello(_ other: PeerHello, connectionAt index: Int) {
        let connectionID = connections[index].id
        if let reason = rejectionReason(of: other, expecting: connections[index].expectedPeer) {
            emit(.send(.rejection(reason), over: connectionID))
            return emit(.rejected(other, reason, over: connectionID))
        }

        let previous = connections[index].hello
        connections[index].hello = other
        connections[index].sentSnapshot = 0
        connectionFailures[other.name] = nil

        // This process may have moved to another world since it sent its hello.
        if connections[index].announcedWorld != localPeer.worldStartedAt {
            sendHello(connectionAt: index)
        }

        if case .joining(let attempt) = phase, attempt.seedPeer?.name == other.name, other.memberCount > 0 {
            if other.worldStartedAt != localPeer.worldStartedAt {
                // The seed peer has moved to another world, which has a different log.
                localPeer.worldStartedAt = other.worldStartedAt
                leaveWorld(seedPeer: other)
                broadcastHello()
                requestJoin()
            } else if previous == nil {
                requestJoin()
            }
        }

        if other.worldStartedAt == localPeer.worldStartedAt,
            previous?.joinStartedAt != other.joinStartedAt || previous?.worldStartedAt != other.worldStartedAt
        {
            // The peer may have restarted with an empty log. If a majority of the logs are empty, nothing can be
            // committed until they have caught up.
            stepRaft { $0.restartReplication(to: ServerID(other.name)) }
        }

        // Storage acknowledgements are lost while there is no connection, and clients may be waiting for them.
        if let storedIndex = responses.storedIndexes[localPeer.name] {
            emit(.send(.stored(storedIndex), over: connectionID))
        }

        needsWorldComparison = true
    }

    /// Returns the reason why this process cannot share a world with another one, or nil if it can.
    ///
    /// - Parameter expected: the known peer to which this process opened the connection, if any. Processes in the same
    ///   world always connect to each other's LAN port, so the hello from that port doesn't indicate the connection's
    ///   purpose.
    private func rejectionReason(of other: PeerHello, expecting expected: String?) -> String? {
        if other.version != localPeer.version {
            return
                "\(other.nodeName) runs fake-consul \(other.version), and \(localPeer.nodeName) runs \(localPeer.version)"
        }

        let isSameDatacenter = other.datacenter == localPeer.datacenter
        // Leave the checks to the peer, which knows the connection's purpose. It compares the gossip keys unless the
        // connection is for cluster peering.
        if expected != nil, !isSameDatacenter {
            return nil
        }
        if other.purpose != .peering, other.gossipKeyHash != localPeer.gossipKeyHash {
            return "\(other.nodeName) and \(localPeer.nodeName) have different 'encrypt' keys"
        }
        if other.purpose == .lan, !isSameDatacenter {
            return "Member '\(other.nodeName)' part of wrong datacenter '\(other.datacenter)'"
        }
        if other.purpose == .peering, isSameDatacenter {
            return
                "processes can only peer clusters with different datacenter names, and both are '\(localPeer.datacenter)'"
        }

        return localPeerWithNames.nodeIDConflict(with: other)
    }

    // MARK: Moving to another world

    /// Leaves the current world for a larger or older one, if there is one. The other processes of the old world then
    /// reconnect to this process and follow it.
    mutating func compareWorlds() {
        needsWorldComparison = false
        var current = localPeer
        if case .partitioned = phase {
            current.memberCount = 0
        }

        let preferred = connections.last { connection in
            connection.hello.map { $0.worldStartedAt != localPeer.worldStartedAt && $0.outranks(current) } ?? false
        }
        guard let preferred, let other = preferred.hello else { return }

        localPeer.memberCount = min(other.memberCount, 1 << 32) + 1
        localPeer.worldStartedAt = other.worldStartedAt

        if other.purpose == .wan {
            localPeer.federation = other.datacenter
        }

        for old in connections where old.hello != nil && old.id != preferred.id {
            close(old.id)
        }

        leaveWorld(seedPeer: other)
        broadcastHello()
        requestJoin()
    }
}
