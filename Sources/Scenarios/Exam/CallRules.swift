// SPDX-License-Identifier: MIT

import FakeConsul

/// The rules about a program's calls to service instances, before and during one outage.
struct CallRules {
    struct Measurement {
        var value = 0.0
        var message = ""
        /// The reason why there is no value.
        var gap: String?
    }

    /// In the order of their arrival.
    var calls: [JournalEntry] = []
    /// Each change in the set of instances that Consul reports as healthy.
    var health: [(at: Instant, instances: Set<String>)] = []
    var serviceOfInstance: [String: String] = [:]
    var start: Instant
    var end: Instant
    /// From the start of the first fault to the end of the last one; nil if there was none.
    var faultWindow: ClosedRange<Instant>?
    /// The time between the program's lookups.
    var interval = Duration.zero
    var affectsInstances = false
    var isDeployment = false
    /// True if Consul has lost the registrations of healthy instances.
    var losesData = false
    /// True if the program is right to stop its calls, because it has lost its lock or has exited.
    var mayStop = false
    /// True if a lookup has succeeded without any instance. A program may believe that, or ignore it for a while.
    var gotEmptyList = false

    var findings: [RuleFinding] {
        let lookupTime = elapsed(from: start, to: start + interval)
        let limits: [(ClientRule, Measurement?, Double)] = [
            (.callsDeadInstances, unhealthyCallTime, (gotEmptyList ? 90 : 60) + lookupTime),
            (.callsOneInstance, busiestInstanceShare, 99),
            (.forgetsReturnedInstances, instanceRecoveryDelay, 60 + lookupTime),
            (.waitsForSilentInstance, longestCallWait, 70),
            (.triesNoOtherInstance, unretriedCallShare, 60), (.stopsCalling, needlessOutage, 15),
            (.failsInDeployments, deploymentOutage, 15 + lookupTime),
        ]
        return limits.compactMap { rule, measurement, limit in
            if let gap = measurement?.gap {
                return RuleFinding(rule, .notChecked, gap)
            }
            guard let measurement, measurement.value > limit else { return nil }
            return RuleFinding(
                rule,
                rule == .stopsCalling && gotEmptyList ? .warning : .violation,
                "the program " + measurement.message
            )
        }
    }

    func service(of instance: String) -> String {
        serviceOfInstance[instance] ?? instance
    }

    /// Returns the seconds between two times.
    private func elapsed(from start: Instant, to end: Instant) -> Double {
        Double((end - start).nanoseconds) / 1e9
    }

    private func time(_ seconds: Double) -> String {
        Duration.seconds(seconds).roughText
    }

    /// Returns true if the set of healthy instances did not change.
    func isHealthSteady(during period: ClosedRange<Instant>) -> Bool {
        !health.contains { period.contains($0.at) }
    }

    private func healthyCount(of service: String) -> Int {
        health.last?.instances.count { self.service(of: $0) == service } ?? 0
    }

    /// Returns the calls to each service, in the order of the services' names.
    private func byService(_ calls: [JournalEntry]) -> [(key: String, value: [JournalEntry])] {
        Dictionary(grouping: calls) { service(of: $0.agent) }.sorted { $0.key < $1.key }
    }

