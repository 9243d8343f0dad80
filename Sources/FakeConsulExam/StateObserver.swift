// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Compares the state of one replica with Consul's data, as far as the calibration has learned its meaning.
final class StateObserver {
    /// One indicator in this run.
    private final class Item {
        let change: DataChange
        let signature: Signature
        /// Nil while the state may be either way.
        var isOn: Bool?
        /// The most instances that the state may count; nil if it shows no count, or may show any.
        var maxCount: Int?
        /// The reason why a change that is on can't be judged.
        var obstacle: String?
        /// The latest change of `isOn` or `maxCount`.
        var changedAt: Instant
        /// The latest time at which a fault has kept the program from following.
        var hinderedAt: Instant?
        /// True if the state has agreed with the data in its latest sample since the change.
        var agrees = true
        var isReported = false
        /// The latest successful read, whether it is new since the last tick, and whether it had the original data.
        var read: (at: Instant, isNew: Bool, isOriginal: Bool)?
        /// The time since which all reads have returned the original data.
        var readsOriginalSince: Instant?
        /// True if the state has shown the original data since then.
        var hasShownOriginal = true

        init(_ change: DataChange, _ signature: Signature, at now: Instant) {
            self.change = change
            self.signature = signature
            changedAt = now
            isOn = false
            readsOriginalSince = now - .seconds(3_600)
        }
    }

    private enum Expectation {
        case shows(isOn: Bool)
        case unknown(because: String)
    }

    /// Everything on which the expectations depend.
    private struct Inputs: Equatable {
        let indexes: [UInt64]
        let change: DataChange?
        let variations: [DataVariation]
        let impaired: [String]
    }

    private unowned let run: ExamRun
    private let replica: Replica
    private var items: [Item] = []
    private var inputs: Inputs?
    private var incarnation: Int?
    private var aliases: [String: String]
    /// The latest failure of a lookup of each service, by its lowercased name, and under nil of any other request.
    private var failures: [String?: Instant] = [:]
    /// The true instances of each service for which the program has got a false, empty list. Until they change, the
    /// index stays the same, and so the program may skip the responses.
    private var concealed: [DataSource: [DataSwitch.Instance]] = [:]
    private var outage: ClosedRange<Instant>?

    private static let minRetention = Duration.seconds(300)
    /// A program may reject a key that it doesn't know, and may resolve a host name.
    private static let ambiguousVariations: [DataVariation] = [.emptyKeys, .siblingKeys, .hostName]

    private var retention: Duration { run.replicas.exam.limits[.forgetsState] ?? Self.minRetention }
    private var now: Instant { run.replicas.now }
    private var rules: RuleChecker { run.replicas.log.rules }

    /// - Parameter state: the state before the faults. Features can differ between starts, so only its own count.
    init(of replica: Replica, startingWith state: ProgramState, in run: ExamRun) {
        self.run = run
        self.replica = replica
        incarnation = replica.process?.incarnation
        aliases = run.data.aliases
        // A state can show the new port by chance, so only runs without faults check that.
        let hasFaults = run.replicas.settings.schedule.faults != []
        for indicator in run.model.indicators where !(hasFaults && indicator.isOfPort) {
            let signature = indicator.signature
            if !signature.isLost(in: state, knownPlaces: run.model.places),
                let own = signature.filter({ !signature.alternatives.isEmpty || signature.isOff($0, count: state[$0]) })
            {
                items.append(Item(indicator.change, own, at: now))
            } else if indicator.isExercised, signature.alternatives.isEmpty, run.usage.hasAllLocks(replica) {
                run.report(
                    .missesUpdates,
                    .notChecked,
                    "after another start, the state didn't show \(indicator.change.subject)"
                )
            }
        }
    }

    /// A standby need not follow the data.
    private var mustFollow: Bool { replica.runningSince != nil && run.usage.hasAllLocks(replica) }

    /// True until the state agrees with the data, or has had the time to.
    var isPending: Bool {
        run.usage.hasAllLocks(replica) && items.contains { $0.isOn != nil && !$0.agrees && !$0.isReported }
    }
    /// True if the state is right, even if it was wrong before.
    var agrees: Bool { !mustFollow || items.allSatisfy { $0.agrees || $0.isOn == nil } }
    var hasReported: Bool { items.contains(where: \.isReported) }

