// SPDX-License-Identifier: MIT

import FakeConsul

/// Measurements of a program's calls to service instances.
extension Observations {
    /// True if the set of healthy instances did not change during the faults.
    var isHealthSteady: Bool { !health.contains { trouble?.contains($0.at) ?? false } }

    /// The periods during which Consul reported a previously healthy instance as unhealthy. The end is nil if the
    /// instance never recovered.
    var absences: [(instance: String, from: Instant, to: Instant?)] {
        // An instance whose registration Consul has lost is not unhealthy.
        if losesData {
            return []
        }

        return zip(health, health.dropFirst()).flatMap { before, after in
            before.instances.subtracting(after.instances).sorted().map { name in
                (name, after.at, health.first { $0.at > after.at && $0.instances.contains(name) }?.at)
            }
        }
    }

    /// The calls that open a connection, because only those select an instance. Simulated callers have no ports and
    /// open a connection for each call.
    private var choices: [JournalEntry] {
        var known: Set<String> = []
        return calls.filter {
            $0.client.hasSuffix(":0") || known.insert($0.client + " " + $0.agent).inserted
        }
    }

    private func count(_ number: Int, _ what: String) -> String {
        "\(number) \(what)\(number == 1 ? "" : "s")"
    }

    /// The time for which the program keeps calling an instance that Consul reports as unhealthy.
    ///
    /// Less than a tenth of the usual call rate is ignored, because a proxy may probe whether the instance is back.
    var farewell: Measurement? {
        let late = absences.compactMap { absence -> (seconds: Double, calls: Int, instance: String)? in
            // Health is sampled four times a second, so the instance may have recovered shortly before the sample.
            let to = absence.to.map { $0 - .seconds(1) } ?? end
            let own = calls.filter { $0.agent == absence.instance }
            let after = own.filter { $0.at > absence.from && $0.at < to }
            guard let last = after.last else { return nil }

            let seconds = elapsed(from: absence.from, to: last.at)
            let usual = Double(own.count { $0.at < absence.from }) / max(1, elapsed(from: start, to: absence.from))
            return Double(after.count) < usual * seconds / 10 ? nil : (seconds, after.count, absence.instance)
        }

        guard let worst = late.max(by: { $0.seconds < $1.seconds }) else {
            return absences.isEmpty || calls.isEmpty ? nil : Measurement(value: 0, words: "")
        }

        let words =
            "calls \(worst.instance) for another \(time(worst.seconds)) after Consul has called it unhealthy "
            + "(\(count(worst.calls, "call")))"
        return Measurement(value: worst.seconds, words: words)
    }

    /// The percentage of connections that go to the busiest of several healthy instances.
    var preference: Measurement? {
        guard trouble == nil else { return nil }

        var worst: (share: Double, words: String)?
        let services = Dictionary(grouping: choices, by: \.service).sorted { $0.key < $1.key }
        for (service, choices) in services where choices.count >= Self.enough {
            let healthy = health.last?.instances.count { JournalEntry.service(of: $0) == service } ?? 0
            let counts = Dictionary(grouping: choices, by: \.agent).mapValues(\.count)
            guard healthy > 1, let most = counts.values.max() else { continue }

            let share = Double(most * 100) / Double(choices.count)
            if share <= worst?.share ?? 0 {
                continue
            }

            worst = (share, "calls \(counts.count) of \(healthy) instances of \(service)")
        }

        return worst.map { Measurement(value: $0.share, words: $0.words) }
    }

    /// The minimum sample size. Random selection practically never misses one of three instances this many times.
    private static let enough = 25

