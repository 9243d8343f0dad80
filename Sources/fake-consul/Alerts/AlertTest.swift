// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Runs scenarios in virtual time while a simulated Prometheus scrapes the cluster, and then evaluates the alerts of a
/// rule file with promtool.
struct AlertTest: Sendable {
    struct Options: Sendable {
        var scraping: Scraping
        /// The minimum duration of faults. By default, only those of built-in scenarios are extended.
        var outage: Duration?
        /// The number of servers; nil for each scenario's own.
        var servers: Int?
        /// True if an alert that fires in a scenario has to fire in all its runs. Otherwise, one scenario is enough.
        var checksEachScenario = false
        /// The percentage of a scenario's runs in which alerts have to fire.
        var requiredPercentage = 100
        /// True to keep the values that alerts compare, for charts.
        var keepsCurves = false

        init(_ scraping: Scraping = Scraping()) {
            self.scraping = scraping
        }
    }

    struct Alert: Sendable {
        /// The index among all rules.
        let number: Int
        let rule: RuleFile.Rule
        let inputs: RuleInputs
        let warning: RuleLint.Warning?
        /// The time between two evaluations.
        let interval: Duration
    }

    /// The longest time that an alert under test may look back and wait.
    static let maxPeriod = Duration.seconds(7_200)
    /// The time for the first health checks and for discovery, between a scenario's setup and the first scrape.
    static let settlingTime = Duration.seconds(20)
    /// The agents' certificates expire just before the mesh's root, so that one scenario covers both.
    private static let certificateLifetime = Duration.seconds(87_600 * 3_600 - 600)

    let file: RuleFile
    let options: Options
    let catalog: MetricCatalog
    /// The alerts under test.
    let alerts: [Alert]
    /// The names of the alerts that cannot fire here, because they monitor something other than Consul.
    let others: [String]

    /// - Parameter names: the alerts to test; empty for all that monitor Consul.
    /// - Throws: `FakeConsulError` if promtool is not installed.
    init(_ file: RuleFile, alerts names: [String] = [], _ options: Options) throws {
        try Promtool.require()
        for name in names {
            try file.requireAlert(name)
        }

        var options = options
        options.scraping.assumesNames = false
        self.file = file
        self.options = options
        let scraping = options.scraping
        let lint = RuleLint([file], scraping)
        catalog = lint.catalog
        let all = file.rules.enumerated().filter { $0.element.isAlert }.map { number, rule in
            Alert(
                number: number,
                rule: rule,
                inputs: RuleInputs(of: rule, in: file, scraping),
                warning: lint.check(rule).first { $0.kind != .emptyLabel },
                interval: min(rule.interval ?? scraping.evaluationInterval, Self.maxPeriod)
            )
        }
        alerts = all.filter { names.isEmpty ? $0.inputs.concernsConsul : names.contains($0.rule.name) }
        others = all.filter { names.isEmpty && !$0.inputs.concernsConsul }.map(\.rule.name)
    }

