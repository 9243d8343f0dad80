// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The records of one kind, as an `acl` command reads and writes them.
struct ACLRecords {
    let kind: ACLKind
    let call: CommandCall
    let consul: ConsulClient

    init(_ kind: ACLKind, _ call: CommandCall) throws {
        self.kind = kind
        self.call = call
        consul = try call.consul()
    }

    /// Expands an ID prefix to the full ID.
    func id(from prefix: String, of kind: ACLKind) throws -> String {
        if let id = kind.aliases[prefix] {
            return id
        }
        if prefix.utf8.count == 36 {
            return prefix
        }

        let ids = try consul.get(kind.listPath).elements
            .map { $0.text(kind.id) }
            .filter { $0.hasPrefix(prefix) }
        let name = kind.record == .bindingRule ? "rule" : kind.name

        if ids.count > 1 {
            throw CommandError("Partial \(name) ID is not unique")
        }
        if let id = ids.first {
            return id
        }

        throw CommandError(
            kind.record == .bindingRule
                ? "no such rule ID with prefix: \(prefix): ACL not found"
                : "No such \(name) ID with prefix: \(prefix)"
        )
    }

    /// The ID of the record that the flags select.
    ///
    /// - Parameter command: the last word of the command, such as `read`.
    func selected(_ command: String) throws -> String {
        // For `role update` and `token update`, -name is the new name and does not select the record.
        let name = [.role, .token].contains(kind.record) && command == "update" ? "" : call.text("name")
        var prefix = call.text(kind.record == .token ? "accessor-id" : "id")
        if prefix.isEmpty, kind.record == .token, !call.lacks("id") {
            let advice = "Use the -accessor-id parameter"
            switch command {
            case "clone": Terminal.printError("The -id parameter is deprecated. \(advice) instead.")
            case "delete": Terminal.printError("\(advice) to specify token by Accessor ID.")
            default: Terminal.printError("\(advice) to specify token by Accessor ID")
            }

            prefix = call.text("id")
        }

        if prefix.isEmpty, name.isEmpty {
            throw CommandError(kind.missingSelectorMessage(command))
        }
        if kind.id == "Name" {
            return name
        }

        return try call.withErrorPrefix("Error determining \(kind.name) \(command == "clone" ? "Accessor " : "")ID") {
            if !prefix.isEmpty {
                return try id(from: prefix, of: kind)
            }
            if let record = try find(named: name) {
                return record.text("ID")
            }

            throw CommandError("No such \(kind.name) with name\(kind.record == .policy ? ":" : "") \(name)")
        }
    }

    /// Returns a record; nil if there is none. Like Consul, it throws an error instead for tokens and policies.
    func find(_ id: String, _ query: [(name: String, value: String)] = []) throws -> JSONValue? {
        let path = "\(kind.path)/\(id)".escaped
        return try [.token, .policy].contains(kind.record) ? consul.get(path, query) : consul.find(path, query)
    }

    func find(named name: String) throws -> JSONValue? {
        let path = "\(kind.path)/name/\(name)".escaped
        guard kind.record == .policy else { return try consul.find(path) }
        return try call.withErrorPrefix("Failed to find policy with name \(name)") { try consul.find(path) }
    }

    func missing(_ id: String, isNamed: Bool) -> CommandError {
        CommandError("\(kind.title) not found with \(isNamed ? "name" : "ID") \(GoQuote.quote(id))")
    }

    /// Sends a write, and prints the record in the response.
    func put(_ path: String, _ body: JSONValue?, orFail action: String) throws {
        try show(try call.withErrorPrefix(action) { try consul.put(path.escaped, [], body) })
    }

    func create() throws {
        try put(
            kind.path,
            kind.json(of: try record(changing: nil)),
            orFail: "Failed to create new \(kind.name)"
        )
    }

