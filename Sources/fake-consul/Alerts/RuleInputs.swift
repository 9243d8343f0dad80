// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// A rule's inputs, including those that it reads through recording rules and other alerts.
struct RuleInputs: Sendable {
    /// A matcher that excludes all series of its metric.
    struct Mismatch: Sendable {
        let reason: String
        /// True if the matcher names a part of the user's site, which the simulation may just lack.
        let isAboutSite: Bool
    }

    private static let calendarFunctions: Set<String> = [
        "minute", "hour", "day_of_week", "day_of_month", "day_of_year", "days_in_month", "month", "year",
    ]

    /// The selectors that can match metrics from Consul, its exporter, or a scrape of either.
    let selectors: [PromQL.VectorSelector]
    let jobs: [Scraping.Job]
    /// The recording rules and the other alerts that the rule reads.
    let sources: [RuleFile.Rule]
    /// The other metrics.
    let foreignMetrics: [String]
    /// True if the rule selects a job among metrics that Consul's agents have, so that their job's name matters.
    let dependsOnJobName: Bool
    /// The longest time from a change in the cluster until the rule's state no longer depends on the time before it.
    let reactionTime: Duration
    /// The age of the samples that an evaluation of the rule sees.
    let queryOffset: Duration
    /// The past that must have samples, because the rule reads it through a range or an offset.
    let history: Duration
    /// True if the rule counts series or their changes, and doesn't turn the result into a ratio.
    let isCount: Bool
    /// The settings that matter to the rule but are not simulated, and the expressions that we can't read.
    let configurationGaps: [String]
    /// Further reasons why a simulation can't show when the rule fires.
    private(set) var simulationGaps: [String] = []

    var concernsConsul: Bool {
        !selectors.isEmpty || foreignMetrics.isEmpty || foreignMetrics.contains { $0.lowercased().contains("consul") }
            || sources.contains { $0.syntaxError != nil }
    }

    init(of rule: RuleFile.Rule, in file: RuleFile, _ scraping: Scraping) {
        var rules = [rule]
        var visited: Set<[String]> = []
        var pending = rule.query.selectors.map(\.selector)
        var own: [PromQL.VectorSelector] = []
        var foreign: Set<String> = []
        while let selector = pending.popLast() {
            let sources = file.rules.filter { source in
                guard source.isAlert else { return source.name == selector.metric }
                return selector.metric == "ALERTS" && selector.allows(source.name, for: "alertname")
            }
            if sources.isEmpty, Self.isOfConsul(selector, scraping) {
                own.append(selector)
            } else if sources.isEmpty {
                let job = selector.matchers.first { $0.label == "job" }.map { "{\($0.text)}" }
                foreign.insert((selector.metric ?? "") + (job ?? ""))
            } else if visited.insert(sources.map(\.name)).inserted {
                rules += sources
                pending += sources.flatMap { $0.query.selectors.map(\.selector) }
            }
        }

        let names = Set(own.flatMap { scraping.jobs(for: $0) }.map(\.name))
        let recordedLookback = rules.dropFirst().map { $0.query.lookback + $0.forDuration }.max() ?? .zero
        selectors = own
        sources = Array(rules.dropFirst())
        queryOffset = rule.queryOffset ?? scraping.ruleQueryOffset
        jobs = scraping.jobs.filter { names.contains($0.name) }
        foreignMetrics = foreign.sorted()
        history = rule.query.lookback + recordedLookback
        reactionTime = queryOffset + history + rule.forDuration + rule.keepFiringFor
        dependsOnJobName = rules.flatMap(\.query.selectors).contains { selector, _ in
            selector.matchers.contains { $0.label == "job" } && selector.metric.map(Scraping.canComeFromAgents) ?? true
        }
        let functions = Set(rules.flatMap(\.query.functions))
        isCount = !functions.isDisjoint(with: ["sum", "count", "changes"]) && !functions.contains("/")
        let unreadable = rules.compactMap { rule in
            rule.syntaxError.map { "fake-consul can't read the expression of \(rule.name): \($0)" }
        }
        configurationGaps = rules.compactMap(\.unknownField) + unreadable + scraping.gaps + jobs.flatMap(\.gaps)
        simulationGaps = gaps(in: rules, scraping)
    }