    /// The periods during which Consul reported a previously healthy instance as unhealthy. The end is nil if the
    /// instance never recovered.
    var unhealthyPeriods: [(instance: String, from: Instant, to: Instant?)] {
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
    private var newConnections: [JournalEntry] {
        var known: Set<String> = []
        return calls.filter {
            $0.client.hasSuffix(":0") || known.insert($0.client + " " + $0.agent).inserted
        }
    }

    /// The time for which the program keeps calling an instance that Consul reports as unhealthy.
    ///
    /// Less than a tenth of the usual call rate is ignored, because a proxy may probe whether the instance is back.
    var unhealthyCallTime: Measurement? {
        let late = unhealthyPeriods.compactMap { period -> (seconds: Double, calls: Int, instance: String)? in
            // Health is sampled four times a second, so the instance may have recovered shortly before the sample.
            let to = period.to.map { $0 - .seconds(1) } ?? end
            let own = calls.filter { $0.agent == period.instance }
            let after = own.filter { $0.at > period.from && $0.at < to }
            guard let last = after.last else { return nil }

            let seconds = elapsed(from: period.from, to: last.at)
            let usual = Double(own.count { $0.at < period.from }) / max(1, elapsed(from: start, to: period.from))
            return Double(after.count) < usual * seconds / 10 ? nil : (seconds, after.count, period.instance)
        }

        guard let worst = late.max(by: { $0.seconds < $1.seconds }) else { return nil }

        let message =
            "keeps calling \(worst.instance) for \(time(worst.seconds)) after Consul marked it unhealthy "
            + "(\(counted(worst.calls, "call")))"
        return Measurement(value: worst.seconds, message: message)
    }

    /// The percentage of connections that go to the busiest of several healthy instances.
    var busiestInstanceShare: Measurement? {
        guard faultWindow == nil else { return nil }

        var worst: (share: Double, message: String)?
        for (service, newConnections) in byService(newConnections) where newConnections.count >= Self.minSampleSize {
            let healthy = healthyCount(of: service)
            let counts = Dictionary(grouping: newConnections, by: \.agent).mapValues(\.count)
            guard healthy > 1, let most = counts.values.max() else { continue }

            let share = Double(most * 100) / Double(newConnections.count)
            if share <= worst?.share ?? 0 {
                continue
            }

            worst = (share, "calls \(counts.count) of \(healthy) instances of \(service)")
        }

        return worst.map { Measurement(value: $0.share, message: $0.message) }
    }

    /// The minimum sample size. Random selection practically never misses one of three instances this many times.
    private static let minSampleSize = 25

    /// The time until the program resumes calling an instance that has recovered.
    var instanceRecoveryDelay: Measurement? {
        guard !isDeployment else { return nil }

        let newConnections = newConnections
        var worst: Measurement?
        for (instance, from, to) in unhealthyPeriods {
            guard let to,
                newConnections.contains(where: { $0.agent == instance && $0.at < from })
            else {
                continue
            }

            let service = service(of: instance)
            let later = newConnections.filter { $0.at > to && self.service(of: $0.agent) == service }
            let first = later.first { $0.agent == instance }?.at
            // The more instances there are, the longer random selection can miss one.
            let missed = later.prefix { $0.agent != instance }.count
            let mayBeChance = missed < Self.minSampleSize * max(3, healthyCount(of: service)) / 3
            let seconds = elapsed(from: to, to: first ?? end)
            let value = mayBeChance ? 0 : seconds
            if first == nil && mayBeChance || value <= worst?.value ?? -1 {
                continue
            }

            let message =
                first == nil
                ? "has not called \(instance) in the \(time(seconds)) since it recovered"
                : "calls \(instance) again \(time(seconds)) after it recovered"

            worst = Measurement(value: value, message: message)
        }

        return worst
    }

    /// The longest time for which the program waited for an instance to respond.
    var longestCallWait: Measurement? {
        calls.map { elapsed(from: $0.at, to: $0.endedAt ?? end) }.max().map {
            Measurement(value: $0, message: "still waits for an instance after \(time($0))")
        }
    }

    /// The percentage of failed calls that the program does not immediately retry on another instance.
    ///
    /// A retry looks the same as the program's next regular call. It counts as a retry if the delay differs from that
    /// after successful calls, or if as many calls succeed as before the fault.
    var unretriedCallShare: Measurement? {
        guard let faultWindow, isHealthSteady(during: faultWindow) else { return nil }

        let failed = calls.indices.filter { calls[$0].hasFailed && faultWindow.contains(calls[$0].at) }
        let before = calls.indices.filter { !calls[$0].hasFailed && calls[$0].at < faultWindow.lowerBound }
        let usual = before.compactMap { next(after: $0)?.pause }.sorted()
        let unknown = Measurement(gap: "retries look like regular calls: make a call every 10ms to 1s")
        guard usual.count >= 10 else { return failed.isEmpty ? nil : unknown }
        guard failed.count >= 5 else { return nil }

        let pause = usual[usual.count / 2]
        let first = calls[before[0]].at

        // Without a delay between calls, retries are indistinguishable from regular calls.
        guard pause > .milliseconds(2) else { return unknown }

        let succeeded = calls.count { !$0.hasFailed && faultWindow.contains($0.at) }
        let rate = Double(before.count) / elapsed(from: first, to: faultWindow.lowerBound)
        let expected = rate * elapsed(from: faultWindow.lowerBound, to: faultWindow.upperBound)
        if Double(succeeded) > expected * 0.9 {
            return nil
        }

        let unretried = failed.count { index in
            guard let next = next(after: index), next.instance != calls[index].agent else { return true }
            return next.pause > pause / 2 && next.pause < pause * 3 / 2
        }

        let missing = Int((100 - Double(succeeded) * 100 / expected).rounded())
        let message =
            "does not retry \(unretried) of \(counted(failed.count, "failed call")), "
            + "so \(missing)% fewer calls succeed"
        return Measurement(value: Double(unretried * 100) / Double(failed.count), message: message)
    }

    /// Returns the next call to the same service after a call has finished, and the delay before it.
    private func next(after index: Int) -> (instance: String, pause: Duration)? {
        guard let end = calls[index].endedAt else { return nil }
        let service = service(of: calls[index].agent)
        let next = calls[(index + 1)...].first { $0.at >= end && self.service(of: $0.agent) == service }
        return next.map { ($0.agent, $0.at - end) }
    }

    /// The longest time without a successful call during a deployment.
    var deploymentOutage: Measurement? { isDeployment ? callOutage : nil }

    /// The longest time without a successful call while only Consul fails, so that calls would have succeeded.
    var needlessOutage: Measurement? {
        affectsInstances || losesData || mayStop ? nil : callOutage
    }

    /// The longest gap between successful calls to one service since the first fault. Its value excludes what the
    /// program's usual pauses explain. Nil if the program calls no service regularly.
    private var callOutage: Measurement? {
        guard let faultWindow else { return nil }

        func longestGap(_ times: [Instant]) -> (start: Instant, seconds: Double)? {
            zip(times, times.dropFirst()).map { ($0, elapsed(from: $0, to: $1)) }.max { $0.1 < $1.1 }
        }

        let succeeded = byService(calls.filter { !$0.hasFailed && $0.endedAt != nil })
        let outages = succeeded.compactMap { service, calls -> Measurement? in
            let times = calls.map(\.at)
            let before = times.filter { $0 < faultWindow.lowerBound }
            // A busy machine can delay the first calls, so only recent pauses count as usual.
            let recent = max(3, before.count { $0 > faultWindow.lowerBound - .seconds(10) } + 1)
            guard before.count >= 3,
                let usual = longestGap(before.suffix(recent)).map({ $0.seconds * 2 }),
                // Ignore calls that the program only makes at startup.
                elapsed(from: before[before.count - 1], to: faultWindow.lowerBound) < usual + 5,
                let gap = longestGap(times.dropFirst(before.count - 1) + [end])
            else {
                return nil
            }

            let value = max(0, gap.seconds - usual)
            let message = "makes no successful call to \(service) for \(time(gap.seconds))"
            return Measurement(value: value, message: message)
        }

        return outages.max { $0.value < $1.value }
    }
}
