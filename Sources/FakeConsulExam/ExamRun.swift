// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Performs one schedule on the replicas of a program, and checks all rules. It doesn't matter who has chosen it.
///
/// After the faults and the recovery, the data changes, which the state must still follow.
final class ExamRun: ReplicaObserver {
    struct Request: Sendable {
        var name: String
        var settings: RunSettings
        var replicas = 1
        /// The rules that need no further example.
        var skippedRules: Set<ClientRule> = []
    }

    struct Result: Sendable {
        var outcome: SimulationOutcome
        let measurements: [ExamReport.Measurement]
        /// The changes of the first replica's state, as `[seconds, text]`.
        let states: [JSONValue]
        /// True if the recovery has ended before a rule could decide.
        let isUndecided: Bool

        var violatedRules: Set<ClientRule> { Set(outcome.violations.map(\.rule)) }

        mutating func confirm(by other: Self) {
            outcome.confirmedRules = violatedRules.intersection(other.violatedRules)
        }
    }

    let replicas: ReplicaSet
    let usage: ProgramUsage
    let model: StateModel
    private(set) lazy var data = DataSwitch(on: testbed, for: usage)
    private(set) lazy var claims =
        model.claims.isEmpty ? [ClaimObserver(of: nil, in: self)] : model.claims.map { ClaimObserver(of: $0, in: self) }
    private var hasBegunFaults = false
    /// The instances that a fault keeps from working, whatever Consul says about them.
    private(set) var impairedInstances: [String] = []
    /// The reason why the run can't pass, although it has violated no rule.
    var doubt: String?
    private(set) var hasImpairedInstances = false
    /// The number of changes that were made and undone in the pauses of a long schedule.
    private(set) var changesBetweenFaults = 0

    private let finish: (Result) -> Void
    private let handover: ProgramStart.Handover
    private let faults: [Fault]
    /// The beginning of the first schedule's faults since the program's start, and the time from then to this one's.
    private var firstFaults: Instant?
    private var delay = Duration.zero
    /// Nil until the schedule is complete.
    private var result: Result?
    private var parsed: [String: (text: String, indexes: [UInt64], state: ProgramState)] = [:]
    private lazy var calls = CallObserver(in: self)
    private lazy var features = (model.indicators.map(\.signature) + model.claims.map(\.signature)).flatMap(
        \.counts.keys
    )
    private var observers: [String: StateObserver] = [:]
    private var measurements: [ExamReport.Measurement] = []
    private var states: [JSONValue] = []
    /// For each replica, the counts of the learned features in its latest state.
    private var featureCounts: [String: [Int]] = [:]
    private var rivalCount = 0
    private var isWarm = false
    /// True once a fault has left the program something to restore, or it has read the data of one.
    private var hasHadEffect = false
    /// The latest index of each target, and whether one has gone back.
    private var indexes: [String: UInt64] = [:]
    private var hasGotLowerIndex = false

    static let lackOfTime = #"real time is too short to tell "never" from "late": use virtual time, or -limit"#
    /// The longest pause between calls that a warm-up waits for.
    private static let maxCallPause = Duration.seconds(120)
    private static let rivalTime = Duration.seconds(15)
    private static let maxChangesAfterFaults = 6
    private static let maxStates = 100

    private var testbed: Testbed { replicas.testbed }
    private var rules: RuleChecker { replicas.log.rules }
    private var schedule: RunSchedule { replicas.settings.schedule }
    private var now: Instant { testbed.now }
    var reactionTimeout: Duration { usage.reactionTimeout + model.settlingTime }

    private init(
        _ request: Request,
        on replicas: ReplicaSet,
        _ plan: TestCase.Planner,
        handover: @escaping ProgramStart.Handover,
        finish: @escaping (Result) -> Void
    ) {
        self.replicas = replicas
        self.handover = handover
        self.finish = finish
        usage = plan.usage
        model = plan.model
        faults = request.settings.schedule.faults?.map(\.injection.fault) ?? []
    }

