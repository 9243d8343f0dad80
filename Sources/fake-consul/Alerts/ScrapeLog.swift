// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The samples that Prometheus would have stored while scraping a simulated cluster.
///
/// The time before the first scrape is computed. Each gauge has always had its first value, and each counter has always
/// risen with its slope. A counter may then start below zero, which doesn't matter for `rate` and `increase`.
final class ScrapeLog {
    struct Plan: Sendable {
        var scraping: Scraping
        var token: String
        /// The metrics that rules use; nil to keep all.
        var metrics: Set<String>?
        let catalog: MetricCatalog
        /// See `Scenario.counterSlopes`.
        var counterSlopes: [String: Double]
        /// The metrics that the agents expose; nil for all.
        var agentMetrics: [Metric]?
        /// The selectors of the rules; nil to store the series that none of them matches, too.
        var selectors: [PromQL.VectorSelector]?
        /// The token of jobs without credentials.
        var defaultToken = ""
        /// True if an idle cluster's exporter can be left alone, because its queries change none of these metrics.
        var repeatsExporter = false
        /// True if the same goes for its agents, because none of these metrics changes with time alone.
        var repeatsAgents = false
    }

    /// What Prometheus could and could not see in a run.
    struct Coverage: Sendable {
        /// Each job with its targets before the fault, as lines for a report.
        var mapping: [String] = []
        /// For each job, why its samples may differ from those of the real Prometheus.
        var gaps: [String: String] = [:]
        /// For each job, the number of successful scrapes.
        var scrapes: [String: Int] = [:]
    }

    /// The state of one target.
    private final class Scraper {
        let target: Scraping.Target
        let destination: TargetMap.Destination
        /// The stored name of each exposed series; nil if it is dropped.
        var names: [String: String?] = [:]
        /// The latest response that was parsed. Most responses are the same as the one before them.
        var parsed: (text: String, samples: [String: String])?
        /// The values of the latest scrape.
        var latest: [String: String] = [:]
        /// The number of scrapes in a row that have succeeded with these values.
        var repetitions = 0
        var status: Int?

        init(_ target: Scraping.Target, _ destination: TargetMap.Destination) {
            self.target = target
            self.destination = destination
        }

        var agent: Int? {
            switch destination {
            case .agent(let agent), .exporter(let agent): agent
            case .unreachable, .unknown: nil
            }
        }
    }

    /// The state of one job.
    private final class Pool {
        let job: Scraping.Job
        var discoveries: [CatalogDiscovery] = []
        var relabeled: [LabelSet: Scraping.Target?] = [:]
        var scrapers: [Scraper] = []

        init(_ job: Scraping.Job) {
            self.job = job
        }
    }

    private static let maxListedTargets = 12
    /// The time after which gossip and the caches of tokens have caught up with a change.
    private static let idleTime = Duration.seconds(60)
    /// The time over which the slopes of the counters are measured.
    static let slopeTime = Duration.seconds(60)

    /// The time between two positions in a series. It divides the intervals of all jobs.
    let step: Duration
    /// The time of the first position, at the start of the computed past.
    private(set) var origin: Instant
    private(set) var coverage = Coverage()
    /// The labels of all stored series, by the name of their metric.
    private(set) var labelSets: [String: Set<LabelSet>] = [:]
    private let testbed: Testbed
    private let plan: Plan
    private let map: TargetMap
    private let pools: [Pool]
    /// The values of each series, by position. A series ends with `stale`.
    private var series: [String: [Int: String]] = [:]
    /// The first value of each series that the first scrape has found, with the interval of its job.
    private var past: [String: (value: String, interval: Duration)] = [:]
    /// The time of the first scrape, which is not one of the positions.
    private var lengthOfPast = Duration.zero
    /// The series that only grow.
    private var counters: Set<String> = []
    /// The times of the scrapes that wait for their responses.
    private(set) var pendingScrapes: [Duration] = []
    /// For each agent that an exporter queries, the values that `consul_up` has had.
    private(set) var exporterStates: [Int: Set<Bool>] = [:]

    /// The Raft indexes and the number of faults, and the time since which the cluster has been idle with those.
    private var lastChange: (state: [UInt64], at: Instant) = ([], .latest)

    /// Starts the discovery of targets.
    init(_ testbed: Testbed, _ plan: Plan) throws(FakeConsulError) {
        let map = try TargetMap(plan.scraping, on: testbed)
        self.testbed = testbed
        self.plan = plan
        self.map = map
        origin = testbed.now
        let intervals = plan.scraping.jobs.map { Int($0.interval.milliseconds) }
        let divisor = stride(from: intervals.min() ?? 0, to: 100, by: -100).first { step in
            intervals.allSatisfy { $0 % step == 0 }
        }
        step = .milliseconds(divisor ?? 100)
        pools = plan.scraping.jobs.map { job in
            let pool = Pool(job)
            pool.discoveries = job.discoveries.map {
                CatalogDiscovery($0, through: map.agent(near: $0.server), on: testbed, token: plan.token)
            }
            return pool
        }

        testbed.exposeMetrics(plan.agentMetrics)
    }

