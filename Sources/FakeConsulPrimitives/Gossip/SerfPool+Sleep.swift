// SPDX-License-Identifier: MIT

/// A pool is settled if no news is waiting, every probe will succeed, no reconnect can succeed, and no exchange of
/// state would teach a member anything. That can hold with dead members, and with a clean partition.
extension SerfPool {
    /// How often a pool that is awake checks whether it has settled.
    private static let settleCheckInterval = Duration.seconds(1)
    /// The number of others with which each member's state is compared. In a larger pool, the comparisons form chains
    /// through the members with the lowest numbers.
    private static let maxComparisons = 4

    func wake(at now: Instant) {
        guard isSettled else { return }

        isSettled = false
        loggedReconnects = EventQueue()
        for process in gossiping {
            setAsleep(false, process, at: now)
        }
    }

    func settleIfPossible(at now: Instant) {
        nextSettleCheck = now + Self.settleCheckInterval
        guard maySleep, !isSettled, now >= lastNewsArrival else { return }

        let members = gossiping
        for process in members {
            process.node.now = now
        }
        guard members.allSatisfy({ $0.node.isIdle(since: lastChange) }), members.allSatisfy(hasStableContacts),
            haveSameKnowledge(members)
        else {
            return
        }

        isSettled = true
        network = EventQueue()
        for process in members {
            setAsleep(true, process, at: now)
            if process.node.isObserved, !process.node.reconnectTargets.isEmpty {
                let next = process.node.nextReconnect.repeated(every: GossipTimings.reconnectInterval, until: now)
                loggedReconnects.schedule(at: next, process.node.number)
            }
        }
    }

    func setAsleep(_ isAsleep: Bool, _ process: Process, at now: Instant) {
        guard process.isAsleep != isAsleep else { return }

        process.isAsleep = isAsleep
        process.updateAwakeTime(at: now)
        run(process, at: now) { isAsleep ? $0.sleep() : $0.wake() }
    }

    /// Returns true if a member reaches all that it sees as alive, and none that it sees as failed.
    private func hasStableContacts(_ process: Process) -> Bool {
        let node = process.node
        let probesSucceed = node.probeTargets.allSatisfy { target in
            listener(at: target)?.condition == .running
                && links.isReliable(node.number, target.member, within: node.timings.probeInterval)
        }
        return probesSucceed
            && !node.reconnectTargets.contains { target in
                listener(at: target)?.condition == .running && links.connects(node.number, target.member)
            }
    }

    private func haveSameKnowledge(_ members: [Process]) -> Bool {
        guard members.count > 1 else { return true }

        let states = Dictionary(uniqueKeysWithValues: members.map { ($0.node.number, $0.node.state) })
        return members.allSatisfy { process in
            let peers = process.node.probeTargets.map { $0.member }.sorted().prefix(Self.maxComparisons)
            return peers.allSatisfy { peer in
                guard let own = states[process.node.number], let theirs = states[peer] else { return true }
                return !process.node.wouldLearn(from: theirs) && processes[peer]?.node.wouldLearn(from: own) != true
            }
        }
    }

    // MARK: The log of a settled pool

    package var nextLogTime: Instant? { loggedReconnects.next }

    package func takeLogLines(upTo limit: Instant) -> [GossipLogLine] {
        var lines: [GossipLogLine] = []
        while let (time, member) = loggedReconnects.popNext(upTo: limit) {
            guard let process = processes[member], !process.node.reconnectTargets.isEmpty else { continue }

            if let target = process.node.drawReconnectTarget(using: &logRandom) {
                lines.append(GossipLogLine(message: .reconnecting, author: member, peer: target.member, time: time))
            }
            loggedReconnects.schedule(at: time + GossipTimings.reconnectInterval, member)
        }
        return lines
    }
}
