// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Compares each replica's claim to lead with its locks, and with the claims of the others.
final class ClaimObserver {
    private struct Record {
        var isClaiming = false
        var hasClaimed = false
        /// The keys that it has last held.
        var keys: Set<String> = []
        /// The end of the lock-delay after it has last held its locks.
        var protectedUntil: Instant?
        /// The time since which it has claimed to lead while another client could.
        var unprotectedSince: Instant?
        /// The time since which it has held its locks, and nothing has kept it from leading.
        var idleSince: Instant?
    }

    private unowned let run: ExamRun
    /// Nil with `-claim`, or if the state shows none.
    private let learned: Claim?
    private var records: [String: Record] = [:]
    /// True once several replicas have rightly made the learned claim, as if each locks a key of its own.
    private var isShared = false
    private var hasReported = false
    private var leaderlessSince: Instant?

    /// Locks and states are sampled, and a program needs a moment to react.
    private static let tolerance = Duration.seconds(2)
    /// Unlike outdated data, a holder that doesn't lead also blocks all other replicas.
    private static let idleTimeForWarning = Duration.seconds(60)
    /// A restarted program gets this time to replace a state file that it has left behind.
    private static let startupTime = Duration.seconds(6)

    private var replicas: ReplicaSet { run.replicas }
    private var now: Instant { replicas.now }

    init(of claim: Claim?, in run: ExamRun) {
        learned = claim
        self.run = run
    }

    var isPending: Bool {
        !hasReported && records.values.contains { $0.unprotectedSince != nil || $0.idleSince != nil }
    }
    var isSettled: Bool { !hasReported && !isPending }
    var hasSeenClaim: Bool { records.values.contains(where: \.hasClaimed) }

    func isClaimed(by replica: Replica) -> Bool {
        records[replica.name]?.isClaiming == true
    }

    private func keys(of replica: Replica) -> Set<String> {
        let locks = run.usage.lockCount > 0 ? run.usage.permanentLocks(of: replica) : replica.locks
        guard let learned, !learned.unrelatedKeys.isEmpty else { return Set(locks.map(\.key)) }

        let held = Set(locks.filter(\.isContended).map(\.key))
        // A replica that has not held the learned key may have one of its own instead.
        let hasHeld = records[replica.name]?.keys.isDisjoint(with: learned.keys) == false
        return hasHeld ? held.intersection(learned.keys) : held.subtracting(learned.unrelatedKeys)
    }

    private var neededKeyCount: Int { learned?.unrelatedKeys.isEmpty == false ? 1 : max(1, run.usage.lockCount) }

    private func isHolder(_ replica: Replica) -> Bool {
        keys(of: replica).count >= neededKeyCount
    }

    private func isExpired(_ record: Record) -> Bool {
        run.usage.has(\.isAcquire) && replicas.sampledAt > (record.protectedUntil ?? .simulationStart)
    }

    func tick() {
        for replica in replicas.all {
            let keys = keys(of: replica)
            if keys.count >= neededKeyCount {
                records[replica.name, default: Record()].keys = keys
                records[replica.name, default: Record()].protectedUntil =
                    now + (replica.locks.map(\.lockDelay).max() ?? .zero)
            } else if isClaimed(by: replica), !hasReported, run.usage.has(\.isAcquire) || isPending {
                replicas.recordEvent()
            }
        }
    }

    /// - Parameter states: those of all replicas; nil where there is none.
    func compare(_ states: [ProgramState?]) {
        for (replica, state) in zip(replicas.all, states) {
            var record = records[replica.name] ?? Record()
            let claim = claim(of: replica, in: state)
            if claim == nil, !isHolder(replica) {
                reportDoubt(about: state, of: replica, record)
            }

            record.isClaiming = claim == true
            record.hasClaimed = record.hasClaimed || record.isClaiming
            checkIdleness(of: replica, hasSteppedDown: claim == false && record.hasClaimed, &record)
            records[replica.name] = record
        }

        if learned != nil, replicas.all.count(where: { isHolder($0) && isClaimed(by: $0) }) > 1 {
            isShared = true
        }
        for replica in replicas.all {
            checkClaim(of: replica)
        }
        measureTimeWithoutALeader()
    }

    /// The time counts from the end of an outage, in which a program rightly steps down.
    private func measureTimeWithoutALeader() {
        guard records.values.contains(where: \.isClaiming) else {
            let hasRival = replicas.rivals.contains(where: \.isActive)
            leaderlessSince = hasSeenClaim && !hasRival ? leaderlessSince ?? now : nil
            return
        }
        guard let since = leaderlessSince.take(), run.usage.lockCount > 0,
            !replicas.log.rules.scheduleFaults.hitProcesses, learned?.isName != true
        else { return }

        let time = now - max(since, replicas.log.rules.healthySince)
        run.measure(.doesNotReacquireItsLock, time, "has no leader for \(time.roughText) while Consul is healthy")
        // Patroni demotes its primary.
        if run.failsOneRequest {
            let behavior = "has no leader for \((now - since).roughText) because of a single failed request"
            run.report(.failsWithConsul, .warning, "the program " + behavior)
        }
    }