    func update() throws {
        let id = try selected("update")
        let name = "\(kind.name) \(GoQuote.quote(id))"
        let current = try call.withErrorPrefix(
            kind.record == .policy ? "Error reading \(name)" : "Error when retrieving current \(kind.name)"
        ) { try find(id) }
        guard let current else { throw missing(id, isNamed: kind.id == "Name") }

        if kind.record == .bindingRule, call.isOn("no-merge") {
            try call.require(["bind-type", "bind-name"], kind)
        }

        var record = try record(changing: current)
        // Consul does not expand the ID prefix here.
        if kind.record == .role, call.isOn("no-merge") {
            record = record.setting("ID", to: .string(call.text("id")))
        }

        try put(
            "\(kind.path)/\(record.text(kind.id))",
            kind.json(of: record),
            orFail: kind.record == .token ? "Failed to update token \(id)" : "Error updating \(name)"
        )
    }

    func delete() throws {
        let id = try selected("delete")
        let name = GoQuote.quote(id)
        try call.withErrorPrefix("Error deleting \(kind.name) \(name)") {
            do {
                try consul.delete("\(kind.path)/\(id)".escaped)
            } catch let failure as ConsulClient.StatusError where kind.record == .policy {
                // Consul closes this response before it reads the error message.
                throw ConsulClient.StatusError(status: failure.status, text: "")
            }
        }

        Terminal.print("\(kind.title) \(name) deleted successfully")
    }

    func show(_ response: JSONValue) throws {
        let showsMeta = call.isOn("meta")
        if case .array(let records) = response {
            let json = records.map { kind.json(of: $0, isListed: true) }
            return try call.show(
                json: .array(json),
                text: kind.text(ofList: records, showsMeta: showsMeta)
            )
        }

        try call.show(json: kind.json(of: response), text: kind.text(of: response, showsMeta: showsMeta))
    }
}

extension CommandCall {
    /// Fails with the help text if one of the flags is missing.
    func require(_ flags: [String], _ kind: ACLKind) throws {
        // The type of a binding rule has a default value.
        for flag in flags where lacks(flag) && (flag != "bind-type" || values[flag] != nil) {
            let isOld = [.policy, .role].contains(kind.record) && !Subcommand.release.has(.requiredFlagText)
            throw usageError("Missing \(isOld ? "require" : "required") '-\(flag)' flag", gap: "\n")
        }
    }
}

extension ACLKind {
    /// The record as Consul's Go API writes it.
    func json(of record: JSONValue, isListed: Bool = false) -> JSONValue {
        var members = members.split(separator: " ")
        // In lists, the name of a token comes first.
        if isListed, self.record == .token {
            members = ["Name?"] + members.filter { $0 != "Name?" }
        }

        return .object(
            members.compactMap { member in
                let parts = member.split(separator: ":")
                let isOptional = member.hasSuffix("?")
                let name = String(isOptional ? parts[0].dropLast() : parts[0])

                // Lists omit fields that can be long.
                if isListed, ["Rules", "Config", "TokenNameFormat"].contains(name) {
                    return nil
                }

                if let value = record[name], value != .null {
                    if isOptional, value == .string("") || value == .array([]) {
                        return nil
                    }

                    switch name {
                    case "BindVars": return (name, value.templateVariables)
                    case "TemplatedPolicies": return (name, .array(value.elements.map(\.templatedPolicy)))
                    default: return (name, value)
                    }
                }

                if isOptional {
                    return nil
                }

                return (name, parts.count > 1 ? JSONValue.reading(Array(parts[1].utf8)) ?? .null : .string(""))
            }
        )
    }

    func text(ofList records: [JSONValue], showsMeta: Bool) -> String {
        guard let heading else {
            return records.map { text(of: $0, showsMeta: showsMeta) }.joined(separator: "\n")
        }

        return
            records
            .map { record in
                let lines = rows(of: record, isListed: true, showsMeta: showsMeta) + Self.grants(of: record)
                return record.text(heading) + ":\n" + lines.map { "   \($0)\n" }.joined()
            }
            .joined()
    }

