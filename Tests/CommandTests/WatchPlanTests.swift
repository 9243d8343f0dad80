// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

@testable import fake_consul

struct WatchPlanTests {
    static func key() throws -> WatchSubject {
        try WatchSubject("key", ["key": "counter", "stale": ""], tags: [])
    }

    static func service() throws -> WatchSubject {
        try WatchSubject("service", ["service": "web", "stale": ""], tags: [])
    }

    @Test func withoutHandler_theStateIsPrintedOnce() throws {
        let testbed = try EmbeddedTestbed(simulation: ["servers": .number(1)], configuration: "", seed: 1)
        testbed.request("PUT", "/v1/kv/counter", "1")
        let watch = SimulatedPlanRunner(WatchPlan(subject: try Self.key(), hasHandler: false), on: testbed)
        watch.handle(.started)
        testbed.advance(by: .seconds(1))
        expectEqual(watch.status, 0)
        expectEqual(watch.requests, 1)
        expectEqual(watch.output.count, 1)
        expect(watch.output[0], hasPrefix: "{\n    \"Key\": \"counter\",\n")
    }

    @Test func watch_exits_whenItsHandlerFails() throws {
        let testbed = try EmbeddedTestbed(simulation: ["servers": .number(1)], configuration: "", seed: 1)
        let watch = SimulatedPlanRunner(WatchPlan(subject: try Self.service(), hasHandler: true), on: testbed)
        watch.onStart = { input, _ in
            expectEqual(input, "[]\n")
            return .init(failure: "exit status 3")
        }

        watch.handle(.started)
        testbed.advance(by: .seconds(2))
        expectEqual(watch.status, 1)
        expectEqual(watch.errors, ["exit status 3"])
    }

    @Test func serviceOfAnAgent_isFollowedByItsHash() throws {
        let testbed = try EmbeddedTestbed(simulation: ["servers": .number(1)], configuration: "", seed: 1)
        let subject = try WatchSubject("agent_service", ["service_id": "web-1"], tags: [])
        let watch = SimulatedPlanRunner(WatchPlan(subject: subject, hasHandler: true), on: testbed)
        var ports: [String] = []
        watch.onStart = { input, variables in
            expectEqual(variables, ["CONSUL_INDEX=0"])
            ports.append(JSONValue.reading(Array((input ?? "").utf8))?.text("Port") ?? "")
            return .init()
        }

        watch.handle(.started)
        testbed.advance(by: .seconds(2))
        expect(ports.isEmpty)
        expect(!watch.errors.isEmpty)

        for port in ["81", "81", "82"] {
            let body = #"{"ID":"web-1","Name":"web","Port":\#(port)}"#
            expectEqual(testbed.request("PUT", "/v1/agent/service/register", body)?.status, 200)
            testbed.advance(by: .seconds(200))
        }

        expectEqual(ports, ["81", "82"])
        expectLessThan(watch.requests, 30)
    }

    @Test(arguments: [
        "index-goes-back", "index-zero", "early-response", "token-dies", "rate-limit", "connection-refused",
        "html-page",
        "cut-json",
    ])
    func watch_continues_afterAConsulFailure_withFewRequests(_ failure: String) throws {
        let testbed = try EmbeddedTestbed(simulation: ["servers": .number(3)], configuration: "", seed: 1)
        var values: [String] = []
        let watch = SimulatedPlanRunner(WatchPlan(subject: try Self.key(), hasHandler: true), on: testbed)
        watch.onStart = { input, _ in
            let state = JSONValue.reading(Array((input ?? "").utf8))
            values.append(String(decoding: state?.bytes("Value") ?? [], as: UTF8.self))
            return .init(lifetime: .seconds(1))
        }

        testbed.request("PUT", "/v1/kv/counter", "1")
        expectEqual(
            testbed.request("POST", "/sim/v1/faults", #"{"kind":"fail","name":"\#(failure)"}"#, to: nil)?.status,
            200
        )

        watch.handle(.started)
        testbed.advance(by: .seconds(60))
        expectAtMost(watch.requests, 3 * 60)

        testbed.request("DELETE", "/sim/v1/faults", to: nil)
        testbed.advance(by: .seconds(40))
        expectEqual(testbed.request("PUT", "/v1/kv/counter", "2")?.status, 200)
        expect(testbed.advance(within: .seconds(70)) { values.last == "2" })
    }
}
