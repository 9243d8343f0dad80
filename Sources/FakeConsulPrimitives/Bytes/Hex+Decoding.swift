// SPDX-License-Identifier: MIT

extension Hex {
    /// Decodes a string in upper or lower case. Throws Go's errors.
    package static func decode(_ text: String) throws(FormatError) -> [UInt8] {
        let digits = Array(text.utf8)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(digits.count / 2)

        for index in stride(from: 0, to: digits.count - digits.count % 2, by: 2) {
            bytes.append(try value(digits[index]) << 4 | value(digits[index + 1]))
        }

        if digits.count % 2 == 1 {
            _ = try value(digits[digits.count - 1])
            throw FormatError("encoding/hex: odd length hex string")
        }

        return bytes
    }

    private static func value(_ digit: UInt8) throws(FormatError) -> UInt8 {
        if let value = digit.hexDigit {
            return value
        }

        // Go's `%#U`: the code point, and the character if it is printable.
        let scalar = Unicode.Scalar(digit)
        let escaped = GoQuote.escaped(scalar, quote: "'")
        let shown = escaped.unicodeScalars.count == 1 || digit == 0x27 || digit == 0x5c ? " '\(Character(scalar))'" : ""
        throw FormatError("encoding/hex: invalid byte: U+00\(encode([digit]).uppercased())\(shown)")
    }
}

/// UUID strings: `8-4-4-4-12` hexadecimal digits, following the rules of hashicorp/go-uuid.
package enum UUIDText {
    /// Returns true if Consul accepts the string as a UUID. Upper case is allowed; version and variant don't matter.
    package static func isValid(_ text: String) -> Bool {
        (try? parse(text)) != nil
    }

    /// Parses a UUID. Returns its sixteen bytes, or throws go-uuid's errors.
    package static func parse(_ text: String) throws(FormatError) -> [UInt8] {
        let characters = Array(text.utf8)
        guard characters.count == 36 else { throw FormatError("uuid string is wrong length") }

        for index in [8, 13, 18, 23] where characters[index] != UInt8(ascii: "-") {
            throw FormatError("uuid is improperly formatted")
        }

        let digits = characters.enumerated()
            .filter { ![8, 13, 18, 23].contains($0.offset) }
            .map(\.element)
        return try Hex.decode(GoText.string(digits))
    }

    /// Returns the bytes of a UUID or UUID prefix. Throws Consul's errors (`variableLengthUUIDStringToBytes`).
    package static func prefix(_ text: String) throws(FormatError) -> [UInt8] {
        let length = text.utf8.count
        guard length <= 36 else {
            throw FormatError("Invalid UUID length. UUID have 36 characters; got \(length)")
        }
        return try bytes(text, "UUID", "invalid")
    }

    /// Returns the index key of a complete UUID, like hashicorp/go-memdb. Throws go-memdb's errors.
    package static func tableKey(_ text: String) throws(FormatError) -> [UInt8] {
        guard text.utf8.count == 36 else { throw FormatError("UUID must be 36 characters") }
        return try bytes(text, "Input", "Invalid")
    }

    private static func bytes(
        _ text: String,
        _ input: String,
        _ invalid: String
    ) throws(FormatError) -> [UInt8] {
        var digits = Array(text.utf8)
        digits.removeAll { $0 == UInt8(ascii: "-") }
        let hyphens = text.utf8.count - digits.count
        guard hyphens <= 4 else {
            throw FormatError("UUID should have maximum of 4 \"-\"; got \(hyphens)")
        }
        guard digits.count % 2 == 0 else {
            throw FormatError("\(input) (without hyphens) must be even length")
        }

        do throws(FormatError) {
            return try Hex.decode(GoText.string(digits))
        } catch {
            throw FormatError("\(invalid) UUID: " + error.message)
        }
    }
}
