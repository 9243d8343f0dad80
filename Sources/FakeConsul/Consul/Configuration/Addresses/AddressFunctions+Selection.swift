// SPDX-License-Identifier: MIT

extension AddressFunctions {
    typealias Condition = @Sendable (InterfaceAddress) -> Bool

    /// - Parameter mode: `include` for the addresses that match, `exclude` for the others.
    func filtered(
        _ addresses: [InterfaceAddress],
        _ mode: String,
        _ selector: String,
        _ value: String
    ) throws(FormatError) -> [InterfaceAddress] {
        let parts = value.split(separator: "|", omittingEmptySubsequences: false).map(String.init)
        let matches: (InterfaceAddress) -> Bool
        switch selector.lowercased() {
        case "address":
            matches = try expression(value, "address") { $0.network.text }
        case "name":
            matches = try expression(value, "name") { $0.interface }
        case "port":
            matches = try expression(value, "port") { _ in "0" }
        case "flag", "flags":
            matches = try flags(value.lowercased())
        case "network":
            matches = Self.contained(
                in: try parts.map { (text) throws(FormatError) in
                    if let network = IPNetwork(text) {
                        return network
                    }
                    if let address = IPAddress(text) {
                        return IPNetwork(address, prefixLength: 128)
                    }

                    throw FormatError("unable to create an IP address from \(AddressTemplate.quoted(text))")
                }
            )
        case "rfc", "rfcs":
            let networks = try parts.map { (text) throws(FormatError) -> [IPNetwork] in
                guard let number = UInt64(text) else {
                    throw FormatError("unable to parse RFC number \(GoQuote.quote(text))")
                }

                if let known = KnownNetworks.rfc(number) {
                    return known
                }

                throw FormatError("unsupported RFC \(number)")
            }
            matches = Self.contained(in: networks.flatMap { $0 })
        case "size":
            guard let size = UInt8(value), size <= 128 else {
                throw FormatError("invalid exclude size argument (\(GoQuote.quote(value)))")
            }
            matches = { $0.network.prefixLength == Int(size) }
        case "type":
            let types = parts.map { $0.lowercased() }
            for type in types where !["ip", "ipv4", "ipv6", "unix"].contains(type) {
                throw FormatError("unsupported type \(GoQuote.quote(type)) \(GoQuote.quote(value))")
            }
            matches = { types.contains("ip") || types.contains($0.isV4 ? "ipv4" : "ipv6") }
        default:
            throw FormatError("invalid \(mode) selector \(GoQuote.quote(selector))")
        }

        return addresses.filter { matches($0) == (mode == "include") }
    }

    private func expression(
        _ pattern: String,
        _ kind: String,
        _ text: @escaping (InterfaceAddress) -> String
    ) throws(FormatError) -> (InterfaceAddress) -> Bool {
        let expression = try attempt(
            RegularExpression(pattern),
            failure: "unable to compile \(kind) regexp \(AddressTemplate.quoted(pattern))"
        )
        return { expression.isMatch(text($0)) }
    }

    private static func contained(in networks: [IPNetwork]) -> (InterfaceAddress) -> Bool {
        { address in networks.contains { $0.contains(address.network) } }
    }

    // MARK: Flags

    /// An address matches if its interface has all given interface flags, or if it is of one of the given kinds.
    private func flags(_ text: String) throws(FormatError) -> (InterfaceAddress) -> Bool {
        var wanted: InterfaceAddress.Flags?
        var kinds: [Condition] = []
        for part in text.split(separator: "|", omittingEmptySubsequences: false) {
            let name = String(part)
            let flag = Self.interfaceFlags[name]
            let kind = Self.kinds[name]
            try reject(
                if: flag == nil && kind == nil,
                "unknown interface flag: \(AddressTemplate.quoted(name))"
            )

            if let kind {
                kinds.append(kind)
            }
            if let flag {
                wanted = name == "down" ? (wanted ?? []).subtracting(flag) : (wanted ?? []).union(flag)
            }
        }

        return { [wanted, kinds] address in
            wanted.map { address.flags.isSuperset(of: $0) } ?? false || kinds.contains { $0(address) }
        }
    }

    private static let interfaceFlags: [String: InterfaceAddress.Flags] = [
        "broadcast": .broadcast,
        "loopback": .loopback,
        "multicast": .multicast,
        "point-to-point": .pointToPoint,
        "up": .up,
        "down": .up,
    ]

