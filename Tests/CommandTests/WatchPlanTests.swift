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

    @Test func watch_backsOffLikeConsul_andRepeatsItsCall() throws {
        let testbed = try EmbeddedTestbed(simulation: ["servers": .number(1)], configuration: "", seed: 1)
        let watch = SimulatedPlanRunner(WatchPlan(subject: try Self.service(), hasHandler: true), on: testbed)
        var inputs: [String?] = []
        watch.onStart = { input, _ in
            inputs.append(input)
            return .init()
        }

        watch.handle(.started)
        testbed.advance(by: .seconds(10))
        testbed.inject(Injection(.crash("s1"), lifetime: .seconds(500)))
        testbed.advance(by: .seconds(700))

        let delays = watch.errors.compactMap { $0.cut(at: "retry=")?.1 }
        expectEqual(delays, ["5s", "20s", "45s", "1m20s", "2m5s", "3m0s", "3m0s"])
        expectEqual(inputs, ["[]\n", "[]\n"])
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
        expect(testbed.advance(within: .seconds(330)) { values.last == "2" })
    }
}
