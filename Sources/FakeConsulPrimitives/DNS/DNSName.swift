// SPDX-License-Identifier: MIT

/// A domain name in the uncompressed wire format: length-prefixed labels, followed by a zero byte.
///
/// In text, dots separate the labels. A special character is escaped with a backslash, an unprintable byte is written
/// as a backslash and three decimal digits (RFC 1035 §5.1).
package struct DNSName: Hashable, Sendable {
    package let wire: [UInt8]
    /// False if the name cannot be sent, because a label is empty or longer than 63 bytes.
    package let isValid: Bool

    package static let root = DNSName(wire: [0])

    package init(wire: [UInt8], isValid: Bool = true) {
        self.wire = wire
        self.isValid = isValid
    }

    package init(_ text: String) {
        var wire: [UInt8] = []
        var isValid = true
        var label: [UInt8] = []
        for (byte, isEscaped) in DNSEscapes.bytes(of: text) {
            if byte != UInt8(ascii: ".") || isEscaped {
                label.append(byte)
            } else {
                isValid = Self.append(label, to: &wire) && isValid
                label = []
            }
        }

        if !label.isEmpty {
            isValid = Self.append(label, to: &wire) && isValid
        }

        self.wire = wire + [0]
        self.isValid = isValid || text == "."
    }

    package var isRoot: Bool { wire.count == 1 }

    package var text: String {
        if isRoot {
            return "."
        }

        var bytes: [UInt8] = []
        bytes.reserveCapacity(wire.count + 8)
        forEachLabel { label in
            for byte in label {
                Self.escape(byte, into: &bytes)
            }
            bytes.append(UInt8(ascii: "."))
        }

        return String(decoding: bytes, as: UTF8.self)
    }

    package var labels: [String] {
        var labels: [String] = []
        forEachLabel { label in
            var bytes: [UInt8] = []
            for byte in label {
                Self.escape(byte, into: &bytes)
            }
            labels.append(String(decoding: bytes, as: UTF8.self))
        }

        return labels
    }

    /// The name and its parents without the root, as text. The longest comes first.
    package var suffixes: [String] { labelStarts.map { DNSName(wire: Array(wire[$0...])).text } }

    /// The name in lower case. Only ASCII letters change (RFC 4343). Length bytes are unaffected, because they are
    /// below 65, the code of `A`.
    package var lowercased: DNSName {
        guard wire.contains(where: { (0x41...0x5a).contains($0) }) else { return self }
        return DNSName(wire: wire.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }, isValid: isValid)
    }

    private static func append(_ label: [UInt8], to wire: inout [UInt8]) -> Bool {
        if label.isEmpty {
            return false
        }
        wire.append(UInt8(min(label.count, maxLabelLength)))
        wire += label.prefix(maxLabelLength)
        return label.count <= maxLabelLength
    }

    private static let maxLabelLength = 63

    /// The offsets of the labels. The suffix at each offset is itself a valid name.
    package var labelStarts: [Int] {
        var starts: [Int] = []
        var index = 0
        while index < wire.count, wire[index] != 0 {
            starts.append(index)
            index += Int(wire[index]) + 1
        }

        return starts
    }

    private func forEachLabel(_ body: (ArraySlice<UInt8>) -> Void) {
        var index = 0
        while index < wire.count, wire[index] != 0 {
            let end = min(wire.count, index + 1 + Int(wire[index]))
            body(wire[(index + 1)..<end])
            index = end
        }
    }

    private static func escape(_ byte: UInt8, into bytes: inout [UInt8]) {
        switch byte {
        case UInt8(ascii: "."), UInt8(ascii: " "), UInt8(ascii: "'"), UInt8(ascii: "@"), UInt8(ascii: ";"),
            UInt8(ascii: "("), UInt8(ascii: ")"), UInt8(ascii: "\""), UInt8(ascii: "\\"):
            bytes += [UInt8(ascii: "\\"), byte]
        case 0x21...0x7e:
            bytes.append(byte)
        default:
            bytes += [UInt8(ascii: "\\"), 0x30 + byte / 100, 0x30 + byte / 10 % 10, 0x30 + byte % 10]
        }
    }
}

/// Backslash escapes in names and strings (RFC 1035 §5.1): `\.` is a dot within a label, `\046` the byte 46.
package enum DNSEscapes {
    package static func bytes(of text: String) -> [(byte: UInt8, isEscaped: Bool)] {
        let source = Array(text.utf8)
        var bytes: [(byte: UInt8, isEscaped: Bool)] = []
        bytes.reserveCapacity(source.count)
        var index = 0

        while index < source.count {
            guard source[index] == UInt8(ascii: "\\") else {
                bytes.append((source[index], false))
                index += 1
                continue
            }

            index += 1
            // A backslash at the very end is ignored.
            guard index < source.count else { break }

            if let decimal = decimal(source[index...]) {
                bytes.append((decimal, true))
                index += 3
            } else {
                bytes.append((source[index], true))
                index += 1
            }
        }

        return bytes
    }

    /// Returns the byte that three decimal digits stand for, or nil. Values above 255 wrap around.
    private static func decimal(_ digits: ArraySlice<UInt8>) -> UInt8? {
        let three = digits.prefix(3)
        guard three.count == 3, three.allSatisfy({ (0x30...0x39).contains($0) }) else { return nil }
        return three.reduce(0) { $0 &* 10 &+ ($1 - 0x30) }
    }
}
