// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

struct ReplicatedEventTests {
    /// Applies events to two worlds, one of which gets them in their binary form.
    private func apply(
        _ events: [ReplicatedEvent],
        from start: Instant = TestWorld.startTime
    ) throws -> [World] {
        let worlds = (0..<2).map { _ in World(WorldPlan(agents: [], seed: 1), now: start) }
        for (second, event) in events.enumerated() {
            let time = start + .seconds(second)
            try worlds[0].apply(event, at: time)
            try worlds[1].apply(ReplicatedEvent(binaryEncoding: event.binaryEncoding), at: time)
            for world in worlds {
                world.performEffects { _ in }
            }
        }

        return worlds
    }

    private func hello(_ name: String) -> PeerHello {
        var hello = PeerHello()
        hello.name = name
        return hello
    }

    @Test func joinedAgent_keepsItsData() throws {
        let world = TestWorld(WorldPlan(agents: [try .development("")], seed: 1))
        let write = world.submit(TestWorld.request("PUT", "/v1/kv/a", "1"))
        expectEqual(world.responses[write]?.response?.status, .ok)

        let record = AgentRecord(world.cluster.agents[0])
        let joined = ReplicatedEvent.input(.processJoined(process: hello("one"), [record]))
        let worlds = try apply([joined] + .init(repeating: .time, count: 9))
        for world in worlds {
            expect(world.cluster.serverAgents[0].server?.store.kv.pairs["a"] != nil)
        }

        expectEqual(worlds[0].cluster.trace.hash, worlds[1].cluster.trace.hash)
    }

