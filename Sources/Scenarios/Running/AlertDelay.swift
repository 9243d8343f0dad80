// SPDX-License-Identifier: MIT

import FakeConsul

/// Observes the time for which alerts delay a scenario, and notices what it does to the state that the setup has left.
///
/// If something of the setup expires early, the delay can decide a result. A running program could have renewed its own
/// sessions, checks and tokens, so a failure then counts, and a warning explains its time.
final class AlertDelay {
    private unowned let run: RunningScenario
    private var setupEnd = Instant.latest
    /// The writes of the jobs. They have all finished before the delay, so they are part of the setup.
    private var writesOfJobs: [(agent: String, time: ClosedRange<Instant>)] = []
    private var start: Instant?
    /// Nil until the delay has ended.
    private var length: Duration?
    /// The first expiry that can decide a result, and the first other one.
    private var decisive: (name: String, advice: String, at: Instant)?
    private var other: String?
    /// The totals that steps wait for, and that were too low when the delay began.
    private var unmetTriggers: [Condition] = []
    /// The checks that have been failing from the end of the setup on.
    private var failingChecks: Set<ClusterInspector.CheckKey> = []

    init(in run: RunningScenario) {
        self.run = run
    }

    /// Call it before the programs start.
    func endSetup() {
        setupEnd = run.testbed.now
        // The evaluator knows which alerts the failing checks of a copy cause.
        if !run.scenario.given.isEmpty, run.testbed.state.copy == nil {
            failingChecks = currentFailures
        }
    }

    /// Call it when a request of a job has its response.
    func recordResponse(toJob request: JournalEntry) {
        guard start == nil, !run.hasBegun, request.method != "GET" else { return }

        let now = run.testbed.now
        writesOfJobs.append((request.agent, now - (request.duration ?? .zero)...now))
    }

    /// Only the first call counts.
    func begin() {
        guard start == nil else { return }

        start = run.testbed.now
        run.observer.onExpiry = { [weak self] in self?.record($0) }
        unmetTriggers = run.resolved.triggers.compactMap(\.condition).filter { condition in
            ([.index, .lines, .calls].contains(condition.measure) || condition.isAboutPath) && !holds(condition)
        }
    }

    func end() {
        length = start.map { run.testbed.now - $0 }
        guard let length, length > .zero else { return failingChecks = [] }

        if !failingChecks.isEmpty {
            failingChecks.formIntersection(currentFailures)
        }
        for condition in unmetTriggers where holds(condition) {
            let text =
                "\(condition.text) became true before the scenario, while the alerts got their data for "
                + "\(length.roughText), so its step may start too early"
            run.warn(LimitEncounter(.healthyPeriod, text).text)
        }
    }

    private func holds(_ condition: Condition) -> Bool {
        run.sources[condition].record()
        return condition.threshold.holds(for: run.sources.latestSample(of: condition))
    }

    private var currentFailures: Set<ClusterInspector.CheckKey> {
        Set(run.testbed.state.checkStatuses(of: Array(run.testbed.agents.indices)).filter { $1 != .passing }.keys)
    }

    /// The reason why the delay can have caused a page; nil if there is none.
    var causeOfPages: String? {
        guard let length, !failingChecks.isEmpty else { return nil }

        let text =
            "the setup has left a check failing for the \(length.roughText) in which the alerts got their data; let "
            + "it fail in a step"
        return LimitEncounter(.healthyPeriod, text).text
    }

    /// The time that the delay has lasted so far; nil before and after it.
    var elapsed: Duration? { length == nil ? start.map { run.testbed.now - $0 } : nil }

    private func record(_ expiry: Expiry) {
        guard let start, expiry.since <= start, length != .zero, !run.isOver else { return }

        let agent = expiry.agent.map { run.testbed.agents[$0].name }
        let name = expiry.subject.name + (agent.map { " of " + $0 } ?? "")
        if canDecide(expiry, at: agent) {
            decisive = decisive ?? (name, expiry.subject.advice, run.testbed.now)
        } else if run.timeline.faults.isEmpty {
            other = other ?? name
        }
    }

    private func canDecide(_ expiry: Expiry, at agent: String?) -> Bool {
        switch expiry.subject {
        // Many clients release their lock, and abandon its session.
        case .session(key: nil): false
        // Its program may wait for a step.
        case .service: true
        case .session, .check, .token:
            expiry.since < setupEnd
                || writesOfJobs.contains { (agent ?? $0.agent) == $0.agent && $0.time.contains(expiry.since) }
        }
    }

    var encounter: LimitEncounter? {
        guard let decisive, let length = length ?? elapsed else { return nil }

        let text =
            "\(decisive.name) has expired early, because the alerts got their data for \(length.roughText) between the "
            + "setup and the scenario. \(decisive.advice)"
        return LimitEncounter(.healthyPeriod, text, at: decisive.at)
    }

    /// The warning for a run that has not passed.
    var warning: String? {
        guard let other, let length = length ?? elapsed else { return nil }

        let text =
            "\(other) has expired, because nothing renewed it in the \(length.roughText) before the scenario in which "
            + "the alerts got their data"
        return LimitEncounter(.healthyPeriod, text).text
    }
}

extension Expiry.Subject {
    fileprivate var name: String {
        switch self {
        case .session(let key): key.map { "the lock on " + GoQuote.quote($0) } ?? "a session"
        case .check(let id): "the check " + GoQuote.quote(id)
        case .service(let id): "the critical service " + GoQuote.quote(id)
        case .token: "an ACL token"
        }
    }

    fileprivate var advice: String {
        if case .service = self {
            return "Its check never passed in that time. If that is intended, let Consul deregister it later"
        }
        return "Create it in a step, or give it more time. If a program should renew it, check why it hasn't"
    }
}
