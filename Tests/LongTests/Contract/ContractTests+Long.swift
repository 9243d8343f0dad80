// SPDX-License-Identifier: MIT

import Testing

@testable import FakeConsulHarness
@testable import FakeConsulTests

extension ContractTests {
    @Test(arguments: cases(of: ContractCase.otherReleases))
    func responses_matchConsul_inOtherReleases(_ contract: ContractCase) throws {
        try responses_matchConsul(contract)
    }
}
