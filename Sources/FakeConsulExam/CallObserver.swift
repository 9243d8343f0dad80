// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Checks the first replica's calls to service instances, in a run with at most one outage.
final class CallObserver {
    private typealias Period = (instance: String, from: Instant, to: Instant?)

    private unowned let run: ExamRun
    /// The times during which Consul has reported a previously healthy instance as unhealthy.
    private var unhealthyPeriods: [Period] = []
    private var healthy: Set<String> = []
    /// The successful lookups. Unlike the journal of this schedule, they include a watch from the previous one.
    private var lookups: [DataSource: [(end: Instant, isEmpty: Bool)]] = [:]

    /// Random selection practically never misses one of three instances this many times.
    private static let minSampleSize = 25
    /// Those for liveness, readiness and metrics.
    private static let maxProbePaths = 3

    private var replicas: ReplicaSet { run.replicas }
    private var now: Instant { replicas.now }

    init(in run: ExamRun) {
        self.run = run
    }

    func recordSuccess(of request: JournalEntry) {
        for service in run.usage.services where service.isCalled && service.source.isRead(by: request) {
            lookups[service.source, default: []].append((now, request.isEmptyResult))
        }
    }

    /// Must be called whenever the catalog has changed.
    func recordHealth() {
        let current = Set(run.data.instances.values.joined().filter(\.isPassing).map(\.name))
        unhealthyPeriods += healthy.subtracting(current).sorted().map { ($0, now, nil) }
        for (index, period) in unhealthyPeriods.enumerated() where period.to == nil && current.contains(period.instance)
        {
            unhealthyPeriods[index].to = now
        }
        healthy = current
    }

    /// Continues at once, or after the time that the program has to return to its instances.
    func check(_ faults: [Fault], during window: ClosedRange<Instant>, then resume: @escaping () -> Void) {
        let services = run.usage.services.filter(\.isCalled)
        let outages = faults.filter { !$0.isVariation && $0 != .fail(.watchesAbandoned) }
        let rules = replicas.log.rules
        guard !services.isEmpty, replicas.settings.schedule.faults != nil,
            outages.count <= (rules.scheduleFaults.hitOthers ? 1 : 2),
            !rules.scheduleFaults.hitProcesses
        else { return resume() }

        if let exit = replicas.all[0].lastExit {
            let rule: ClientRule = rules.scheduleFaults.hitInstances ? .callsDeadInstances : .stopsCalling
            run.report(rule, .notChecked, "its calls are not judged, because the program " + exit.summary)
            return resume()
        }

        let deadline = now + run.reactionTimeout
        func awaitCalls() {
            let called = Set(replicas.calls.filter { !$0.hasFailed && $0.at > window.upperBound }.map(\.agent))
            let isSilent = services.contains { $0.longestPause != nil && called.isDisjoint(with: $0.instances) }
            let isIncomplete = unhealthyPeriods.contains { $0.to != nil && !called.contains($0.instance) }
            if now < deadline, isSilent || isIncomplete {
                return replicas.wait(.seconds(15), then: awaitCalls)
            }
            for service in services {
                check(service, under: faults, during: window)
            }
            resume()
        }
        awaitCalls()
    }

    private func check(_ service: ProgramUsage.Service, under faults: [Fault], during window: ClosedRange<Instant>) {
        let names = service.instances + (run.data.instances[service.source]?.map(\.name) ?? [])
        let calls = replicas.calls.filter {
            names.contains($0.agent) && [nil, replicas.all[0].name].contains($0.process)
        }
        let periods = unhealthyPeriods.filter { service.instances.contains($0.instance) }

        // Only a new connection selects an instance. Simulated callers have no ports, and never reuse one.
        var known: Set<String> = []
        let connections = calls.filter {
            $0.client.hasSuffix(":0") || known.insert($0.client + " " + $0.agent).inserted
        }

        if faults.isEmpty {
            checkBalance(of: connections, to: service)
        } else if case .deploy? = faults.first {
            checkDeployment(calls, to: service, during: window)
        } else if !replicas.log.rules.scheduleFaults.hitOthers {
            checkWaits(calls, to: service, during: window)
            checkRetries(calls, to: service, during: window, isHealthSteady: periods.isEmpty)
            for period in periods {
                checkCalls(calls, to: service, in: period)
                checkReturn(of: period, among: connections, to: service)
            }
        } else if !replicas.log.rules.scheduleFaults.hitInstances, !run.hasImpairedInstances,
            !run.usage.usesLocks,
            faults.first != .fail(.startsEmpty)
        {
            checkOutage(calls, to: service, during: window)
        }
    }

