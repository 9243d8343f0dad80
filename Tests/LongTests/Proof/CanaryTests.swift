// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

/// Tests the checkers themselves: each is run on a cluster with an injected bug that it must detect.
struct CanaryTests {
    struct Case: Sendable, CustomTestStringConvertible {
        let injectedBug: InjectedBug
        let watch: @Sendable () -> InvariantChecker
        let name: String
        var testDescription: String { "\(injectedBug) is noticed by: \(name)" }

        init<Law: Invariant & SendableMetatype>(
            _ injectedBug: InjectedBug,
            _ law: @escaping @Sendable () -> Law
        ) {
            self.injectedBug = injectedBug
            watch = { InvariantChecker([law()]) }
            name = Law.name
        }
    }

    static let cases = [
        Case(.forgedVotes) { ElectionSafety() },
        Case(.doubleVotes) { ElectionSafety() },
        Case(.endlessLeases) { FormerLeadersStepDown() },
        Case(.forgetfulDisks) { CommittedEntriesStay() },
        Case(.skippedApplies) { ServerStatesAgree() },
        Case(.doubleApplies) { AppliesInOrder() },
        Case(.sharedLocks) { LockHeldByOne() },
    ]

    @Test(arguments: cases)
    func plantedBug_isNoticed(_ canary: Case) {
        for seed in 0..<40 as Range<UInt64> {
            // Newer servers use pre-vote, which hides some of the bugs.
            let run = ChaosRun(servers: 3, seed: seed, release: .v1_16, invariants: canary.watch())
            canary.injectedBug.install(in: run.lab)
            _ = run.run()
            guard let violation = run.lab.invariants.violation else { continue }
            expectEqual(violation.name, canary.name)
            return
        }

        Issue.record("forty runs went by and \(canary.name) noticed nothing of \(canary.injectedBug)")
    }

    @Test func everySabotage_hasItsChecker() {
        expectEqual(Set(Self.cases.map(\.injectedBug)), Set(InjectedBug.allCases))
    }

    @Test func staleConsistentReads_areNoticed() {
        let isNoticed = (0..<20 as Range<UInt64>).contains { seed in
            let run = ChaosRun(
                servers: 3,
                seed: seed,
                invariants: InvariantChecker([ConsistentReadsAreFresh()]),
                staleReads: [.consistent]
            )

            _ = run.run()
            return run.lab.invariants.violation?.name == ConsistentReadsAreFresh.name
        }
        expect(isNoticed)
    }

    @Test func defaultReadsThatGoBack_areNoticed() {
        let isNoticed = (0..<40 as Range<UInt64>).contains { seed in
            let run = ChaosRun(
                servers: 3,
                seed: seed,
                invariants: InvariantChecker([DefaultReadsNeverGoBack()]),
                staleReads: [.plain]
            )

            _ = run.run()
            return run.lab.invariants.violation?.name == DefaultReadsNeverGoBack.name
        }
        expect(isNoticed)
    }

    @Test func staleReads_areNotLinearizable() {
        let isNoticed = (0..<20 as Range<UInt64>).contains { seed in
            let run = ChaosRun(
                servers: 3,
                seed: seed,
                invariants: InvariantChecker([]),
                staleReads: [.plain, .consistent]
            )

            return run.run()?.contains("not linearizable") == true
        }
        expect(isNoticed)
    }
}
