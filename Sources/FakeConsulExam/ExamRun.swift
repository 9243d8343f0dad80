// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Performs one schedule on the replicas of a program, and checks all rules. It doesn't matter who has chosen it.
///
/// It injects the faults, makes the changes that have a time, waits for the recovery, and makes the other changes.
final class ExamRun: ReplicaObserver {
    struct Request: Sendable {
        var name: String
        var settings: RunSettings
        var replicas = 1
        /// The rules that need no further example.
        var skippedRules: Set<ClientRule> = []
        /// False once the report says that a standby doesn't follow the data, so that no run waits for that again.
        var awaitsStandbys = true
    }

    struct Result: Sendable {
        var outcome: SimulationOutcome
        let entries: [ScheduleEvidence.Entry]
        let measurements: [ExamReport.Measurement]
        /// The changes of the first replica's state, as `[seconds, text]`.
        let states: [JSONValue]
        /// True if the recovery has ended before a rule could decide.
        let isUndecided: Bool
        var record = RunRecord()
        var secrets: SecretFilter = SecretFilter()

        var violatedRules: Set<ClientRule> { Set(outcome.violations.map(\.rule)) }

        /// Returns nil if the program has received what a test case is about: its first fault, and its own changes.
        func lackOfEvidence(for testCase: RunSchedule) -> String? {
            guard outcome.evidence.isPass else { return outcome.evidence.reason }

            // The run may have aimed that fault at another instance.
            let main = testCase.faults?.first
            func isMain(_ fault: ScheduledFault) -> Bool {
                fault.at == main?.at && fault.injection.fault.kind == main?.injection.fault.kind
            }

            let missed = entries.first { entry in
                let isEssential = entry.fault.map(isMain) ?? (testCase.changes != nil)
                return isEssential && entry.delivery != .received
            }
            return missed.map { "a step was \($0.delivery.rawValue): \($0.summary)" }
        }
    }

    let replicas: ReplicaSet
    private(set) lazy var data = DataSwitch(on: testbed, for: usage)
    private(set) lazy var claims =
        model.claims.isEmpty ? [ClaimObserver(of: nil, in: self)] : model.claims.map { ClaimObserver(of: $0, in: self) }
    private var hasBegunFaults = false
    /// The reason why the run can't pass, although it has violated no rule.
    var doubt: String?
    private(set) var hasImpairedInstances = false

    private let plan: TestCase.Planner
    private let evidence: ScheduleEvidence
    private let finish: (Result) -> Void
    private let handover: ProgramStart.Handover
    private let faults: [Fault]
    /// The beginning of the first schedule's faults since the program's start, and the time from then to this one's.
    private var firstFaults: Instant?
    private var delay = Duration.zero
    /// Nil until the schedule is complete.
    private var result: Result?
    /// Nil until the faults begin.
    private var conditions: DataConditions?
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
    private var hasAimed = false
    /// False if the replicas already disagree without a fault, because ending every run would hide all other bugs.
    private var endsAtTwoLeaders = false
    private var runRecord = RunRecord()

    static let lackOfTime = #"real time is too short to tell "never" from "late": use virtual time, or -limit"#
    /// The longest pause between calls that a warm-up waits for.
    private static let maxCallPause = Duration.seconds(120)
    private static let rivalTime = Duration.seconds(15)
    private static let maxStates = 100

    var usage: ProgramUsage { plan.usage }
    var model: StateModel { plan.model }
    private var testbed: Testbed { replicas.testbed }
    private var rules: RuleChecker { replicas.log.rules }
    private var schedule: RunSchedule { replicas.settings.schedule }
    private var changes: [ScheduledChange] { schedule.changes ?? [] }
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
        self.plan = plan
        evidence = ScheduleEvidence(of: replicas)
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

