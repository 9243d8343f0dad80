// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct FederationExchangeTests {
    private let leader: TestLeader
    private var primary: TestPrimaryMesh { leader.meshOfPrimary }

    init() throws {
        leader = try TestLeader(
            """
            datacenter = "dc2"
            primary_datacenter = "dc1"
            """
        )
    }

    @Test func ownGateways_areWrittenInThePrimary_andAgainAfterAFailure() {
        primary.federationStates = .success([])
        primary.error = .noPathToDatacenter
        let routine = FederationExchange(of: leader)
        leader.begin(routine)
        expect(primary.written.isEmpty)

        primary.error = nil
        leader.advance(by: .seconds(60))
        expectEqual(primary.written.map(\.datacenter), ["dc2"])
    }

    @Test func otherDatacenters_areCopiedFromThePrimary() {
        var state = FederationState()
        state.datacenter = "dc3"
        state.primaryModifyIndex = 4
        primary.federationStates = .success([state])
        leader.begin(FederationExchange(of: leader))
        expect(leader.store.federationStates["dc3"] != nil)

        primary.federationStates = .success([])
        leader.primaryApplies(.federation([]))
        expectNil(leader.store.federationStates["dc3"])
    }
}
