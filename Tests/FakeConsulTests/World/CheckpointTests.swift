// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A shared world resumes from a checkpoint without its clients noticing.
struct CheckpointTests {
    private static let root = "8d1c2ed6-8a70-4d34-9c2c-1b6c2c1a7f01"
    private let recorded = RecordedWorld(WorldPlan(agents: [], seed: 3, isMultiProcess: true))
    private var world: TestWorld { recorded.world }

    /// Starts three servers and two client agents, as if each had a process.
    private func start(_ settings: String = #""datacenter":"dc1""#) throws {
        let servers = ["s1", "s2", "s3"].map {
            (name: $0, settings: #""server":true,"bootstrap_expect":3,"# + settings)
        }
        let defined = #""services":[{"name":"kept"},{"name":"removed"},{"name":"replaced","port":1}],"#
        let agents =
            servers + [
                (name: "c1", settings: defined + settings),
                (name: "c2", settings: settings),
            ]

        for plan in try WorldPlan.deployed(agents).agents {
            var process = PeerHello()
            process.name = plan.name
            process.datacenter = "dc1"
            process.federation = "dc1"
            let agent = TestWorld(WorldPlan(agents: [plan], seed: 1)).cluster.agents[0]
            try world.change {
                try $0.apply(.processJoined(process: process, [AgentRecord(withoutDataOf: agent)]))
            }
        }

        world.advance(by: .seconds(90))
    }

    @discardableResult
    private func checkpoint() throws -> Checkpoint {
        expect(world.wait(.seconds(5)) { world.cluster.membership.snapshot != nil }, "news keeps spreading")
        return try require(world.change { try $0.takeCheckpoint() })
    }

    @Test func health_staysAsItWasSet() throws {
        try start()
        try world.json("PUT", "/v1/agent/service/register", #"{"Name":"web","Check":{"TTL":"10s"}}"#, at: "c1")
        try world.control("PUT", "/health/web", #"{"status":"passing"}"#)

        try pass(seconds: 30, step: 15)
        expectEqual(world["c1"].local.state.check("service:web")?.status, .passing)
    }

    /// Lets time pass, with a checkpoint every few seconds.
    private func pass(seconds: Int, step: Int = 3) throws {
        for _ in 0..<seconds / step {
            try checkpoint()
            world.advance(by: .seconds(step))
        }
    }

    @discardableResult
    private func request(_ method: String, _ target: String, _ body: String = "") -> String {
        world.takeResponse(
            to: world.submit(method, target, body, at: "c1"),
            within: .seconds(5)
        )?.response.text ?? "nothing"
    }

    private func session(_ body: String) -> String {
        JSONValue.reading(Array(request("PUT", "/v1/session/create", body).utf8))?.text("ID") ?? ""
    }

    private func fill() {
        world.setTarget(address: "127.0.0.9", status: 200)
        let checks = #"[{"TTL":"1h"},{"HTTP":"http://127.0.0.9/","Interval":"5s"},{"AliasService":"kept"}]"#
        request(
            "PUT",
            "/v1/agent/service/register",
            #"{"Name":"web","Checks":\#(checks),"Connect":{"SidecarService":{}}}"#
        )

        request("PUT", "/v1/config", #"{"Kind":"service-defaults","Name":"web","Protocol":"http"}"#)
        request("PUT", "/v1/agent/check/warn/service:web:1?note=busy")
        request("PUT", "/v1/agent/service/maintenance/kept?enable=true")
        request("PUT", "/v1/agent/service/deregister/removed")
        request("PUT", "/v1/agent/service/register", #"{"Name":"replaced","Port":2}"#)
        request("PUT", "/v1/kv/lock?acquire=" + session("{}"))
        request("PUT", "/v1/event/fire/deploy", "now")
        world.advance(by: .seconds(600))
    }

    @Test func responses_stayTheSame() throws {
        try start()
        fill()
        let targets = [
            "agent/services", "agent/checks", "event/list", "health/state/any", "session/list",
            "catalog/node/c1", "catalog/nodes", "kv/?recurse", "status/leader", "connect/ca/roots",
        ]

        let before = targets.map { request("GET", "/v1/" + $0) }
        let members = { try world.json("GET", "/v1/agent/members", at: "c1").elements.map(\.orderedJSON).sorted() }
        let membersBefore = try members()
        let term = world.leader?.server?.raft.term
        let logged = world["c1"].log.count
        let stable = {
            world.leader?.server.map { world.cluster.autopilotState(of: $0).servers.map(\.stableSince) }
        }
        let since = stable()
        try checkpoint()
        expectEqual(world["c1"].log.count, logged)

        try pass(seconds: 30)
        for (target, response) in zip(targets, before) {
            expectEqual(request("GET", "/v1/" + target), response, target)
        }

        expectEqual(world.leader?.server?.raft.term, term)
        expectEqual(stable(), since)
        try expectEqual(members(), membersBefore)
    }

    @Test func gossip_keepsItsMemory() throws {
        try start()
        fill()
        try world.change { try $0.apply(.processExited(process: "c2")) }
        world.advance(by: .seconds(20))
        request("PUT", "/v1/agent/force-leave/c2?prune")
        world.advance(by: .seconds(2))
        try checkpoint()

        let member = try require(world.cluster.membership.snapshot?.lan["dc1"]?[world["c1"].number])
        expectEqual(member.intents[world["c2"].number]?.status, .leaving)
        expectEqual(member.peers[world["c2"].number]?.state, .dead)
        expectEqual(member.events.last?.time, world["c2"].savedEventTime.onDisk)
    }

    @Test func blockingQueries_keepWaiting_andKeepTheirDeadlines() throws {
        try start()
        fill()
        let index = try require(world.leader?.server?.store.appliedIndex)
        let health = world.submit("GET", "/v1/health/service/web?index=\(index)&wait=32s", at: "c2")
        let key = world.submit("GET", "/v1/kv/lock?index=\(index)", at: "c2")
        let begin = world.now
        world.advance(by: .seconds(1))
        try pass(seconds: 30)
        expect(world.isWaiting(health))
        expect(world.isWaiting(key))

        request("PUT", "/v1/kv/lock", "new")
        expectEqual(world.takeResponse(to: key, within: .seconds(1))?.response.status, .ok)

        try pass(seconds: 6)
        try expectAtMost(require(world.responses[health]).at - begin, .milliseconds(34_100))
    }

    @Test func timers_keepTheirDeadlines() throws {
        try start()
        let check = #"{"TTL":"12s","Status":"passing","DeregisterCriticalServiceAfter":"1m"}"#
        request("PUT", "/v1/agent/service/register", #"{"Name":"web","Check":\#(check)}"#)
        let first = session(#"{"TTL":"10s","LockDelay":"15s"}"#)
        let second = session("{}")
        request("PUT", "/v1/kv/lock?acquire=" + first)
        request("PUT", "/v1/kv/gone", "x")
        request("DELETE", "/v1/kv/gone")
        let status = { world["c1"].local.state.check("service:web")?.status }
        try pass(seconds: 9)
        expectEqual(status(), .passing)

        try pass(seconds: 9)
        expectEqual(status(), .critical)
        expect(request("GET", "/v1/session/list").contains(first))

        try pass(seconds: 15)
        expect(!request("GET", "/v1/session/list").contains(first))
        expectEqual(request("PUT", "/v1/kv/lock?acquire=" + second), "false")

        try pass(seconds: 3)
        expectEqual(request("PUT", "/v1/kv/lock?acquire=" + second), "true")

        try pass(seconds: 80, step: 10)
        expectEqual(status(), nil)
        expectEqual(world.leader?.server?.store.kv.tombstones.isEmpty, false)

        try pass(seconds: 840, step: 120)
        expectEqual(world.leader?.server?.store.kv.tombstones.isEmpty, true)
    }

    @Test func deadAgent_isNoticed_andComesBack() throws {
        try start()
        let record = AgentRecord(world["c2"])
        world.change { $0.processExited("c2") }
        let status = { world.cluster.membership.status(of: world["c2"], seenBy: world["s1"]) }
        try pass(seconds: 2, step: 1)
        expectEqual(status(), .alive)

        try pass(seconds: 15)
        expectEqual(status(), .failed)

        var process = PeerHello()
        process.name = "c2"
        process.datacenter = "dc1"
        process.federation = "dc1"
        try world.change { try $0.apply(.processJoined(process: process, [record])) }
        expect(world.cluster.joins.hasUpcomingJoin)
        try expectNil(world.change { try $0.takeCheckpoint() })
        expect(world.wait(.seconds(5)) { status() == .alive })
    }

    @Test func checkpoint_waits_whileTheWorldIsNotQuiescent() throws {
        try start()
        let isTaken = { try world.change { try $0.takeCheckpoint() } != nil }
        let fault = try world.inject(.pause("c2"))
        expect(try !isTaken())

        world.undo(fault)
        let leader = try require(world.leader)
        world.change { $0.processExited(leader.name) }
        expect(try !isTaken())

        world.advance(by: .seconds(60))
        expect(try isTaken())
    }

    @Test func checkpoint_doesNotWait_forTheJoinOfAProcessThatHasEnded() throws {
        try start()
        world.change { $0.cluster.joins.join(world["c2"], at: "127.0.0.99", wan: false) { _ in } }
        try expectNil(world.change { try $0.takeCheckpoint() })
        world.change { $0.processExited("c2") }
        try checkpoint()
    }

    @Test func newProcess_goesTheSameWay_andItsRecordingHasNoSecrets() throws {
        try start(#""acl":{"enabled":true,"default_policy":"deny","tokens":{"initial_management":"\#(Self.root)"}}"#)
        for name in ["default", "agent"] {
            request("PUT", "/v1/agent/token/\(name)?token=\(Self.root)", #"{"Token":"\#(Self.root)"}"#)
        }

        fill()
        _ = world.submit("GET", "/v1/kv/lock?index=1000&wait=20s&token=\(Self.root)", at: "c2")
        world.advance(by: .seconds(1))
        let saved = try Checkpoint(binaryEncoding: checkpoint().binaryEncoding)
        let other = RecordedWorld(WorldPlan(agents: [], seed: 9, isMultiProcess: true))
        other.world.advance(by: saved.time - other.world.now)
        other.world.setTarget(address: "127.0.0.9", status: 200)
        try other.world.change { try $0.apply(.checkpoint(saved)) }

        for one in [world, other.world] {
            expect(one.put("a", "1", at: "c1"))
            one.change { $0.processExited(one.leader?.name ?? "") }
            one.advance(by: .seconds(60))
        }

        expectEqual(other.world.cluster.trace.hash, world.cluster.trace.hash)
        for bytes in [recorded.bytes, other.bytes] {
            expect(!String(decoding: bytes, as: UTF8.self).contains(Self.root))
            let replay = try Replay(Recording(bytes))
            while try replay.step() {}
            expectEqual(replay.difference, nil)
        }
    }

    @Test func providedTokens_areKept_withTheirDeletions() throws {
        try start(#""acl":{"enabled":true,"default_policy":"deny","tokens":{"initial_management":"\#(Self.root)"}}"#)
        let secrets = (0..<2).map { _ in world.cluster.provideToken(for: "", isShared: false) }
        world.advance(by: .seconds(1))
        let accessor = try require(world.cluster.providedTokens[secrets[0]]?.token).accessorID
        expectEqual(request("DELETE", "/v1/acl/token/\(accessor)?token=\(Self.root)"), "true")

        try world.world.resume(from: Checkpoint(binaryEncoding: checkpoint().binaryEncoding))
        let tokens = secrets.compactMap { world.cluster.providedTokens[$0] }
        expectEqual(tokens.map { $0.token?.secretID }, [nil, secrets[1]])
    }

    @Test func damagedCheckpoint_isRejected() throws {
        try start()
        var saved = try checkpoint()
        saved.agents.removeLast()
        expectNil(try? world.world.resume(from: saved))
        expectEqual(world.cluster.agents.count, 5)
    }

    @Test func watches_continue_withoutRepeatingACall() throws {
        try start(#""watches":[{"type":"key","key":"a","args":["true"]}]"#)
        let log = HandlerLog(world)
        try pass(seconds: 6)
        request("PUT", "/v1/kv/a", "1")
        world.advance(by: .seconds(1))
        try pass(seconds: 6)
        expectEqual(["s1", "s2", "s3", "c1", "c2"].map { log.inputs(at: $0).count }, [2, 2, 2, 2, 2])
    }

    @Test func leader_keepsMeasuringItsFollowers() throws {
        try start()
        try checkpoint()
        world.advance(by: .seconds(30))

        let name = "consul.raft.leader.lastContact_count"
        expectGreaterThan(try world.cluster.metricValue(named: name, labels: [:], of: require(world.leader)), 100)
    }
}
