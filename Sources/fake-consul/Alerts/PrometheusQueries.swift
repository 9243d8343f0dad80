// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Gets the rules and the alerts of a real Prometheus from its HTTP API.
struct PrometheusQueries: PrometheusInspector {
    let scraping: Scraping
    let keepsCharts: Bool

    func prepare(_ testbed: Testbed) {
        if scraping.hasCertificates != false {
            scraping.assumeCertificates(on: testbed)
        }
    }

    func summarize(_ server: PrometheusServer, completion: @escaping (AlertSummary?) -> Void) {
        let length = (server.period.upperBound - server.period.lowerBound).components.seconds + 1
        let fired = #"min_over_time(timestamp(ALERTS{alertstate="firing"})[\#(length)s:1s])"#
        let query = "query?time=\(server.period.upperBound.seconds)&query=" + PercentEncoding.encodeQueryPart(fired)
        server.get(["rules", query]) { results in
            guard !results.contains(.null), let file = Self.ruleFile(in: results[0]) else { return completion(nil) }

            let alerts = file.alerts.map { (rule: $0, inputs: RuleInputs(of: $0, in: file, scraping)) }
            var summary = AlertSummary()
            summary.names = file.alerts.map(\.name).unique
            summary.firings = results[1].list("result").compactMap(Self.firing).sorted { $0.at < $1.at }
            summary.fired = Set(summary.firings.compactMap { $0.labels["alertname"] })
            for (rule, inputs) in alerts {
                summary.notes[rule.name] = summary.notes[rule.name] ?? inputs.metricGaps(scraping).first
            }

            let ofConsul = alerts.filter(\.inputs.concernsConsul)
            // A constant, as in a dead man's switch, says nothing about Consul.
            let related = ofConsul.filter { !$0.rule.isConstant }.map(\.rule.name)
            summary.unrelated = Set(summary.names).subtracting(related)
            summary.longestRange = ofConsul.map { (time: $0.inputs.history, rule: $0.rule.name) }.max {
                $0.time < $1.time
            }
            summary.longestFor = min(ofConsul.map(\.rule.forDuration).max() ?? .zero, LoadedAlertRules.maxPeriod)
            let intervals = results[0].list("groups").filter { group in
                group.list("rules").contains { rule in ofConsul.contains { $0.rule.name == rule.text("name") } }
            }
            .compactMap { $0["interval"].flatMap { UInt32($0.compact) } }
            summary.longestInterval = min(.seconds(intervals.max() ?? 0), LoadedAlertRules.maxPeriod)

            let shown = alerts.filter { keepsCharts && $0.inputs.concernsConsul }.prefix(AlertChart.maxCount)
            charts(of: shown.map(\.rule), at: server) { charts in
                summary.charts = charts.map { $0.json(countingFrom: server.period.lowerBound) }
                completion(summary)
            }
        }
    }

    /// Reads a series whose value is a time in seconds since 1970.
    private static func firing(in series: JSONValue) -> (at: Instant, labels: [String: String])? {
        guard let seconds = series.list("value").last.flatMap({ Double($0.text) }), (0..<9e9).contains(seconds) else {
            return nil
        }

        let labels = Dictionary((series["metric"]?.members ?? []).map { ($0.name, $0.value.text) }) { $1 }
        return (Instant(nanoseconds: 0) + .milliseconds(Int64(seconds * 1_000)), labels)
    }

    private static func ruleFile(in response: JSONValue) -> RuleFile? {
        let rules = response.list("groups").flatMap { $0.list("rules") }.map { rule -> JSONValue in
            let kind = rule.text("type") == "alerting" ? "alert" : "record"
            let seconds = rule["duration"].flatMap { UInt32($0.compact) } ?? 0
            return .object(
                [(kind, .string(rule.text("name"))), ("expr", .string(rule.text("query")))]
                    + (seconds > 0 ? [("for", .string("\(seconds)s"))] : [])
            )
        }
        let group: JSONValue = ["name": "all", "rules": .array(rules)]
        let file: JSONValue = ["groups": .array([group])]
        return try? RuleFile(parsing: Array(file.prettyJSON.utf8), name: "Prometheus", isForPromtool: false)
    }

    private func charts(
        of rules: [RuleFile.Rule],
        at server: PrometheusServer,
        completion: @escaping ([AlertChart]) -> Void
    ) {
        let (start, end) = (server.period.lowerBound.seconds, server.period.upperBound.seconds)
        let step = (end - start) / Int64(AlertChart.maxPoints) + 1
        let queries = rules.flatMap { rule in
            [
                "count by (alertstate) (ALERTS{alertname=\(GoQuote.quote(rule.name))})",
                rule.comparison?.query ?? rule.expression,
            ]
        }
        let range = "query_range?start=\(start)&end=\(end)&step=\(step)&query="

        server.get(queries.map { range + PercentEncoding.encodeQueryPart($0) }) { results in
            let charts = rules.enumerated().map { index, rule in
                let states = Self.samples(in: results[2 * index])
                return AlertChart(
                    rule: rule,
                    period: server.period,
                    pending: Self.periods(of: states.filter { $0["alertstate"] == "pending" }, step: .seconds(step)),
                    firing: Self.periods(of: states.filter { $0["alertstate"] == "firing" }, step: .seconds(step)),
                    pages: server.pages.filter { $0.mentions(alert: rule.name) }.map(\.at),
                    samples: Self.samples(in: results[2 * index + 1])
                )
            }
            completion(charts)
        }
    }

    /// Reads the result of a range query. Its times count from 1970.
    private static func samples(in response: JSONValue) -> [Promtool.Sample] {
        response.list("result").flatMap { series in
            let labels = (series["metric"]?.members ?? []).map { (name: $0.name, value: $0.value.text) }
            return series.list("values").map(\.elements).compactMap { pair -> Promtool.Sample? in
                guard pair.count == 2, let time = UInt32(pair[0].compact), let value = Double(pair[1].text) else {
                    return nil
                }
                return Promtool.Sample(expression: "", time: .seconds(time), labels: labels, value: value)
            }
        }
    }

    /// Joins the consecutive samples of a series.
    private static func periods(of samples: [Promtool.Sample], step: Duration) -> [Range<Instant>] {
        var periods: [Range<Instant>] = []
        for time in samples.map({ Instant(nanoseconds: 0) + $0.time }) {
            let start = periods.last?.upperBound == time ? periods.removeLast().lowerBound : time
            periods.append(start..<time + step)
        }
        return periods
    }
}