    /// - Parameter controlTime: if set, the scenario runs for this long without its steps.
    func run(_ scenario: Scenario, seed: UInt64, withoutFaultsFor controlTime: Duration? = nil) throws -> AlertRun {
        let original = scenario
        var scenario = withLongFaults(withScrapableAgents(scenario))
        if let controlTime {
            scenario.steps = []
            scenario.expectations = []
            scenario.loads.removeAll { $0.at != nil || !$0.after.isEmpty }
            scenario.duration = controlTime
        }

        let testbed = try scenario.makeTestbed(seed: seed)
        defer { testbed.cancelTimers() }
        assumeCertificates(for: original, on: testbed)

        let plan = plan(for: scenario, on: testbed)
        scenario.token = scenario.token.isEmpty ? testbed.state.managementToken : scenario.token
        let healthyPeriod = healthyPeriod(seed: seed)
        let timing = RunningScenario.Timing.withExtraWarmUp(of: Self.settlingTime + healthyPeriod)
        var ended: (run: ScenarioRun, at: Instant)?
        let running = try scenario.start(on: testbed, timing: timing) { ended = ($0, testbed.now) }
        _ = testbed.advance(within: Scenario.durationRange.upperBound) { running.isWarmingUp || ended != nil }

        let start = testbed.now + Self.settlingTime
        let log = try ScrapeLog(testbed, plan)
        testbed.advance(by: start - testbed.now)
        log.start()
        testbed.advance(by: healthyPeriod)
        log.recordHealthyState()
        _ = testbed.advance(within: Scenario.durationRange.upperBound * 2) { ended != nil }
        guard let ended, !ended.run.isAborted else {
            throw FakeConsulError(
                "\(scenario.source.name): \(ended?.run.failures.first ?? "the scenario did not finish")"
            )
        }

        withExtendedLifetime(running) {}
        testbed.advance(by: quietPeriod)
        let length = testbed.now - start
        // promtool ignores the intervals of groups, so each interval needs its own evaluation.
        var histories: [(number: Int, history: AlertHistory)] = []
        for (interval, group) in Dictionary(grouping: alerts, by: \.interval) {
            histories += zip(group, try evaluate(group, on: log, over: length, every: interval)).map { ($0.number, $1) }
        }

        var result = AlertRun(
            ended.run,
            end: ended.at - start,
            length: length,
            alerts: histories.sorted { $0.number < $1.number }.map(\.history),
            mismatches: alerts.map { $0.inputs.mismatch(in: log.labelSets, options.scraping, catalog) },
            coverage: log.coverage
        )
        result.healthCheckGap = testbed.healthCheckGaps.first
        result.activities = alerts.map { $0.inputs.selectors.map { SelectorActivity(of: $0, in: log, catalog) } }
        return result
    }

    func assumeCertificates(for scenario: Scenario, on testbed: Testbed) {
        guard options.scraping.hasCertificates ?? scenario.agesCertificates else { return }

        let ofClients = options.scraping.usesAutoEncrypt ? .seconds(72 * 3_600) : Self.certificateLifetime
        testbed.assumeCertificates(ofServers: Self.certificateLifetime, ofClients: ofClients)
    }

    /// Real faults are not aligned with scrapes, so each seed has its own time before the first step.
    func healthyPeriod(seed: UInt64) -> Duration {
        quietPeriod + longestInterval * Int((seed &* 37) % 100) / 100
    }

    /// Evaluates alerts with promtool on everything that was scraped.
    private func evaluate(
        _ alerts: [Alert],
        on log: ScrapeLog,
        over length: Duration,
        every interval: Duration
    ) throws -> [AlertHistory] {
        let times = (0...Int(length.nanoseconds / interval.nanoseconds)).map { interval * $0 }
        let extremes = alerts.map { $0.rule.comparison?.extremes(over: length, every: interval) ?? [] }
        let curves = options.keepsCurves ? alerts.compactMap { $0.rule.comparison?.query } : []
        let queries = ["ALERTS"] + Set(curves).subtracting(["ALERTS"]).sorted()
        let samples = try Promtool.evaluate(
            times.flatMap { time in queries.map { ($0, time) } }
                + Set(extremes.joined()).sorted().map { ($0, times.last ?? .zero) },
            file,
            on: log,
            every: interval
        )

        return zip(alerts, extremes).map { alert, extremes in
            var history = AlertHistory(
                of: alert.rule,
                ruleID: "\(alert.number)",
                in: samples,
                extremes: extremes,
                every: interval
            )
            history.isDropped = samples.contains { isDropped($0) && $0[RuleFile.ruleIDLabel] == "\(alert.number)" }
            return history
        }
    }

