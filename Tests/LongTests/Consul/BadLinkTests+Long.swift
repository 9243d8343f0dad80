// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension BadLinkTests {
    /// Writes once a second at the client agent, during a fault of one minute, with several seeds.
    private static func writes(during fault: Fault) throws -> [TimedResponse] {
        var responses: [TimedResponse] = []
        for seed in 1...12 as ClosedRange<UInt64> {
            let world = try cluster(seed: seed)
            try world.inject(fault, for: .seconds(60))
            for _ in 0..<55 {
                let start = world.now
                world.send("PUT", "/v1/kv/a", "new", at: world["c1"].number) { [machines = world.cluster.machines] in
                    responses.append(TimedResponse($0, after: machines.now - start))
                }
                world.advance(by: .seconds(1))
            }
            world.advance(by: .seconds(65))
        }

        expectEqual(responses.count, 12 * 55)
        return responses.sorted { $0.after < $1.after }
    }

    /// Real: 0 to 38% succeeded within 5 s, the median was 6 to 23 s, and at least a third failed with EOF.
    @Test func mostWrites_areLateOrFail_whenAClientLosesHalfOfItsPackets() throws {
        let writes = try Self.writes(during: .lose("c1", Ratio(1, in: 2)))
        expect(100 * writes.count { $0.status == 200 && $0.seconds < 5 } / writes.count, isIn: 1...38)
        expect(writes[writes.count / 2].seconds, isIn: 6...23)
        expectAtLeast(writes.count { $0.text.hasSuffix("EOF") }, writes.count / 3)
    }

    /// Real: the median was 1.3 to 1.8 s, and 15 to 20% took over 5 s, with more traffic on the connection.
    @Test func writes_takeSeconds_whenTheLeaderLosesPackets() throws {
        let writes = try Self.writes(during: .lose(.leader, Ratio(3, in: 10)))
        expect(writes[writes.count / 2].seconds, isIn: 0.8...3)
        expect(100 * writes.count { $0.seconds > 5 } / writes.count, isIn: 10...40)
    }
}
