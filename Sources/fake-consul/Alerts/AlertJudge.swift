// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Decides the verdict of one alert from its runs.
struct AlertJudge {
    /// The ways in which an alert can fail, in the order in which they are checked.
    enum Requirement: CaseIterable {
        case silentBeforeFault, silentWithoutFault, fires, firesReliably, survivesDiscovery, passesLint
    }

    static let earlyAlert = "fires before the fault, in a healthy cluster"

    let summaries: [AlertReport.Summary]
    private let number: Int
    private let alert: AlertTest.Alert
    private let options: AlertTest.Options
    private let catalog: MetricCatalog
    private let runs: [AlertRun]
    private let controls: [AlertRun]

    /// - Parameter controls: runs of scenarios without their steps.
    init(alert number: Int, of test: AlertTest, runs: [AlertRun], controls: [AlertRun]) {
        self.number = number
        self.runs = runs
        self.controls = controls
        alert = test.alerts[number]
        options = test.options
        catalog = test.catalog

        // The clients stop when a scenario ends. An alert that reacts to that has not detected the fault.
        let reactsToEnd = controls.contains { run in run.alerts[number].firing.contains { $0.from >= run.end } }
        var seen: Set<String> = []
        summaries = runs.map(\.scenario).filter { seen.insert($0).inserted }.map { name in
            AlertReport.Summary(of: number, in: runs.filter { $0.scenario == name }, countsAfterEnd: !reactsToEnd)
        }
    }

    var verdict: Verdict {
        let violation = Requirement.allCases.compactMap { self.violation(of: $0) }.first
        var gaps = alert.inputs.configurationGaps
        // What lint has proved does not depend on the simulated targets.
        if violation == nil || alert.warning?.isCertain != true {
            gaps += alert.inputs.simulationGaps + runGaps
            if violation != nil, let mismatch, mismatch.isAboutSite {
                gaps.append(mismatch.reason)
            }
            if violation != nil, gaps.isEmpty, mismatch == nil, alert.warning == nil {
                let selectors = alert.inputs.selectors.indices
                gaps += (selectors.compactMap(metricGap) + selectors.compactMap(loadGap)).prefix(1)
            }
        }

        if violation == nil, firesOnlyAfterRecovery {
            gaps.append(
                "it was silent during the outage, and fired only after the recovery; "
                    + "if that is intended, test it with a repeated fault, and otherwise try a longer -outage"
            )
        }

        let firing = summaries.filter { $0.fired > 0 }
        let fired = "fired in \(firing.reduce(0) { $0 + $1.fired }) of \(counted(runs.count, "run"))"
        let healthy = AlertReport.text(runs.map(\.start).min() ?? .zero)
        let scrapes = runs.flatMap { run in alert.inputs.jobs.map { run.coverage.scrapes[$0.name] ?? 0 } }
        return Verdict(
            // With other samples than the real Prometheus has, a violation proves as little as its absence.
            violation: gaps.isEmpty ? violation : nil,
            gaps: gaps,
            evidence: Verdict.Evidence(scrapes.reduce(0, +), "scrape", detail: "silent for \(healthy), then \(fired)"),
            otherwise: "no scrape of its metrics succeeded; check the targets below"
        )
    }

    func violation(of requirement: Requirement) -> String? {
        let warning = alert.warning
        switch requirement {
        case .silentBeforeFault:
            guard let run = runs.first(where: { $0.firesEarly(number) && isRepresentative($0) }) else { return nil }
            let cause = warning?.reason ?? mismatch?.reason ?? (unscraped(in: run).isEmpty ? nil : blindSpot(in: run))
            return explain("\(Self.earlyAlert) (\(run.scenario))", [cause])
        case .silentWithoutFault:
            let control = controls.first { run in
                isRepresentative(run) && run.alerts[number].firing.contains { $0.from < run.end }
            }
            return control.map { explain("also fires if \($0.scenario) runs without its faults", [warning?.reason]) }
        case .fires:
            guard summaries.allSatisfy({ $0.fired == 0 }) else { return nil }
            if runs.contains(where: { run in run.alerts[number].firing.contains { $0.from >= run.end } }) {
                return "fires only after the scenario has ended, as it does without faults"
            }
            let cause = warning?.reason ?? mismatch?.reason ?? filteredMetric ?? runs.first.flatMap(blindSpot)
            return explain("never fires", [closest(in: runs), cause ?? missedFirstEvent])
        case .firesReliably:
            let firing = summaries.filter { $0.fired > 0 }
            let weak = firing.filter { $0.fired * 100 < $0.runs * options.requiredPercentage }
            guard let worst = weak.min(by: { $0.fired * $1.runs < $1.fired * $0.runs }),
                options.checksEachScenario || weak.count == firing.count
            else {
                return nil
            }
            let problem = "fires in only \(worst.fired) of \(worst.runs) runs of \(worst.scenario)"
            return explain(problem, [silence(in: worst), warning?.reason])
        case .survivesDiscovery:
            // In a scenario in which the alert also fires, silent runs count towards its reliability.
            let silent = summaries.filter { $0.fired == 0 }.map(\.scenario)
            let run = runs.first { silent.contains($0.scenario) && isResetByDiscovery(in: $0) }
            return run.map { explain("misses a dead agent in \($0.scenario)", [warning?.reason ?? blindSpot(in: $0)]) }
        case .passesLint:
            // If the user accepts silent runs, only the runs count.
            return warning?.kind == .mayNotWork && options.requiredPercentage == 100 ? warning?.text : nil
        }
    }

