// SPDX-License-Identifier: MIT

/// The functions that go-sockaddr adds to templates, for the interfaces of a machine.
struct AddressFunctions {
    let interfaces: NetworkInterfaces

    typealias Value = AddressTemplate.Value

    static let names = [
        "GetAllInterfaces", "GetDefaultInterfaces", "GetPrivateInterfaces", "GetPublicInterfaces", "sort", "exclude",
        "include", "attr", "join", "limit", "offset", "unique", "math", "GetPrivateIP", "GetPrivateIPs", "GetPublicIP",
        "GetPublicIPs", "GetInterfaceIP", "GetInterfaceIPs",
    ]

    func call(_ name: String, with values: [Value]) throws(FormatError) -> Value {
        let arguments = Arguments(name: name, values: values)
        do throws(FormatError) {
            if name.hasPrefix("Get") {
                return try source(name, arguments)
            }
            if name == "join" || name == "attr" {
                return .string(try attributes(arguments))
            }

            return .addresses(try selected(arguments))
        } catch {
            throw FormatError("error calling \(name): \(error.message)")
        }
    }

    private func source(_ name: String, _ arguments: Arguments) throws(FormatError) -> Value {
        let all = interfaces.addresses
        if name.hasPrefix("GetInterfaceIP") {
            try arguments.expect(1)
            let named = try filtered(all, "include", "name", try arguments.string(0))
            guard name == "GetInterfaceIP" else { return ips(try sorted(named, by: "type,size")) }
            let forwardable = try filtered(named, "include", "flags", "forwardable")
            return ips(try sorted(forwardable, by: "type,size").prefix(1))
        }

        try arguments.expect(0)
        switch name {
        case "GetAllInterfaces":
            return .addresses(all)
        case "GetDefaultInterfaces":
            return .addresses(all.filter { $0.interface == interfaces.defaultInterface })
        case "GetPrivateInterfaces":
            return .addresses(try routable(all, "include"))
        case "GetPublicInterfaces":
            return .addresses(try routable(all, "exclude"))
        case "GetPrivateIP":
            return ips(try routable(all, "include").prefix(1))
        case "GetPublicIP":
            return ips(try routable(all, "exclude").prefix(1))
        case "GetPrivateIPs":
            let found = try filtered(try sorted(all, by: "type,size"), "include", "rfc", "6890")
            return ips(found.filter { !KnownNetworks.isNotForwardable($0.network) })
        default:
            return ips(try filtered(try sorted(all, by: "type,size"), "exclude", "rfc", "6890"))
        }
    }

    /// Returns the addresses that other machines may be able to reach. Their interfaces are up, and the default route's
    /// interface comes first.
    ///
    /// - Parameter mode: `include` for private addresses (RFC 6890), `exclude` for public ones.
    private func routable(
        _ addresses: [InterfaceAddress],
        _ mode: String
    ) throws(FormatError) -> [InterfaceAddress] {
        let forwardable = try filtered(addresses, "include", "flags", "forwardable")
        let ordered = try sorted(
            try filtered(forwardable, "include", "flags", "up"),
            by: "default,type,size"
        )
        return try filtered(ordered, mode, "rfc", "6890")
    }

    private func ips(_ addresses: some Collection<InterfaceAddress>) -> Value {
        .string(addresses.map(\.address.description).joined(separator: " "))
    }

    private func attributes(_ arguments: Arguments) throws(FormatError) -> String {
        let name = try arguments.string(0)
        if arguments.name == "attr",
            arguments.values.count == 2,
            case .address(let address) = arguments.values[1]
        {
            return try address.attribute(name)
        }

        if arguments.name == "attr" {
            return try arguments.addresses(2).first?.attribute(name) ?? ""
        }

        let texts = try arguments.addresses(3).map { (address) throws(FormatError) in
            try address.attribute(name)
        }
        return texts.joined(separator: try arguments.string(1))
    }

    private func selected(_ arguments: Arguments) throws(FormatError) -> [InterfaceAddress] {
        switch arguments.name {
        case "sort":
            return try sorted(try arguments.addresses(2), by: try arguments.string(0))
        case "unique":
            return try unique(try arguments.addresses(2), by: try arguments.string(0))
        case "limit":
            return Array(try arguments.addresses(2).prefix(max(0, try arguments.number(0))))
        case "offset":
            let number = try arguments.number(0)
            let addresses = try arguments.addresses(2)
            try reject(
                if: number.magnitude > addresses.count,
                "unable to seek past the end of the interface array: offset (\(number.magnitude)) exceeds "
                    + "the number of interfaces (\(addresses.count))"
            )
            return Array(number < 0 ? addresses.suffix(-number) : addresses.dropFirst(number))
        case "math":
            let operation = try arguments.string(0)
            let value = try arguments.string(1)
            return try arguments.addresses(3).map { (address) throws(FormatError) in
                try address.calculated(operation, value)
            }
        default:
            let addresses = try arguments.addresses(3)
            return try filtered(
                addresses,
                arguments.name,
                try arguments.string(0),
                try arguments.string(1)
            )
        }
    }

    private struct Arguments {
        let name: String
        let values: [Value]

        func expect(_ count: Int) throws(FormatError) {
            try reject(
                if: values.count != count,
                "wrong number of args for \(name): want \(count) got \(values.count)"
            )
        }

        func string(_ index: Int) throws(FormatError) -> String {
            if values.indices.contains(index), case .string(let text) = values[index] {
                return text
            }
            throw FormatError("wrong type for value; expected string")
        }

        func number(_ index: Int) throws(FormatError) -> Int {
            if values.indices.contains(index), case .number(let number) = values[index] {
                return number
            }
            throw FormatError("expected integer")
        }

        func addresses(_ count: Int) throws(FormatError) -> [InterfaceAddress] {
            try expect(count)
            if case .addresses(let addresses)? = values.last {
                return addresses
            }
            throw FormatError("wrong type for value; expected sockaddr.IfAddrs")
        }
    }
}