    private static func isOfConsul(_ selector: PromQL.VectorSelector, _ scraping: Scraping) -> Bool {
        guard let metric = selector.metric, !metric.hasPrefix("consul_") else { return true }
        guard metric == "up" else {
            // Every Go program has metrics such as process_open_fds, so they are Consul's only with its job.
            return selector.matchers.contains { $0.label == "job" } && !scraping.jobs(for: selector).isEmpty
                && scraping.jobs.contains { selector.canMatch($0) }
        }

        // A job that does not exist may be a misspelling of Consul's.
        let mentionsConsul = selector.matchers.contains { $0.label == "job" && $0.value.contains("consul") }
        let isOfOtherJob = scraping.otherJobs?.contains { selector.canMatch($0) } ?? !mentionsConsul
        return !isOfOtherJob || scraping.jobs.contains { selector.canMatch($0) }
    }

    /// Names the metrics that the rule reads, and that only a real Consul has.
    func metricGaps(_ scraping: Scraping) -> [String] {
        let catalog = MetricCatalog(scraping.release ?? .defaultRelease)
        return selectors.compactMap { selector in
            let names = selector.metric.map { [$0] } ?? catalog.seriesNames.filter(selector.matches(name:)).sorted()
            guard names.allSatisfy({ catalog.metric(ofSeries: $0)?.isSimulated == false }) else { return nil }
            return names.first.map { "Consul has \($0), but it is not simulated" }
        }
    }

    private func gaps(in rules: [RuleFile.Rule], _ scraping: Scraping) -> [String] {
        var gaps = foreignMetrics.map {
            $0.contains(":")
                ? "no rule records \($0); pass all your rule files"
                : "\($0) is not simulated"
        }
        gaps += metricGaps(scraping)

        let functions = Set(rules.flatMap(\.query.functions))
        gaps += functions.intersection(Self.calendarFunctions).sorted().map {
            "\($0)() depends on when the outage happens"
        }

        if !functions.isDisjoint(with: ["time", "timestamp"]),
            let date = selectors.compactMap(\.metric).first(where: { $0.hasSuffix("_time_seconds") })
        {
            gaps.append("promtool's clock starts in 1970, unlike \(date); test changes(\(date)[5m]) instead")
        }

        let other = scraping.otherJobs?.first { job in selectors.contains { $0.metric == "up" && $0.canMatch(job) } }
        if let other, other.jobLabels != nil || selectors.contains(where: { $0.metric == "up" && $0.job == nil }),
            rules.contains(where: { $0.query.combinesJobs })
        {
            gaps.append("up includes targets of job \(other.name) that are not simulated; select only Consul's")
        }

        for rule in rules.dropFirst() where (rule.interval ?? .zero) > Scraping.limits.upperBound {
            gaps.append("\(rule.name) goes stale between two evaluations; record it at least every 5m")
        }
        for rule in sources where (rule.queryOffset ?? scraping.ruleQueryOffset) > queryOffset {
            gaps.append("the samples of \(rule.name) come late; give both rules the same query_offset")
        }
        for rule in sources where rule.limit != nil {
            gaps.append("the limit of \(rule.name) is not simulated; test a file without it")
        }
        if reactionTime + (rules[0].interval ?? .zero) > LoadedAlertRules.maxPeriod {
            let limit = brief(LoadedAlertRules.maxPeriod)
            let offset = queryOffset > .zero ? ", its query_offset" : ""
            gaps.append("its range\(offset) and its `for` add up to more than \(limit)")
        }
        return gaps
    }

