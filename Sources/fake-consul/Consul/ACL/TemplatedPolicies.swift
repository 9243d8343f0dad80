// SPDX-License-Identifier: MIT

import FakeConsul

extension CommandCall {
    /// Reads the templated policies that two flags give.
    ///
    /// - Parameters:
    ///   - flag: the flag with the name of a templated policy. Its variables are in `-var`.
    ///   - file: the flag with a file in HCL or JSON.
    func templatedPolicies(named flag: String, orIn file: String) throws -> [JSONValue] {
        var policies: [JSONValue] = []
        if let name = nonEmptyValue(flag) {
            policies.append(
                .some(
                    ("TemplateName", .string(name)),
                    ("TemplateVariables", try templateVariables())
                )
            )
        }

        guard let file = nonEmptyValue(file) else { return policies }

        let text = String(decoding: try ArgumentData.load("@" + file), as: UTF8.self)
        let isJSON = text.trimmed.hasPrefix("{")
        let document = isJSON ? try JSONValue(parsing: Array(text.utf8)) : try HCL.decode(text)
        for templates in document["TemplatedPolicy"]?.occurrences ?? [] {
            for (name, variables) in templates.members {
                policies += variables.occurrences.map {
                    ["TemplateName": .string(name), "TemplateVariables": $0.templateVariables]
                }
            }
        }

        return policies
    }

    private func templateVariables() throws(CommandError) -> JSONValue? {
        var variables: [(name: String, value: JSONValue)] = []
        for text in list("var") {
            let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else {
                throw CommandError("malformed -var argument: \(GoQuote.quote(text)), expecting VariableName:Value")
            }
            variables.append((parts[0], .string(parts[1])))
        }

        return variables.isEmpty ? nil : JSONValue.object(variables).templateVariables
    }

    /// Prints templated policies. These commands word the error for an unknown format differently.
    fileprivate func show(template: JSONValue, _ text: String) throws(CommandError) {
        if let format = values["format"], !["json", "pretty"].contains(format) {
            throw CommandError("unknown format: \(GoQuote.quote(format))")
        }
        try show(json: template, text: text)
    }
}

extension JSONValue {
    /// The values of a block, which can occur several times.
    fileprivate var occurrences: [JSONValue] {
        if case .array(let elements) = self {
            elements
        } else {
            [self]
        }
    }

    /// The variables of a templated policy as Consul's client writes them. Users and servers can write `name`.
    var templateVariables: JSONValue {
        ["Name": .string(members.last { $0.name.lowercased() == "name" }?.value.text ?? "")]
    }

    /// A templated policy as Consul's client writes it.
    var templatedPolicy: JSONValue {
        .some(
            ("TemplateName", self["TemplateName"]),
            ("TemplateVariables", self["TemplateVariables"]?.templateVariables),
            ("Datacenters", self["Datacenters"])
        )
    }
}

extension Subcommand {
    static let templatedPolicies = consulGroup(
        "acl templated-policy",
        [listTemplates, previewTemplate, readTemplate]
    )

    private static let listTemplates: Subcommand = consul("acl templated-policy list") { call in
        let templates = try call.fetch(
            "/v1/acl/templated-policies",
            or: "Failed to retrieve the templated policies list"
        )
        try call.show(template: templates, templates.sortedMembers.map { $0.name + "\n" }.joined())
    }

    private static let readTemplate: Subcommand = consul("acl templated-policy read") { call in
        guard let name = call.nonEmptyValue("name") else {
            throw CommandError("Must specify the -name parameter")
        }

        let consul = try call.consul()
        let template = try call.withErrorPrefix("Error reading templated policy \(GoQuote.quote(name))") {
            try consul.find("/v1/acl/templated-policy/name/" + name.escaped)
        }
        guard let template else {
            throw CommandError("Templated policy not found with name \(GoQuote.quote(name))")
        }

        try call.show(template: template, description(of: template, showsMeta: call.isOn("meta")))
    }

    private static func description(of template: JSONValue, showsMeta: Bool) -> String {
        let name = template.text("TemplateName")
        let variable = [
            "builtin/service": ("The name of the service", "api"),
            "builtin/node": ("The node name", "node-1"),
            "builtin/api-gateway": ("The api gateway service name", "api-gateway"),
        ][name]

        let text = """
            Name:            \(name)
            Description:     \(template.text("Description"))
            Input variables:\(variable.map { "\n\tName: String - Required - \($0.0)." } ?? " None")
            Example usage:
            \tconsul acl token create -templated-policy \(name)\(variable.map { " -var name:\($0.1)" } ?? "")

            """

        guard showsMeta else { return text }

        let schema = template.text("Schema")
        return text + (schema.isEmpty ? "" : "Schema:\n\(schema)\n\n") + "Raw Template:\n\(template.text("Template"))\n"
    }

