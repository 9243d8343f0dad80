// SPDX-License-Identifier: MIT

/// Checks the watches, polls and periodic writes of one start of a process. Each must go on after a fault, for as long
/// as its cause exists.
final class QueryObserver {
    private unowned let client: ObservedClient
    private var byTarget: [String: ObservedQuery] = [:]
    private var byName: [String: ObservedQuery] = [:]
    private var all: [ObservedQuery] = []
    /// The first few watches, which the client may run one after the other.
    private var watches: [ObservedQuery] = []
    /// The query that has most recently got new data.
    private var lastChanged: ObservedQuery?
    /// The first few reads that have succeeded, and the latest one. Their data may cause further queries.
    private var firstReads: [ObservedQuery] = []
    private var lastRead: ObservedQuery?
    /// The latest failure whose request is unknown.
    private var lostConnectionAt: Instant?

    private static let maxCancellations = 2
    private static let maxWatchesInTurn = 32
    private static let maxFirstReads = 8
    /// The time within which a client acts on new data, even if it debounces changes.
    private static let reactionTime = Duration.seconds(3)
    /// The time by which a contender may be late in ending its wait for a lock.
    private static let deadlineTolerance = Duration.milliseconds(100)

    private var checker: RuleChecker { client.checker }
    private var now: Instant { client.now }

    init(_ client: ObservedClient) {
        self.client = client
    }

    // MARK: Events

    private func query(of request: ObservedRequest) -> ObservedQuery? {
        let access = request.access
        if let known = byTarget[access.target] {
            return known
        }
        guard request.record.method != .tcp, byTarget.count < ObservedClient.maxEntries else { return nil }

        // The ID of a session differs between runs.
        let name = access.has { $0.isRenewal } ? access.requestClass.text : request.record.summary
        if byName[name] == nil {
            all.append(ObservedQuery(name, access, at: now))
            all.last?.causes = (firstReads + [lastRead, lastChanged].compactMap { $0 }).map(QueryCause.init)
            byName[name] = all.last
        }
        byTarget[access.target] = byName[name]
        return byName[name]
    }

    func started(_ request: ObservedRequest) {
        guard let query = query(of: request) else { return }

        query.open.append(request.record.number)
        query.rhythm.record(at: now, lastFailure: client.lastFailure)
        query.demandBalance += client.isProbed ? 1 : -1
        narrowCauses(of: query)
        guard request.access.isRead else { return }

        if request.access.isBlocking {
            if !query.isWatch, watches.count < Self.maxWatchesInTurn {
                watches.append(query)
                query.concurrentWatches = []
            }
            query.wait = request.access.wait
            query.lastBlocking = request.record.number
        }

        // Another thread may read the target of a watch that is waiting for its turn.
        for watch in watches where watch !== query && watch.isBlocked && request.access.isBlocking == query.isWatch {
            query.concurrentWatches.insert(watch.name)
            if query.isWatch {
                watch.concurrentWatches.insert(query.name)
            }
        }

        let change = lastChanged === query ? nil : lastChanged?.changes.last
        query.reactionBalance += change.map { now - $0 <= Self.reactionTime } == true ? 1 : -1
        checkIndex(of: request, in: query)
    }

    /// Forgets the start of a request that the network has held up. It starts again when it arrives.
    func withdraw(_ request: ObservedRequest) {
        byTarget[request.access.target]?.open.removeAll { $0 == request.record.number }
    }

    private func checkIndex(of request: ObservedRequest, in query: ObservedQuery) {
        guard let index = query.outdatedIndex.take(), index == request.record.requestIndex, client.isProcess,
            checker.hasHadFaults
        else { return }

        // A process that was frozen may have timed out before it read the response.
        if let responded = query.interruptedAt, client.runningSince > responded {
            return
        }
        // After a stale response, it is right to keep the higher index. Consul will reach it.
        if let store = checker.commits.store(of: request.access.datacenter), index > store.appliedIndex {
            let behavior = "blocks on the index \(index) of \(query.name) after it got a lower one"
            client.report(.ignoresAnIndexThatGoesBack, behavior, by: request.record)
        }
    }

