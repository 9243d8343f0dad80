// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Rule files that promtool has accepted, with the Prometheus and the Alertmanager around them. All runs share them.
struct LoadedAlertRules: Sendable {
    struct Options: Sendable {
        var scraping: Scraping
        /// The setups that the user may have instead, each with the flags that would say so.
        var alternatives: [(flags: String, scraping: Scraping)] = []
        /// The number of servers; nil for each scenario's own.
        var servers: Int?
        /// The names of the rules to leave out.
        var skipped: [String] = []
        var groupWait = Duration.zero
        /// The severities that page; empty for all.
        var severities: [String] = []
        /// The further matchers that an alert must meet to page.
        var otherPageMatchers: [PromQL.Matcher] = []
        var keepsCharts = false

        /// All matchers that an alert must meet to page.
        var pageMatchers: [PromQL.Matcher] {
            (severities.isEmpty ? [] : [PromQL.Matcher(label: "severity", oneOf: severities)]) + otherPageMatchers
        }

        /// Selects at least the rules whose alerts can page.
        var pagingSelector: String {
            let matchers = pageMatchers.filter { !scraping.changesAlerts(label: $0.label) }
            return matchers.isEmpty ? "" : "{\(matchers.map(\.text).joined(separator: ","))}"
        }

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
        /// The warning with its cure, if it only follows from what we assume about the user's setup.
        let wrongAssumption: String?
    }

    /// The longest time that an alert under test may look back and wait.
    static let maxPeriod = Duration.seconds(7_200)

    /// Parts of the names of the agents' metrics that no read changes.
    private static let subjectsWithoutRequests = [
        "_raft_", "_autopilot_", "_isLeader", "_members_", "_serf_", "_expiry",
    ]

    let file: RuleFile
    let options: Options
    let catalog: MetricCatalog
    /// The alerts under test.
    let alerts: [Alert]
    /// The names of the alerts that cannot fire here, because they monitor something other than Consul.
    let others: [String]
    /// True if the agents only have certificates because a rule reads their expiry, which is 0 without TLS.
    let assumesCertificates: Bool
    /// The rules that have a field which we don't know. Prometheus may not load their file, so no alert can be tested.
    let withUnknownFields: [RuleFile.Rule]
    /// The metrics that the agents have to expose for the alerts under test; nil for all.
    private let agentMetrics: [Metric]?
    /// The file that promtool evaluates. It has the alerts under test, and the rules that they read.
    let evaluatedFile: [UInt8]
    /// A warning if promtool rejects a part of the file that it doesn't have to evaluate.
    let loadWarning: String?

