// SPDX-License-Identifier: MIT

/// A template for policies. Consul has a fixed set of them.
struct ACLTemplate: JSONWritable, Sendable {
    let id: String
    let name: String
    let description: String
    /// True if the rules depend on the name of a service or node.
    let takesName: Bool
    /// Returns the rules for a name. Clients can read this text, so it must equal Consul's.
    let rules: @Sendable (String) -> String

    private init(
        _ number: Int,
        _ name: String,
        _ description: String,
        takesName: Bool = false,
        rules: @escaping @Sendable (String) -> String
    ) {
        id = ACLUUID.reservedPrefix + "0\(number)"
        self.name = "builtin/" + name
        self.description = description
        self.takesName = takesName
        self.rules = rules
    }

    static func named(_ name: String) -> ACLTemplate? {
        all.first { $0.name == name }
    }

    // MARK: Policies

    /// Returns the policy for a service or node.
    ///
    /// - Parameter purpose: the end of the description. By default, it names the template.
    func policy(for name: String, datacenters: [String]?, purpose: String? = nil) -> ACLPolicy {
        let rules = rules(name)
        // Reproduces a bug in Consul: the ID should be a hash of the rules. Instead, it is the rules in hexadecimal,
        // followed by the 128-bit FNV-1a hash of an empty input.
        let id = Hex.encode(Array(rules.utf8)) + "6c62272e07bb014262b821756295c58d"
        return ACLPolicy(
            id: id,
            name: "synthetic-policy-\(id)",
            description: "synthetic policy " + (purpose ?? "generated from templated policy: \(self.name)"),
            rules: rules,
            datacenters: datacenters
        ).hashed
    }

    /// Throws if the template doesn't take these variables (`ValidateTemplatedPolicy`).
    func validate(_ variables: ACLTemplatedPolicy.Variables?) throws(FormatError) {
        guard takesName else { return }
        guard let name = variables?.name else {
            throw FormatError(GoMultiError.text(["Invalid type. Expected: object, given: null"]))
        }

        if id == Self.service.id, !ACLNames.isIdentity(name) {
            throw Self.invalidNameError(of: name, "service identity", " ")
        }

        // Consul's message for node identities has two spaces here.
        if id == Self.node.id, !ACLNames.isIdentity(name) {
            throw Self.invalidNameError(of: name, "node identity", "  ")
        }
        if name.isEmpty {
            throw FormatError(GoMultiError.text(["name is required"]))
        }
    }

    private static func invalidNameError(of name: String, _ kind: String, _ gap: String) -> FormatError {
        FormatError(
            "\(kind) \(GoQuote.quote(name))\(gap)has an invalid name. "
                + "Only lowercase alphanumeric characters, '-' and '_' are allowed"
        )
    }

    // MARK: The templates

    /// All templates, sorted by name.
    static let all = [apiGateway, dns, node, nomadClient, nomadServer, service]

    static let service = ACLTemplate(
        3,
        "service",
        "Lets a service register itself and its sidecar proxy, and find all services",
        takesName: true
    ) { name in
        rule("service", name, "write") + rule("service", name + "-sidecar-proxy", "write") + rule("service_prefix")
            + rule("node_prefix")
    }

    static let node = ACLTemplate(
        4,
        "node",
        "Lets a node register itself, and find all services",
        takesName: true
    ) {
        rule("node", $0, "write") + rule("service_prefix")
    }

    private static let dns = ACLTemplate(
        5,
        "dns",
        "Lets DNS find nodes, services and prepared queries"
    ) { _ in
        rule("node_prefix") + rule("service_prefix") + rule("query_prefix")
    }

    private static let nomadServer = ACLTemplate(6, "nomad-server", "Permits what a Nomad server needs") { _ in
        "\nacl = \"write\"" + nomadRules
    }

    private static let apiGateway = ACLTemplate(
        8,
        "api-gateway",
        "Permits what an API gateway needs",
        takesName: true
    ) { "mesh = \"read\"" + rule("node_prefix") + rule("service_prefix") + rule("service", $0, "write") }

