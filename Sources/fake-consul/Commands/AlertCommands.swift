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

        let scraping = try scraping(of: call)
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
            throw CommandError(assumptions(of: call), status: 2)
        }

        Terminal.print("No problems found.")
    }

    private static func test(_ call: CommandCall) throws {
        let file = try readRules(try call.requiredArgument("a rule file"))
        if file.alerts.isEmpty {
            throw CommandError("\(file.name) has no alerts")
        }

        var options = AlertTest.Options(try scraping(of: call))
        options.keepsCurves = call.values["html"] != nil
        options.outage = try call.duration("outage", in: .zero...Duration.seconds(7_200))
        options.servers = try call.integer("servers", in: 1...9)
        options.requiredPercentage = try call.integer("share", in: 1...100) ?? options.requiredPercentage
        options.checksEachScenario = call.values["scenario"] != nil
        let seeds = try call.integer("seeds", in: 1...10_000) ?? (options.checksEachScenario ? 10 : 1)
        let names = { (flag: String) in call.values[flag]?.split(separator: ",").map(String.init) }
        let scenarios = try (names("scenario") ?? Scenario.names).map(ScenarioCommand.read)
        let test = try AlertTest(file, alerts: names("alert") ?? [], options)
        let report = try ProgressReporter.show(Progress(total: scenarios.count * seeds, unit: "run")) {
            try test.run(scenarios, seeds: seeds, progress: $0.record)
        }

        if let name = call.values["junit"] {
            try write(report.junit, to: name)
        }
        if let name = call.values["html"] {
            try write(report.html, to: name)
        }

        Terminal.print(call.isOn("json") ? report.json : "\(report)")
        if !report.passed {
            throw CommandError(assumptions(of: call), status: 2)
        }
    }

    /// Lists the assumptions about Prometheus and the agents, because a wrong assumption can make alerts fail.
    private static func assumptions(of call: CommandCall) -> String {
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
        if !call.isOn("disable-hostname") {
            lines.append("If the agents set telemetry.disable_hostname, add -disable-hostname.")
        }

        if call.values["sim-consul-version"] == nil, Environment[ConsulRelease.environmentVariable] == nil {
            lines.append(
                "If your servers did not start out on Consul \(ConsulRelease.defaultRelease), add -sim-consul-version."
            )
        }

        return lines.joined(separator: "\n")
    }

    private static func scraping(of call: CommandCall) throws -> Scraping {
        var scraping: Scraping
        if let name = call.values["prometheus"] {
            for flag in ["job", "exporter", "clients"] where call.values[flag] != nil {
                throw CommandError("-\(flag): cannot be combined with -prometheus")
            }
            scraping = try Scraping(parsing: try read(name), name: name)
        } else {
            let hasClients = call.isOn("clients")
            let hasExporter = call.isOn("exporter")
            scraping = Scraping(job: call.values["job"], hasClients: hasClients, hasExporter: hasExporter)
        }

        scraping.hidesHostname = call.isOn("disable-hostname")
        scraping.release = try (call.values["sim-consul-version"] ?? Environment[ConsulRelease.environmentVariable]).map
        {
            try Subcommand.release($0, of: "sim-consul-version")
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
