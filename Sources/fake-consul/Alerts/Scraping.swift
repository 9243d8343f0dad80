// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The jobs and targets of Prometheus that concern Consul.
struct Scraping: Sendable {
    enum Role: String, Sendable {
        case servers, clients
    }

    /// A target after relabelling.
    struct Target: Hashable, Sendable {
        let address: String
        var scheme = "http"
        var path = Scraping.agentPath
        let labels: LabelSet
    }

    struct Job: Sendable {
        let name: String
        var isExporter = false
        var interval = Duration.seconds(15)
        var timeout = Duration.seconds(10)
        /// The agents to scrape if the job's real targets are not known.
        var assumedRoles: [Role] = []
        var staticTargets: [Target] = []
        var discoveries: [CatalogDiscovery.Settings] = []
        /// The labels that each target has before relabelling, such as `__scheme__`.
        var defaultLabels: LabelSet = [:]
        var relabeling: [RelabelRule] = []
        var metricRelabeling: [RelabelRule] = []
        var honorsLabels = false
        var hasCredentials = true
        /// The settings that can change what the job stores, but are not simulated.
        var gaps: [String] = []

        var renamesMetrics: Bool { metricRelabeling.contains { $0.target == "__name__" } }

        /// The values of the label `job` on the job's series; nil if they are only known at run time.
        var jobLabels: [String]? {
            let rules = metricRelabeling + (discoveries.isEmpty && assumedRoles.isEmpty ? [] : relabeling)
            guard !rules.contains(where: { $0.target == "job" }) else { return nil }
            let labels = staticTargets.map { $0.labels["job"] ?? "" }
            return labels.isEmpty || !discoveries.isEmpty ? labels + [name] : labels
        }

        /// Relabels a target. Returns nil if it is dropped.
        func target(_ discovered: LabelSet) -> Target? {
            guard var labels = relabeling.apply(to: defaultLabels.merging(discovered) { $1 }),
                let address = labels["__address__"]
            else {
                return nil
            }

            labels["instance"] = labels["instance"] ?? address
            return Target(
                address: address,
                scheme: labels["__scheme__"] ?? "",
                path: labels["__metrics_path__"] ?? "",
                labels: labels.filter { !$0.key.hasPrefix("__") }
            )
        }
    }

    static let agentPath = "/v1/agent/metrics"
    static let exporterPath = "/sim/v1/exporter/metrics"
    static let exporterJob = Job(name: "consul_exporter", isExporter: true, assumedRoles: [.clients, .servers])
    /// The allowed scrape intervals. With more than five minutes, series go stale between scrapes.
    static let limits = Duration.seconds(1)...Duration.seconds(300)

    /// The jobs that scrape Consul's agents or consul_exporter.
    var jobs: [Job]
    /// The jobs that scrape something else; nil if they are not known.
    var otherJobs: [Job]?
    /// The entries of `alerting.alertmanagers`, which list their targets as jobs do.
    var alertmanagers: [Job] = []
    /// What the user says that an address or a job is: an agent's name, a `Role`, `exporter` or `none`.
    var corrections: [String: String] = [:]
    /// The settings that can affect any alert, but are not simulated.
    var gaps: [String] = []
    /// True if the user has not specified the job names.
    var assumesNames = false
    /// The time between two evaluations of the rules, unless their group has its own.
    var evaluationInterval = Duration.seconds(15)
    /// The age of the samples that the rules see, unless their group has its own `query_offset`.
    var ruleQueryOffset = Duration.zero
    var externalLabels: LabelSet = [:]
    var alertRelabeling: [RelabelRule] = []
    /// The settings without which Prometheus sends no alert, if its configuration lacks them.
    var missingAlertSettings: [String] = []
    /// The Consul release that the servers were first started with; nil for the default.
    var release: ConsulRelease?
    var targetLabels = TargetLabels()
    /// True if the agents leave their host name out of the names of gauges (`telemetry.disable_hostname`).
    var hidesHostname = false
    /// True if the agents have TLS certificates; nil if their settings are not known.
    var hasCertificates: Bool?
    /// True if client agents get their certificates from the Connect CA.
    var usesAutoEncrypt = false
    /// The port of the agents' API for each scheme.
    var ports = ["http": "8500", "https": "8501"]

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
        let agents = Job(name: job ?? "consul", assumedRoles: hasClients ? [.servers, .clients] : [.servers])
        jobs = [agents] + (hasExporter ? [Self.exporterJob] : [])
        assumesNames = job == nil
        self.hidesHostname = hidesHostname
    }

    var hasExporter: Bool { jobs.contains { $0.isExporter } }
    var hasAgents: Bool { jobs.contains { !$0.isExporter } }

    /// Returns true if Prometheus definitely has no such job. Without its configuration, that is only known for jobs
    /// that scrape Consul, so the name has to contain "consul".
    func lacks(_ job: String) -> Bool {
        let isKnown = otherJobs != nil || !assumesNames && job.lowercased().contains("consul")
        return isKnown && !(jobs + (otherJobs ?? [])).contains { $0.jobLabels?.contains(job) ?? true }
    }

    /// Returns true if a scrape of an agent can have a metric with this name.
    static func canComeFromAgents(_ name: String) -> Bool {
        name == "up" || ["consul_", "go_", "process_"].contains(where: name.hasPrefix)
    }

    /// Returns the jobs of Consul whose series a selector can match.
    func jobs(for selector: PromQL.VectorSelector) -> [Job] {
        let candidates = jobs.filter { assumesNames || selector.canMatch($0) }
        guard let name = selector.metric, name != "up" else { return candidates }

        let catalog = MetricCatalog(release ?? .defaultRelease)
        let isExported = catalog.exporterMetric(name) != nil
        let isOfAgents = catalog.agentMetric(name) != nil || !isExported && Self.canComeFromAgents(name)
        return candidates.filter { $0.renamesMetrics || ($0.isExporter ? isExported : isOfAgents) }
    }
}

extension PromQL.VectorSelector {
    /// Returns false if the selector's matchers for `job` exclude all series of the job.
    func canMatch(_ job: Scraping.Job) -> Bool {
        job.jobLabels?.contains { name in matchers.allSatisfy { $0.label != "job" || $0.matches(name) } } ?? true
    }
}

/// The parts of a target's address.
struct TargetAddress {
    let host: String
    /// Empty if the address has none.
    let port: String

    init(_ address: String) {
        let parts = address.hasSuffix("]") ? nil : HostPort.splitAtLastColon(address)
        host = HostPort.removingBrackets(parts?.host ?? address)
        port = parts?.port ?? ""
    }

    var isLocal: Bool { ["localhost", "127.0.0.1", "::1"].contains(host) }

    /// Returns true if the host is this node's name, with or without a domain.
    func names(_ node: String) -> Bool {
        host == node || host.hasPrefix(node + ".")
    }
}

// MARK: Sending alerts

extension Scraping {
    /// Returns true if Alertmanager can get another value of a label than the alert has in Prometheus.
    func changesAlerts(label: String) -> Bool {
        externalLabels[label] != nil || alertRelabeling.contains { $0.canChange(label) }
    }

    /// Returns nil if Prometheus drops the alert.
    func labelsForAlertmanager(_ labels: LabelSet) -> LabelSet? {
        alertRelabeling.apply(to: externalLabels.merging(labels) { $1 })
    }
}