    private static let previewTemplate: Subcommand = consul("acl templated-policy preview") { call in
        if call.lacks("name", "file") {
            throw CommandError("Cannot preview a templated policy without specifying -name or -file")
        }

        let policies = try ACLRecords(.policy, call)
        let templates = try call.templatedPolicies(named: "name", orIn: "file")
        guard templates.count == 1 else {
            throw CommandError("Can only preview a single templated policy at a time.")
        }

        let path = "/v1/acl/templated-policy/preview/" + templates[0].text("TemplateName")
        let response = try call.withErrorPrefix("Failed to generate the templated policy preview") {
            let variables = templates[0]["TemplateVariables"] ?? .null
            return try policies.consul.send("POST", path.escaped, [], variables.json)
        }

        try policies.show(JSONValue.reading(response.body) ?? .null)
    }
}

/// A token with the contents of everything that it refers to, for `acl token read -expanded`.
struct ExpandedToken {
    let token: JSONValue

    /// The token as Consul's Go API writes it.
    var json: JSONValue {
        var members = [("ExpandedPolicies", ACLKind.policy), ("ExpandedRoles", .role)].map { name, kind in
            let records = token.list(name).map { kind.json(of: $0) }
            return (name: name, value: records.isEmpty ? JSONValue.null : .array(records))
        }

        for name in [
            "NamespaceDefaultPolicyIDs",
            "NamespaceDefaultRoleIDs",
            "AgentACLDefaultPolicy",
            "AgentACLDownPolicy",
            "ResolvedByAgent",
        ] {
            members.append((name, token[name] ?? .null))
        }

        if case .object(let plain) = ACLKind.token.json(of: token) {
            members += plain
        }

        return .object(members)
    }

    func text(showsMeta: Bool) -> String {
        ACLKind.token.rows(of: token, showsMeta: showsMeta).map { $0 + "\n" }.joined() + grants(of: token, "") + roles
            + """
            === End of Authorizer Layer 0: Token ===
            === Start of Authorizer Layer 2: Agent Configuration Defaults (Inherited) ===
            Description: Defined at request-time by the agent that resolves the ACL token; other agents may have \
            different configuration defaults
            Resolved By Agent: \(GoQuote.quote(token.text("ResolvedByAgent")))

            Default Policy: \(token.text("AgentACLDefaultPolicy"))
            \tDescription: Backstop rule used if no preceding layer has a matching rule (refer to default_policy \
            option in agent configuration)

            Down Policy: \(token.text("AgentACLDownPolicy"))
            \tDescription: Defines what to do if this Token's information cannot be read from the \
            primary_datacenter (refer to down_policy option in agent configuration)


            """
    }

    private var roles: String {
        let texts = token.list("Roles").map { link in
            let role = token.list("ExpandedRoles").first { $0["ID"] == link["ID"] } ?? .null
            return "\tRole Name: \(role.text("Name"))\n\t\tID: \(role.text("ID"))\n"
                + "\t\tDescription: \(role.text("Description"))\n" + grants(of: role, "\t\t")
        }
        return texts.isEmpty ? "" : "Roles:\n" + texts.joined()
    }

    private func grants(of record: JSONValue, _ indentation: String) -> String {
        let sections = [
            ("Policies", "Policies"),
            ("Service Identities", "ServiceIdentities"),
            ("Node Identities", "NodeIdentities"),
            ("Templated Policies", "TemplatedPolicies"),
        ]

        // Consul doesn't print the templated policies of roles.
        return sections.prefix(indentation.isEmpty ? 4 : 3)
            .map { title, member in
                let texts = record.list(member).map { item in
                    let lines = Self.lines(member == "Policies" ? policy(item) : synthetic(item))
                    return lines.map { "\(indentation)\t\($0)" }.joined(separator: "\n") + "\n\n"
                }
                return texts.isEmpty ? "" : "\(indentation)\(title):\n" + texts.joined()
            }
            .joined()
    }

    private func policy(_ link: JSONValue) -> String {
        let policy = token.list("ExpandedPolicies").first { $0["ID"] == link["ID"] } ?? .null
        return "Policy Name: \(policy.text("Name"))\n\tID: \(policy.text("ID"))\n"
            + "\tDescription: \(policy.text("Description"))\n\tRules:\n\t\t" + Self.indented(policy.text("Rules"))
    }

    /// An identity or a templated policy, with the policy that it stands for.
    private func synthetic(_ item: JSONValue) -> String {
        let policy = item.generatedPolicy(Subcommand.release)
        let head = item["TemplateName"].map { [$0.text] + item.templateDetails } ?? ["Name: " + item.identityText]
        return (head + ["Description: " + (policy?.description ?? ""), "Rules:"]).joined(separator: "\n\t")
            + Self.indented(policy?.rules ?? "")
    }

    /// Indents all lines of the rules except the first.
    private static func indented(_ rules: String) -> String {
        lines(rules).joined(separator: "\n\t\t")
    }

    private static func lines(_ text: String) -> [String] {
        text.utf8.split(
            separator: UInt8(ascii: "\n"),
            omittingEmptySubsequences: false
        )
        .map { String(Substring($0)) }
    }
}
