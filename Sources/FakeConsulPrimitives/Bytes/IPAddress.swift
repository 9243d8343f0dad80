// SPDX-License-Identifier: MIT

/// An IP address like Go's `net.IP`: 128 bits. An IPv4 address is in the last 32 bits, after `::ffff:`.
package struct IPAddress: Hashable, Sendable, Comparable {
    package let high: UInt64
    package let low: UInt64

    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }
}

extension IPAddress {
    /// Creates an IPv4 address from its bits.
    package init(v4 bits: UInt32) {
        high = 0
        low = 0xffff_0000_0000 | UInt64(bits)
    }

    /// Creates an IPv4 address from 4 bytes or an IPv6 address from 16. Returns nil for other lengths.
    package init?(bytes: some Collection<UInt8>) {
        switch bytes.count {
        case 4:
            self.init(v4: bytes.reduce(0) { $0 << 8 | UInt32($1) })
        case 16:
            self.init(
                high: bytes.prefix(8).reduce(0) { $0 << 8 | UInt64($1) },
                low: bytes.dropFirst(8).reduce(0) { $0 << 8 | UInt64($1) }
            )
        default:
            return nil
        }
    }

    package var v4: UInt32? { high == 0 && low >> 32 == 0xffff ? UInt32(truncatingIfNeeded: low) : nil }

    package var bytes: [UInt8] { v4?.bigEndianBytes ?? high.bigEndianBytes + low.bigEndianBytes }

    package var isUnspecified: Bool { self == Self.anyV4 || self == Self.anyV6 }
    package var isLoopback: Bool { v4.map { $0 >> 24 == 127 } ?? (high == 0 && low == 1) }
    /// True for multicast addresses, and for the IPv4 addresses above them, which include the broadcast address.
    package var isMulticastOrReserved: Bool { v4.map { $0 >> 24 >= 224 } ?? (high >> 56 == 0xff) }

    package static let anyV4 = IPAddress(v4: 0)
    package static let anyV6 = IPAddress(high: 0, low: 0)
    package static let loopbackV4 = IPAddress(v4: 0x7f00_0001)

    package static func < (a: Self, b: Self) -> Bool {
        (a.high, a.low) < (b.high, b.low)
    }
}

// MARK: Text

extension IPAddress: CustomStringConvertible {
    package var description: String {
        if let v4 {
            return "\(v4 >> 24).\(v4 >> 16 & 0xff).\(v4 >> 8 & 0xff).\(v4 & 0xff)"
        }

        let groups = [high, low].flatMap { word in
            [48, 32, 16, 0].map { UInt16(truncatingIfNeeded: word >> $0) }
        }
        guard let gap = Self.longestRunOfZeros(groups) else { return Self.text(groups[...]) }
        return Self.text(groups[..<gap.lowerBound]) + "::" + Self.text(groups[gap.upperBound...])
    }

    package func description(port: Int) -> String {
        description.withPort(port)
    }

    private static func text(_ groups: ArraySlice<UInt16>) -> String {
        groups.map { String($0, radix: 16) }.joined(separator: ":")
    }

    /// Returns the longest run of at least two zero groups. In a tie, the first run wins.
    private static func longestRunOfZeros(_ groups: [UInt16]) -> Range<Int>? {
        var best = 0..<1
        var start = 0
        while start < groups.count {
            var end = start
            while end < groups.count, groups[end] == 0 {
                end += 1
            }

            if end - start > best.count {
                best = start..<end
            }

            start = max(end, start + 1)
        }

        return best.count > 1 ? best : nil
    }

    /// Parses an address like Go's `net.ParseIP`: no zone, and no leading zeros in IPv4.
    package init?(_ text: String) {
        if let bits = Self.parseV4(text.utf8[...]) {
            self.init(v4: bits)
        } else if let groups = Self.parseV6(text.utf8[...]) {
            let words = [groups.prefix(4), groups.dropFirst(4)].map {
                $0.reduce(UInt64(0)) { $0 << 16 | UInt64($1) }
            }
            self.init(high: words[0], low: words[1])
        } else {
            return nil
        }
    }

    private static func parseV4(_ text: Substring.UTF8View) -> UInt32? {
        let parts = text.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 4 else { return nil }

        var bits: UInt32 = 0
        for part in parts {
            guard (1...3).contains(part.count),
                part.allSatisfy({ (0x30...0x39).contains($0) }),
                part.count == 1 || part.first != UInt8(ascii: "0")
            else {
                return nil
            }

            let value = part.reduce(0) { $0 * 10 + UInt32($1 - 0x30) }
            guard value <= 255 else { return nil }
            bits = bits << 8 | value
        }

        return bits
    }

