// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Reads prometheus.yml. A setting that is not listed here becomes a gap, so that none is ignored silently.
extension Scraping {
    /// Returns the content of a file that the configuration refers to; nil if it can't be read.
    typealias FileReader = (String) -> [UInt8]?

    /// The maximum number of static targets per job.
    private static let maxTargets = 100
    private static let credentialKeys = [
        "authorization", "basic_auth", "bearer_token", "bearer_token_file", "oauth2", "http_headers",
    ]
    /// Connections are assumed to work.
    private static let connectionKeys =
        credentialKeys + [
            "scheme", "tls_config", "follow_redirects", "enable_http2", "proxy_url", "no_proxy",
            "proxy_from_environment", "proxy_connect_header",
        ]
    private static let rootKeys = [
        "global", "scrape_configs", "rule_files", "alerting", "remote_write", "remote_read", "storage", "tracing",
        "runtime", "otlp",
    ]
    private static let scrapeKeys = [
        "scrape_interval", "scrape_timeout", "scrape_protocols", "scrape_failure_log_file", "keep_dropped_targets",
    ]
    private static let globalKeys =
        scrapeKeys + ["evaluation_interval", "rule_query_offset", "external_labels", "query_log_file"]
    private static let jobKeys = [
        "job_name", "metrics_path", "params", "honor_labels", "honor_timestamps", "track_timestamps_staleness",
        "enable_compression", "fallback_scrape_protocol", "static_configs", "file_sd_configs", "consul_sd_configs",
        "relabel_configs", "metric_relabel_configs",
    ]
    private static let discoveryKeys = [
        "server", "token", "datacenter", "services", "tags", "node_meta", "tag_separator", "allow_stale",
        "refresh_interval", "username", "password", "path_prefix",
    ]

    /// - Parameter addsExporter: true to add a job for consul_exporter if the configuration has none.
    /// - Throws: `FakeConsulError` with the location: `prometheus.yml:9:5: ...`.
    init(
        parsing text: [UInt8],
        name: String,
        corrections: [String: String] = [:],
        addsExporter: Bool = false,
        readFile: FileReader = { _ in nil }
    ) throws(FakeConsulError) {
        let document = try LocatedDocument(ofPrometheus: text, name: name)
        self.init()
        self.corrections = corrections
        do throws(FakeConsulError) {
            try load(document.value, addsExporter: addsExporter, readFile)
        } catch {
            throw FakeConsulError("\(name):\(document.locate(error))")
        }
    }

