// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Scenarios
import Testing
import XCTest

/// A user can't qualify a name with `FakeConsul.`, because the actor hides the module. This file doesn't compile if a
/// public name is ambiguous next to the modules that tests import.
struct PublicNamesTests {
    @Test func topLevelNames_referToOurTypes() {
        let types: [Any.Type] = [
            Action.self,
            AgentSelector.self,
            AgentState.self,
            ClientKind.self,
            Clients.self,
            ClockState.self,
            ClusterState.self,
            (any ConsulAPI).self,
            ConsulFeature.self,
            ConsulRelease.self,
            ConsulResponse.self,
            Exam.self,
            ExamReport.self,
            ClientRule.self,
            RuleFinding.self,
            Expect.self,
            FailureMode.self,
            FakeConsul.self,
            FakeConsulError.self,
            FakeConsulTrait.self,
            Fault.self,
            FaultHandle.self,
            FaultID.self,
            FaultState.self,
            Given.self,
            Heartbeats.self,
            InstanceState.self,
            JournalEntry.self,
            JournalExpectation.self,
            JournalGroup.self,
            JournalMatch.self,
            JournalVerdict.self,
            JournalWakeReason.self,
            KVHistory.self,
            LinearizabilityChecker.self,
            LinkState.self,
            Load.self,
            MachineCondition.self,
            MemberState.self,
            PathPattern.self,
            QueryCondition.self,
            RaftRole.self,
            RaftState.self,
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
            TraceState.self,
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
}
