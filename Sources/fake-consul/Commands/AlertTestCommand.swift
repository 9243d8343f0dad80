// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// `fake-consul alerts test`.
struct AlertTestCommand {
    private let call: CommandCall
    private let cluster: ClusterOptions
    /// The monitor's cluster, with what the outages need.
    private var monitor: Scenario
    /// Nil if the monitor has no rule files.
    private var rules: LoadedAlertRules?

    /// The flags that describe the simulated Prometheus and Alertmanager.
    private static let ruleFlags = [
        "page-if", "severity", "group-wait", "interval", "prometheus", "target", "job", "exporter", "disable-hostname",
        "scrape-clients",
    ]
    /// Those of them that also describe a real Prometheus.
    private static let targetFlags = ["prometheus", "target"]

    private static let rowNames = (Outage.all + [.healthy]).map(\.name)

    private var isOfRuleFiles: Bool { !call.arguments[0].hasSuffix(".hcl") }

    static func execute(_ call: CommandCall) throws {
        try Self(call).run()
    }

    private init(_ call: CommandCall) throws {
        guard !call.arguments.isEmpty else {
            throw CommandError("Expected Prometheus rule files, or a scenario file that describes a monitor")
        }
        guard call.arguments.count == 1 || !call.arguments.contains(where: { $0.hasSuffix(".hcl") }) else {
            throw CommandError(
                #"A scenario file must be the only argument. It can name rules: prometheus { rules = ["FILE"] }"#
            )
        }

        self.call = call
        cluster = try ClusterOptions(call)
        monitor = Scenario("") {}
        if isOfRuleFiles {
            monitor.setRuleFiles(call.arguments)
        } else {
            monitor = try Scenario(contentsOf: call.arguments[0])
        }

        try cluster.checkSize(source: monitor.copyOf, datacenters: monitor.datacenters)
        monitor = try cluster.applied(to: monitor).preparedForOutages()
        monitor = try ProgramRuntime.settingStartTime(of: monitor, for: call, isVirtual: true)
        let repeated = call.all.filter {
            Self.ruleFlags.contains($0.flag) || ["deadline", "warm-up"].contains($0.flag)
        }
        let skipped = (call.names("skip") ?? []).filter { name in !Self.rowNames.contains(name) }
        monitor.source.arguments =
            ["alerts", "test"] + call.arguments + repeated.map { "-\($0.flag)=\($0.value)" }
            + skipped.map { "-skip=" + $0 }

        if monitor.hasRuleFiles {
            let rules = try Subcommand.loadAlertRules(
                of: monitor,
                call,
                cluster,
                skipping: skipped,
                isDescribed: !isOfRuleFiles
            )
            try check(skipped, "skip", among: rules.file.rules.map(\.name))
            guard !rules.alerts.isEmpty else { throw Self.lackOfAlerts(in: rules) }

            monitor = rules.added(to: monitor)
            self.rules = rules
        } else if let flag = Self.ruleFlags.first(where: { [monitor] in
            call.values[$0] != nil && !(monitor.declaresPrograms && Self.targetFlags.contains($0))
        }) {
            throw CommandError(
                "-\(flag): only applies to rule files. Your monitor's own files decide what it sends. "
                    + "If a receiver reaches no person, give it pages = false"
            )
        } else {
            try check(skipped, "skip", among: [])
            monitor = try Subcommand.inspectingPrometheus(of: monitor, call, cluster)
        }
    }

    /// Returns the error for rule files that leave nothing to test.
    private static func lackOfAlerts(in rules: LoadedAlertRules) -> CommandError {
        let (file, scraping) = (rules.file, rules.options.scraping)
        let inputs = file.alerts.filter { rules.others.contains($0.name) }.map {
            RuleInputs(of: $0, in: file, scraping)
        }
        var text = "\(file.name) has no alert that uses a metric of Consul and isn't skipped"
        if case let metrics = inputs.flatMap(\.foreignMetrics).unique, !metrics.isEmpty {
            text +=
                ". Its alerts use metrics that are not simulated, such as \(metrics.prefix(3).joined(separator: ", "))"
        }
        if inputs.contains(where: \.dependsOnJobName) {
            let flags = scraping.otherJobs == nil ? "-job or -prometheus" : "-target JOB=servers"
            text += ". If the job that scrapes Consul has another name, pass \(flags)"
        }
        return CommandError(text)
    }

    /// Throws if a flag has a name that is neither an outage nor one of these alerts.
    private func check(_ names: [String], _ flag: String, among alerts: [String]) throws {
        let known = Self.rowNames + alerts.unique
        if let name = names.first(where: { !known.contains($0) }) {
            let hint =
                SpellingSuggestion.hint(for: name, among: known) ?? "; use " + known.prefix(40).joined(separator: ", ")
            throw CommandError(
                "-\(flag): unknown outage\(alerts.isEmpty ? "" : " or alert") \(GoQuote.quote(name))\(hint)"
            )
        }
    }

    private func selectOutages() throws -> [Outage] {
        let only = call.names("only")
        try check(only ?? [], "only", among: [])
        let isSkipped = { (outage: Outage) in call.names("skip")?.contains(outage.name) == true }
        let outages = ([.healthy] + Outage.all).filter { only?.contains($0.name) != false && !isSkipped($0) }
        guard let first = outages.first else { throw CommandError("No outage is left; check -only and -skip") }

        // The other rows leave out what pages in the healthy cluster, so -only must not hide that.
        return first.isHealthy || isSkipped(.healthy) ? outages : [.healthy] + outages
    }

