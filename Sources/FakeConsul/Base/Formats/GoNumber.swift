// SPDX-License-Identifier: MIT

/// Parses numbers like Go's `strconv`, with the same error messages.
package enum GoNumber {
    /// Parses a number like `strconv.ParseInt(text, 0, bits)`: accepts a sign, and a prefix for the base.
    static func int(_ text: String, bits: Int = 64) throws(FormatError) -> Int64 {
        var digits = text[...]
        let isNegative = digits.utf8.first == UInt8(ascii: "-")
        if isNegative || digits.utf8.first == UInt8(ascii: "+") {
            digits = digits.dropFirst()
        }

        guard let magnitude = magnitude(digits) else { throw .syntax("ParseInt", text) }

        let limit = UInt64(1) << UInt64(min(max(bits, 1), 64) - 1)
        guard let value = magnitude.value, value < limit || (isNegative && value == limit) else {
            throw .range("ParseInt", text)
        }

        return isNegative ? Int64(truncatingIfNeeded: 0 &- value) : Int64(truncatingIfNeeded: value)
    }

    /// Parses a number like `strconv.ParseUint(text, 0, bits)`: accepts a prefix for the base, but no sign.
    package static func uint(_ text: String, bits: Int = 64) throws(FormatError) -> UInt64 {
        guard let magnitude = magnitude(text[...]) else { throw .syntax("ParseUint", text) }
        guard let value = magnitude.value, bits >= 64 || value < UInt64(1) << UInt64(max(bits, 1)) else {
            throw .range("ParseUint", text)
        }
        return value
    }

    /// Parses a number like `strconv.Atoi`: accepts a sign and decimal digits.
    package static func atoi(_ text: String) throws(FormatError) -> Int {
        if let value = Int(text) {
            return value
        }
        let digits = text.utf8.dropFirst(text.hasPrefix("-") || text.hasPrefix("+") ? 1 : 0)
        let isNumber = !digits.isEmpty && digits.allSatisfy { (0x30...0x39).contains($0) }
        throw isNumber ? .range("Atoi", text) : .syntax("Atoi", text)
    }

    /// Parses a Boolean like `strconv.ParseBool`.
    package static func bool(_ text: String) throws(FormatError) -> Bool {
        switch text {
        case "1", "t", "T", "true", "TRUE", "True": return true
        case "0", "f", "F", "false", "FALSE", "False": return false
        default: throw .syntax("ParseBool", text)
        }
    }

    /// Parses a number like `strconv.ParseFloat(text, bits)`. With 32 bits, the result is rounded to a `float32`.
    static func float(_ text: String, bits: Int = 64) throws(FormatError) -> Double {
        let bytes = text.utf8.map(\.lowercasedASCII)
        let isSigned = bytes.first == UInt8(ascii: "-") || bytes.first == UInt8(ascii: "+")
        let unsigned = Array(isSigned ? bytes.dropFirst() : bytes[...])
        let isSpecial =
            ["inf", "infinity"].contains { $0.utf8.elementsEqual(unsigned) } || bytes.elementsEqual("nan".utf8)
        let plain = String(decoding: bytes.filter { $0 != UInt8(ascii: "_") }, as: UTF8.self)
        guard isSpecial || isFloat(unsigned),
            let value = bits == 32 ? Float(plain).map(Double.init) : Double(plain)
        else {
            throw .syntax("ParseFloat", text)
        }

        if value.isInfinite && !isSpecial {
            throw .range("ParseFloat", text)
        }

        return value
    }

    /// Returns false for notations that Swift accepts and Go doesn't.
    private static func isFloat(_ text: [UInt8]) -> Bool {
        guard hasValidUnderscores(text) else { return false }
        if text.starts(with: "0x".utf8) {
            return text.contains(UInt8(ascii: "p"))
        }
        return text.contains(where: \.isASCIIDigit) && text.allSatisfy { $0.isASCIIDigit || "+-._ep".utf8.contains($0) }
    }

    /// Returns nil if the string is not a number, and a nil `value` if the number exceeds 64 bits.
    private static func magnitude(_ text: Substring) -> (value: UInt64?, Void)? {
        var digits = Array(text.utf8)
        guard hasValidUnderscores(digits) else { return nil }

        var radix = 10
        if digits.count >= 2, digits[0] == UInt8(ascii: "0") {
            let prefixed = radixOfPrefix(digits[1])
            digits.removeFirst(prefixed == nil ? 1 : 2)
            radix = prefixed ?? 8
        }

        digits.removeAll { $0 == UInt8(ascii: "_") }
        guard !digits.isEmpty, digits.allSatisfy({ Int($0.hexDigit ?? 16) < radix }) else { return nil }
        return (UInt64(String(decoding: digits, as: UTF8.self), radix: radix), ())
    }

    private static func radixOfPrefix(_ letter: UInt8) -> Int? {
        switch letter | 0x20 {
        case UInt8(ascii: "x"): return 16
        case UInt8(ascii: "o"): return 8
        case UInt8(ascii: "b"): return 2
        default: return nil
        }
    }

    /// Returns true if underscores appear only between digits or after a base prefix.
    private static func hasValidUnderscores(_ text: [UInt8]) -> Bool {
        let radix = text.count >= 2 && text[0] == UInt8(ascii: "0") ? radixOfPrefix(text[1]) : nil
        let isDigit = { (index: Int) in
            text.indices.contains(index) && (radix == 16 ? text[index].hexDigit != nil : text[index].isASCIIDigit)
        }
        return text.indices.allSatisfy { index in
            text[index] != UInt8(ascii: "_") || (isDigit(index - 1) || radix != nil && index == 2) && isDigit(index + 1)
        }
    }
}