    private mutating func load(_ file: JSONValue, addsExporter: Bool, _ readFile: FileReader) throws(FakeConsulError) {
        let global = file["global"] ?? .null
        var others: [Job] = []
        var known: Set<String> = []
        jobs = []
        assumesNames = false
        evaluationInterval = try Self.interval("evaluation_interval", in: global, "global") ?? .seconds(60)
        guard let offset = PromQLToken.duration(global["rule_query_offset"]?.text ?? "0") else {
            throw FakeConsulError("must be a duration such as 1m", field: "global.rule_query_offset")
        }
        ruleQueryOffset = offset
        externalLabels = try Self.labels(global["external_labels"], at: "global.external_labels")
        var ignored = Self.keys(of: file, besides: Self.rootKeys) + Self.keys(of: global, besides: Self.globalKeys)
        alertRelabeling = try Self.rules("alert_relabel_configs", in: file["alerting"] ?? .null, "alerting", &ignored)
        let alertmanagers = file["alerting"]?.list("alertmanagers") ?? []
        ignored +=
            alertmanagers.contains { $0["alert_relabel_configs"] != nil } ? ["alertmanagers.alert_relabel_configs"] : []
        for (number, json) in alertmanagers.enumerated() {
            self.alertmanagers.append(try Self.job(json, at: "alerting.alertmanagers[\(number)]", readFile))
        }
        gaps = ignored.map { "\($0) is not simulated; test a configuration without it" }
        for label in alertRelabeling.flatMap(\.sources).unique where externalLabels[label]?.contains("$") == true {
            gaps.append(
                "alert_relabel_configs reads the external label \(label), which has a variable; write its value there"
            )
        }
        missingAlertSettings =
            (file.list("rule_files").isEmpty ? ["rule_files"] : [])
            + (alertmanagers.isEmpty ? ["alerting.alertmanagers"] : [])
        let globalInterval = PromQLToken.duration(global.text("scrape_interval")) ?? .seconds(60)
        if let timeout = PromQLToken.duration(global.text("scrape_timeout")), timeout > globalInterval {
            throw FakeConsulError("must not exceed the scrape interval", field: "global.scrape_timeout")
        }

        for (number, json) in file.list("scrape_configs").enumerated() {
            let location = "scrape_configs[\(number)]"
            var job = try Self.job(json, at: location, readFile)
            known.formUnion([job.name] + job.staticTargets.map(\.address) + job.discoveries.map(\.server))
            guard classify(&job, others: &others) else { continue }
            guard job.staticTargets.count <= Self.maxTargets else {
                throw FakeConsulError(
                    "a simulation can have at most \(Self.maxTargets) targets",
                    field: location + ".static_configs"
                )
            }

            let owner = json["scrape_interval"] == nil ? (global, "global") : (json, location)
            job.interval = try Self.interval("scrape_interval", in: owner.0, owner.1) ?? .seconds(60)
            let timeout = (json["scrape_timeout"] ?? global["scrape_timeout"])?.text ?? ""
            job.timeout = PromQLToken.duration(timeout) ?? job.timeout
            if json["scrape_timeout"] != nil, job.timeout > job.interval {
                throw FakeConsulError("must not exceed the scrape interval", field: location + ".scrape_timeout")
            }
            if let target = job.staticTargets.first(where: { $0.address.contains("/") }) {
                throw FakeConsulError("\(target.address) is not a host and port", field: location + ".static_configs")
            }

            jobs.append(job)
        }

        if addsExporter, !hasExporter {
            var job = Self.exporterJob
            job.interval = try Self.interval("scrape_interval", in: global, "global") ?? .seconds(60)
            jobs.append(job)
            known.insert(job.name)
        }
        if jobs.isEmpty {
            throw FakeConsulError(
                "no job scrapes Consul's agents (metrics_path: \(Self.agentPath)) or consul_exporter; "
                    + "if one does, add -target JOB=servers or -target JOB=exporter",
                field: "scrape_configs"
            )
        }

        // Discovery can find further addresses.
        let discovers = jobs.contains { !$0.discoveries.isEmpty }
        for name in corrections.keys.sorted() where !known.contains(name) && !(discovers && name.contains(":")) {
            throw FakeConsulError("has no job or address \(name), which -target names", field: "scrape_configs")
        }

        otherJobs = others
        let rules = jobs.flatMap { $0.relabeling + $0.metricRelabeling }
        let names = jobs.flatMap(\.staticTargets).flatMap { $0.labels.keys }
        targetLabels.configured = Set(names + rules.map(\.target)).union(externalLabels.keys)
        targetLabels.hasLabelMap = rules.contains { $0.action == .labelmap || $0.target.contains("$") }
    }

    /// Decides whether a job scrapes agents or exporters, and moves its other targets to `others`. Returns false if it
    /// scrapes neither.
    private func classify(_ job: inout Job, others: inout [Job]) -> Bool {
        let stated = corrections[job.name]
        let paths = [job.defaultLabels["__metrics_path__"] ?? ""] + job.relabeling.map(\.replacement)
        let names = ([job.name] + job.discoveries.flatMap(\.services)).map { $0.lowercased() }
        let hasAgents = (paths + job.staticTargets.map(\.path)).contains { $0.hasSuffix(Self.agentPath) }
        let isForExporter =
            stated == "exporter" || paths.contains { $0 == Self.exporterPath || $0.hasSuffix(":9107") }
            || names.contains { $0.contains("consul") && $0.contains("exporter") && !$0.contains("node") }
        let exporters = job.staticTargets.filter {
            isForExporter || $0.address.hasSuffix(":9107") || corrections[$0.address] == "exporter"
        }

        job.isExporter = stated == "exporter" || !hasAgents && (isForExporter || !exporters.isEmpty)
        guard stated != "none", hasAgents || job.isExporter || stated != nil else {
            others.append(job)
            return false
        }

        let own = (job.isExporter ? exporters : job.staticTargets).filter { corrections[$0.address] != "none" }
        if own.count < job.staticTargets.count {
            others.append(Job(name: job.name, staticTargets: job.staticTargets.filter { !own.contains($0) }))
        }

        job.staticTargets = own
        if own.isEmpty, job.discoveries.isEmpty, !job.gaps.isEmpty {
            let role = Role(rawValue: stated ?? "") ?? Role(suggestedBy: job.name) ?? .servers
            job.assumedRoles = job.isExporter ? Self.exporterJob.assumedRoles : [role]
        }
        return true
    }