    /// True if the alert fires only after outages that were long enough for it to notice.
    private var firesOnlyAfterRecovery: Bool {
        let scrapeInterval = alert.inputs.jobs.map(\.interval).max() ?? .zero
        let delay = alert.rule.forDuration + (scrapeInterval + alert.interval) * 2
        return runs.allSatisfy { run in
            guard let first = run.alerts[number].firing.first(where: { $0.from >= run.start }) else { return true }
            guard let outage = run.finalOutage, outage.upperBound - outage.lowerBound > delay else { return false }
            return first.from >= outage.upperBound
        }
    }

    /// Returns true if the alert stopped pending because a target vanished, which then stayed away for all of `for`.
    private func isResetByDiscovery(in run: AlertRun) -> Bool {
        guard alert.inputs.selectors.contains(where: { $0.metric == "up" }) else { return false }

        let scrapeInterval = alert.inputs.jobs.map(\.interval).max() ?? .zero
        let delay = scrapeInterval + alert.interval + alert.rule.query.lookback
        return absences(in: run).contains { absence in
            run.alerts[number].pending.contains { span in
                span.to > absence.from && span.to <= absence.from + delay
                    && absence.to > max(span.to, span.from + alert.rule.forDuration)
            }
        }
    }

    /// Returns false for a built-in scenario with an unusual number of servers, unless the user has asked for it. An
    /// alert on that number is right to fire there.
    private func isRepresentative(_ run: AlertRun) -> Bool {
        options.checksEachScenario
            || runs.filter { $0.coverage.allServers.count == run.coverage.allServers.count }.count * 2 >= runs.count
    }

    private var mismatch: RuleInputs.Mismatch? {
        runs.allSatisfy { $0.mismatches[number] != nil } ? runs.first?.mismatches[number] : nil
    }

    private var runGaps: [String] {
        let firing = runs.filter { !$0.alerts[number].firing.isEmpty }
        let deciding = options.checksEachScenario || firing.isEmpty ? runs : firing
        var gaps = alert.inputs.jobs.compactMap { job in deciding.compactMap { $0.coverage.gaps[job.name] }.first }
        if alert.inputs.jobs.contains(where: \.isExporter) {
            gaps += deciding.compactMap(\.healthCheckGap).prefix(1)
        }
        if firing.isEmpty, !runs.contains(where: { $0.hasFault }) {
            gaps.append("nothing happens in the scenario; add a step with a fault")
        }
        if runs.contains(where: { $0.alerts[number].isDropped }) {
            gaps.append("alert_relabel_configs drop it before it reaches Alertmanager; check that this is intended")
        }

        // With few seeds, it is chance whether the fault hits a server that is scraped.
        let hasFewSeeds = summaries.allSatisfy { $0.runs < 10 && ($0.fired == 0 || $0.fired == $0.runs) }
        if let run = firing.first, hasFewSeeds, !run.firesEarly(number),
            firing.allSatisfy({ !unscraped(in: $0).isEmpty })
        {
            let names = unscraped(in: run).joined(separator: ", ")
            gaps.append("Prometheus does not scrape \(names), so it may have fired by chance; add -seeds 10")
        }
        return gaps
    }