    /// - Parameter request: the request that the timeline must show.
    func report(
        _ rule: ClientRule,
        _ severity: RuleFinding.Severity,
        _ message: String,
        about source: DataSource? = nil,
        by request: JournalEntry? = nil
    ) {
        var finding = RuleFinding(rule, severity, message).at(now, request: request?.number)
        finding.subject = source?.name ?? ""
        rules.report(finding)
    }

    /// Records how slow the program is. That only violates the rule if the user has set a limit.
    ///
    /// - Parameter start: the beginning of that time, if it doesn't end now.
    func measure(
        _ rule: ClientRule,
        _ time: Duration,
        since start: Instant? = nil,
        _ behavior: String,
        by request: JournalEntry? = nil
    ) {
        if let limit = replicas.exam.limits[rule], time > limit, rule != .forgetsState {
            let message = "the program \(behavior), but the limit is \(GoDuration.format(limit))"
            let end = start.map { $0 + time } ?? now
            rules.report(RuleFinding(rule, .violation, message).at(end, request: request?.number))
        }
        measurements = ExamReport.Measurement.worst(
            of: measurements + [.init(rule: rule, time: time, message: behavior)]
        )
    }

    /// Records what a rule requires, for a saved scenario. Call it before each report or measurement.
    func require(_ requirement: RunRecord.Requirement, for rule: ClientRule) {
        if !rules.hasReported(rule) {
            runRecord.requirements[rule] = requirement
        }
    }

    func recordLackOfState(of replica: Replica) {
        doubt = """
            although Consul is healthy, reading the state of \(replica.name) fails with \(replica.stateError): \
            pass a -state that always responds, or a longer -warm-up
            """
    }

    // MARK: Observing

    var needsStates: Bool { isWarm && replicas.exam.state != nil && usage.lifetime == nil }

    func setupEnded() {}

    func tick() {
        guard replicas.log.flood == nil, replicas.settings.diagnosedRule.map(rules.hasReported) != true else {
            return replicas.stop()
        }

        claims.forEach { $0.tick() }
        for replica in replicas.all where usage.lifetime != nil && replica.hasFinished && !rules.hasHadFaults {
            if let lock = replica.locks.first {
                report(.leaksSessions, .warning, "the job has finished, but has left \(lock.key) locked")
            }
        }
        guard hasBegunFaults else { return }
        guard !(endsAtTwoLeaders && rules.hasReported(.twoLeaders)) else { return replicas.stop() }

        updateConditions()
        for replica in replicas.all {
            observers[replica.name]?.tick()
        }
        replicas.expectsChange = isStatePending && !rules.isInOutage
        evidence.tick()
    }

    /// Passes any change of the data on to the observers.
    func updateConditions() {
        data.update()
        let variations = testbed.state.variations
        let mayBeImpaired = rules.hasActiveFaults || variations.contains(.noPort)
        let suspects = mayBeImpaired ? data.instances.values.flatMap { $0.map(\.name) }.sorted() : []
        let latest = DataConditions(
            indexes: data.indexes,
            change: data.current,
            variations: variations,
            impaired: suspects.filter { testbed.state.isImpaired(instance: $0, from: replicas.all.map(\.agent)) }
        )
        guard latest != conditions else { return }

        conditions = latest
        hasImpairedInstances = hasImpairedInstances || !latest.impaired.isEmpty
        calls.recordHealth()
        let expected = ExpectedState(of: data, under: latest)
        for replica in replicas.all {
            observers[replica.name]?.expect(expected)
        }
    }

    func sampled() {
        if hasBegunFaults {
            updateConditions()
        }

        let states = replicas.all.map(data.state)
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
        if let change = data.current, observers.values.contains(where: { $0.shows(change) }) {
            evidence.recordReceiptOfLatestChange()
        }
    }