    /// Returns the first matcher that none of the stored series of its metric match.
    func mismatch(in stored: [String: Set<LabelSet>], _ scraping: Scraping, _ catalog: MetricCatalog) -> Mismatch? {
        for selector in selectors {
            let names = stored.keys.filter(selector.matches(name:))
            if names.isEmpty, !scraping.hidesHostname, let reason = Self.unknownHost(in: selector, catalog) {
                return Mismatch(reason: reason, isAboutSite: true)
            }

            let series = names.flatMap { stored[$0] ?? [] }
            let ownLabels = names.flatMap {
                catalog.metric(ofSeries: $0)?.labels ?? catalog.exporterMetric($0)?.labels ?? []
            }
            for matcher in selector.matchers {
                let values = Set(series.map { $0[matcher.label] ?? "" })
                let isOwn = ownLabels.contains(matcher.label)
                var flags = values == [""] ? nil : Self.flags(toSet: matcher)
                if flags == nil, scraping.otherJobs == nil, !isOwn, !values.isEmpty,
                    ["instance", "job"].contains(matcher.label) || values == [""]
                {
                    flags = "-prometheus"
                }
                guard !values.isEmpty || flags != nil, !values.contains(where: matcher.matches) else { continue }

                let found = values.subtracting([""]).sorted().prefix(5).joined(separator: ", ")
                var reason = "no series of \(selector.metric ?? "Consul") has \(matcher.text)"
                reason += found.isEmpty ? "" : " (found: \(found))"
                return Mismatch(reason: reason + (flags.map { "; add \($0)" } ?? ""), isAboutSite: flags != nil)
            }
        }

        return nil
    }

    /// Explains that a selector names the gauge of a production host; nil if it doesn't.
    private static func unknownHost(in selector: PromQL.VectorSelector, _ catalog: MetricCatalog) -> String? {
        let expression = selector.matchers.first { $0.label == "__name__" && $0.sign == "=~" }?.value
        guard let pattern = selector.metric ?? expression, catalog.exporterMetric(pattern) == nil,
            let gauge = catalog.gauge(afterHostIn: String(pattern.drop { $0 == "^" })),
            !catalog.seriesNames.contains(where: selector.matches(name:))
        else {
            return nil
        }

        let suffix = gauge.dropFirst("consul".count)
        guard !selector.matches(name: "consul_s1" + suffix) else { return nil }
        return "the simulated agents have other host names than those in \(pattern); "
            + "test {__name__=~\"consul_.+\(suffix)\"}, or add -from"
    }

    private static func flags(toSet matcher: PromQL.Matcher) -> String? {
        guard !matcher.sign.hasPrefix("!"), !matcher.namesMaintenanceCheck else { return nil }

        let name = matcher.sign == "=" ? matcher.value : "NAME"
        switch matcher.label {
        case "datacenter", "dc", "exported_datacenter": return "-datacenters \(name)=3+2 or -from"
        case "service_name": return "-instances \(name)=3 or -from"
        case "node", "member", "service_id", "check": return "-from, to test on a copy of your datacenter"
        default: return nil
        }
    }
}

extension PromQL.VectorSelector {
    func matches(name: String) -> Bool {
        (metric == nil || metric == name) && matchers.allSatisfy { $0.label != "__name__" || $0.matches(name) }
    }

    func matches(_ series: LabelSet) -> Bool {
        (metric == nil || metric == series["__name__"]) && matchers.allSatisfy { $0.matches(series[$0.label] ?? "") }
    }
}

extension PromQL {
    /// The names of all functions, aggregations and operators in the expression.
    fileprivate var functions: [String] {
        switch kind {
        case .number, .text, .selector: []
        case .call(let name, let arguments): [name] + arguments.flatMap(\.functions)
        case .binary(let sign, let left, let right): [sign] + left.functions + right.functions
        }
    }

    /// True if one series of the result can depend on the series of several jobs.
    fileprivate var combinesJobs: Bool {
        switch kind {
        case .number, .text, .selector:
            return false
        case .call(let name, let arguments):
            let keepsJob = clauses.contains { ($0.word == .by) == $0.labels.contains("job") }
            let combines = name.hasPrefix("absent") || Self.aggregations.contains(name) && !keepsJob
            return combines || arguments.contains { $0.combinesJobs }
        case .binary(_, let left, let right):
            return left.combinesJobs || right.combinesJobs
        }
    }
}
