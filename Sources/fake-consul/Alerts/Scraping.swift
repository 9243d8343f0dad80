// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The jobs and targets of Prometheus that concern Consul.
struct Scraping: Sendable {
    struct Target: Sendable {
        let instance: String
        var labels: [(name: String, value: String)] = []
    }

    struct Job: Sendable {
        enum Kind: Sendable {
            case servers, clients, agents, exporter
        }

        let name: String
        let kind: Kind
        /// The targets in the order of the agents; empty if Prometheus discovers them.
        var targets: [Target] = []
    }

    /// The jobs that scrape Consul's agents or consul_exporter.
    let jobs: [Job]
    /// The names of all jobs; nil if only those of Consul are known.
    private(set) var allNames: [String]?
    /// Settings that have no effect in a test.
    private(set) var unused: [String] = []
    /// True if the user has not specified the job names.
    private(set) var assumesNames = false
    /// The time between two scrapes.
    var interval = Duration.seconds(15)
    /// The time between two evaluations of the rules.
    var evaluationInterval = Duration.seconds(15)
    /// The Consul release that the servers were first started with; nil for the default.
    var release: ConsulRelease?
    private(set) var targetLabels = TargetLabels()
    /// True if the agents leave their host name out of the names of gauges (`telemetry.disable_hostname`).
    var hidesHostname = false

    /// - Parameters:
    ///   - job: the name of the job that scrapes the agents.
    ///   - hasClients: true if it scrapes client agents, too, not only servers.
    ///   - hasExporter: true if Prometheus also scrapes consul_exporter.
    init(
        job: String? = nil,
        hasClients: Bool = false,
        hasExporter: Bool = false,
        hidesHostname: Bool = false
    ) {
        let agents = Job(name: job ?? "consul", kind: hasClients ? .agents : .servers)
        jobs = [agents] + (hasExporter ? [Job(name: "consul_exporter", kind: .exporter)] : [])
        assumesNames = job == nil
        self.hidesHostname = hidesHostname
    }

    var hasExporter: Bool { jobs.contains { $0.kind == .exporter } }
    var hasAgents: Bool { jobs.contains { $0.kind != .exporter } }

    /// Returns true if Prometheus definitely has no such job. Without its configuration, that is only known for jobs
    /// that scrape Consul, so the name has to contain "consul".
    func lacks(_ job: String) -> Bool {
        if let allNames {
            return !allNames.contains(job)
        }
        return !assumesNames && job.lowercased().contains("consul") && !jobs.contains { $0.name == job }
    }

    /// A copy for use in a test, where the jobs have exactly these names.
    var withExactJobNames: Scraping {
        var scraping = self
        scraping.assumesNames = false
        return scraping
    }
}

extension Scraping: CustomStringConvertible {
    var description: String {
        let jobs = jobs.map { job in
            let what =
                switch job.kind {
                case .servers: "the servers"
                case .clients: "the client agents"
                case .agents: "the agents"
                case .exporter: "consul_exporter"
                }

            return "\(what) as job=\(GoQuote.quote(job.name))"
        }

        let without = unused.isEmpty ? "" : "\nIgnored: " + unused.joined(separator: ", ")
        return "Scraped every \(AlertReport.text(interval)): " + jobs.joined(separator: ", ") + without
    }
}

// MARK: prometheus.yml

extension Scraping {
    /// The maximum number of targets per job in a simulation.
    private static let maxTargets = 100
    private static let agentPath = "/v1/agent/metrics"
    /// Settings of a job that change labels, which is not simulated.
    private static let relabelling = ["relabel_configs", "metric_relabel_configs", "honor_labels"]

    /// Parses a Prometheus configuration.
    ///
    /// The first job that scrapes `/v1/agent/metrics` targets the servers, unless its name contains "client". Further
    /// such jobs target the client agents.
    ///
    /// - Throws: `FakeConsulError` with the location: `prometheus.yml:9:5: ...`.
    init(parsing text: [UInt8], name: String) throws(FakeConsulError) {
        let document = try LocatedDocument(ofPrometheus: text, name: name)
        do throws(FakeConsulError) {
            try self.init(document.value)
        } catch {
            throw FakeConsulError("\(name):\(document.locate(error))")
        }
    }

    private init(_ file: JSONValue) throws(FakeConsulError) {
        let configurations = file.list("scrape_configs")
        var jobs: [Job] = []
        for (number, configuration) in configurations.enumerated() {
            let location = "scrape_configs[\(number)]"
            guard let kind = Self.kind(of: configuration, after: jobs) else { continue }

            let targets = try Self.targets(configuration, location)
            let job = Job(name: configuration.text("job_name"), kind: kind, targets: targets)
            if jobs.isEmpty {
                let general = try Self.interval("scrape_interval", in: file["global"], "global")
                interval = try Self.interval("scrape_interval", in: configuration, location) ?? general ?? .seconds(60)
            }

            jobs.append(job)
            targetLabels.add(job.targets.flatMap(\.labels).map(\.name), configuration)
            unused += Self.relabelling.filter { configuration[$0] != nil }.map { "\($0) of job \(job.name)" }
        }

        if jobs.isEmpty {
            throw FakeConsulError(
                "no job scrapes Consul's agents (metrics_path: \(Self.agentPath)) or consul_exporter",
                field: "scrape_configs"
            )
        }

        self.jobs = jobs
        targetLabels.add((file["global"]?["external_labels"]?.members ?? []).map(\.name))
        allNames = configurations.map { $0.text("job_name") }
        evaluationInterval = try Self.interval("evaluation_interval", in: file["global"], "global") ?? .seconds(60)
    }