    private static func parseV6(_ text: Substring.UTF8View) -> [UInt16]? {
        guard text.count <= 45, text.contains(UInt8(ascii: ":")) else { return nil }
        guard let gap = text.indices.first(where: { text[$0...].starts(with: "::".utf8) }) else {
            guard let groups = parseGroups(text), groups.count == 8 else { return nil }
            return groups
        }

        let before = text[..<gap]
        let after = text[gap...].dropFirst(2)
        guard let head = before.isEmpty ? [] : parseGroups(before, mayEndInV4: false),
            let tail = after.isEmpty ? [] : parseGroups(after),
            head.count + tail.count < 8
        else {
            return nil
        }

        return head + Array(repeating: 0, count: 8 - head.count - tail.count) + tail
    }

    private static func parseGroups(_ text: Substring.UTF8View, mayEndInV4: Bool = true) -> [UInt16]? {
        var groups: [UInt16] = []
        let parts = text.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        for (index, part) in parts.enumerated() {
            if mayEndInV4, index == parts.count - 1, let v4 = parseV4(part) {
                groups += [UInt16(truncatingIfNeeded: v4 >> 16), UInt16(truncatingIfNeeded: v4)]
                continue
            }

            guard (1...4).contains(part.count),
                part.first != UInt8(ascii: "+"),
                part.first != UInt8(ascii: "-"),
                let value = UInt16(String(decoding: part, as: UTF8.self), radix: 16)
            else {
                return nil
            }

            groups.append(value)
        }

        return groups.count <= 8 ? groups : nil
    }
}

extension String {
    /// Returns the host with a port, like Go's `net.JoinHostPort`: an IPv6 address is in brackets.
    package func withPort(_ port: some CustomStringConvertible) -> String {
        utf8.contains(UInt8(ascii: ":")) ? "[\(self)]:\(port)" : "\(self):\(port)"
    }
}

/// A block of IP addresses, or an address within its network: an address and the length of the network's prefix.
package struct IPNetwork: Hashable, Sendable {
    package let address: IPAddress
    /// At most 32 for IPv4, 128 for IPv6.
    package let prefixLength: Int

    package init(_ address: IPAddress, prefixLength: Int) {
        self.address = address
        self.prefixLength = min(max(0, prefixLength), address.v4 == nil ? 128 : 32)
    }

    /// Parses a block in CIDR notation, like Go's `net.ParseCIDR`.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, let address = IPAddress(String(parts[0])) else { return nil }

        // Unlike in Go, an IPv4 address written as IPv6 (`::ffff:1.2.3.4`) is IPv4, so its prefix has at most 32 bits.
        guard !parts[1].isEmpty,
            parts[1].utf8.allSatisfy({ (0x30...0x39).contains($0) }),
            let bits = Int(parts[1]),
            bits <= (address.v4 == nil ? 128 : 32)
        else {
            return nil
        }

        self.init(address, prefixLength: bits)
    }

    package var isV4: Bool { address.v4 != nil }

    package var first: IPAddress { masked { $0 & $1 } }

    package var last: IPAddress { masked { $0 | ~$1 } }

    package var mask: IPAddress {
        isV4
            ? IPAddress(v4: UInt32(truncatingIfNeeded: maskWords.low))
            : IPAddress(high: maskWords.high, low: maskWords.low)
    }

    package func contains(_ other: IPAddress) -> Bool {
        isV4 == (other.v4 != nil) && first <= other && other <= last
    }

    package func contains(_ other: IPNetwork) -> Bool {
        contains(other.first) && contains(other.last)
    }

    private var maskWords: (high: UInt64, low: UInt64) {
        let bits = isV4 ? prefixLength + 96 : prefixLength
        return (high: Self.ones(min(bits, 64)), low: Self.ones(max(bits - 64, 0)))
    }

    private static func ones(_ count: Int) -> UInt64 {
        count == 0 ? 0 : UInt64.max << UInt64(64 - count)
    }

    private func masked(_ combine: (UInt64, UInt64) -> UInt64) -> IPAddress {
        let mask = maskWords
        return IPAddress(high: combine(address.high, mask.high), low: combine(address.low, mask.low))
    }
}

extension IPNetwork: CustomStringConvertible {
    package var description: String { "\(address)/\(prefixLength)" }
}
