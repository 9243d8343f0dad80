// SPDX-License-Identifier: MIT

/// A number of up to 256 bits, the least significant limb first.
package struct UInt256: Equatable, Sendable {
    var w0, w1, w2, w3: UInt64

    static let zero = UInt256(w0: 0, w1: 0, w2: 0, w3: 0)

    init(w0: UInt64, w1: UInt64, w2: UInt64, w3: UInt64) {
        self.w0 = w0
        self.w1 = w1
        self.w2 = w2
        self.w3 = w3
    }

    init(bytes: [UInt8]) {
        let limbs = BigEndian.limbs(bytes, count: 4)
        self.init(w0: limbs[0], w1: limbs[1], w2: limbs[2], w3: limbs[3])
    }

    @inline(__always) func adding(_ other: UInt256, _ carry: inout UInt64) -> UInt256 {
        UInt256(
            w0: addWithCarry(w0, other.w0, &carry),
            w1: addWithCarry(w1, other.w1, &carry),
            w2: addWithCarry(w2, other.w2, &carry),
            w3: addWithCarry(w3, other.w3, &carry)
        )
    }

    @inline(__always) func subtracting(_ other: UInt256, _ borrow: inout UInt64) -> UInt256 {
        UInt256(
            w0: subtractWithBorrow(w0, other.w0, &borrow),
            w1: subtractWithBorrow(w1, other.w1, &borrow),
            w2: subtractWithBorrow(w2, other.w2, &borrow),
            w3: subtractWithBorrow(w3, other.w3, &borrow)
        )
    }
}

/// A field with a modulus of up to 256 bits, in four fixed limbs. P-224, P-256 and Ed25519 use it.
package struct Field256: PrimeField {
    package let modulus: [UInt8]
    package let one: UInt256
    private let limbs: UInt256
    private let factor: UInt64
    /// 2⁵¹² modulo the modulus, to convert numbers to Montgomery form.
    private let square: UInt256

    package var zero: UInt256 { .zero }

    package init(modulus: [UInt8]) {
        let digits = BigEndian.trimmed(modulus)
        let bits = BigEndian.bitCount(modulus)
        precondition(
            bits > 1 && bits <= 256 && digits[digits.count - 1] & 1 == 1,
            "an odd modulus of up to 256 bits"
        )

        self.modulus = digits
        limbs = UInt256(bytes: digits)
        factor = montgomeryFactor(limbs.w0)
        var power = [UInt8](repeating: 0, count: 32)
        power[31 - (bits - 1) / 8] = 1 << UInt8((bits - 1) % 8)
        var value = UInt256(bytes: power)

        for _ in 0..<(257 - bits) {
            value = Self.add(value, value, limbs)
        }

        one = value
        for _ in 0..<256 {
            value = Self.add(value, value, limbs)
        }

        square = value
    }

    @inline(__always) package func add(_ a: UInt256, _ b: UInt256) -> UInt256 {
        Self.add(a, b, limbs)
    }

    package func subtract(_ a: UInt256, _ b: UInt256) -> UInt256 {
        var (borrow, carry): (UInt64, UInt64) = (0, 0)
        let difference = a.subtracting(b, &borrow)
        return borrow == 0 ? difference : difference.adding(limbs, &carry)
    }

    /// Montgomery multiplication, one limb of `b` at a time.
    package func multiply(_ a: UInt256, _ b: UInt256) -> UInt256 {
        var t = UInt256.zero
        var top: UInt64 = 0
        step(&t, &top, a, b.w0)
        step(&t, &top, a, b.w1)
        step(&t, &top, a, b.w2)
        step(&t, &top, a, b.w3)
        return Self.reduce(t, top, limbs)
    }

    /// Adds `a × b`, then a multiple of the modulus that makes the lowest limb zero, and drops that limb.
    @inline(__always) private func step(
        _ t: inout UInt256,
        _ top: inout UInt64,
        _ a: UInt256,
        _ b: UInt64
    ) {
        var carry: UInt64 = 0
        t.w0 = multiplyAdd(t.w0, a.w0, b, &carry)
        t.w1 = multiplyAdd(t.w1, a.w1, b, &carry)
        t.w2 = multiplyAdd(t.w2, a.w2, b, &carry)
        t.w3 = multiplyAdd(t.w3, a.w3, b, &carry)
        let (high, overflow) = top.addingReportingOverflow(carry)
        let m = t.w0 &* factor
        carry = 0
        _ = multiplyAdd(t.w0, m, limbs.w0, &carry)
        t.w0 = multiplyAdd(t.w1, m, limbs.w1, &carry)
        t.w1 = multiplyAdd(t.w2, m, limbs.w2, &carry)
        t.w2 = multiplyAdd(t.w3, m, limbs.w3, &carry)
        let (last, lastOverflow) = high.addingReportingOverflow(carry)
        t.w3 = last
        top = (overflow ? 1 : 0) &+ (lastOverflow ? 1 : 0)
    }

    @inline(__always) private static func add(_ a: UInt256, _ b: UInt256, _ modulus: UInt256) -> UInt256 {
        var carry: UInt64 = 0
        let sum = a.adding(b, &carry)
        return reduce(sum, carry, modulus)
    }

    /// Subtracts the modulus if the number is greater than or equal to it. `top` is the number's fifth limb.
    @inline(__always) private static func reduce(
        _ a: UInt256,
        _ top: UInt64,
        _ modulus: UInt256
    ) -> UInt256 {
        var borrow: UInt64 = 0
        let difference = a.subtracting(modulus, &borrow)
        return top >= borrow ? difference : a
    }

    package func element(_ bytes: [UInt8]) -> UInt256? {
        guard BigEndian.isLess(bytes, modulus) else { return nil }
        return multiply(UInt256(bytes: BigEndian.trimmed(bytes)), square)
    }

    package func bytes(_ element: UInt256) -> [UInt8] {
        let value = multiply(element, UInt256(w0: 1, w1: 0, w2: 0, w3: 0))
        return BigEndian.bytes([value.w0, value.w1, value.w2, value.w3], size: size)
    }
}

// These are in this file because a debug build does not inline across files.

/// Returns the low half of `a + b × c + carry`, and sets `carry` to the high half.
@inline(__always) func multiplyAdd(
    _ a: UInt64,
    _ b: UInt64,
    _ c: UInt64,
    _ carry: inout UInt64
) -> UInt64 {
    let (high, low) = b.multipliedFullWidth(by: c)
    let (first, firstCarry) = low.addingReportingOverflow(a)
    let (second, secondCarry) = first.addingReportingOverflow(carry)
    carry = high &+ (firstCarry ? 1 : 0) &+ (secondCarry ? 1 : 0)
    return second
}

/// Returns `a + b + carry`. The carry is 0 or 1.
@inline(__always) func addWithCarry(_ a: UInt64, _ b: UInt64, _ carry: inout UInt64) -> UInt64 {
    let (first, firstCarry) = a.addingReportingOverflow(b)
    let (second, secondCarry) = first.addingReportingOverflow(carry)
    carry = (firstCarry ? 1 : 0) &+ (secondCarry ? 1 : 0)
    return second
}

/// Returns `a - b - borrow`. The borrow is 0 or 1.
@inline(__always) func subtractWithBorrow(_ a: UInt64, _ b: UInt64, _ borrow: inout UInt64) -> UInt64 {
    let (first, firstBorrow) = a.subtractingReportingOverflow(b)
    let (second, secondBorrow) = first.subtractingReportingOverflow(borrow)
    borrow = (firstBorrow ? 1 : 0) &+ (secondBorrow ? 1 : 0)
    return second
}
