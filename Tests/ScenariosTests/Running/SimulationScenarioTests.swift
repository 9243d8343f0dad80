// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

struct SimulationScenarioTests {
    private static let faults = Scenario("Faults of every kind.", servers: 3, clients: 2) {
        Given(.put("color", value: "blue"))
        Step(at: .seconds(5), .fault(.pause("c2")), for: .seconds(10))
        Step(.fault(.wire(WireRule(RequestMatch(method: "DELETE"), .reset()))), for: .seconds(10))
        Step(.fault(.fail(.indexGoesBack)), for: .seconds(10))
        Step(.fault(.crash("c1")), for: .seconds(10))
        Expect(always: "leader elected")
    }

    @Test func steps_areListedAsFaults_andHealedAtTheEnd() async throws {
        let report = try await simulate(Self.faults.options) { sim in
            try await sim.run(Self.faults)
            expectEqual(await sim.consul.faults, [])
        }

        expectEqual(report.faults.map(\.time.components.seconds), [5, 15, 25, 35])
        expectEqual(report.faults.last?.summary, "step 4: the agent c1 is killed, and down for 10s")
    }

    @Test func failure_isShrunkToOneStep_thatKeepsItsTime() async throws {
        let error = try await failure(Self.faults.options) { sim in
            sim.always("c1 is alive") { await sim.consul.cluster.agents[3].process != .dead }
            try await sim.run(Self.faults)
        }

        expectEqual(error.report?.faults.map(\.time.components.seconds), [35])
        expect(error.reason, contains: #"{"seed":1,"without_steps":[1,2,3]}"#)
    }

    @Test func randomStep_isShrunkToOneOfItsFaults() async throws {
        let kinds = Array(repeating: RandomFault.fault(.pause("c1")), count: 4) + [.fault(.crash(.servers))]
        let scenario = Scenario("Only a crash fails the expectation.", clients: 1) {
            Step(.fault(.randomFaults(kinds)), for: .seconds(600))
            Expect(always: "leader elected")
        }

        let error = try await failure(scenario.options) { try await $0.run(scenario) }
        expect(error.reason, contains: "Faults that cause it (1 of ")
        expect(error.reason, contains: "step 1: all servers are killed")
    }

    @Test func loads_repeatWithTheSeed_andStopAtTheEnd() async throws {
        let scenario = Scenario("Writes through a crash.", clients: 1) {
            Load("orders", .writers(2, keys: "orders/", rate: .perSecond(1)))
            Step(at: .seconds(2), .fault(.crash(.leader)), for: .seconds(20))
            Expect("requests of orders > 10")
        }

        @Sendable func body(_ sim: FakeConsul.Simulation) async throws {
            try await sim.run(scenario)
            try await expectNoMoreRequests(in: sim)
        }
        try await expectEqual(simulate(scenario.options, body), simulate(scenario.options, body))
    }

    @Test func cancellation_stopsLoadsAndSteps_andUndoesFaults() async throws {
        let scenario = Scenario("Cancelled half way.", clients: 2) {
            Load("shop", .watchers(2, service: "web"))
            Load("orders", .writers(1, keys: "orders/", rate: .perSecond(1)))
            Step(at: .seconds(1), .fault(.pause("s3")), for: .seconds(100))
            Step(at: .seconds(20), .fault(.crash("c1")))
        }

        let report = try await simulate(scenario.options) { sim in
            let task = sim.spawn { try await sim.run(scenario) }
            try await sim.clock.sleep(for: .seconds(10))
            expectEqual(await sim.consul.faults.count, 1)
            expectEqual(await sim.consul.blockedQueries, 2)

            task.cancel()
            await task.value
            expectEqual(await sim.consul.faults, [])
            try await expectNoMoreRequests(in: sim)
            expectEqual(await sim.consul.blockedQueries, 0)
        }
        expectEqual(report.faults.count, 1)
    }

    @Test func failedExpectation_throws_andKeepsAllFaults() async throws {
        // This expectation also fails without faults, which says nothing about the scenario as it was written.
        var scenario = Self.faults
        scenario.expectations = [Expect("no leader")]

        let error = try await failure(scenario.options) { [scenario] in try await $0.run(scenario) }
        expect(error.reason, contains: "the scenario failed:\n  no leader")
        expectEqual(error.report?.faults.count, 4)
    }

    @Test func stepThatNeverRuns_throws() async throws {
        let scenario = Scenario("Waits in vain.", duration: .seconds(10)) {
            Step(after: "no leader", .put("a", value: "b"))
        }

        let error = try await failure(scenario.options) { try await $0.run(scenario) }
        expect(error.reason, contains: "step 1 never ran")
    }

    @Test func shrinking_keepsTheFaultThatALaterStepWaitsFor() async throws {
        let scenario = Scenario("Writes after an election.", duration: .seconds(60)) {
            Step(at: .seconds(1), .fault(.crash(.leader)))
            Step(after: "leader elected", .put("color", value: "blue"))
        }

        let error = try await failure(scenario.options) { sim in
            try await sim.run(scenario)
            try await sim.eventually(within: .seconds(1)) { try await sim.kv.get("color")?.text == "pink" }
        }
        expectEqual(error.report?.faults.count, 1)
    }

    @Test func abortedScenario_throws() async throws {
        let scenario = Scenario("An invalid request.") { Step(.request("PUT /v1/session/create", body: "{")) }
        let error = try await failure(scenario.options) { try await $0.run(scenario) }
        expect(error.reason, contains: "the scenario failed:\n  step 1: ")
    }

    @Test func scenarioThatDoesNotFit_isRejected() async throws {
        let cases: [(Scenario, String)] = [
            (Scenario("", servers: 5) {}, "needs 5 servers and 0 client agents in dc1, but the cluster has 3 servers"),
            (Scenario("", clients: 2) {}, "needs 3 servers and 2 client agents"),
            (Scenario("", datacenters: "dc1=3,dc2=1") {}, "1 server and 0 client agents in dc2"),
            (Scenario("", configuration: "acl { enabled = true }") {}, "a different configuration"),
            (Scenario("", consulVersion: ConsulRelease("1.22.0")) {}, "doesn't simulate Consul 1.22"),
            (Scenario("") { Step(.advance(.seconds(1))) }, "step 1: advance is not available"),
            (Scenario("") { Step(.fault(.crash("c7"))) }, "c7"),
        ]

        try await simulate(.init(servers: 3, clients: 1, consulVersion: ConsulRelease("1.16.4"))) { sim in
            for (scenario, reason) in cases {
                let error = await #expect(throws: FakeConsulError.self) { try await sim.run(scenario) }
                expectEqual(error?.code, .invalidArgument)
                expect(error?.reason ?? "", contains: reason)
            }
        }
    }

    @Test func options_startTheScenariosDatacenters() async throws {
        let scenario = Scenario("", datacenters: "dc1=1+1,dc2=1", configuration: "enable_debug = true") {}
        try await simulate(scenario.options) { sim in
            expectEqual(sim.consul.agents.map(\.name), ["s1", "c1", "s1.dc2"])
            try await sim.run(scenario)
        }
    }

    private func expectNoMoreRequests(in sim: FakeConsul.Simulation) async throws {
        let count = await sim.consul.journal.entries().count
        try await sim.clock.sleep(for: .seconds(60))
        expectGreaterThan(count, 0)
        expectEqual(await sim.consul.journal.entries().count, count)
    }

    @discardableResult
    private func simulate(
        _ options: FakeConsul.Options,
        _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
    ) async throws -> SimulationReport {
        var options = options
        options.seed = 1
        options.clock = .manual
        return try await withFakeConsul(options) { try await $0.simulate(allowsInconclusive: true, body) }
    }

    private func failure(
        _ options: FakeConsul.Options,
        _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
    ) async throws -> FakeConsulError {
        try await require(#expect(throws: FakeConsulError.self) { try await simulate(options, body) })
    }
}
