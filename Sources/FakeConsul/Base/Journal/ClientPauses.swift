// SPDX-License-Identifier: MIT

/// Finds the pauses of clients that the virtual clock may not have timed.
///
/// A client that waits for a real timer looks like a finished client. If the clock then skips time, the journal may
/// lack requests that the client would have sent in that time.
///
/// A request shows little about its client, so all requests with the same method, path and user agent count as one
/// *series*. A series pauses when its last request has a response, unless `isExplained` finds a reason for that.
final class ClientPauses {
    /// The result of a client's request.
    enum Outcome {
        case success
        /// An error that clients don't retry, such as 403.
        case rejection
        /// An error that clients usually retry, such as 500 or a reset.
        case failure

        init(status: Int) {
            switch status {
            case ..<400, 404: self = .success
            case 429, 500...: self = .failure
            default: self = .rejection
            }
        }
    }

    enum ClockUse {
        /// The clients are in the simulation, or belong to a scenario.
        case unobserved
        /// No code has the clock, so all timers are real.
        case none(rate: Double?)
        /// Some code has got the clock. The time is that of its latest read or sleep.
        case taken(lastUse: Instant?)
    }

    private struct Response {
        let outcome: Outcome
        let time: Instant
        /// True if a wake-up or a watch has caused the request.
        let wasTriggered: Bool
        /// True if some code held the virtual clock.
        let hadClock: Bool
        /// The number of the sleep that began right after it.
        var followingSleep: Int?
        /// True if that sleep may well be another client's.
        var isSleepInDoubt = false
        /// True if some code still held the clock when the clients had finished reacting.
        var wasClockKept = false
    }

    private struct Pause {
        let start: Instant
        /// The value of `skippedTime` at its start.
        let skippedBefore: Duration
        /// False if the test showed no sign of using the clock. This may then be its only client.
        let isBesideClock: Bool
    }

    /// The sleeps that have ended at one moment.
    private struct Round {
        var time = Instant.latest
        var wakeUps = 0
    }

    /// Compares the requests with which clients have begun a series with those that the clock repeats.
    private struct FirstRequests {
        /// The successful requests that no event of the simulation has caused.
        var count = 0
        /// The time since the latest of them.
        var pause: Pause?
        /// The number of sleeps that began right after them.
        var sleeps = 0
        /// The number of them that the clients on the clock can have sent; nil until a wake-up has repeated one.
        private(set) var explained: Int?
        private var repeats = (time: Instant.latest, count: 0)

        var haveSurplus: Bool { count > explained ?? count }

        mutating func recordRepeat(in round: Round) {
            repeats = (round.time, repeats.time == round.time ? repeats.count + 1 : 1)
            let perClient = (repeats.count - 1) / round.wakeUps + 1
            explained = max(explained ?? 0, repeats.count, sleeps * perClient)
        }
    }

    private final class Series {
        let key: String
        /// The latest request.
        var request: JournalRecord
        var openCount = 0
        /// The part of the open requests that are blocking queries.
        var openWatchCount = 0
        var isOpenRequestTriggered = false
        /// The response that the client may still be reacting to.
        var response: Response?
        var pause: Pause?
        /// The time since the series has presumably ended or begun to sleep on the clock, and its last response.
        var presumedEnd: (pause: Pause, response: Response)?
        /// The time since its latest request began.
        var wait: Pause?
        /// True once an event of the simulation has caused one of its requests.
        var followsClock = false
        /// True once it has had a second request.
        var isRepeated = false
        /// True if the end of a sleep has led to its latest request.
        var wasWoken = false
        /// The longest time from a success to its next request.
        var longestPause = Duration.zero
        var firstRequests = FirstRequests()
        /// The time that the clock has skipped in earlier pauses.
        var missed: Range<Instant>?
        /// The latest period in which the clock ran faster than real time, if that has ended.
        var speedUp: (rate: Double, end: Instant)?
        /// True if the client has handled an earlier failure without a real timer.
        var retriesInVirtualTime = false

        init(_ key: String, _ request: JournalRecord) {
            self.key = key
            self.request = request
        }

        var name: String { request.method.name + " " + request.path }
        var isOfLifecycle: Bool { ClientPauses.lifecyclePaths.contains { request.path.hasPrefix($0) } }

        func countOpen(_ request: JournalRecord, _ change: Int) {
            openCount += change
            openWatchCount += request.requestIndex > 0 ? change : 0
        }