    private static let nomadClient = ACLTemplate(9, "nomad-client", "Permits what a Nomad client needs") { _ in
        String((nomadRules + rule("key_prefix", indentation: "  ")).dropFirst())
    }

    private static let nomadRules =
        rule("agent_prefix", indentation: "  ") + rule("node_prefix", indentation: "  ")
        + rule("service_prefix", "", "write", indentation: "  ")

    private static func rule(
        _ kind: String,
        _ name: String = "",
        _ level: String = "read",
        indentation: String = "\t"
    ) -> String {
        "\n\(kind) \"\(name)\" {\n\(indentation)policy = \"\(level)\"\n}"
    }

    func write(to json: inout JSONWriter) {
        let schema = #"{"type":"object","properties":{"name":{"type":"string","minLength":1}},"required":["name"]}"#
        json.object { json in
            json.member("TemplateName", name)
            json.member("Schema", takesName ? schema : "")
            json.member("Template", rules("{{.Name}}"))
            json.member("Description", description)
        }
    }
}

// MARK: Identities

extension ACLServiceIdentity {
    /// Returns the policy that the identity stands for. Newer releases describe it by its template.
    func policy(_ release: ConsulRelease = .defaultRelease) -> ACLPolicy {
        let purpose = "for service identity \(GoQuote.quote(serviceName))"
        return ACLTemplate.service.policy(
            for: serviceName,
            datacenters: datacenters,
            purpose: release.has(.templatedPolicies) ? nil : purpose
        )
    }
}

extension ACLNodeIdentity {
    func policy(_ release: ConsulRelease = .defaultRelease) -> ACLPolicy {
        let purpose = "for node identity \(GoQuote.quote(nodeName))"
        return ACLTemplate.node.policy(
            for: nodeName,
            datacenters: [datacenter],
            purpose: release.has(.templatedPolicies) ? nil : purpose
        )
    }
}

extension JSONValue {
    /// The policy that this identity or templated policy of a token stands for.
    package func generatedPolicy(_ release: ConsulRelease) -> (description: String, rules: String)? {
        let policy =
            if self["TemplateName"] != nil {
                (try? ACLTemplatedPolicy(json: json))?.policy
            } else if self["NodeName"] != nil {
                (try? ACLNodeIdentity(json: json))?.policy(release)
            } else {
                (try? ACLServiceIdentity(json: json))?.policy(release)
            }

        return policy.map { ($0.description, $0.rules) }
    }
}

/// A built-in template and its variables, from which a policy of a token or role is generated.
struct ACLTemplatedPolicy: GoStruct, Sendable, Equatable {
    struct Variables: GoStruct, Sendable, Equatable {
        var name = ""

        static let shape = JSONStruct.plain("structs.ACLTemplatedPolicyVariables")

        mutating func members(_ field: inout some FieldVisitor) {
            field("name", &name, .omitEmpty)
        }
    }

    var templateID = ""
    var templateName = ""
    var variables: Variables?
    /// The datacenters in which it is valid; nil or empty for all.
    var datacenters: [String]?

    /// The generated policy; nil if there is no such template.
    var policy: ACLPolicy? {
        ACLTemplate.named(templateName)?.policy(for: variables?.name ?? "", datacenters: datacenters)
    }

    /// Removes duplicates and keeps the order. A template that takes no variables is kept only once.
    static func deduplicated(_ policies: [ACLTemplatedPolicy]) -> [ACLTemplatedPolicy] {
        var seen: Set<[KVKey]> = []
        return policies.filter { policy in
            let takesName = ACLTemplate.named(policy.templateName)?.takesName ?? false
            let name = takesName ? policy.variables?.name ?? "" : ""
            return seen.insert([KVKey(policy.templateName), KVKey(name)]).inserted
        }
    }

    static let shape = JSONStruct.plain("structs.ACLTemplatedPolicy")

    mutating func members(_ field: inout some FieldVisitor) {
        field("TemplateID", &templateID, .omitEmpty)
        field("TemplateName", &templateName, .omitEmpty)
        field("TemplateVariables", &variables, .omitEmpty)
        field("Datacenters", &datacenters, .omitEmpty)
    }
}
