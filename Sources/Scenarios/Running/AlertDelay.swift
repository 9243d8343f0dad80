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
    /// The conditions in an `after` that the delay can meet, and those that have been true at its start or its end.
    private var triggers: [Condition] = []
    private var earlyTriggers: [Condition] = []
    /// The replicas that have sent a request during the delay, and those that have ever sent a blocking query.
    private var senders: Set<Int> = []
    private var watchers: Set<Int> = []

    init(in run: RunningScenario) {
        self.run = run
    }

    /// Call it before the programs start.
    func endSetup() {
        setupEnd = run.testbed.now
    }

    /// Call it when a request of a replica has its response.
    func recordResponse(to request: JournalEntry, of replica: Int) {
        guard !run.hasBegun else { return }

        if request.blockedFor != nil {
            watchers.insert(replica)
        }
        if start != nil {
            senders.insert(replica)
        } else if run.programs?.programs[replica].isJob == true, request.method != "GET" {
            let now = run.testbed.now
            writesOfJobs.append((request.agent, now - (request.duration ?? .zero)...now))
        }
    }

    /// Only the first call counts.
    func begin() {
        guard start == nil else { return }

        start = run.testbed.now
        run.observer.onExpiry = { [weak self] in self?.record($0) }
        // The index only grows, but a program may have left the phase that its step was meant for.
        triggers = run.resolved.startConditions.filter { condition in
            condition.measure == .index ? !holds(condition) : condition.probe != nil || condition.isAboutPath
        }
        earlyTriggers = triggers.filter(holds)
    }

    func end() {
        length = start.map { run.testbed.now - $0 }
        earlyTriggers += triggers.filter(holds)
    }

    /// Nil until the delay has ended, and if it has taken no time.
    var time: Range<Instant>? {
        guard let start, let length, length > .zero else { return nil }
        return start..<start + length
    }

    private func holds(_ condition: Condition) -> Bool {
        run.sources[condition].record()
        return condition.threshold.holds(for: run.sources.latestSample(of: condition))
    }

    /// Returns true if a page has come between the start of the delay and that of the scenario.
    private func isEarly(_ page: Page) -> Bool {
        start.map { page.at > $0 && page.at <= run.startedAt } ?? false
    }

    /// Returns true if the pages, the calls or the alerts of the delay have met a condition.
    private func hasPaged(for condition: Condition) -> Bool {
        guard let source = run.sources[condition] as? any PagingSource else { return false }

        let count = source.pages.count(where: isEarly)
        return condition.threshold.holds(for: Sample(number: Double(count)))
            && !condition.threshold.holds(for: Sample(number: 0))
    }

    /// The ways in which the delay can have changed the run. Alerts are evaluated late, so read it at the end.
    var warnings: [String] {
        guard run.hasBegun, let length = run.healthyPeriod?.length else { return [] }

        let time = "before the scenario, while the alerts got their data for \(length.roughText)"
        var texts = (earlyTriggers + run.resolved.startConditions.filter(hasPaged)).map {
            "\($0.text) became true \(time), so whatever waits for it may come at the wrong moment"
        }
        if !run.scenario.given.isEmpty, let page = PageSource(in: run).pages.first(where: isEarly) {
            texts.append("\(page.text) came \(time), and can delay later pages" + Self.givenAdvice)
        }
        if !run.scenario.steps.isEmpty {
            let silent = senders.subtracting(watchers).subtracting((run.tracker?.events ?? []).lazy.map(\.load))
            texts += silent.sorted().prefix(1).compactMap { run.programs?.replicas[$0].name }.map {
                "\($0) sent its last request \(time), so it may have missed the steps"
            }
        }
        if let job = jobWithHiddenWork {
            texts.append("\(job) may have set something up in another program \(time); if it expires, use a step")
        }
        return texts.unique.map { LimitEncounter(.healthyPeriod, $0).text }
    }

    /// A job that has not used Consul. The run can't see if its work expires, as a silence of Alertmanager does.
    private var jobWithHiddenWork: String? {
        let programs = run.programs?.programs ?? []
        return zip(programs, run.programs?.replicas ?? []).first { program, replica in
            // A job that runs before the other programs can only prepare their files.
            let isFirst = program.dependencies.isEmpty && programs.contains { $0.dependencies.contains(program.name) }
            return program.isJob && !isFirst && replica.firstRequest == nil
        }?.1.name
    }

    /// Advice for a condition in an `after` that has never been true in the scenario; empty without a delay.
    var adviceForUnmetTrigger: String {
        guard let period = run.healthyPeriod, run.scenario.declaresPrograms else { return "" }
        return "; it may only have been true in " + period.text
    }

    /// Explains a page that needs no step; nil if the setup can't have caused it.
    var causeOfPages: String? {
        guard !run.hasFaultySetup else { return "the setup has left a fault or a failing check" + Self.givenAdvice }
        guard let length = run.healthyPeriod?.length, !run.scenario.given.isEmpty else { return nil }
        return "the alerts got their data for \(length.roughText) after the setup" + Self.givenAdvice
    }

    static let givenAdvice = "; if a given block causes it, make that a step"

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
    var warningOfFailure: String? {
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