        func addMissed(_ range: Range<Instant>) {
            missed = min(range.lowerBound, missed?.lowerBound ?? .latest)..<range.upperBound
        }
    }

    private enum Trigger {
        case wakeUp(sleepingSince: Instant)
        /// The response to a watch, or to a request that was itself triggered.
        case response(at: Instant, isAfterWakeUp: Bool)

        var isAfterWakeUp: Bool { if case .response(_, let result) = self { result } else { true } }
    }

    private var series: [String: Series] = [:]
    /// The series that have had a response since the clients were last idle, and since the last sleep began.
    private var reacting: [String: Series] = [:]
    private var respondedSinceSleep: [String: Series] = [:]
    /// The simulation's event that has woken the clients since they were last idle, if any.
    private var trigger: Trigger?
    /// True if a woken client has neither slept again nor sent a request.
    private var lacksReaction = false
    /// The pause of such a client.
    private var sleeperPause: Pause?
    /// The time since the first request of any client.
    private var activity: Pause?
    private var pauseCount = 0
    /// The number of the newest sleep that has ended.
    private var lastWokenSleep = 0
    private var round = Round()
    private var skippedTime = Duration.zero
    private var lastSkipEnd = Instant(nanoseconds: 0)

    /// Completing a few requests moves the clock by less than this.
    private static let minSkip = Duration.milliseconds(100)
    /// Clients rarely have a shorter timeout.
    private static let minTimeout = Duration.seconds(1)
    /// A client sends these when it starts or stops, and not periodically.
    private static let lifecyclePaths = [
        "/v1/agent/service/register", "/v1/agent/service/deregister", "/v1/agent/check/register",
        "/v1/agent/check/deregister", "/v1/session/create", "/v1/session/destroy", "/v1/acl/login", "/v1/acl/logout",
    ]

    /// How the test uses the clock. The shell updates it before the journal is checked.
    var clockUse = ClockUse.unobserved
    /// True if all clients are in other processes. Their real timers can fire while the clock waits for one of them.
    var areClientsRemote = false

    private var areAllTimersReal: Bool { if case .none = clockUse { true } else { false } }

    /// True if a client may be waiting for a real timer right now.
    var hasPausingClient: Bool { pauseCount > 0 || sleeperPause != nil }

    // MARK: Recording

    func recordStart(of request: JournalRecord) {
        lacksReaction = false
        activity = activity ?? Pause(start: request.at, skippedBefore: skippedTime, isBesideClock: false)
        // With more series than that, the journal has dropped requests, which is a gap of its own.
        guard let series = series(of: request, mayAdd: series.count < Journal.defaultCapacity) else { return }

        series.isRepeated = series.isRepeated || series.wait != nil
        series.request = request
        series.countOpen(request, 1)
        series.isOpenRequestTriggered =
            if case .response(let time, _)? = trigger { request.at - time <= Self.minSkip } else { trigger != nil }
        series.followsClock = series.followsClock || series.isOpenRequestTriggered
        series.wasWoken = series.isOpenRequestTriggered && trigger?.isAfterWakeUp == true
        if series.wasWoken {
            series.firstRequests.recordRepeat(in: round)
        }
        if let (pause, response) = series.presumedEnd.take(), response.outcome == .success {
            series.longestPause = max(series.longestPause, request.at - pause.start)
        }
        series.wait = Pause(start: request.at, skippedBefore: skippedTime, isBesideClock: true)
        if series.response.take()?.outcome == .failure {
            series.retriesInVirtualTime = true
        }

        guard let pause = series.pause.take() else { return }

        pauseCount -= 1
        if case .wakeUp(let start)? = trigger, start <= pause.start, !areClientsRemote {
            // A ticker in another task has timed this pause.
            series.retriesInVirtualTime = true
        } else if let range = skippedRange(in: pause) {
            series.addMissed(range)
        }
    }

    /// - Parameters:
    ///   - hasBlocked: true for a blocking query that has had to wait.
    ///   - hadClock: true if some code holds the virtual clock.
    func recordResponse(
        to request: JournalRecord,
        _ outcome: Outcome,
        hasBlocked: Bool,
        hadClock: Bool,
        at now: Instant
    ) {
        guard let series = series(of: request, mayAdd: false) else { return }

        // A watch must go on by itself, whatever has caused its last query.
        let wasTriggered = series.isOpenRequestTriggered && request.requestIndex == 0
        let isAfterWakeUp = if case .wakeUp? = trigger { true } else { false }
        if !isAfterWakeUp, wasTriggered || hasBlocked && outcome == .success {
            trigger = .response(at: now, isAfterWakeUp: wasTriggered && series.wasWoken)
        }
        if !series.isOpenRequestTriggered, request.requestIndex == 0, outcome == .success {
            series.firstRequests.count += 1
            series.firstRequests.pause = Pause(start: now, skippedBefore: skippedTime, isBesideClock: true)
        }

        series.countOpen(request, -1)
        series.response = Response(outcome: outcome, time: now, wasTriggered: wasTriggered, hadClock: hadClock)
        reacting[series.key] = series
        respondedSinceSleep[series.key] = series
    }

