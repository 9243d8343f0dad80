// SPDX-License-Identifier: MIT

/// Arithmetic modulo an odd number. Elements are in Montgomery form, so they are only meaningful to the field that
/// created them.
package protocol PrimeField: Sendable {
    associatedtype Element: Equatable, Sendable

    /// The modulus, most significant byte first, without leading zeros.
    var modulus: [UInt8] { get }
    var zero: Element { get }
    var one: Element { get }

    init(modulus: [UInt8])

    func add(_ a: Element, _ b: Element) -> Element
    func subtract(_ a: Element, _ b: Element) -> Element
    func multiply(_ a: Element, _ b: Element) -> Element
    /// Converts a number to an element. Returns nil unless it is less than the modulus.
    func element(_ bytes: [UInt8]) -> Element?
    func bytes(_ element: Element) -> [UInt8]
}

extension PrimeField {
    /// The size of the modulus, and of each encoded element, in bytes.
    package var size: Int { modulus.count }

    package func square(_ a: Element) -> Element {
        multiply(a, a)
    }

    func double(_ a: Element) -> Element {
        add(a, a)
    }

    package func negate(_ a: Element) -> Element {
        subtract(zero, a)
    }

    package func element(_ small: Int) -> Element {
        var sum = zero
        var power = one
        var rest = small
        while rest > 0 {
            if rest & 1 == 1 {
                sum = add(sum, power)
            }
            power = double(power)
            rest >>= 1
        }

        return sum
    }

    /// Converts a number of any size to an element, reducing it modulo the modulus.
    package func reduced(_ bytes: [UInt8]) -> Element {
        // Nearly all numbers are already below the modulus.
        if let whole = element(bytes) {
            return whole
        }
        let digit = element(256)
        return bytes.reduce(zero) { add(multiply($0, digit), element(Int($1))) }
    }

    /// Raises an element to a power. The run time depends on the exponent.
    package func power(_ base: Element, _ exponent: [UInt8]) -> Element {
        combine(base, times: exponent, neutral: one, double: square, add: multiply)
    }

    /// Returns the inverse by Fermat's little theorem, so the modulus must be prime. The inverse of zero is zero.
    package func inverse(_ a: Element) -> Element {
        power(a, BigEndian.subtract(modulus, [2]))
    }
}

/// Applies a group operation to a value `number` times (scalar multiplication or exponentiation), using a 4-bit window.
/// `number` is big-endian.
func combine<Value>(
    _ value: Value,
    times number: [UInt8],
    neutral: Value,
    double: (Value) -> Value,
    add: (Value, Value) -> Value
) -> Value {
    var multiples = [neutral, value]
    for _ in 2..<16 {
        multiples.append(add(multiples[multiples.count - 1], value))
    }

    var sum = neutral
    for byte in number {
        for digit in [Int(byte >> 4), Int(byte & 15)] {
            for _ in 0..<4 {
                sum = double(sum)
            }
            if digit > 0 {
                sum = add(sum, multiples[digit])
            }
        }
    }

    return sum
}
