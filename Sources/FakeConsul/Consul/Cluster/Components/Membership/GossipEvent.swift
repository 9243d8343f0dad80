// SPDX-License-Identifier: MIT

/// A user event or new-leader announcement that gossip broadcasts in a datacenter. It is retained as long as some
/// agents have not received it.
final class GossipEvent {
    /// The number of events that a member keeps for others that have missed them (serf's `EventBuffer`).
    static let bufferSize = 512
    /// The maximum number of holders that are tracked. In a large pool, they represent all others.
    private static let maxHolders = 16

    /// Handles the event at an agent.
    let deliver: (Cluster, Agent) -> Void
    /// The processes that have received the event and can pass it on, by agent number and incarnation.
    private(set) var holders: [(agent: Int, incarnation: Int)] = []

    init(deliver: @escaping (Cluster, Agent) -> Void) {
        self.deliver = deliver
    }

    func addHolder(_ agent: Agent) {
        if holders.count < Self.maxHolders {
            holders.append((agent.number, agent.incarnation))
        }
    }
}