    /// Returns nil for jobs that scrape something else.
    private static func kind(of configuration: JSONValue, after jobs: [Job]) -> Job.Kind? {
        let path = configuration.text("metrics_path")
        if path == agentPath {
            let isForClients = configuration.text("job_name").lowercased().contains("client")
            if isForClients || jobs.contains(where: { $0.kind == .servers || $0.kind == .agents }) {
                return .clients
            }
            return configuration["static_configs"] == nil ? .servers : .agents
        }

        let name = configuration.text("job_name").lowercased()
        let addresses = configuration.list("static_configs").flatMap { $0.list("targets") }.map(\.text)
        let isExporter =
            path == "/sim/v1/exporter/metrics" || name.contains("consul") && name.contains("exporter")
            || addresses.contains { $0.hasSuffix(":9107") }
        return isExporter ? .exporter : nil
    }

    private static func targets(
        _ configuration: JSONValue,
        _ location: String
    ) throws(FakeConsulError) -> [Target] {
        var targets: [Target] = []
        for (number, group) in configuration.list("static_configs").enumerated() {
            let labels = (group["labels"]?.members ?? []).map { (name: $0.name, value: $0.value.text) }
            for (name, _) in labels where !name.utf8.allSatisfy({ $0.isLabelCharacter }) || name.isEmpty {
                throw FakeConsulError(
                    "invalid label name",
                    field: "\(location).static_configs[\(number)].labels.\(name)"
                )
            }

            targets += group.list("targets").map { Target(instance: $0.text, labels: labels) }
        }

        if targets.count > maxTargets {
            throw FakeConsulError(
                "a simulation can have at most \(maxTargets) targets",
                field: location + ".static_configs"
            )
        }

        return targets
    }

    private static func interval(
        _ name: String,
        in settings: JSONValue?,
        _ location: String
    ) throws(FakeConsulError) -> Duration? {
        guard let value = settings?[name] else { return nil }
        guard let interval = PromQLToken.duration(value.text), limits.contains(interval) else {
            throw FakeConsulError(
                "must be a duration from 1s to 5m, not \(value.text)",
                field: "\(location).\(name)"
            )
        }

        return interval
    }

    /// The allowed scrape intervals. With more than five minutes, series go stale between scrapes.
    static let limits = Duration.seconds(1)...Duration.seconds(300)
}

extension TargetLabels {
    /// Adds the labels of targets, and those that a job's relabelling sets.
    fileprivate mutating func add(_ names: [String], _ job: JSONValue = .null) {
        let steps = job.list("relabel_configs") + job.list("metric_relabel_configs")
        configured = (configured ?? []).union(names + steps.map { $0.text("target_label") })
        if steps.contains(where: { $0.text("action") == "labelmap" }) {
            hasLabelMap = true
        }
    }
}

extension UInt8 {
    fileprivate var isLabelCharacter: Bool {
        (self | 0x20) &- 0x61 < 26 || self &- 0x30 < 10 || self == 0x5f
    }
}

extension LocatedDocument {
    /// Parses a Prometheus YAML file.
    init(ofPrometheus text: [UInt8], name: String) throws(FakeConsulError) {
        try Self.checkSize(of: text, name: name)
        do throws(Failure) {
            try self.init(parsingYAML: text)
        } catch {
            throw FakeConsulError("\(name):\(error)")
        }
    }

    static func checkSize(of text: [UInt8], name: String) throws(FakeConsulError) {
        guard text.count <= 1 << 20 else { throw FakeConsulError("\(name): the file is larger than 1 MiB") }
    }
}

/// The samples that Prometheus would have stored while scraping a simulated cluster.
final class ScrapeLog {
    /// The targets, and the time between two scrapes.
    struct Plan: Sendable {
        var scraping: Scraping
        var token: String
        /// The metrics that rules use; nil to keep all.
        var metrics: Set<String>?
    }

    private struct Target {
        /// The agent's number; nil for the exporter.
        let agent: Int?
        let path: String
        let labels: String
        /// The names of the configured labels. A metric's own label with such a name gets the prefix `exported_`.
        let names: [String]

        init(_ target: Scraping.Target, of job: String, path: String, agent: Int?) {
            self.agent = agent
            self.path = path
            let own = target.labels.map(\.name)
            let labels = target.labels + [("instance", target.instance), ("job", job)].filter { !own.contains($0.0) }
            names = own
            self.labels = labels.map { "\($0.name)=\(GoQuote.quote($0.value))" }.joined(separator: ",")
        }
    }

