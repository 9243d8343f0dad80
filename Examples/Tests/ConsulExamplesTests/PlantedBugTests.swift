// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul
import FakeConsulTesting
import Synchronization
import Testing

/// Runs the same two tests against each planted bug, and with more seeds against the correct code.
struct PlantedBugTests {
    private let electionCluster = FakeConsul.Options(servers: 3, clients: 2)

    @Test func leaderElection_fails_whenItKeepsALostLock() async throws {
        try await expectFailure(with: .keepsLostLock, reason: #""at most one leader" was violated"#) {
            try await run(onlyOneWorkerLeads, on: electionCluster, seeds: 1...200)
        }
    }

    @Test(arguments: [
        (PlantedBug.retriesOnlyOn500, "threw ConsulError: status("),
        (.trustsEmptyList, #""the pool is never empty" was violated"#),
        (.missesIndexGoingBack, #""the pool has all three instances" was still false"#),
        // The race loses an update, so the pool stays outdated.
        // The race can lose any of the updates.
        (.notifiesWhileStoring, "was still false"),
    ])
    func serviceDiscovery_fails(with bug: PlantedBug, reason: String) async throws {
        try await expectFailure(with: bug, reason: reason) {
            try await run(poolFollowsTheService, on: discoveryCluster, seeds: 1...200)
        }
    }

    @Test(.releaseOnly) func leaderElection_passes1000Seeds_withoutBugs() async throws {
        try await run(onlyOneWorkerLeads, on: electionCluster, seeds: 1...1000)
    }

    @Test(.releaseOnly) func serviceDiscovery_passes1000Seeds_withoutBugs() async throws {
        try await run(poolFollowsTheService, on: discoveryCluster, seeds: 1...1000)
    }

    /// Runs another test's function with each seed, as its trait does, until it fails.
    private func run(
        _ test: @Sendable () async throws -> Void,
        on cluster: FakeConsul.Options,
        seeds: ClosedRange<Int>
    ) async throws {
        let trait: FakeConsulTrait = .fakeConsul(cluster, seeds: seeds)
        try await trait.provideScope(for: #require(Test.current), testCase: Test.Case.current, performing: test)
    }

    /// Expects a failure that repeats, and that has been shrunk to at most three faults.
    private func expectFailure(with bug: PlantedBug, reason: String, _ test: () async throws -> Void) async throws {
        let errors = Mutex<[FakeConsulError]>([])
        try await withKnownIssue("the planted bug \(bug)") {
            try await PlantedBug.$current.withValue(bug, operation: test)
        } matching: { issue in
            guard let error = issue.error as? FakeConsulError else { return false }
            errors.withLock { $0.append(error) }
            return true
        }

        let error = try #require(errors.withLock { $0.first })
        let report = try #require(error.report, "\(error)")

        printTraceHash(of: "\(bug)", report)
        #expect(error.reason.contains(reason))
        #expect(error.reason.contains("Reproduce it with"))
        #expect(report.faults.count <= 3)
    }
}

extension Trait where Self == ConditionTrait {
    fileprivate static var releaseOnly: Self {
        #if DEBUG
        .disabled("takes minutes in a debug build; run swift test -c release")
        #else
        .enabled(if: true)
        #endif
    }
}