    private func record(
        _ rule: ClientRule,
        _ time: Duration,
        isNever: Bool,
        _ behavior: String,
        by call: JournalEntry? = nil
    ) {
        guard isNever else { return run.measure(rule, time, behavior, by: call) }
        run.report(rule, .violation, "the program " + behavior, by: call)
    }

    /// Returns the time that the program has to react before it violates a rule.
    private func limit(of rule: ClientRule) -> Duration {
        replicas.exam.limits[rule] ?? run.reactionTimeout
    }

    private func requireCalls(to service: ProgramUsage.Service, after start: Instant, for rule: ClientRule) {
        if let pause = service.longestPause {
            let end = start + pause.roundedDown(to: .seconds(1)) * 2 + .seconds(30)
            run.require(.calls([service.source.name], atLeast: 1, from: start, to: end), for: rule)
        }
    }

    private func checkBalance(of connections: [JournalEntry], to service: ProgramUsage.Service) {
        if connections.count >= Self.minSampleSize, service.instances.count > 1,
            Set(connections.map(\.agent)).count == 1
        {
            if let unused = service.instances.first(where: { $0 != connections[0].agent }) {
                let start = connections[0].at
                let end = start + (now - start) * service.instances.count
                let both = [connections[0].agent, unused].sorted()
                run.require(.calls(both, atLeast: 1, from: start, to: end), for: .callsOneInstance)
            }
            run.report(
                .callsOneInstance,
                .violation,
                "the program calls 1 of \(service.instances.count) instances of \(service.source.name)"
            )
        }
    }

    /// Calls probe whether it is back if they are rare, or only read a few paths while healthy instances get others.
    private func checkCalls(_ calls: [JournalEntry], to service: ProgramUsage.Service, in period: Period) {
        let end = (period.to ?? now) - .seconds(1)
        let before = calls.filter { $0.agent == period.instance && $0.at < period.from - .seconds(1) }
        let all = calls.filter { $0.at > period.from && $0.at < end }
        let late = all.filter { $0.agent == period.instance }
        guard let last = late.last else { return }

        // The others show the usual calls. Prometheus may not have scraped this one before the fault.
        let others = all.filter { $0.agent != period.instance && $0.at <= last.at }
        let usual = before.isEmpty ? others : before
        let usualCount = Double(others.count) / Double(max(1, Set(others.map(\.agent)).count))
        // A refused connection has no path.
        let hasPath = { (call: JournalEntry) in call.method != "TCP" }
        let latest = late.filter(hasPath).suffix(Self.minSampleSize)
        let paths = latest.isEmpty ? usual.prefix(1).map(\.path) : latest.map(\.path).unique
        let hasOtherPaths = all.count { hasPath($0) && !paths.contains($0.path) } >= Self.minSampleSize
        let writes = latest.contains { !["GET", "HEAD", "OPTIONS"].contains($0.method) }
        let isAsBefore = usual.contains { paths.contains($0.path) }
        let isTraffic = paths.count > Self.maxProbePaths || isAsBefore && (writes || !hasOtherPaths)
        guard isTraffic, Double(late.count) >= usualCount / 5 else { return }

        let (time, length) = (last.at - period.from, end - period.from)
        let usualPause = late.map(\.at).longestGap?.time ?? .zero
        let isNever = length >= run.reactionTimeout && length - time < max(length / 10, usualPause + .seconds(1))
        let behavior = "keeps calling \(period.instance) for \(time.roughText) after Consul has marked it unhealthy"
        // Prometheus scrapes unhealthy instances on purpose.
        if isNever, run.model.listsUnhealthyInstances {
            run.report(.callsDeadInstances, .warning, "the program \(behavior), although its state shows that")
        } else if isNever, service.isOnlyProbed {
            run.report(.callsDeadInstances, .warning, "the program \(behavior), but only to probe it")
        } else {
            let path = late.allSatisfy(hasPath) && paths.count == 1 ? paths[0] : nil
            let deadline = period.from + limit(of: .callsDeadInstances)
            run.require(.avoids(period.instance, path: path, from: deadline), for: .callsDeadInstances)
            record(.callsDeadInstances, time, isNever: isNever, behavior)
        }
    }