    /// Starts the replicas, and performs their first schedule.
    ///
    /// - Parameter finish: gets the result of their last one.
    convenience init(
        _ replicas: ReplicaSet,
        _ plan: TestCase.Planner,
        handover: @escaping ProgramStart.Handover,
        finish: @escaping (Result) -> Void
    ) {
        self.init(replicas.request, on: replicas, plan, handover: handover, finish: finish)
        replicas.start(for: self, restart: usage.lifetime == nil ? .always : .onFailure, then: warmUp)
    }

    func report(_ rule: ClientRule, _ severity: RuleFinding.Severity, _ message: String) {
        rules.report(RuleFinding(rule, severity, message).at(now, request: nil))
    }

    /// Records how slow the program is. That only violates the rule if the user has set a limit.
    ///
    /// - Parameter start: the beginning of that time, if it doesn't end now.
    func measure(_ rule: ClientRule, _ time: Duration, since start: Instant? = nil, _ behavior: String) {
        if let limit = replicas.exam.limits[rule], time > limit, rule != .forgetsState {
            let message = "the program \(behavior), but the limit is \(GoDuration.format(limit))"
            rules.report(RuleFinding(rule, .violation, message).at(start.map { $0 + time } ?? now, request: nil))
        }
        measurements = ExamReport.Measurement.worst(
            of: measurements + [.init(rule: rule, time: time, message: behavior)]
        )
    }

    func recordLackOfState(of replica: Replica) {
        doubt =
            "although Consul is healthy, reading the state of \(replica.name) fails with " + replica.stateError
    }

    // MARK: Observing

    var needsStates: Bool {
        isWarm && (!model.indicators.isEmpty || !model.claims.isEmpty || replicas.exam.claim != nil)
    }

    func tick() {
        guard replicas.log.flood == nil else { return replicas.stop() }

        claims.forEach { $0.tick() }
        for replica in replicas.all where usage.lifetime != nil && replica.hasFinished && !rules.hasHadFaults {
            if let lock = replica.locks.first {
                report(.leaksSessions, .warning, "the job has finished, but has left \(lock.key) locked")
            }
        }
        guard hasBegunFaults else { return }

        data.update()
        let suspects = rules.hasActiveFaults ? data.instances.values.flatMap { $0.map(\.name) } : []
        impairedInstances = suspects.filter {
            testbed.state.isImpaired(instance: $0, from: replicas.all.map(\.agent))
        }
        hasImpairedInstances = hasImpairedInstances || !impairedInstances.isEmpty
        calls.tick()
        for replica in replicas.all {
            observers[replica.name]?.tick()
        }
        replicas.expectsChange = isStatePending && !rules.isInOutage
        // A real port doesn't count the connections that it refuses, but a virtual one does.
        if !hasHadEffect, rules.hasHadFaults, !usage.isVirtual || !rules.isInOutage,
            replicas.exposure.affected == 0
        {
            hasHadEffect = !rules.unmet.isEmpty
        }
    }

    private func state(of replica: Replica) -> ProgramState? {
        guard let text = replica.state else { return nil }

        if parsed[replica.name]?.text != text || parsed[replica.name]?.indexes != data.indexes {
            parsed[replica.name] = (text, data.indexes, ProgramState(text, aliases: data.aliases))
        }
        return parsed[replica.name]?.state
    }

    func sampled() {
        let states = replicas.all.map(state)
        for case (let replica, let state?) in zip(replicas.all, states) {
            let hasClaim = replicas.exam.claim.flatMap { replica.state?.contains($0) } == true
            let counts = features.map { state[$0] } + [hasClaim ? 1 : 0]
            if featureCounts.updateValue(counts, forKey: replica.name) != counts {
                noteState(of: replica)
            }
        }
        claims.forEach { $0.compare(states) }
        for (replica, state) in zip(replicas.all, states) {
            observers[replica.name]?.compare(state)
        }
    }

