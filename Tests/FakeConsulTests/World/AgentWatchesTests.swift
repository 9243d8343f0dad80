// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Responds to the calls of all watches of a world, and keeps them.
final class HandlerLog {
    private(set) var calls: [(agent: String, at: Instant, input: String)] = []

    init(_ world: TestWorld) {
        world.onEffect = { [weak self, weak world] effect in
            guard case .callHandler(let id, let call) = effect, let world else { return }
            self?.calls.append((world.cluster.name(of: call.agent), world.now, call.input))
            world.world.report(.handlerEnded(id, HandlerResult()))
        }
        world.world.watches.pendingCalls.forEach(world.onEffect)
        world.advance(by: .seconds(10))
    }

    func inputs(at agent: String) -> [String] {
        calls.filter { $0.agent == agent }.map(\.input)
    }
}

struct AgentWatchesTests {
    private static let critical = #"type = "checks"  state = "critical""#
    private static let key = #"type = "key"  key = "color""#
    private static let cluster = "simulation { servers = 3  clients = 2 }\n"

    private static func watch(_ subject: String, url: String = "http://pager/") -> String {
        #"watches = [{ \#(subject)  handler_type = "http"  http_handler_config { path = "\#(url)" } }]"# + "\n"
    }

    @Test func calls_areTheSame_forAnyStepOfTheClock() throws {
        let runs = try [120, 5].map { step in
            let world = try TestWorld(servers: 3, clients: 2, json: Self.watch(Self.critical))
            let log = HandlerLog(world)
            try world.inject(.crash("c2"), for: .seconds(30))
            for _ in 0..<120 / step {
                _ = world.send(TestWorld.request("POST", "/sim/v1/clock/advance", #"{"by":"\#(step)s"}"#), to: nil)
            }

            expectEqual(log.inputs(at: "c1").map { $0.contains("c2") }, [false, true, false])
            return log.calls.map { "\($0)" }
        }
        expectEqual(runs[0], runs[1])
    }

    @Test(arguments: [Fault.crash("c1"), .pause("c1")])
    func watch_followsItsAgentsProcess(fault: Fault) throws {
        let world = try TestWorld(servers: 3, clients: 2, json: Self.watch(Self.key))
        let log = HandlerLog(world)
        try world.inject(fault, for: .seconds(10))
        expect(world.put("color", "blue", at: "s1"))
        world.advance(by: .seconds(9))
        expectEqual(["c1", "c2"].map { log.inputs(at: $0).count }, [1, 2])

        world.advance(by: .seconds(3_600))
        expectEqual(log.inputs(at: "c1"), log.inputs(at: "c2"))
        expectEqual(world.cluster.journal.total, 1)
        expectEqual(world.cluster.requests.blockedClientCount, 0)
    }

    /// Real agents called at once after 60 of 88 restarts.
    @Test(arguments: [false, true])
    func firstCall_usuallyComesAtOnce_afterARestartWithData(wipes: Bool) throws {
        let world = try TestWorld(servers: 1, clients: 1, json: Self.watch(Self.key))
        let log = HandlerLog(world)
        var atOnce = 0
        for _ in 0..<24 {
            let before = log.inputs(at: "c1").count
            try world.inject(.restart("c1", wipingData: wipes))
            world.advance(by: .seconds(1))
            atOnce += log.inputs(at: "c1").count - before
            world.advance(by: .seconds(5))
            expectEqual(log.inputs(at: "c1").count, before + 1)
        }
        expect(atOnce, isIn: wipes ? 0..<1 : 13..<23)
    }

    @Test func watches_areRefused_beyondTheConnectionLimit() throws {
        let watches = String(repeating: #"{ \#(Self.key)  args = ["true"] },"#, count: 3)
        let world = try TestWorld(servers: 1, json: "limits { http_max_conns_per_client = 2 }\nwatches = [\(watches)]")
        expectEqual(HandlerLog(world).calls.count, 2)
    }

    @Test func watch_backsOff_andRepeatsItsCall_afterAnOutage() throws {
        let world = try TestWorld(servers: 3, clients: 1, json: Self.watch(Self.key))
        let log = HandlerLog(world)
        let recorder = world.world.recordTimeline(listsInProcessClients: true)
        try world.inject(.crash("servers"), for: .seconds(120))
        world.advance(by: .seconds(400))

        let rows = recorder.timeline.rows.filter { $0.source == "c1" }.map { String($0.text.prefix { $0 != "," }) }
        let retries = ["5s", "20s", "45s", "1m20s"].map { "the key watch retries in " + $0 }
        expectEqual(rows, retries + ["the key watch calls pager"])
        expectEqual(log.inputs(at: "c1"), ["null\n", "null\n"])
    }

    @Test(arguments: [("root", 1), ("unknown", 0)])
    func watch_sendsItsToken(token: String, count: Int) throws {
        let acl = #"acl { enabled = true  default_policy = "deny"  tokens { initial_management = "root" } }"#
        let world = try TestWorld(servers: 3, json: Self.watch(Self.key + " token = \"\(token)\"") + acl)
        expectEqual(HandlerLog(world).inputs(at: "s2").count, count)
    }

    @Test func eventWatch_reportsOnlyNewEvents() throws {
        let world = try TestWorld(servers: 1, json: Self.watch(#"type = "event""#))
        let log = HandlerLog(world)
        for name in ["a", "b", "c"] {
            expectEqual(world.text("PUT", "/v1/event/fire/" + name).status, 200)
            world.advance(by: .seconds(400))
        }

        let names = log.calls.map { JSONValue.reading(Array($0.input.utf8))?.elements.map { $0.text("Name") } }
        expectEqual(names, [[], ["a"], ["b"], ["c"]])
    }

    @Test func serviceOfAnAgent_isFollowedByItsHash() throws {
        let world = try TestWorld(servers: 1, json: Self.watch(#"type = "agent_service"  service_id = "web""#))
        let log = HandlerLog(world)
        for port in [81, 81, 82] {
            _ = world.text("PUT", "/v1/agent/service/register", #"{"Name":"web","Port":\#(port)}"#)
            world.advance(by: .seconds(200))
        }
        expectEqual(log.calls.map { JSONValue.reading(Array($0.input.utf8))?.text("Port") }, ["81", "82"])
    }

    @Test(arguments: [1, 3])
    func reload_sometimesReportsTheOldServiceFirst(servers: Int) throws {
        let settings = { (port: Int) in
            Self.watch(#"type = "service"  service = "web""#) + #"service { name = "web"  port = \#(port) }"#
        }
        let world = try TestWorld(servers: servers, json: settings(100))
        let log = HandlerLog(world)

        let agent = world.cluster.agents[0].name
        var outcomes: Set<[Bool]> = []
        for port in 101...112 {
            let count = log.inputs(at: agent).count
            try world.change { $0.reload(0, with: try .development(settings(port))) }
            world.advance(by: .seconds(5))
            outcomes.insert(log.inputs(at: agent).dropFirst(count).map { $0.contains("\"Port\":\(port)") })
        }
        expectEqual(outcomes, [[true], [false, true]])
    }

    @Test(arguments: [1, 3])
    func webhook_getsTheFirstCalls(servers: Int) throws {
        let settings = Self.watch(Self.critical, url: "http://Pager:81/page?a=b")
        let testbed = try EmbeddedTestbed(
            simulation: .object([("servers", .string("\(servers)"))]),
            configuration: settings,
            seed: 1
        )
        var requests: [String] = []
        testbed.addWebhook(at: "pager") {
            requests.append(
                "\($0.method.name) \($0.target) \($0.headers[.contentType] ?? "") \(GoText.string($0.body))"
            )
            return Response()
        }

        testbed.advance(by: .seconds(1))
        expectEqual(requests, Array(repeating: "POST /page?a=b application/json []\n", count: servers))
        expectEqual(testbed.watchGaps, [])
    }

    @Test(arguments: [
        (#"watches = [{ type = "nodes"  args = ["page", "secret"] }]"#, "did not run (page on "),
        (watch(key, url: "https://example.com/secret"), "did not run (example.com on "),
        (watch(key, url: "http://example.com/"), "ever listened at example.com:80"),
        (watch(#"type = "keys""#), "Unsupported watch type"),
    ])
    func handler_leavesAGap_whenItCannotRun(settings: String, gap: String) throws {
        let testbed = try EmbeddedTestbed(simulation: .object([]), configuration: settings, seed: 1)
        testbed.advance(by: .seconds(1))
        expect(testbed.watchGaps.joined(), contains: gap)
    }

    @Test func recording_replaysTheCalls() throws {
        let recorded = try RecordedWorld(Self.cluster + Self.watch(Self.critical), seed: 1)
        recorded.world.world.webhooks["pager"] = { _ in Response() }
        try recorded.world.inject(.crash("c2"), for: .seconds(30))
        recorded.world.advance(by: .seconds(60))
        recorded.world.world.recorder?.end()

        expect(try RecordingTests().replay(recorded.bytes).verdict.isPass)
    }

    @Test func handler_reachesAProcess_inSimulate() async throws {
        let settings = Self.watch(Self.key, url: "http://localhost:7000/page")
        try await simulate(.init(configuration: settings)) { sim in
            var paths: [String] = []
            sim.process("pager", on: sim.servers[0]) { process in
                process.serveHealthChecks(port: 7000) { path in
                    paths.append(path)
                    return 200
                }
            }

            try await sim.clock.sleep(for: .seconds(1))
            paths = []
            try await sim.consul.send("PUT", "/v1/kv/color", body: [1])
            try await sim.clock.sleep(for: .seconds(1))
            expectEqual(paths, ["/page"])
        }
    }

    @Test(.live) func advance_waitsForRealHandlers() async throws {
        let folder = TemporaryDirectory()
        var options = FakeConsul.Options(servers: 1, clients: 1)
        options.configuration = #"watches = [{ \#(Self.critical)  handler = "cat >> \#(folder.path)/calls" }]"#
        try await withFakeConsul(options) { consul in
            await consul.run { $0.loop.timeouts.watchHandler = .unlimited }
            try await consul.advance(by: .seconds(10))
            try await consul.inject(.crash("c1"), for: .seconds(30))
            try await consul.advance(by: .seconds(120))
        }

        let calls = GoText.string(try Files.read(folder.path + "/calls") ?? []).split(separator: "\n")
        expectEqual(calls.prefix(3).map { $0.contains("serfHealth") }, [false, false, true])
        expectEqual(calls.last, "[]")
    }
}
