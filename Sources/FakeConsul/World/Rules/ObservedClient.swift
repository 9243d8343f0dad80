// SPDX-License-Identifier: MIT

/// A process of the code under test, or the code outside of processes that uses one agent.
final class ObservedClient {
    /// The subject of a sentence about it.
    let name: String
    /// False for code outside of processes. That may be the test's own, and can end unnoticed.
    let isProcess: Bool
    unowned let checker: RuleChecker

    private(set) lazy var rates = RateObserver(self)
    private(set) lazy var rejections = RejectionObserver(self)
    private(set) lazy var timeouts = TimeoutObserver(self)
    private(set) lazy var queries = QueryObserver(self)
    private(set) lazy var registrations = RegistrationObserver(self)
    private(set) lazy var checks = CheckObserver(self)
    var connections = ConnectionObserver()

    /// True if it competes with others, so that its work can move to them.
    var hasRoles: Bool { usesSessions || checkAndSetCount > 0 }
    /// The same, unless it has only used check-and-set once or twice, as for storing a default.
    var keepsContending: Bool { usesSessions || checkAndSetCount > 2 }
    private var usesSessions = false
    private var checkAndSetCount = 0
    /// True once it has sent or accepted anything, to Consul or not.
    var usesNetwork = false
    /// The latest start, or the end of the latest freeze. It is `latest` while the process doesn't run.
    var runningSince: Instant
    /// The latest failure and the latest success since the process has started.
    private(set) var lastFailure: Instant?
    private(set) var lastSuccess: Instant?
    /// The end of the latest reading of its state. It is `latest` during one.
    var probedUntil: Instant?
    /// The obligations with which it has exited after a failure, unless it has started again.
    private var abandoned: [Obligation] = []
    /// Its latest exits in a row that no failed request explains.
    private var crashes: (rhythm: Rhythm, count: Int, summary: String)?

    /// A client's further paths, services and locks are not tracked.
    static let maxEntries = 1_000

    init(_ name: String, isProcess: Bool, checker: RuleChecker) {
        self.name = name
        self.isProcess = isProcess
        self.checker = checker
        runningSince = checker.start
    }

    var now: Instant { checker.now }

    /// True if a request that arrives now may be due to the reading of its state.
    var isProbed: Bool { probedUntil.map { now - .milliseconds(20) <= $0 } ?? false }

    /// True if nothing has succeeded since its latest failure.
    var isFailing: Bool { lastFailure != nil && (lastSuccess.map(hasFailed) ?? true) }

    /// The latest time at which it was stopped, had a failure or waited for a late response.
    var unhinderedSince: Instant { [lastFailure, timeouts.waitedUntil].compactMap { $0 }.reduce(runningSince, max) }

    func hasFailed(since time: Instant) -> Bool {
        lastFailure.map { $0 >= time } ?? false
    }

    // MARK: Events

    func started(_ request: ObservedRequest) {
        abandoned = []
        if !usesSessions, !request.access.isRead {
            usesSessions = request.access.has { $0.isOnSessions || $0.isAcquire }
            checkAndSetCount += request.access.has { $0.isConditional } ? 1 : 0
        }

        rejections.started(request)
        timeouts.started(request)
        queries.started(request)
        registrations.started(request)
    }

    func ended(_ request: ObservedRequest) {
        if request.record.method == .tcp {
            lostConnection()
        } else if request.hasTransientFailure || request.record.status == 404 && request.record.isAffected {
            lastFailure = now
        } else if request.hasSucceeded {
            lastSuccess = now
        }

        rates.ended(request)
        rejections.ended(request)
        timeouts.ended(request)
        queries.ended(request)
        registrations.ended(request)
    }

    /// Records a failure that may have hit any of its requests.
    func lostConnection() {
        lastFailure = now
        queries.interruptAll()
    }