    /// Adds the latest state to the timeline. Of a long one, it shows only the learned places.
    func noteState(of replica: Replica) {
        var text = replica.state?.split(whereSeparator: \.isWhitespace).joined(separator: " ") ?? ""
        if text.count > 240, !features.isEmpty, let state = state(of: replica) {
            text = state.excerpt(around: features)
        }
        testbed.note("has the state " + text, from: replica.name, isEvidence: true)
        if replica === replicas.all[0], states.count < Self.maxStates {
            states.append(.array([.seconds(now - replicas.log.faults.start), .string(text.shortened(to: 500))]))
        }
    }

    func record(_ request: JournalEntry, of replica: Replica) {
        observers[replica.name]?.record(request)
        guard !request.hasFailed, let access = request.access, access.isRead else { return }

        calls.recordSuccess(of: request)
        if let index = request.responseIndex, access.usesServers {
            hasGotLowerIndex = hasGotLowerIndex || index < indexes[access.target, default: 0]
            indexes[access.target] = index
        }
        if !hasHadEffect,
            rules.scheduleFaults.hitInstances && request.service != nil || !testbed.state.variations.isEmpty
        {
            hasHadEffect = true
        }
    }

    /// Without a rival, a single replica gets its lock back after the lock-delay, and never has to stop working.
    func lost(_ locks: [ClusterInspector.HeldLock]) {
        // Other faults would affect the rival too.
        guard hasBegunFaults, has(.sessionGone), Set(faults).count == 1, replicas.all.count == 1, !locks.isEmpty,
            rivalCount < faults.count, !replicas.rivals.contains(where: \.isActive)
        else { return }

        rivalCount += 1
        replicas.startRivals(for: locks)
        for rival in replicas.rivals {
            testbed.after(rival.lock.lockDelay + Self.rivalTime, rival.release)
        }
    }

    func has(_ failure: FailureMode) -> Bool {
        faults.contains { if case .fail(failure, _) = $0 { true } else { false } }
    }

    // MARK: Faults

    private func warmUp() {
        // A running program only has to show its usual calls.
        let startup = firstFaults == nil ? max(usage.round, usage.startupTime) : .zero
        let pause = min(usage.services.compactMap(\.longestPause).max() ?? .zero, Self.maxCallPause)
        let usual = max(replicas.exam.warmUpTime, max(startup, pause) + .seconds(5))
        replicas.wait(min(usual, (usage.lifetime ?? usual * 3) / 3)) { [self] in
            isWarm = true
            replicas.recordEvent()
            replicas.wait(
                usage.lifetime == nil
                    ? usage.round + model.settlingTime + max(.seconds(30), usage.durations.takeover) : .zero,
                orUntil: isReady,
                then: playFaults
            )
        }
    }

    private func isReady() -> Bool {
        // A job may hold its lock only now and then.
        if usage.has(\.isAcquire), replicas.all.allSatisfy(\.locks.isEmpty) {
            return false
        }
        if !model.claims.isEmpty, !claims.contains(where: \.hasSeenClaim) {
            return false
        }
        return !needsStates
            || replicas.all.filter(usage.hasAllLocks).map(state).allSatisfy { state in
                guard let state else { return false }
                return !model.indicators.contains {
                    $0.isExercised && $0.signature.isLost(in: state, knownPlaces: model.places)
                }
            }
    }