    func text(of record: JSONValue, showsMeta: Bool) -> String {
        let text = (rows(of: record, showsMeta: showsMeta) + Self.grants(of: record))
            .map { $0 + "\n" }
            .joined()
        switch self.record {
        case .policy:
            return text + "Rules:\n" + record.text("Rules")
        case .authMethod:
            return text + "Config:\n" + (record["Config"] ?? .null).pretty(indentation: "  ")
        case .token, .role, .bindingRule:
            return text
        }
    }

    /// The lines with one value each.
    func rows(of record: JSONValue, isListed: Bool = false, showsMeta: Bool) -> [String] {
        let optional = [
            "Partition", "Namespace", "DisplayName", "MaxTokenTTL", "TokenLocality", "Auth Method", "Expiration Time",
            "BindVars", "TokenNameFormat",
        ]

        let hidden = isListed ? [heading, "MaxTokenTTL", "TokenLocality", "TokenNameFormat"] : []
        let width = isListed ? 14 : width
        var labels = rows.filter { !hidden.contains($0) }
        if showsMeta {
            labels += (members.contains("Hash") ? ["Hash"] : []) + ["Create Index", "Modify Index"]
        }

        return labels.compactMap { label in
            let value = Self.value(label, of: record, isListed: isListed)
            if value.isEmpty, optional.contains(label) {
                return nil
            }
            return "\(label):" + String(repeating: " ", count: max(1, width - label.count - 1)) + value
        }
    }

    private static func value(_ label: String, of record: JSONValue, isListed: Bool) -> String {
        let member = label.filter { $0 != " " }
        let text = record.text(member)
        switch label {
        case "Datacenters":
            return record.list(member).map(\.text).joined(separator: ", ")
        case "Hash":
            return record.bytes(member).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        case "Auth Method" where !text.isEmpty:
            return "\(text) (Namespace: \(record.text("AuthMethodNamespace")))"
        case "Create Time", "Expiration Time":
            return text.goTime
        case "BindVars":
            let name = record[member]?.templateVariables.text("Name") ?? ""
            return name.isEmpty ? "" : "\n\(isListed ? " " : "")     - Name: \(name)"
        default:
            return text
        }
    }

    /// The lines with the policies, roles and identities of a token or role.
    private static func grants(of record: JSONValue) -> [String] {
        let sections = [
            ("Policies", "Policies"),
            ("Roles", "Roles"),
            ("Service Identities", "ServiceIdentities"),
            ("Node Identities", "NodeIdentities"),
        ]

        return sections.flatMap { title, member in
            let lines = record.list(member).map { item in
                "   " + (item["ID"] == nil ? item.identityText : "\(item.text("ID")) - \(item.text("Name"))")
            }
            return lines.isEmpty ? [] : ["\(title):"] + lines
        } + templates(of: record)
    }

    private static func templates(of record: JSONValue) -> [String] {
        let lines = record.list("TemplatedPolicies").flatMap { policy in
            ["   " + policy.text("TemplateName")] + policy.templateDetails.map { "      " + $0 }
        }
        return lines.isEmpty ? [] : ["Templated Policies:"] + lines
    }
}

extension JSONValue {
    /// A service or node identity as text: `web (Datacenters: all)`.
    var identityText: String {
        if self["NodeName"] != nil {
            return "\(text("NodeName")) (Datacenter: \(text("Datacenter")))"
        }
        return "\(text("ServiceName")) (Datacenters: \(datacenters))"
    }

    /// The datacenters in which a service identity or a templated policy is valid.
    private var datacenters: String {
        let names = list("Datacenters").map(\.text)
        return names.isEmpty ? "all" : names.joined(separator: ", ")
    }

    /// The lines below the name of a templated policy.
    var templateDetails: [String] {
        let name = self["TemplateVariables"]?.templateVariables.text("Name") ?? ""
        return (name.isEmpty ? [] : ["Name: " + name]) + ["Datacenters: " + datacenters]
    }
}
