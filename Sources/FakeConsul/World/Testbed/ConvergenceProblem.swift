// SPDX-License-Identifier: MIT

/// The reason why a cluster has not converged.
package struct ConvergenceProblem: Sendable {
    /// The kind of problem, without the agents that it concerns.
    package enum Kind: String, Sendable {
        case noLeader, leaderNotReady, stoppedServer, serverWithoutLeader
        case unseenMember, memberAtNewAddress
        case laggingServer, differentData
    }

    package let kind: Kind
    package let text: String

    init(_ kind: Kind, _ text: String) {
        self.kind = kind
        self.text = text
    }
}
