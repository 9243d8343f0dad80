// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension SnapshotArchiveTests {
    /// Like Consul, the reader stops at the empty blocks that end an archive.
    @Test func archiveBomb_isRejected_withoutBeingExpanded() {
        let zeros = GzipTests.compressedZeros
        expect(
            errorMessage(Array(repeatElement(zeros, count: 20_000).joined())),
            hasSuffix: "file missing for \"meta.json\""
        )

        var tar = TarWriter()
        tar.add(name: "state.bin", content: [], modified: 0)
        var header = Array(tar.bytes.prefix(512))

        // The header declares 64 GiB.
        header.replaceSubrange(124..<136, with: Array("777777777777".utf8))
        let sum = String(TarReader.checksum(header), radix: 8)
        header.replaceSubrange(
            148..<156,
            with: Array((String(repeating: "0", count: 7 - sum.count) + sum).utf8) + [0]
        )
        expect(errorMessage(Gzip.store(header)), contains: "decompressed data exceeds")
    }
}
