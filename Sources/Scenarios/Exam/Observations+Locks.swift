// SPDX-License-Identifier: MIT

import FakeConsul

/// Measurements of a program's locks.
extension Observations {
    /// Consul's default lock-delay.
    static let lockDelay = Duration.seconds(15)

    /// The time at which the program lost or released a lock that it held before the faults.
    var lockEnd: Instant? {
        guard let faultWindow else { return nil }
        let held = Set(resourcesBeforeFaults.locks)
        return resources.first { $0.at > faultWindow.lowerBound && !held.isSubset(of: $0.found.locks) }?.at
    }

    /// Returns true if the program can't rely on its lock at this time, and is therefore right to stop working: it has
    /// lost the lock, or Consul can't confirm it for as long as the shortest session TTL.
    func mustGiveUpLock(at time: Instant) -> Bool {
        // Locks are sampled four times a second, so the program may notice the loss first.
        if let lost = lockLoss?.at, lost <= time + .seconds(1) {
            return true
        }

        let paths = Set(resourcesBeforeFaults.locks.map(Client.path))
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
    var lockLoss: (key: String, at: Instant)? {
        var releasesLocks = false
        for (before, after) in zip(resources, resources.dropFirst()) {
            guard let key = before.found.locks.first(where: { !after.found.locks.contains($0) }) else {
                continue
            }

            let path = Client.path(of: key)
            // The journal doesn't show what a transaction does. It is a plausible release only if that is routine.
            releasesLocks = releasesLocks || after.at < faultWindow?.lowerBound ?? end
            let isReleased = requests.contains { request in
                let releases =
                    request.path == path && (request.query.contains("release=") || request.method == "DELETE")
                    || request.path.hasPrefix("/v1/session/destroy/") || releasesLocks && request.path == "/v1/txn"
                return releases && request.at < after.at && request.at > after.at - .seconds(1)
            }

            if !isReleased {
                return (key, after.at)
            }
        }

        return nil
    }

    /// The time for which the program keeps working after it has lost its lock.
    var lostLock: Measurement? {
        guard let (key, lost) = lockLoss else {
            let usesLocks =
                resources.contains { !$0.found.locks.isEmpty } || requests.contains { $0.query.contains("acquire=") }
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
        let back = resources.first { $0.at > lost && $0.found.locks.contains(key) }?.at
        let period = lost...max(lost, back.map { $0 - .seconds(1) } ?? end)
        let watched = elapsed(from: lost, to: period.upperBound)
        let own = requests.filter { period.contains($0.at) }
        let claimEnd = endOfClaim(in: period)
        let workEnd = endOfWork(in: period, lock: key)
        let stop = [claimEnd, workEnd].compactMap { $0 }.max() ?? otherSignOfStopping(in: period)
        let seconds = stop.map { elapsed(from: lost, to: $0) } ?? 0

        let behavior = stop == claimEnd ? "reports that it is the leader" : "keeps working"
        let overlaps = rivalPeriod.map { (stop ?? lost) > $0.lowerBound } ?? false
        let violation =
            "\(behavior) without its lock for \(time(seconds))" + (overlaps ? ", even after a rival has taken it" : "")

        if back == nil, !own.contains(where: { $0.path == "/v1/session/create" || $0.query.contains("acquire=") }) {
            // The next session renewal may still come.
            guard watched > 20 else {
                return Measurement(gap: "the test case ended too soon after the lock was lost: increase its duration")
            }

            let message = seconds > 15 ? violation : "does not notice the loss of its lock for \(time(watched))"
            return Measurement(value: .infinity, message: message)
        }

        // A program that has replaced its session knows about the loss. If it goes on, it would do so for any time.
        if let stop, seconds > 10, period.upperBound - stop < .seconds(2),
            own.contains(where: { $0.path == "/v1/session/create" && $0.status == 200 && $0.at < stop - .seconds(5) })
        {
            return Measurement(value: .infinity, message: violation)
        }

        if back != nil, rivalPeriod == nil, seconds <= 15, faults.contains(where: { $0.action.isFailure(.sessionGone) })
        {
            return Measurement(gap: "the program reacquired its lock before the rival: use the default lock-delay")
        }

        guard stop != nil else {
            return Measurement(
                gap: "can't see whether the program stops working without its lock: "
                    + "print leader=true or leader=false with -state"
            )
        }

        let regained =
            back.map { "reacquires it after \(time(elapsed(from: lost, to: $0)))" } ?? "tries to reacquire it"
        let message = seconds > 15 ? violation : "works without its lock for \(time(seconds)), and \(regained)"
        return Measurement(value: seconds, message: message)
    }

    /// Returns the last time in a period at which the program claimed the lock; nil if it had never claimed it before.
    private func endOfClaim(in period: ClosedRange<Instant>) -> Instant? {
        guard lockClaims.contains(where: { $0.isClaimed && $0.at <= period.lowerBound }),
            let last = lockClaims.last(where: { $0.at <= period.upperBound })
        else {
            return nil
        }

        return last.isClaimed ? period.upperBound : max(last.at, period.lowerBound)
    }

    /// Returns the time of the program's last write in a period, or its start if there was none. Nil if the program
    /// writes so rarely that a pause means nothing.
    private func endOfWork(in period: ClosedRange<Instant>, lock: String) -> Instant? {
        let path = Client.path(of: lock)
        let writes = requests.filter { $0.isWork && $0.path != path }
        let before = writes.filter { $0.at < period.lowerBound }
        let shapes = Set(before.map(\.shape))
        return writes.last { period.contains($0.at) && shapes.contains($0.shape) }?.at
            ?? (isRegular(before, until: period.lowerBound) ? period.lowerBound : nil)
    }

    /// Returns true if there were requests in both halves of the last 20 seconds without a fault.
    private func isRegular(_ requests: [JournalEntry], until limit: Instant) -> Bool {
        let end = min(limit, faultWindow?.lowerBound ?? limit)
        return [end - .seconds(10), end].allSatisfy { end in
            requests.contains { $0.at <= end && $0.at >= end - .seconds(10) }
        }
    }

    /// Returns the time at which the program's state changed until it had the lock again, or at which its calls ended.
    ///
    /// Neither has to depend on the lock, so it proves nothing if they continue.
    private func otherSignOfStopping(in period: ClosedRange<Instant>) -> Instant? {
        if let known = steadyState, states.last?.text == known,
            let index = states.lastIndex(where: { $0.at <= period.upperBound && $0.text == known }),
            index + 1 < states.count, states[index + 1].at <= period.upperBound
        {
            return max(states[index + 1].at, period.lowerBound)
        }

        let lastCall = calls.last { period.contains($0.at) }?.at ?? period.lowerBound
        return isRegular(calls, until: period.lowerBound) && period.upperBound - lastCall > .seconds(10)
            ? lastCall : nil
    }
}

extension JournalEntry {
    /// True for KV writes other than acquiring or releasing a lock.
    fileprivate var isWork: Bool {
        !isRead && path.hasPrefix("/v1/kv/") && !query.contains("acquire=") && !query.contains("release=")
    }
}