    /// Returns true for a firing alert that Prometheus would not send to Alertmanager.
    func isDropped(_ sample: Promtool.Sample) -> Bool {
        guard !options.scraping.alertRelabeling.isEmpty, sample["alertstate"] == "firing" else { return false }
        let labels = options.scraping.externalLabels.merging(sample.labels.map { ($0.name, $0.value) }) { $1 }
        return options.scraping.alertRelabeling.apply(to: labels) == nil
    }

    /// The alerts that are fast enough to be tested. The others don't prolong the runs.
    private var timedAlerts: [Alert] {
        alerts.filter { $0.inputs.reactionTime + ($0.rule.interval ?? .zero) <= Self.maxPeriod }
    }

    private var longestInterval: Duration {
        (options.scraping.jobs.map(\.interval) + timedAlerts.map(\.interval)).max() ?? .zero
    }

    /// More than the longest time that a rule looks back or waits. The cluster runs without faults for this long before
    /// and after the steps.
    var quietPeriod: Duration {
        (timedAlerts.map(\.inputs.reactionTime).max() ?? .zero) + longestInterval * 4
    }

    func plan(for scenario: Scenario, on testbed: Testbed) -> ScrapeLog.Plan {
        let selectors = alerts.flatMap(\.inputs.selectors)
        let names = selectors.compactMap(\.metric)
        let token = scenario.prometheus?.token ?? scenario.token
        return ScrapeLog.Plan(
            scraping: options.scraping,
            token: token.isEmpty ? testbed.state.managementToken : token,
            metrics: names.count == selectors.count ? Set(names) : nil,
            // The user's jobs were not written for the ACLs that a scenario turns on.
            defaultToken: token
        )
    }

    /// Gives the agents a management token, because the tokens in the user's configuration exist only in production.
    private static func withWorkingTokens(_ configuration: String) -> String {
        guard let settings = JSONValue.reading(Array(configuration.utf8)),
            let acl = settings["acl"], acl["enabled"] == .bool(true)
        else {
            return configuration
        }

        let token = acl["tokens"]?["initial_management"] ?? .string(FakeConsul.managementToken)
        let names = Set((acl["tokens"]?.members ?? []).map(\.name)).subtracting(["agent_recovery", "agent_master"])
        let tokens = names.union(["initial_management", "agent"]).sorted().map { (name: $0, value: token) }
        return settings.with("acl", acl.with("tokens", .object(tokens))).prettyJSON
    }

    /// Returns the settings that the servers lack. The others must not be repeated for all agents, because a site's
    /// client agents can have their own.
    private func missingTelemetry(in configuration: String) -> JSONValue {
        let settings = JSONValue.reading(Array(configuration.utf8))
        let server = settings?["simulation"]?["agent_settings"]?.elements.first
        let configured = { (key: String) in settings?["telemetry"]?[key] ?? server?["telemetry"]?[key] }

        var members: [(name: String, value: JSONValue)] = []
        if configured("prometheus_retention_time") == nil {
            members.append(("prometheus_retention_time", "24h"))
        }
        if server == nil || (configured("disable_hostname") == .bool(true)) != options.scraping.hidesHostname {
            members.append(("disable_hostname", .bool(options.scraping.hidesHostname)))
        }

        return .object(members)
    }

    /// Returns the scenario with agents that Prometheus can scrape.
    func withScrapableAgents(_ scenario: Scenario) -> Scenario {
        var scenario = scenario
        scenario.consulVersion = options.scraping.release ?? scenario.consulVersion
        scenario.configuration = missingTelemetry(in: scenario.configuration).asTelemetry(of: scenario.configuration)
        if scenario.token.isEmpty {
            scenario.configuration = Self.withWorkingTokens(scenario.configuration)
        }
        if scenario.datacenters.isEmpty {
            let size = options.scraping.clusterSize(for: scenario, servers: options.servers)
            scenario.servers = size.servers
            scenario.clients = size.clients
        }
        return scenario
    }

    /// The minimum duration of the faults of built-in scenarios.
    var outage: Duration { options.outage ?? (timedAlerts.map(\.rule.forDuration).max() ?? .zero) + .seconds(300) }

