// SPDX-License-Identifier: MIT

/// Arithmetic on non-negative integers of any size, as big-endian bytes.
package enum BigEndian {
    /// Returns the number without leading zeros; empty for zero.
    package static func trimmed(_ bytes: some Collection<UInt8>) -> [UInt8] {
        Array(bytes.drop { $0 == 0 })
    }

    /// Returns the number in exactly `size` bytes, or nil if it needs more.
    package static func padded(_ bytes: [UInt8], to size: Int) -> [UInt8]? {
        let digits = trimmed(bytes)
        guard digits.count <= size else { return nil }
        return [UInt8](repeating: 0, count: size - digits.count) + digits
    }

    package static func isLess(_ a: [UInt8], _ b: [UInt8]) -> Bool {
        let a = trimmed(a)
        let b = trimmed(b)
        return a.count == b.count ? a.lexicographicallyPrecedes(b) : a.count < b.count
    }

    /// Returns `a − b`, with the same length as `a`. The result must not be negative.
    package static func subtract(_ a: [UInt8], _ b: [UInt8]) -> [UInt8] {
        var result = a
        var borrow = 0
        for (position, index) in a.indices.reversed().enumerated() {
            let value = Int(a[index]) - (position < b.count ? Int(b[b.count - 1 - position]) : 0) - borrow
            result[index] = UInt8(truncatingIfNeeded: value)
            borrow = value < 0 ? 1 : 0
        }

        return result
    }

    /// Shifts the number right by fewer than eight bits.
    package static func shiftRight(_ bytes: [UInt8], _ bits: UInt8) -> [UInt8] {
        var carry: UInt16 = 0
        return bytes.map { byte in
            let value = carry << 8 | UInt16(byte)
            carry = value
            return UInt8(truncatingIfNeeded: value >> UInt16(bits))
        }
    }

    package static func multiply(_ a: [UInt8], _ b: [UInt8]) -> [UInt8] {
        var product = [UInt8](repeating: 0, count: a.count + b.count)
        for (i, digit) in a.enumerated().reversed() {
            var carry = 0
            for (j, other) in b.enumerated().reversed() {
                let value = Int(product[i + j + 1]) + Int(digit) * Int(other) + carry
                product[i + j + 1] = UInt8(truncatingIfNeeded: value)
                carry = value >> 8
            }

            product[i] = UInt8(truncatingIfNeeded: carry)
        }

        return trimmed(product)
    }

    /// Returns the remainder of a division. The divisor must not be zero.
    package static func remainder(_ number: [UInt8], by divisor: [UInt8]) -> [UInt8] {
        var rest: [UInt8] = []
        for byte in number {
            for bit in (0..<8).reversed() {
                rest = doubled(rest, plus: byte >> UInt8(bit) & 1)
                if !isLess(rest, divisor) {
                    rest = trimmed(subtract(rest, divisor))
                }
            }
        }

        return rest
    }

    private static func doubled(_ number: [UInt8], plus bit: UInt8) -> [UInt8] {
        var carry = bit
        var result = number
        for index in result.indices.reversed() {
            let next = result[index] >> 7
            result[index] = result[index] << 1 | carry
            carry = next
        }

        return carry > 0 ? [carry] + result : result
    }

    package static func bitCount(_ bytes: [UInt8]) -> Int {
        let digits = trimmed(bytes)
        guard let first = digits.first else { return 0 }
        return digits.count * 8 - first.leadingZeroBitCount
    }

    /// Converts the number to 64-bit limbs, the least significant first. Returns at least `count` limbs.
    static func limbs(_ bytes: [UInt8], count: Int) -> [UInt64] {
        var limbs = [UInt64](repeating: 0, count: max(count, (bytes.count + 7) / 8))
        for (position, byte) in bytes.reversed().enumerated() {
            limbs[position / 8] |= UInt64(byte) << UInt64(position % 8 * 8)
        }
        return limbs
    }

    /// Converts limbs to `size` bytes. Any higher bytes must be zero.
    static func bytes(_ limbs: [UInt64], size: Int) -> [UInt8] {
        (0..<size).reversed().map { (position: Int) -> UInt8 in
            let limb: UInt64 = limbs[position / 8]
            return UInt8(truncatingIfNeeded: limb >> UInt64(position % 8 * 8))
        }
    }
}

/// Returns the factor for Montgomery reduction: −1 / `lowest` modulo 2⁶⁴. `lowest` is the lowest limb of the modulus.
func montgomeryFactor(_ lowest: UInt64) -> UInt64 {
    // Newton's method: each step doubles the number of correct bits. The initial value has three correct bits.
    var inverse = lowest
    for _ in 0..<5 {
        inverse = inverse &* (2 &- lowest &* inverse)
    }
    return 0 &- inverse
}