    func recordHangUp(of request: JournalRecord) {
        series(of: request, mayAdd: false)?.countOpen(request, -1)
        lacksReaction = false
    }

    func recordSleep(_ number: Int, at now: Instant) {
        lacksReaction = false
        for series in reacting.values where !series.isOpenRequestTriggered {
            series.firstRequests.sleeps += 1
        }

        let responded = exchange(&respondedSinceSleep, with: [:]).values
        let isShared = responded.count(where: { $0.response != nil && !$0.isOfLifecycle }) > 1
        for series in responded {
            guard let response = series.response, now - response.time <= Self.minSkip else { continue }

            series.response?.followingSleep = number
            series.response?.isSleepInDoubt = isShared || !response.hadClock
            series.retriesInVirtualTime = series.retriesInVirtualTime || response.outcome == .failure
        }
    }

    /// Records that an advance has woken a client.
    func recordWakeUp(of number: Int, sleepingSince start: Instant, until deadline: Instant) {
        lastWokenSleep = max(lastWokenSleep, number)
        round = Round(time: deadline, wakeUps: round.time == deadline ? round.wakeUps + 1 : 1)
        trigger = .wakeUp(sleepingSince: start)
        lacksReaction = true
    }

    /// Records that all clients have finished reacting.
    func recordIdle(at now: Instant, hasSleepers: Bool, isClockHeld: Bool) {
        trigger = nil
        if exchange(&lacksReaction, with: false), sleeperPause == nil {
            sleeperPause = Pause(start: now, skippedBefore: skippedTime, isBesideClock: true)
        }

        guard !reacting.isEmpty else { return }

        for series in exchange(&reacting, with: [:]).values {
            // A watch that began before the response is another client's.
            guard var response = series.response.take(), series.openCount == series.openWatchCount else { continue }

            let pause = Pause(start: now, skippedBefore: skippedTime, isBesideClock: hasSleepers || response.hadClock)
            if !isExplained(response, of: series, hasSleepers: hasSleepers) {
                series.pause = pause
                pauseCount += 1
            } else if !series.isOfLifecycle {
                response.wasClockKept = isClockHeld
                series.presumedEnd = (pause, response)
            }
        }
    }

    /// Returns true if the client that has got a response now sleeps on the clock, or has ended.
    private func isExplained(_ response: Response, of series: Series, hasSleepers: Bool) -> Bool {
        if response.followingSleep != nil {
            return true
        }
        // A client can poll on the clock, and still retry with a real timer.
        if response.outcome == .failure, !series.retriesInVirtualTime {
            return false
        }
        if response.wasTriggered {
            return true
        }

        // Without a sleeper, the code that holds the clock can only be this client.
        return hasSleepers ? series.isOfLifecycle : response.hadClock
    }

    /// Records that the clock has moved without waiting for real time.
    func recordSkip(from start: Instant, to end: Instant) {
        if start < end {
            skippedTime += end - start
            lastSkipEnd = end
        }
    }

    /// Records that the clock has moved without waiting for any client, not even for a watch.
    func recordJump(over range: Range<Instant>) {
        for series in series.values {
            series.addMissed(range)
        }
    }

    /// Records that the clock no longer runs at a rate.
    func recordEnd(ofRate rate: Double?, at now: Instant) {
        guard let rate, rate > 1 else { return }

        for series in series.values {
            series.speedUp = (rate, now)
        }
    }

