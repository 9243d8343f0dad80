// SPDX-License-Identifier: MIT

/// The subject of a watch: a type with its parameters.
package struct WatchSubject {
    package let type: String
    package let path: String
    package let query: [(name: String, value: String)]
    /// The type of the state in Consul's Go client, which handlers get.
    private let shape: JSONValue
    /// Events have no state: each report has the new ones. Their index is a hash, which does not grow.
    var isEvents: Bool { type == "event" }
    /// True if the state is local to the agent, which uses hash-based blocking instead of an index.
    var hasHash: Bool { type == "agent_service" }

    /// - Parameter tags: the values of `tag`, which may be repeated.
    package init(_ type: String, _ parameters: [String: String], tags: [String]) throws(FormatError) {
        let value = { PercentEncoding.encodePath(String((parameters[$0] ?? "").drop { $0 == "/" })) }
        let (own, path): ([String], String)
        var shape = JSONValue.null
        switch type {
        case "key":
            own = ["stale", "key"]
            path = "kv/" + value("key")
            shape = .array([.string("KVPair")])
        case "keyprefix":
            own = ["stale", "prefix"]
            path = "kv/" + value("prefix")
            shape = .array([.string("KVPair")])
        case "services":
            own = ["stale", "filter"]
            path = "catalog/services"
        case "nodes":
            own = ["stale", "filter"]
            path = "catalog/nodes"
            shape = .array([.string("Node")])
        case "service":
            own = ["stale", "filter", "service", "tag", "passingonly"]
            path = "health/service/" + value("service")
            shape = .array([.string("ServiceEntry")])
        case "checks":
            own = ["stale", "filter", "service", "state"]
            shape = .array([.string("HealthCheck")])
            let state = parameters["state"] == nil ? "any" : value("state")
            path = "health/" + (parameters["service"] == nil ? "state/" + state : "checks/" + value("service"))
        case "event":
            own = ["name"]
            path = "event/list"
            shape = .array([.string("UserEvent")])
        case "agent_service":
            own = ["service_id"]
            path = "agent/service/" + value("service_id")
            shape = .string("AgentService")
        default:
            throw FormatError("Unsupported watch type: \(type)")
        }

        if let name = ["key": "key", "keyprefix": "prefix", "service": "service"][type],
            parameters[name] == nil
        {
            throw FormatError("Must specify a single \(name) to watch")
        }

        if type == "checks", parameters["service"] != nil, parameters["state"] != nil {
            throw FormatError("Cannot specify service and state")
        }

        let others = parameters.keys.filter { !own.contains($0) }.sorted()
        if !others.isEmpty {
            throw FormatError("Invalid parameters: [\(others.joined(separator: " "))]")
        }

        var query = tags.map { (name: "tag", value: $0) }
        for name in ["stale", "filter", "name"] {
            if let value = parameters[name] {
                query.append((name, value))
            }
        }

        if type == "keyprefix" {
            query.append(("recurse", ""))
        }
        if parameters["passingonly"] == "true" {
            query.append(("passing", "1"))
        }

        self.type = type
        self.path = "/v1/" + path
        self.query = query
        self.shape = shape
    }

    /// Returns the result in a response, as Consul's Go client has it; nil if the response is an error.
    func result(status: Int, body: [UInt8]) -> JSONValue? {
        if status == 404, type.hasPrefix("key") {
            return .null
        }

        guard status == 200, let result = JSONValue.reading(body)?.shaped(like: shape) else { return nil }
        return type == "key" ? result.elements.first ?? .null : result
    }
}

extension WatchSubject {
    /// The types of Consul's Go client: their members in order, with their default values. Members with a question mark
    /// are left out if they are empty. `{}` stands for any members, and a name for its type.
    fileprivate static let types = JSONValue.reading(BuiltInFile.named("client-types.json")?.content ?? []) ?? .null
}

extension JSONValue {
    /// The value with the members of a template, in their order. See `WatchSubject.types`.
    fileprivate func shaped(like template: JSONValue) -> JSONValue {
        switch (self, WatchSubject.types[template.text] ?? template) {
        case (.array(let elements), .array(let templates)):
            return .array(elements.map { $0.shaped(like: templates.first ?? .null) })
        case (.object(let own), .object(let members)):
            let members = members.isEmpty ? own.map { ($0.name + "?", .null) } : members
            return .object(
                members.compactMap { name, defaultValue in
                    guard name.hasSuffix("?") else {
                        return (name, self[name]?.shaped(like: defaultValue) ?? defaultValue)
                    }
                    let name = String(name.dropLast())
                    let value = self[name]?.shaped(like: defaultValue) ?? .null
                    return ["null", "false", "0", "\"\"", "[]"].contains(value.orderedJSON) ? nil : (name, value)
                }
            )
        default:
            return self
        }
    }
}
