// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Tests a service's health when its agent's process or machine crashes and then restarts. The times are
/// those of a real Consul 1.22.
struct ReturningAgentTests {
    /// A service at `c1` with an HTTP check, as another client agent sees it.
    struct Lab {
        let world: TestWorld

        init(seed: UInt64) throws {
            world = try .deployed(servers: 3, clients: 3, seed: seed)
            world.setTarget(address: "127.0.0.4:80", status: 200)
            register("old")
            world.advance(by: .seconds(2))
        }

        func register(_ tag: String) {
            let check = #"{"HTTP":"http://127.0.0.4:80/","Interval":"10s","Status":"passing"}"#
            let body = #"{"ID":"web","Name":"web","Tags":["\#(tag)"],"Check":\#(check)}"#
            expectEqual(world.send("PUT", "/v1/agent/service/register", body, at: "c1")?.status, 200)
        }

        func restart(after pause: Duration, wipingData: Bool = false, atNewAddress: Bool = false) throws {
            try world.inject(.crash("c1"))
            world.advance(by: pause)
            try world.inject(.restart("c1", wipingData: wipingData, atNewAddress: atNewAddress))
            if wipingData {
                register("new")
            }
        }

        /// The tag of the healthy instance; empty if there is none.
        var healthy: String {
            let response = world.send("GET", "/v1/health/service/web?passing", at: "c2")?.text ?? ""
            return ["old", "new"].first { response.contains("\"\($0)\"") } ?? ""
        }

        /// Returns how long it takes until the healthy instance is the wanted one, to a tenth of a second.
        func wait(for wanted: String, within limit: Duration = .seconds(100)) -> Duration? {
            let start = world.now
            while healthy != wanted {
                if world.now - start > limit {
                    return nil
                }
                world.advance(by: .milliseconds(100))
            }

            return world.now - start
        }
    }

    /// An HTTP check is critical until its first run. 14 of 19 real agents reported that within 0.1 s.
    @Test func checks_areCritical_soonAfterARestart() throws {
        // If that report is late, the first run can come before it.
        let times = try (1...10).map { (seed: UInt64) -> Duration? in
            let lab = try Lab(seed: seed)
            try lab.restart(after: .seconds(1))
            return lab.wait(for: "", within: .seconds(4))
        }
        expectAtLeast(times.count { $0.map { $0 <= .milliseconds(500) } ?? false }, 5, "\(times)")
    }

    @Test(arguments: [false, true])
    func instanceAtANewAddress_staysUnhealthy_whenItIsEarly(wipesData: Bool) throws {
        let lab = try Lab(seed: 1)
        try lab.restart(after: .milliseconds(900), wipingData: wipesData, atNewAddress: true)

        // The dead one is listed for up to 32 s.
        lab.world.advance(by: .seconds(32))
        for _ in 0..<12 {
            expectEqual(lab.healthy, "")
            lab.world.advance(by: .seconds(10))
        }
    }
}