    /// Ends its obligations.
    ///
    /// - Parameter exit: nil if a fault has stopped the process.
    func stopped(by exit: ApplicationProcess.Exit?, restarts: Bool) {
        abandoned = []
        if let exit, !restarts {
            abandoned = obligations(abandonedBy: exit)
        }

        // A standby may exit for as long as another process has the lock.
        if let exit, exit.status != 0, lastFailure == nil, lastSuccess == nil || restarts && checker.locks.isEmpty {
            var rhythm = crashes?.rhythm ?? Rhythm(at: now)
            rhythm.record(at: now, lastFailure: nil)
            crashes = (rhythm, (crashes?.count ?? 0) + 1, exit.summary + exit.details)
        } else {
            crashes = nil
        }

        lastFailure = nil
        lastSuccess = nil
        queries = QueryObserver(self)
        registrations = RegistrationObserver(self)
        checks = CheckObserver(self)
    }

    private func obligations(abandonedBy exit: ApplicationProcess.Exit) -> [Obligation] {
        guard isFailing || !hasRoles else { return [] }

        let open = isFailing ? registrations.unmet + queries.unmet : queries.expectedPolls
        let cause = isFailing ? "a failed request" : "a fault"
        return open.filter { $0.proof != .incomplete }.map { obligation in
            var obligation = obligation
            obligation.rule = .exits
            obligation.problem = "after \(cause), \(name) \(exit.summary), and is not restarted"
            obligation.proof = hasRoles ? .suspicion : obligation.proof
            obligation.isOfLiveProcess = obligation.proof == .notGivenUp
            obligation.abandonedAt = now
            return obligation
        }
    }

    // MARK: Obligations

    /// Returns an obligation whose problem begins with the client's name.
    func obligation(
        _ rule: ClientRule,
        _ activity: ClientActivity?,
        _ problem: String,
        _ proof: Obligation.Proof,
        since: Instant,
        ownTime: Duration = .zero,
        request: UInt64? = nil
    ) -> Obligation {
        Obligation(
            rule: rule,
            activity: activity,
            problem: "\(name) \(problem)",
            proof: proof == .notGivenUp && !isProcess ? .silence : proof,
            since: since,
            ownTime: ownTime,
            isOfLiveProcess: isProcess,
            clients: [name],
            request: request
        )
    }

    /// Returns an obligation that only keeps the run going, because a rule needs to see more.
    func observation(for rule: ClientRule, _ problem: String, until end: Instant) -> Obligation {
        obligation(rule, nil, problem, .incomplete, since: end)
    }

    func activity(_ kind: ClientActivity.Kind, _ subject: String) -> ClientActivity {
        ClientActivity(kind, subject, of: name)
    }

    /// Returns its activities of one kind that are known to outlast the test.
    func expected(_ kind: ClientActivity.Kind) -> [ClientActivity] {
        checker.expectedActivities.filter { $0.client == name && $0.kind == kind }.sorted()
    }

    func finding(_ rule: ClientRule, _ behavior: String, by record: JournalRecord? = nil) -> RuleFinding {
        RuleFinding(rule, .violation, "\(name) \(behavior)").at(now, request: record?.number)
    }

    func report(_ rule: ClientRule, _ behavior: String, by record: JournalRecord? = nil) {
        checker.report(finding(rule, behavior, by: record))
    }

    var ongoing: [ClientActivity] { queries.ongoing + registrations.ongoing + checks.ongoing + rates.ongoing }

    var findings: [RuleFinding] {
        rates.findings + rejections.findings + timeouts.findings + connections.findings(of: name)
    }

    var unmet: [Obligation] {
        let ofServices = rejections.explainsRegistrations ? [] : registrations.unmet + checks.unmet
        return Array([abandoned, ofServices, queries.unmet, timeouts.unmet, unmetStart].joined())
    }

    private var unmetStart: [Obligation] {
        if let (rhythm, count, summary) = crashes, !usesNetwork || count > 2 && rhythm.continues(at: now) {
            return [obligation(.neverStarts, nil, summary, .certain, since: rhythm.first)]
        }

        // Without random faults, a process may have another purpose than to use Consul.
        guard !usesNetwork, checker.randomFaultsEnd != nil else { return [] }
        let problem = "has sent no request: fix its start, or disable this rule"
        return [obligation(.neverStarts, nil, problem, .certain, since: checker.start)]
    }
}
