// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct DataVariationTests {
    private static let ofInstances = DataVariation.allCases.filter(\.takesSelector)

    private func world(_ settings: String = #""instance_counts":"web=3""#) throws -> TestWorld {
        let world = try InstanceTests.world(settings)
        try world.perform(.beginRun)
        return world
    }

    private func entries(_ world: TestWorld, _ query: String = "") throws -> [JSONValue] {
        world.advance(by: .seconds(15))
        return try world.json("GET", "/v1/health/service/web" + query, at: "c1").elements
    }

    /// The parts of the records that don't depend on their history.
    private func records(_ world: TestWorld) throws -> [String] {
        try entries(world).map { entry in
            let fields = (entry["Service"]?.members ?? []).filter { !$0.name.hasSuffix("Index") }
            let checks = entry.list("Checks").map { $0.text("CheckID") + "=" + $0.text("Status") }
            return "\(entry["Node"]?.text("Node") ?? "") \(JSONValue.object(fields).orderedJSON) \(checks)"
        }
    }

    @Test(arguments: ofInstances)
    func variation_changesARecord_untilItEnds(_ variation: DataVariation) throws {
        let world = try world()
        let tidy = try records(world)

        let id = try world.inject(.untidy(variation, of: "web-2"))
        try expectNotEqual(records(world), tidy)
        try expectEqual(entries(world).count, 3)
        try expectEqual(entries(world, "?passing").count, variation.span == .fault ? 2 : 3)

        let index = try entries(world).map { $0["Service"]?.text("ModifyIndex") }
        try expectEqual(entries(world).map { $0["Service"]?.text("ModifyIndex") }, index)

        world.undo(id)
        try expectEqual(records(world), tidy)
        try expectEqual(world.json("GET", "/v1/catalog/nodes", at: "c1").elements.count, 3)
    }

    @Test(arguments: [
        [DataVariation.noAddress], [.hostName], [.ipv6, .dynamicPort], [.externalNode, .hostName, .sharedID],
        [.sharedNode, .noAddress, .oddID],
    ])
    func variedInstances_areReachableWhereTheyAreListed_evenAfterADeployment(_ variations: [DataVariation]) async throws
    {
        try await FakeConsul.simulate(.init(clients: 2, instances: ["web": 3])) { sim in
            for fault in variations.map({ Fault.untidy($0) }) + [.deploy("web")] {
                try await sim.consul.inject(fault)
                try await sim.clock.sleep(for: .seconds(60))

                var names: [String] = []
                for entry in try await sim.health.instances(of: "web", passingOnly: true) {
                    let host = entry.service.address.isEmpty ? entry.node.address : entry.service.address
                    let location = host.withPort(entry.service.port)
                    let response = try await sim.clients[0].transport.send("GET", "http://\(location)/")
                    names.append(response.json.text("instance"))
                    expectEqual(await sim.consul.instances.first { $0.address == location }?.name, names.last)
                }
                expectEqual(names.sorted(), ["web-1", "web-2", "web-3"])
            }
        }
    }

    @Test(arguments: [
        (DataVariation.oddTags, #""tags":["a"]"#), (.noAddress, #""address":"127.0.0.9""#),
        (.dynamicPort, #""port":90"#),
        (.noChecks, #""check":{"ttl":"5s"}"#), (.oddMeta, #""meta":{"a":"b"}"#),
    ])
    func variation_isRejected_whenTheSettingIsSpecified(_ variation: DataVariation, _ setting: String) throws {
        let world = try world(#""instances":{"web":{\#(setting)}}"#)
        expect("\(Result { try world.inject(.untidy(variation)) })", contains: "applies to no instance")
    }

    @Test func missingPort_isOmittedOrZero() throws {
        let world = try world(#""instance_counts":"web=1""#)
        try world.inject(.untidy(.noPort))
        try expectEqual(entries(world, "?passing").map { $0["Service"]?["Port"] == nil }, [true])
        let listed = try world.json("GET", "/v1/catalog/service/web", at: "c1").elements
        expectEqual(listed.map { $0.text("ServicePort") }, ["0"])
    }

    @Test func instancesWithTheSameAgent_shareAnID_onAnExternalNode() throws {
        let world = try world()
        let tidy = try records(world)
        let external = try world.inject(.untidy(.externalNode, of: "web-3"))
        world.advance(by: .seconds(2))
        try world.inject(.untidy(.sharedID, of: "web-3"))
        let ids = try entries(world, "?passing").compactMap { $0["Service"]?.text("ID") }
        expectEqual(ids.sorted(), ["web-1", "web-1", "web-2"])

        world.undo(external)
        try expectEqual(records(world), tidy)
    }

    @Test func keys_areVaried_whereAClientListsThem() throws {
        let world = try world()
        _ = try world.json("PUT", "/v1/kv/app/db/host", "a", at: "c1")
        func list() throws -> [JSONValue] {
            world.advance(by: .seconds(6))
            return try world.json("GET", "/v1/kv/app?recurse", at: "c1").elements
        }

        try expectEqual(list().count, 1)
        for variation in [DataVariation.largeIndexes, .keyFlags, .folderKeys, .siblingKeys] {
            try world.inject(.untidy(variation))
        }

        let pairs = try list()
        expectEqual(pairs.map { $0.text("Key") }, ["app/", "app/db/", "app/db/host", "app_old/db/host"])
        expectEqual(pairs.first?["Value"], .null)

        try world.perform(.heal)
        try expectEqual(list().map { $0.text("Value") + $0.text("Flags") }, ["YQ==18446744073709551574"])
        try expectGreaterThan(UInt64(list().first?.text("ModifyIndex") ?? "") ?? 0, 1 << 32)
    }

    @Test func instances_haveTheirNodesAddress_whenTheirOwnIsEmpty() throws {
        let world = try InstanceTests.world(#""instances":{"web":{"count":3,"address":""}}"#)
        try world.inject(.deploy("web-2"))
        world.advance(by: .seconds(30))

        let found = try entries(world, "?passing")
        expectEqual(found.map { $0["Service"]?.text("Address") }, ["", "", ""])
        expectEqual(
            Set(found.map { "\($0["Node"]?.text("Address") ?? ""):\($0["Service"]?.text("Port") ?? "")" }),
            Set(world.cluster.instanceStates.map(\.address))
        )
    }

    @Test func fixtures_areVariedAndRestored_andSurviveAReplacedAgent() async throws {
        try await FakeConsul.simulate(.init(clients: 1, instances: ["web": 1]), allowsInconclusive: true) { sim in
            let service = FakeConsul.Service("db", port: 5432, meta: ["a": "b"])
            try await sim.clients[0].register(.init("db", health: .critical))
            try await sim.clients[0].register(service)
            _ = try await sim.clients[0].send("PUT", "/v1/agent/service/register", body: Array(#"{"Name":"own"}"#.utf8))
            for variation in [DataVariation.oddTags, .oddMeta, .warning, .otherServices] {
                try await sim.consul.inject(.untidy(variation), for: .seconds(20))
            }

            try await sim.clock.sleep(for: .seconds(10))
            let varied = try require(sim.committed.instances(of: "db").first)
            expect(varied.service.tags.contains(""))
            expectEqual(varied.service.meta, service.meta)
            expectEqual(varied.status, .warning)
            expectEqual(sim.committed.instances(of: "own").map(\.service.tags), [[]])
            expectEqual(sim.committed.instances(of: "nightly batch").count, 1)
            expectEqual(sim.committed.instances(of: "web-legacy-exporter-sidecar-proxy").count, 1)

            try await sim.consul.inject(.fail(.agentReplaced), for: .seconds(20))
            try await sim.clock.sleep(for: .seconds(90))
            expectEqual(sim.committed.instances(of: "db").map(\.service), [service])
            try await expectEqual(sim.catalog.services().keys.sorted(), ["consul", "db", "web"])
        }
    }

    @Test func replacedAgent_keepsTheTestsMaintenance_andReportsWhatItForgets() async throws {
        var report = ""
        do {
            try await FakeConsul.simulate(.init(clients: 1)) { sim in
                let agent = sim.clients[0]
                _ = try await agent.send("PUT", "/v1/agent/service/register", body: Array(#"{"Name":"own"}"#.utf8))
                try await agent.setNodeMaintenance(enabled: true)
                try await sim.consul.inject(.fail(.agentReplaced), for: .seconds(1))
                try await sim.clock.sleep(for: .seconds(20))

                try await expect(agent.send("GET", "/v1/agent/checks").text, contains: "_node_maintenance")
                try await sim.eventually(within: .seconds(1)) { !sim.committed.instances(of: "own").isEmpty }
            }
        } catch {
            report = "\(error)"
        }
        expect(report, contains: "c1 forgets own")
    }

    @Test(arguments: [DataVariation.oddID, .externalNode, .sharedNode])
    func scheduleOfOneVariation_hasEvidence_andNeverHidesAnInstance(_ variation: DataVariation) async throws {
        try await FakeConsul.simulate(.init(servers: 3, clients: 1, instances: ["web": 1])) { sim in
            sim.spawn { _ = try await sim.health.instances(of: "web") }
            sim.always("listed") { sim.committed.instances(of: "web").map(\.status) == [.passing] }
            try await sim.randomFaults([.variation(variation)], for: .seconds(10))
        }
    }

    @Test func optionalData_canBePartial() throws {
        let world = try world()
        try world.inject(.untidy(.sharedNode, of: "web-3"))
        try world.inject(.untidy(.taggedAddresses))
        let all = try entries(world)
        expectEqual(all.last?["Node"]?["TaggedAddresses"]?.members.map(\.name), ["wan"])
        expectEqual(all.last?["Node"]?["Meta"]?.members.map(\.name), ["external-source"])
        for side in ["lan", "wan"] {
            expectEqual(all.prefix(2).count { $0["Service"]?["TaggedAddresses"]?[side] != nil }, 1)
        }
    }

    @Test func schedule_doesNotHealAnInstance_thatTheTestHasBroken() throws {
        let noChecks = Injection(.randomFaults([.variation(.noChecks)]), lifetime: .seconds(100))
        let crashed = try world(#""instance_counts":"web=1""#)
        try crashed.perform(.inject(noChecks))
        try expectEqual(entries(crashed).map { $0.list("Checks").count }, [1])
        try crashed.inject(.crash("web-1"))
        try expectEqual(entries(crashed, "?passing"), [])

        let drained = try world(#""instance_counts":"web=1""#)
        try drained.inject(.untidy(.serviceMaintenance))
        let before = try records(drained)
        try drained.perform(.inject(noChecks))
        try expectEqual(records(drained), before)
    }

    @Test func failure_isShrunkToItsVariation() async throws {
        var failure: FakeConsulError?
        for seed in 1...UInt64(40) where failure == nil {
            var options = FakeConsul.Options(clients: 1, instances: ["web": 1])
            options.seed = seed
            do {
                try await FakeConsul.simulate(options, allowsInconclusive: true) { sim in
                    sim.always("an address") { sim.committed.instances(of: "web").first?.service.address != "" }
                    try await sim.randomFaults(without: [.variation(.externalNode)], for: .seconds(5))
                }
            } catch {
                failure = error as? FakeConsulError
            }
        }

        let faults = try require(failure?.report?.faults)
        expectEqual(faults.count, 1)
        expect(faults.description, contains: "has no address (no_address)")
    }

    @Test func schedules_haveEveryVariation_andSomeAreQuiet() throws {
        let directory = try world().cluster.directory
        let schedules = (1...UInt64(100)).map {
            FaultSchedule(
                seed: $0,
                in: directory,
                kinds: RandomFault.defaults,
                duration: .seconds(120),
                varying: Fixtures()
            )
            .entries.map(\.injection.fault)
        }

        var seen: Set<DataVariation> = []
        for case .untidy(let variation, _) in schedules.joined() {
            seen.insert(variation)
        }
        expectEqual(seen, Set(DataVariation.allCases.filter { $0.subject != .keys && $0 != .noPort }))
        expect(schedules.joined().contains(.fail(.agentReplaced, agent: "c1")))

        let quietCount = schedules.count { $0.count { !$0.isVariation } == 1 }
        expectAtLeast(quietCount, 5)
        expectAtMost(quietCount, 25)
    }

    @Test func schedule_hasNoVariations_outsideASimulationTest() throws {
        let world = try InstanceTests.world()
        for count in 0..<10 {
            let schedule = try world.world.drawSchedule(
                of: Injection(.randomFaults(), lifetime: .seconds(10)),
                after: count
            )
            expect(!schedule.entries.contains { $0.injection.fault.isVariation })
        }
    }
}
