// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension ReplacedServerTests {
    private static let recoverable = [
        Case(selector: .follower),
        Case(selector: .leader),
        Case(selector: .followers),
        Case(selector: [.leader, .follower]),
        Case(servers: 5, selector: .minority),
        Case(servers: 5, selector: .majority),
        Case(servers: 5, selector: .followers),
        Case(selector: .follower, moves: true),
        Case(selector: .leader, moves: true),
        Case(servers: 5, selector: .minority, moves: true),
        Case(selector: .follower, wipes: false, moves: true),
        Case(selector: .leader, wipes: false, moves: true),
        Case(selector: .followers, wipes: false, moves: true),
        Case(selector: .servers, wipes: false, moves: true),
        Case(servers: 1, selector: .servers, wipes: false, moves: true),
    ]

    private static let downtimes: [Duration?] = [nil, .seconds(3), .seconds(30), .seconds(90)]

    @Test(arguments: recoverable)
    func cluster_recovers_andKeepsItsData(_ test: Case) throws {
        for seed in UInt64(1)...20 {
            let world = try makeWorld(servers: test.servers, seed: seed)
            let down = Self.downtimes[Int(seed % 4)]
            try world.inject(.restart(test.selector, wipingData: test.wipes, atNewAddress: test.moves, down: down))
            world.advance(by: down ?? .zero)
            expectRecovery(of: world, seed: seed)
        }
    }

    @Test(arguments: [false, true])
    func allServers_formANewCluster_whenNoneHasData(moves: Bool) throws {
        for seed in UInt64(1)...20 {
            let world = try makeWorld(seed: seed)
            let down = Self.downtimes[Int(seed % 4)]
            try world.inject(.restart(.servers, wipingData: true, atNewAddress: moves, down: down))
            world.advance(by: down ?? .zero)
            expectRecovery(of: world, keepsData: false, seed: seed)
        }
    }
}
