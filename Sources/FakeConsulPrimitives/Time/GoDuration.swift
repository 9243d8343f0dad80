// SPDX-License-Identifier: MIT

/// Durations as Go writes and reads them: `1m30s`, `1.5s`, `100ms` (Go's `time.ParseDuration` and `Duration.String`).
package enum GoDuration {
    /// Parses a duration. Throws Go's errors. As in Go, a duration is a whole number of nanoseconds, up to 292 years.
    package static func parse(_ text: String) throws(FormatError) -> Duration {
        .nanoseconds(try nanoseconds(text))
    }

    package static func nanoseconds(_ text: String) throws(FormatError) -> Int64 {
        var rest = Array(text.utf8)[...]
        let isNegative = rest.first == UInt8(ascii: "-")
        if isNegative || rest.first == UInt8(ascii: "+") {
            rest.removeFirst()
        }
        if rest.elementsEqual("0".utf8) {
            return 0
        }

        guard !rest.isEmpty else { throw invalid(text) }

        var total: UInt64 = 0
        while !rest.isEmpty {
            total &+= try term(&rest, of: text)
            guard total <= 1 << 63 else { throw invalid(text) }
        }

        if isNegative {
            return total == 1 << 63 ? .min : -Int64(total)
        }

        guard let result = Int64(exactly: total) else { throw invalid(text) }
        return result
    }

    private static func invalid(_ text: String) -> FormatError {
        FormatError("time: invalid duration \(quoted(text.utf8))")
    }

    /// Reads a number with its unit. Returns nanoseconds, at most 2^63.
    private static func term(
        _ rest: inout ArraySlice<UInt8>,
        of text: String
    ) throws(FormatError) -> UInt64 {
        let whole = leadingDigits(&rest)
        guard whole.isComplete else { throw invalid(text) }

        var fraction = (value: UInt64(0), scale: 1.0, isComplete: true)
        if rest.first == UInt8(ascii: ".") {
            rest.removeFirst()
            fraction = leadingDigits(&rest)
        }

        guard whole.scale > 1 || fraction.scale > 1 else { throw invalid(text) }

        let unit = try unit(&rest, of: text)
        guard whole.value <= (1 << 63) / unit else { throw invalid(text) }

        let value = whole.value * unit + UInt64(Double(fraction.value) * (Double(unit) / fraction.scale))
        guard value <= 1 << 63 else { throw invalid(text) }
        return value
    }

    private static func unit(
        _ rest: inout ArraySlice<UInt8>,
        of text: String
    ) throws(FormatError) -> UInt64 {
        let name = rest.prefix { $0 != UInt8(ascii: ".") && !$0.isASCIIDigit }
        guard !name.isEmpty else {
            throw FormatError("time: missing unit in duration \(quoted(text.utf8))")
        }

        rest.removeFirst(name.count)
        switch String(decoding: name, as: UTF8.self) {
        case "ns": return 1
        case "us", "\u{b5}s", "\u{3bc}s": return 1_000
        case "ms": return 1_000_000
        case "s": return 1_000_000_000
        case "m": return 60_000_000_000
        case "h": return 3_600_000_000_000
        default: throw FormatError("time: unknown unit \(quoted(name)) in duration \(quoted(text.utf8))")
        }
    }

    /// Reads leading digits. Returns their value, and 10 to the power of their count. If the value would exceed 2^63,
    /// the remaining digits are dropped and `isComplete` is false.
    private static func leadingDigits(
        _ rest: inout ArraySlice<UInt8>
    ) -> (value: UInt64, scale: Double, isComplete: Bool) {
        let digits = rest.prefix(while: \.isASCIIDigit)
        rest.removeFirst(digits.count)
        var value = UInt64(0)
        var scale = 1.0

        for digit in digits {
            guard value <= (1 << 63) / 10, value * 10 + UInt64(digit - 0x30) <= 1 << 63 else {
                return (value, scale, false)
            }
            value = value * 10 + UInt64(digit - 0x30)
            scale *= 10
        }

        return (value, scale, true)
    }

    /// Quotes a string like Go's `time` package: control characters and non-ASCII bytes become `\xNN`.
    package static func quoted(_ text: some Sequence<UInt8>) -> String {
        var result = "\""
        for byte in text {
            switch byte {
            case 0x22, 0x5c: result += "\\" + String(Character(Unicode.Scalar(byte)))
            case 0x20...0x7f: result += String(Character(Unicode.Scalar(byte)))
            default: result += "\\x" + hexadecimal(byte, digits: 2)
            }
        }

        return result + "\""
    }

    /// Formats a duration like Go: `1h0m5s`, `1.5s`, `100ms`, `0s`.
    package static func format(_ duration: Duration) -> String {
        format(nanoseconds: duration.nanoseconds)
    }

    package static func format(nanoseconds: Int64) -> String {
        let magnitude = nanoseconds.magnitude
        let sign = nanoseconds < 0 ? "-" : ""
        switch magnitude {
        case 0: return "0s"
        case ..<1_000: return "\(sign)\(magnitude)ns"
        case ..<1_000_000: return sign + decimal(magnitude, places: 3) + "µs"
        case ..<1_000_000_000: return sign + decimal(magnitude, places: 6) + "ms"
        default: break
        }

        let minutes = magnitude / 60_000_000_000
        let seconds = decimal(magnitude % 60_000_000_000, places: 9) + "s"
        if minutes == 0 {
            return sign + seconds
        }
        if minutes < 60 {
            return "\(sign)\(minutes)m\(seconds)"
        }

        return "\(sign)\(minutes / 60)h\(minutes % 60)m\(seconds)"
    }

    /// Returns the number with a decimal point `places` digits from the right, without trailing zeros.
    private static func decimal(_ value: UInt64, places: Int) -> String {
        var divisor: UInt64 = 1
        for _ in 0..<places {
            divisor *= 10
        }
        let (whole, fraction) = value.quotientAndRemainder(dividingBy: divisor)
        return String(whole) + Timestamp.fraction(fraction, digits: places)
    }
}