    /// - Throws: `FakeConsulError` if promtool is not installed, or rejects the rules.
    init(_ file: RuleFile, _ options: Options) throws {
        withUnknownFields = file.rules.filter { $0.unknownField != nil && !options.skipped.contains($0.name) }

        var options = options
        options.scraping.gaps += withUnknownFields.compactMap(\.unknownField).prefix(1)
        options.scraping.assumesNames = false
        assumesCertificates =
            options.scraping.hasCertificates == nil
            && file.rules.contains { $0.expression.contains("_agent_tls_cert_expiry") }
        options.scraping.hasCertificates = assumesCertificates ? true : options.scraping.hasCertificates
        self.file = file
        self.options = options
        let scraping = options.scraping
        let lint = RuleLint([file], scraping)
        let otherLints = options.alternatives.map { flags, other in
            var other = other
            other.hasCertificates = scraping.hasCertificates
            return (flags: flags, lint: RuleLint([file], other))
        }
        catalog = lint.catalog

        let rules = file.rules.enumerated().filter { $0.element.isAlert && !options.skipped.contains($0.element.name) }
        let all = rules.map { number, rule in
            let warnings = lint.check(rule).filter { $0.kind != .emptyLabel }
            let other = otherLints.first { other in
                !warnings.isEmpty && other.lint.check(rule).count { $0.kind != .emptyLabel } < warnings.count
            }
            return Alert(
                number: number,
                rule: rule,
                inputs: RuleInputs(of: rule, in: file, scraping),
                warning: warnings.first,
                interval: min(rule.interval ?? scraping.evaluationInterval, Self.maxPeriod),
                wrongAssumption: other.map { "\(warnings[0].reason); describe your setup with \($0.flags)" }
            )
        }

        // A constant, as in a dead man's switch, says nothing about Consul.
        let isTested = { (alert: Alert) in alert.inputs.concernsConsul && !alert.rule.isConstant }
        alerts = all.filter(isTested)
        others = all.filter { !isTested($0) }.map(\.rule.name)

        let names = alerts.flatMap(\.inputs.selectors).map(\.metric)
        let needsAll = names.contains(nil) || scraping.jobs.contains(where: \.renamesMetrics)
        agentMetrics = needsAll ? nil : MetricCatalog.metrics(named: Set(names.compactMap { $0 }))

        let numbers = { (isIncluded: (Int, RuleFile.Rule) -> Bool) in
            Set(file.rules.indices.filter { file.rules[$0].unknownField == nil && isIncluded($0, file.rules[$0]) })
        }
        // A selector without a metric's name can read any rule.
        let kept = Set(file.rules.map(\.name)).subtracting(options.skipped)
        let sources = Set(alerts.flatMap(\.inputs.sources).map(\.name)).union(names.contains(nil) ? kept : [])
        let tested = Set(alerts.map(\.number))
        let evaluated = numbers { $1.syntaxError == nil && (tested.contains($0) || sources.contains($1.name)) }
        let required = numbers { evaluated.contains($0) || kept.contains($1.name) }
        evaluatedFile = file.excerpt(of: evaluated, rewritingExpressions: Promtool.withOpenRanges).json
        loadWarning = try Self.requireAcceptance(of: required, in: file, testing: alerts)
        try checkSeverities()
        if !alerts.isEmpty {
            try check(options.pagingSelector)
        }
    }

    /// Throws if promtool rejects one of these rules. Returns a warning if it only rejects other parts of the file.
    private static func requireAcceptance(
        of numbers: Set<Int>,
        in file: RuleFile,
        testing alerts: [Alert]
    ) throws(FakeConsulError) -> String? {
        guard let ofFile = try Promtool.rejection(of: file.asWritten) else { return nil }
        guard let rejection = try Promtool.rejection(of: file.excerpt(of: numbers)) else {
            return "a Prometheus of promtool's version would not load \(file.name), so the results only hold for one "
                + "that accepts this: \(ofFile.reason)"
        }

        let rejected = numbers.sorted().map { file.rules[$0] }.filter(rejection.concerns)
        let readers = alerts.filter { $0.inputs.sources.contains { $0.syntaxError == nil && rejection.concerns($0) } }
        let names = ShellCommand.quoted((rejected + readers.map(\.rule)).map(\.name).unique.joined(separator: ","))
        let problem =
            rejected.compactMap(\.syntaxError).first.map { "\($0). promtool rejects it too" }
            ?? "\(file.name): promtool rejects it: \(rejection.reason)"
        throw FakeConsulError(
            "\(problem). If your own Prometheus is newer and accepts it, install that version's promtool"
                + (rejected.isEmpty ? "" : ", or run alerts test with -skip \(names)")
        )
    }

    private func checkSeverities() throws(FakeConsulError) {
        let known = alerts.compactMap { $0.rule.labels["severity"] }.unique
        guard !alerts.isEmpty, !options.scraping.changesAlerts(label: "severity"),
            !known.contains(where: { $0.contains("{{") }),
            let unknown = options.severities.first(where: { !known.contains($0) })
        else { return }

        let list = known.isEmpty ? "none has that label" : "the severities are " + known.joined(separator: ", ")
        throw FakeConsulError(
            "\(file.name) has no alert under test with the severity \(GoQuote.quote(unknown)); \(list). "
                + "To select the pages by another label, use -page-if or page_if"
        )
    }

    func assumeCertificates(for scenario: Scenario, on testbed: Testbed) {
        if options.scraping.hasCertificates ?? scenario.agesCertificates {
            options.scraping.assumeCertificates(on: testbed)
        }
    }