    /// Adds the latest state to the timeline. Of a long one, it shows only the learned places.
    func noteState(of replica: Replica) {
        var text = replica.state?.split(whereSeparator: \.isWhitespace).joined(separator: " ") ?? ""
        if text.count > 240, !features.isEmpty, let state = data.state(of: replica) {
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
        evidence.recordRead(request, access)
        if hasBegunFaults, data.current?.source.isRead(by: request) == true {
            evidence.recordReceiptOfLatestChange()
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

    /// True if the schedule does nothing but fail a single request.
    var failsOneRequest: Bool {
        guard faults.count == 1, case .wire(let rule) = faults[0] else { return false }
        return rule.count == 1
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
                then: aimFaults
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
            || replicas.all.filter(usage.hasAllLocks).map(data.state).allSatisfy { state in
                guard let state else { return false }
                return !model.indicators.contains {
                    $0.isExercised && $0.signature.isLost(in: state, knownPlaces: model.places)
                }
            }
    }

    /// Begins the schedule again with another target if it would hit an instance that the program doesn't use.
    private func aimFaults() {
        guard !hasAimed, let testCase = TestCase.named(replicas.request.name) else { return playFaults() }

        data.update()
        let replica = replicas.all[0]
        let used = plan.instancesInUse(
            calls: replicas.calls.filter { $0.process == nil || $0.process == replica.name },
            state: data.state(of: replica)
        )
        guard let aimed = plan.aim(schedule.faults ?? [], of: testCase, at: used) else { return playFaults() }

        var request = replicas.request
        request.settings.schedule.faults = aimed
        hasAimed = true
        replicas.resume(with: request, for: self)
        warmUp()
    }

    private func playFaults() {
        if let idle = replicas.all.first(where: {
            $0.firstRequest == nil && ($0.lastExit != nil || replicas.requests.isEmpty)
        }) {
            let advice =
                "if copies of the program conflict over a port or a file, use $PORT and $TMPDIR, or -jobs 1"
            return replicas.stop(
                because: "\(idle.name) \(idle.lastExit?.summary ?? "runs"), but sends no request: \(advice)"
            )
        }

        let hasOneLeader = claims.allSatisfy { replicas.all.count(where: $0.isClaimed) == 1 }
        let isWanted = replicas.settings.diagnosedRule == nil && !rules.options.disabledRules.contains(.twoLeaders)
        endsAtTwoLeaders = hasOneLeader && isWanted
        hasBegunFaults = true
        firstFaults = firstFaults ?? now
        delay = now - (firstFaults ?? now)
        rules.expect(usage.activities, maxAwaitedWait: usage.durations.maxAwaitedWait)
        testbed.omitSetupFromTimeline()
        data.update()
        calls.recordHealth()
        for replica in replicas.all {
            observers[replica.name] = data.state(of: replica).map {
                StateObserver(of: replica, startingWith: $0, in: self)
            }
            if needsStates, replica.state == nil, usage.hasAllLocks(replica) {
                recordLackOfState(of: replica)
            }
        }

        let period = usage.outage + usage.durations.faultPeriodMargin
        recordStartOfFaults(period: period)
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
        make(changes.filter { $0.at != nil }[...], since: start) { [self] in
            replicas.wait(start + length - now, orUntil: areOver) { [self] in
                check(after: start...min(now, start + length))
            }
        }
    }

    private func recordStartOfFaults(period: Duration) {
        runRecord.warmUpTime = (now - (replicas.all[0].firstRequest ?? now)).roundedDown(to: .seconds(5))
        runRecord.start = now - runRecord.warmUpTime
        runRecord.faults = hasBegunFaults ? schedule.faults ?? [] : []
        runRecord.faultPeriod = period
        runRecord.aliases = data.aliases
        for replica in replicas.all {
            runRecord.states[replica.name] = replica.state
        }
    }

    private func check(after window: ClosedRange<Instant>) {
        // A poll that has stopped is only late after more than a round. If that is long, the data changes meanwhile.
        let end = window.upperBound + usage.round * 2 + .seconds(10)
        let overlaps =
            usage.round > .seconds(60) && rules.scheduleFaults.hitOthers && !rules.scheduleFaults.hitInstances
        let steps: [ReplicaSet.Step] = [
            { self.replicas.wait(overlaps ? .seconds(30) : end - self.now, then: $0) },
            awaitLowerIndex,
            restoreLostData,
            { self.calls.check(self.faults, during: window, then: $0) },
            recover,
            { self.make(self.changes.filter { $0.at == nil }[...], since: window.lowerBound, then: $0) },
        ]
        let awaitPolls: ReplicaSet.Step = { [self] next in
            rules.restartRecovery()
            replicas.wait(end - now, then: next)
        }
        replicas.perform(steps + (overlaps ? [awaitPolls, recover] : []) + [awaitReadableStates], then: complete)
    }

    /// An agent repeats the whole wait after an election, so the program's first query may have timed out.
    private func awaitLowerIndex(then resume: @escaping () -> Void) {
        guard usage.isVirtual, evidence.lacksLowerIndex else { return resume() }
        replicas.wait(usage.longestWait * 2, orUntil: { !self.evidence.lacksLowerIndex }, then: resume)
    }

    /// Must follow `awaitLowerIndex`, because the restored data can get a higher index than it had before.
    private func restoreLostData(then resume: @escaping () -> Void) {
        guard has(.startsEmpty) else { return resume() }

        runRecord.restoredAt = now
        data.restoreLostData()
        replicas.wait(usage.round + .seconds(10), then: resume)
    }

    // MARK: Changes

    private var isStatePending: Bool { observers.values.contains(where: \.isPending) }

    /// Makes one change after the other, until the state has missed one.
    private func make(_ entries: ArraySlice<ScheduledChange>, since start: Instant, then resume: @escaping () -> Void) {
        guard let entry = entries.first, !observers.values.contains(where: \.hasReported) else { return resume() }
        guard let change = plan.change(for: entry) else {
            let advice = "print that, or remove it from the schedule"
            return replicas.stop(
                because: "the schedule changes \(entry.target), which the state doesn't show: \(advice)"
            )
        }

        let rest = entries.dropFirst()
        var steps: [ReplicaSet.Step] = [
            { self.replicas.wait(start + (entry.at ?? .zero) - self.now, then: $0) },
            { self.switchOnAndOff(change, as: entry, then: $0) },
        ]
        if change.isUnusual, entry.at == nil, rest.first.flatMap(plan.change)?.isUnusual != true {
            steps += [awaitStoppedWatches, recover]
        }
        replicas.perform(steps) { [self] in make(rest, since: start, then: resume) }
    }

    private func switchOnAndOff(_ change: DataChange, as entry: ScheduledChange, then resume: @escaping () -> Void) {
        let isMade = data.isOn(change) == false && data.set(change, isOn: true)
        evidence.record(change, isMade: isMade)
        guard isMade else { return resume() }

        runRecord.changes.append((now, change, true))
        replicas.log.faults.record(entry, summary: change.fact(isOn: true))
        if change.isUnusual {
            rules.recordUnusualData()
        }

        let awaitRead: ReplicaSet.Step = { [self] next in
            replicas.wait(change.isUnusual ? usage.round + .seconds(12) : .seconds(2), then: next)
        }
        let awaitState: ReplicaSet.Step = { [self] next in
            replicas.wait(RuleChecker.maxRecoveryTime, orUntil: { !self.isStatePending }, then: next)
        }
        // A fault can make that impossible for a while.
        let undo: ReplicaSet.Step = { [self] next in
            replicas.wait(RuleChecker.maxRecoveryTime, orUntil: { self.data.set(change, isOn: false) }) { [self] in
                runRecord.changes.append((now, change, false))
                next()
            }
        }
        replicas.perform([awaitRead, awaitState, undo, awaitRead, awaitState], then: resume)
    }

    /// A watch that has stopped without an error is only late after more than its wait.
    private func awaitStoppedWatches(then resume: @escaping () -> Void) {
        replicas.wait((usage.round + min(usage.longestWait, usage.reactionTimeout)) * 2, then: resume)
    }

    // MARK: Recovery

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
        replicas.wait(RuleChecker.maxRecoveryTime, orUntil: hasRecovered) { [self] in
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
            replicas.all.first { observers[$0.name]?.mustRespond == true && $0.state == nil }
        }
        guard unreadable() != nil else { return resume() }

        let limit = rules.retryTime + usage.round + usage.longestWait
        replicas.wait(limit, orUntil: { unreadable() == nil }) { [self] in
            guard let replica = unreadable() else { return resume() }

            let failure = "\(replica.name) has stopped serving: reading its state fails with \(replica.stateError)"
            report(.doesNotRecover, .violation, "\(limit.roughText) after the recovery, \(failure)")
            replicas.stop()
        }
    }

    // MARK: The outcome

    private func addFinalFindings() {
        if let (start, time, request, hasGivenUp) = rules.slowestWait {
            measure(
                .noTimeout,
                time,
                since: start,
                "\(hasGivenUp ? "gives up" : "still waits") after \(time.roughText) on \(request)"
            )
            if !hasGivenUp, !usage.isVirtual, time > ClientRule.usualTimeout {
                report(.noTimeout, .notChecked, Self.lackOfTime)
            }
        }
        for replica in replicas.all {
            if let exit = replica.lastExit, let success = replica.firstSuccess, success > exit.at,
                !rules.scheduleFaults.hitProcesses
            {
                measure(.exits, success - exit.at, "\(exit.summary), and works \((success - exit.at).roughText) later")
                // consul-announcer ends the healthy service that it wraps.
                if usage.registers, !usage.readsData, !usage.hasSharedData, rules.scheduleFaults.hitOthers {
                    report(.exits, .warning, "the program needs Consul only to register, but " + exit.summary)
                }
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

    /// A bug that the report already has can explain a lack of responses or states, as servicecatalog's deadlock does.
    private var lackOfData: String? {
        let known = replicas.request.skippedRules
        let hasStopped = !known.isEmpty && (rules.hasStalledClient || rules.hasReported(.doesNotRecover))
        let lackOfSuccess = known.contains(.sendsFailingRequests) ? nil : replicas.lackOfSuccess
        return lackOfSuccess ?? (hasStopped ? nil : doubt)
    }

    private func makeResult(gap: String?) -> Result {
        if gap == nil, replicas.log.flood == nil {
            addFinalFindings()
        }

        var outcome = replicas.log.finishExam(
            evidence: evidence.verdict,
            exposure: replicas.exposure,
            isInRealTime: !usage.isVirtual
        )
        outcome.faults.delay = delay
        outcome.add(gaps: [gap ?? (outcome.violations.isEmpty ? lackOfData : nil)].compactMap { $0 })
        let isUndecided = outcome.violations.isEmpty && !rules.unmet.isEmpty
        runRecord.datacenter = replicas.datacenter
        runRecord.inventedServices = replicas.services.blocksOfInventedServices
        if !hasBegunFaults {
            recordStartOfFaults(period: .zero)
        }
        return Result(
            outcome: outcome,
            entries: evidence.entries,
            measurements: measurements,
            states: states,
            isUndecided: isUndecided,
            record: runRecord,
            secrets: testbed.secrets
        )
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
            // The driver only withdraws such violations when the run ends.
            let isDoubtful = !known.isEmpty && replicas.host.encounters.contains(where: \.limitation.isRefusedChange)
            guard self.result != nil, isRestored(), !replicas.host.hasGaps, !isDoubtful,
                rules.endSchedule(longestPause: usage.round + usage.longestWait), let request = handover(result)
            else { return replicas.stop() }

            let next = ExamRun(request, on: replicas, plan, handover: handover, finish: finish)
            next.data = data
            next.evidence.indexes = evidence.indexes
            next.firstFaults = firstFaults
            replicas.resume(with: request, for: next)
            next.warmUp()
        }
    }
}
