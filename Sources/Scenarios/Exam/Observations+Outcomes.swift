// SPDX-License-Identifier: MIT

import FakeConsul

/// Measurements of the state after the faults. An attempt to recover doesn't count, only its result does.
extension Observations {
    /// How long the exam waits for an outcome once it has become possible.
    private static let outcomeTimeout = Duration.seconds(62)

    /// Returns the measurement of an outcome that has not occurred. It has a gap while the program still has time.
    private func missingOutcome(_ problem: String, possibleSince start: Instant) -> Measurement? {
        guard let faultWindow, termination == nil else { return nil }

        let message = "\(time(elapsed(from: faultWindow.upperBound, to: end))) after the fault, \(problem)"
        guard end - start < Self.outcomeTimeout else { return Measurement(value: .infinity, message: message) }
        return Measurement(gap: "\(message), but it may need longer: use a shorter TTL or interval in the exam")
    }

    /// Returns the time at which the resources met a condition again after the first fault, or the start of that fault
    /// if they always did. Nil if they don't meet it in the end.
    private func restoration(of isComplete: (Resources) -> Bool) -> Instant? {
        guard let start = faultWindow?.lowerBound, resources.last.map({ isComplete($0.found) }) == true else {
            return nil
        }

        let later = resources[(resources.lastIndex { $0.at <= start } ?? 0)...]
        return later.drop { isComplete($0.found) }.first { isComplete($0.found) }?.at ?? start
    }

    // MARK: Locks

    /// The time from when a lock is available until the program holds it again.
    var reacquisitionDelay: Measurement? {
        guard let faultWindow, let (key, back) = lockOutcome else { return nil }

        // A program may notice the loss only at its next renewal. An abandoned session lasts for up to twice its TTL.
        let lock = lockLoss?.lock ?? resourcesBeforeFaults.locks.first ?? resources.last?.found.locks.first
        let ttl = lock?.ttl ?? .zero
        let lost = lockEnd ?? lockLoss?.at
        let possibleAt = max(
            lockIsFreeAt ?? faultWindow.upperBound,
            lost.map { $0 + max(ttl, lock?.lockDelay ?? .zero) } ?? faultWindow.upperBound + ttl * 2
        )
        guard let back else { return missingOutcome(lockProblem(key), possibleSince: possibleAt) }
        guard let lost, back > lost else { return Measurement() }

        return Measurement(
            value: max(0, elapsed(from: possibleAt, to: back)),
            message: "reacquires its lock after \(time(elapsed(from: lost, to: back)))"
        )
    }

    /// A key that the program should lock after the faults, and the time at which it had its locks back, if it did.
    var lockOutcome: (key: String, back: Instant?)? {
        guard let faultWindow else { return nil }

        let acquisitions = zip(resources, resources.dropFirst()).flatMap { before, after in
            after.found.locks.filter { !before.found.locks.contains($0) }.map { (at: after.at, key: $0.key) }
        }
        let held = resourcesBeforeFaults.locks
        let earlier = acquisitions.filter { $0.at <= faultWindow.lowerBound }
        let next = acquisitions.first { $0.at > faultWindow.upperBound }?.at

        if baselineRequests.isEmpty, !hasForeignLocks {
            return requests.first { $0.isAcquire }?.key.map { ($0, acquisitions.first?.at) }
        }

        // A program that takes a lock for each job only has to take one again.
        if let last = earlier.last, earlier.count > max(1, held.count), last.at > start + Self.startupTime,
            next != nil || held.isEmpty
        {
            return (last.key, next)
        }

        guard !held.isEmpty, !hasFinishedWithLock else { return nil }

        let current = resources.last?.found.locks.filter(isInUse) ?? []
        let missing = held.first { lock in !current.contains { $0.key == lock.key } } ?? held[0]
        let isBack = current.count >= held.count && !deniesLeadership
        return (missing.key, isBack ? restoration { $0.locks.count >= held.count } : nil)
    }

    /// True if the program released its lock before any of its requests had failed.
    private var hasFinishedWithLock: Bool {
        guard let lockEnd, lockLoss == nil, !wasAgentDown, !deniesLeadership else { return false }
        return !requests.contains { $0.at < lockEnd && $0.hasFailed }
    }

    /// True if the program reported that it is the leader, and no longer does.
    private var deniesLeadership: Bool {
        lockClaims.last?.isClaimed == false && lockClaims.contains { $0.isClaimed }
    }

