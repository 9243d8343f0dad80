// SPDX-License-Identifier: MIT

/// A domain name in the uncompressed wire format: length-prefixed labels, followed by a zero byte.
///
/// In text, dots separate the labels. A special character is escaped with a backslash, an unprintable byte is written
/// as a backslash and three decimal digits (RFC 1035 §5.1).
struct DNSName: Hashable, Sendable {
    let wire: [UInt8]
    /// False if the name cannot be sent, because a label is empty or longer than 63 bytes.
    let isValid: Bool

    static let root = DNSName(wire: [0])

    init(wire: [UInt8], isValid: Bool = true) {
        self.wire = wire
        self.isValid = isValid
    }

    init(_ text: String) {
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

    var isRoot: Bool { wire.count == 1 }

    var text: String {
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

    var labels: [String] {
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

    /// The name in lower case. Only ASCII letters change (RFC 4343). Length bytes are unaffected, because they are
    /// below 65, the code of `A`.
    var lowercased: DNSName {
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
    var labelStarts: [Int] {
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
enum DNSEscapes {
    static func bytes(of text: String) -> [(byte: UInt8, isEscaped: Bool)] {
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

enum DNSText {
    static func fullyQualified(_ name: String) -> String {
        guard name.utf8.last == UInt8(ascii: ".") else { return name + "." }
        // After an odd number of backslashes, the dot is escaped and does not end the name.
        let backslashes = name.utf8.dropLast().reversed().prefix { $0 == UInt8(ascii: "\\") }.count
        return backslashes % 2 == 0 ? name : name + "."
    }

    /// Returns true if the name has only host name characters. Otherwise, a server with this node name gets no NS
    /// record (`consul agent/dns InvalidNameRe`).
    static func isValidHostName(_ name: String) -> Bool {
        name.utf8.allSatisfy(AgentConfiguration.isHostNameByte)
    }

    /// Returns `key=value` (RFC 1464), or only the value if the key begins with `rfc1035-`.
    static func meta(_ key: String, _ value: String) -> [UInt8] {
        let isPlain = key.lowercased().hasPrefix("rfc1035-")
        return DNSEscapes.bytes(of: isPlain ? value : pair(key, value)).map(\.byte)
    }

    private static func pair(_ key: String, _ value: String) -> String {
        let key = Array(key.utf8)
        let leading = key.prefix { $0 == 0x20 }.count
        let trailing = leading == key.count ? 0 : key.reversed().prefix { $0 == 0x20 }.count
        var bytes: [UInt8] = []

        for (index, byte) in key.enumerated() {
            let isOuterSpace = index < leading || index >= key.count - trailing
            let isSpecial = byte == UInt8(ascii: "`") || byte == UInt8(ascii: "=")
            if isSpecial || isOuterSpace {
                bytes.append(UInt8(ascii: "`"))
            }
            bytes.append(byte)
        }

        bytes.append(UInt8(ascii: "="))
        for byte in value.utf8 {
            if byte == UInt8(ascii: "`") {
                bytes.append(byte)
            }
            bytes.append(byte)
        }

        return String(decoding: bytes, as: UTF8.self)
    }
}

/// Reverse names of addresses, such as `4.3.2.1.in-addr.arpa.`
enum DNSReverse {
    static func name(of address: IPAddress) -> String {
        if address.v4 != nil {
            return address.bytes.reversed().map { String($0) }.joined(separator: ".") + ".in-addr.arpa."
        }

        let digits = address.bytes.reversed().flatMap {
            [Hex.digit($0 & 0xf), 0x2e, Hex.digit($0 >> 4), 0x2e]
        }
        return String(decoding: digits, as: UTF8.self) + "ip6.arpa."
    }

    static func address(of name: String) -> String? {
        if name.hasSuffix(".in-addr.arpa.") {
            let rest = name.dropLast(".in-addr.arpa.".utf8.count)
            let parts = rest.split(separator: ".", omittingEmptySubsequences: false)
            let address = IPAddress(parts.reversed().joined(separator: "."))
            return address?.v4 == nil ? nil : address?.description
        }

        guard name.hasSuffix(".ip6.arpa.") else { return nil }

        let nibbles = name.dropLast(".ip6.arpa.".utf8.count).split(separator: ".", omittingEmptySubsequences: false)
        guard nibbles.count <= 64 else { return nil }

        let reversed = Array(nibbles.reversed())
        let groups = stride(from: 0, to: reversed.count / 4 * 4, by: 4).map {
            reversed[$0..<($0 + 4)].joined()
        }
        return IPAddress(groups.joined(separator: ":"))?.description
    }
}
