// SPDX-License-Identifier: MIT

extension [UInt8] {
    /// Returns the same result as `==`, but compares eight bytes at a time.
    package func hasSameBytes(as other: [UInt8]) -> Bool {
        count == other.count && commonPrefixLength(with: other) == count
    }

    /// Returns the number of leading bytes that both arrays share.
    func commonPrefixLength(with other: [UInt8]) -> Int {
        withUnsafeBytes { a in other.withUnsafeBytes { b in Self.commonPrefixLength(a, b) } }
    }

    /// Compares eight bytes at a time, because key lookups spend most of their time here.
    private static func commonPrefixLength(_ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer) -> Int {
        let count = Swift.min(a.count, b.count)
        if a.baseAddress == b.baseAddress {
            return count
        }

        var position = 0
        while position + 8 <= count,
            a.loadUnaligned(fromByteOffset: position, as: UInt64.self)
                == b.loadUnaligned(fromByteOffset: position, as: UInt64.self)
        {
            position += 8
        }

        while position < count, a[position] == b[position] {
            position += 1
        }
        return position
    }

    /// Returns a copy of the bytes from an offset on.
    package func bytes(from start: Int) -> [UInt8] {
        Array(self[start...])
    }

    /// Appends a literal without creating a `String`.
    package mutating func append(_ text: StaticString) {
        append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    mutating func append(decimal number: Int) {
        append(decimal: UInt64(number.magnitude), isNegative: number < 0)
    }

    package mutating func append(decimal magnitude: UInt64, isNegative: Bool = false) {
        if isNegative {
            append(UInt8(ascii: "-"))
        }
        if magnitude < 10 {
            return append(0x30 + UInt8(truncatingIfNeeded: magnitude))
        }

        withDigits(of: magnitude) { append(contentsOf: $0) }
    }
}

/// Passes the decimal digits of a number to a closure, without creating a `String`.
@inline(__always) func withDigits(
    of number: UInt64,
    _ use: (UnsafeBufferPointer<UInt8>) -> Void
) {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
        var start = 20
        var rest = number
        repeat {
            start -= 1
            digits[start] = 0x30 + UInt8(truncatingIfNeeded: rest % 10)
            rest /= 10
        } while rest > 0

        use(UnsafeBufferPointer(rebasing: digits[start...]))
    }
}