    private func reportDoubt(about state: ProgramState?, of replica: Replica, _ record: Record) {
        guard record.isClaiming && state == nil || record.hasClaimed && isExpired(record), hasStarted(replica) else {
            return
        }

        if let state, let claim = learned?.signature {
            // No experiment shows whether the remaining part is an outdated detail, or the actual claim.
            let excerpt = state.excerpt(around: Array(claim.counts.keys))
            run.doubt =
                "without its lock, \(replica.name) shows a part of its claim (\(excerpt)): name the text that means leading with -claim"
        } else if replica.process?.isTerminating == false {
            let advice = "let it respond even while Consul doesn't"
            run.report(
                .keepsLostLock,
                .notChecked,
                "reading the state of the leader \(replica.name) has failed: " + advice
            )
        }
    }

    private func hasStarted(_ replica: Replica) -> Bool {
        guard replica.runningSince != nil else { return false }
        return replica.process?.incarnation == 1 || replica.firstSuccess.map { now - $0 > Self.startupTime } == true
    }

    /// Returns nil if the state is unclear.
    private func claim(of replica: Replica, in state: ProgramState?) -> Bool? {
        guard let state, hasStarted(replica) else { return nil }

        if let text = replicas.exam.claim {
            return replica.state?.contains(text)
        }
        guard let claim = learned?.signature, learned?.isName == false || replica === replicas.all[0] else {
            return nil
        }
        guard !claim.isUnchanged(in: state) else { return true }
        return claim.isLost(in: state, knownPlaces: run.model.places) ? false : nil
    }

    private func checkClaim(of replica: Replica) {
        guard let record = records[replica.name] else { return }

        let other = replicas.all.first {
            $0 !== replica && isClaimed(by: $0) && (!isShared || !record.keys.isDisjoint(with: $0.locks.map(\.key)))
        }
        // Without a lock that changes hands, as in a semaphore, another claim is no conflict until the lock-delay ends.
        // The same holds if the servers have lost the lock-delay with their data, as consul-config has shown.
        let changesHands = learned != nil && !run.has(.startsEmpty)
        let hasSuccessor = other != nil && (changesHands || !run.usage.has(\.isAcquire))
        guard record.isClaiming, !isHolder(replica), isExpired(record) && !isShared || hasSuccessor else {
            records[replica.name]?.unprotectedSince = nil
            return
        }

        let since = record.unprotectedSince ?? replicas.sampledAt
        records[replica.name]?.unprotectedSince = since
        guard replicas.sampledAt - since > Self.tolerance else { return }

        let hint = replica.process?.incarnation == 1 ? "" : " (if the state is a file, reset that at the start)"
        if let other {
            report(.twoLeaders, "the states of \(replica.name) and \(other.name) each say that it leads" + hint)
        } else if replicas.all.count == 1 || replicas.sampledAt - since > run.usage.round + Self.startupTime {
            report(
                .keepsLostLock,
                "the state of \(replica.name) says that it leads, although it has no lock, and the lock-delay is over"
                    + hint
            )
        }
    }

    private func checkIdleness(of replica: Replica, hasSteppedDown: Bool, _ record: inout Record) {
        if let since = record.idleSince, record.isClaiming {
            let behavior = "holds its lock for \((now - since).roughText) before it leads again, so no replica leads"
            run.measure(.doesNotReacquireItsLock, now - since, behavior)
            if now - since > Self.idleTimeForWarning {
                run.report(.doesNotReacquireItsLock, .warning, "the program " + behavior)
            }
        }

        let rules = replicas.log.rules
        // In a fair election, each candidate locks a key of its own, and only the oldest leads.
        let isStandby = !isShared && replicas.all.contains { $0 !== replica && isHolder($0) && isClaimed(by: $0) }
        guard hasSteppedDown, !isStandby, run.usage.hasAllLocks(replica), run.usage.lockCount > 0, !rules.isInOutage,
            rules.unmet.isEmpty
        else {
            record.idleSince = nil
            return
        }

        let since = [record.idleSince ?? now, replica.lastFailure].compactMap { $0 }.max() ?? now
        record.idleSince = since
        if now - since > rules.retryTime + run.model.settlingTime {
            report(
                .doesNotReacquireItsLock,
                "\(replica.name) holds \(replica.locks[0].key), but has stepped down, so no replica has led for \((now - since).roughText)"
            )
        }
    }

    private func report(_ rule: ClientRule, _ message: String) {
        hasReported = true
        run.require(.claim(learned), for: rule)
        run.report(rule, .violation, message)
    }
}
