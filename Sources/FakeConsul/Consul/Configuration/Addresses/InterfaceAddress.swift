// SPDX-License-Identifier: MIT

struct InterfaceAddress: Sendable {
    let interface: String
    let network: IPNetwork
    let flags: Flags

    var address: IPAddress { network.address }
    var isV4: Bool { network.isV4 }

    struct Flags: OptionSet, Sendable {
        let rawValue: UInt8

        static let up = Flags(rawValue: 1)
        static let broadcast = Flags(rawValue: 2)
        static let loopback = Flags(rawValue: 4)
        static let pointToPoint = Flags(rawValue: 8)
        static let multicast = Flags(rawValue: 16)
    }
}

struct NetworkInterfaces: Sendable {
    let addresses: [InterfaceAddress]
    /// The interface of the default route; empty if there is none.
    var defaultInterface = ""

    /// The private IPv4 addresses of interfaces that are up. Loopback addresses are included only if there are no
    /// others (ipaddr.GetPrivateIPv4).
    var privateV4: [IPAddress] {
        let active = addresses.filter { $0.flags.contains(.up) }
        let nonLoopback = active.filter { !$0.flags.contains(.loopback) }
        return (nonLoopback.isEmpty ? active : nonLoopback).map(\.address).filter {
            $0.v4 != nil && KnownNetworks.isPrivate($0)
        }
    }

    /// The public IPv6 addresses (ipaddr.GetPublicIPv6).
    var publicV6: [IPAddress] {
        addresses.map(\.address).filter { $0.v4 == nil && !KnownNetworks.isPrivate($0) }
    }
}

extension IPNetwork {
    /// The network in go-sockaddr's format, which omits the prefix length of a single address.
    var text: String { prefixLength == (isV4 ? 32 : 128) ? address.description : description }
}

// MARK: Templates

extension InterfaceAddress {
    func attribute(_ name: String) throws(FormatError) -> String {
        switch name.lowercased() {
        case "name":
            return interface
        case "flags":
            return flagNames
        case "string":
            return network.text
        case "type":
            return isV4 ? "IPv4" : "IPv6"
        case "port":
            return "0"
        case "host", "address":
            return address.description
        case "mask_bits":
            return String(network.prefixLength)
        case "netmask":
            return network.mask.description
        case "network":
            return network.first.description
        case "octets":
            return address.bytes.map { String($0) }.joined(separator: " ")
        case "hex":
            return Hex.encode(address.bytes)
        case "binary":
            return address.bytes.map { String(String(Int($0) + 256, radix: 2).dropFirst()) }.joined()
        case "first_usable":
            return usable.first.description
        case "last_usable":
            return usable.last.description
        case "broadcast" where isV4:
            return network.last.description
        case "uint32" where isV4:
            return String(address.v4 ?? 0)
        case "size" where isV4:
            return String(1 << (32 - network.prefixLength))
        default:
            throw FormatError("unsupported attribute name \(GoQuote.quote(name))")
        }
    }

    private var usable: (first: IPAddress, last: IPAddress) {
        guard let first = network.first.v4, let last = network.last.v4, network.prefixLength < 31 else {
            return (network.first, network.last)
        }
        return (IPAddress(v4: first &+ 1), IPAddress(v4: last &- 1))
    }

    private var flagNames: String {
        let names: [(Flags, String)] = [
            (.up, "up"),
            (.broadcast, "broadcast"),
            (.loopback, "loopback"),
            (.pointToPoint, "pointtopoint"),
            (.multicast, "multicast"),
        ]

        let set = names.filter { flags.contains($0.0) }.map(\.1)
        return set.isEmpty ? "0" : set.joined(separator: "|")
    }

    /// Returns the result of the `math` function, for IPv4 only: the address with an offset or a mask applied.
    func calculated(_ operation: String, _ value: String) throws(FormatError) -> InterfaceAddress {
        let quoted = GoQuote.quote(operation)
        guard let bits = address.v4 else { throw FormatError("unsupported type for operation \(quoted)") }

        let unreadable = "unable to convert \(GoQuote.quote(value)) to int for operation \(quoted)"
        let kind = operation.lowercased()
        switch kind {
        case "address", "network":
            try reject(
                if: !value.hasPrefix("+") && !value.hasPrefix("-"),
                "sign (+/-) is required for operation \(quoted)"
            )

            guard let number = Int64(value),
                number.magnitude < 1 << 32
            else {
                throw FormatError(unreadable)
            }

            if kind == "address" {
                return moved(
                    to: bits &+ UInt32(truncatingIfNeeded: number),
                    prefixLength: network.prefixLength
                )
            }

            let mask = network.mask.v4 ?? 0
            let wrapped = number >= 0 ? number : 1 + number + Int64(~mask)
            return moved(
                to: (bits & mask) &+ (UInt32(truncatingIfNeeded: wrapped) & ~mask),
                prefixLength: network.prefixLength
            )
        case "mask":
            guard let size = UInt32(value) else { throw FormatError(unreadable) }
            try reject(
                if: size > 32,
                "parameter for operation \(quoted) on ipv4 addresses must be between 0 and 32"
            )
            let masked = IPNetwork(address, prefixLength: Int(size)).first.v4 ?? 0
            return moved(to: masked, prefixLength: min(Int(size), network.prefixLength))
        default:
            throw FormatError("unsupported math operation: \(quoted)")
        }
    }

    private func moved(to bits: UInt32, prefixLength: Int) -> InterfaceAddress {
        let network = IPNetwork(IPAddress(v4: bits), prefixLength: prefixLength)
        return InterfaceAddress(interface: interface, network: network, flags: flags)
    }
}

/// The address blocks that Consul considers private, and the RFC blocks for address templates.
enum KnownNetworks {
    static func isPrivate(_ address: IPAddress) -> Bool {
        networks(
            """
            10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 192.168.0.0/16
            ::1/128 fe80::/10 fc00::/7 fec0::/10 2001:db8::/32
            """
        ).contains { $0.contains(address) }
    }

    /// Returns the blocks that an RFC reserves, or nil if go-sockaddr does not know the RFC.
    static func rfc(_ number: UInt64) -> [IPNetwork]? {
        rfcs["\(number)"].map(networks)
    }

    static func isNotForwardable(_ network: IPNetwork) -> Bool {
        networks(
            """
            0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 192.0.0.0/24 192.0.2.0/24 198.51.100.0/24 203.0.113.0/24 240.0.0.0/4
            255.255.255.255/32 ::1/128 ::/128 2001:db8::/32 2001:10::/28 fe80::/10
            """
        ).contains { $0.contains(network) }
    }

    private static func networks(_ text: String) -> [IPNetwork] {
        text.split { $0 == " " || $0 == "\n" }.compactMap { IPNetwork(String($0)) }
    }

    private static let rfcs = Dictionary(
        uniqueKeysWithValues: BuiltInFile.lines(of: "rfc-networks.txt").map { ($0, $1) }
    )
}
