// SPDX-License-Identifier: MIT

import FakeConsul

/// Measurements of a program's locks.
extension Observations {
    /// The time at which the program lost or released a lock that it held before the faults.
    var lockEnd: Instant? {
        guard let faultWindow else { return nil }
        let held = Set(resourcesBeforeFaults.locks)
        return resources.first { $0.at > faultWindow.lowerBound && !held.isSubset(of: $0.found.locks) }?.at
    }

    /// The earliest time after the faults at which the program could acquire that lock again.
    var lockIsFreeAt: Instant? {
        guard let faultWindow, let lockEnd else { return nil }
        let delay = resourcesBeforeFaults.locks.map(\.lockDelay).max() ?? .zero
        return max(faultWindow.upperBound, rivalPeriod?.upperBound ?? lockEnd + delay)
    }

    /// Returns true if the program can't rely on its lock at this time, and is therefore right to stop working: it has
    /// lost the lock, or Consul can't confirm it for as long as the shortest session TTL.
    func mustGiveUpLock(at time: Instant) -> Bool {
        // Locks are sampled four times a second, so the program may notice the loss first.
        if let lost = lockLoss?.at, lost <= time + .seconds(1) {
            return true
        }

        let paths = Set(resourcesBeforeFaults.locks.map { Client.path(of: $0.key) })
        guard let faultWindow, !paths.isEmpty, faultWindow.upperBound - faultWindow.lowerBound >= .seconds(10) else {
            return false
        }

        // Requests that a frozen agent has held complete just as the fault ends.
        let during = faultWindow.lowerBound...(faultWindow.upperBound - .seconds(1))
        let ended = requests.filter { $0.method != "DNS" && $0.endedAt.map(during.contains) ?? false }
        return ended.allSatisfy(\.hasFailed)
            || ended.contains { $0.hasFailed && ($0.path.hasPrefix("/v1/session/") || paths.contains($0.path)) }
    }

    /// The first lock that the program lost without releasing it, and the time of the loss.
    var lockLoss: (lock: ClusterInspector.HeldLock, at: Instant)? {
        var releasesLocks = false
        for (before, after) in zip(resources, resources.dropFirst()) {
            guard let lock = before.found.locks.first(where: { !after.found.locks.contains($0) }) else {
                continue
            }

            let path = Client.path(of: lock.key)
            // The journal doesn't show what a transaction does. It is a plausible release only if that is routine.
            releasesLocks = releasesLocks || after.at < faultWindow?.lowerBound ?? end
            let isReleased = requests.contains { request in
                let releases =
                    request.path == path && (request.query.contains("release=") || request.method == "DELETE")
                    || request.path.hasPrefix("/v1/session/destroy/") || releasesLocks && request.path == "/v1/txn"
                return releases && request.at < after.at && request.at > after.at - .seconds(1)
            }

            if !isReleased {
                return (lock, after.at)
            }
        }

        return nil
    }

    /// The time for which the program keeps working without its lock, after the lock-delay of its session.
    var lostLock: Measurement? {
        guard let (lock, lost) = lockLoss else {
            let usesLocks =
                resources.contains { !$0.found.locks.isEmpty } || requests.contains { $0.isAcquire }
            guard usesLocks, faults.contains(where: { $0.action.isFailure(.sessionGone) }) else { return nil }
            return Measurement(
                gap: "the program held no lock when its session was invalidated: make it hold one longer"
            )
        }

        if faultWindow == nil, requests.contains(where: { $0.path.hasPrefix("/v1/session/renew") && $0.status == 404 })
        {
            return Measurement(value: .infinity, message: "loses its lock without a fault, as it renews too late")
        }

        // Locks are sampled four times a second, so the program may have regained the lock shortly before the sample.
        let back = returnOfLock(lostAt: lost)
        let period = lost...max(lost, back.map { $0 - .seconds(1) } ?? end)
        guard
            let work = claimedWork(in: period) ?? workInState(in: period) ?? writes(in: period, lock: lock.key)
                ?? workInCalls(in: period)
        else {
            return Measurement(gap: "can't see whether the program stops working without its lock: \(Self.showRole)")
        }

        let duration = time(elapsed(from: lost, to: work.end))
        let overlap = elapsed(from: lost + lock.lockDelay, to: work.end)
        let hasRival = rivalPeriod.map { work.end > $0.lowerBound } ?? false
        let violation =
            "\(work.behavior) without its lock for \(duration), with a lock-delay of \(GoDuration.format(lock.lockDelay))"
            + (hasRival ? ", even after a rival has taken it" : "")
            + (work.isGuess ? " (if that needs no lock, \(Self.showRole))" : "")

        // A program that has replaced its session knows about the loss. If it goes on, it would do so for any time.
        let hasNewSession = requests.contains {
            $0.path == "/v1/session/create" && $0.status == 200 && $0.at >= lost && $0.at < work.end - .seconds(5)
        }
        if back != nil, !work.hasStopped, hasNewSession, work.end - lost > .seconds(10) {
            return Measurement(value: .infinity, message: violation)
        }

        if overlap > 0 {
            return Measurement(value: overlap, message: violation)
        }
        if back != nil, rivalPeriod == nil, faults.contains(where: { $0.action.isFailure(.sessionGone) }) {
            return Measurement(gap: "no rival could acquire \(lock.key): let the test case's other faults end earlier")
        }
        return Measurement(message: "works without its lock for \(duration)")
    }

