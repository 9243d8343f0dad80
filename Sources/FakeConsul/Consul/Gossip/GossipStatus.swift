// SPDX-License-Identifier: MIT

/// How one member of a gossip pool sees another (serf's `MemberStatus`).
enum GossipStatus: Int, Sendable {
    case none, alive, leaving, left, failed
}