    /// The time until the program resumes calling an instance that has recovered.
    var comeback: Measurement? {
        guard !isDeployment else { return nil }

        let choices = choices
        var worst: Measurement?
        for (instance, from, to) in absences {
            guard let to,
                choices.contains(where: { $0.agent == instance && $0.at < from })
            else {
                continue
            }

            let later = choices.filter { $0.at > to && $0.service == JournalEntry.service(of: instance) }
            let first = later.first { $0.agent == instance }?.at
            if first == nil, later.count < Self.enough {
                continue
            }

            let seconds = elapsed(from: to, to: first ?? end)
            if seconds <= worst?.value ?? -1 {
                continue
            }

            let words =
                first == nil
                ? "has not called \(instance) again, though it has been healthy for \(time(seconds))"
                : "calls \(instance) again \(time(seconds)) after its return"

            worst = Measurement(value: seconds, words: words)
        }

        return worst
    }

    /// The longest time for which the program waited for an instance to respond.
    var patienceWithInstances: Measurement? { patience(in: calls, "a call") }

    /// The percentage of failed calls that the program does not immediately retry on another instance.
    ///
    /// A retry looks the same as the program's next regular call. It counts as a retry if the delay differs from that
    /// after successful calls, or if as many calls succeed as before the fault.
    var secondTries: Measurement? {
        guard let trouble, isHealthSteady else { return nil }

        let failed = calls.indices.filter { calls[$0].hasFailed && trouble.contains(calls[$0].at) }
        let before = calls.indices.filter { !calls[$0].hasFailed && calls[$0].at < trouble.lowerBound }
        let usual = before.compactMap { next(after: $0)?.pause }.sorted()
        guard failed.count >= 5, usual.count >= 10 else { return nil }

        let pause = usual[usual.count / 2]
        let first = calls[before[0]].at

        // Without a delay between calls, retries are indistinguishable from regular calls.
        guard pause > .milliseconds(2) else { return nil }

        let answered = calls.count { !$0.hasFailed && trouble.contains($0.at) }
        let rate = Double(before.count) / elapsed(from: first, to: trouble.lowerBound)
        let expected = rate * elapsed(from: trouble.lowerBound, to: trouble.upperBound)
        if Double(answered) > expected * 0.9 {
            return Measurement(value: 0, words: "")
        }

        let given = failed.count { index in
            guard let next = next(after: index), next.instance != calls[index].agent else { return true }
            return next.pause > pause / 2 && next.pause < pause * 3 / 2
        }

        let missing = Int((100 - Double(answered) * 100 / expected).rounded())
        let words =
            "goes on as usual after \(given) of \(count(failed.count, "failed call")), "
            + "and gets \(missing)% fewer answers"
        return Measurement(value: Double(given * 100) / Double(failed.count), words: words)
    }

    /// Returns the next call to the same service after a call has finished, and the delay before it.
    private func next(after index: Int) -> (instance: String, pause: Duration)? {
        guard let end = calls[index].endedAt else { return nil }
        let next = calls[(index + 1)...].first { $0.at >= end && $0.service == calls[index].service }
        return next.map { ($0.agent, $0.at - end) }
    }

    /// The longest time without a successful call during a deployment, minus the longest such gap before it.
    var silence: Measurement? {
        guard isDeployment, let trouble else { return nil }

        let answered = calls.filter { !$0.hasFailed && $0.endedAt != nil }.map(\.at)
        let before = answered.filter { $0 < trouble.lowerBound }
        guard before.count >= 10 else { return nil }

        let longest = { (times: [Instant]) in
            zip(times, times.dropFirst()).map { elapsed(from: $0, to: $1) }.max() ?? 0
        }
        let seconds = longest([before[before.count - 1]] + answered.dropFirst(before.count) + [end]) - longest(before)
        return Measurement(
            value: max(0, seconds),
            words: seconds > 1 ? "gets no answer for \(time(seconds))" : ""
        )
    }
}

extension JournalEntry {
    /// The service to which the called instance belongs.
    var service: String { Self.service(of: agent) }

    /// Returns an instance's service. Instances are named `web-1`, `web-2` and so on.
    static func service(of instance: String) -> String {
        String(instance[..<(instance.lastIndex(of: "-") ?? instance.endIndex)])
    }
}
