// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static var alertCommands: [Subcommand] { [lintAlerts, testAlerts] }

    static let alerts = group("alerts", subcommands: alertCommands)

    private static let lintAlerts: Subcommand = Subcommand("alerts lint", action: lint)

    private static let testAlerts: Subcommand = Subcommand("alerts test", action: AlertTestCommand.execute)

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
        let rejections = try rejections(of: files)
        lines += rejections
        if verdict.isPass, !rejections.isEmpty {
            // The user's Prometheus may be newer than this promtool.
            verdict = .inconclusive("a Prometheus of promtool's version would not load these rules")
        }

        Terminal.printReport(([verdict.description] + lines).joined(separator: "\n"))
        try finish(with: verdict, call, scraping, RuleFile(merging: files))
    }

    /// Returns the reasons why promtool rejects files. Throws for a syntax error, unless promtool accepts that rule.
    private static func rejections(of files: [RuleFile]) throws -> [String] {
        let results = try? files.map { try Promtool.rejection(of: $0.asWritten) }
        for (index, file) in files.enumerated() {
            for rule in file.rules where rule.unknownField == nil {
                guard let error = rule.syntaxError, results == nil || results?[index]?.concerns(rule) == true else {
                    continue
                }
                throw FakeConsulError(error)
            }
        }

        guard let results else {
            Terminal.printError(
                "Could not run promtool, so functions, types and template syntax were not checked. "
                    + "It comes with Prometheus."
            )
            return []
        }
        return zip(files, results).compactMap { file, rejection in rejection.map { "\(file.name): \($0.reason)" } }
    }

    /// Returns the rules that a scenario names, with the settings of its block `prometheus` and of the flags.
    ///
    /// - Parameter isDescribed: false if there is no such block, so that the defaults are only assumptions.
    static func loadAlertRules(
        of scenario: Scenario,
        _ call: CommandCall,
        _ cluster: ClusterOptions,
        skipping skipped: [String] = [],
        isDescribed: Bool = true
    ) throws -> LoadedAlertRules {
        let name = scenario.source.name
        guard let settings = scenario.prometheus, scenario.hasRuleFiles else {
            throw CommandError(#"\#(name) has conditions on alerts, but no rules. Add prometheus { rules = ["FILE"] }"#)
        }

        let paths = settings.ruleFiles.map(scenario.path)
        if isDescribed, let path = paths.first(where: { Files.realPath(of: $0) == nil }) {
            let advice = "list each rule file without wildcards, relative to the scenario's folder"
            throw CommandError("\(name): \(path) does not exist; \(advice)")
        }

        var options = LoadedAlertRules.Options(try scraping(of: call, cluster, in: scenario))
        options.alternatives = isDescribed ? [] : alternatives(to: options.scraping, call)
        options.servers = cluster.servers
        options.skipped = skipped
        options.groupWait = try call.duration("group-wait", in: PrometheusSettings.groupWaitRange) ?? settings.groupWait
        guard call.names("severity") != [] else { throw CommandError("-severity: needs a value, such as critical") }

        options.severities = call.names("severity") ?? settings.severities
        let matchers = call.values["page-if"] == nil ? settings.pageMatchers : call.list("page-if")
        options.otherPageMatchers = try matchers.flatMap(PromQL.Matcher.ofRoute)
        options.keepsCharts = call.needsCharts
        return try LoadedAlertRules(RuleFile(merging: paths.map(readRules)), options)
    }

    /// Returns the setups that the flags don't rule out.
    private static func alternatives(
        to scraping: Scraping,
        _ call: CommandCall
    ) -> [(flags: String, scraping: Scraping)] {
        func isOpen(_ flags: String...) -> Bool { flags.allSatisfy { call.values[$0] == nil } }

        var changes: [(flags: String, apply: (inout Scraping) -> Void)] = []
        if isOpen("prometheus", "exporter") {
            changes.append(("-exporter=true or =false", { $0.jobs.append(Scraping.exporterJob) }))
        }
        if !scraping.hidesHostname, isOpen("disable-hostname", "config-file", "config-dir") {
            changes.append(("-disable-hostname=true or =false", { $0.hidesHostname = true }))
        }
        if isOpen("prometheus", "job") {
            changes.append(("-job or -prometheus", { $0.assumesNames = true }))
        }

        return (changes.map { [$0] } + [changes]).map { changes in
            var other = scraping
            other.assumesNames = false
            changes.forEach { $0.apply(&other) }
            return (changes.map(\.flags).joined(separator: ", and "), other)
        }
    }

    private static func finish(
        with verdict: Verdict,
        _ call: CommandCall,
        _ scraping: Scraping,
        _ file: RuleFile
    ) throws {
        let status = verdict.exitStatus(allowingInconclusive: call.allowsInconclusive)
        if status != 0 {
            let advice = "To accept inconclusive results, add -allow-inconclusive."
            throw CommandError(
                verdict.isFailure ? assumptions(of: call, scraping, about: file) : advice,
                status: status
            )
        }
    }

    /// Lists the assumptions about Prometheus and the agents that matter to a file, because a wrong assumption can make
    /// its alerts fail.
    static func assumptions(of call: CommandCall, _ scraping: Scraping, about file: RuleFile) -> String {
        let inputs = file.rules.map { RuleInputs(of: $0, in: file, scraping) }
        let dependsOnJobName = inputs.contains(where: \.dependsOnJobName)
        guard dependsOnJobName || inputs.contains(where: { !$0.selectors.isEmpty }) else { return "" }

        var lines: [String] = []
        if dependsOnJobName, call.values["prometheus"] == nil, call.values["job"] == nil {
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

    /// Returns a scenario that has the targets of its real Prometheus and queries it at the end, if it has one.
    static func inspectingPrometheus(
        of scenario: Scenario,
        _ call: CommandCall,
        _ cluster: ClusterOptions
    ) throws -> Scenario {
        let isNamed = call.values["prometheus"] != nil || scenario.prometheus?.configurationFile != nil
        let file = isNamed ? nil : scenario.configurationInPrometheusCommand
        guard scenario.declaresPrograms, isNamed || file != nil || call.values["target"] != nil else { return scenario }

        let scraping: Scraping
        do {
            scraping = try Self.scraping(of: call, cluster, in: scenario, defaultConfiguration: file)
        } catch {
            guard !isNamed, call.values["target"] == nil else { throw error }

            // The command may create the file first, and Prometheus reports the file's mistakes itself.
            scraping = try Self.scraping(of: call, cluster, in: scenario)
        }

        var scenario =
            scraping.agentAddresses.isEmpty ? scenario : scraping.addingAgents(to: scenario, servers: cluster.servers)
        scenario.prometheusInspector = PrometheusQueries(scraping: scraping, keepsCharts: call.needsCharts)
        return scenario
    }

    /// - Parameters:
    ///   - scenario: the source of the settings that no flag has.
    ///   - defaultConfiguration: the path of Prometheus's configuration if neither of them has one.
    private static func scraping(
        of call: CommandCall,
        _ cluster: ClusterOptions,
        in scenario: Scenario? = nil,
        defaultConfiguration: String? = nil
    ) throws -> Scraping {
        let own = scenario?.prometheus
        let hasExporter = call.isOn("exporter", byDefault: own?.scrapesExporter ?? false)
        let ownConfiguration = own?.configurationFile.flatMap { scenario?.path(of: $0) }
        let configuration = call.values["prometheus"] ?? ownConfiguration ?? defaultConfiguration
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
        for pair in call.names("target") ?? [] {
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
    fileprivate var needsCharts: Bool { names("report")?.contains { $0.hasSuffix(".html") } == true }

    func duration(_ flag: String, in range: ClosedRange<Duration>) throws -> Duration? {
        guard let text = values[flag] else { return nil }
        guard let duration = Duration(goText: text), range.contains(duration) else {
            let bounds = "\(GoDuration.format(range.lowerBound)) to \(GoDuration.format(range.upperBound))"
            throw CommandError("-\(flag): must be a duration from \(bounds), not \(text)")
        }
        return duration
    }
}
