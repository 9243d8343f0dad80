// SPDX-License-Identifier: MIT

/// Makes the writes of a test's helpers visible at all servers.
extension Cluster {
    private static let maxFollowerWait = Duration.seconds(5)

    /// Spares the followers their usual delay of up to 100 ms, which should not apply to a test's setup.
    func announceCommits() {
        for leader in serverAgents where leader.isLeader && links[leader.machine] == .running {
            withRaft(leader) { $0.announceCommit() }
        }
    }

    /// Advances the time until the followers have applied what is committed now, unless a fault holds them back.
    func awaitFollowers() {
        let deadline = now + Self.maxFollowerWait
        for follower in serverAgents where !follower.faults.lags && !follower.faults.isDiskFull {
            guard let leader = runningLeader(of: follower.identity.datacenter), isReachable(follower, by: leader),
                let raft = leader.server?.raft, let server = follower.server,
                raft.position(of: server.raft.id) != nil, server.raft.term == raft.term, !server.isReplaying
            else { continue }

            while server.lastApplied < raft.commitIndex, let next = machines.nextDeadline, next <= deadline {
                advance(to: next)
            }
        }
    }
}
