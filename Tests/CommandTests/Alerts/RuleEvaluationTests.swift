// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

struct RuleEvaluationTests {
    static func rules(_ alerts: (name: String, expression: String, forDuration: String)...) throws -> RuleFile {
        let rules = alerts.map { alert -> JSONValue in
            ["alert": .string(alert.name), "expr": .string(alert.expression), "for": .string(alert.forDuration)]
        }
        let file: JSONValue = ["groups": .array([["name": "a", "rules": .array(rules)]])]
        return try RuleFile(parsing: file.json, name: "a.yml")
    }

    /// The output of promtool 2.42.
    @Test func promtoolFailures_areParsedAsResults() throws {
        let output = #"""
            Unit Testing:  test.json
              FAILED:
                expr: "ALERTS", time: 1m15s,
                    exp: nil
                    got: {__name__="ALERTS", alertname="A, \"B\"", alertstate="firing"} 1E+00, {alertname="C"} 1E+00
                expr: "x{a=\"b\"}", time: 30s,
                    exp: nil
                    got: {} NaN, {i="1"} +Inf, {i="2"} -2.5E-01
                expr: "y", time: 0s,
                    exp: nil
                    got: nil
            """#

        let samples = try Promtool.read(output)
        expectEqual(
            samples.map(\.expression),
            ["ALERTS", "ALERTS", #"x{a="b"}"#, #"x{a="b"}"#, #"x{a="b"}"#]
        )
        expectEqual(
            samples.map(\.time),
            [.seconds(75), .seconds(75), .seconds(30), .seconds(30), .seconds(30)]
        )
        expectEqual(samples[0]["alertname"], #"A, "B""#)
        expect(samples[2].value.isNaN)
        expectEqual(samples.suffix(2).map(\.value), [.infinity, -0.25])
        #expect(throws: FakeConsulError.self) {
            try Promtool.read("expr: \"x\", time: 1s,\n got: something else")
        }
        #expect(throws: FakeConsulError.self) {
            try Promtool.read("expr: \"ALERTS\", time: 1s, err: too many")
        }
    }

    @Test func quotedLabelNames_ofPromtool3_areRead() throws {
        let samples = try Promtool.read("expr: \"ALERTS\", time: 1s,\n got: {\"a.b=\"=\"c\", d=\"e\"} 1E+00")
        expectEqual(samples.first?.labels.map(\.name), ["a.b=", "d"])
    }

    @Test func series_end_whenTheAgentIsDown() throws {
        let testbed = try EmbeddedTestbed(
            simulation: ["servers": "1", "clients": "1"],
            configuration: #"telemetry { prometheus_retention_time = "1h" disable_hostname = true }"#,
            seed: 1
        )

        let scraping = Scraping(hasClients: true, hasExporter: true)
        let names: Set = ["consul_raft_leader", "consul_server_isLeader"]
        let log = try ScrapeLog(testbed, ScrapeLog.Plan(scraping, metrics: names))
        log.start(after: .zero)
        testbed.advance(by: .seconds(20))
        testbed.send(
            "POST",
            "/sim/v1/faults",
            Array(#"{"kind":"crash","selector":"s1"}"#.utf8),
            to: nil,
            within: .seconds(1)
        ) { _ in }

        testbed.advance(by: .seconds(35))
        var series: [String: String] = [:]
        for element in log.inputSeries.elements {
            series[element["series"]?.text ?? ""] = element["values"]?.text
        }

        expectEqual(series[#"up{instance="s1:8500",job="consul"}"#], "1 1 0 0")
        expectEqual(series[#"up{instance="c1:8500",job="consul"}"#], "1 1 1 1")
        expectEqual(series[#"consul_server_isLeader{instance="s1:8500",job="consul"}"#], "1 1 stale")
        expectEqual(
            series[#"consul_raft_leader{instance="c1:9107",job="consul_exporter"}"#]?.hasPrefix("1 1"),
            true
        )
    }

    @Test func past_hasTheFirstValueOfAGauge_andTheSlopeOfACounter() throws {
        let testbed = try EmbeddedTestbed(
            simulation: ["servers": "1", "clients": "0"],
            configuration: #"telemetry { prometheus_retention_time = "1h" disable_hostname = true }"#,
            seed: 1
        )
        let (gauge, counter) = ("consul_server_isLeader", "consul_raft_state_leader")
        let labels = #"{instance="node1:8500",job="consul"}"#
        var plan = ScrapeLog.Plan(Scraping(), metrics: [gauge, counter])
        plan.counterSlopes = [counter + labels: 2]

        let log = try ScrapeLog(testbed, plan)
        testbed.advance(by: .seconds(10))
        log.start(after: .seconds(35))
        testbed.advance(by: .seconds(15))

        let values = { (name: String) in log.inputSeries.elements.first { $0.text("series") == name + labels } }
        expectEqual(values(gauge)?.text("values"), "1 1 1 1")
        expectEqual(values(counter)?.text("values"), "-69.0 -39.0 -9.0 1")
    }

    @Test func alertsWithOneName_areKeptApart() throws {
        let file = try Self.rules(("A", "x > 1", "0s"), ("A", "y > 1", "0s"))
        let last = file.excerpt(of: [0, 1])["groups"]?.elements.first?["rules"]?.elements.last
        expectEqual(last?["labels"]?["fake_consul_rule"]?.text, "1")
    }

    @Test(.enabled(if: TestSystem.hasProgram("promtool"), "needs promtool"))
    func alertsThatWatchSomethingElse_areLeftOut() throws {
        let file = try Self.rules(
            ("Down", "up == 0", "0s"),
            ("DiskFull", "node_filesystem_avail_bytes < 100", "0s"),
            ("Watchdog", "vector(1)", "0s")
        )

        let rules = try LoadedAlertRules(file, LoadedAlertRules.Options())
        expectEqual(rules.alerts.map(\.rule.name), ["Down"])
        expectEqual(rules.others, ["DiskFull", "Watchdog"])
    }

    /// An idle cluster's scrapes are repeated, and not sent.
    @Test func repeatedScrapes_equalRealOnes() throws {
        let series = try [false, true].map { repeats in
            let testbed = try EmbeddedTestbed(
                simulation: ["servers": "3", "clients": "1"],
                configuration: #"telemetry { prometheus_retention_time = "24h" disable_hostname = true }"#,
                seed: 1
            )
            let names: Set = ["consul_catalog_services", "consul_server_isLeader", "consul_raft_last_index"]
            var plan = ScrapeLog.Plan(Scraping(hasExporter: true), metrics: names)
            (plan.repeatsExporter, plan.repeatsAgents) = (repeats, repeats)
            let log = try ScrapeLog(testbed, plan)
            log.start(after: .zero)

            testbed.advance(by: .seconds(200))
            testbed.send("PUT", "/v1/agent/service/register", Array(#"{"Name":"a"}"#.utf8), to: 3, within: .seconds(1))
            { _ in }
            testbed.advance(by: .seconds(200))
            return log.inputSeries
        }
        expectEqual(series[0], series[1])
    }
}

extension ScrapeLog.Plan {
    init(_ scraping: Scraping, metrics: Set<String>) {
        self.init(
            scraping: scraping,
            token: "",
            metrics: metrics,
            catalog: MetricCatalog(.defaultRelease),
            counterSlopes: [:]
        )
    }
}
