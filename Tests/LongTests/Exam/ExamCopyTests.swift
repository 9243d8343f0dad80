// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// A program that shows Consul's latest good response is right by definition, so it must pass.
struct ExamCopyTests {
    private static let targetsWithHealth = [
        "/v1/health/service/web?stale", "/v1/health/service/web?passing", "/v1/health/checks/web?stale",
        "/v1/health/state/any?stale", "/v1/health/state/passing?stale", "/v1/health/state/critical?stale",
        "/v1/health/node/c2?stale", "/v1/query/backends/execute?stale",
    ]
    private static let otherTargets = [
        "/v1/catalog/service/web?stale", "/v1/catalog/services?stale", "/v1/catalog/nodes?stale",
        "/v1/catalog/node/c2?stale", "/v1/catalog/node-services/c2?stale", "/v1/catalog/datacenters?stale",
        "/v1/kv/color?stale", "/v1/kv/color?raw", "/v1/kv/?recurse", "/v1/kv/?keys", "/v1/session/list?stale",
        "/v1/agent/services?stale", "/v1/agent/checks?stale", "/v1/status/leader?stale",
    ]

    /// For such a program, these are like `connection-refused`.
    private static let similarOutages = [
        "no-leader", "rpc-limit", "one-rejection", "one-reset", "acl-not-found", "slow-responses", "reset-in-body",
        "start-with-errors", "long-outage", "frozen", "agent-restart", "isolated-agent", "index-goes-back",
    ]

    private func expectPass(reading target: String, showing format: @escaping (ConsulResponse) -> String) throws {
        var script = ScriptedExam(TestCase.all.map(\.name), showsState: true) { program in
            program.wait = .seconds(55)
            program.timeout = .seconds(70)
            program.watch(target) { response in
                if [200, 404].contains(response.status) {
                    program.show(format(response))
                }
            }
        }
        script.exam.testCases.removeAll(where: Self.similarOutages.contains)
        script.prepare = { testbed in
            testbed.write("POST", "/v1/query", #"{"Name": "backends", "Service": {"Service": "web"}}"#, at: 0)
        }
        try expectOutcome(script.run(), "passed")
    }

    @Test(arguments: targetsWithHealth + otherTargets)
    func wholeResponse_passes(target: String) throws {
        try expectPass(reading: target, showing: \.text)
    }

    @Test(arguments: targetsWithHealth)
    func eachInstanceWithItsStatus_passes(target: String) throws {
        try expectPass(reading: target) { response in
            let lines = (response.json["Nodes"] ?? response.json).elements.map { entry in
                let statuses = (entry["Checks"]?.elements ?? [entry]).map { $0.text("Status") }
                let id = entry["Service"]?.text("ID") ?? entry.text("ServiceID")
                return #"{"id": "\#(id)", "status": "\#(statuses.first { $0 != "passing" } ?? "passing")"}"#
            }
            return "[\(lines.joined(separator: ", "))]"
        }
    }

    @Test func instanceThatIsCriticalWhileItStarts_leavesNothingUnchecked() throws {
        let report = try examine("error-at-change", "late-service", showsState: true) { program in
            program.wait = .seconds(300)
            program.timeout = .seconds(330)
            program.watch("/v1/health/service/web?stale") { response in
                if response.status == 200 {
                    program.show(response.text)
                }
            }
        }
        expectOutcome(report, "passed")
        expectEqual(report.notChecked.map(\.message), [])
    }
}
