// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Runs scenarios in virtual time while a simulated Prometheus scrapes the cluster, and then evaluates the alerts of a
/// rule file with promtool.
struct AlertTest: Sendable {
    struct Options: Sendable {
        var scraping: Scraping
        /// The minimum duration of faults. Default: five minutes more than the longest `for` of any alert.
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

    let file: RuleFile
    let options: Options
    /// The alerts under test, with their indexes among all rules.
    let alerts: [(number: Int, rule: RuleFile.Rule)]
    /// The names of the alerts that cannot fire here, because they monitor something other than Consul.
    let others: [String]

    /// - Parameter names: the alerts to test; empty for all that monitor Consul.
    /// - Throws: `FakeConsulError` if promtool is not installed.
    init(_ file: RuleFile, alerts names: [String] = [], _ options: Options) throws {
        try Promtool.require()
        for name in names where !file.alerts.contains(where: { $0.name == name }) {
            let suggestion = SpellingSuggestion.hint(for: name, among: file.alerts.map(\.name)) ?? ""
            throw FakeConsulError("\(file.name) has no alert \(GoQuote.quote(name))\(suggestion)")
        }

        var options = options
        options.scraping = options.scraping.withExactJobNames
        self.file = file
        self.options = options
        let recorded = file.recorded
        let isSelected = { [scraping = options.scraping] (rule: RuleFile.Rule) in
            names.isEmpty ? rule.watchesConsul(scraping, recorded) : names.contains(rule.name)
        }
        alerts = file.rules.enumerated().filter { $0.element.isAlert && isSelected($0.element) }.map {
            ($0.offset, $0.element)
        }
        others = names.isEmpty ? file.alerts.filter { !isSelected($0) }.map(\.name) : []

        if alerts.isEmpty {
            throw FakeConsulError("\(file.name) has no alert that uses a Consul metric")
        }
    }

    func run(_ scenario: Scenario, seed: UInt64) throws -> AlertRun {
        let scenario = prepared(scenario)
        let testbed = try scenario.makeTestbed(seed: seed)
        defer { testbed.cancelTimers() }
        let token = scenario.token.isEmpty && testbed.state.copy != nil ? testbed.state.managementToken : scenario.token
        let log = ScrapeLog(testbed, plan(token: token))
        let start = testbed.now
        testbed.advance(by: quietPeriod)
        var ended: (run: ScenarioRun, at: Duration)?
        let running = try scenario.start(on: testbed) { ended = ($0, testbed.now - start) }
        _ = testbed.advance(within: Scenario.durationRange.upperBound * 2) { ended != nil }
        guard let ended, !ended.run.isAborted else {
            throw FakeConsulError(
                "\(scenario.source.name): \(ended?.run.failures.first ?? "the scenario did not finish")"
            )
        }

        withExtendedLifetime(running) {}
        testbed.advance(by: quietPeriod)
        log.end()
        let length = options.scraping.interval * log.count
        return AlertRun(
            ended.run,
            began: ended.at - ended.run.duration,
            length: length,
            alerts: try evaluate(log.inputSeries, over: length)
        )
    }

    /// Evaluates the alerts with promtool on everything that was scraped.
    private func evaluate(_ log: JSONValue, over length: Duration) throws -> [AlertHistory] {
        let interval = options.scraping.evaluationInterval
        let times = (0..<Int(length.nanoseconds / interval.nanoseconds)).map { interval * $0 }
        let extremes = alerts.map { $0.rule.comparison?.extremes(over: length, every: interval) ?? [] }
        let curves = options.keepsCurves ? alerts.compactMap { $0.rule.comparison?.value } : []
        let queries = ["ALERTS"] + Set(curves).subtracting(["ALERTS"]).sorted()
        let samples = try Promtool.evaluate(
            times.flatMap { time in queries.map { ($0, time) } }
                + Set(extremes.joined()).sorted().map { ($0, times.last ?? .zero) },
            file,
            on: log,
            options.scraping
        )

        return zip(alerts, extremes).map { alert, extremes in
            AlertHistory(
                of: alert.rule,
                ruleID: "\(alert.number)",
                in: samples,
                extremes: extremes,
                every: interval
            )
        }
    }