    private static let showRole = "print leader=true or leader=false with -state"

    /// A sign of the work that a program does without its lock.
    private struct Work {
        /// The last time at which the program is known to have worked.
        let end: Instant
        var hasStopped = true
        var behavior = "keeps working"
        /// True if the work may not need the lock.
        var isGuess = false
    }

    /// Returns the time at which the program had one of the lost locks again. A semaphore's key has a new ID by then.
    private func returnOfLock(lostAt lost: Instant) -> Instant? {
        let kept = Set(resources.first { $0.at >= lost }?.found.locks ?? [])
        let before = Set(resources.last { $0.at < lost }?.found.locks ?? [])
        let shapes = Set(before.subtracting(kept).map { PathShape.of(Client.path(of: $0.key)) })
        return resources.first { at, found in
            at >= lost
                && found.locks.contains {
                    !(kept.contains($0) && before.contains($0))
                        && shapes.contains(PathShape.of(Client.path(of: $0.key)))
                }
        }?.at
    }

    /// Returns nil if the program had never claimed the lock before the period.
    private func claimedWork(in period: ClosedRange<Instant>) -> Work? {
        guard lockClaims.contains(where: { $0.isClaimed && $0.at <= period.lowerBound }) else { return nil }

        let end = lockClaims.last { $0.isClaimed && period.contains($0.at) }?.at ?? period.lowerBound
        return Work(
            end: end,
            hasStopped: lockClaims.contains { !$0.isClaimed && $0.at > end },
            behavior: "reports that it is the leader"
        )
    }

    /// Returns nil unless the program's state was different until it had the lock again.
    private func workInState(in period: ClosedRange<Instant>) -> Work? {
        guard let known = steadyState, states.last?.text == known,
            let index = states.lastIndex(where: { $0.at <= period.upperBound && $0.text == known }),
            index + 1 < states.count, states[index + 1].at <= period.upperBound
        else {
            return nil
        }

        // The previous sample was a second earlier.
        return Work(end: max(states[index + 1].at - .seconds(1), period.lowerBound))
    }

    /// Returns nil if the program writes so rarely that a pause means nothing.
    private func writes(in period: ClosedRange<Instant>, lock: String) -> Work? {
        let path = Client.path(of: lock)
        let writes = requests.filter { $0.isWork && $0.path != path }
        let before = writes.filter { $0.at < period.lowerBound }
        let shapes = Set(before.map(\.shape))
        guard let last = writes.last(where: { period.contains($0.at) && shapes.contains($0.shape) }) else {
            return isRegular(before, until: period.lowerBound) ? Work(end: period.lowerBound) : nil
        }

        return Work(
            end: last.at,
            hasStopped: period.upperBound - last.at >= .seconds(2),
            behavior: "keeps writing \(last.key ?? last.path)",
            isGuess: true
        )
    }

    /// Returns true if there were requests in both halves of the last 20 seconds without a fault.
    private func isRegular(_ requests: [JournalEntry], until limit: Instant) -> Bool {
        let end = min(limit, faultWindow?.lowerBound ?? limit)
        return [end - .seconds(10), end].allSatisfy { end in
            requests.contains { $0.at <= end && $0.at >= end - .seconds(10) }
        }
    }

    /// Returns nil if the program's calls continue. They don't have to depend on the lock, so that proves nothing.
    private func workInCalls(in period: ClosedRange<Instant>) -> Work? {
        let lastCall = calls.last { period.contains($0.at) }?.at ?? period.lowerBound
        return isRegular(calls, until: period.lowerBound) && period.upperBound - lastCall > .seconds(10)
            ? Work(end: lastCall) : nil
    }
}

extension JournalEntry {
    /// True for KV writes other than acquiring or releasing a lock.
    fileprivate var isWork: Bool {
        !isRead && path.hasPrefix("/v1/kv/") && !isAcquire && !query.contains("release=")
    }
}