    /// Starts scraping, as if Prometheus had been running for some time.
    func start(after lengthOfPast: Duration) {
        self.lengthOfPast = lengthOfPast
        origin = testbed.now - lengthOfPast
        for pool in pools {
            for discovery in pool.discoveries {
                discovery.delaysChanges = true
            }
            scrape(pool, at: lengthOfPast)
        }
    }

    /// The series in the notation of Prometheus' unit tests.
    var inputSeries: JSONValue {
        .array(
            Set(series.keys).union(past.keys).sorted().map { name in
                let (earlier, values) = (pastValues(of: name), series[name] ?? [:])
                let first = earlier.isEmpty ? 0 : position(of: lengthOfPast) + 1
                let later = stride(from: first, through: values.keys.max() ?? 0, by: 1).map { values[$0] ?? "_" }
                return ["series": .string(name), "values": .string((earlier + later).joined(separator: " "))]
            }
        )
    }

    /// Returns the values of a series up to the first scrape; empty if that has not found the series.
    private func pastValues(of name: String) -> [String] {
        guard let (text, interval) = past[name] else { return [] }

        let (last, stride) = (position(of: lengthOfPast), position(of: interval))
        guard let slope = plan.counterSlopes[name], let value = Double(text) else {
            return (0...last).map { $0 % stride == 0 ? text : "_" }
        }
        return (0...last).map { $0 % stride == 0 ? "\(value - slope * (lengthOfPast - step * $0).inSeconds)" : "_" }
    }

    /// The rise per second of each counter that has risen in the last minute.
    var counterSlopes: [String: Double] {
        var slopes: [String: Double] = [:]
        for name in counters {
            let values = series[name]?.compactMapValues { Double($0) } ?? [:]
            guard let (last, end) = values.max(by: { $0.key < $1.key }),
                let (first, start) = values.filter({ step * (last - $0.key) >= Self.slopeTime }).max(by: {
                    $0.key < $1.key
                })
            else { continue }

            slopes[name] = end > start ? (end - start) / (step * (last - first)).inSeconds : nil
        }
        return slopes
    }

    // MARK: Targets

    private func currentScrapers(of pool: Pool) -> [Scraper] {
        let job = pool.job
        guard pool.scrapers.isEmpty || !pool.discoveries.isEmpty else { return pool.scrapers }
        guard job.assumedRoles.isEmpty else {
            let agents = job.isExporter ? [map.agent(near: "", of: job.name)] : map.agents(job.assumedRoles)
            return agents.map { agent in
                let address = "\(testbed.agents[agent].name):\(job.isExporter ? 9107 : 8500)"
                let target = Scraping.Target(address: address, labels: ["instance": address, "job": job.name])
                return Scraper(target, job.isExporter ? .exporter(agent) : .agent(agent))
            }
        }

        var found: [(target: Scraping.Target, origin: LabelSet?)] = job.staticTargets.map { ($0, nil) }
        for discovery in pool.discoveries {
            for labels in discovery.instances.sorted(by: { $0.key < $1.key }).flatMap(\.value) {
                let target = pool.relabeled[labels, default: job.target(labels)]
                pool.relabeled.updateValue(target, forKey: labels)
                if let target, plan.scraping.corrections[target.address] != "none" {
                    found.append((target, labels))
                }
            }
        }

        let existing = Dictionary(uniqueKeysWithValues: pool.scrapers.map { ($0.target, $0) })
        var seen: Set<Scraping.Target> = []
        return found.filter { seen.insert($0.target).inserted }.map {
            existing[$0.target] ?? Scraper($0.target, map.destination(of: $0.target, in: job, origin: $0.origin))
        }
    }

    /// Records what is scraped in the healthy cluster.
    func recordHealthyState() {
        for pool in pools {
            let job = pool.job
            if let gap = gap(in: pool) {
                coverage.gaps[job.name] = "job \(job.name): \(gap)"
            }

            let note = job.assumedRoles.isEmpty ? "" : " (assumed targets)"
            var lines = pool.discoveries.map {
                "discovery through \($0.settings.server) = \(map.describe(.agent($0.agent)))"
            }
            lines += pool.scrapers.prefix(Self.maxListedTargets).map {
                "\($0.target.address) = \(map.describe($0.destination))"
            }
            if pool.scrapers.count > Self.maxListedTargets {
                lines.append("and \(pool.scrapers.count - Self.maxListedTargets) more")
            }

            coverage.mapping.append("job \(job.name), every \(brief(job.interval))\(note):")
            coverage.mapping += (lines.isEmpty ? ["no targets"] : lines).map { "  " + $0 }
        }
    }