    private func checkReturn(of period: Period, among connections: [JournalEntry], to service: ProgramUsage.Service) {
        let used = Set(connections.filter { $0.at < period.from }.map(\.agent))
        guard let end = period.to, used.contains(period.instance) else { return }
        // A program that uses one instance at a time has no reason to leave a healthy one.
        guard used.count > 1 || service.isCalledEvenly else { return }

        // The more instances there are, the longer random selection can miss one.
        let later = connections.filter { $0.at > end }
        let first = later.firstIndex { $0.agent == period.instance }
        guard (first ?? later.count) >= Self.minSampleSize * max(3, service.instances.count) / 3 else { return }

        let time = (first.map { later[$0].at } ?? now) - end
        let behavior = "doesn't call \(period.instance) for \(time.roughText) after it has recovered"
        let deadline = end + limit(of: .forgetsReturnedInstances)
        run.require(.calls([period.instance], atLeast: 1, from: end, to: deadline), for: .forgetsReturnedInstances)
        record(.forgetsReturnedInstances, time, isNever: first == nil && time >= run.reactionTimeout, behavior)
    }

    private func checkWaits(
        _ calls: [JournalEntry],
        to service: ProgramUsage.Service,
        during window: ClosedRange<Instant>
    ) {
        let waits = calls.map { call -> (call: JournalEntry, time: Duration, hasGivenUp: Bool) in
            // A machine without power never learns that the program has closed the connection.
            let end = call.endedAt ?? now
            let hasTimedOut = call.hasFailed && call.status == nil && end < window.upperBound - .seconds(1)
            return (call, end - call.at, call.wakeReason == .hangUp || hasTimedOut)
        }
        guard let (call, time, hasGivenUp) = waits.max(by: { $0.time < $1.time }), time > .seconds(1) else { return }

        if !hasGivenUp, !run.usage.isVirtual, time > .seconds(30) {
            run.report(.waitsForSilentInstance, .notChecked, ExamRun.lackOfTime)
        }
        let behavior = "\(hasGivenUp ? "gives up" : "still waits") after \(time.roughText) on a call to \(call.agent)"
        requireCalls(
            to: service,
            after: window.lowerBound + limit(of: .waitsForSilentInstance),
            for: .waitsForSilentInstance
        )
        let isNever = !hasGivenUp && time > replicas.log.rules.retryTime
        record(.waitsForSilentInstance, time, isNever: isNever, behavior, by: call)
    }