    private func playFaults() {
        if let idle = replicas.all.first(where: {
            $0.firstRequest == nil && ($0.lastExit != nil || replicas.requests.isEmpty)
        }) {
            let advice =
                "if copies of the program conflict over a port or a file, use $EXAM_PORT and $TMPDIR, or -jobs 1"
            return replicas.stop(
                because: "\(idle.name) \(idle.lastExit?.summary ?? "runs"), but sends no request: \(advice)"
            )
        }

        hasBegunFaults = true
        firstFaults = firstFaults ?? now
        delay = now - (firstFaults ?? now)
        rules.expect(usage.activities, maxAwaitedWait: usage.durations.maxAwaitedWait)
        testbed.omitSetupFromTimeline()
        calls.tick()
        for replica in replicas.all {
            observers[replica.name] = state(of: replica).map { StateObserver(of: replica, startingWith: $0, in: self) }
            if needsStates, replica.state == nil, usage.hasAllLocks(replica) {
                recordLackOfState(of: replica)
            }
        }

        let period = usage.outage + usage.durations.faultPeriodMargin
        func end(of fault: ScheduledFault, orElse time: Duration) -> Duration {
            (fault.injection.lifetime ?? fault.length).map { fault.at + $0 } ?? max(time, fault.at + .seconds(1))
        }

        let length = schedule.faults?.map { end(of: $0, orElse: period) }.max() ?? period
        // A fault for a single request needs no more time once it has met that.
        let isOfRequests = !faults.contains(where: \.isVariation)
        let minLength =
            schedule.faults?.map { end(of: $0, orElse: isOfRequests ? $0.at + .seconds(30) : period) }.max() ?? period
        replicas.stopOnError { try replicas.log.playDefaultFaults(for: max(period, length)) }

        let start = now
        let areOver = { [self] in now >= start + minLength && !rules.hasActiveFaults }
        let canChange = { [self] in now - start >= .seconds(10) && !changesDuringFaults.isEmpty }
        let starts = schedule.faults?.map { start + $0.at }.sorted() ?? []
        let isLong = starts.contains { $0 > start + period }
        let steps: [ReplicaSet.Step] = [
            { self.keepChanging(between: isLong ? starts : [], then: $0) },
            { self.replicas.wait(start + length - self.now, orUntil: { areOver() || canChange() }, then: $0) },
            { self.exercise(self.changesDuringFaults[...], then: $0) },
            { self.replicas.wait(start + length - self.now, orUntil: areOver, then: $0) },
        ]
        replicas.perform(steps) { [self] in check(after: start...min(now, start + length)) }
    }

    /// A sequence of schedules lists only their faults, but its violation can also need their changes of the data.
    ///
    /// - Parameter starts: those of the faults, in order.
    private func keepChanging(between starts: [Instant], then resume: @escaping () -> Void) {
        guard let nextFault = starts.first(where: { $0 > now }) else { return resume() }

        let latestChange = nextFault - (usage.round + model.settlingTime + .seconds(2)) * 2
        let canChange = { [self] in
            now < latestChange && !rules.hasActiveFaults && !rules.isInOutage && !isStatePending
        }
        replicas.wait(nextFault - now, orUntil: canChange) { [self] in
            let all = canChange() ? changes : []
            let selected = all.dropFirst(changesBetweenFaults % max(1, all.count)).prefix(1)
            exercise(selected) { [self] in
                changesBetweenFaults += selected.count
                keepChanging(between: starts, then: resume)
            }
        }
    }

    private func check(after window: ClosedRange<Instant>) {
        // A poll that has stopped is only late after more than a round. If that is long, the data changes meanwhile.
        let end = window.upperBound + usage.round * 2 + .seconds(10)
        let overlaps = usage.round > .seconds(60) && !faults.isEmpty && !rules.scheduleFaults.hitInstances
        let steps: [ReplicaSet.Step] = [
            { self.replicas.wait(overlaps ? .seconds(30) : end - self.now, then: $0) },
            awaitLowerIndex,
            restoreLostData,
            { self.calls.check(self.faults, during: window, then: $0) },
            recover,
            exerciseChanges,
        ]
        let awaitPolls: ReplicaSet.Step = { [self] next in
            rules.restartRecovery()
            replicas.wait(end - now, then: next)
        }
        replicas.perform(
            steps + (overlaps ? [awaitPolls, recover] : lifeOfKeys) + [awaitReadableStates],
            then: complete
        )
    }

    private var lacksLowerIndex: Bool { (has(.indexGoesBack) || has(.startsEmpty)) && !hasGotLowerIndex }

