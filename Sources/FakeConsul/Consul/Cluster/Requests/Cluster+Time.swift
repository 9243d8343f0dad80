// SPDX-License-Identifier: MIT

/// Advances the time. After each event, the queries whose data has changed wake up.
extension Cluster {
    /// Resumes the requests that wait for state that has changed, until nothing more changes.
    func wakeTouched() {
        while parked.hasChanges {
            parked.wakeAgentQueries()
            parked.wakeServerQueries()
        }
    }

    /// The next time at which a log line may be due without an event.
    var nextLogTime: Instant? {
        guard let gossip = membership.nextLogTime else { return periodicCalls.next }
        return min(gossip, periodicCalls.next ?? gossip)
    }

    /// Advances the time, and runs every event that is due by then in order.
    package func advance(to time: Instant) {
        while true {
            var limit = time
            if let due = nextLogTime, due < time {
                limit = due
            }

            if machines.runNext(upTo: limit, in: self) {
                wakeTouched()
            } else if let due = nextLogTime, due <= time {
                logPeriodicCalls()
                writeGossipLog()
            } else {
                return
            }
        }
    }

    /// Runs the events that are due now, such as the immediate consequences of the last input.
    package func settle() {
        wakeTouched()
        advance(to: now)
    }

    /// Advances the time until all client requests have a response or cannot make progress, but not beyond `end`.
    ///
    /// - Parameter includingDelays: true to wait for retries and timeouts as well, such as those without a leader.
    func settleRequests(upTo end: Instant, includingDelays: Bool = false) {
        while let next = nextStepOfRequests(upTo: end, includingDelays: includingDelays) {
            advance(to: next)
        }
    }

    /// Returns the time to which `settleRequests` would advance first; nil if it has nothing to do.
    func nextStepOfRequests(upTo end: Instant, includingDelays: Bool = false) -> Instant? {
        guard let next = machines.nextDeadline, next <= end else { return nil }
        if let arrival = requests.lastArrival, now < arrival, arrival <= end {
            return next
        }
        if requests.hasClientAwaitingRetry(where: canReachLeader) {
            return next
        }
        guard machines.messageCount > 0 || tcp.isRecovering || includingDelays || membership.hasBriefRequests else {
            return nil
        }
        return requests.canProgress(includingDelays: includingDelays) ? next : nil
    }

    /// Returns true if an agent can reach a leader, or a candidate whose votes are in transit. In that case a retry
    /// succeeds after a short delay, without waiting for a fault to end.
    private func canReachLeader(_ agent: Agent) -> Bool {
        serverAgents.contains { server in
            guard server.identity.datacenter == agent.identity.datacenter,
                isReachable(server, by: agent)
            else {
                return false
            }
            return server.isLeader || server.server?.raft.role == .candidate && machines.messageCount > 0
        }
    }
}
