// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

struct AlertTestTests {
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

    @Test func curve_keepsChanges_andHasALimit() throws {
        let rule = try require(Self.rules(("A", "up < 1", "0s")).rules.first)
        let history = { (values: [Double]) in
            let samples = values.enumerated().map { number, value in
                Promtool.Sample(expression: "up", time: .seconds(number), labels: [], value: value)
            }
            return AlertHistory(of: rule, ruleID: "0", in: samples, extremes: [], every: .seconds(1))
        }

        let flat = history([1, 1, 1, 1, 0, .nan, 1, 1])
        expectEqual(flat.curves.first?.points.map(\.at), [0, 3, 4, 6, 7].map { .seconds($0) })
        expect(!flat.isTruncated)

        let long = history((0..<5_000).map { Double($0) })
        let points = try require(long.curves.first).points
        expect(long.isTruncated)
        expectAtMost(points.count, 1_201)
        expectEqual(points.last?.value, 4_999)
    }

    @Test func series_end_whenTheAgentIsDown() throws {
        let testbed = try EmbeddedTestbed(
            simulation: ["servers": "1", "clients": "1"],
            configuration: #"telemetry { prometheus_retention_time = "1h" disable_hostname = true }"#,
            seed: 1
        )

        let scraping = Scraping(hasClients: true, hasExporter: true)
        let names: Set = ["consul_raft_leader", "consul_server_isLeader"]
        let log = try ScrapeLog(testbed, ScrapeLog.Plan(scraping: scraping, token: "", metrics: names))
        log.start()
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

    /// Alerts with the same name are kept separate, and their states become time spans.
    @Test func states_becomeSpans() throws {
        let file = try Self.rules(("A", "x > 1", "0s"), ("A", "y > 1", "0s"))
        expectEqual(
            file.forPromtool["groups"]?.elements.first?["rules"]?.elements.last?["labels"]?["fake_consul_rule"]?.text,
            "1"
        )

        let samples = [15, 30, 60, 75, 105].map { time in
            Promtool.Sample(
                expression: "ALERTS",
                time: .seconds(time),
                labels: [("alertstate", time == 15 ? "pending" : "firing"), ("fake_consul_rule", "1")],
                value: 1
            )
        }

        let histories = file.alerts.enumerated().map { number, rule in
            AlertHistory(of: rule, ruleID: "\(number)", in: samples, extremes: [], every: .seconds(15))
        }
        let span = { AlertHistory.Span(from: .seconds($0), to: .seconds($1)) }
        expectEqual(histories[1].pending, [span(15, 30)])
        expectEqual(histories[1].firing, [span(30, 45), span(60, 90), span(105, 120)])
        expect(histories[0].firing.isEmpty)
    }

    @Test(.enabled(if: hasPromtool, "needs promtool"))
    func unknownAlert_isRejected() throws {
        let file = try Self.rules(("NoLeader", "x > 1", "0s"))
        let error = #expect(throws: FakeConsulError.self) {
            try AlertTest(file, alerts: ["NoLeadr"], AlertTest.Options())
        }
        expectEqual(error?.reason, #"a.yml has no alert "NoLeadr"; did you mean NoLeader?"#)
    }

    @Test(.enabled(if: hasPromtool, "needs promtool"))
    func alertsThatWatchSomethingElse_areLeftOut() throws {
        let file = try Self.rules(
            ("Down", "up == 0", "0s"),
            ("DiskFull", "node_filesystem_avail_bytes < 100", "0s")
        )

        let test = try AlertTest(file, AlertTest.Options())
        expectEqual(test.alerts.map(\.rule.name), ["Down"])
        expectEqual(test.others, ["DiskFull"])
        try expectEqual(AlertTest(file, alerts: ["DiskFull"], AlertTest.Options()).alerts.count, 1)
    }

    static let hasPromtool = TestSystem.hasProgram("promtool")

    static func run(
        _ file: RuleFile,
        in name: String,
        seeds: UInt64,
        share: Int = 100,
        outage: Duration? = nil,
        _ scraping: Scraping = Scraping(hidesHostname: true)
    ) throws -> AlertReport {
        var options = AlertTest.Options(scraping)
        options.requiredPercentage = share
        options.checksEachScenario = true
        options.outage = outage

        // These alerts don't depend on the clients, which would take most of the time.
        var scenario = try Scenario(named: name)
        scenario.loads = []
        scenario.expectations = []
        return try AlertTest(file, options).run([scenario], seeds: 1...seeds)
    }

    /// The servers elect a new leader within seconds, but the crashed one stays down.
    @Test(.enabled(if: hasPromtool, "needs promtool"))
    func crashedLeader_raisesOneAlert() throws {
        let file = try Self.rules(
            ("Down", #"up{job="consul"} == 0"#, "1m"),
            ("NoLeader", "sum(consul_server_isLeader) != 1", "1m"),
            ("Always", "consul_server_isLeader >= 0", "0s"),
            ("Missing", "count(consul_server_isLeader) < 3", "0s"),
            ("Changes", "sum(increase(consul_raft_state_leader[5m])) > 4", "0s"),
            ("Late", "up == 0", "10m"),
            ("OtherJob", #"up{job="consul-servers"} == 0"#, "0s"),
            ("Slower", "max(consul_raft_last_index) > on() 9 * max(consul_raft_last_index)", "0s"),
            ("OldLog", "increase(consul_raft_boltdb_totalReadTxn[5m]) >= 0", "0s"),
            ("NewLog", "sum(increase(consul_raft_wal_log_appends[1m])) > 1e6", "0s")
        )

        let report = try Self.run(file, in: "leader-loss", seeds: 1)
        let down = report.alerts[0]
        let missing = report.alerts[3]
        let after = try require(down.scenarios[0].firesAfter)
        expect(after.lowerBound, isIn: Duration.seconds(60)...Duration.seconds(90))

        // The fault lasts five minutes longer than the longest alert waits.
        let clears = try require(down.scenarios[0].clearsAfter)
        expect(clears.lowerBound, isIn: Duration.seconds(900)...Duration.seconds(930))
        expectEqual(missing.scenarios[0].fired, 1)

        let problems = report.alerts.map { $0.verdict.isPass ? "" : String($0.verdict.reason.prefix { $0 != ":" }) }
        expectEqual(
            problems,
            [
                "",
                "never fires",
                "fires before the fault, in a healthy cluster (leader-loss)",
                "",
                "never fires",
                "",
                "never fires",
                "never fires",
                "never fires",
                "consul_raft_wal_log_appends depends on the nodes, instances and load, so pass a -scenario file with "
                    + "yours. With the built-in ones, it never fires",
            ]
        )

        let closest = report.alerts.map { String($0.verdict.reason.dropFirst("never fires: ".count)) }
        expect(closest[1], hasPrefix: "closest in leader-loss, where", closest[1])
        expect(closest[4], hasPrefix: "closest in leader-loss, where sum(increase(", closest[4])
        expect(closest[4], hasSuffix: "never > 4", closest[4])
        expect(closest[6], hasPrefix: #"up{job="consul-servers"} never has a value"#)
        expect(closest[7], hasSuffix: "never > 0", closest[7])
        expect(closest[8], hasPrefix: "increase(consul_raft_boltdb_totalReadTxn[5m]) never has a value")
        expect(
            closest[9],
            contains: "where sum(increase(consul_raft_wal_log_appends[1m])) was from",
            closest[9]
        )

        // The reason is there once, whatever the number of scenarios.
        expectEqual(report.description.split(separator: "fires before the fault").count, 2)
        expect(report.junit, contains: #"tests="10" failures="6""#)
        expect(report.description, contains: "s1:8500 = server s1")
    }

    @Test(.enabled(if: hasPromtool, "needs promtool"))
    func expiringCertificates_raiseTheirAlerts() throws {
        let file = try Self.rules(
            ("Agent", "(consul_agent_tls_cert_expiry > 0) < 604800", "0s"),
            ("Root", "consul_mesh_active_root_ca_expiry < 86400 * 30", "0s"),
            ("Signing", "consul_mesh_active_signing_ca_expiry < 86400", "0s"),
            ("Inverted", "consul_agent_tls_cert_expiry > 604800", "0s")
        )
        let report = try Self.run(file, in: "expiring-certificates", seeds: 1, outage: .seconds(30))
        expectEqual(report.alerts.map(\.verdict.name), ["passed", "passed", "passed", "failed"], "\(report)")
    }
}