    /// Returns the reason why a job's samples may not be the real ones. If the cluster was not healthy at the start,
    /// the latest scrapes decide that.
    func gap(inJob name: String) -> String? {
        guard coverage.gaps[name] == nil, coverage.mapping.isEmpty else { return coverage.gaps[name] }
        return pools.first { $0.job.name == name }.flatMap(gap).map { "job \(name): \($0)" }
    }

    /// Returns true if a job only looks for the service `consul`, and drops its instances for their tags. No other
    /// cluster would give it targets either.
    private func needsTagOfServers(_ pool: Pool) -> Bool {
        pool.scrapers.isEmpty && !pool.discoveries.isEmpty
            && pool.discoveries.allSatisfy { discovery in
                let filters = discovery.instances["consul", default: []].compactMap {
                    pool.job.relabeling.rule(dropping: pool.job.defaultLabels.merging($0) { $1 })
                }
                return discovery.settings.services == ["consul"]
                    && (!discovery.settings.tags.isEmpty || filters.contains { $0.sources == ["__meta_consul_tags"] })
            }
    }

    private func gap(in pool: Pool) -> String? {
        if needsTagOfServers(pool) {
            return "it has no targets, because it selects them by a tag, and Consul registers the service consul "
                + "without tags; remove that filter"
        }

        for discovery in pool.discoveries {
            let datacenter = discovery.settings.datacenter
            if !datacenter.isEmpty, !testbed.datacenters.contains(datacenter) {
                return "there is no datacenter \(datacenter); add -datacenters \(datacenter)=3+2 or -from"
            }
            if let service = discovery.settings.services.first(where: { discovery.instances[$0] == [] }) {
                return "the catalog has no matching instance of \(service); add yours with -instances, -hcl or -from"
            }
        }

        let filters = pool.job.relabeling.filter { $0.action == .keep || $0.action == .drop }
        for label in filters.flatMap(\.sources) where label.contains("consul_metadata_") && testbed.state.copy == nil {
            if !pool.relabeled.keys.contains(where: { $0[label] != nil }) {
                return "it selects targets by \(label), which no node has; add node_meta with -hcl, or -from"
            }
        }

        switch pool.scrapers.compactMap(\.status).first(where: { $0 == 403 || $0 == 415 }) {
        case 403: return "the agents deny its requests; give it a token with agent:read"
        case 415: return "the agents expose no metrics; set telemetry.prometheus_retention_time"
        default: break
        }

        if Set(pool.scrapers.map(\.target.labels)).count < pool.scrapers.count {
            return "several targets have the same labels, so their samples collide; give each its own instance"
        }
        return pool.scrapers.isEmpty ? "it has no targets; check its relabelling, or add your nodes with -from" : nil
    }

    // MARK: Samples

    private func scrape(_ pool: Pool, at time: Duration) {
        let job = pool.job
        let current = currentScrapers(of: pool)
        let targets = Set(current.map(\.target))
        for scraper in pool.scrapers where !targets.contains(scraper.target) {
            // Prometheus ends the series of a removed target only two intervals after its last scrape.
            for name in scraper.latest.keys {
                series[name, default: [:]][position(of: time + job.interval)] = "stale"
            }
        }

        pool.scrapers = current
        let timeout = min(job.timeout, job.interval)
        let isIdle = checkIdleness() && (job.isExporter ? plan.repeatsExporter : plan.repeatsAgents)
        for scraper in current {
            let done: (ConsulResponse) -> Void = { [weak self] in self?.record($0, of: scraper, job, at: time) }
            if isIdle, scraper.repetitions > 1 {
                coverage.scrapes[job.name, default: 0] += 1
                store(scraper.latest, of: scraper, job, at: time)
                continue
            }
            if scraper.agent != nil {
                pendingScrapes.append(time)
            }

            switch scraper.destination {
            case .agent(let agent):
                let token = job.hasCredentials ? plan.token : plan.defaultToken
                let path = Scraping.agentPath + "?format=prometheus"
                testbed.send("GET", path, token: token, to: agent, within: timeout, completion: done)
            case .exporter(let agent):
                let query = "?agent=\(testbed.agents[agent].name)" + (plan.token.isEmpty ? "" : "&token=" + plan.token)
                let path = Scraping.exporterPath + query
                testbed.send("GET", path, token: plan.token, to: nil, within: timeout, completion: done)
            case .unreachable:
                record(nil, of: scraper, job, at: time)
            case .unknown(let reason):
                coverage.gaps[job.name] = coverage.gaps[job.name] ?? "job \(job.name): \(reason)"
            }
        }

        let next = time.roundedDown(to: job.interval) + job.interval
        testbed.after(next - time) { [weak self] in self?.scrape(pool, at: next) }
    }