    private static let kinds: [String: Condition] = [
        "forwardable": { !KnownNetworks.isNotForwardable($0.network) },
        "loopback": { $0.address.isLoopback },
        "multicast": { isMulticast($0.address) },
        "unspecified": { $0.address.isUnspecified },
        "link-local unicast": { isLinkLocal($0.address) },
        "link-local multicast": {
            $0.address.v4.map { $0 >> 8 == 0xe00000 } ?? ($0.address.high >> 48 & 0xff0f == 0xff02)
        },
        "interface-local multicast": { $0.address.v4 == nil && $0.address.high >> 48 & 0xff0f == 0xff01 },
        "global unicast": { interface in
            let ip = interface.address
            let isSpecial = ip.isUnspecified || ip.isLoopback || ip.v4 == 0xffff_ffff
            return !isSpecial && !isMulticast(ip) && !isLinkLocal(ip)
        },
    ]

    private static func isMulticast(_ ip: IPAddress) -> Bool {
        ip.v4.map { $0 >> 28 == 0xe } ?? (ip.high >> 56 == 0xff)
    }

    private static func isLinkLocal(_ ip: IPAddress) -> Bool {
        ip.v4.map { $0 >> 16 == 0xa9fe } ?? (ip.high >> 54 == 0x3fa)
    }

    // MARK: Sorting

    func sorted(
        _ addresses: [InterfaceAddress],
        by criteria: String
    ) throws(FormatError) -> [InterfaceAddress] {
        var comparisons: [(InterfaceAddress, InterfaceAddress) -> Int] = []
        for part in criteria.split(separator: ",", omittingEmptySubsequences: false) {
            let clause = String(part).trimmingWhitespace().lowercased()
            let descends = clause.hasPrefix("-")
            guard let comparison = comparison(descends || clause.hasPrefix("+") ? String(clause.dropFirst()) : clause)
            else {
                throw FormatError("unknown sort type: \(GoQuote.quote(String(part)))")
            }

            comparisons.append { descends ? -comparison($0, $1) : comparison($0, $1) }
        }

        let order = addresses.enumerated().sorted { a, b in
            let difference = comparisons.lazy.map { $0(a.element, b.element) }.first { $0 != 0 } ?? 0
            return difference == 0 ? a.offset < b.offset : difference < 0
        }

        return order.map(\.element)
    }

    private func comparison(_ name: String) -> ((InterfaceAddress, InterfaceAddress) -> Int)? {
        func order<Key: Comparable>(_ a: Key, _ b: Key) -> Int {
            guard a != b else { return 0 }
            return a < b ? -1 : 1
        }

        func first(_ isFirst: @escaping (InterfaceAddress) -> Bool) -> (InterfaceAddress, InterfaceAddress) -> Int {
            { order(isFirst($0) ? 0 : 1, isFirst($1) ? 0 : 1) }
        }

        switch name {
        case "address":
            return { $0.isV4 == $1.isV4 ? order($0.address, $1.address) : 0 }
        case "default":
            return first { [name = interfaces.defaultInterface] in $0.interface == name }
        case "name":
            return { order($0.interface, $1.interface) }
        case "port":
            return { _, _ in 0 }
        case "private":
            return first { address in
                (KnownNetworks.rfc(6890) ?? []).contains { $0.contains(address.network) }
            }
        case "size":
            return { $0.isV4 == $1.isV4 ? order($0.network.prefixLength, $1.network.prefixLength) : 0 }
        case "type":
            return first(\.isV4)
        default:
            return nil
        }
    }

    /// Removes consecutive duplicates, by address or by name.
    func unique(
        _ addresses: [InterfaceAddress],
        by selector: String
    ) throws(FormatError) -> [InterfaceAddress] {
        let isByName = selector.lowercased() == "name"
        try reject(
            if: !isByName && selector.lowercased() != "address",
            "unsupported unique constraint \(AddressTemplate.quoted(selector))"
        )

        return addresses.reduce(into: []) { kept, address in
            let isRepeated = kept.last.map {
                isByName ? $0.interface == address.interface : $0.network == address.network
            }
            if isRepeated != true {
                kept.append(address)
            }
        }
    }
}
