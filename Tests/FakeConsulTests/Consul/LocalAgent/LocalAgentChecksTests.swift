// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct LocalAgentChecksTests {
    let harness = LocalHarness()

    private func register(_ id: String, _ json: String, service: String = "") throws {
        var check = HealthCheck(node: "node1", id: id)
        check.name = id
        check.status = .critical
        check.serviceID = service
        try harness.request {
            try $0.add(CheckRegistration(check: check, type: try CheckTypeTests.decode(json)), at: $1)
        }
    }

    @Test func expiredTTL_isCritical_andKeepsTheLastOutput() throws {
        harness.start()
        try register("c", #"{"TTL":"10s"}"#)
        try harness.request { try $0.updateTTL(check: "c", status: .passing, output: "fine", at: $1) }
        harness.advance(by: .seconds(9))
        expectEqual(harness.status("c"), "passing")

        try harness.request { try $0.updateTTL(check: "c", status: .warning, output: "hm", at: $1) }
        harness.advance(by: .seconds(9))
        expectEqual(harness.status("c"), "warning")

        harness.advance(by: .seconds(1))
        expectEqual(harness.status("c"), "critical")
        expectEqual(
            harness.agent.state.check("c")?.output,
            "TTL expired (last output before timeout follows): hm"
        )
    }

    @Test func ttlOutput_isTruncated() throws {
        try register("c", #"{"TTL":"10s","OutputMaxSize":3}"#)
        try harness.request { try $0.updateTTL(check: "c", status: .passing, output: "abcdef", at: $1) }
        expectEqual(harness.agent.state.check("c")?.output, "abc ... (captured 3 of 6 bytes)")
    }

    @Test func onlyTTLChecks_areUpdatedByClients() throws {
        try register("c", #"{"TCP":"x:1","Interval":"1s"}"#)
        #expect(throws: ConsulError.internal(#"CheckID "c" does not have associated TTL"#)) {
            try harness.request { try $0.updateTTL(check: "c", status: .passing, output: "", at: $1) }
        }
    }

    @Test func probes_startWithinTheInterval_andRepeat() throws {
        try register("c", #"{"TCP":"x:1","Interval":"10s"}"#)
        harness.advance(by: .seconds(10))
        expectEqual(harness.probes.count, 1)

        harness.advance(by: .seconds(100))
        expectEqual(harness.probes.count, 1)

        harness.probed("c", .passing, "up")
        expectEqual(harness.status("c"), "passing")

        harness.advance(by: .seconds(10))
        expectEqual(harness.probes.count, 2)
    }

    @Test func probeResult_isIgnored_whenTheReplacedCheckHadNoProbe() throws {
        try register("c", #"{"TCP":"x:1","Interval":"1s"}"#)
        let old = try require(harness.agent.runners["c"]?.run)
        try register("c", #"{"TCP":"y:1","Interval":"1s"}"#)
        harness.perform { $0.receive(.probed(old, ProbeResult(status: .passing, output: "")), at: $1) }
        expectEqual(harness.status("c"), "critical")
    }

    /// Consul only stops the checker of the same type.
    @Test func checkOfAnotherType_runsBesideTheOldOne() throws {
        try register("c", #"{"TTL":"10s"}"#)
        try register("c", #"{"TCP":"x:1","Interval":"1s"}"#)
        harness.probed("c", .passing)
        expectEqual(harness.status("c"), "passing")

        harness.advance(by: .seconds(10))
        expectEqual(harness.agent.state.check("c")?.output, "TTL expired")

        try harness.request { try $0.updateTTL(check: "c", status: .warning, output: "", at: $1) }
        expectEqual(harness.status("c"), "warning")

        harness.request { agent, _ in agent.remove(check: "c") }
        expect(harness.agent.runners.isEmpty)
    }

    @Test func intervals_areASecondAtLeast() throws {
        try register("c", #"{"TCP":"x:1","Interval":"1ms"}"#)
        expectEqual(harness.agent.runners["c"]?.type.interval, .seconds(1))
    }

    @Test(arguments: [
        (
            #"{"Args":["x"],"Interval":"1s"}"#,
            "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true"
        ),
        (#"{"OSService":"x","Interval":"1s"}"#, "not implemented"),
    ])
    func forbiddenKinds_areRejected(json: String, message: String) {
        #expect(throws: ConsulError.internal(message)) { try register("c", json) }
        expect(harness.agent.state.allChecks.isEmpty)
    }

    @Test func aliases_updateImmediately() throws {
        harness.start()
        for name in ["db", "front"] {
            let registration = ServiceRegistration(service: NodeService(id: name, name: name))
            try harness.request { try $0.add(registration, at: $1) }
        }

        try register("alias", #"{"AliasService":"db"}"#, service: "front")
        harness.advance(by: .zero)
        expectEqual(harness.status("alias"), "passing")

        try register("db", #"{"TTL":"1h"}"#, service: "db")
        expectEqual(harness.status("alias"), "critical")

        try harness.request { try $0.updateTTL(check: "db", status: .passing, output: "", at: $1) }
        expectEqual(harness.status("alias"), "passing")

        harness.request { agent, _ in agent.remove(service: "db") }
        harness.advance(by: .seconds(60))
        expectEqual(harness.agent.state.check("alias")?.output, "Service db could not be found on node ")
    }

    @Test func circularAliases_settle() throws {
        let circle = LocalHarness { $0.checks.updateInterval = .zero }
        circle.start()
        let registration = ServiceRegistration(
            service: NodeService(id: "a", name: "a"),
            checks: [try CheckTypeTests.decode(#"{"AliasService":"a"}"#)]
        )

        try circle.request { try $0.add(registration, at: $1) }
        circle.advance(by: .seconds(1))
        expectEqual(circle.status("service:a"), "critical")
    }

    @Test func criticalService_isDeregistered_afterItsDeadline() throws {
        harness.start()
        let registration = ServiceRegistration(
            service: NodeService(id: "web", name: "web"),
            checks: [try CheckTypeTests.decode(#"{"TTL":"1h","DeregisterCriticalServiceAfter":"5s"}"#)]
        )

        try harness.request { try $0.add(registration, at: $1) }
        try harness.request {
            try $0.updateTTL(check: "service:web", status: .critical, output: "x", at: $1)
        }
        harness.advance(by: .seconds(59))
        expect(harness.agent.state.service("web") != nil)

        harness.advance(by: .seconds(32))
        expectNil(harness.agent.state.service("web"))
        expectEqual(harness.writes.last?.target, .removedService("web"))
    }

    @Test func maintenance_isACriticalCheckWithAReason() throws {
        harness.perform { $0.setMaintenance(true, at: $1) }
        let check = try require(harness.agent.state.check("_node_maintenance"))
        expectEqual(check.status, .critical)
        expectEqual(
            check.notes,
            "Maintenance mode is enabled for this node, but no reason was provided. This is a default message."
        )

        harness.perform { $0.setMaintenance(true, reason: "again", at: $1) }
        expectEqual(harness.agent.state.check("_node_maintenance")?.notes, check.notes)

        harness.perform { $0.setMaintenance(false, at: $1) }
        expect(harness.agent.state.allChecks.isEmpty)
    }
}