    private func position(of time: Duration) -> Int {
        Int(time.nanoseconds / step.nanoseconds)
    }

    private func record(_ response: ConsulResponse?, of scraper: Scraper, _ job: Scraping.Job, at time: Duration) {
        if response != nil, let index = pendingScrapes.firstIndex(of: time) {
            pendingScrapes.remove(at: index)
        }

        let isUp = response?.status == 200
        let text = isUp ? response?.text ?? "" : ""
        scraper.status = response?.status
        coverage.scrapes[job.name, default: 0] += isUp ? 1 : 0

        let known = isUp && scraper.parsed?.text == text ? scraper.parsed?.samples : nil
        let samples = known ?? parse(text, isUp: isUp, of: scraper, job)
        scraper.parsed = isUp ? (text, samples) : nil
        scraper.repetitions = isUp && samples == scraper.latest ? scraper.repetitions + 1 : 0
        store(samples, of: scraper, job, at: time)
    }

    /// Returns the samples of a response that Prometheus stores, including `up`.
    private func parse(_ text: String, isUp: Bool, of scraper: Scraper, _ job: Scraping.Job) -> [String: String] {
        var samples = [register(scraper.target.labels.merging(["__name__": "up"]) { $1 }): isUp ? "1" : "0"]
        for line in text.utf8.split(separator: .newline) where line.first != UInt8(ascii: "#") {
            guard let end = line.lastIndex(of: .space) else { continue }

            let exposed = String(Substring(line[..<end]))
            if exposed == "consul_up", let agent = scraper.agent {
                exporterStates[agent, default: []].insert(line.last == UInt8(ascii: "1"))
            }
            if scraper.names.index(forKey: exposed) == nil {
                scraper.names.updateValue(storedName(of: exposed, from: scraper.target, job), forKey: exposed)
            }
            // If relabelling gives several series the same name, Prometheus keeps the first.
            if case let name?? = scraper.names[exposed], samples[name] == nil {
                samples[name] = String(Substring(line[end...].dropFirst()))
            }
        }
        return samples
    }

    private func store(_ samples: [String: String], of scraper: Scraper, _ job: Scraping.Job, at time: Duration) {
        guard time > lengthOfPast else {
            past.merge(samples.mapValues { ($0, job.interval) }) { first, _ in first }
            scraper.latest.merge(samples) { newer, _ in newer }
            return
        }

        let position = position(of: time)
        for name in scraper.latest.keys where samples[name] == nil {
            series[name, default: [:]][position] = "stale"
        }
        for (name, value) in samples {
            series[name, default: [:]][position] = value
        }
        scraper.latest = samples
    }

    /// Returns true if nothing has happened for a while. A scrape then repeats its values, which is much faster.
    private func checkIdleness() -> Bool {
        let state = testbed.datacenters.map(testbed.state.index) + [UInt64(testbed.state.injectionCount)]
        // Scrapes keep their token in the agents' caches, which delays the effect of a step on that token.
        if state != lastChange.state || testbed.state.hasActiveFaults || !testbed.state.managementToken.isEmpty {
            lastChange = (state, testbed.now)
        }
        return testbed.now - lastChange.at >= Self.idleTime
    }

    /// Adds the target's labels to a series, and relabels it. Returns nil if it is dropped, or no rule uses it.
    private func storedName(of exposed: String, from target: Scraping.Target, _ job: Scraping.Job) -> String? {
        let metric = String(exposed.prefix { $0 != "{" })
        guard job.renamesMetrics || plan.metrics?.contains(metric) != false,
            let selector = (try? PromQL(exposed))?.selectors.first?.selector
        else {
            return nil
        }

        var labels = target.labels
        labels["__name__"] = metric
        for matcher in selector.matchers {
            var name = matcher.label
            while !job.honorsLabels, labels[name] != nil {
                name = "exported_" + name
            }
            labels[name] = matcher.value
        }

        let stored = job.metricRelabeling.apply(to: labels)
        guard let stored, let name = stored["__name__"] else { return nil }
        guard plan.metrics?.contains(name) != false else { return nil }

        let series = register(stored)
        guard plan.selectors?.contains(where: { $0.matches(stored) }) != false else { return nil }

        if plan.catalog.onlyGrows(series: metric) {
            counters.insert(series)
        }
        return series
    }

    /// Returns the name of the series with these labels.
    private func register(_ labels: LabelSet) -> String {
        labelSets[labels["__name__"] ?? "", default: []].insert(labels)
        return labels.text(namedBy: "__name__")
    }
}
