// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension GzipTests {
    @Test func mutatedFiles_neverTrap() {
        let files = [Self.compressedJSON, Self.compressedZeros, Gzip.store(Self.noise(100))]
        var mutator = Mutator(seed: 1, alphabet: Array(0...255))
        for round in 0..<Effort.rounds(400) {
            let file = files[round % files.count]
            // Most mutations keep the header intact, so that the compressed data is reached.
            let broken =
                round % 8 == 0
                ? mutator.mutate(file)
                : Array(file.prefix(10)) + mutator.mutate(Array(file.dropFirst(10)))

            _ = errorMessage(broken, limit: 2_000)
        }
    }
}