    /// Gives the alerts time to fire. The user's own faults keep their durations, unless the user has set `outage`.
    private func withLongFaults(_ scenario: Scenario) -> Scenario {
        var scenario = scenario
        // In a scenario without steps, the load is the fault, so it must not be part of the healthy period.
        for index in scenario.loads.indices where scenario.steps.isEmpty && scenario.loads[index].after.isEmpty {
            scenario.loads[index].at = scenario.loads[index].at ?? .zero
        }

        guard scenario.isBuiltIn || options.outage != nil else { return scenario }

        for index in scenario.steps.indices where scenario.steps[index].times == 1 {
            guard let duration = scenario.steps[index].duration, duration < outage else { continue }
            scenario.steps[index].duration = outage
            if let length = scenario.duration {
                scenario.duration = length + outage - duration
            }
        }

        return scenario
    }
}

extension Scenario {
    /// True if a step sets clocks ahead by more than a day.
    fileprivate var agesCertificates: Bool {
        steps.contains { step in
            guard case .fault(.skewClock(_, let offset, _)) = step.action else { return false }
            return offset > .seconds(86_400)
        }
    }
}

extension JSONValue {
    fileprivate func with(_ name: String, _ value: JSONValue) -> JSONValue {
        .object(members.filter { $0.name != name } + [(name, value)])
    }

    /// Returns a configuration with these settings in its `telemetry`.
    fileprivate func asTelemetry(of configuration: String) -> String {
        // A scenario can add its instances only to JSON.
        if case .object(let members)? = JSONValue.reading(Array((configuration.isEmpty ? "{}" : configuration).utf8)) {
            let others = JSONValue.object(members)["telemetry"]?.members.filter { self[$0.name] == nil } ?? []
            let telemetry = JSONValue.object(others + self.members)
            return JSONValue.object(members).with("telemetry", telemetry).prettyJSON
        }
        return configuration + "\ntelemetry = \(hcl)\n"
    }
}

/// The alerts in one run of a scenario. Times count from the first scrape.
struct AlertRun: Sendable {
    let scenario: String
    let seed: UInt64
    let raftMultiplier: Int
    let isBuiltIn: Bool
    /// The verdict of the user's scenario itself; nil if it is built in, or has no expectations.
    let ownVerdict: Verdict?
    /// The moment of the first step.
    let start: Duration
    /// The moment at which the scenario ended.
    let end: Duration
    /// The duration of the scenario, without the healthy period.
    let duration: Duration
    /// The time for which the cluster was scraped.
    let length: Duration
    let steps: [(at: Duration, what: String)]
    /// The history of each alert, in the order of the file.
    let alerts: [AlertHistory]
    let mismatches: [RuleInputs.Mismatch?]
    let coverage: ScrapeLog.Coverage
    /// True if a step ran, or a load started after the healthy period.
    let hasFault: Bool
    /// The reason why the exporter may report a wrong status for some health check.
    var healthCheckGap: String?
    /// For each alert, the activity of each of its selectors.
    var activities: [[SelectorActivity]] = []
    /// The time from the last step until all faults had ended.
    let finalOutage: Range<Duration>?

    init(
        _ run: ScenarioRun,
        end: Duration,
        length: Duration,
        alerts: [AlertHistory],
        mismatches: [RuleInputs.Mismatch?],
        coverage: ScrapeLog.Coverage
    ) {
        let began = end - run.duration
        scenario = run.title
        seed = run.seed
        isBuiltIn = run.scenario.isBuiltIn
        ownVerdict = isBuiltIn || run.scenario.expectations.isEmpty ? nil : run.verdict
        raftMultiplier = run.raftMultiplier
        steps = run.executedSteps.map { (began + $0.at, $0.what) }
        let events = run.executedSteps.map(\.at) + run.scenario.loads.compactMap(\.at)
        start = began + (run.executedSteps.first?.at ?? events.min() ?? .zero)
        hasFault = !events.isEmpty
        finalOutage = run.finalOutage.map { (began + $0.lowerBound)..<(began + $0.upperBound) }
        duration = run.duration
        self.end = end
        self.length = length
        self.alerts = alerts
        self.mismatches = mismatches
        self.coverage = coverage
    }