    private static func job(
        _ json: JSONValue,
        at location: String,
        _ readFile: FileReader
    ) throws(FakeConsulError) -> Job {
        let name = json.text("job_name")
        var job = Job(name: name)
        var ignored = keys(of: json, besides: jobKeys + scrapeKeys + connectionKeys)
        job.relabeling = try rules("relabel_configs", in: json, location, &ignored)
        job.metricRelabeling = try rules("metric_relabel_configs", in: json, location, &ignored)
        job.honorsLabels = ["true", "yes", "on"].contains(json.text("honor_labels"))
        job.hasCredentials = credentialKeys.contains { json[$0] != nil } || json["params"]?["token"] != nil
        job.defaultLabels = [
            "job": name,
            "__scheme__": json["scheme"]?.text ?? "http",
            "__metrics_path__": json["metrics_path"]?.text ?? "/metrics",
        ]
        for (name, values) in json["params"]?.members ?? [] {
            job.defaultLabels["__param_" + name] = values.elements.first?.text
        }

        var groups = json.list("static_configs")
        for file in json.list("file_sd_configs").flatMap({ $0.list("files") }).map(\.text) {
            if let text = readFile(file) {
                groups += try LocatedDocument(ofPrometheus: text, name: file).value.elements
            } else {
                job.gaps.append("job \(name): cannot read the targets in \(file); list them in static_configs")
            }
        }

        var assigned = Set(job.relabeling.map(\.target))
        for (number, group) in groups.enumerated() {
            var labels = try labels(group["labels"], at: "\(location).static_configs[\(number)].labels")
            assigned.formUnion(labels.keys)
            for address in group.list("targets") {
                labels["__address__"] = address.text
                if let target = job.target(labels) {
                    job.staticTargets.append(target)
                }
            }
        }

        for discovery in json.list("consul_sd_configs") {
            job.discoveries.append(CatalogDiscovery.Settings(discovery))
            ignored += keys(of: discovery, besides: discoveryKeys + connectionKeys).map { "consul_sd_configs.\($0)" }
        }

        ignored += assigned.intersection(["__scrape_interval__", "__scrape_timeout__"]).sorted()
        job.gaps += ignored.map { key in
            let advice = key.hasSuffix("_sd_configs") ? "with static_configs instead" : "without it"
            return "job \(name): \(key) is not simulated; test a configuration \(advice)"
        }
        return job
    }

    /// Returns the other keys of an object, unless their values turn them off.
    private static func keys(of json: JSONValue, besides known: [String]) -> [String] {
        let off: [JSONValue] = [.null, .array([]), .number(0), .string(""), .bool(false)]
        return json.members.filter { !known.contains($0.name) && !off.contains($0.value) }.map(\.name)
    }

    private static func rules(
        _ name: String,
        in json: JSONValue,
        _ location: String,
        _ ignored: inout [String]
    ) throws(FakeConsulError) -> [RelabelRule] {
        var rules: [RelabelRule] = []
        for (number, step) in json.list(name).enumerated() {
            if let rule = try RelabelRule.parse(step, at: "\(location).\(name)[\(number)]") {
                rules.append(rule)
            } else {
                ignored.append("the relabelling action \(step.text("action"))")
            }
        }
        return rules
    }

    private static func labels(_ json: JSONValue?, at location: String) throws(FakeConsulError) -> LabelSet {
        var labels: LabelSet = [:]
        for (name, value) in json?.members ?? [] {
            guard name.isLabelName else { throw FakeConsulError("invalid label name", field: "\(location).\(name)") }
            labels[name] = value.text
        }
        return labels
    }

    private static func interval(
        _ name: String,
        in settings: JSONValue,
        _ location: String
    ) throws(FakeConsulError) -> Duration? {
        guard let value = settings[name] else { return nil }
        guard let interval = PromQLToken.duration(value.text), limits.contains(interval) else {
            throw FakeConsulError(
                "must be a duration from 1s to 5m, not \(value.text)",
                field: "\(location).\(name)"
            )
        }

        return interval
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
