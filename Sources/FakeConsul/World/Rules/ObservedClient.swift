// SPDX-License-Identifier: MIT

/// A process of the code under test, or the code outside of processes that uses one agent.
final class ObservedClient {
    /// The subject of a sentence about it.
    let name: String
    /// False for code outside of processes. That may be the test's own, and can end unnoticed.
    let isProcess: Bool
    unowned let checker: RuleChecker

    private(set) lazy var rates = RateObserver(self)
    private(set) lazy var timeouts = TimeoutObserver(self)
    private(set) lazy var queries = QueryObserver(self)
    private(set) lazy var registrations = RegistrationObserver(self)

    /// True if it competes with others, so that its work can move to them.
    var hasRoles = false
    /// True once it has sent or accepted anything, to Consul or not.
    var usesNetwork = false
    /// The latest start, or the end of the latest freeze. It is `latest` while the process doesn't run.
    var runningSince: Instant
    /// The latest failure and the latest success since the process has started.
    private(set) var lastFailure: Instant?
    private(set) var lastSuccess: Instant?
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

    /// True if nothing has succeeded since its latest failure.
    var isFailing: Bool { lastFailure != nil && lastSuccess.map(hasFailed) ?? true }

    func hasFailed(since time: Instant) -> Bool {
        lastFailure.map { $0 >= time } ?? false
    }

    // MARK: Events

    func started(_ request: ObservedRequest) {
        abandoned = []
        timeouts.started(request)
        queries.started(request)
        registrations.started(request)
    }

    func ended(_ request: ObservedRequest) {
        if request.record.method == .tcp {
            lostConnection()
        } else if request.hasTransientFailure || request.record.status == 404 && request.record.isAffected {
            lastFailure = now
        } else if request.record.hasSucceeded {
            lastSuccess = now
        }

        rates.ended(request)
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
        if let exit, !restarts, isFailing {
            abandoned = (registrations.unmet + queries.unmet).filter { $0.proof != .incomplete }.map { obligation in
                var obligation = obligation
                obligation.rule = .exits
                obligation.problem = "after a failed request, \(name) \(exit.summary), and is not restarted"
                obligation.proof = hasRoles ? .suspicion : obligation.proof
                obligation.isOfLiveProcess = obligation.proof == .notGivenUp
                return obligation
            }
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
    }

    // MARK: Obligations

    /// Returns an obligation whose ID and problem begin with the client's name.
    func obligation(
        _ rule: ClientRule,
        _ subject: String,
        _ problem: String,
        _ proof: Obligation.Proof,
        since: Instant,
        ownTime: Duration = .zero
    ) -> Obligation {
        Obligation(
            rule: rule,
            id: id(of: subject),
            problem: "\(name) \(problem)",
            proof: proof == .notGivenUp && !isProcess ? .silence : proof,
            since: since,
            ownTime: ownTime,
            isOfLiveProcess: isProcess
        )
    }

    func id(of subject: String) -> String {
        "\(name): \(subject)"
    }

    func report(_ rule: ClientRule, _ behavior: String) {
        checker.report(RuleFinding(rule, .violation, "\(name) \(behavior)"))
    }

    var unmet: [Obligation] { abandoned + registrations.unmet + queries.unmet + timeouts.unmet + unmetStart }

    private var unmetStart: [Obligation] {
        if let (rhythm, count, summary) = crashes, !usesNetwork || count > 2 && rhythm.continues(at: now) {
            return [obligation(.neverStarts, "start", summary, .certain, since: rhythm.first)]
        }

        // Without random faults, a process may have another purpose than to use Consul.
        guard !usesNetwork, checker.randomFaultsEnd != nil else { return [] }
        let problem = "has sent no request: fix its start, or disable this rule"
        return [obligation(.neverStarts, "start", problem, .certain, since: checker.start)]
    }
}