    /// Returns the time for which Prometheus has been running at its first simulated scrape. That time fills the
    /// ranges and the `for` of all rules.
    ///
    /// Real faults are not aligned with scrapes, so each seed has its own phase.
    func lengthOfPast(seed: UInt64) -> Duration {
        reactionTime + longestInterval * (Scenario.scrapePhase(of: seed) + 3.1)
    }

    /// The alerts that are fast enough to be tested. The others don't prolong the runs.
    private var timedAlerts: [Alert] {
        alerts.filter { $0.inputs.reactionTime + ($0.rule.interval ?? .zero) <= Self.maxPeriod }
    }

    var longestInterval: Duration {
        (options.scraping.jobs.map(\.interval) + timedAlerts.map(\.interval)).max() ?? .zero
    }

    /// The longest time that a rule looks back or waits.
    var reactionTime: Duration { timedAlerts.map(\.inputs.reactionTime).max() ?? .zero }

    /// The time in which the slowest alert pages, besides the minute after a scenario's steps. That minute covers the
    /// delays of four intervals of 15 seconds.
    var pagingTime: Duration { reactionTime + options.groupWait + max(.zero, longestInterval * 4 - .seconds(60)) }

    /// The time after which the slowest alert has paged for a lasting outage, unless it waits for an average.
    var longestWait: Duration {
        (timedAlerts.map { $0.rule.forDuration + $0.inputs.queryOffset }.max() ?? .zero) + longestInterval * 4
            + options.groupWait
    }

    func plan(for scenario: Scenario, on testbed: Testbed) -> ScrapeLog.Plan {
        let selectors = alerts.flatMap(\.inputs.selectors)
        let names = selectors.compactMap(\.metric)
        let token = scenario.prometheus?.token ?? scenario.token
        let areKnown = names.count == selectors.count && !options.scraping.jobs.contains(where: \.renamesMetrics)
        let ofAgents = names.filter { $0 != "up" && catalog.exporterMetric($0) == nil }
        let telemetry = JSONValue.reading(Array(scenario.configuration.utf8))?["telemetry"]
        let retention = Duration(goText: telemetry?.text("prometheus_retention_time") ?? "") ?? .zero
        return ScrapeLog.Plan(
            scraping: options.scraping,
            token: token.isEmpty ? testbed.state.managementToken : token,
            metrics: names.count == selectors.count ? Set(names) : nil,
            catalog: catalog,
            counterSlopes: scenario.counterSlopes,
            agentMetrics: agentMetrics,
            selectors: names.count == selectors.count ? selectors : nil,
            defaultToken: scenario.prometheus?.token ?? "",
            repeatsExporter: areKnown
                && ofAgents.allSatisfy { name in Self.subjectsWithoutRequests.contains { name.contains($0) } },
            repeatsAgents: areKnown && retention >= .seconds(86_400)
                && ofAgents.allSatisfy { MetricFidelity(ofSeries: $0, catalog) == .health }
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

    /// Returns the scenario with these rules, and with agents that Prometheus can scrape.
    func added(to scenario: Scenario) -> Scenario {
        var scenario = scenario
        scenario.alertRules = self
        scenario.consulVersion = options.scraping.release ?? scenario.consulVersion
        scenario.configuration = missingTelemetry(in: scenario.configuration).asTelemetry(of: scenario.configuration)
        if scenario.token.isEmpty {
            scenario.configuration = Self.withWorkingTokens(scenario.configuration)
        }
        return options.scraping.addingAgents(to: scenario, servers: options.servers)
    }
}

extension Scraping {
    /// The agents' certificates expire just before the mesh's root, so that one scenario covers both.
    private static let certificateLifetime = Duration.seconds(87_600 * 3_600 - 600)

    func assumeCertificates(on testbed: Testbed) {
        let ofClients = usesAutoEncrypt ? .seconds(72 * 3_600) : Self.certificateLifetime
        testbed.assumeCertificates(ofServers: Self.certificateLifetime, ofClients: ofClients)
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
    /// Returns an object in which a member has this value.
    func with(_ name: String, _ value: JSONValue) -> JSONValue {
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
