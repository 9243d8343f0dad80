// SPDX-License-Identifier: MIT

/// The handshake message in which a process describes itself to a peer.
package struct PeerHello: BinaryRecord, Equatable {
    /// Identifies the process across restarts, by its agent's node name, datacenter and address. The node name alone is
    /// not unique: it can be reused in another datacenter, or by mistake.
    package var name = ""
    package var nodeName = ""
    package var nodeID = ""
    /// The node names of the processes in its datacenter that the sender is connected to, by node ID.
    package var peerNames: [String: String] = [:]
    /// The address at which peers reach the process, as `ip:port`.
    package var address = ""
    /// The wall-clock time at which the process last started joining a world.
    package var joinStartedAt = Instant(nanoseconds: 0)
    /// The wall-clock time at which the operating system launched the process.
    package var launchedAt = Instant(nanoseconds: 0)
    package var version = ProjectVersion.number
    package var datacenter = ""
    /// The name of any datacenter that is WAN-federated with this process's datacenter.
    package var federation = ""
    package var purpose = JoinPurpose.lan
    /// A hash of the gossip key, so that the key itself never leaves the process.
    package var gossipKeyHash: [UInt8] = []
    /// The number of processes in the sender's world, and the start time of that world's first process, which
    /// identifies the world. The count is zero while the sender is joining or partitioned.
    package var memberCount = 1
    package var worldStartedAt = Instant(nanoseconds: 0)

    mutating func fields(_ io: inout some BinaryFields) {
        io(&name, &address, &joinStartedAt)
        io(&version, &datacenter, &federation)
        io(&purpose, &nodeName, &launchedAt)
        io(&gossipKeyHash, &memberCount, &worldStartedAt)
        io(&nodeID, &peerNames)
    }

    /// Returns Consul's error if this process or one of its peers has another one's node ID under a different name
    /// (`consul agent/consul/merge.go`).
    package func nodeIDConflict(with other: PeerHello) -> String? {
        guard datacenter == other.datacenter, !nodeID.isEmpty else { return nil }

        if let name = other.nodeID == nodeID ? other.nodeName : other.peerNames[nodeID], !name.isSameName(as: nodeName)
        {
            return "Member '\(name)' has conflicting node ID '\(nodeID)' with this agent's ID"
        }
        if let name = peerNames[other.nodeID], !name.isSameName(as: other.nodeName) {
            return "Member '\(other.nodeName)' has conflicting node ID '\(other.nodeID)' with member '\(name)'"
        }

        return nil
    }

    /// Returns true if the other process should join this one's world, rather than the reverse.
    package func outranks(_ other: PeerHello) -> Bool {
        memberCount > 0
            && (memberCount, -worldStartedAt.nanoseconds, other.name) > (
                other.memberCount, -other.worldStartedAt.nanoseconds, name
            )
    }
}

extension PeerHello {
    /// Describes a new process, which has a world of its own.
    package init(_ identity: AgentIdentity, startingAt now: Instant) {
        nodeName = identity.nodeName
        nodeID = identity.nodeID
        address = identity.address.withPort(identity.serfLANPort)
        name = "\(nodeName).\(identity.datacenter)@\(address)"
        datacenter = identity.datacenter
        federation = identity.datacenter
        joinStartedAt = now
        launchedAt = now
        worldStartedAt = now
    }
}

extension JoinPurpose: BinaryCodable {}