    /// An agent repeats the whole wait after an election, so the program's first query may have timed out.
    private func awaitLowerIndex(then resume: @escaping () -> Void) {
        guard usage.isVirtual, lacksLowerIndex else { return resume() }
        replicas.wait(usage.longestWait * 2, orUntil: { !self.lacksLowerIndex }, then: resume)
    }

    /// Must follow `awaitLowerIndex`, because the restored data can get a higher index than it had before.
    private func restoreLostData(then resume: @escaping () -> Void) {
        guard has(.startsEmpty) else { return resume() }

        data.restoreLostData()
        replicas.wait(usage.round + .seconds(10), then: resume)
    }

    /// The changes that the state has followed. Each seed starts with another one.
    private var changes: [DataChange] {
        let all = model.indicators.filter { $0.isExercised && (!$0.isOfPort || schedule.faults == []) }.map(\.change)
        let first = Int(schedule.seed / 2 % UInt64(max(1, all.count)))
        return (all[first...] + all[..<first]).filter { data.isOn($0) == false }
    }

    private var oneChangePerSource: [DataChange] {
        var sources: Set<DataSource> = []
        return changes.filter { sources.insert($0.source).inserted }
    }

    private var changesDuringFaults: [DataChange] {
        // A change could repair a state that has been wrong since a start.
        guard let observer = observers[replicas.all[0].name], !rules.scheduleFaults.hitProcesses else { return [] }

        // The program misses a change at the end of an outage, and has to catch up.
        guard !rules.isInOutage else {
            // If a fault has made one, a second change could repair the state.
            guard !rules.scheduleFaults.hitInstances || data.changedSources.isEmpty else { return [] }
            return rules.outageEnd.map { $0 - now <= .seconds(3) } == true ? Array(changes.prefix(1)) : []
        }
        let isUntidy = !testbed.state.variations.isEmpty
        guard isUntidy || usage.services.contains(where: { observer.isSpared($0.source) }) else { return [] }
        return Array(changes.filter { isUntidy || observer.isSpared($0.source) }.prefix(Self.maxChangesAfterFaults))
    }

    // MARK: Recovery

    private var isStatePending: Bool { observers.values.contains(where: \.isPending) }

    private func awaitState(after time: Duration = .seconds(2), then resume: @escaping () -> Void) {
        replicas.wait(time) { [self] in
            replicas.wait(rules.maxRecoveryTime, orUntil: { [self] in !isStatePending }, then: resume)
        }
    }

    /// Switches each change on and off, and waits for the state after each step.
    private func exercise(
        _ changes: ArraySlice<DataChange>,
        for time: Duration = .seconds(2),
        then resume: @escaping () -> Void
    ) {
        guard let change = changes.first, !observers.values.contains(where: \.hasReported) else { return resume() }

        func set(_ isOn: Bool, then resume: @escaping () -> Void) {
            data.set(change, isOn: isOn)
            awaitState(after: time, then: resume)
        }
        set(true) { set(false) { [self] in exercise(changes.dropFirst(), for: time, then: resume) } }
    }

    /// The replica that its supervisor has not repaired yet. A standby may exit for as long as another one leads.
    private var crashingReplica: Replica? {
        replicas.all.first { replica in
            guard let exit = replica.lastExit, exit.status != 0 || usage.lifetime == nil,
                !replicas.all.contains(where: { $0 !== replica && !$0.locks.isEmpty })
            else { return false }
            return replica.runningSince.map { now - $0 < Replica.minUptime } ?? true
        }
    }

