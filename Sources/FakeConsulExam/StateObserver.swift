// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Checks that the state of one replica follows Consul's data, keeps it in an outage, and can be read.
final class StateObserver {
    /// One indicator in this run.
    private final class Item {
        let indicator: Indicator
        var expectation = ExpectedState.Expectation.shows(isOn: false)
        /// The latest change of the expectation.
        var changedAt: Instant
        /// The latest time at which a fault has kept the program from following.
        var hinderedAt: Instant?
        /// True if the state has agreed with the data in its latest sample since the change.
        var agrees = true
        /// True if the latest sample of the state has shown the original data.
        var isOriginal = true
        var isReported = false
        var retention: Retention

        var change: DataChange { indicator.change }
        var signature: Signature { indicator.signature }
        var disagrees: Bool { !agrees && expectation.isOn != nil }

        init(_ indicator: Indicator, at now: Instant) {
            self.indicator = indicator
            changedAt = now
            retention = Retention(at: now)
        }
    }

    private unowned let run: ExamRun
    private let replica: Replica
    /// True if the replica has shown its first state without its locks.
    private let wasStandby: Bool
    private var followsAsStandby: Bool
    private var items: [Item] = []
    private var expected: ExpectedState
    private var incarnation: Int?
    /// The lowercased names of the services whose lookups the active faults have failed, and nil for other requests.
    private var failures: Set<String?> = []
    /// The true instances of each service for which the program has got a false, empty list. Until they change, the
    /// index stays the same, and so the program may skip the responses.
    private var concealed: [DataSource: [DataSwitch.Instance]] = [:]
    private var outage: ClosedRange<Instant>?
    /// The latest sample that the running process has responded to, and the first since then that it has not.
    private var samples: (readable: Instant, unreadable: Instant?)?

    private static let minRetention = Duration.seconds(300)
    private static let unreadableTimeForWarning = Duration.seconds(30)

    private var retentionTime: Duration { run.replicas.exam.limits[.forgetsState] ?? Self.minRetention }
    private var now: Instant { run.replicas.now }
    private var rules: RuleChecker { run.replicas.log.rules }

    /// - Parameter state: the state before the faults. Features can differ between starts, so only its own count.
    init(of replica: Replica, startingWith state: ProgramState, in run: ExamRun) {
        self.run = run
        self.replica = replica
        wasStandby = !run.usage.hasAllLocks(replica)
        followsAsStandby = wasStandby && run.replicas.request.awaitsStandbys
        incarnation = replica.process?.incarnation
        expected = ExpectedState(of: run.data, under: DataConditions())
        samples = (run.replicas.now, nil)

        // A state can show the new port by chance.
        let changesPorts = run.replicas.settings.schedule.changes?.contains { $0.kind == .newPort } == true
        for indicator in run.model.indicators where changesPorts || indicator.change.scheduled().kind != .newPort {
            add(indicator, asShownIn: state)
        }
        if wasStandby {
            let shown = items.filter { $0.signature.vanishing != nil }.map(\.change.source)
            items.removeAll { !shown.contains($0.change.source) }
        }
    }

    private func add(_ indicator: Indicator, asShownIn state: ProgramState) {
        let signature = indicator.signature
        let isSelection = !signature.alternatives.isEmpty
        if !signature.isLost(in: state, knownPlaces: run.model.places),
            let shown = signature.filter({ isSelection || signature.isOff($0, count: state[$0]) })
        {
            var own = indicator
            own.signature = shown
            items.append(Item(own, at: now))
        } else if indicator.isExercised, !isSelection, !wasStandby {
            let reason = "after another start, the state didn't show \(indicator.change.subject)"
            run.report(.missesUpdates, .notChecked, reason)
        }
    }

    /// A former leader may stop showing its state, or following the data.
    var mustRespond: Bool { replica.runningSince != nil && (wasStandby || run.usage.hasAllLocks(replica)) }
    private var isJudged: Bool { followsAsStandby || run.usage.hasAllLocks(replica) }
    private var mustFollow: Bool { replica.runningSince != nil && isJudged }

    /// True until the state agrees with the data, or has had the time to.
    var isPending: Bool { items.contains { $0.disagrees && !$0.isReported } && isJudged }
    /// True if the state is right, even if it was wrong before.
    var agrees: Bool { !mustFollow || !items.contains(where: \.disagrees) }
    var hasReported: Bool { items.contains(where: \.isReported) }

    func shows(_ change: DataChange) -> Bool {
        items.contains { $0.agrees && $0.expectation.isOn == true && $0.change == change }
    }

