// SPDX-License-Identifier: MIT

/// A member of a gossip pool, as an agent sees it (serf's `Member`).
struct Member: Equatable, Sendable, JSONWritable {
    typealias Status = GossipStatus

    var name: String
    var address: String
    var port: Int
    var tags: StringMap
    var status = Status.alive

    /// The versions of the gossip protocol and of Consul's own messages in it, unchanged since Consul 1.0.
    private static let versions: [(name: StaticString, value: Int)] = [
        ("ProtocolMin", 1),
        ("ProtocolMax", 5),
        ("ProtocolCur", 2),
        ("DelegateMin", 2),
        ("DelegateMax", 5),
        ("DelegateCur", 4),
    ]

    /// The member as Go prints it in a log line.
    var logText: String {
        let pairs = tags.pairs.map { "\($0.key):\($0.value)" }.joined(separator: " ")
        let versions = Self.versions.map { String($0.value) }.joined(separator: " ")
        return "{\(name) \(address) \(port) map[\(pairs)] \(status) \(versions)}"
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Name", name)
            json.member("Addr", address)
            json.member("Port", port)
            json.member("Tags", tags)
            json.member("Status", status.rawValue)

            for (name, version) in Self.versions {
                json.member(name, version)
            }
        }
    }
}

extension Member: Filterable {
    static let filterSchema = FilterSchema(
        [
            ("Name", .string),
            ("Addr", .list(.uint(bits: 8))),
            ("Port", .uint(bits: 16)),
            ("Tags", .stringMap),
            ("Status", .int),
        ] + versions.map { (name: $0.name.description, kind: .uint(bits: 8)) }
    )

    func filterValue(_ field: String) -> FilterValue? {
        switch field {
        case "Name":
            return .string(name)
        case "Addr":
            return .list((IPAddress(address)?.bytes ?? []).map { .uint(UInt64($0)) })
        case "Port":
            return .uint(UInt64(max(0, port)))
        case "Tags":
            return .lookup(count: tags.count) { name in tags[name].map(FilterValue.string) }
        case "Status":
            return .int(status.rawValue)
        default:
            return Self.versions.first { $0.name.description == field }.map { .uint(UInt64($0.value)) }
        }
    }
}

extension Member: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .node(name))
    }
}
