// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static var alertCommands: [Subcommand] { [lintAlerts, testAlerts] }

    static let alerts = group("alerts", subcommands: alertCommands)

    private static let lintAlerts: Subcommand = Subcommand("alerts lint", action: lint)

    private static let testAlerts: Subcommand = Subcommand("alerts test", action: test)

    private static func lint(_ call: CommandCall) throws {
        guard !call.arguments.isEmpty else { throw CommandError("Expected at least one rule file") }

        let cluster = try ClusterOptions(call)
        let scraping = try scraping(of: call, cluster)
        let files = try call.arguments.map(readRules)
        var checks: [RuleLint.Check] = []
        var lines: [String] = []
        for file in files {
            for check in RuleLint.judge(file, scraping, among: files) {
                let rule = check.rule
                checks.append(check)
                lines += check.warnings.map { "\(file.name):\($0.line):\($0.column): \(rule.name) \($0.text)" }
                if case .inconclusive(let reason) = check.verdict {
                    lines.append("\(file.name):\(rule.line):\(rule.column): \(rule.name) is inconclusive: \(reason)")
                }
            }
        }

        var verdict = RuleLint.verdict(of: checks)
        let rejections = rejections(of: files)
        lines += rejections
        if verdict.isPass, !rejections.isEmpty {
            // The user's Prometheus may be newer than this promtool.
            verdict = .inconclusive("a Prometheus of promtool's version would not load these rules")
        }

        Terminal.print(([verdict.description] + lines).joined(separator: "\n"))
        try finish(with: verdict, call, scraping)
    }

    private static func rejections(of files: [RuleFile]) -> [String] {
        do {
            return try files.compactMap { file in try Promtool.rejection(of: file).map { "\(file.name): \($0)" } }
        } catch {
            Terminal.printError("Could not run promtool, so functions, types and template syntax were not checked.")
            return []
        }
    }

    private static func test(_ call: CommandCall) throws {
        guard !call.arguments.isEmpty else { throw CommandError("Expected at least one rule file") }

        let file = RuleFile(merging: try call.arguments.map(readRules))
        let cluster = try ClusterOptions(call)
        let chosen = try call.names("scenario").map(ScenarioCommand.files)
        var scenarios = try (chosen ?? Scenario.names).map(ScenarioCommand.read)
        if scenarios.contains(where: \.usesAlerts) {
            return try checkExpectations(of: scenarios, with: file, call)
        }

        let reports = try ReportFiles(call, json: \AlertReport.json, html: \.html, junit: \.junit)
        var options = AlertTest.Options(try scraping(of: call, cluster, in: scenarios.count == 1 ? scenarios[0] : nil))
        options.keepsCurves = reports.hasHTML
        options.outage = try call.duration("outage", in: .zero...Duration.seconds(7_200))
        options.servers = cluster.servers
        options.requiredPercentage = try call.integer("share", in: 1...100) ?? options.requiredPercentage
        options.checksEachScenario = call.values["scenario"] != nil

        let defaultSeeds: ClosedRange<UInt64> = options.checksEachScenario ? 1...10 : 1...1
        let seeds = try call.seeds() ?? cluster.seed.map { $0...$0 } ?? defaultSeeds
        guard seeds.count <= 10_000 else { throw CommandError("-seeds: must be at most 10000 seeds") }

        try cluster.announceCopy(for: call)
        let namesDatacenter = (cluster.settings["datacenter"] ?? cluster.site?.originalServer["datacenter"]) != nil
        if !options.checksEachScenario, cluster.datacenters != nil || namesDatacenter {
            for scenario in scenarios where !scenario.datacenters.isEmpty {
                Terminal.printError("Skipping \(scenario.source.name), which needs its own datacenters.")
            }
            scenarios.removeAll { !$0.datacenters.isEmpty }
        }

        scenarios = try cluster.applied(to: scenarios)
        let test = try AlertTest(file, alerts: call.names("alert") ?? [], options)
        var report = try ProgressReporter.show(Progress(total: scenarios.count * seeds.count, unit: "run")) {
            try test.run(scenarios, seeds: seeds, progress: $0.record)
        }

        report.allowsInconclusive = call.allowsInconclusive
        try reports.write(report)
        Terminal.print(call.isOn("json") ? report.json : "\(report)")
        try finish(with: report.verdict, call, options.scraping)
    }

    /// Runs scenarios that say themselves when alerts are due, as `scenario run` does.
    private static func checkExpectations(of scenarios: [Scenario], with file: RuleFile, _ call: CommandCall) throws {
        if let other = scenarios.first(where: { !$0.usesAlerts }) {
            throw CommandError("\(other.source.name) has no condition on alerts; add one, or test it separately")
        }
        for flag in ["outage", "share"] where call.values[flag] != nil {
            throw CommandError("-\(flag): a scenario with conditions on alerts runs as written")
        }

        let setup = [
            "alert", "interval", "prometheus", "target", "job", "exporter", "disable-hostname", "scrape-clients",
        ]
        let flags = call.all.filter { setup.contains($0.flag) }.map { "-\($0.flag)=\($0.value)" }
        var scenarios = scenarios
        for index in scenarios.indices {
            scenarios[index].source.subcommand = ["alerts", "test"] + call.arguments + flags + ["-scenario"]
        }

        let status = try ScenarioCommand.execute(scenarios, call, rules: file)
        let scraping = try scraping(of: call, ClusterOptions(call), in: scenarios[0])
        throw CommandError(status == 0 ? "" : assumptions(of: call, scraping), status: status)
    }

    /// Returns a scenario with the rules that its conditions need, and with agents that Prometheus can scrape.
    ///
    /// - Parameter file: the rules that replace the scenario's own.
    static func loadingRules(
        of scenario: Scenario,
        _ file: RuleFile?,
        _ call: CommandCall,
        _ cluster: ClusterOptions
    ) throws -> Scenario {
        guard scenario.usesAlerts else { return scenario }

        let paths = (scenario.prometheus?.ruleFiles ?? []).map(scenario.path)
        guard file != nil || !paths.isEmpty else {
            let name = scenario.source.name
            throw CommandError(
                """
                \(name) has conditions on alerts, but no rules. Add prometheus { rules = ["FILE"] }, or run:
                fake-consul alerts test FILE -scenario \(name)
                """
            )
        }

        if file == nil, let path = paths.first(where: { Files.realPath(of: $0) == nil }) {
            let advice = "list each rule file without wildcards, relative to the scenario's folder"
            throw CommandError("\(scenario.source.name): \(path) does not exist; \(advice)")
        }

        var options = AlertTest.Options(try scraping(of: call, cluster, in: scenario))
        options.servers = cluster.servers
        let rules = try file ?? RuleFile(merging: paths.map(readRules))
        let test = try AlertTest(rules, alerts: call.names("alert") ?? [], options)
        if let rejection = try Promtool.rejection(of: rules) {
            throw CommandError("\(rules.name): promtool rejects it: \(rejection)")
        }

        var scenario = test.withScrapableAgents(scenario)
        scenario.alertRules = test
        return scenario
    }

    private static func finish(with verdict: Verdict, _ call: CommandCall, _ scraping: Scraping) throws {
        let status = verdict.exitStatus(allowingInconclusive: call.allowsInconclusive)
        if status != 0 {
            let advice = "To accept inconclusive results, add -allow-inconclusive."
            let silence = #"To expect silence, write a scenario with expect { never = "alerts > 0" }."#
            let hints = assumptions(of: call, scraping) + (call.values["scenario"] == nil ? "" : "\n" + silence)
            throw CommandError(verdict.isFailure ? hints : advice, status: status)
        }
    }

    /// Lists the assumptions about Prometheus and the agents, because a wrong assumption can make alerts fail.
    private static func assumptions(of call: CommandCall, _ scraping: Scraping) -> String {
        var lines: [String] = []
        if call.values["prometheus"] == nil, call.values["job"] == nil {
            lines.append("If the job that scrapes Consul is not named consul, add -job or -prometheus.")
        }
        if call.values["prometheus"] == nil {
            lines.append("If Prometheus adds custom target labels, add -prometheus.")
        }
        if !scraping.hasExporter {
            lines.append("If Prometheus also scrapes consul_exporter, add -exporter.")
        }
        if !scraping.hidesHostname {
            lines.append("If the agents set telemetry.disable_hostname, add -disable-hostname.")
        }

        if scraping.release == nil {
            lines.append(
                "If your servers did not start out on Consul \(ConsulRelease.defaultRelease), add -consul-version."
            )
        }

        return lines.joined(separator: "\n")
    }

    /// - Parameter scenario: the source of the settings that no flag has.
    private static func scraping(
        of call: CommandCall,
        _ cluster: ClusterOptions,
        in scenario: Scenario? = nil
    ) throws -> Scraping {
        let own = scenario?.prometheus
        let hasExporter = call.isOn("exporter", byDefault: own?.scrapesExporter ?? false)
        let configuration = call.values["prometheus"] ?? own?.configurationFile.flatMap { scenario?.path(of: $0) }
        var scraping: Scraping
        if let name = configuration {
            for flag in ["job", "scrape-clients"] where call.values[flag] != nil {
                throw CommandError(
                    "-\(flag): cannot be combined with -prometheus; describe that job in \(name) instead"
                )
            }

            let folder = name.lastIndex(of: "/").map { String(name[...$0]) } ?? ""
            scraping = try Scraping(
                parsing: try read(name),
                name: name,
                corrections: try corrections(of: call),
                addsExporter: hasExporter,
                readFile: { try? read($0.hasPrefix("/") ? $0 : folder + $0) }
            )
        } else if call.values["target"] != nil {
            throw CommandError("-target: needs -prometheus")
        } else {
            let hasClients = call.isOn("scrape-clients", byDefault: own?.scrapesClients ?? false)
            scraping = Scraping(job: call.values["job"], hasClients: hasClients, hasExporter: hasExporter)
        }

        let isConfigured = try cluster.serverSetting("telemetry", "disable_hostname", in: scenario) == .bool(true)
        scraping.hidesHostname = call.isOn("disable-hostname", byDefault: isConfigured)
        scraping.release = cluster.release ?? scenario?.consulVersion ?? ClusterOptions.releaseOfEnvironment
        if scraping.release == nil, let source = cluster.source {
            scraping.release = try copy(of: source).release
        }

        if let interval = try call.duration("interval", in: Scraping.limits) {
            for index in scraping.jobs.indices {
                scraping.jobs[index].interval = interval
            }
            scraping.evaluationInterval = interval
        }

        let hasAgentFiles = call.values["config-file"] != nil || call.values["config-dir"] != nil
        if hasAgentFiles, cluster.serverSetting("telemetry", "prometheus_retention_time") == nil {
            for index in scraping.jobs.indices where !scraping.jobs[index].isExporter {
                scraping.jobs[index].gaps.append(
                    "agents with these configuration files expose no metrics; set telemetry.prometheus_retention_time"
                )
            }
        }

        if hasAgentFiles {
            let files = ["defaults", "internal_rpc"].compactMap { cluster.serverSetting("tls", $0)?["cert_file"] }
            scraping.hasCertificates = files.contains { !$0.text.isEmpty }
            scraping.usesAutoEncrypt = cluster.serverSetting("auto_encrypt", "allow_tls") == .bool(true)
        }

        for scheme in ["http", "https"] {
            scraping.ports[scheme] = cluster.serverSetting("ports", scheme)?.text ?? scraping.ports[scheme]
        }

        return scraping
    }

    private static func corrections(of call: CommandCall) throws -> [String: String] {
        var corrections: [String: String] = [:]
        for pair in call.all.filter({ $0.flag == "target" }).flatMap({ $0.value.split(separator: ",") }) {
            let parts = pair.split(separator: "=").map(String.init)
            guard parts.count == 2 else {
                throw CommandError("-target: must be like 10.0.0.7:8500=s2 or JOB=clients, not \(pair)")
            }
            corrections[parts[0]] = parts[1]
        }
        return corrections
    }

    private static func readRules(_ name: String) throws -> RuleFile {
        try RuleFile(parsing: try read(name), name: name)
    }
}

extension CommandCall {
    /// Reads a flag that takes a list, and can be repeated.
    fileprivate func names(_ flag: String) -> [String]? {
        values[flag] == nil ? nil : list(flag).flatMap { $0.split(separator: ",").map(String.init) }
    }

    fileprivate func integer(_ flag: String, in range: ClosedRange<Int>) throws -> Int? {
        guard let number = try integer(flag) else { return nil }
        guard range.contains(number) else {
            throw CommandError("-\(flag): must be from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    fileprivate func duration(_ flag: String, in range: ClosedRange<Duration>) throws -> Duration? {
        guard let text = values[flag] else { return nil }
        guard let duration = try? GoDuration.parse(text), range.contains(duration) else {
            let bounds = "\(GoDuration.format(range.lowerBound)) to \(GoDuration.format(range.upperBound))"
            throw CommandError("-\(flag): must be a duration from \(bounds), not \(text)")
        }
        return duration
    }
}