    /// Returns true if the lookups of another service have failed recently, and nothing else has.
    func isSpared(_ source: DataSource) -> Bool {
        let failing = failures.filter { now - $0.value < run.usage.round + .seconds(65) }.keys
        return source.isService && !failing.isEmpty
            && failing.allSatisfy { $0 != nil && $0 != source.name.lowercased() }
    }

    func record(_ request: JournalEntry) {
        guard !request.hasFailed else {
            if request.isAffected {
                failures[request.service?.lowercased()] = now
                outage = (currentOutageStart ?? now)...now
            }
            return
        }

        // An injected answer to a DNS query can be empty without an error.
        let isFalse = request.isAffected && (request.isEmptyResult || request.method == "DNS" && rules.isInOutage)
        // A state may show a setting with each instance, and so lose it with the last one.
        let isEmptyLookup = request.service != nil && request.isEmptyResult && (isFalse || run.data.hasEmptyService)
        let listsServices = request.access?.operations == [.readServices]
        for item in items {
            // A program doesn't ask for a service that the list lacks, and a computed value can depend on any data.
            let isIndirect =
                listsServices ? isFalse || !hasOriginalData(request, of: item) : isFalse && !item.signature.hasMarkers
            if isEmptyLookup, !item.change.source.isService {
                item.read = (now, true, false)
            }
            guard isIndirect || item.change.source.isRead(by: request) else { continue }

            if isFalse, request.responseIndex != nil, listsServices || isEmptyLookup,
                !run.data.lacksInstances(item.change.source)
            {
                concealed[item.change.source] = run.data.instances[item.change.source]
                inputs = nil
            }

            let wasOriginal = item.read?.isNew != true || item.read?.isOriginal == true
            item.read = (now, true, wasOriginal && !isFalse && hasOriginalData(request, of: item))
        }
    }

    /// The data can change and change back between two ticks, or while a response is on its way.
    private func hasOriginalData(_ read: JournalEntry, of item: Item) -> Bool {
        run.data.update()
        let readAt = read.at + (read.blockedFor ?? .zero)
        return read.outdatedFor == .zero && !mayBeDisplaced(item) && item.changedAt <= readAt + .seconds(1)
            && run.data.isOn(item.change) == false && (item.signature.hasMarkers || run.data.changedSources.isEmpty)
    }

    func tick() {
        let isCutOff = rules.isInOutage || rules.isWaiting(process: replica.name)
        let hasFailed = replica.lastFailure.map { now - $0 <= .seconds(1) } ?? false
        if isCutOff || hasFailed {
            outage = (currentOutageStart ?? now)...now
        }

        let variations = run.replicas.testbed.state.variations
        let latest = Inputs(
            indexes: run.data.indexes,
            change: run.data.current,
            variations: variations,
            impaired: run.impairedInstances
        )
        let changed = latest == inputs ? nil : run.data.changedSources
        inputs = latest
        if changed != nil {
            concealed = concealed.filter { run.data.instances[$0] == $1 }
        }

        let haveMoved = changed != nil && aliases.contains { run.data.aliases[$0] != $1 }
        let hasRestarted = replica.process?.incarnation != incarnation
        aliases = run.data.aliases
        incarnation = replica.process?.incarnation

        let outageStart = currentOutageStart
        for item in items {
            if let changed {
                expect(expectation(of: item, changed: changed, variations: variations), of: item, haveMoved: haveMoved)
            }
            reportObstacle(of: item)
            if isCutOff || !mustFollow || hasFailed && !isSpared(item.change.source) {
                item.hinderedAt = now
            }

            if let read = item.read, read.isNew {
                item.readsOriginalSince = read.isOriginal && item.isOn == false ? item.readsOriginalSince ?? now : nil
                item.read?.isNew = false
            }
            // Until a new process has read the data, the state may be a file that the old one has left behind.
            if hasRestarted {
                item.readsOriginalSince = nil
            }
            if item.readsOriginalSince == nil || haveMoved || isImpaired(item) {
                item.hasShownOriginal = false
            }
            item.agrees = item.agrees && !hasRestarted
            // Samples are rare by then, and a later one can't tell on which side of the limit the data was dropped.
            if let outageStart, (retention - age(of: item, inOutageSince: outageStart)).components.seconds == 2 {
                run.replicas.recordEvent()
            }
        }
    }

