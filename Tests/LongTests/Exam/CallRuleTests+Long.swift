// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

extension CallRuleTests {
    @Test(arguments: [(nil, "passed"), (ServiceCaller.Misbehavior.givesUp, "tries no other instance")])
    func existingInstances_areUsed_whateverTheirNames(misbehavior: ServiceCaller.Misbehavior?, outcome: String) throws {
        var script = exam(["refusing-instance"], misbehavior)
        script.datacenters = "dc1=1+3"
        script.prepare = { testbed in
            let cluster = testbed.cluster
            for number in 1...3 {
                let instance = cluster.instances.add(
                    InstanceSettings("web"),
                    name: "web/node\(number)",
                    serviceID: "frontend-\(number)",
                    agent: number,
                    now: cluster.now
                )
                cluster.links[instance.machine] = .dead
                cluster.start(instance)
            }
            testbed.advance(by: .seconds(20))
        }
        try expectOutcome(script.run(), outcome, saying: "web/node1")
    }

    @Test(
        arguments: [
            (.keepsDead(.infinity), "dead-instance", "calls dead instances"),
            (.callsOne, "no-faults", "calls one instance only"),
            (.avoidsFailed(.infinity), "returned-instance", "forgets instances that return"),
            (.waits(3_600), "silent-instance", "waits for a silent instance"),
            (.givesUp, "refusing-instance", "tries no other instance"),
            (.keepsAddresses(.infinity), "deployment", "fails in deployments"),
            (.pausesAtAnError(.infinity), "rpc-limit", "stops calling healthy instances"),
            (.trustsEmptyList, "empty-list", "passed, warning: stops calling healthy instances"),
            (.ignoresNodeAddress, "no-address", "stops calling healthy instances"),
        ] as [(ServiceCaller.Misbehavior, String, String)]
    )
    func misbehavior_isFound_andNothingElse(
        misbehavior: ServiceCaller.Misbehavior,
        testCase: String,
        outcome: String
    ) throws {
        try expectOutcome(exam([testCase], misbehavior).run(), outcome)
    }

    @Test(
        arguments: [
            (.keepsDead(60), "dead-instance", .callsDeadInstances),
            (.avoidsFailed(90), "returned-instance", .forgetsReturnedInstances),
            (.waits(60), "silent-instance", .waitsForSilentInstance),
            (.keepsAddresses(75), "deployment", .failsInDeployments),
            (.pausesAtAnError(45), "rpc-limit", .stopsCalling),
        ] as [(ServiceCaller.Misbehavior, String, ClientRule)]
    )
    func slowReaction_isMeasured(misbehavior: ServiceCaller.Misbehavior, testCase: String, rule: ClientRule) throws {
        let report = try exam([testCase], misbehavior).run()
        expectOutcome(report, "passed")
        try expect(report.measurement(of: rule), isIn: Duration.seconds(20)...Duration.seconds(90))
    }

    @Test(arguments: [(45, "passed"), (Double.infinity, "stops calling healthy instances")])
    func pauseAfterAShortOutage_failsOnlyIfItNeverEnds(seconds: Double, outcome: String) throws {
        try expectOutcome(exam(["one-reset"], .restsAfterAnError(seconds)).run(), outcome)
    }

    @Test(arguments: [120.0, 3_600])
    func pauseBetweenBatches_isNoOutage(seconds: Double) throws {
        try expectOutcome(exam(["frozen", "rpc-limit"], .rests(seconds)).run(), "passed")
    }

    @Test(arguments: [
        (ServiceCaller.Misbehavior.probesDead, "dead-instance"), (.probesAll, "dead-instance"),
        (.probesAll, "drained-instance"),
    ])
    func probe_isNoTraffic(behavior: ServiceCaller.Misbehavior, testCase: String) throws {
        let report = try exam([testCase], behavior).run()
        expectOutcome(report, "passed")
        expectEqual(report.measurements.map(\.message), [])
    }

    /// Apache stays with the first address that it gets, which differs between starts.
    @Test(arguments: ["dead-node", "drained-instance"])
    func fault_hitsTheInstanceInUse(testCase: String) throws {
        var starts = 0
        var script = ScriptedExam([testCase]) { program in
            let position = starts % 3
            starts += 1
            program.lookUp("web.service.consul") { addresses in
                for address in (addresses ?? []).sorted().dropFirst(position).prefix(1) {
                    program.every(10) { program.send("GET /", to: address + ":8080") }
                }
            }
        }
        script.exam.shrinkBudget = 1
        try expectOutcome(script.run(), "calls dead instances", saying: "keeps calling web-3")
    }

    @Test func failover_needNotReturnToItsFirstInstance() throws {
        let script = ScriptedExam(["dead-instance"]) { program in
            var current = ""
            program.poll("GET /v1/health/service/web?passing", every: 1) { response in
                let services = response.json.elements.compactMap { $0["Service"] }
                let addresses = services.map { $0.text("Address") + ":" + $0.text("Port") }
                if let first = addresses.first {
                    current = addresses.contains(current) ? current : first
                    program.send("GET /", to: current)
                }
            }
        }
        try expectOutcome(script.run(), "passed")
    }

    @Test func write_isNoProbe() throws {
        try expectOutcome(exam(["drained-instance"], .writesToDead).run(), "calls dead instances")
    }

    @Test(arguments: [
        ("/metrics", "passed, warning: ignores health checks, warning: calls dead instances"),
        ("/orders/7/status", "ignores health checks"),
    ])
    func deadTarget_mayBeKept_onlyForProbes(path: String, outcome: String) throws {
        let report = try examine("dead-node", showsState: true) { program in
            program.poll("GET /v1/health/service/web", every: 30) { response in
                program.showInstances(in: response)
                for service in response.json.elements.compactMap({ $0["Service"] }) {
                    program.send("GET " + path, to: service.text("Address") + ":" + service.text("Port"))
                }
            }
        }
        expectOutcome(report, outcome)
    }

    /// Prometheus scrapes each instance at its own time within a minute.
    @Test(arguments: [5.0, 25, 55])
    func scraperThatShowsTheHealth_getsAWarning_whateverItsPhase(phase: Double) throws {
        let report = try examine("dead-node", showsState: true) { program in
            var entries: [JSONValue] = []
            program.watch("/v1/health/service/web?stale") { response in
                entries = response.json.elements
                let lines = entries.map { entry in
                    let isUp = entry.list("Checks").allSatisfy { $0.text("Status") == "passing" }
                    return "id=\(entry["Service"]?.text("ID") ?? "") up=\(isUp)"
                }
                program.show(lines.joined(separator: "\n"))
            }
            for index in 0..<3 {
                program.after(index == 0 ? phase : 20 * Double(index)) {
                    program.every(60) {
                        let service = entries.dropFirst(index).first?["Service"]
                        _ = service.map { program.send("GET /metrics", to: $0.text("Address") + ":" + $0.text("Port")) }
                    }
                }
            }
        }
        expectOutcome(report, "passed, warning: calls dead instances")
    }
}