    private let testbed: Testbed
    private let plan: Plan
    private let targets: [Target]
    /// The values of each series, by the number of the scrape. A series ends with `stale`.
    private var series: [String: [Int: String]] = [:]
    /// The series that each target had at its latest scrape.
    private var latest: [Set<String>]
    private(set) var count = 0
    private var isOver = false

    /// Prometheus' default timeout, which cannot be longer than the interval.
    private var timeout: Duration { min(plan.scraping.interval, .seconds(10)) }

    init(_ testbed: Testbed, _ plan: Plan) {
        self.testbed = testbed
        self.plan = plan
        targets = plan.scraping.jobs.flatMap { Self.targets(of: $0, on: testbed, token: plan.token) }
        latest = targets.map { _ in [] }
        testbed.exposeMetrics(plan.metrics.map(MetricCatalog.metrics))
        scrape()
    }

    private static func targets(of job: Scraping.Job, on testbed: Testbed, token: String) -> [Target] {
        // Each datacenter has its own Prometheus, as in production. This one scrapes the first datacenter.
        let own = testbed.agents.indices.filter {
            testbed.agents[$0].datacenter == testbed.agents[0].datacenter
        }
        let servers = own.filter { testbed.agents[$0].isServer }
        let clients = own.filter { !testbed.agents[$0].isServer }
        let agents =
            switch job.kind {
            case .servers: servers
            case .clients: clients
            case .agents: servers + clients
            case .exporter: Array(testbed.agents(for: nil).prefix(max(1, job.targets.count)))
            }

        let port = job.kind == .exporter ? 9107 : 8500
        let targets =
            job.targets.isEmpty
            ? agents.map { Scraping.Target(instance: "\(testbed.agents[$0].name):\(port)") }
            : job.targets

        return zip(agents, targets).map { agent, target in
            guard job.kind == .exporter else {
                return Target(
                    target,
                    of: job.name,
                    path: "/v1/agent/metrics?format=prometheus",
                    agent: agent
                )
            }

            let query = "agent=\(testbed.agents[agent].name)" + (token.isEmpty ? "" : "&token=" + token)
            return Target(target, of: job.name, path: "/sim/v1/exporter/metrics?" + query, agent: nil)
        }
    }

    func end() {
        isOver = true
    }

    private func scrape() {
        guard !isOver else { return }

        let number = count
        count += 1

        for (index, target) in targets.enumerated() {
            testbed.send("GET", target.path, token: plan.token, to: target.agent, within: timeout) {
                [weak self] response in
                self?.record(response.status == 200 ? response.text : nil, of: index, at: number)
            }
        }

        testbed.after(plan.scraping.interval) { [weak self] in self?.scrape() }
    }

    /// Stores the samples of a scrape. `text` is nil if the scrape failed.
    private func record(_ text: String?, of index: Int, at number: Int) {
        var found: Set<String> = []
        let labels = targets[index].labels
        let add = { [self] (name: String, value: String) in
            found.insert(name)
            series[name, default: [:]][number] = value
        }

        for line in (text ?? "").utf8.split(separator: UInt8(ascii: "\n")) where line.first != UInt8(ascii: "#") {
            guard let end = line.lastIndex(of: .space) else { continue }

            let name = line.prefix { $0 != .space && $0 != UInt8(ascii: "{") }
            if let metrics = plan.metrics, !metrics.contains(String(Substring(name))) {
                continue
            }

            var own = String(Substring(line[name.endIndex..<end].dropFirst().dropLast()))
            for label in targets[index].names {
                own.renameLabel(label, to: "exported_" + label)
            }

            let separator = own.isEmpty ? "" : ","
            add(
                "\(Substring(name)){\(own)\(separator)\(labels)}",
                String(Substring(line[end...].dropFirst()))
            )
        }

        for name in latest[index].subtracting(found) {
            series[name]?[number] = "stale"
        }

        latest[index] = found
        series["up{\(labels)}", default: [:]][number] = text == nil ? "0" : "1"
    }

    /// The series in the notation of Prometheus' unit tests.
    var inputSeries: JSONValue {
        .array(
            series.keys.sorted().map { name in
                let values = series[name] ?? [:]
                let texts = (0...(values.keys.max() ?? 0)).map { values[$0] ?? "_" }
                return ["series": .string(name), "values": .string(texts.joined(separator: " "))]
            }
        )
    }
}

extension String {
    /// Renames a label in `a="1",b="2"`. Quotes in values are escaped, so they can't look like a label.
    fileprivate mutating func renameLabel(_ name: String, to new: String) {
        let parts = split(separator: ",\(name)=\"", omittingEmptySubsequences: false)
        if parts.count > 1 {
            self = parts.joined(separator: ",\(new)=\"")
        }
        if hasPrefix(name + "=\"") {
            self = new + dropFirst(name.count)
        }
    }
}