    func ended(_ request: ObservedRequest) {
        guard let query = query(of: request) else { return }

        let wasInterrupted = query.interruptedAt != nil
        query.ended(request, at: now)
        if request.access.isRead, request.hasSucceeded {
            recordRead(of: query, afterFailure: wasInterrupted)
        }
        if query.changes.last == now {
            lastChanged = query
        }
        if request.access.isBlocking {
            checkTimeout(of: request, in: query)
        }
    }

    func forgetPauses(above limit: Duration) {
        for query in all {
            query.rhythm.interval = min(query.rhythm.interval, limit)
        }
    }

    func interruptAll() {
        lostConnectionAt = now
        for query in all where !query.isCancelled {
            query.interruptedAt = now
        }
    }

    // MARK: Causes

    private func narrowCauses(of query: ObservedQuery) {
        for index in query.causes.indices where now - query.causes[index].source.itemsChangedAt > Self.reactionTime {
            query.causes[index].narrow()
        }
        if query.causedSince == nil, query.causes.allSatisfy(\.exists) {
            query.causedSince = now
        }
    }

    private func recordRead(of source: ObservedQuery, afterFailure: Bool) {
        lastRead = source
        guard source.itemsChangedAt == now else { return }

        if firstReads.count < Self.maxFirstReads, !firstReads.contains(where: { $0 === source }) {
            firstReads.append(source)
        }
        guard !source.changes.isEmpty else { return }

        for query in all where query.causes.contains(where: { $0.source === source }) {
            if query.causes.allSatisfy(\.exists) {
                query.causedSince = query.causedSince ?? now
            } else if afterFailure || !isLate(query, at: now) {
                // New data doesn't explain a silence that has begun long before.
                query.causedSince = nil
            }
        }
    }

    // MARK: Timeouts that are too short

    private func checkTimeout(of request: ObservedRequest, in query: ObservedQuery) {
        let time = now - request.record.at
        let requested = query.requestedWait
        let tolerance = Duration.seconds(1)
        // No request outlasts a timeout. One that is answered sooner proves nothing.
        if let earlier = query.cancellations, time > earlier.after + tolerance {
            query.cancellations = nil
        }
        guard request.isCancelled, time > query.longestOpenTime - tolerance, !checker.hasHadFaults,
            time > requested - tolerance || !isClosedBecauseOfAChange(request),
            time > requested + Self.deadlineTolerance || !mayWaitForLock(query)
        else { return }

        let count = (query.cancellations?.count ?? 0) + 1
        query.cancellations = .init(count: count, after: time, last: now)
        if count > Self.maxCancellations {
            let behavior =
                "gives up on \(query.name) after \(time.roughText), but its wait is \(requested.roughText), "
                + "to which Consul adds up to \(GoDuration.format(requested / 16))"
            client.report(.timesOutTooEarly, behavior, by: request.record)
        }
    }

    /// Returns true if another query has had a change this moment, or recently its first since the request's start.
    private func isClosedBecauseOfAChange(_ request: ObservedRequest) -> Bool {
        if let latest = lastChanged?.changes.last, now - latest <= .milliseconds(100) {
            return true
        }
        return all.contains { other in
            other.changes.first { $0 > request.record.at }.map { now - $0 <= Self.reactionTime } ?? false
        }
    }

    /// A contender may limit the time for which it waits for a lock. Patroni 1.5.4 instead gives up during the jitter.
    private func mayWaitForLock(_ query: ObservedQuery) -> Bool {
        client.keepsContending && query.access.has { $0.readsKeys }
            && (checker.locks.isEmpty || checker.locks.isOnLock(query.access))
    }