    /// Returns false if the program has abandoned the session that holds a lock: since the faults, it has not renewed
    /// it as it did before, or it only contends with another one.
    private func isInUse(_ lock: ClusterInspector.HeldLock) -> Bool {
        guard let faultWindow else { return true }

        let renew = "/v1/session/renew/"
        let later = requests.filter { $0.at >= faultWindow.upperBound && $0.status == 200 }
        if lock.ttl > .zero, baselineRequests.contains(where: { $0.path.hasPrefix(renew) }) {
            return later.contains { $0.path == renew + lock.session }
        }

        let contends = { (request: JournalEntry) in request.isAcquire && request.key == lock.key }
        let known = Set(baselineRequests.filter(contends).map(\.query))
        let attempts = later.filter(contends)
        return attempts.allSatisfy { known.contains($0.query) } || attempts.contains { $0.query.contains(lock.session) }
    }

    private func lockProblem(_ key: String) -> String {
        if let lock = resources.last?.found.locks.first(where: { $0.key == key }) {
            return isInUse(lock)
                ? "it holds \(key), but reports that it is not the leader"
                : "\(key) is held by a session that the program no longer uses"
        }

        let since = lockIsFreeAt ?? faultWindow?.upperBound ?? start
        guard let attempt = requests.last(where: { $0.at > since && $0.isAcquire && $0.key == key })
        else {
            return "it does not try to reacquire \(key)"
        }
        return "it has not reacquired \(key)"
            + (attempt.isError ? " (its last attempt got \(attempt.status ?? 0): \(attempt.explanation))" : "")
    }

    /// The end of the faults, or the later return of the program's lock, on which its other work may depend.
    private var readyAt: Instant? {
        faultWindow.map { max($0.upperBound, lockOutcome?.back ?? $0.upperBound) }
    }

    // MARK: Checks

    /// The time from the end of the faults until the program's checks pass again.
    var checkRecoveryDelay: Measurement? {
        guard let faultWindow, let readyAt else { return nil }

        // Another rule reports a service that is still missing.
        let before = resourcesBeforeFaults
        let registeredAt = restoration { Set(before.services).isSubset(of: $0.services) }
        guard registeredAt != nil || reregistrationDelay == nil else { return nil }

        // A service can get other IDs when it is registered again.
        let passing = before.checks.filter { !$0.isCritical }
        func lacking(in found: Resources) -> ClusterInspector.LocalCheck? {
            let now = found.checks.filter { !$0.isCritical }
            return passing.first { check in
                !now.contains { $0.id == check.id }
                    && now.count { $0.service == check.service } < passing.count { $0.service == check.service }
            }
        }

        let possibleAt = max(readyAt, registeredAt ?? readyAt) + (passing.map(\.interval).max() ?? .zero)
        if let found = resources.last?.found, let check = lacking(in: found) {
            let status = found.checks.contains { $0.id == check.id } ? "critical" : "not registered"
            return missingOutcome("its check \(check.id) is \(status)", possibleSince: possibleAt)
        }

        let isRejected = { (request: JournalEntry) in request.isHeartbeat && request.status == 404 }
        if let last = requests.last(where: { $0.isHeartbeat && $0.status != nil }), isRejected(last),
            !baselineRequests.contains(where: isRejected)
        {
            return missingOutcome("its last heartbeat got 404 (\(last.path))", possibleSince: possibleAt)
        }

        guard !passing.isEmpty, let back = restoration(of: { lacking(in: $0) == nil }) else { return nil }

        let seconds = elapsed(from: faultWindow.upperBound, to: back)
        return Measurement(
            value: max(0, elapsed(from: possibleAt, to: back)),
            message: seconds > 0 ? "its checks pass after \(time(seconds))" : ""
        )
    }

    // MARK: Values

    /// The time until the program's state shows the values that the exam has written.
    var newValueDelay: Measurement? {
        guard let change = valueChange, let readyAt else { return nil }

        if let error = change.error {
            return Measurement(gap: error)
        }

        let possibleAt = max(readyAt, change.at)
        if let edit = change.unseen.first {
            let problem = "its state does not show that the exam has changed \(edit)"
            return missingOutcome(problem, possibleSince: possibleAt)
        }

        let seconds = max(0, elapsed(from: possibleAt, to: change.shownAt ?? end))
        return Measurement(value: seconds, message: "shows a new value after \(time(seconds))")
    }
}
