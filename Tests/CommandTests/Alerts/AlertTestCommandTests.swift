// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

/// Runs `alerts test`.
@Suite(.liveOverlapping, .enabled(if: TestSystem.hasProgram("promtool"), "needs promtool"))
struct AlertTestCommandTests {
    let folder = TemporaryDirectory()

    static let down = "{alert: Down, expr: up == 0, for: 30s, labels: {severity: warning}}"

    func run(
        _ line: String,
        rules: String = down,
        monitor: String = "",
        environment: [String: String] = [:]
    ) async throws -> BuiltCommand.Outcome {
        folder.write(Array("groups: [{name: a, rules: [\(rules)]}]".utf8), to: "a.yml")
        folder.write(Array(monitor.utf8), to: "a.hcl")
        return try await BuiltCommand.run(
            ["alerts", "test"] + line.split(separator: " ").map(String.init),
            environment: environment.merging(["no_proxy": "*"]) { $1 },
            in: URL(fileURLWithPath: folder.path)
        )
    }

    @Test func table_saysWhichOutagePagesWhom() async throws {
        let rules = Self.down + ", {alert: Never, expr: up == 0, for: 4m}"
        let outcome = try await run("a.yml -only dead-server,election -seed 1 -report a.html", rules: rules)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
        expect(outcome.output, contains: "healthy cluster  silence  PASS  no page")
        expect(outcome.output, contains: #"dead-server      page     PASS  Down{instance="s3:8500"} after 1m24s"#)
        expect(outcome.output, contains: "election         silence  PASS  no page")
        expect(outcome.output, contains: "The cluster had a little traffic")
        expect(outcome.output, contains: "These alerts never fired:\n  Never\n")

        let html = String(decoding: folder.content("a.html"), as: UTF8.self)
        expect(html, contains: #""alert":"Down""#)
        expect(html, contains: #""pages":[96.65]"#)
    }

    @Test(arguments: [
        ("a.yml -only dead-sever", "", "did you mean dead-server?"),
        ("a.yml -skip Dwon", "", "did you mean Down?"),
        ("a.yml -skip Down", "", "has no alert that uses a metric of Consul"),
        ("a.yml -only election -skip election", "", "No outage is left"),
        ("a.yml -severity critical", "", "the severities are warning"),
        ("a.yml -severity=", "", "-severity: needs a value"),
        ("a.yml -page-if page", "", "expected a label matcher such as page=true"),
        ("a.yml -page-if page=true,team=db", "", "expected a label matcher such as page=true"),
        ("a.yml -page-if team=~(", "", "invalid regular expression"),
        ("a.yml -page-if severity=critical", "", #"has no alert with severity="critical""#),
        ("a.yml -exporter=no", "", #"invalid boolean value "no" for -exporter"#),
        ("a.yml -deadline soon", "", "must be a duration from 1s to 2h"),
        ("a.yml -group-wait -1s", "", "must be a duration from 0s to 1h"),
        ("b.yml", "", "no such file"),
        ("a.yml a.hcl", "", "must be the only argument"),
        ("a.hcl", "", #"add receiver "pager" {}"#),
        ("a.hcl", #"receiver "pager" {} step { put = "a" }"#, "fake-consul scenario run a.hcl"),
        ("a.hcl -severity critical", #"receiver "pager" {}"#, "only applies to rule files"),
        ("a.hcl", #"receiver "pager" { host = "https://example.com/" }"#, "without a scheme"),
    ])
    func mistake_isAnError_withTheCure(line: String, monitor: String, cure: String) async throws {
        let outcome = try await run(line, monitor: monitor)
        expectEqual(outcome.verdict, .error, "\(outcome)")
        expect(outcome.errors, contains: cure)
    }

    @Test(arguments: [
        (#"kube_pod_status_ready{job="kube-state-metrics"} == 0"#, false),
        (#"kube_pod_status_ready{job="consul"} == 0"#, false),
        (#"process_open_fds{job="servers"} > 1000"#, true),
    ])
    func anotherJob_isOnlySuggested_whenAgentsHaveTheMetric(expression: String, isSuggested: Bool) async throws {
        let outcome = try await run("a.yml -only election -seed 1", rules: "{alert: A, expr: '\(expression)'}")
        let text = outcome.output + outcome.errors
        expect(text, contains: "not simulated")
        expectEqual(text.contains("-job"), isSuggested, text)
    }

    /// No version of promtool accepts these rules of another team.
    @Test(arguments: [
        "{alert: Other, expr: x default 0}", "{record: Other, expr: 'abs(x, x)'}",
    ])
    func rejectedRule_isAnError_untilItIsSkipped(rule: String) async throws {
        let rules = Self.down + ", " + rule
        let rejected = try await run("a.yml", rules: rules)
        expectEqual(rejected.verdict, .error, "\(rejected)")
        expect(rejected.errors, contains: "install that version's promtool, or run alerts test with -skip Other")

        let skipped = try await run("a.yml -only election -seed 1 -skip Other", rules: rules)
        expectEqual(skipped.verdict, .passed, "\(skipped)")
        expect(skipped.output, contains: "a Prometheus of promtool's version would not load a.yml")
    }

    @Test(arguments: ["/usr/bin/true", "/usr/bin/false"])
    func programThatIsNotPromtool_isAnError(program: String) async throws {
        try FileManager.default.createSymbolicLink(atPath: folder.path + "/promtool", withDestinationPath: program)
        let outcome = try await run("a.yml -allow-inconclusive", environment: ["PATH": folder.path])
        expectEqual(outcome.verdict, .error, "\(outcome)")
        expect(outcome.errors, contains: "apt-get install prometheus")
    }

    @Test func missingPromtool_andBrokenFile_areErrors() async throws {
        for (outcome, cure) in [
            (try await run("a.yml", environment: ["PATH": folder.path]), "apt-get install prometheus"),
            (
                try await run(
                    "a.yml -severity page",
                    rules: Self.down + ", {alert: A, expr: x, labels: {severity: page}}"
                ), "under test"
            ),
            (try await run("a.yml", rules: "{alert: A, expr: 'up =='}"), "a.yml:1:"),
            (try await run("a.yml", rules: "{alert: A, expr: 'abs(up, up)'}"), "promtool rejects it"),
        ] {
            expectEqual(outcome.verdict, .error, "\(outcome)")
            expect(outcome.errors, contains: cure)
        }
    }
}