    /// Waits until each obligation is met or overdue.
    private func recover(then resume: @escaping () -> Void) {
        var nextCheck = now + .seconds(2)
        let exitDeadline = now + rules.retryTime
        let roundEnd = now + usage.round + usage.longestWait + .seconds(30)
        let hasRecovered = { [self] in
            guard now >= nextCheck else { return false }
            if let time = replicas.log.continueRecovery() {
                nextCheck = now + time
                return false
            }
            // The rules don't wait for a skipped one, but that is cheaper than another start.
            if !replicas.request.skippedRules.isEmpty, now < roundEnd, rules.hasStalledClient {
                nextCheck = now + .seconds(5)
                return false
            }
            guard crashingReplica == nil else { return now > exitDeadline }
            return !isStatePending && !claims.contains(where: \.isPending)
                && !replicas.rivals.contains(where: \.isActive)
        }
        replicas.wait(rules.maxRecoveryTime, orUntil: hasRecovered) { [self] in
            if let replica = crashingReplica, replica.quickExits > 1, let exit = replica.lastExit {
                report(
                    .exits,
                    .violation,
                    "although Consul is healthy, \(replica.name) \(exit.summary) after each restart"
                )
                return replicas.stop()
            }
            // Without that rule, the recovery doesn't wait for a request that never ends.
            let isWaiting =
                rules.options.disabledRules.contains(.noTimeout)
                && replicas.all.contains { rules.isWaiting(process: $0.name) }
            rules.hasStalledClient || isWaiting ? replicas.stop() : resume()
        }
    }

    /// A state that could be read before the faults must come back. A published service registry has deadlocked here.
    private func awaitReadableStates(then resume: @escaping () -> Void) {
        let unreadable = { [self] in
            replicas.all.first {
                observers[$0.name] != nil && $0.runningSince != nil && $0.state == nil && usage.hasAllLocks($0)
            }
        }
        guard unreadable() != nil else { return resume() }

        let limit = rules.retryTime + usage.round + usage.longestWait
        replicas.wait(limit, orUntil: { unreadable() == nil }) { [self] in
            guard let replica = unreadable() else { return resume() }

            let failure = "reading the state of \(replica.name) still fails with \(replica.stateError)"
            report(.recoversSlowly, .violation, "\(limit.roughText) after the recovery, \(failure)")
            replicas.stop()
        }
    }

    private func exerciseChanges(then resume: @escaping () -> Void) {
        // A program may reload everything for each change, so later schedules take turns with the kinds of change.
        // A fresh start has all of them, and can therefore confirm any violation.
        let selected = delay == .zero ? changes : oneChangePerSource
        let hasAll = delay == .zero && usage.isVirtual || schedule.faults == []
        exercise(selected.prefix(hasAll ? .max : Self.maxChangesAfterFaults), then: resume)
    }

    /// Without faults, each key goes through the rest of its life: it is empty, deleted, and created again.
    private var lifeOfKeys: [ReplicaSet.Step] {
        let keys = usage.keys.filter { $0.isReadAgain && $0.value?.isEmpty == false }
        guard schedule.faults == [], usage.lifetime == nil, !keys.isEmpty else { return [] }

        let changes = keys.prefix(usage.isVirtual ? 12 : 2).flatMap { key in
            ["", nil].map { DataChange(source: key.source, kind: .value(from: key.value, to: $0)) }
        }
        let change: ReplicaSet.Step = { [self] next in
            rules.recordUnusualData()
            exercise(changes[...], for: usage.round + .seconds(12), then: next)
        }
        // A watch that has stopped is only late after more than its wait.
        let time = (usage.round + min(usage.longestWait, usage.reactionTimeout)) * 2
        return [change, { self.replicas.wait(time, then: $0) }, recover, exerciseChanges]
    }

    // MARK: The outcome

    /// Passed if the program has received the faults.
    private var evidence: Verdict {
        let exposure = replicas.exposure
        let hasEffect = hasHadEffect || exposure.affected > 0
        var gaps: [String] = []
        if lacksLowerIndex {
            gaps = ["the program never received the lower index"]
        } else if !hasEffect, schedule.faults != [] {
            gaps = ["the fault affected none of the program's requests"]
        }

        let detail = exposure.affected > 0 ? "\(exposure.affected) affected by a fault" : ""
        let evidence = Verdict.Evidence(exposure.requests, "request", detail: detail)
        return Verdict(violation: nil, gaps: gaps, evidence: evidence, otherwise: Exposure.noRequest)
    }

