// SPDX-License-Identifier: MIT

/// The part of an agent's configuration that other agents see, with all defaults resolved.
package struct AgentIdentity: Sendable {
    var nodeName: String
    /// A UUID, lower case.
    package var nodeID: String
    package var datacenter: String
    package var isServer: Bool
    /// True for a server in bootstrap mode, which elects itself without waiting for others.
    var bootstrapsAlone = false
    /// The address at which other agents reach this one (`advertise_addr`).
    package var address: String
    var wanAddress: String
    var nodeMeta: [String: String] = [:]
    var locality: Locality?
    /// The port of Raft and RPC. No socket listens on it.
    var serverPort: Int
    var serverAddress: String { address.withPort(serverPort) }
    /// The ports of the gRPC API; nil if disabled.
    var grpcPort: Int?
    var grpcTLSPort: Int?
    package var serfLANPort: Int
    package var serfWANPort: Int
    /// False for a client agent, and for a server whose WAN port is disabled.
    package var isInWANPool: Bool { isServer && serfWANPort > 0 }
    /// The first HTTP address that the agent listens on, as `host:port`.
    var httpAddress = ""
    /// The addresses that the shell has opened for the agent.
    var listeners = ListenerAddresses()
    package var release: ConsulRelease
    var nameClaim = NameClaim.holds

    /// The state of an agent's claim to its node name, which an agent in another process may also use.
    enum NameClaim: Int, Sendable {
        case holds
        /// The members ignore the agent until the current owner of the name has left, or has been failed for some time.
        case waits
        /// The members ignore the agent until it restarts. Client agents vote on a conflict, and the loser stops its
        /// gossip (serf's `resolveNodeConflict`). Servers don't.
        case lost
    }

    /// Returns true if the cluster treats both agents as the same node.
    func isSameNode(as other: AgentIdentity) -> Bool {
        nodeName == other.nodeName && datacenter == other.datacenter
    }

    /// Gives the agent a new, unused address.
    mutating func changeAddress() {
        guard var bytes = IPAddress(address)?.bytes else { return }
        bytes[1] &+= 1
        let new = IPAddress(bytes: bytes)?.description ?? address
        if wanAddress == address {
            wanAddress = new
        }
        address = new
    }
}

/// The addresses of an agent's open listeners, as `host:port` or the path of a socket. Unlike the configured ones, they
/// have the ports that the system has chosen.
struct ListenerAddresses: Sendable, BinaryRecord {
    var http: [String] = []
    var https: [String] = []
    var dns: [String] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&http, &https, &dns)
    }
}
