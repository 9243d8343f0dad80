// SPDX-License-Identifier: MIT

/// Lowercase hexadecimal encoding, like Go's `encoding/hex`.
package enum Hex {
    package static func encode(_ bytes: some Sequence<UInt8>) -> String {
        var text: [UInt8] = []
        for byte in bytes {
            text.append(digit(byte >> 4))
            text.append(digit(byte & 15))
        }

        return String(decoding: text, as: UTF8.self)
    }

    package static func digit(_ value: UInt8) -> UInt8 {
        value < 10 ? 0x30 + value : 0x57 + value
    }
}

/// Formats a value in lower-case hexadecimal, with at least this many digits.
package func hexadecimal(_ value: some BinaryInteger, digits: Int = 16) -> String {
    let text = String(value, radix: 16)
    return String(repeating: "0", count: max(0, digits - text.utf8.count)) + text
}