    /// Forgets the time that has been skipped so far.
    func clear() {
        let restart = { [self] (pause: Pause) in
            Pause(start: max(pause.start, lastSkipEnd), skippedBefore: skippedTime, isBesideClock: pause.isBesideClock)
        }

        series = series.filter { _, series in
            series.openCount > 0 || series.pause != nil || series.response != nil
                || series.presumedEnd?.pause.isBesideClock == true
        }
        for series in series.values {
            // The test has declared the requests so far to be its setup, so another client's sleep only gets a warning.
            if series.presumedEnd?.response.followingSleep != nil {
                series.presumedEnd?.response.followingSleep = nil
                series.presumedEnd?.response.wasClockKept = false
            }
            series.missed = nil
            series.speedUp = nil
            series.presumedEnd = series.presumedEnd.map { (restart($0.pause), $0.response) }
            series.pause = series.pause.map(restart)
            series.wait = series.wait.map(restart)
            series.firstRequests.pause = series.firstRequests.pause.map(restart)
        }
        activity = activity.map(restart)
        sleeperPause = nil
    }

    private func series(of request: JournalRecord, mayAdd: Bool) -> Series? {
        let key = "\(request.method.name) \(request.path) \(request.userAgent)"
        if let known = series[key] {
            return known
        }

        series[key] = mayAdd ? Series(key, request) : nil
        return series[key]
    }

    private func skippedRange(in pause: Pause) -> Range<Instant>? {
        skippedTime - pause.skippedBefore > Self.minSkip && pause.start < lastSkipEnd ? pause.start..<lastSkipEnd : nil
    }

    // MARK: Reading

    /// Describes the time that the clock has skipped within a period, while a series was paused; nil if there is none.
    ///
    /// - Parameters:
    ///   - isMatch: selects the series by their latest requests.
    ///   - includesSoleClient: true to also select a client in a test that doesn't use the clock. It could have sent
    ///     any request next.
    func skippedPause(
        since: Instant? = nil,
        until: Instant? = nil,
        includesSoleClient: Bool = false,
        where isMatch: (JournalRecord) -> Bool = { _ in true }
    ) -> String? {
        for series in newestFirst {
            if let reason = missedTime(of: series, since: since, until: until),
                includesSoleClient && series.pause?.isBesideClock == false || isMatch(series.request)
            {
                return reason
            }
        }
        return nil
    }

    private var newestFirst: [Series] { series.values.sorted { $0.request.number > $1.request.number } }

    private func missedTime(of series: Series, since: Instant?, until: Instant?) -> String? {
        let ranges = [series.pause.flatMap(skippedRange), series.missed].compactMap { $0 }
        if let time = ranges.lazy.compactMap({ Self.length(of: $0, since: since, until: until) }).first {
            let circumstance =
                areClientsRemote
                ? "but the timers of its client run in real time"
                : "while its client neither slept on consul.clock nor waited for a response"
            return "the clock skipped \(time) after \(series.name), \(circumstance). " + advice
        }

        guard case .none(let rate) = clockUse, series.request.requestIndex == 0 || series.openCount == 0 else {
            return nil
        }
        let earlierRate = series.speedUp.flatMap { rate, end in since.map { $0 < end } == false ? nil : rate }
        if let rate = earlierRate ?? rate, rate > 1 {
            let factor = rate.rounded() == rate ? "\(Int(rate))" : "\(rate)"
            let rest =
                areClientsRemote ? "has real timers. Use" : "doesn't use consul.clock. Pass it that clock, or use"
            return "the clock has run \(factor) times as fast as real time, but the client of \(series.name) \(rest) "
                + "a rate of 1"
        }

        guard series.openCount > 0, let wait = series.wait, skippedTime - wait.skippedBefore > Self.minTimeout,
            let time = skippedRange(in: wait).flatMap({ Self.length(of: $0, since: since, until: until) })
        else { return nil }
        return "the clock skipped \(time) while \(series.name) had no response, and a timeout in real time doesn't "
            + "expire meanwhile. " + advice
    }