    /// Returns why a violation may be due to the simulated values of a selector, and not to the rule.
    private func metricGap(ofSelector index: Int) -> String? {
        let activities = runs.map { $0.activities[number][index] }
        let names = Set(activities.flatMap(\.names)).sorted()
        guard let name = names.first, name != "up", !activities.allSatisfy(\.isFiltered) else { return nil }

        if names.allSatisfy({ catalog.metric(ofSeries: $0)?.isSimulated == false }) {
            return "Consul has \(name), but it is not simulated"
        }

        let fidelity = MetricFidelity(ofSeries: name, catalog)
        if fidelity == .estimate {
            return explain("\(name) is only an estimate, so no scenario can test its threshold", [closest(in: runs)])
        }

        let sign = alert.rule.comparison?.sign ?? ""
        if violation(of: .silentBeforeFault) != nil {
            let early = zip(runs, activities).filter { run, _ in run.firesEarly(number) }.map(\.1)
            let isUnused = fidelity != .health && !early.contains(where: \.hasNonzeroSamples)
            let isSmall = (fidelity == .volume || name.hasSuffix("_index")) && ["<", "<=", "=="].contains(sign)
            guard isUnused || isSmall else { return nil }
            return "it fires in the healthy cluster, which may lack the data, traffic or feature that raises \(name) "
                + "in production; add -from, or a -scenario that has it"
        }

        guard runs.allSatisfy({ $0.alerts[number].pending.isEmpty && $0.alerts[number].firing.isEmpty }) else {
            return nil
        }

        if activities.contains(where: \.hasMoved) {
            let grows = fidelity == .volume || name.hasSuffix("_count") || name.hasSuffix("_index")
            guard grows, sign.hasPrefix(">"), let bound = alert.rule.comparison?.number, bound > 0 else { return nil }

            let problem = "\(name) grows with data and traffic, so test it with -from, or a -scenario with more load"
            return explain(problem, [closest(in: runs)])
        }

        // The alert has missed the outage that the user has chosen for it, or doesn't depend on the values.
        let isBlind = fidelity == .health && options.checksEachScenario || alert.rule.comparison == nil
        guard !isBlind || !activities.contains(where: \.hasSamples) else { return nil }

        if name.hasSuffix("_agent_tls_cert_expiry"), options.scraping.hasCertificates == false {
            return
                "agents with these configuration files have no certificate; pass the file with tls.defaults.cert_file"
        }

        let matchers = alert.inputs.selectors[index].matchers.filter { $0.label != "__name__" }.map(\.text)
        let series = name + (matchers.isEmpty ? "" : "{\(matchers.joined(separator: ","))}")
        return options.checksEachScenario
            ? "none of these scenarios moves \(series) on the scraped agents; omit -scenario to try the built-in ones"
            : "no built-in scenario moves \(series) on the scraped agents; pass a -scenario file that does"
    }

    // MARK: The load of built-in scenarios

    /// Returns why a violation may be due to the instances and clients of built-in scenarios, which are not the user's.
    private func loadGap(ofSelector index: Int) -> String? {
        guard runs.allSatisfy(\.isBuiltIn), !runs.allSatisfy({ $0.activities[number][index].isFiltered }),
            let name = runs.flatMap({ $0.activities[number][index].names }).min(),
            let dependence = LoadDependence(ofSeries: name, catalog),
            let requirement = Requirement.allCases.first(where: { violation(of: $0) != nil }),
            canLoadViolate(requirement, dependence), let violation = violation(of: requirement)
        else { return nil }

        return "\(name) depends on the nodes, instances and load, so pass a -scenario file with yours. "
            + "With the built-in ones, it \(violation)"
    }

    private func canLoadViolate(_ requirement: Requirement, _ dependence: LoadDependence) -> Bool {
        switch requirement {
        case .silentBeforeFault:
            // Our clients have only just started, which matters to a comparison with earlier or other traffic.
            if dependence == .values, alert.inputs.selectors.count > 1 {
                return true
            }

            // An inverted comparison fires wherever its series exist.
            let complete = runs.filter { $0.activities[number].allSatisfy(\.hasHealthySamples) }
            return dependsOnScale(dependence) || complete.isEmpty || complete.contains { !$0.firesEarly(number) }
        case .silentWithoutFault:
            return true
        case .fires, .firesReliably:
            // Unless the user has chosen the outage, no scenario may have the event that the alert is for.
            return !discardsAllSeries && (dependsOnScale(dependence) || !options.checksEachScenario)
        case .survivesDiscovery, .passesLint:
            return false
        }
    }

    /// Returns true if the threshold suits only sites of a certain size, unlike a test for "any" or for a share.
    private func dependsOnScale(_ dependence: LoadDependence) -> Bool {
        guard let comparison = alert.rule.comparison else { return false }

        let results = [1, comparison.number.magnitude, .infinity].filter { $0 >= 1 }.map {
            RuleLint.holds($0, comparison.sign, comparison.number)
        }
        switch dependence {
        case .series:
            return alert.inputs.isCount && (Set(results).count > 1 || comparison.number < 0)
        case .values:
            return comparison.number != 0 || results.contains(false)
        }
    }

