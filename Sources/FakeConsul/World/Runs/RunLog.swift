// SPDX-License-Identifier: MIT

/// The faults, requests and evidence of one run of the user's code, from which its outcome follows.
package final class RunLog {
    package let evidence: SimulationEvidence
    package let faults: FaultLog
    let commits: CommitTracker
    package let rules: RuleChecker
    /// The proof of a flood of requests, after which the driver must end the run.
    package private(set) var flood: RuleFinding?

    private let retries: RetryStormDetector
    private var hasThrottledFlood = false
    private let driver: any WorldDriver
    private let settings: RunSettings
    private let start: Instant
    private var requestHash = FNV1a()
    /// The clients' activities when the body returned; nil until then.
    private var activities: Set<ClientActivity>?
    private var cluster: Cluster { driver.world.cluster }
    private var elapsed: Duration { cluster.now - start }

    /// - Parameter earlier: the log of the previous schedule of the same programs, whose obligations go on.
    init(
        on driver: any WorldDriver,
        _ settings: RunSettings,
        options: RuleChecker.Options = .init(),
        after earlier: RunLog? = nil
    ) {
        self.driver = driver
        self.settings = settings
        retries = RetryStormDetector(maxRetries: settings.schedule.maxRetries)
        faults = FaultLog(on: driver, settings)
        start = driver.world.cluster.now
        evidence = SimulationEvidence(driver.world.cluster)
        commits = earlier?.commits ?? CommitTracker(driver.world.cluster)

        var options = options
        options.activitiesWithoutFaults = settings.activities
        options.reproducedActivity = settings.schedule.activity
        earlier?.rules.beginSchedule(with: options)
        rules = earlier?.rules ?? RuleChecker(on: driver, commits: commits, options: options)

        if let recorder = earlier?.faults.profiler {
            faults.profiler?.inherit(from: recorder)
        }
        if settings.recordsTimeline {
            driver.world.history.enable(in: driver.world.cluster)
            driver.world.recordTimeline(listsInProcessClients: true)
        }

        _ = try? driver.world.perform(.beginRun)
        cluster.journal.hasAllRefusals = true
        rules.reportObservers.append { [weak self] in self?.recordFlood($0) }
        // A retry storm comes before the rules, which would describe it less precisely.
        cluster.journal.outcomeObservers.insert({ [weak self] in self?.countRetry($0) }, at: 0)
    }

    /// Creates the log of a run of programs, which `Testbed.addProgram` starts.
    package convenience init(
        _ testbed: Testbed,
        _ settings: RunSettings,
        options: RuleChecker.Options = .init(),
        after earlier: RunLog? = nil
    ) {
        let hasAllRefusals = testbed.cluster.journal.hasAllRefusals
        if earlier != nil {
            testbed.driver.world.timeline = nil
            testbed.cluster.journal.details = nil
            testbed.cluster.journal.dropEndedRequests()
        }
        self.init(on: testbed.driver, settings, options: options, after: earlier)

        cluster.journal.hasAllRefusals = hasAllRefusals
        if earlier == nil {
            for (key, _) in testbed.state.plainKeys(in: testbed.agents[0].datacenter) {
                cluster.faults.fixtures.add(key: key)
            }
        }
        rules.observeRealPorts()
    }

    private func countRetry(_ record: JournalRecord) {
        if retries.count(record) {
            rules.report(.retryStorm(of: retries.maxRetries, endingWith: record, at: cluster.name(of: record.agent)))
        }
    }

    private func recordFlood(_ finding: RuleFinding) {
        guard finding.isFlood else { return }

        if settings.knownRules.contains(finding.rule) || rules.options.disabledRules.contains(finding.rule) {
            hasThrottledFlood = true
        } else if flood == nil {
            flood = finding
        }
    }

    /// Starts a period of the default random faults.
    package func playDefaultFaults(for duration: Duration) throws(FakeConsulError) {
        _ = try play(Injection(.randomFaults(RandomFault.defaults), lifetime: duration))
        driver.perform()
    }

    /// Ends a run of programs. It has no trace, because the kernel orders their threads.
    ///
    /// - Parameter evidence: passed if the programs have received the faults.
    package func finishExam(evidence: Verdict, exposure: Exposure, isInRealTime: Bool) -> SimulationOutcome {
        var outcome = finish(hasTrace: false)
        outcome.evidence = evidence
        outcome.summary.exposure = exposure
        outcome.isInRealTime = isInRealTime
        outcome.isOfExam = true
        return outcome.focused(on: outcome.violations.first.map { .rule($0.rule) })
    }

    /// Adds an event of the user's code to the timeline, if this run has one.
    func note(_ text: String, from process: String?) {
        driver.world.timeline?.note(text, from: process ?? "test")
    }

    /// Adds a request of the user's code to the trace hash.
    func recordRequest(_ head: String, body: [UInt8]) {
        requestHash.add("\(elapsed.nanoseconds) \(head) \(body.count)\n".utf8)
        requestHash.add(body)
        retries.recordSend(at: cluster.now)
    }

    /// Records that the user's code has received a response, or another event of a connection.
    func recordDelivery() {
        retries.recordDelivery(at: cluster.now)
    }

    /// Starts a period of random faults. If it throws, nothing has changed.
    func play(_ injection: Injection) throws(FakeConsulError) -> SchedulePlayback {
        let world = driver.world
        try world.checkScheduleLimit()
        let (schedule, sources, isDrawn) = try faults.beginPeriod(of: injection, variesData: true) {
            () throws(FakeConsulError) in try world.drawSchedule(of: injection, after: cluster.faults.scheduleCount)
        }

        let playback = try world.play(schedule, of: injection, isDrawn: isDrawn) { [weak faults] index, state in
            if let state {
                faults?.record(sources[index], state)
            } else {
                faults?.checkTarget(of: sources[index])
            }
        }

        rules.randomFaultsEnd = cluster.now + (injection.lifetime ?? .zero)

        // A body that doesn't await its faults ends at once, and must not pass because one of them came first.
        let goal = evidence.declareSchedule()
        driver.after(min(.seconds(1), (injection.lifetime ?? .zero) / 2)) { [weak self] in self?.evidence.reach(goal) }
        evidence.schedulesWithoutFaults += schedule.hasOnlyVariations ? 1 : 0
        return playback
    }

    /// Returns how long the run must continue after its body; nil once the rules have decided.
    package func continueRecovery() -> Duration? {
        let isFirst = activities == nil
        activities = activities ?? (settings.recordsProfile && settings.activities == nil ? rules.activities : [])

        let time = rules.continueRecovery()
        // The run of a program has no body.
        if isFirst, time != nil, driver.world.socketClients.isEmpty {
            note("returns, and the rules wait for the recovery", from: nil)
        }
        return time
    }

    /// Returns the outcome of the run up to now. The caller must `conclude` it.
    func finish(hasTrace: Bool = true) -> SimulationOutcome {
        var hash = requestHash
        hash.add(cluster.trace.hash.utf8)
        // After a flood, the clients have had no time to meet their obligations.
        var findings = flood.map { [$0] } ?? rules.findings()
        // A check can't pass if the run could not simulate its target.
        findings.removeAll { $0.rule == .neverBecomesHealthy && !evidence.limitations.isEmpty }
        let idle = findings.filter { $0.rule == .neverStarts && $0.severity == .violation }
        idle.map(\.text).forEach(evidence.recordLimitation)
        for gap in faults.gaps {
            evidence.openGap(gap)
        }

        driver.world.timeline?.addCriticalChecks()
        let injected = faults.finish()
        var (summary, observed, gaps) = evidence.finish(in: driver.world, hasAllFaults: !settings.isSupplied)
        summary.warnings += faults.warnings + findings.filter { $0.severity != .violation }.map(\.text).unique

        // A missed condition is no failure, because another seed may reach it.
        let reasons =
            gaps + (observed.isPass ? [] : [observed.reason]) + summary.missedConditions.map { "\($0) was never true" }
        let report = SimulationReport(
            verdict: reasons.isEmpty ? observed : .inconclusive(reasons.joined(separator: "; ")),
            seed: cluster.random.seed,
            duration: elapsed,
            faults: injected.reports,
            traceHash: hasTrace ? hexadecimal(hash.value) : ""
        )
        var outcome = SimulationOutcome(
            report: report,
            summary: summary,
            evidence: observed,
            gaps: gaps,
            details: driver.world.timeline?.details(with: driver.world.history),
            faults: injected,
            violations: findings.filter { $0.severity == .violation && $0.rule != .neverStarts },
            warnings: findings.filter { $0.severity != .violation },
            activities: activities ?? [],
            start: start,
            isCutShort: flood != nil,
            limitations: evidence.limitations
        )
        for violation in outcome.violations where outcome.timelines[violation.rule] == nil {
            outcome.timelines[violation.rule] = driver.world.timeline?.timeline(of: violation)
        }
        if hasThrottledFlood {
            let delay = GoDuration.format(FloodThrottle.delay)
            outcome.limitations.append("the responses to a flood of requests were delayed by \(delay) each")
        }
        return outcome
    }
}

