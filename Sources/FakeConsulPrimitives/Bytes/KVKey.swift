// SPDX-License-Identifier: MIT

/// A key of the KV store. As in Consul, it can be any bytes and compares by bytes, so canonically equivalent Unicode
/// strings are different keys.
package struct KVKey: Hashable, Comparable, Sendable, ExpressibleByStringLiteral {
    package let bytes: [UInt8]

    package init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    package init(_ text: String) {
        bytes = Array(text.utf8)
    }

    package init(stringLiteral value: String) {
        self.init(value)
    }

    /// Joins names in lower case, each followed by a zero byte.
    package init(lowercasingAndTerminating names: [String]) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(names.reduce(names.count) { $0 + $1.utf8.count })

        for name in names {
            let isLowercase = name.utf8.allSatisfy { $0 < 0x80 && $0 == $0.lowercasedASCII }
            bytes += (isLowercase ? name : name.lowercased()).utf8
            bytes.append(0)
        }

        self.init(bytes)
    }

    package static let empty = KVKey([])

    package var isEmpty: Bool { bytes.isEmpty }

    /// Returns the first `length` bytes, or the whole key if it is shorter.
    package func prefix(_ length: Int) -> KVKey {
        length < bytes.count ? KVKey(Array(bytes[..<length])) : self
    }

    package func hasPrefix(_ prefix: KVKey) -> Bool {
        prefix.bytes.count <= bytes.count && commonPrefixLength(with: prefix) == prefix.bytes.count
    }

    /// Returns the number of leading bytes that both keys share.
    package func commonPrefixLength(with other: KVKey) -> Int {
        bytes.commonPrefixLength(with: other.bytes)
    }

    package static func == (a: KVKey, b: KVKey) -> Bool {
        a.bytes.hasSameBytes(as: b.bytes)
    }

    package static func < (a: KVKey, b: KVKey) -> Bool {
        let common = a.commonPrefixLength(with: b)
        if common == a.bytes.count || common == b.bytes.count {
            return a.bytes.count < b.bytes.count
        }
        return a.bytes[common] < b.bytes[common]
    }

    package func hash(into hasher: inout Hasher) {
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
    }
}