    /// True if the compared value is empty although its series exist, as when the labels of two operands don't match.
    private var discardsAllSeries: Bool {
        guard let (left, _, right) = alert.rule.query.comparison, left.comparison == nil, right.comparison == nil else {
            return false
        }
        return runs.allSatisfy { $0.alerts[number].values == nil }
            && runs.contains { $0.activities[number].allSatisfy(\.hasNonzeroSamples) }
    }

    // MARK: Explanations

    private func explain(_ problem: String, _ reasons: [String?]) -> String {
        let reasons = reasons.compactMap { $0 }
        return reasons.isEmpty ? problem : "\(problem): \(reasons.joined(separator: "; "))"
    }

    /// Explains why the increase of a counter was always 0, although its event has happened.
    private var missedFirstEvent: String? {
        let counted = runs.flatMap { $0.activities[number] }.first(where: \.hasNonzeroSamples)
        guard let name = counted?.names.first, let metric = catalog.agentMetric(name),
            metric.kind == .counter, metric.firstReported == .use,
            runs.allSatisfy({ ($0.alerts[number].values?.upperBound ?? 0) == 0 })
        else { return nil }

        return "\(name) appears only with its first event, which increase and rate miss; "
            + "add `or (\(name) unless \(name) offset 5m)`"
    }

    private var filteredMetric: String? {
        let name = runs.first?.activities[number].first(where: \.isFiltered)?.names.first
        return name.map { "telemetry.prefix_filter, metrics_prefix or metric_relabel_configs remove \($0)" }
    }

    /// Explains the first silent run of a scenario in which the alert fires with other seeds.
    private func silence(in summary: AlertReport.Summary) -> String? {
        let silent = runs.first { $0.scenario == summary.scenario && $0.seed == summary.silentSeeds.first }
        guard let run = silent else { return nil }

        let facts = [run.coverage.leader.map { "the leader was \($0)" }, blindSpot(in: run), closest(in: [run])]
        return "with seed \(run.seed), " + facts.compactMap { $0 }.joined(separator: "; ")
    }

    /// Returns the servers that the alert's jobs leave out, if they scrape any.
    private func unscraped(in run: AlertRun) -> [String] {
        let scraped = alert.inputs.jobs.filter { !$0.isExporter }.flatMap { run.coverage.servers[$0.name] ?? [] }
        return scraped.isEmpty ? [] : run.coverage.allServers.filter { !scraped.contains($0) }
    }

    private func absences(in run: AlertRun) -> [ScrapeLog.Absence] {
        run.coverage.absences.filter { absence in alert.inputs.jobs.contains { $0.name == absence.job } }
    }

    private func blindSpot(in run: AlertRun) -> String? {
        if !unscraped(in: run).isEmpty {
            return "Prometheus does not scrape \(unscraped(in: run).joined(separator: ", "))"
        }
        let names = Set(absences(in: run).map(\.agent)).sorted().joined(separator: ", ")
        return names.isEmpty ? nil : "discovery removed \(names), whose series then ended"
    }

    /// Describes the scenario in which an alert came closest to firing.
    private func closest(in runs: [AlertRun]) -> String? {
        let rule = alert.rule
        let histories = runs.map { (scenario: $0.scenario, alert: $0.alerts[number]) }
        let longest = histories.max { $0.alert.longestPending < $1.alert.longestPending }
        if let longest, longest.alert.longestPending > .zero {
            let time = "\(AlertReport.text(longest.alert.longestPending)) of \(AlertReport.text(rule.forDuration))"
            return "closest in \(longest.scenario), where it was pending for \(time)"
        }

        if case .call(let name, _) = rule.query.kind, name.hasPrefix("absent") {
            return "the series in \(name)(...) were always present"
        }

        guard let comparison = rule.comparison else { return nil }

        let known = histories.compactMap { history in
            history.alert.values.map { (history.scenario, values: $0) }
        }
        guard let nearest = known.min(by: { comparison.distance(to: $0.values) < comparison.distance(to: $1.values) })
        else {
            return "\(comparison.value) never has a value"
        }

        let low = text(nearest.values.lowerBound)
        let high = text(nearest.values.upperBound)
        let values = low == high ? "always \(low)" : "from \(low) to \(high)"
        return "closest in \(nearest.0), where \(comparison.value) was \(values), "
            + "never \(comparison.sign) \(text(comparison.number))"
    }

    /// Formats a number with at most three decimals.
    private func text(_ number: Double) -> String {
        guard number.magnitude < 1e15 else { return "\(number)" }
        let text = "\((number * 1_000).rounded() / 1_000)"
        return text.hasSuffix(".0") ? String(text.dropLast(2)) : text
    }
}
