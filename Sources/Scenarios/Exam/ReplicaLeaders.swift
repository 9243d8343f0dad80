// SPDX-License-Identifier: MIT

import FakeConsul

/// Checks that at most one replica claims to be the leader, and that one does after the faults.
struct ReplicaLeaders {
    private(set) var violation: RuleFinding?
    /// True once any replica has made the claim.
    private(set) var hasSeenClaim = false

    private var leaders: [String] = []
    private var twoSince: Instant?
    /// The number of samples in a row with a leader before the faults; nil after one without, as for a periodic job.
    private var steadyCount: Int? = 0

    /// The time that a replica gets to notice its loss, as after a freeze.
    private static let tolerance = Duration.seconds(2)

    var hasTwo: Bool { twoSince != nil && violation == nil }
    /// True if there was always a leader before the faults, and is none now.
    var isVacant: Bool { leaders.isEmpty && (steadyCount ?? 0) >= 3 }

    /// - Parameter claims: the running replicas that make the claim, and whether they have since their restart.
    mutating func record(_ claims: [(replica: String, isInherited: Bool)], at now: Instant, hasHadFaults: Bool) {
        let leaders = claims.map(\.replica)
        if leaders.count < 2 {
            twoSince = nil
        } else if leaders != self.leaders {
            twoSince = now
        }
        self.leaders = leaders
        hasSeenClaim = hasSeenClaim || !leaders.isEmpty
        if hasSeenClaim, !hasHadFaults {
            steadyCount = leaders.isEmpty ? nil : steadyCount.map { $0 + 1 }
        }

        if let twoSince, now - twoSince > Self.tolerance, violation == nil {
            let message =
                "the states of \(leaders.joined(separator: " and ")) each say that it is the leader, for more than \(Self.tolerance.roughText)"
            let hint =
                claims.first(where: \.isInherited).map {
                    " (\($0.replica) ever since its restart: if its state is a file, reset that at the start)"
                }
                ?? (hasHadFaults ? "" : " (if the state is a file, keep that in $TMPDIR)")
            violation = RuleFinding(.twoLeaders, .violation, message + hint)
        }
    }
}