/// The errors of `strconv`, which include the name of the failing function.
extension FormatError {
    package static func syntax(_ function: String, _ text: String) -> FormatError {
        FormatError("strconv.\(function): parsing \(GoQuote.quote(text)): invalid syntax")
    }

    package static func range(_ function: String, _ text: String) -> FormatError {
        FormatError("strconv.\(function): parsing \(GoQuote.quote(text)): value out of range")
    }
}

/// Formats floating-point numbers like Go, with the fewest digits that round-trip.
enum GoFloat {
    /// Formats a finite `float64` like Go's `encoding/json`: with an exponent only below 1e-6 or from 1e21 up.
    static func json(_ value: Double) -> String {
        text(value, withoutExponent: -6..<21, exponentDigits: 1)
    }

    /// Formats a number like Go's `%v`: with an exponent below 1e-4 or from 1e6 up.
    static func format(_ value: Double) -> String {
        text(value, withoutExponent: -4..<6)
    }

    /// Formats a number like Go's `strconv.FormatFloat(v, 'f', -1, 64)`: never with an exponent.
    static func plain(_ value: Double) -> String {
        text(value, withoutExponent: -400..<400)
    }

    /// - Parameter range: the decimal exponents that are formatted without scientific notation.
    private static func text(
        _ value: Double,
        withoutExponent range: Range<Int>,
        exponentDigits: Int = 2
    ) -> String {
        if value.isNaN {
            return "NaN"
        }
        if value.isInfinite {
            return value < 0 ? "-Inf" : "+Inf"
        }

        let (digits, exponent) = shortestDigits(value.magnitude)
        return (value.sign == .minus ? "-" : "")
            + (range.contains(exponent)
                ? positional(digits, exponent)
                : scientific(digits, exponent, exponentDigits: exponentDigits))
    }

    /// Returns the significant digits, without zeros at either end, and the power of ten of the first digit. Swift's
    /// `description` has the same shortest digits as Go.
    private static func shortestDigits(_ magnitude: Double) -> (digits: [UInt8], exponent: Int) {
        var digits: [UInt8] = []
        var exponent = 0
        var point: Int?
        let text = Array(magnitude.description.utf8)

        for (index, byte) in text.enumerated() {
            if byte == UInt8(ascii: "e") {
                exponent = Int(String(decoding: text[(index + 1)...], as: UTF8.self)) ?? 0
                break
            }

            if byte == UInt8(ascii: ".") {
                point = digits.count
            } else {
                digits.append(byte)
            }
        }

        exponent += (point ?? digits.count) - 1
        let zeros = digits.prefix { $0 == UInt8(ascii: "0") }.count
        guard zeros < digits.count else { return ([UInt8(ascii: "0")], 0) }

        digits.removeFirst(zeros)
        while digits.last == UInt8(ascii: "0") {
            digits.removeLast()
        }

        return (digits, exponent - zeros)
    }

    private static func scientific(_ digits: [UInt8], _ exponent: Int, exponentDigits: Int) -> String {
        var text = String(decoding: digits.prefix(1), as: UTF8.self)
        if digits.count > 1 {
            text += "." + String(decoding: digits.dropFirst(), as: UTF8.self)
        }
        return text + (exponent < 0 ? "e-" : "e+") + Timestamp.padded(abs(exponent), exponentDigits)
    }

    private static func positional(_ digits: [UInt8], _ exponent: Int) -> String {
        let text = String(decoding: digits, as: UTF8.self)
        if exponent < 0 {
            return "0." + String(repeating: "0", count: -exponent - 1) + text
        }
        if exponent >= digits.count - 1 {
            return text + String(repeating: "0", count: exponent - digits.count + 1)
        }

        let whole = String(decoding: digits[...exponent], as: UTF8.self)
        return whole + "." + String(decoding: digits[(exponent + 1)...], as: UTF8.self)
    }

    /// Converts a number to an integer like Go: if it is out of range, the result is the smallest integer.
    static func truncated(_ value: Double) -> Int64 {
        value.magnitude < 0x1p63 ? Int64(value) : .min
    }

    /// Formats a `float32` like Go's `%f`: with six digits after the point.
    static func fixed(_ value: Float) -> String {
        let scaled = (Double(value) * 1e6).rounded(.toNearestOrEven)
        guard scaled.magnitude < 0x1p63 else { return plain(Double(value)) + ".000000" }
        let digits = Int64(scaled)
        let fraction = Timestamp.padded(Int(digits.magnitude % 1_000_000), 6)
        return (digits < 0 ? "-" : "") + "\(digits.magnitude / 1_000_000).\(fraction)"
    }
}