    /// Keeps the run going until a watch has shown whether it stays for its whole wait.
    private func obligation(toAwait query: ObservedQuery) -> Obligation? {
        guard query.isWatch, client.isProcess, !checker.hasHadFaults else { return nil }

        if let cancellations = query.cancellations {
            guard cancellations.count <= Self.maxCancellations else { return nil }

            // The next few queries may get their responses in time.
            let attemptTime = cancellations.after + .seconds(65)
            let end = min(query.rhythm.last, cancellations.last + cancellations.after * 2) + attemptTime
            return client.observation(for: .timesOutTooEarly, "has cancelled \(query.name)", until: end)
        }

        guard !query.open.isEmpty, query.wait <= checker.maxAwaitedWait, !checker.scheduleFaults.hitInstances,
            query.longestOpenTime < (query.requestedWait + query.wait) / 2
        else { return nil }

        // A response early in the jitter proves little, so a short wait gets further attempts.
        let lastAttempt = (checker.recoveryStart ?? now) + min(query.wait * 3, checker.maxAwaitedWait - query.wait)
        let end = min(query.rhythm.last, lastAttempt) + query.wait
        return client.observation(for: .timesOutTooEarly, "waits for \(query.name)", until: end)
    }

    // MARK: Activities

    /// The queries that the client is still sending.
    var continuing: [ObservedQuery] { all.filter { $0.continues(at: now) } }

    var ongoing: [ClientActivity] {
        continuing.flatMap { query -> [ClientActivity] in
            let isEarly = checker.hasBegunEarly(query.rhythm)
            // Outside of a process, this is probably the test's final check.
            guard isEarly || client.isProcess || query.isWatch else { return [] }
            guard query.isWatch || query.demandBalance < 0 else { return [client.activity(.demand, query.name)] }

            let own = activity(of: query)
            let isPoll = query.isWatch || query.rhythm.isSteady && query.reactionBalance < 0
            return own.kind == .read && isEarly && isPoll ? [own, client.activity(.poll, query.name)] : [own]
        }
    }

    private func activity(of query: ObservedQuery) -> ClientActivity {
        client.activity(query.access.isRead && !isPartOfAnother(query) ? .read : .request, query.name)
    }

    func activity(of request: ObservedRequest) -> ClientActivity? {
        byTarget[request.access.target].map(activity)
    }

    func isRepeated(_ request: ObservedRequest) -> Bool {
        byTarget[request.access.target]?.rhythm.continues(at: request.record.at) ?? false
    }

    private func isPartOfAnother(_ query: ObservedQuery) -> Bool {
        let mayContend = client.hasRoles || !client.isProcess
        return query.isAuxiliary || mayContend && checker.locks.isOnLock(query.access)
    }

    /// Returns true if another client has taken a query over, or will once it has the lock.
    private func isHandedOver(_ name: String) -> Bool {
        guard client.hasRoles || !client.isProcess else { return false }

        return client.hasRoles && !checker.locks.unmet.isEmpty
            || checker.clients.contains { $0 !== client && $0.queries.byName[name]?.continues(at: now) == true }
    }

    /// Returns the time that the client may spend on other watches before it is this query's turn again.
    private func roundTime(for query: ObservedQuery) -> Duration {
        let others = watches.filter { $0 !== query && !query.concurrentWatches.contains($0.name) }
        return others.reduce(.zero) { $0 + $1.wait }
    }

    // MARK: Obligations

    var unmet: [Obligation] {
        let ofQueries = all.compactMap { query -> Obligation? in
            if let obligation = obligation(toAwait: query) {
                return obligation
            }
            guard query.open.isEmpty, var obligation = obligation(toResume: query) ?? obligation(toContinue: query),
                !isPartOfAnother(query), !isHandedOver(query.name)
            else { return nil }

            obligation.since = max(obligation.since, query.causedSince ?? obligation.since)
            obligation.request = query.last?.number
            return obligation
        }
        return ofQueries + unsent
    }

