// SPDX-License-Identifier: MIT

import FakeConsul

/// Measurements of a program's locks, services and state.
extension Observations {
    var exit: Measurement? {
        guard let termination else { return nil }
        let seconds = elapsed(from: faultWindow?.lowerBound ?? start, to: termination.at)
        let how =
            termination.status == 0
            ? "exited" : termination.status < 0 ? "killed by a signal" : "exited with status \(termination.status)"
        return Measurement(value: 1, message: "\(how) after \(time(seconds))")
    }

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
    private var lockLoss: (key: String, at: Instant)? {
        for (before, after) in zip(resources, resources.dropFirst()) {
            guard let key = before.found.locks.first(where: { !after.found.locks.contains($0) }) else {
                continue
            }

            let path = Client.path(of: key)
            let isReleased = requests.contains { request in
                let releases =
                    request.path == path && (request.query.contains("release=") || request.method == "DELETE")
                    || request.path.hasPrefix("/v1/session/destroy/") || request.path == "/v1/txn"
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
        guard let (key, lost) = lockLoss else { return nil }

        let path = Client.path(of: key)
        let back = resources.first { $0.at > lost && $0.found.locks.contains(key) }?.at

        // Locks are sampled four times a second, so the program may have regained the lock shortly before the sample.
        let end = back.map { $0 - .seconds(1) } ?? self.end
        let own = requests.filter { $0.at > lost && $0.at < end }
        let hasNoticed =
            back != nil || own.contains { $0.path == "/v1/session/create" || $0.query.contains("acquire=") }
        let before = requests.prefix { $0.at < lost }
        let work = Set(before.filter { $0.isWork && $0.path != path }.map { PathShape.of($0.path) })
        let last = own.last { $0.isWork && work.contains(PathShape.of($0.path)) }?.at
        let seconds = last.map { elapsed(from: lost, to: $0) } ?? 0
        let regained = back.map { "reacquires its lock after \(time(elapsed(from: lost, to: $0)))" }

        if !hasNoticed {
            let watched = elapsed(from: lost, to: end)
            // Too short to decide: the next session renewal may still come.
            guard watched > 20 else { return nil }
            let message = seconds > 15 ? "keeps working without its lock" : "does not notice the loss of its lock"
            return Measurement(value: .infinity, message: "\(message) for \(time(watched))")
        }

        if seconds > 15 {
            return Measurement(value: seconds, message: "keeps working without its lock for \(time(seconds))")
        }

        return Measurement(value: seconds, message: regained ?? "tries to reacquire its lock")
    }

    /// The time until the program re-registers a service that its agent has lost.
    var reregistrationDelay: Measurement? {
        guard let faultWindow else { return nil }

        let own = Set(resourcesBeforeFaults.services)
        let later = resources.filter { $0.at > faultWindow.lowerBound }
        guard !own.isEmpty,
            let lost = later.first(where: { !own.isSubset(of: $0.found.services) })?.at
        else {
            return nil
        }

        let hasLeft = requests.contains {
            $0.path.hasPrefix("/v1/agent/service/deregister") && $0.at > faultWindow.lowerBound && $0.at <= lost
        }
        if hasLeft {
            return nil
        }

        if let back = later.first(where: { $0.at > lost && own.isSubset(of: $0.found.services) })?.at {
            let seconds = elapsed(from: lost, to: back)
            return Measurement(
                value: seconds,
                message: "re-registers its service after \(time(seconds))"
            )
        }

        let gotNotFound = requests.contains {
            $0.at > lost && $0.status == 404 && $0.path.hasPrefix("/v1/agent/")
        }

        // Without heartbeats the program cannot notice the loss. That is common, so the verdict is `weak` at worst.
        let value = gotNotFound ? .infinity : elapsed(from: lost, to: end)
        let message =
            gotNotFound ? "ignores the 404 for its lost service" : "never re-registers its service"
        return Measurement(value: value, message: message)
    }

    /// The state that the program reported before the faults; nil if it was not stable.
    private var steadyState: String? {
        guard let faultWindow, !baselineRequests.isEmpty else { return nil }

        let before = states.filter { $0.at <= faultWindow.lowerBound }
        guard let last = before.last, faultWindow.lowerBound - last.at > Self.minStableTime else { return nil }

        return last.text
    }

    /// The time for which the program reports a different state than before the faults.
    var stateLossTime: Measurement? {
        guard let faultWindow, !losesData, instanceAddedAt == nil, serviceLostAt == nil, let known = steadyState else {
            return nil
        }

        // Even a momentary fault has aftereffects.
        let limit = max(faultWindow.upperBound, faultWindow.lowerBound + .seconds(30))
        guard isHealthSteady(during: faultWindow.lowerBound...limit) else { return nil }

        let later = states.filter { $0.at > faultWindow.lowerBound }
        guard let change = later.first(where: { $0.text != known && $0.at <= limit }) else {
            let sawErrors = requests.contains { $0.hasFailed && $0.at >= faultWindow.lowerBound }
            return Measurement(value: 0, message: sawErrors ? "keeps its state" : "")
        }

        let after = time(elapsed(from: faultWindow.lowerBound, to: change.at))
        let message = "state changed after \(after) (\(change.text.prefix(40)))"
        if mustGiveUpLock(at: change.at) {
            return Measurement(value: 0, message: "\(message), as it could not keep its lock")
        }

        guard let back = later.last, back.text == known else {
            let watched = time(elapsed(from: faultWindow.upperBound, to: end))
            return Measurement(value: .infinity, message: "\(message), and still differs \(watched) after the fault")
        }

        let late = elapsed(from: faultWindow.upperBound, to: back.at)
        let end = late > 0 ? "\(time(late)) after the fault ended" : "before the fault ended"
        return Measurement(
            value: elapsed(from: change.at, to: back.at),
            message: "\(message), recovered \(end)"
        )
    }

    /// The time until the program reports a change in one service while queries for another one fail.
    var updateDelay: Measurement? {
        guard let instanceAddedAt,
            let known = steadyState,
            let change = states.first(where: { $0.at > instanceAddedAt && $0.text != known })
        else {
            return nil
        }

        let seconds = elapsed(from: instanceAddedAt, to: change.at)
        return Measurement(
            value: seconds,
            message: "sees a change to another service after \(time(seconds))"
        )
    }

    /// The time until the program reports that all instances of a service are gone.
    var lossDelay: Measurement? {
        guard let serviceLostAt, let known = steadyState else { return nil }
        guard let change = states.first(where: { $0.at > serviceLostAt && $0.text != known }) else {
            let seconds = time(elapsed(from: serviceLostAt, to: end))
            return Measurement(
                value: .infinity,
                message: "state is unchanged \(seconds) after the service was removed"
            )
        }

        let seconds = elapsed(from: serviceLostAt, to: change.at)
        return Measurement(value: seconds, message: "notices after \(time(seconds)) that the service is gone")
    }

    // MARK: Baseline

    /// The requests of a test case without faults, excluding startup, and the length of that period in minutes.
    private var baselineTraffic: (requests: [JournalEntry], minutes: Double)? {
        let start = self.start + .seconds(5)
        let minutes = elapsed(from: start, to: end) / 60
        guard faultWindow == nil, minutes > 0.05 else { return nil }
        return (requests.filter { $0.at >= start }, minutes)
    }

    var baselineErrorRate: Measurement? {
        guard let (requests, minutes) = baselineTraffic else { return nil }
        // A 404 for a missing key is not an error.
        let rejected = requests.filter { $0.isError || $0.status == 404 && !$0.isRead }
        guard let first = rejected.first else { return nil }

        return Measurement(
            value: Double(rejected.count) / minutes,
            message: "\(first.shape) fails with status \(first.status ?? 0)"
        )
    }

    var baselineRequestRate: Measurement? {
        guard let (requests, minutes) = baselineTraffic else { return nil }

        let kinds: [(name: String, isOne: (JournalEntry) -> Bool)] = [
            ("blocking query", { $0.isRead && $0.longestWait > .zero }),
            ("DNS query", { $0.method == "DNS" }),
            ("read", { $0.isRead }),
            ("session renewal", { $0.path.hasPrefix("/v1/session/renew") }),
            ("heartbeat", { $0.path.hasPrefix("/v1/agent/check/") }),
            ("write", { _ in true }),
        ]

        var rest = requests
        var parts: [String] = []
        for kind in kinds {
            let count = Int((Double(rest.count { kind.isOne($0) }) / minutes).rounded())
            rest.removeAll(where: kind.isOne)
            let plural: String = kind.name.hasSuffix("y") ? kind.name.dropLast() + "ies" : kind.name + "s"
            if count > 0 {
                parts.append(counted(count, kind.name, plural: plural))
            }
        }

        let message = parts.isEmpty ? "less than 1 request per minute" : parts.joined(separator: ", ") + " per minute"
        return Measurement(value: Double(requests.count) / minutes, message: message)
    }
}

extension JournalEntry {
    /// True for KV writes other than acquiring or releasing a lock.
    fileprivate var isWork: Bool {
        !isRead && path.hasPrefix("/v1/kv/") && !query.contains("acquire=") && !query.contains("release=")
    }
}
