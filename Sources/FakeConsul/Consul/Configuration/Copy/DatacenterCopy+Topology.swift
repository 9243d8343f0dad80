// SPDX-License-Identifier: MIT

/// Topology files: the nodes, services and checks of a datacenter as JSON, with the field names of Consul's API.
extension DatacenterCopy {
    /// Fields that the copy replaces or derives, and those that may contain secrets.
    private static let omittedFields: Set<String> = [
        "CreateIndex", "ModifyIndex", "ServiceID", "ServiceName", "ServiceTags", "TaggedAddresses",
        "Output", "Definition", "Config", "EnvoyExtensions", "AccessLogs",
    ]

    /// The content of a topology file.
    package var topology: JSONValue {
        var members: [(name: String, value: JSONValue)] = [("Datacenter", .string(datacenter))]
        if !gaps.isEmpty {
            members.append(("Gaps", .array(gaps.map(JSONValue.string))))
        }
        members.append(("Nodes", .array((agents + externalNodes).map(Self.document))))
        return .object(members)
    }

    private static func document(of source: SourceNode) -> JSONValue {
        func documents(of checks: [HealthCheck]) -> JSONValue {
            .array(checks.map { .object($0.jsonMembers.filter { $0.name != "Node" }) })
        }

        let services = source.services.map { source in
            var service = source.service
            service.weights = service.weights == Weights() ? nil : service.weights
            return JSONValue.object(service.jsonMembers + [("Checks", documents(of: source.checks))])
        }

        let own: JSONMembers = [
            "Node": source.node.name,
            "Role": source.role.rawValue,
            "Version": source.version,
            "Failed": source.hasFailed,
        ]
        let others = source.node.jsonMembers.filter { $0.name != "Node" && $0.name != "Datacenter" }
        let lists = [(name: "Checks", value: documents(of: source.checks)), ("Services", .array(services))]
        return pruned(.object(own.document.members + others + lists))
    }

    /// Removes the omitted fields, and those with a zero value.
    private static func pruned(_ value: JSONValue) -> JSONValue {
        let zeroValues: [JSONValue] = [.null, .bool(false), .number("0"), .string(""), .array([]), .object([])]
        switch value {
        case .array(let elements):
            return .array(elements.map(pruned))
        case .object(let members):
            let kept = members.filter { !omittedFields.contains($0.name) }.map { name, value in
                (name: name, value: ["Meta", "Weights"].contains(name) ? value : pruned(value))
            }
            return .object(kept.filter { !zeroValues.contains($0.value) })
        default:
            return value
        }
    }

    // MARK: Reading

    init(topology: JSONValue) throws(FormatError) {
        let file = try JSONObjectReader.readStrictly(topology, "Topology") {
            (datacenter: $0.string("Datacenter"), gaps: $0.strings("Gaps") ?? [], nodes: $0.list("Nodes"))
        }

        let nodes = try file.nodes.map { (document) throws(FormatError) in
            try attempt(SourceNode(document), failure: "node \(GoQuote.quote(document.text("Node")))")
        }

        try self.init(datacenter: file.datacenter.isEmpty ? "dc1" : file.datacenter, nodes: nodes, data: .init())
        for gap in file.gaps {
            addNote(gap.hasSuffix(".") ? gap : gap + ".", isGap: true)
        }
    }
}

extension SourceNode {
    fileprivate init(_ document: JSONValue) throws(FormatError) {
        let (source, role, services, checks) = try JSONObjectReader.readStrictly(document, "Node") { object in
            (
                SourceNode(node: Node(&object), hasFailed: object.bool("Failed"), version: object.string("Version")),
                object.string("Role"),
                object.list("Services"),
                object.list("Checks")
            )
        }

        guard let role = Role(rawValue: role.isEmpty ? "client" : role) else {
            throw FormatError("Role must be server, client or external, not \(GoQuote.quote(role))")
        }

        self = source
        self.role = role
        try reject(if: !version.isEmpty && release == nil, "Version must be like 1.22.0, not \(GoQuote.quote(version))")
        self.checks = try self.checks(checks, of: NodeService())

        for document in services {
            var (service, checks) = try JSONObjectReader.readStrictly(document, "Service") {
                (NodeService(&$0), $0.list("Checks"))
            }
            service.id = service.id.isEmpty ? service.name : service.id
            service.weights = service.weights ?? Weights()
            self.services.append(SourceService(service: service, checks: try self.checks(checks, of: service)))
        }
    }

    private func checks(_ documents: [JSONValue], of service: NodeService) throws(FormatError) -> [HealthCheck] {
        try documents.map { (document) throws(FormatError) in
            var check = try JSONObjectReader.readStrictly(document, "Check") { HealthCheck(&$0) }
            for text in [check.interval, check.timeout] where !text.isEmpty && role != .external {
                _ = try attempt(GoDuration.parse(text), failure: "check \(GoQuote.quote(check.id))")
            }

            check.node = node.name
            check.serviceID = service.id
            check.serviceName = service.name
            check.serviceTags = service.tags
            check.status = check.status.name.isEmpty ? .passing : check.status
            return check
        }
    }
}

extension GoStruct {
    fileprivate var jsonMembers: [(name: String, value: JSONValue)] {
        var json = JSONWriter(.newest)
        write(to: &json)
        return JSONValue.reading(json.bytes)?.members ?? []
    }
}

extension JSONObjectReader {
    fileprivate static func readStrictly<Value>(
        _ document: JSONValue,
        _ name: String,
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(FormatError) -> Value {
        try read(document, .plain(name), rejectsUnknown: true, release: .newest, fields)
    }

    /// Reads a list without decoding its elements.
    fileprivate mutating func list(_ name: String) -> [JSONValue] {
        let value = interface(name) ?? .array([])
        guard case .array(let elements) = value else {
            reject("\(name) must be a list")
            return []
        }
        return elements
    }
}
