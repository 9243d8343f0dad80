// SPDX-License-Identifier: MIT

import FakeConsul

/// Notices what expires sooner than the file says, because alerts have delayed the scenario.
///
/// If the setup has left it behind, the delay can decide a result. A running program could have renewed its own
/// sessions, checks and tokens, so a failure then counts, and a warning explains its time.
final class EarlyExpiries {
    private unowned let run: RunningScenario
    private var setupEnd = Instant.latest
    private var delayStart: Instant?
    /// Nil until the delay has ended.
    private var delay: Duration?
    /// The first expiry that can decide a result, and the first other one.
    private var decisive: (name: String, at: Instant)?
    private var other: String?

    init(in run: RunningScenario) {
        self.run = run
    }

    /// Call it after the last `given` block.
    func endSetup() {
        setupEnd = run.testbed.now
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

        let name = expiry.subject.name + (expiry.agent.map { " of " + run.testbed.agents[$0].name } ?? "")
        if canDecide(expiry) {
            decisive = decisive ?? (name, run.testbed.now)
        } else {
            other = other ?? name
        }
    }

    private func canDecide(_ expiry: Expiry) -> Bool {
        switch expiry.subject {
        // Many clients release their lock, and abandon its session.
        case .session(key: nil): false
        // Its program may wait for a step.
        case .service: true
        case .session, .check, .token: expiry.since <= setupEnd || mayBelongToJob(expiry)
        }
    }

    /// All jobs have finished before the delay, so they are part of the setup.
    private func mayBelongToJob(_ expiry: Expiry) -> Bool {
        guard let programs = run.programs else { return false }

        return programs.replicas.indices.filter(programs.hasFinished).map { programs.replicas[$0] }.contains { job in
            (expiry.agent ?? job.agent) == job.agent && job.lastExit.map { expiry.since <= $0.at } == true
        }
    }

    var encounter: LimitEncounter? {
        guard let decisive, let delay = delay ?? currentDelay else { return nil }

        let text =
            "\(decisive.name) has expired early, because the alerts got their data for \(delay.roughText) between the "
            + "setup and the scenario. Create it in a step, or give it more time. If a program should renew it, check "
            + "why it hasn't"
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
}