    /// Describes a series that was not repeated in skipped time, and is only presumed to need no real timer; nil if
    /// there is none.
    ///
    /// - Returns: `isDecisive` is true if the selected requests may all be those of a client that has no clock, or if
    ///   that series is known to be.
    func presumedEnd(
        since: Instant?,
        until: Instant?,
        where isMatch: (JournalRecord) -> Bool
    ) -> (reason: String, isDecisive: Bool)? {
        let all = newestFirst
        let matching = all.filter { isMatch($0.request) }
        let followsClock = matching.contains { $0.followsClock }
        let others = all.filter { !isMatch($0.request) && !$0.followsClock }
        let sleepsOfOthers = Set(others.map { $0.presumedEnd?.response.followingSleep })

        var found: (reason: String, isDecisive: Bool)?
        for series in matching {
            guard let (pause, response) = series.presumedEnd, !isTimedByClock(series),
                let time = skippedRange(in: pause).flatMap({ Self.length(of: $0, since: since, until: until) })
            else { continue }

            // A slow poller is still in its first sleep, and a cache reads the time instead of repeating its request.
            let isInDoubt =
                response.followingSleep.map { $0 <= lastWokenSleep || response.isSleepInDoubt }
                ?? (response.wasClockKept && !wasClockUsed(after: pause))
            let reason =
                "\(series.name) was not repeated while the clock skipped \(time). If its client waits for a real "
                + "timer, it has missed this time"
            let mayBeAnothers = response.followingSleep.map { $0 <= lastWokenSleep || sleepsOfOthers.contains($0) }
            // The code that keeps the clock without sleeping on it may be a watch.
            let mayBeAlone = mayBeAnothers ?? matching.allSatisfy { $0.openCount == 0 }
            if isInDoubt, !series.followsClock, !response.hadClock || mayBeAlone && !followsClock {
                return (reason, true)
            }
            found = found ?? (reason, false)
        }
        return found
            ?? matching.lazy.compactMap { self.secondClient(of: $0, since: since, until: until) }.first.map {
                ($0, false)
            }
    }

    private func isTimedByClock(_ series: Series) -> Bool {
        // A watch or a wake-up may only have started a client with real timers.
        guard series.followsClock, series.isRepeated, !areAllTimersReal else { return false }
        guard series.wasWoken, let (pause, response) = series.presumedEnd else { return true }

        // A client can retry on the clock, and then go on with a real timer. A ticker keeps to its interval.
        return response.followingSleep != nil || !response.wasClockKept
            || lastSkipEnd - pause.start <= series.longestPause * 2
    }

    /// Describes a series that more clients have begun than the clock goes on with; nil for any other.
    private func secondClient(of series: Series, since: Instant?, until: Instant?) -> String? {
        let first = series.firstRequests
        guard first.haveSurplus, !series.isOfLifecycle, !areClientsRemote,
            let time = first.pause.flatMap(skippedRange).flatMap({ Self.length(of: $0, since: since, until: until) })
        else { return nil }

        return "\(series.name) was sent \(first.count) times without a wake-up, which may be too often for the clients "
            + "on consul.clock. If another client waits for a real timer, it has missed \(time)"
    }

    /// Describes the time that the clock has skipped beside a watch, if no code uses the clock; nil if there is none.
    ///
    /// The watch has missed nothing, but its client may have a loop that begins with a real timer.
    ///
    /// - Parameter path: the only path that matters; nil for any.
    func skippedBesideWatch(since: Instant?, until: Instant?, for path: String?) -> String? {
        let watches = newestFirst.filter { $0.openWatchCount > 0 }
        guard areAllTimersReal, let watch = watches.first, !watches.contains(where: { $0.request.path == path }),
            let time = activity.flatMap(skippedRange).flatMap({ Self.length(of: $0, since: since, until: until) })
        else { return nil }

        let circumstance = areClientsRemote ? "" : ", and no code uses consul.clock"
        return "the clock skipped \(time)\(circumstance). If the client that watches \(watch.request.path) also waits "
            + "for a real timer, it has missed this time"
    }

    /// Returns true if some code has seen the skipped time, as a cache does when it checks the age of an entry.
    private func wasClockUsed(after pause: Pause) -> Bool {
        guard case .taken(let lastUse?) = clockUse else { return false }
        return lastUse - pause.start > Self.minSkip
    }

    /// Describes the time that the clock has skipped since a woken client has done nothing; nil if there is none.
    var skippedAfterWakeUp: String? {
        sleeperPause.flatMap(skippedRange).flatMap { Self.length(of: $0, since: nil, until: nil) }.map {
            "the clock skipped \($0) after it had woken a client that neither slept again nor sent a request. "
                + advice
        }
    }

    private var advice: String {
        let alternative = areClientsRemote ? "" : "let it use consul.clock for all its timers, or "
        return
            "Unless that client had ended, it has missed this time: \(alternative)test it without advancing the clock"
    }

    /// Formats the length of the part of a range that is within a period; nil if that is negligible.
    private static func length(of range: Range<Instant>, since: Instant?, until: Instant?) -> String? {
        let time = min(range.upperBound, until ?? .latest) - max(range.lowerBound, since ?? range.lowerBound)
        return time > minSkip ? GoDuration.format(.milliseconds(time.nanoseconds / 1_000_000)) : nil
    }
}
