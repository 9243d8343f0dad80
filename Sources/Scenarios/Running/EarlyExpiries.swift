// SPDX-License-Identifier: MIT

import FakeConsul

/// Notices what expires sooner than the file says, because alerts have delayed the scenario.
///
/// If the setup has left it behind, the delay can decide a result. A running program could have renewed its own
/// sessions, checks and tokens, so a failure then counts, and a warning explains its time.
final class EarlyExpiries {
    private unowned let run: RunningScenario
    private var setupEnd = Instant.latest
    /// The writes of the jobs. They have all finished before the delay, so they are part of the setup.
    private var writesOfJobs: [(agent: String, time: ClosedRange<Instant>)] = []
    private var delayStart: Instant?
    /// Nil until the delay has ended.
    private var delay: Duration?
    /// The first expiry that can decide a result, and the first other one.
    private var decisive: (name: String, advice: String, at: Instant)?
    private var other: String?

    init(in run: RunningScenario) {
        self.run = run
    }

    /// Call it before the programs start.
    func endSetup() {
        setupEnd = run.testbed.now
    }

    /// Call it when a request of a job has its response.
    func recordResponse(toJob request: JournalEntry) {
        guard delayStart == nil, !run.hasBegun, request.method != "GET" else { return }

        let now = run.testbed.now
        writesOfJobs.append((request.agent, now - (request.duration ?? .zero)...now))
    }

    /// Only the first call counts.
    func beginDelay() {
        guard delayStart == nil else { return }

        delayStart = run.testbed.now
        run.observer.onExpiry = { [weak self] in self?.record($0) }
    }

    func endDelay() {
        delay = delayStart.map { run.testbed.now - $0 }
    }

    /// The time that the delay has lasted so far; nil before and after it.
    var currentDelay: Duration? { delay == nil ? delayStart.map { run.testbed.now - $0 } : nil }

    private func record(_ expiry: Expiry) {
        guard let delayStart, expiry.since <= delayStart, delay != .zero, !run.isOver else { return }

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
        guard let decisive, let delay = delay ?? currentDelay else { return nil }

        let text =
            "\(decisive.name) has expired early, because the alerts got their data for \(delay.roughText) between the "
            + "setup and the scenario. \(decisive.advice)"
        return LimitEncounter(.healthyPeriod, text, at: decisive.at)
    }

    /// The warning for a run that has not passed.
    var warning: String? {
        guard let other, let delay = delay ?? currentDelay else { return nil }

        let text =
            "\(other) has expired, because nothing renewed it in the \(delay.roughText) before the scenario in which "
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
