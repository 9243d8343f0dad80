// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Checks that are replaced or removed while their probe is running.
struct StoppedCheckTests {
    private let world: TestWorld
    private let success = ProbeResult(status: .passing, output: "up")

    init() throws {
        world = try TestWorld()
        world.holdsProbes = true
    }

    private func put(_ path: String, _ body: String = "") -> RequestID {
        world.submit(TestWorld.request("PUT", "/v1/agent/" + path, body))
    }

    private func register(_ kind: String) -> RequestID {
        put("service/register", #"{"Name":"web","Check":{"CheckID":"c","\#(kind)":"h:1","Interval":"1s"}}"#)
    }

    private func startProbe(_ kind: String) {
        _ = register(kind)
        world.advance(by: .seconds(1))
    }

    private func status() throws -> String? {
        try world.json("/v1/agent/checks")["c"]?.text("Status")
    }

    @Test(arguments: [("HTTP", true), ("H2PING", true), ("TCP", false), ("GRPC", false)])
    func probe_finishes_whenItsServiceRegistersAgain(kind: String, waits: Bool) throws {
        startProbe(kind)
        let requests = [register(kind), put("service/register", #"{"Name":"other"}"#)]
        world.advance(by: .seconds(2))
        expectEqual(requests.map(world.isWaiting), [waits, waits])
        expectEqual(world.heldProbes.count, waits ? 1 : 2)

        world.finishProbe(success)
        try expectEqual(status(), "passing")
        expectEqual(requests.map(world.isWaiting), [false, false])

        world.advance(by: .seconds(5))
        expectEqual(world.heldProbes.count, 1)
    }

    @Test(arguments: [("HTTP", "critical"), ("TCP", "passing")], ["check/register", "service/deregister/web"])
    func result_isLost_onlyIfTheChangeHasWaitedForIt(check: (kind: String, status: String), path: String) throws {
        startProbe(check.kind)
        let definition = #"{"Name":"c","\#(check.kind)":"h:1","Interval":"1s"}"#
        let request = put(path, definition)
        _ = put("check/register", definition)
        expectEqual(world.isWaiting(request), check.kind == "HTTP")

        world.finishProbe(success)
        expect(!world.isWaiting(request))
        try expectEqual(status(), check.status)
    }

    @Test func registration_stopsWaiting_afterTheProbesTimeout() {
        startProbe("HTTP")
        let request = register("HTTP")
        world.advance(by: .seconds(8))
        expect(world.isWaiting(request))

        world.advance(by: .seconds(4))
        expect(!world.isWaiting(request))
    }
}
