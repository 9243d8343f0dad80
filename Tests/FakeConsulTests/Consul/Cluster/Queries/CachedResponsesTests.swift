// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Every cached response must equal a fresh one, and no watcher may miss a change.
struct CachedResponsesTests {
    @Test func watcher_getsAnEmptyList_whenTheOnlyInstanceGetsAnotherName() throws {
        let world = try TestWorld()
        world.write("/v1/agent/service/register", #"{"ID":"x","Name":"old"}"#)
        let old = "/v1/health/service/old?passing"
        let index = try require(world.index(old + "&index=1"))
        let watcher = world.submit("GET", "\(old)&index=\(index)")
        world.write("/v1/agent/service/register", #"{"ID":"x","Name":"new"}"#)
        expectEqual(world.takeResponse(to: watcher)?.text, "[]")
        expectEqual(world.text("GET", old).text, "[]")
    }
}