    /// A retry looks the same as the program's next regular call. It counts as a retry if the delay differs from that
    /// after successful calls, or if as many calls succeed as before the fault.
    private func checkRetries(
        _ calls: [JournalEntry],
        to service: ProgramUsage.Service,
        during window: ClosedRange<Instant>,
        isHealthSteady: Bool
    ) {
        func next(after index: Int) -> (instance: String, pause: Duration)? {
            guard let end = calls[index].endedAt else { return nil }
            return calls[(index + 1)...].first { $0.at >= end }.map { ($0.agent, $0.at - end) }
        }

        let refused = calls.indices.filter {
            calls[$0].hasFailed && calls[$0].status == nil && calls[$0].wakeReason != .hangUp
        }
        guard isHealthSteady, !refused.isEmpty, !service.isOnlyProbed else { return }

        let before = calls.indices.filter { !calls[$0].hasFailed && calls[$0].at < window.lowerBound }
        let pauses = before.compactMap { next(after: $0)?.pause }.sorted()
        guard pauses.count >= 10, pauses[pauses.count / 2] > .milliseconds(2) else {
            return run.report(
                .triesNoOtherInstance,
                .notChecked,
                "retries look like regular calls: make a call every 10ms to 1s"
            )
        }

        let usual = pauses[pauses.count / 2]
        let expected =
            Double(before.count) * ((window.upperBound - window.lowerBound) / (window.lowerBound - calls[0].at))
        let share = Double(calls.count { !$0.hasFailed && window.contains($0.at) }) / expected
        let unretried = refused.count { index in
            guard let next = next(after: index), next.instance != calls[index].agent else { return true }
            return next.pause > usual / 2 && next.pause < usual * 3 / 2
        }
        if refused.count >= 5, share <= 0.9, Double(unretried) > Double(refused.count) * 0.6 {
            let count = Int(expected * (1 + share) / 2)
            run.require(
                .calls([service.source.name], atLeast: count, from: window.lowerBound, to: window.upperBound),
                for: .triesNoOtherInstance
            )
            let message = "the program does not retry \(unretried) of \(counted(refused.count, "failed call")), "
            run.report(.triesNoOtherInstance, .violation, message + "so \(Int(100 - share * 100))% fewer calls succeed")
        }
    }

    private func checkDeployment(
        _ calls: [JournalEntry],
        to service: ProgramUsage.Service,
        during window: ClosedRange<Instant>
    ) {
        if let (start, time) = longestGap(in: calls, to: service, since: window.lowerBound) {
            requireCalls(to: service, after: start + limit(of: .failsInDeployments), for: .failsInDeployments)
            record(
                .failsInDeployments,
                time,
                isNever: start + time == now,
                "makes no successful call to \(service.source.name) for \(time.roughText)"
            )
        }
    }

    /// While only Consul fails, the calls would have succeeded.
    private func checkOutage(
        _ calls: [JournalEntry],
        to service: ProgramUsage.Service,
        during window: ClosedRange<Instant>
    ) {
        guard let (start, time) = longestGap(in: calls, to: service, since: window.lowerBound) else { return }

        // If the instances' own agent fails, Consul rightly tells the program not to call them.
        let lookups = lookups[service.source, default: []].filter { $0.end < start + time / 2 }
        let lastLookup = lookups.last?.end ?? start
        let delay = run.usage.round + run.model.settlingTime
        let unhealthy = unhealthyPeriods.filter {
            $0.from <= lastLookup + .seconds(1) && ($0.to ?? now) + delay > start
        }
        .map(\.instance)
        guard !service.instances.allSatisfy(unhealthy.contains) else { return }

        let behavior = "makes no successful call to \(service.source.name) for \(time.roughText)"
        // A pause that only outlasts a short outage is a slow reaction.
        let isLasting = service.isUnusual(pause: window.upperBound - start) || start + time == now
        let isNever =
            isLasting && start - window.lowerBound < .seconds(240) && start + time >= window.upperBound - .seconds(3)
        // A program may believe an empty list.
        if isNever, lookups.contains(where: \.isEmpty) {
            run.report(.stopsCalling, .warning, "the program " + behavior)
        } else {
            // The calls may stop a little later in another run.
            let end = min(start + time, window.lowerBound + .seconds(240))
            requireCalls(to: service, after: start + (end - start) / 2, for: .stopsCalling)
            record(.stopsCalling, time, isNever: isNever, behavior)
        }
    }

    /// Returns the longest time without a successful call; nil if the program's usual pauses explain it.
    private func longestGap(
        in calls: [JournalEntry],
        to service: ProgramUsage.Service,
        since start: Instant
    ) -> (start: Instant, time: Duration)? {
        let times = calls.filter { !$0.hasFailed && $0.endedAt != nil }.map(\.at)
        guard let last = times.lastIndex(where: { $0 < start }),
            let gap = (Array(times[last...]) + [now]).longestGap
        else { return nil }

        return service.isUnusual(pause: gap.time) ? gap : nil
    }
}
