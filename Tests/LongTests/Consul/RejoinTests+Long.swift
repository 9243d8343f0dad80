// SPDX-License-Identifier: MIT

import Testing

@testable import FakeConsulTests

extension RejoinTests {
    @Test func allAgentsAgree_withManySeeds() throws {
        for seed in Effort.seeds(100) {
            try checkAgreement(seed: seed)
        }
    }
}