    private func expect(_ expectation: Expectation, of item: Item, haveMoved: Bool) {
        let old = (item.isOn, item.maxCount)
        switch expectation {
        case .shows(let isOn):
            item.isOn = isOn
            item.obstacle = nil
        case .unknown(let reason):
            item.isOn = nil
            item.obstacle = run.data.isOn(item.change) == true ? reason : nil
        }

        let isCounted = item.isOn == true && item.signature.instanceCount != nil && inputs?.variations == []
        item.maxCount = isCounted ? run.data.instances[item.change.source]?.count : nil
        if old != (item.isOn, item.maxCount) || haveMoved {
            item.changedAt = now
            item.agrees = false
            run.replicas.recordEvent()
        }
    }

    /// A test case must not pass silently if the state could have ignored its change for good.
    private func reportObstacle(of item: Item) {
        guard let reason = item.obstacle, now - item.changedAt > run.reactionTimeout else { return }

        item.obstacle = nil
        if mustFollow, run.replicas.request.name != TestCase.searchName {
            let fact = item.change.fact(isOn: true)
            run.report(.missesUpdates, .notChecked, "the state need not show that \(fact), because \(reason)")
        }
    }

    /// A program can drop its data some time after a failure, and a sample can be later still.
    private var currentOutageStart: Instant? {
        outage.flatMap { now - $0.upperBound < run.usage.round + .seconds(35) ? $0.lowerBound : nil }
    }

    /// Returns true if the program may have found out by itself that an instance doesn't work.
    private func isImpaired(_ item: Item) -> Bool {
        guard item.change.source.isService else { return false }
        guard item.signature.hasMarkers, let name = item.change.instance else { return !run.impairedInstances.isEmpty }
        return run.impairedInstances.contains(name)
    }

    /// With a further instance, a program may use only some of the others. After an outage, that one can appear late.
    private func mayBeDisplaced(_ item: Item) -> Bool {
        let addition = DataChange(source: item.change.source, kind: .addition)
        guard addition.source.isService, item.change != addition else { return false }
        return run.data.current?.kind == .addition || run.data.isOn(addition) != false
    }

    private func expectation(of item: Item, changed: [DataSource], variations: [DataVariation]) -> Expectation {
        let source = item.change.source
        let others = changed.filter { $0 != source }
        guard let isOn = run.data.isOn(item.change), !variations.contains(where: Self.ambiguousVariations.contains)
        else { return .unknown(because: "a program may treat this data either way") }

        let isPresent = isOn == (item.change.instance == nil)
        if !others.allSatisfy(\.isService) {
            return .unknown(because: "another key has changed, which may decide what the program reads")
        }
        if !source.isService, others.contains(where: run.data.lacksInstances) {
            return .unknown(because: "a state may show a setting only with its instances")
        }
        if case .port = item.change.kind, !others.isEmpty {
            return .unknown(because: "another service may have the same port")
        }
        if isPresent, isImpaired(item) {
            return .unknown(because: "the program may have found that the instance doesn't work")
        }
        if source.isService, !isPresent, variations.contains(.noAddress) {
            return .unknown(because: "another service may have the address of its node")
        }
        if mayBeDisplaced(item) {
            return .unknown(because: "a further instance may have taken its place")
        }
        if concealed[source] != nil {
            return .unknown(because: "the program has got a false, empty list")
        }

        if item.signature.hasMarkers {
            let isRecognizable =
                item.change.instance == nil && item.change.kind != .addition
                || item.signature.counts.keys.allSatisfy { aliases.values.contains($0.word) }
            return isRecognizable ? .shows(isOn: isOn) : .unknown(because: "its ID or address is not unique")
        }
        if run.usage.services.count > 1, run.data.lacksInstances(source) {
            return .unknown(because: "the program may count another service instead: print the instances' IDs")
        }

        let isOnlyChange = others.isEmpty && (isOn || changed.isEmpty && variations.isEmpty)
        return isOnlyChange ? .shows(isOn: isOn) : .unknown(because: "other data has changed too")
    }

