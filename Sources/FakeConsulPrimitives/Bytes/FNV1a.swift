// SPDX-License-Identifier: MIT

/// FNV-1a over 64 bits: a hash that is the same in every process and on every machine, unlike `Hasher`.
package struct FNV1a: Sendable {
    package private(set) var value: UInt64 = 0xcbf2_9ce4_8422_2325

    package init() {}

    mutating func add(_ byte: UInt8) {
        value = (value ^ UInt64(byte)) &* 0x0000_0100_0000_01b3
    }

    @_specialize(where Bytes == [UInt8])
    @_specialize(where Bytes == String.UTF8View)
    package mutating func add<Bytes: Sequence<UInt8>>(_ bytes: Bytes) {
        for byte in bytes {
            add(byte)
        }
    }

    package static func hash(_ text: String) -> UInt64 {
        var hash = FNV1a()
        hash.add(text.utf8)
        return hash.value
    }
}
