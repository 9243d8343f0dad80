// SPDX-License-Identifier: MIT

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
        name.utf8.allSatisfy(\.isHostNameByte)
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
