// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct BodyCacheTests {
    final class Counter {
        var writes = 0
    }

    let counter = Counter()
    private let agent: Agent

    init() throws {
        let plan = try AgentPlan.development("")
        agent = Agent(
            number: 0,
            identity: plan.identity,
            configuration: plan.configuration,
            server: nil,
            random: SeededRandom(seed: 1),
            startingAt: Instant(nanoseconds: 0)
        )
    }

    func reply(_ version: UInt64?, size: Int = 1) -> Reply {
        var reply = Reply.json { [counter] json in
            counter.writes += 1
            json.string(String(repeating: "x", count: size))
        }
        reply.version = version
        return reply
    }

    func caller(_ path: String = "/v1/x", pretty: Bool = false) -> Caller {
        Caller(
            id: RequestID(slot: 0, serial: 1),
            agent: agent,
            format: ResponseFormat(pretty: pretty),
            path: path,
            query: "",
            client: nil,
            startedAt: Instant(nanoseconds: 0),
            metric: MetricsKey(.apiHTTP)
        )
    }

    private func text(_ reply: Reply) -> String? {
        guard case .bytes(let bytes, "application/json") = reply.body else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }

    @Test func sameVersion_isWrittenOnce() {
        var cache = BodyCache()
        let last = LastBody()
        let texts = [1, 1, 2].map { text(cache.rendered(reply($0), for: caller(), after: last)) }
        expectEqual(texts, ["\"x\"", "\"x\"", "\"x\""])
        expectEqual(counter.writes, 2)
    }

    @Test func otherRequest_orOtherFormat_isRenderedAgain() {
        var cache = BodyCache()
        let last = LastBody()
        for caller in [caller(), caller("/v1/y"), caller(pretty: true)] {
            _ = cache.rendered(reply(1), for: caller, after: last)
        }
        expectEqual(counter.writes, 3)
    }

    @Test func olderVersions_areDropped() {
        var cache = BodyCache()
        let last = LastBody()
        for version: UInt64 in [1, 2, 1] {
            _ = cache.rendered(reply(version), for: caller("/\(version)"), after: last)
        }
        expectEqual(counter.writes, 3)
    }

    @Test func replyWithoutVersion_isLeftAlone() {
        var cache = BodyCache()
        let last = LastBody()
        expectNil(text(cache.rendered(reply(nil), for: caller(), after: last)))
        expectEqual(counter.writes, 0)
    }

    @Test func restoredSnapshot_isSeenImmediately() throws {
        let saved = try TestWorld()
        let other = try TestWorld()
        _ = saved.send("PUT", "/v1/kv/all/x", body: Array("old".utf8))
        _ = other.send("PUT", "/v1/kv/all/x", body: Array("new".utf8))
        let snapshot = saved.send("GET", "/v1/snapshot").body
        let before = other.text("GET", "/v1/kv/all?recurse").text
        expectEqual(other.send("PUT", "/v1/snapshot", body: snapshot).status, .ok)
        expectNotEqual(other.text("GET", "/v1/kv/all?recurse").text, before)
    }

    @Test func change_isSeenImmediately() throws {
        let world = try TestWorld()
        for number in 1...3 {
            let id = "web-\(number)"
            _ = world.send(
                "PUT",
                "/v1/agent/service/register",
                body: Array(#"{"Name":"web","ID":"\#(id)"}"#.utf8)
            )
            expect(world.text("GET", "/v1/agent/services").text.contains(id))
            expect(world.text("GET", "/v1/catalog/service/web").text.contains(id))

            _ = world.send("PUT", "/v1/kv/all/\(number)", body: [1])
            expect(world.text("GET", "/v1/kv/all?recurse").text, contains: "all/\(number)")
        }
    }
}
