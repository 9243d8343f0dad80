// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension UnstructuredTaskTests {
    @Test func seed_givesOneTrace_inAHundredRunsOnSeveralThreads() async throws {
        let hashes = Locked<[String]>([])
        try await withThrowingDiscardingTaskGroup { group in
            for _ in 1...4 {
                group.addTask {
                    for _ in 1...25 {
                        let report = try await simulate(seed: 1, Self.race)
                        hashes { $0.append(report.traceHash) }
                    }
                }
            }
        }
        expectEqual(hashes { Set($0) }.count, 1)
    }
}
