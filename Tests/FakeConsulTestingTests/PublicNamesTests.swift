// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Scenarios
import Testing
import XCTest

/// This file doesn't compile if a public name is ambiguous next to the modules that tests import.
struct PublicNamesTests {
    @Test func topLevelNames_referToOurTypes() {
        let types: [Any.Type] = [
            Action.self,
            (any AgentSelecting).self,
            AgentSelector.self,
            ClientKind.self,
            Clients.self,
            (any ConsulAPI).self,
            ConsulRelease.self,
            ConsulResponse.self,
            ClientRule.self,
            Expect.self,
            FailureMode.self,
            FakeConsul.self,
            FakeConsulError.self,
            FakeConsulTrait.self,
            Fault.self,
            FaultHandle.self,
            Given.self,
            Heartbeats.self,
            InstanceState.self,
            JournalEntry.self,
            JournalExpectation.self,
            Load.self,
            PathPattern.self,
            QueryCondition.self,
            RandomFault.self,
            Rate.self,
            Ratio.self,
            RequestMatch.self,
            Scenario.self,
            ScenarioBuilder.self,
            (any ScenarioPart).self,
            ScenarioRun.self,
            SimulationReport.self,
            Step.self,
            VirtualInstant.self,
            Verdict.self,
            WireAction.self,
            WireDelay.self,
            WireHeader.self,
            WireInvalidTokenResponse.self,
            WireRateLimit.self,
            WireRule.self,
        ]

        let modules = Set(types.map { String(reflecting: $0).prefix { $0 != "." } })
        expectEqual(modules, ["FakeConsul", "FakeConsulPrimitives", "FakeConsulTesting", "Scenarios"])
    }

    /// The actor hides the module, so this needs an alias for each type.
    @Test func topLevelNames_canBeQualified() {
        expect(FakeConsul.ConsulResponse.self == ConsulResponse.self)
        expectEqual(FakeConsul.Fault.crash(FakeConsul.AgentSelector.leader), .crash(.leader))
    }

    /// Swift Testing prints the arguments of a parameterized test.
    @Test func testArguments_haveShortDescriptions() {
        let rule = WireRule(.get("/v1/kv/*"), .respond(status: 500))
        expectEqual("\(FailureMode.noLeader)", "no-leader")
        for value in [rule, Fault.wire(rule), Fault.fail(.noLeader), RequestMatch.get("/v1/kv/*")] as [Any] {
            expectLessThan("\(value)".count, 80, "\(value)")
        }
    }
}