    // MARK: Consul's data

    func expect(_ new: ExpectedState) {
        let haveMoved = expected.aliases.contains { new.aliases[$0] != $1 }
        expected = new
        concealed = concealed.filter { run.data.instances[$0] == $1 }

        for item in items {
            let old = item.expectation
            let isConcealed = concealed[item.change.source] != nil
            item.expectation =
                isConcealed
                ? .unknown(because: "the program has got a false, empty list") : new.expectation(of: item.indicator)

            if haveMoved || item.expectation != old {
                item.changedAt = now
                item.agrees = false
                run.replicas.recordEvent()
            }
            if haveMoved {
                item.retention.excuse()
            }
        }
    }

    // MARK: The program's requests

    func record(_ request: JournalEntry) {
        if !request.hasFailed {
            recordResponse(to: request)
        } else if request.isAffected {
            failures.insert(request.service?.lowercased())
            extendOutage()
        }
    }

    private func recordResponse(to request: JournalEntry) {
        guard !items.isEmpty, request.access != nil else { return }

        // The data can change and change back between two ticks.
        run.updateConditions()
        // An injected answer to a DNS query can be empty without an error.
        let isFalse = request.isAffected && (request.isEmptyResult || request.method == "DNS" && rules.isInOutage)
        for item in items {
            if item.change.source.isRead(by: request) {
                item.retention.recordRead(isOriginal: !isFalse && hasOriginalData(request, of: item), at: now)
            } else if mayDrop(item, after: request, isFalse: isFalse) {
                item.retention.recordRead(isOriginal: false, at: now)
            }
        }
        if isFalse, request.responseIndex != nil {
            concealInstances(missingFrom: request)
        }
    }

    private func hasOriginalData(_ read: JournalEntry, of item: Item) -> Bool {
        // The data can change while a response is on its way.
        let readAt = read.at + (read.blockedFor ?? .zero)
        return item.expectation.isOn == false && read.outdatedFor == .zero && item.changedAt <= readAt + .seconds(1)
    }

    /// Returns true if the response about other data is a reason to drop the item.
    private func mayDrop(_ item: Item, after request: JournalEntry, isFalse: Bool) -> Bool {
        // A program doesn't ask for a service that the list lacks.
        if request.listsServices {
            return isFalse || !hasOriginalData(request, of: item)
        }
        // One key may name another.
        if !hasOriginalData(request, of: item), run.usage.keys.contains(where: { $0.source.isRead(by: request) }) {
            return true
        }
        // A state may show a setting with each instance, and so lose it with the last one.
        if request.service != nil, request.isEmptyResult, !item.change.source.isService {
            return isFalse || run.data.hasEmptyService
        }
        // A computed value can depend on any data.
        return isFalse && !item.signature.hasMarkers
    }

    private func concealInstances(missingFrom request: JournalEntry) {
        for item in items where !run.data.lacksInstances(item.change.source) {
            let source = item.change.source
            if request.listsServices || source.isRead(by: request)
                || request.service != nil && !item.signature.hasMarkers
            {
                concealed[source] = run.data.instances[source]
            }
        }
        expect(expected)
    }

    // MARK: The passing of time

    func tick() {
        guard !items.isEmpty else { return }

        recordRestart()
        recordHindrances()
        sampleAtTheRetentionLimit()
    }

    private func recordRestart() {
        guard replica.process?.incarnation != incarnation else { return }

        incarnation = replica.process?.incarnation
        for item in items {
            item.agrees = false
            item.retention.recordRestart()
        }
    }

    private func recordHindrances() {
        let isCutOff = rules.isInOutage || rules.isWaiting(process: replica.name)
        let hasFailed = replica.lastFailure.map { now - $0 <= .seconds(1) } ?? false
        if isCutOff || hasFailed {
            extendOutage()
        }
        if !failures.isEmpty, !rules.hasActiveFaults {
            failures = []
        }

        let isExcused = isCutOff || !mustFollow
        for item in items {
            if isExcused || hasFailed && !isSpared(item.change.source) {
                item.hinderedAt = now
            }
            if expected.isImpaired(item.indicator) {
                item.retention.excuse()
            }
        }
    }

    /// Returns true if the lookups of another service fail, and nothing else does.
    private func isSpared(_ source: DataSource) -> Bool {
        source.isService && !failures.isEmpty && failures.isDisjoint(with: [nil, source.name.lowercased()])
    }

    private func extendOutage() {
        outage = (currentOutageStart ?? now)...now
    }