    /// The reads whose first attempt may have found the port closed.
    private var unsent: [Obligation] {
        guard let lostConnectionAt, !checker.mayLackWork(after: lostConnectionAt, interval: .zero) else { return [] }

        return client.expected(.read).filter { byName[$0.subject] == nil && !isHandedOver($0.subject) }.map {
            let problem = "has not repeated \($0.subject) since an error"
            return client.obligation(.doesNotRecover, $0, problem, .silence, since: lostConnectionAt)
        }
    }

    private func obligation(toResume query: ObservedQuery) -> Obligation? {
        guard let interruptedAt = query.interruptedAt else { return nil }

        // Without a cause, the error may or may not be the reason. The exam restores its data, and then knows.
        let hasCause = query.causedSince != nil
        guard hasCause || !checker.options.hasConstantLoad && checker.isOngoing(activity(of: query)) == true else {
            return nil
        }

        // A write is repeated only if there is something to write, so all of the client must have stopped.
        let isRead = query.access.isRead
        let isRecurring = query.isWatch || query.rhythm.interval > .zero
        guard isRead && isRecurring || client.isFailing else { return nil }

        let interval = query.isWatch ? .zero : query.rhythm.interval
        guard query.isWatch || !checker.mayLackWork(after: interruptedAt, interval: interval) else { return nil }

        return client.obligation(
            .doesNotRecover,
            activity(of: query),
            "has not repeated \(query.name) since an error",
            isRead && hasCause || checker.options.hasConstantLoad ? .silence : .suspicion,
            since: interruptedAt,
            ownTime: isRead ? max(interval, roundTime(for: query)) : interval
        )
    }

    /// Covers a poll or a watch that has stopped after a fault, although its last request has not failed.
    private func obligation(toContinue query: ObservedQuery) -> Obligation? {
        guard isExpectedPoll(query), let last = query.last, let end = last.endedAt else { return nil }

        // A test may stop its load with its faults, so the client must have been late by then.
        let loadEnd = min(now, checker.loadEnd ?? now)
        let ownTime = ownTime(of: query, until: loadEnd)
        guard isLate(query, at: loadEnd), !isReplaced(query, since: end - ownTime) else { return nil }

        let problem = "has stopped sending \(query.name), which it keeps sending without faults"
        let poll = client.activity(.poll, query.name)
        return client.obligation(.doesNotRecover, poll, problem, .silence, since: end, ownTime: ownTime)
    }

    /// Returns the pause that the client's own interval and its other watches explain.
    private func ownTime(of query: ObservedQuery, until time: Instant) -> Duration {
        let interval = query.rhythm.interval > .zero ? query.rhythm.interval : (time - checker.start) / 2
        return max(interval, roundTime(for: query))
    }

    private func isLate(_ query: ObservedQuery, at time: Instant) -> Bool {
        guard query.open.isEmpty, let end = query.last?.endedAt else { return false }

        let since = max(end, client.unhinderedSince, query.causedSince ?? time)
        return since < time - ownTime(of: query, until: time) * 3 / 2 - Self.reactionTime
    }

    /// Returns true if the client has begun to read another name instead, such as that of another node.
    private func isReplaced(_ query: ObservedQuery, since start: Instant) -> Bool {
        continuing.contains {
            $0.access.endpoint == query.access.endpoint
                && $0.rhythm.first > max(start, query.rhythm.first + Self.reactionTime)
        }
    }

    private func isExpectedPoll(_ query: ObservedQuery) -> Bool {
        let isDisturbed = checker.hasHadFaults || checker.scheduleFaults.hitInstances || checker.hasHadUnusualData
        guard isDisturbed, query.causedSince != nil, query.access.isRead, !query.isCancelled else { return false }

        return checker.isOngoing(client.activity(.poll, query.name)) == true
    }

    /// The polls that the process would leave behind if it exited now.
    var expectedPolls: [Obligation] {
        all.filter(isExpectedPoll).map {
            client.obligation(
                .exits,
                client.activity(.poll, $0.name),
                "",
                .silence,
                since: now,
                request: $0.last?.number
            )
        }
    }
}
