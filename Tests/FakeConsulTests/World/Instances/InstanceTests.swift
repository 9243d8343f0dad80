// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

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
        expectEqual(world.address("web-2"), "127.64.0.2:8080")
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

    @Test func instance_saysWhoItIs() throws {
        let world = try Self.world()
        let response = try require(world.call("web-2"))
        expectEqual(response.status, .ok)
        expectEqual(
            response.text,
            #"{"instance":"web-2","service":"web","address":"127.64.0.2:8080"}"# + "\n"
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
        world.change { _ = $0.healAll() }
        try world.inject(.crash(.machine("c1")))
        expectEqual(["web-1", "web-2", "web-3"].filter { world.call($0) == nil }, ["web-1", "web-3"])
    }

    @Test func agentsRestart_bringsItsInstancesBack() throws {
        let world = try Self.world()
        try world.inject(.restart("c1"))
        expect(world.wait(.seconds(5)) { world.healthy("web").count < 3 })
        expect(world.wait(.seconds(15)) { world.healthy("web").count == 3 })
    }

    @Test func wireRules_hitInstancesThatTheyName() throws {
        let world = try Self.world()
        let all = try world.add(WireRule("", .all, .respond(status: 404)))
        expectEqual(world.call("web-1")?.status, .ok)

        world.remove(rule: all)
        try world.add(WireRule("", RequestMatch(agent: "web"), .respond(status: 404)))
        expectEqual(world.call("web-1")?.status, .notFound)
        expectEqual(world.send("GET", "/v1/status/leader", at: "c1")?.status, 200)
    }

    @Test func journal_hasCalls_andFailedConnections() throws {
        let world = try Self.world()
        _ = world.call("web-1")
        try world.inject(.crash("web-2"))
        world.advance(by: .seconds(3))
        world.change { $0.recordMissedCall("127.64.0.2:8080", by: "10.0.0.9:1234") }
        let entries = world.world.journalReader.entries(JournalMatch(RequestMatch(agent: "web")))
        expectEqual(entries.map(\.agent), ["web-1", "web-2"])
        expectEqual(entries.map(\.method), ["GET", "TCP"])
        expectEqual(entries[1].explanation, "nothing is listening at 127.64.0.2:8080")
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
        world.change { $0.recordMissedCall("127.64.0.1:8080", by: "10.0.0.9:1234") }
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
        (#""instance_counts":"web=0""#, "count must be from 1 to 4000, not 0"),
        (#""instance_counts":"web""#, "such as web=5,db=2, not web"),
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