    @Test(arguments: [false, true])
    func rejoinedAgent_keepsTheChangesFromAnotherWorld(hasExited: Bool) throws {
        let world = TestWorld(WorldPlan(agents: [try .development(#"server = false, data_dir = "/d""#)], seed: 1))
        let agent = world.cluster.agents[0]
        let join = { ReplicatedEvent.input(.processJoined(process: hello("one"), [AgentRecord(agent)])) }
        _ = world.submit(TestWorld.request("PUT", "/v1/agent/service/register", #"{"Name":"old"}"#))
        let first = join()

        _ = world.submit(TestWorld.request("PUT", "/v1/agent/service/deregister/old"))
        _ = world.submit(TestWorld.request("PUT", "/v1/agent/service/register", #"{"Name":"new"}"#))
        try world.cluster.setToken(.agent, to: "secret", of: agent)
        world.advance(by: .seconds(60))

        let shared = try apply([first, hasExited ? .input(.processExited(process: "one")) : .time, join()])[1]
        expectEqual(shared.cluster.agents[0].local.state.allServices.map(\.id), ["new"])
        expectEqual(shared.cluster.agents[0].tokens.agent, "secret")
    }

    @Test(arguments: [false, true])
    func rejoinedServer_keepsItsWrites_whenItsLogIsShorter(hasNewID: Bool) throws {
        var plan = try AgentPlan.development("")
        let old = TestWorld(WorldPlan(agents: [plan], seed: 1))
        for number in 0..<30 {
            old.write("/v1/kv/\(number)")
        }

        if hasNewID {
            plan.identity.nodeID = "22222222-2222-2222-2222-222222222222"
        }
        let new = TestWorld(WorldPlan(agents: [plan], seed: 1))
        for _ in 0..<(hasNewID ? 0 : 2) {
            new.world.stepDownLeaders(of: new.cluster.agents[...])
            new.advance(by: .seconds(15))
        }
        new.write("/v1/kv/new")

        let joins = [old, new].map {
            ReplicatedEvent.input(.processJoined(process: hello("one"), [AgentRecord($0.cluster.agents[0])]))
        }
        let shared = try apply(joins + [.time, .time], from: TestWorld.startTime - .seconds(1))[1]
        expect(shared.cluster.agents[0].server?.store.kv.pairs["new"] != nil)
    }

    @Test(arguments: [("PUT", "clock", #"{"mode":"paused"}"#), ("POST", "clock/advance", #"{"by":"20s"}"#)])
    func clockRequest_reachesEveryProcess(method: String, path: String, body: String) throws {
        let worlds = try (0..<2).map { _ in try TestWorld().world }
        var proposed: [ReplicatedEvent] = []
        for world in worlds {
            world.replicate = { proposed.append(.input($0)) }
        }

        worlds[0].receivedControl(TestWorld.request(method, "/sim/v1/" + path, body), id: RequestID(slot: 0, serial: 1))
        let event = try ReplicatedEvent(binaryEncoding: require(proposed.first).tagged(7).binaryEncoding)
        for world in worlds {
            try world.apply(event, at: world.now)
            let senders = world.takeEffects().compactMap { effect -> UInt64? in
                guard case .control(let id, _, _) = effect else { return nil }
                return id.joinID
            }
            expectEqual(senders, [7])
        }

        expectEqual(proposed.count, 1)
    }

    @Test func burstOfRequests_doesNotSpeedUpTheTime() throws {
        let world = try TestWorld(servers: 3, clients: 1).world
        let time = world.cluster.now
        for serial: UInt64 in 1...50 {
            let request = TestWorld.request("PUT", "/v1/kv/a", "1")
            try world.apply(
                .input(.request(request, RequestID(slot: 0, serial: serial), agent: 3)),
                at: time
            )
        }

        expectAtMost(world.cluster.now, time + .milliseconds(1))
        try world.apply(.time, at: time + .milliseconds(2))
        expect(world.cluster.requests.open.isEmpty)
    }

    @Test func process_thatComesBack_hasTheSameAgent() throws {
        let world = TestWorld(WorldPlan(agents: [try .development("")], seed: 1))
        let joined = ReplicatedEvent.input(
            .processJoined(
                process: hello("one"),
                [AgentRecord(world.cluster.agents[0])]
            )
        )

        let worlds = try apply([joined, .input(.processExited(process: "one")), .time, joined, .time])
        expectEqual(worlds[0].cluster.agents.count, 1)
        expectGreaterThan(worlds[0].cluster.agents[0].incarnation, 0)
        expectEqual(worlds[0].cluster.trace.hash, worlds[1].cluster.trace.hash)
    }

    @Test func agent_isFrozen_whileItsProcessHangs() throws {
        let world = TestWorld(WorldPlan(agents: [try .development("")], seed: 1))
        let joined = ReplicatedEvent.input(
            .processJoined(
                process: hello("one"),
                [AgentRecord(world.cluster.agents[0])]
            )
        )

        let hung = ReplicatedEvent.input(.processHung(process: "one", hasRecovered: false))
        let frozen = try apply([joined, hung, .time])[1].cluster
        expectEqual(frozen.links[frozen.agents[0].machine], .frozen)

        let thawed = try apply([joined, hung, .input(.processHung(process: "one", hasRecovered: true))])[1].cluster
        expectEqual(thawed.links[thawed.agents[0].machine], .running)
    }

    @Test func preVote_staysOne_onTheWayToAnotherProcess() throws {
        let request = VoteRequest(term: 2, lastIndex: 3, lastTerm: 1, isTransfer: false, isPreVote: true)
        let reply = VoteReply(term: 2, isGranted: true, isPreVote: true)
        for message in [RaftMessage<ReplicatedEntry>.requestVote(request), .voteReply(reply)] {
            expectEqual("\(try RaftMessage<ReplicatedEntry>(binaryEncoding: message.binaryEncoding))", "\(message)")
        }
    }

    /// Otherwise a second server would get its vote only ten seconds after it joined.
    @Test func autopilot_countsFromTheStartOfTheProcess_whenItsAgentJoins() throws {
        let agent = TestWorld(WorldPlan(agents: [try .development("")], seed: 1)).cluster.agents[0]
        var process = hello("one")
        process.joinStartedAt = TestWorld.startTime - .seconds(4)
        let world = try apply([.input(.processJoined(process: process, [AgentRecord(agent)]))])[0]
        let decision = world.cluster.agents[0].server?.autopilot.nextTick(
            of: AutopilotTracker.reconcileInterval,
            after: TestWorld.startTime
        )
        expectEqual(decision, TestWorld.startTime + .seconds(6))
    }

    /// Any of the processes can record the whole cluster.
    @Test func recordingOfSeveralProcesses_replaysToTheSameState() throws {
        let root = "8d1c2ed6-8a70-4d34-9c2c-1b6c2c1a7f01"
        let text = #"acl { enabled = true, default_policy = "deny", tokens { initial_management = "\#(root)" } }"#
        let server = TestWorld(WorldPlan(agents: [try .development(text)], seed: 1)).cluster.agents[0]
        let client = try AgentPlan.development(#"node_name = "c", server = false, data_dir = "/d""#)
        let clientAgent = TestWorld(WorldPlan(agents: [client], seed: 2)).cluster.agents[0]
        let recorded = RecordedWorld(WorldPlan(agents: [], seed: 3))
        let world = recorded.world.world
        var request = TestWorld.request("PUT", "/v1/kv/a", "1")
        request.headers = HTTPHeaders([(.consulToken, root)])
        let new = ConfigurationRecord(try .development(#"node_name = "c", node_meta { rack = "7" }"#))
        let facts: [Input] = [
            .processJoined(process: hello("one"), [AgentRecord(server)]),
            .processJoined(process: hello("two"), [AgentRecord(clientAgent)]),
            .request(request, RequestID(slot: 0, serial: 1), agent: 1),
            .reload(agent: 1, new, nil),
            .processExited(process: "two"),
            .processLeaving(process: "two"),
            .processJoined(process: hello("two"), [AgentRecord(clientAgent)]),
        ]

        for (second, input) in facts.enumerated() {
            try world.apply(.input(input), at: TestWorld.startTime + .seconds(5 * second))
            world.performEffects { _ in }
        }

        try world.apply(.time, at: TestWorld.startTime + .seconds(60))
        expect(world.cluster.agents[0].server?.store.kv.pairs["a"] != nil)
        expect(!String(decoding: recorded.bytes, as: UTF8.self).contains(root))

        let recording = try Recording(recorded.bytes)
        try expectEqual(recording.plans().map(\.name), ["node1", "c"])

        let replay = try Replay(recording)
        while try replay.step() {}
        expectNil(replay.difference)
        expectEqual(replay.plan.agents.count, 2)
        expect(replay.world.cluster.agents[0].server?.store.kv.pairs["a"] != nil)
    }

    /// A process that was away during a reset must not bring the old data back.
    @Test func joinedAgent_losesItsData_whenAResetHappenedMeanwhile() throws {
        let world = TestWorld(WorldPlan(agents: [try .development("")], seed: 1))
        for number in 0..<30 {
            _ = world.submit(TestWorld.request("PUT", "/v1/kv/\(number)", "1"))
        }

        let agent = world.cluster.agents[0]
        let fresh = ReplicatedEvent.input(.processJoined(process: hello("one"), [AgentRecord(withoutDataOf: agent)]))
        let old = ReplicatedEvent.input(.processJoined(process: hello("one"), [AgentRecord(agent)]))
        let time = [ReplicatedEvent](repeating: .time, count: 9)
        let worlds = try apply([fresh] + time + [old] + time, from: world.cluster.now + .seconds(1))
        expectEqual(worlds[0].cluster.agents[0].server?.store.kv.pairs.isEmpty, true)
    }

    /// With another ID than its data directory has, a server would be a stranger after its next restart.
    @Test(arguments: [false, true])
    func agentThatJoinsAgainWithoutData_hasTheIDOfItsProcess(isNew: Bool) throws {
        let plan = WorldPlan(agents: [try .development("")], seed: 1)
        let agents = [TestWorld(plan), TestWorld(plan)].map { $0.cluster.agents[0] }
        if isNew {
            agents[1].identity.nodeID = "22222222-2222-2222-2222-222222222222"
        }

        let worlds = try apply(
            agents.map {
                .input(.processJoined(process: hello("one"), [AgentRecord(withoutDataOf: $0)]))
            }
        )
        expectEqual(worlds[0].cluster.agents.map(\.identity.nodeID), [agents[1].identity.nodeID])
    }

    @Test func input_aboutAnUnknownAgent_isIgnored() throws {
        let id = RequestID(slot: 0, serial: 1)
        let facts = [
            Input.request(TestWorld.request("GET", "/v1/kv/a"), id, agent: 7),
            .dns([0], id, agent: -1, isTCP: false, client: ""),
            .hangUp(id),
            .effectCompleted(5, nil),
        ]

        let worlds = try apply(facts.map(ReplicatedEvent.input))
        expect(worlds[0].cluster.agents.isEmpty)
    }

    @Test func outranks_isAsymmetric() {
        var large = hello("a")
        var old = hello("b")
        var new = hello("c")
        large.memberCount = 2
        large.worldStartedAt = Instant(nanoseconds: 9)
        old.worldStartedAt = Instant(nanoseconds: 1)
        new.worldStartedAt = Instant(nanoseconds: 2)
        expect(large.outranks(old))
        expect(!old.outranks(large))
        expect(old.outranks(new))
        expect(!new.outranks(old))
    }
}