    func firesEarly(_ alert: Int) -> Bool {
        alerts[alert].firing.contains { $0.from < start }
    }
}

/// The states of an alert over time. It fires as long as any of its series does.
struct AlertHistory: Sendable {
    struct Span: Equatable, Sendable {
        let from: Duration
        var to: Duration
    }

    /// A series of the values that the alert compares.
    struct Curve: Sendable {
        let labels: String
        private(set) var points: [(at: Duration, value: Double)] = []

        /// Adds a value. In a run of equal values, only the first and the last are kept.
        mutating func add(_ value: Double, at time: Duration) {
            if points.count > 1, points.suffix(2).allSatisfy({ $0.value == value }) {
                points.removeLast()
            }
            points.append((time, value))
        }

        /// Downsamples the curve to every nth point, plus the last one.
        mutating func downsample(to maxCount: Int) {
            let step = (points.count + maxCount - 1) / maxCount
            guard step > 1, let last = points.last else { return }
            points = stride(from: 0, to: points.count - 1, by: step).map { points[$0] } + [last]
        }
    }

    let pending: [Span]
    let firing: [Span]
    /// The lowest and the highest value that the alert compares; nil if there were none.
    let values: ClosedRange<Double>?
    private(set) var curves: [Curve]
    /// True if there were too many curves, or too many values to keep them all.
    let isTruncated: Bool
    /// True if the alert fired, but `alert_relabel_configs` dropped it.
    var isDropped = false

    /// The longest time for which the alert was pending, whether or not it fired afterwards.
    var longestPending: Duration { pending.map { $0.to - $0.from }.max() ?? .zero }

    private static let maxCurves = 12
    private static let maxPoints = 1_200

    /// - Parameters:
    ///   - extremes: the expressions whose results are the highest and the lowest value.
    ///   - interval: the time between two evaluations.
    init(
        of rule: RuleFile.Rule,
        ruleID: String,
        in samples: [Promtool.Sample],
        extremes: [String],
        every interval: Duration
    ) {
        let own = samples.filter { $0.expression == "ALERTS" && $0[RuleFile.ruleIDLabel] == ruleID }
        let spans = { (state: String) in
            var spans: [Span] = []
            for sample in own where sample["alertstate"] == state {
                if let last = spans.last, sample.time <= last.to {
                    spans[spans.count - 1].to = sample.time + interval
                } else {
                    spans.append(Span(from: sample.time, to: sample.time + interval))
                }
            }

            return spans
        }

        pending = spans("pending")
        // Until its ranges are filled, an alert can fire only because scraping has just started.
        firing = spans("firing").filter { $0.to > rule.query.lookback }
        let found = samples.filter { extremes.contains($0.expression) && !$0.value.isNaN }.map(\.value)
        values = found.min().flatMap { least in found.max().map { least...$0 } }
        var curves: [String: Curve] = [:]

        if let expression = rule.comparison?.query {
            for sample in samples where sample.expression == expression && sample.value.isFinite {
                let labels = sample.labels.filter { $0.name != "__name__" && $0.name != "job" }
                let name = labels.map { "\($0.name)=\($0.value)" }.joined(separator: " ")
                curves[name, default: Curve(labels: name)].add(sample.value, at: sample.time)
            }
        }

        self.curves = curves.keys.sorted().prefix(Self.maxCurves).compactMap { curves[$0] }
        let maxCount = Self.maxPoints / max(1, self.curves.count)
        isTruncated = curves.count > Self.maxCurves || self.curves.contains { $0.points.count > maxCount }

        for index in self.curves.indices {
            self.curves[index].downsample(to: maxCount)
        }
    }
}