    /// A program can drop its data some time after a failure, and a sample can be later still.
    private var currentOutageStart: Instant? {
        outage.flatMap { now - $0.upperBound < run.usage.round + .seconds(35) ? $0.lowerBound : nil }
    }

    /// Samples are rare by then, and a later one can't tell on which side of the limit the data was dropped.
    private func sampleAtTheRetentionLimit() {
        guard let start = currentOutageStart, now - start < retentionTime else { return }

        if items.contains(where: { (retentionTime - age(of: $0, inOutageSince: start)).components.seconds == 2 }) {
            run.replicas.recordEvent()
        }
    }

    // MARK: Samples of the state

    /// - Parameter state: nil if reading it has failed.
    func compare(_ state: ProgramState?) {
        recordRestart()
        checkAvailability(isReadable: state != nil)
        for item in items where run.replicas.sampledAt >= item.changedAt {
            // A state that has ignored a change has nothing to follow when the change is undone.
            let hasNothingToFollow = item.isOriginal && item.expectation.isOn == false
            let agreed = item.agrees
            if let state {
                let isLost = isLost(item, in: state)
                item.isOriginal = !isLost && !item.signature.hasAddedMarker(in: state)
                item.agrees = item.expectation.isOn == true ? hasFollowed(item, in: state) : item.isOriginal
                checkRetention(of: item, isLost: isLost)
            }
            if mustFollow, !item.isReported {
                checkProgress(
                    of: item,
                    whichAgreed: agreed || hasNothingToFollow && item.agrees,
                    hasState: state != nil
                )
            }
        }
    }

    /// Each request to django-memcached-consul waits for Consul, and then fails.
    private func checkAvailability(isReadable: Bool) {
        let sampledAt = run.replicas.sampledAt
        guard let (readable, unreadable) = samples, mustRespond, (replica.runningSince ?? now) <= readable else {
            samples = isReadable ? (sampledAt, nil) : nil
            return
        }

        samples = isReadable ? (sampledAt, nil) : (readable, unreadable ?? sampledAt)
        if isReadable, let unreadable {
            let behavior = "does not serve its state for \((sampledAt - unreadable).roughText) (\(replica.stateError))"
            run.measure(.failsWithConsul, sampledAt - unreadable, behavior)
            if sampledAt - unreadable > Self.unreadableTimeForWarning, rules.scheduleFaults.hitOthers {
                run.report(.failsWithConsul, .warning, "the program " + behavior)
            }
        }
    }

    private func checkProgress(of item: Item, whichAgreed agreed: Bool, hasState: Bool) {
        guard let isOn = item.expectation.isOn else { return reportLackOfExpectation(of: item) }

        let time = now - max(item.changedAt, item.hinderedAt ?? item.changedAt)
        if item.agrees, !agreed {
            if let limit = run.replicas.exam.limits[.missesUpdates] {
                require(item, isOn: isOn, by: now - time + limit, for: .missesUpdates)
            }
            run.measure(.missesUpdates, time, "follows after \(time.roughText) when \(item.change.fact(isOn: isOn))")
        } else if agreed, !item.agrees, !isOn {
            // A program may set good data aside for a while, but must not return to outdated data.
            item.changedAt = now
        } else if !item.agrees, now > deadline(of: item) {
            reportMismatch(of: item, isOn: isOn, after: time, hasState: hasState)
        }
    }

    /// A test case must not pass silently if the state could have ignored its change for good.
    private func reportLackOfExpectation(of item: Item) {
        if case .unknown(let reason) = item.expectation, now - item.changedAt > run.reactionTimeout,
            run.data.isOn(item.change) == true
        {
            let fact = item.change.fact(isOn: true)
            run.report(.missesUpdates, .notChecked, "the state need not show that \(fact), because \(reason)")
        }
    }

    private func isLost(_ item: Item, in state: ProgramState) -> Bool {
        guard item.signature.isLost(in: state, knownPlaces: run.model.places) else { return false }
        if let address = expected.decidingAddress(of: item.indicator) {
            return state.features(of: [address]).isEmpty
        }
        guard let name = item.change.instance,
            expected.variations.contains(where: { $0 == .noAddress || $0 == .externalNode })
        else { return true }

        // A state may have another place for the address of a node.
        let address = DataSwitch.addressMarker(of: name)
        let rest = item.signature.filter { $0.word != address }
        return state.features(of: [address]).isEmpty || rest?.isLost(in: state, knownPlaces: run.model.places) == true
    }

