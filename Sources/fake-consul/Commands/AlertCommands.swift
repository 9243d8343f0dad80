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
        var count = 0
        let files = try call.arguments.map(readRules)
        for file in files {
            for warning in RuleLint.check(file, scraping, among: files) {
                let place = "\(file.name):\(warning.line):\(warning.column)"
                Terminal.print("\(place): \(warning.rule) \(warning.kind.rawValue): \(warning.reason)")
                count += 1
            }
        }

        if count > 0 {
            throw CommandError(assumptions(of: call, scraping), status: 2)
        }

        Terminal.print("No problems found.")
    }

    private static func test(_ call: CommandCall) throws {
        let file = try readRules(try call.requiredArgument("a rule file"))
        if file.alerts.isEmpty {
            throw CommandError("\(file.name) has no alerts")
        }

        let cluster = try ClusterOptions(call)
        let reports = try ReportFiles(call, json: \AlertReport.json, html: \.html, junit: \.junit)
        var options = AlertTest.Options(try scraping(of: call, cluster))
        options.keepsCurves = reports.hasHTML
        options.outage = try call.duration("outage", in: .zero...Duration.seconds(7_200))
        options.servers = cluster.servers
        options.requiredPercentage = try call.integer("share", in: 1...100) ?? options.requiredPercentage
        options.checksEachScenario = call.values["scenario"] != nil

        let defaultSeeds: ClosedRange<UInt64> = options.checksEachScenario ? 1...10 : 1...1
        let seeds = try call.seeds() ?? cluster.seed.map { $0...$0 } ?? defaultSeeds
        guard seeds.count <= 10_000 else { throw CommandError("-seeds: must be at most 10000 seeds") }

        try cluster.announceCopy(for: call)
        let names = { (flag: String) in call.values[flag]?.split(separator: ",").map(String.init) }
        let scenarios = try cluster.applied(to: (names("scenario") ?? Scenario.names).map(ScenarioCommand.read))
        let test = try AlertTest(file, alerts: names("alert") ?? [], options)
        let report = try ProgressReporter.show(Progress(total: scenarios.count * seeds.count, unit: "run")) {
            try test.run(scenarios, seeds: seeds, progress: $0.record)
        }

        try reports.write(report)
        Terminal.print(call.isOn("json") ? report.json : "\(report)")
        if !report.passed {
            throw CommandError(assumptions(of: call, options.scraping), status: 2)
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
        if call.values["prometheus"] == nil, !call.isOn("exporter") {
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

    private static func scraping(of call: CommandCall, _ cluster: ClusterOptions) throws -> Scraping {
        var scraping: Scraping
        if let name = call.values["prometheus"] {
            for flag in ["job", "exporter", "scrape-clients"] where call.values[flag] != nil {
                throw CommandError(
                    "-\(flag): cannot be combined with -prometheus; describe that job in \(name) instead"
                )
            }
            scraping = try Scraping(parsing: try read(name), name: name)
        } else {
            let hasClients = call.isOn("scrape-clients")
            let hasExporter = call.isOn("exporter")
            scraping = Scraping(job: call.values["job"], hasClients: hasClients, hasExporter: hasExporter)
        }

        let isConfigured = cluster.settings["telemetry"]?["disable_hostname"] == .bool(true)
        scraping.hidesHostname = call.isOn("disable-hostname", byDefault: isConfigured)
        scraping.release = cluster.release ?? ClusterOptions.releaseOfEnvironment
        if scraping.release == nil, let source = cluster.source {
            scraping.release = try copy(of: source).release
        }

        if let interval = try call.duration("interval", in: Scraping.limits) {
            scraping.interval = interval
            scraping.evaluationInterval = interval
        }

        return scraping
    }

    private static func readRules(_ name: String) throws -> RuleFile {
        try RuleFile(parsing: try read(name), name: name)
    }
}

extension CommandCall {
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