    private func run() throws {
        var options = OutageTest.Options()
        options.outages = try selectOutages()
        options.deadline =
            try call.duration("deadline", in: .seconds(1)...LoadedAlertRules.maxPeriod) ?? options.deadline
        options.warmUp = try call.duration("warm-up", in: .zero...Duration.seconds(86_400))
        options.seeds = try call.seeds() ?? (cluster.seed ?? monitor.seed).map { $0...$0 }
        options.longestWait = rules.map { $0.longestWait + .seconds(60) } ?? .zero

        guard (options.seeds?.count ?? 1) <= 1_000 else { throw CommandError("-seeds: must be at most 1000 seeds") }

        let reports = try ReportFiles(call, json: \OutageTest.json, html: \.html, junit: \.junit)
        try cluster.announceCopy(for: call, in: monitor)

        if monitor.startsProcesses {
            try ProgramRuntime.requireVirtualTime(because: "In real time, your monitor could page a real person.")
        }
        let runtime = ProgramRuntime()
        let certificates =
            monitor.startsProcesses ? try ProgramCertificates(for: cluster, hosts: monitor.outsideHosts) : nil

        let runner = ScenarioRunner(
            runtime.scenarioEngine(inVirtualTimeWith: certificates),
            isCancelled: runtime.isCancelled
        )
        let result = Result { [monitor, options] in
            // The results decide how many runs there are.
            try ProgressReporter.show(Progress(total: nil, unit: "run")) { reporter in
                try runtime.handlingSignals {
                    try OutageTest(monitor, options, with: runner, progress: reporter.record)
                }
            }
        }
        if let signal = runtime.interruption {
            throw CommandError.interrupted(by: signal)
        }

        if case .failure(let error as OutageTest.AbortedRun) = result {
            let status = error.run.verdict.exitStatus(allowingInconclusive: call.allowsInconclusive)
            throw CommandError(error.run.description, status: error.run.isObstructed ? status : 1)
        }

        var test = try result.get()
        test.allowsInconclusive = call.allowsInconclusive
        try reports.write(test)
        call.isJSON ? Terminal.print(test.json) : Terminal.printReport(report(of: test))
        try call.requirePass(test.verdict)
    }

    // MARK: The report

    private func report(of test: OutageTest) -> String {
        var parts = [Terminal.table(test.table, gap: 2), [test.summary]] + listsOfAlerts(in: test)
        parts += rules.map { paragraphs(about: $0, in: test) } ?? [test.scrapeTargets]
        parts.append(test.warnings.map { "Warning: " + $0 })

        let rows = test.rows.filter(\.isApplicable)
        let problem = rows.first(where: \.shown.verdict.isFailure) ?? rows.first { !$0.shown.passed }
        if test.rows.count(where: { !$0.outage.isHealthy }) <= 1, let row = test.rows.last, row.isApplicable {
            parts.append([row.shown.description])
        } else if let problem {
            parts.append(["To see the events of an outage: " + problem.shown.command])
        }
        return parts.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private func listsOfAlerts(in test: OutageTest) -> [[String]] {
        guard let names = test.alertNames else {
            let note = "Prometheus did not list its rules at /api/v1/rules, so the alerts that never fired are unknown."
            return monitor.prometheusInspector != nil ? [[note]] : []
        }

        func list(_ heading: String, _ names: [String]) -> [String] {
            let rows = names.map { name in ["  " + name] + (test.note(about: name).map { [$0] } ?? []) }
            return rows.isEmpty ? [] : [heading] + Terminal.table(rows)
        }

        let fired = test.firedAlerts
        return [
            list("These alerts never fired:", names.filter { !fired.contains($0) }),
            list(
                "These alerts fired, but have a problem:",
                names.filter { fired.contains($0) && test.note(about: $0) != nil }
            ),
        ]
    }

    private func paragraphs(about rules: LoadedAlertRules, in test: OutageTest) -> [[String]] {
        var advice: [String] = []
        let untested = (test.alertNames ?? []).filter {
            test.note(about: $0)?.hasPrefix(RuleEvaluator.untestable) == true
        }
        let obstacles = rules.withUnknownFields.isEmpty ? untested : rules.withUnknownFields.map(\.name).unique
        if !obstacles.isEmpty, rules.alerts.contains(where: { !obstacles.contains($0.rule.name) }) {
            advice.append(
                "To test the other alerts alone, add -skip " + ShellCommand.quoted(obstacles.joined(separator: ","))
            )
        }
        if !rules.others.isEmpty {
            advice.append(
                "Left out, because they use no metric of Consul: "
                    + rules.others.unique.prefix(20).joined(separator: ", ")
            )
        }
        let severities = rules.alerts.compactMap { $0.rule.labels["severity"] }.unique
        if rules.options.pageMatchers.isEmpty, severities.contains(where: { !["critical", "page"].contains($0) }) {
            advice.append(
                "Every severity counts as a page (\(severities.joined(separator: ", "))). To change that, add -severity or -page-if."
            )
        }
        if let wait = test.longestWait, wait < rules.reactionTime {
            let time = brief(rules.reactionTime)
            advice.append(
                "A rule looks back for \(time), so a missing page may only be late. To see that, add -deadline \(time)."
            )
        }
        if rules.assumesCertificates {
            advice.append("The agents are assumed to have certificates. If they have none, pass their -config-file.")
        }
        if isOfRuleFiles, !test.verdict.isPass {
            advice.append(Subcommand.assumptions(of: call, rules.options.scraping, about: rules.file))
        }

        let hasConfiguration = rules.options.scraping.otherJobs != nil
        return [hasConfiguration ? test.scrapeTargets : [], advice.filter { !$0.isEmpty }]
    }
}