    private func addFinalFindings() {
        if let (start, time, request, hasGivenUp) = rules.slowestWait {
            measure(
                .noTimeout,
                time,
                since: start,
                "\(hasGivenUp ? "gives up" : "still waits") after \(time.roughText) on \(request)"
            )
            if !hasGivenUp, !usage.isVirtual, time > .seconds(70) {
                report(.noTimeout, .notChecked, Self.lackOfTime)
            }
        }
        for replica in replicas.all {
            if let exit = replica.lastExit, let success = replica.firstSuccess, success > exit.at,
                !rules.scheduleFaults.hitProcesses
            {
                measure(.exits, success - exit.at, "\(exit.summary), and works \((success - exit.at).roughText) later")
            }
        }
        if usage.has(\.isAcquire), !claims.contains(where: \.hasSeenClaim), usage.lifetime == nil {
            report(
                .keepsLostLock,
                .notChecked,
                "print with -state whether the program leads, and name that text with -claim if it isn't learned"
            )
        }
        if rules.scheduleFaults.hitOthers, testbed.journal.mayLackRefusals {
            report(.noBackOff, .notChecked, "a real port can't count the connections that it refuses")
        }
        if !usage.services.isEmpty, rules.scheduleFaults.hitInstances, !usage.services[0].isCalled,
            !model.showsInstances
        {
            report(.ignoresHealthChecks, .notChecked, "print the instances in use with -state")
        }
    }

    func stopped(because gap: String?) {
        finish(result ?? makeResult(gap: gap))
    }

    private func makeResult(gap: String?) -> Result {
        if gap == nil, replicas.log.flood == nil {
            addFinalFindings()
        }

        var outcome = replicas.log.finishExam(
            evidence: evidence,
            exposure: replicas.exposure,
            isInRealTime: !usage.isVirtual
        )
        outcome.faults.delay = delay
        let lackOfData = outcome.violations.isEmpty ? replicas.lackOfSuccess ?? doubt : nil
        outcome.add(gaps: [gap ?? lackOfData].compactMap { $0 })
        let isUndecided = outcome.violations.isEmpty && !rules.unmet.isEmpty
        return Result(outcome: outcome, measurements: measurements, states: states, isUndecided: isUndecided)
    }

    // MARK: The next schedule

    /// Hands the program over to the next schedule if it is as it was before the faults. Otherwise stops it.
    private func complete() {
        let result = makeResult(gap: nil)
        self.result = result
        // Only the setup can restore all data. A state that a fault has kept from following may stay that way.
        let isDamaged = rules.scheduleFaults.hitOthers && observers.values.contains(where: \.hasReported)
        let mayKeepFailing = result.outcome.faults.leavesVariation && !result.violatedRules.isEmpty
        guard usage.isVirtual, usage.lifetime == nil, !usage.activities.isEmpty,
            !isDamaged, result.outcome.gaps.isEmpty, !has(.startsEmpty), !mayKeepFailing
        else { return replicas.stop() }

        testbed.healAndRevertVariations()
        let isRestored = { [self] in
            data.acceptMoves() && testbed.state.variations.isEmpty && !rules.isInOutage
                && replicas.all.allSatisfy { $0.runningSince != nil }
                && usage.hasAllLocks(replicas.all[0]) && claims.allSatisfy(\.isSettled)
                && observers.values.allSatisfy(\.agrees)
        }
        replicas.wait(usage.round + .seconds(30), orUntil: isRestored) { [self] in
            let known = result.violatedRules
            if rules.findings().contains(where: { $0.severity == .violation && !known.contains($0.rule) }) {
                self.result = nil
            }
            guard self.result != nil, isRestored(), !replicas.host.hasGaps,
                rules.endSchedule(longestPause: usage.round + usage.longestWait), let request = handover(result)
            else { return replicas.stop() }

            let next = ExamRun(
                request,
                on: replicas,
                .init(usage: usage, model: model),
                handover: handover,
                finish: finish
            )
            next.data = data
            next.indexes = indexes
            next.firstFaults = firstFaults
            replicas.resume(with: request, for: next)
            next.warmUp()
        }
    }
}