    private func hasFollowed(_ item: Item, in state: ProgramState) -> Bool {
        if let limit = item.expectation.maxCount, item.signature.hasCount(above: limit, in: state) {
            return false
        }
        // The experiment uses maintenance mode, which a state may list apart from other failures.
        if case .failure = item.change.kind, item.signature.hasMovedMarker(in: state, knownPlaces: run.model.places) {
            return true
        }
        return item.signature.hasFollowed(in: state)
    }

    private func deadline(of item: Item) -> Instant {
        let usual = item.changedAt + run.reactionTimeout
        let recoveryTime = rules.retryTime + run.usage.round + run.usage.longestWait
        return max(usual, item.hinderedAt.map { $0 + recoveryTime } ?? usual)
    }

    /// The age of a cache counts from its last refresh.
    private func age(of item: Item, inOutageSince start: Instant) -> Duration {
        now - start + min(.seconds(60), max(.zero, start - (item.retention.lastRead ?? start - run.usage.round)))
    }

    private func checkRetention(of item: Item, isLost: Bool) {
        let since = now - run.model.settlingTime - .seconds(5)
        guard item.retention.recordSample(isLost: isLost, reflectingReadsSince: since), !item.isReported,
            item.indicator.coversFaults, run.data.current == nil, !mayHaveSteppedDown,
            let start = currentOutageStart ?? (rules.isInOutage ? now : nil)
        else { return }

        let behavior =
            "drops \(item.change.subject) from \(item.signature.name), \((now - start).roughText) into an outage"
        if age(of: item, inOutageSince: start) < retentionTime {
            // The scenario leaves a margin, because its program may have refreshed the data at another moment.
            let end = now + retentionTime - age(of: item, inOutageSince: start) - .seconds(60)
            run.require(.keeps(item.indicator, replica: replica.name, until: end), for: .forgetsState)
            run.report(.forgetsState, .violation, "the program " + behavior, about: item.change.source)
        } else {
            run.measure(.forgetsState, now - start, behavior)
        }
    }

    private var mayHaveSteppedDown: Bool {
        run.usage.usesLocks && run.model.mayDropDataWithLock && !run.claims.allSatisfy { $0.isClaimed(by: replica) }
    }

    private func reportMismatch(of item: Item, isOn: Bool, after time: Duration, hasState: Bool) {
        guard hasState else {
            item.isReported = true
            return run.recordLackOfState(of: replica)
        }
        if !hasReported {
            run.noteState(of: replica)
        }

        let source = item.change.source
        let total = item.expectation.maxCount.map { " (\(source.name) has \(counted($0, "instance")))" } ?? ""
        let fact = item.change.fact(isOn: isOn) + total
        let message = "after \(time.roughText), \(item.signature.name) still doesn't show that \(fact)"
        // A standby of consul-config serves outdated data. Another may rightly refresh it only when it takes over.
        guard run.usage.hasAllLocks(replica) else {
            followsAsStandby = false
            return run.report(.missesUpdates, .warning, "on the standby \(replica.name), " + message)
        }

        // A monitor must keep its dead targets. The exam's own changes are those that the state has followed before.
        let isMonitored = run.usage.services.contains { $0.source == source && $0.isOnlyProbed }
        if case .failure = item.change.kind, isOn, isMonitored, run.data.current != item.change {
            items.removeAll { $0 === item }
            let reason = ", but the program only probes its instances. For a proxy, pass -traffic URL"
            return run.report(.ignoresHealthChecks, .warning, message + reason, about: source)
        }

        item.isReported = true
        if isSpared(source) {
            require(item, isOn: isOn, by: now, for: .stopsAtOneFailure)
            run.report(.stopsAtOneFailure, .violation, message, about: source)
        } else if !rules.hasStalledClient {
            // Otherwise, another rule reports that the program has stopped reading.
            require(item, isOn: isOn, by: now, for: rule(forMissing: item.change, isOn: isOn))
            run.report(rule(forMissing: item.change, isOn: isOn), .violation, message, about: source)
        }
    }

    private func require(_ item: Item, isOn: Bool, by time: Instant, for rule: ClientRule) {
        run.require(.follows(item.indicator, isOn: isOn, replica: replica.name, by: time), for: rule)
    }

    private func rule(forMissing change: DataChange, isOn: Bool) -> ClientRule {
        // With unusual data or after errors, a program that keeps an instance has probably ignored the response.
        guard !rules.scheduleFaults.hitOthers else { return .missesUpdates }

        return switch (change.kind, isOn) {
        case (.removal, true), (.addition, false): .trustsDeadInstances
        case (.failure, true): .ignoresHealthChecks
        default: .missesUpdates
        }
    }
}
