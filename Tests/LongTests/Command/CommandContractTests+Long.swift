// SPDX-License-Identifier: MIT

import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension CommandContractTests {
    @Test(arguments: cases(of: ContractCase.otherReleases))
    func commandsPrintWhatConsulsDo_inOtherReleases(_ contract: ContractCase) async throws {
        try await commandsPrintWhatConsulsDo(contract)
    }
}
