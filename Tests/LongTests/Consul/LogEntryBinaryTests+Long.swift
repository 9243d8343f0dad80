// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension LogEntryBinaryTests {
    @Test func mutatedRecords_throwAndNeverTrap() throws {
        var mutator = Mutator(seed: 11, alphabet: Array(0...255))
        let records = Self.kinds.map { DurableRecord.entry(Self.entry(2, $0)).binaryEncoding }
        for round in 0..<Effort.rounds(4_000) {
            var builder = try DurableStateBuilder()
            try? builder.add(DurableRecord.entry(Self.entry(1)).binaryEncoding)
            try? builder.add(mutator.mutate(records[round % records.count]))
            _ = try? builder.finish()
        }
    }
}