extension TimelineRecorder {
    /// Returns the run up to a violation, with a mark on its request.
    package func timeline(of violation: RuleFinding) -> RunTimeline {
        timeline(until: violation.time, marking: violation.request.map { ($0, violation.rule.name) })
    }
}

extension World {
    /// Returns true if the request reads logs or metrics that the agents have not collected.
    func lacksTelemetry(for request: Request) -> Bool {
        Self.telemetryPaths.contains(request.path) && !cluster.agents[0].configuration.isObserved
    }

    private static let telemetryPaths = ["metrics", "metrics/stream", "monitor"].map { Array("/v1/agent/\($0)".utf8) }
}

extension RuleFinding {
    fileprivate static func retryStorm(of count: Int, endingWith record: JournalRecord, at receiver: String) -> Self {
        let sender = record.process.map { "the process " + $0 } ?? "the code under test"
        let call = record.summary + (record.method == .tcp ? " to " : " at ") + receiver
        let finding = Self(.noBackOff, .violation, "\(sender) retried \(count) times without a delay: \(call)")
        return finding.at(record.endedAt ?? record.at, request: record.number)
    }

    fileprivate var text: String {
        "the rule \(GoQuote.quote(rule.name)) \(severity == .notChecked ? "was not checked:" : "found that") \(message)"
    }
}
