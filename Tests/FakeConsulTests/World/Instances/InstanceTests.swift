// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Service instances that respond, die, hang and come back, in virtual time.
struct InstanceTests {
    static func world(
        _ settings: String = #""instance_counts":"web=3""#,
        clients: Int = 2
    ) throws -> TestWorld {
        try TestWorld(servers: 1, clients: clients, json: #"{"simulation":{\#(settings)}}"#)
    }

    @Test func instances_areInTheCatalog_atTheClientAgentsInTurn() throws {
        let world = try Self.world()
        let found = try world.json("GET", "/v1/health/service/web?passing", at: "c1").elements
        expectEqual(found.map { $0["Service"]?.text("ID") ?? "" }.sorted(), ["web-1", "web-2", "web-3"])
        expectEqual(found.map { $0["Node"]?.text("Node") ?? "" }.sorted(), ["c1", "c1", "c2"])
        expectEqual(world.address("web-2"), "127.64.0.2:7380")
    }

    @Test func services_canHaveABlockEach() throws {
        let blocks = """
            simulation {
              instances "web" {
                count = 2
              }
              instances "db" {
                port = 90
              }
            }
            """

        let instances = try load(["-dev"], hcl: [blocks]).0.simulation.instances
        expectEqual(instances.map(\.service), ["db", "web"])
        expectEqual(instances.map(\.count), [1, 2])
    }

    @Test func count_canHaveAPort() throws {
        let world = try Self.world(#""instance_counts":"web=1:9090,db=1","instances":{"web":{"port":90}}"#)
        expectEqual(world.cluster.instanceStates.map(\.address), ["127.64.0.1:9090", "127.64.0.2:7380"])
    }

    @Test func instances_runInTheirDatacenter_whereSelectorsAndScalingFindThem() throws {
        let settings = #""instance_counts":"web@dc2=2","instances":{"db":{"datacenter":"dc2"},"web":{"port":90}}"#
        let world = try TestWorld(datacenters: "dc1=1,dc2=1+1", json: #"{"simulation":{\#(settings)}}"#)
        let states = { world.cluster.instanceStates }
        expect(world.wait { states().allSatisfy { $0.health == .passing } })
        expectEqual(
            states().map { "\($0.name) \($0.agent)" },
            ["db-1 c1.dc2", "web-1 s1", "web-2 c1.dc2", "web-3 c1.dc2"]
        )

        let remote = try world.json("GET", "/v1/catalog/service/web?dc=dc2", at: "s1").elements
        expectEqual(remote.map { $0.text("ServicePort") }, ["90", "90"])
        expectEqual(
            world.errorMessage(.scale("web", to: 1)),
            "service: web runs in several datacenters; name one: web@dc1 or web@dc2"
        )

        try world.inject(.crash("web@dc2"))
        try world.inject(.scale("web@dc1", to: 2))
        try world.inject(.scale("db", to: 2))
        expectEqual(states().map(\.process), [.running, .running, .dead, .dead, .starting, .starting])
        expectEqual(states().suffix(2).map(\.datacenter), ["dc1", "dc2"])
    }

    private static let denyingACLs =
        #""acl":{"enabled":true,"default_policy":"deny","tokens":{"initial_management":"root"}}"#

    @Test func instances_registerAndDeregister_whenACLsDeny() throws {
        let json = #"{\#(Self.denyingACLs),"simulation":{"instance_counts":"web=3"}}"#
        let world = try TestWorld(servers: 1, clients: 1, json: json)
        expect(world.wait(.seconds(1)) { world.healthy("web").count == 3 })

        try world.inject(.scale("web", to: 1))
        expect(world.wait(.seconds(1)) { world.healthy("web") == ["web-1"] })
    }

    @Test func health_saysWhyATokenCannotRegister() throws {
        let json = #"{\#(Self.denyingACLs),"simulation":{"instances":{"web":{"token":"anonymous"}}}}"#
        let world = try TestWorld(servers: 1, clients: 1, json: json)
        world.advance(by: .seconds(5))
        let state = world.cluster.instanceStates[0]
        expectEqual(state.health, .notRegistered)
        expect(state.healthReason, contains: "lacks permission 'service:write'")
    }

    @Test func health_followsTheCatalog_notTheProcess() throws {
        let world = try Self.world()
        let states = { world.cluster.instanceStates }
        world.advance(by: .seconds(1))
        try world.inject(.crash("web-1"))
        expectEqual(states().map(\.health), [.passing, .passing, .passing])
        expect(world.wait { states()[0].health == .critical })
        expect(states()[0].healthReason, contains: "connection refused")

        try world.inject(.leave("web-3"))
        try world.inject(.crash("c2"))
        expect(world.wait { states()[1].health == .critical })
        expect(states()[1].healthReason, hasPrefix: "check serfHealth is critical")
        expectEqual(states()[2].health, .notRegistered)
        expectEqual(states()[2].healthReason, "it has deregistered")
    }

    @Test func instance_thatCannotListen_exitsAndDeregisters_alsoInAReplay() throws {
        let recorded = try RecordedWorld(#"simulation { instance_counts = "web=2" }"#, seed: 1)
        let world = recorded.world
        let failure = ListenFailure(instance: Instance.first, error: "address already in use")
        world.change { $0.report(.listenFailed([failure])) }
        world.advance(by: .seconds(30))
        recorded.send("GET", "/v1/status/leader")

        let state = world.cluster.instanceStates[0]
        expectEqual(state.process, .dead)
        expectEqual(state.listenError, "address already in use")
        expectEqual(state.health, .notRegistered)

        let replay = try Replay(Recording(recorded.bytes))
        while try replay.step() {}
        expectNil(replay.difference)
        expectEqual(replay.world.cluster.instanceStates, world.cluster.instanceStates)
    }

    @Test func addresses_sufficeForTheMostInstances_unlessTheyShareOne() {
        let settings = InstanceSettings("web")
        let instances = Instances()
        expectNil(instances.shortage(adding: InstanceSettings.maxInstances, like: settings))
        expectGreaterThan(InstanceAddressRange.size / 256 * 254, InstanceSettings.maxInstances)

        instances.useAddresses(InstanceAddressRange(block: 0x7f00_0001, port: 16_001))
        expectNil(instances.shortage(adding: 3_900, like: settings))
        expectEqual(
            instances.shortage(adding: 3_901, like: settings),
            "all instances share the address 127.0.0.1, where a simulation has ports for 3900 instances, not 3901"
        )
    }

    @Test func instance_saysWhoItIs() throws {
        let world = try Self.world()
        let response = try require(world.call("web-2"))
        expectEqual(response.status, .ok)
        expectEqual(
            response.text,
            #"{"instance":"web-2","service":"web","address":"127.64.0.2:7380"}"# + "\n"
        )
    }

    @Test func instance_respondsAsConfigured() throws {
        let world = try Self.world(
            #""instances":{"web":{"port":90,"status":503,"body":"busy","delay":"2s","tags":["v1"]}}"#
        )
        let before = world.now
        expectNil(world.call("web-1", within: .seconds(1)))

        let response = try require(world.call("web-1"))
        expectEqual(response.status, .serviceUnavailable)
        expectEqual(response.text, "busy")
        expectAtLeast(world.now - before, .seconds(2))
        expectEqual(world.address("web-1"), "127.64.0.1:90")
        expect(world.wait { world.healthy("web").isEmpty })
    }

    @Test func deadInstance_refusesCalls_andLeavesTheListAfterItsNextCheck() throws {
        let world = try Self.world()
        try world.inject(.crash("web-2"), for: .seconds(60))
        expectNil(world.call("web-2"))
        expectEqual(world.healthy("web").count, 3)

        let noticed = try require(world.advance(upTo: .seconds(11)) { world.healthy("web").count == 2 })
        expectGreaterThan(noticed, .zero)

        let back = try require(world.advance(upTo: .seconds(80)) { world.healthy("web").count == 3 })
        expectGreaterThan(back, .seconds(50))
        expectEqual(world.call("web-2")?.status, .ok)
    }

    @Test func instance_reportsToItsTTLCheck_whileItRuns() throws {
        let world = try Self.world(#""instances":{"web":{"count":2,"check":{"ttl":"4s"}}}"#)
        world.advance(by: .seconds(30))
        expectEqual(world.healthy("web"), ["web-1", "web-2"])

        try world.inject(.pause("web-1"), for: .seconds(10))
        let noticed = try require(world.advance(upTo: .seconds(10)) { world.healthy("web") == ["web-2"] })
        expectGreaterThan(noticed, .seconds(1))
        expect(world.wait(.seconds(20)) { world.healthy("web").count == 2 })

        try world.inject(.crash("web-2"))
        expect(world.wait(.seconds(5)) { world.healthy("web") == ["web-1"] })
    }

    @Test func pausedInstance_cannotLeave_andDeadOnesDontStopAPause() throws {
        let world = try Self.world()
        try world.inject(.crash("web-2"))
        try world.inject(.pause("web"))
        expectEqual(world.errorMessage(.leave("web")), "web-1 cannot leave: it is paused")
    }

    @Test func frozenInstance_respondsLater_andFailsItsCheckByTimeout() throws {
        let world = try Self.world()
        let pause = try world.inject(.pause("web-1"))
        expectNil(world.call("web-1", within: .seconds(5)))

        let noticed = try require(world.advance(upTo: .seconds(20)) { world.healthy("web").count == 2 })
        // Consul's checks wait for ten seconds.
        expectAtLeast(noticed, .seconds(5))

        let check = try world.json("GET", "/v1/agent/checks", at: "c1")["service:web-1"]
        expect(check?.text("Output").hasSuffix("(Client.Timeout exceeded while awaiting headers)") ?? false)

        world.undo(pause)
        expectEqual(world.call("web-1")?.status, .ok)
    }

    @Test func cutOffInstance_doesNotResponse_untilTheNetworkIsWhole() throws {
        let world = try Self.world()
        let cut = try world.inject(.partition([["web-1"]]))
        expectNil(world.call("web-1", within: .seconds(3)))
        expectEqual(world.call("web-2")?.status, .ok)
        world.undo(cut)
        expectEqual(world.call("web-1")?.status, .ok)
    }

    @Test func slowInstance_respondsLate() throws {
        let world = try Self.world()
        try world.inject(.slow("web-1", latency: .milliseconds(300)))
        let start = world.now
        expectEqual(world.call("web-1")?.status, .ok)
        expectAtLeast(world.now - start, .milliseconds(600))
    }

    @Test func slowLink_betweenInstances_isRejected() throws {
        let errorMessage = try Self.world().errorMessage(.slow("web", to: "web", latency: .seconds(1)))
        expectEqual(errorMessage, "slow: there is no link from web-1, web-2, web-3 to another agent")
    }

    @Test func grayInstance_failsCalls_butPassesItsCheck() throws {
        let world = try Self.world()
        try world.inject(.gray("web-1", .error("no database")))
        let response = try require(world.call("web-1"))
        expectEqual(response.status, .internalServerError)
        expectEqual(response.text, "no database")

        world.advance(by: .seconds(30))
        expectEqual(world.healthy("web").count, 3)
    }

    @Test func machine_isAnAgentWithItsInstances() throws {
        let world = try Self.world()
        try world.inject(.crash("c1"))
        expectEqual(world.call("web-1")?.status, .ok)
        try world.perform(.heal)
        try world.inject(.crash(.machine("c1")))
        expectEqual(["web-1", "web-2", "web-3"].filter { world.call($0) == nil }, ["web-1", "web-3"])
    }

    @Test func metadata_selectsMachines_orOnlyTheirAgents() throws {
        let world = try Self.world(clients: 3)
        for (agent, rack) in zip(world.cluster.agents, ["r1", "r2", "r1", "r2"]) {
            agent.identity.nodeMeta = ["rack": rack]
        }

        try world.inject(.dns("meta:rack=r2", .empty))
        try world.inject(.partition([["meta:rack=r2"]]))
        try world.inject(.crash("meta:rack=r2"))
        let machines = ["c1", "c3", "web-1", "web-3"]
        expectEqual(world.cluster.state.faults.map(\.agents), [["c1", "c3"], machines, machines])
        expect(world.wait { world.healthy("web") == ["web-2"] })
    }

    @Test func agentsRestart_bringsItsInstancesBack() throws {
        let world = try Self.world()
        try world.inject(.restart("c1"))
        expect(world.wait(.seconds(5)) { world.healthy("web").count < 3 })
        expect(world.wait(.seconds(15)) { world.healthy("web").count == 3 })
    }

    @Test func wireRules_hitInstancesThatTheyName() throws {
        let world = try Self.world()
        let all = try world.add(WireRule(.all, .respond(status: 404)))
        expectEqual(world.call("web-1")?.status, .ok)

        world.undo(all)
        try world.add(WireRule(RequestMatch(agent: "web"), .respond(status: 404)))
        expectEqual(world.call("web-1")?.status, .notFound)
        expectEqual(world.send("GET", "/v1/status/leader", at: "c1")?.status, 200)
    }

    @Test func journal_hasCalls_andFailedConnections() throws {
        let world = try Self.world()
        _ = world.call("web-1")
        try world.inject(.crash("web-2"))
        world.advance(by: .seconds(3))
        world.change { $0.recordMissedCall("127.64.0.2:7380", by: "10.0.0.9:1234") }
        let entries = world.world.journalReader.entries(JournalMatch(RequestMatch(agent: "web")))
        expectEqual(entries.map(\.agent), ["web-1", "web-2"])
        expectEqual(entries.map(\.method), ["GET", "TCP"])
        expectEqual(entries[1].explanation, "nothing is listening at 127.64.0.2:7380")
        expectEqual(entries.map(\.isError), [false, true])
        expectEqual(world.cluster.instanceStates[1].diagnostic, "1 call after it died, over 3s")
    }

    @Test func instance_thatOthersAreCalledInsteadOf_isFlagged_unlessAllCallersHadEndedBefore() throws {
        let world = try Self.world()
        let notes = { world.cluster.instanceStates.map(\.diagnostic) }
        world.advance(by: .seconds(12))
        _ = world.call("web-1")
        try world.inject(.restart("web-2"))
        world.advance(by: .seconds(60))
        expect(notes()[2], hasPrefix: "no calls in its first 1", notes()[2])
        expectEqual(notes()[..<2], ["", ""])
    }

    @Test func failedCalls_areCounted_alsoThoseBeforeARestart() throws {
        let world = try Self.world()
        let state = { world.cluster.instanceStates[0] }
        let crash = try world.inject(.crash("web-1"))
        world.change { $0.recordMissedCall("127.64.0.1:7380", by: "10.0.0.9:1234") }
        expectEqual(state().process, .dead)

        world.undo(crash)
        expectEqual(state().process, .starting)

        world.advance(by: .seconds(5))
        expectEqual(state().process, .running)

        try world.inject(.gray("web-1", .error("no database")))
        _ = world.call("web-1")
        expectEqual([state().calls, state().failed], [1, 2])
    }

    @Test(arguments: [
        ("lag", Fault.lag("web", by: .time(.seconds(1)))),
        ("disk", .fillDisk("web-1")),
        ("clock", .skewClock("web")),
    ])
    func fault_withoutMeaningForInstances_isRejected(_ name: String, _ fault: Fault) throws {
        let errorMessage = try require(Self.world().errorMessage(fault), "\(name)")
        expect(
            errorMessage.contains("this fault does not apply to service instances")
                || errorMessage.contains("requires"),
            errorMessage
        )
    }

    @Test(arguments: [
        (#""instance_counts":"web=0""#, "count must be from 1 to 50000, not 0"),
        (#""instance_counts":"web=30000,db=30000""#, "the total must be at most 50000, not 60000"),
        (#""instance_counts":"web=1:0""#, "port must be from 1 to 65535, not 0"),
        (#""instance_counts":"web=1:http""#, "not web=1:http"),
        (#""instance_counts":"=1""#, "expected a name such as web or web@dc2"),
        (#""instance_counts":"web@dc2=1""#, #"unknown datacenter "dc2"; the datacenters are dc1"#),
        (#""instance_counts":"web=1,web@dc1=1""#, "duplicate count for web@dc1"),
        (#""instances":{"web":{},"web@dc1":{}}"#, "web is defined twice"),
        (#""instances":{"web":{"address":"127.0.0.1","count":40000}}"#, "not enough ports above 7380"),
        (#""instance_counts":"web""#, "such as web=5:9090,db=2, not web"),
        (#""instance_counts":"web=2,web=3""#, "duplicate count for web"),
        (#""instance_counts":"all=2""#, "the name is a reserved selector"),
        (#""instance_counts":"c2=2""#, "the name is already used by an agent"),
        (#""instance_counts":"web=2,web-1=2""#, "the name is already used by an instance"),
        (#""instances":{"web":{"port":70000}}"#, "port must be from 1 to 65535, not 70000"),
        (#""instances":{"web":{"address":"here"}}"#, #"address must be an IP address, not "here""#),
        (#""instances":{"web":{"forward":"9000"}}"#, "forward must be host:port"),
        (#""instances":{"web":{"status":20}}"#, "status must be from 200 to 599"),
        (#""instances":{"web":{"prot":1}}"#, "invalid config key simulation.instances[web].prot"),
    ])
    func setting_isRejected(_ settings: String, _ message: String) {
        do {
            _ = try Self.world(settings)
            expect(false, "\(settings) is accepted")
        } catch {
            expect("\(error)".contains(message), "\(error)")
        }
    }
}

extension TestWorld {
    func address(_ name: String) -> String? {
        cluster.instances.named(name)?.location
    }

    /// Calls an instance. Returns nil if there is no response in time, or if the connection broke.
    func call(_ name: String, within limit: Duration = .seconds(10)) -> Response? {
        guard let instance = cluster.instances.named(name) else { return nil }
        let id = send(Self.request("GET", "/"), to: instance.number)
        return takeResponse(to: id, within: limit)?.0
    }

    /// The IDs of a service's healthy instances, in order.
    func healthy(_ service: String) -> [String] {
        var watch = WatchSet(isRecording: false)
        let all = cluster.serverAgents[0].server?.store.checkServiceNodes(service, watch: &watch).value ?? []
        return all.filter(\.isPassing).map(\.service.id).sorted()
    }
}