    /// - Parameter state: nil if the state command has failed.
    func compare(_ state: ProgramState?) {
        for item in items where run.replicas.sampledAt >= item.changedAt {
            let agreed = item.agrees
            if let state {
                let isLost = isLost(item, in: state)
                let isOriginal = !isLost && !item.signature.hasAddedMarker(in: state)
                item.agrees = item.isOn == true ? hasFollowed(item, in: state) : isOriginal
                // Only the next tick finds out whether a new response explains the loss.
                let isUndecided = item.hasShownOriginal && item.read?.isNew == true
                if isLost, !item.isReported, item.hasShownOriginal, !isUndecided,
                    replica.process?.incarnation == incarnation
                {
                    checkLoss(of: item)
                }
                item.hasShownOriginal = isUndecided || !isLost && item.readsOriginalSince != nil
            }

            guard let isOn = item.isOn, mustFollow, !item.isReported else { continue }

            let time = now - max(item.changedAt, item.hinderedAt ?? item.changedAt)
            if item.agrees, !agreed {
                run.measure(
                    .missesUpdates,
                    time,
                    "follows after \(time.roughText) when \(item.change.fact(isOn: isOn))"
                )
            } else if agreed, !item.agrees, !isOn {
                // A program may set good data aside for a while, but must not return to outdated data.
                item.changedAt = now
            } else if !item.agrees, now > deadline(of: item) {
                reportMismatch(of: item, isOn: isOn, after: time, hasState: state != nil)
            }
        }
    }

    private func isLost(_ item: Item, in state: ProgramState) -> Bool {
        guard item.signature.isLost(in: state, knownPlaces: run.model.places) else { return false }
        guard let name = item.change.instance,
            inputs?.variations.contains(where: { $0 == .noAddress || $0 == .externalNode }) == true
        else { return true }

        // A state may have another place for the address of a node.
        let address = DataSwitch.addressMarker(of: name)
        let rest = item.signature.filter { $0.word != address }
        return state.features(of: [address]).isEmpty || rest?.isLost(in: state, knownPlaces: run.model.places) == true
    }

    private func hasFollowed(_ item: Item, in state: ProgramState) -> Bool {
        if let limit = item.maxCount, item.signature.hasCount(above: limit, in: state) {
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
        now - start + min(.seconds(60), max(.zero, start - (item.read?.at ?? start - run.usage.round)))
    }

    private func checkLoss(of item: Item) {
        let mayStepDown =
            run.usage.has(\.isOnSessions) && run.model.mayDropDataWithLock
            && !run.claims.allSatisfy { $0.isClaimed(by: replica) }
        guard let start = currentOutageStart ?? (rules.isInOutage ? now : nil), let since = item.readsOriginalSince,
            !mayStepDown,
            run.data.current == nil, now - since > run.model.settlingTime + .seconds(5)
        else { return }

        let behavior =
            "drops \(item.change.subject) from \(item.signature.name), \((now - start).roughText) into an outage"
        if age(of: item, inOutageSince: start) < retention {
            run.report(.forgetsState, .violation, "the program " + behavior)
        } else {
            run.measure(.forgetsState, now - start, behavior)
        }
    }

    private func reportMismatch(of item: Item, isOn: Bool, after time: Duration, hasState: Bool) {
        // The data, and with it the state, may have changed since the last tick.
        run.data.update()
        guard run.data.isOn(item.change) == isOn else { return }

        if hasState, !hasReported {
            run.noteState(of: replica)
        }
        item.isReported = true
        guard hasState else {
            return run.recordLackOfState(of: replica)
        }

        // With unusual data or after errors, a program that keeps an instance has probably ignored the response.
        let rule: ClientRule =
            switch item.change.kind {
            case _ where isSpared(item.change.source): .stopsAtOneFailure
            case .removal where isOn && !rules.scheduleFaults.hitOthers,
                .addition where !isOn && !rules.scheduleFaults.hitOthers:
                .trustsDeadInstances
            case .failure where isOn && !rules.scheduleFaults.hitOthers:
                .ignoresHealthChecks
            default: .missesUpdates
            }

        // Another rule reports a program that has stopped reading.
        if rule == .stopsAtOneFailure || !rules.hasStalledClient {
            let count = run.changesBetweenFaults
            let history = count > 0 ? ", which may be due to \(count * 2) earlier changes of the data" : ""
            let total = item.maxCount.map { " (\(item.change.source.name) has \(counted($0, "instance")))" } ?? ""
            let fact = item.change.fact(isOn: isOn) + total + history
            run.report(
                rule,
                .violation,
                "after \(time.roughText), \(item.signature.name) still doesn't show that \(fact)"
            )
        }
    }
}