    /// The longest time that a rule looks back or waits. The cluster runs without faults for this long before and after
    /// a run, to verify that no alert fires then.
    private var quietPeriod: Duration {
        let longest = alerts.map { $0.rule.query.lookback + $0.rule.forDuration + $0.rule.keepFiringFor }.max() ?? .zero
        return min(longest, .seconds(7_200)) + max(
            options.scraping.interval,
            options.scraping.evaluationInterval
        ) * 4
    }

    private func plan(token: String) -> ScrapeLog.Plan {
        let selectors = file.rules.flatMap { $0.query.selectors.map(\.selector) }
        let names = selectors.compactMap(\.metric)
        return ScrapeLog.Plan(
            scraping: options.scraping,
            token: token,
            metrics: names.count == selectors.count ? Set(names) : nil
        )
    }

    private static let maxOutage = Duration.seconds(7_200)

    /// Returns the scenario with agents that Prometheus can scrape, and with faults that last long enough.
    private func prepared(_ scenario: Scenario) -> Scenario {
        var scenario = scenario
        scenario.consulVersion = options.scraping.release ?? scenario.consulVersion
        let telemetry: JSONValue = [
            "prometheus_retention_time": "24h",
            "disable_hostname": .bool(options.scraping.hidesHostname),
        ]

        scenario.configuration = telemetry.asTelemetry(of: scenario.configuration)
        if scenario.datacenters.isEmpty {
            let targets = { kind in options.scraping.jobs.first { $0.kind == kind }?.targets.count ?? 0 }
            let agents = targets(.agents)
            scenario.servers = options.servers ?? ([5, 7].contains(agents) ? agents : scenario.servers)
            scenario.clients = max(scenario.clients, agents - scenario.servers, targets(.clients))
        }

        let longest = alerts.map(\.rule.forDuration).max() ?? .zero
        let outage = options.outage ?? min(longest + .seconds(300), Self.maxOutage)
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

extension RuleFile.Rule {
    /// Returns true if the expression may use a metric from Consul, its exporter, or a scrape of either.
    ///
    /// - Parameter recorded: the metrics that the file's own rules record.
    fileprivate func watchesConsul(_ scraping: Scraping, _ recorded: Set<String>) -> Bool {
        let selectors = query.selectors.map(\.selector)
        return selectors.isEmpty
            || selectors.contains { selector in
                guard let metric = selector.metric else { return true }
                if metric.hasPrefix("consul_") || recorded.contains(metric) {
                    return true
                }
                guard let job = selector.job else { return metric == "up" }
                return scraping.jobs.contains { $0.name == job } || metric == "up" && scraping.lacks(job)
            }
    }
}

extension JSONValue {
    /// Returns a configuration with these settings in its `telemetry`.
    fileprivate func asTelemetry(of configuration: String) -> String {
        if case .object(let members)? = JSONValue.reading(Array(configuration.utf8)) {
            let others = JSONValue.object(members)["telemetry"]?.members.filter { self[$0.name] == nil } ?? []
            let telemetry = JSONValue.object(others + self.members)
            return JSONValue.object(members.filter { $0.name != "telemetry" } + [("telemetry", telemetry)]).prettyJSON
        }
        return configuration + "\ntelemetry = \(hcl)\n"
    }
}

/// The alerts in one run of a scenario. Times count from the first scrape.
struct AlertRun: Sendable {
    let scenario: String
    let seed: UInt64
    let raftMultiplier: Int
    /// The moment of the first step.
    let start: Duration
    /// The time for which the cluster was scraped.
    let length: Duration
    let steps: [(at: Duration, what: String)]
    /// The history of each alert, in the order of the file.
    let alerts: [AlertHistory]

    /// - Parameter began: the time at which the run started.
    init(_ run: ScenarioRun, began: Duration, length: Duration, alerts: [AlertHistory]) {
        scenario = run.title
        seed = run.seed
        raftMultiplier = run.raftMultiplier
        steps = run.executedSteps.map { (began + $0.at, $0.what) }
        start = steps.first?.at ?? began
        self.length = length
        self.alerts = alerts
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
        firing = spans("firing")
        let found = samples.filter { extremes.contains($0.expression) && !$0.value.isNaN }.map(\.value)
        values = found.min().flatMap { least in found.max().map { least...$0 } }
        var curves: [String: Curve] = [:]

        if let expression = rule.comparison?.value {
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
