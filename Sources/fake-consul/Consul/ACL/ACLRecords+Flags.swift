// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The records that the flags of `create` and `update` describe.
extension ACLRecords {
    /// The raw value is the name in flags and messages.
    private enum IdentityType: String, CaseIterable {
        case service, node

        /// The member of a token or role that lists these identities.
        var listMember: String { self == .service ? "ServiceIdentities" : "NodeIdentities" }
        var nameMember: String { self == .service ? "ServiceName" : "NodeName" }
    }

    /// The raw value is the flag.
    private enum KubernetesSetting: String, CaseIterable {
        case host = "kubernetes-host"
        case caCertificate = "kubernetes-ca-cert"
        case serviceAccountJWT = "kubernetes-service-account-jwt"

        var member: String {
            switch self {
            case .host: "Host"
            case .caCertificate: "CACert"
            case .serviceAccountJWT: "ServiceAccountJWT"
            }
        }
    }

    /// Returns a new record, or the current one with the changes that the flags specify.
    func record(changing current: JSONValue?) throws -> JSONValue {
        let kept = [kind.id] + kind.fields.filter(\.isCreateOnly).map(\.member)
        var record = current ?? .object([])
        if call.isOn("no-merge") {
            record = .object(record.members.filter { kept.contains($0.name) })
        }

        for field in kind.allFields where current == nil || !field.isCreateOnly {
            let text = try value(of: field, isNew: current == nil)
            if !text.isEmpty || field.canClear && call.values[field.flag] != nil {
                record = record.setting(field.member, to: .string(text))
            }
        }

        switch kind.record {
        case .authMethod:
            return record.setting("Config", to: try configuration(of: record, isNew: current == nil))
        case .policy:
            let datacenters = call.list("valid-datacenter").map { JSONValue.string($0) }
            return datacenters.isEmpty ? record : record.setting("Datacenters", to: .array(datacenters))
        case .role, .token:
            if call.isOn("local") {
                record = record.setting("Local", to: .bool(true))
            }

            for type in IdentityType.allCases {
                let list = try identities(type, known: record.list(type.listMember))
                record = record.setting(type.listMember, to: .array(list))
            }

            for (other, member) in [(ACLKind.policy, "Policies"), (.role, "Roles")] {
                record = record.setting(
                    member,
                    to: .array(try links(to: other, known: record.list(member)))
                )
            }

            let templates = try templatedPolicies(
                known: record.list("TemplatedPolicies"),
                isNew: current == nil
            )

            return record.setting("TemplatedPolicies", to: .array(templates))
        case .bindingRule:
            return try settingVariables(of: record, isNew: current == nil)
        }
    }

    private func value(of field: ACLKind.Field, isNew: Bool) throws -> String {
        let text = call.values[field.flag] ?? field.defaultValue
        switch field.type {
        case .string:
            return text
        case .duration:
            let duration = Duration(goText: text) ?? .zero
            return duration > .zero ? text : ""
        case .rules:
            let action = isNew ? "Error loading rules" : "Error loading data source"
            let bytes = try call.withErrorPrefix(action) { try ArgumentData.load(text) }
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    /// Sets the variables of a templated policy that a binding rule names.
    private func settingVariables(of rule: JSONValue, isNew: Bool) throws -> JSONValue {
        let variables = call.pairs("bind-vars")
        // Consul looks at the flag, even if the rule has a type already.
        if call.values["bind-type"] == "templated-policy" {
            return variables.isEmpty
                ? rule
                : rule.setting("BindVars", to: JSONValue.object(variables).templateVariables)
        }

        if variables.isEmpty || !isNew && !call.isOn("no-merge") {
            return rule.setting("BindVars", to: .null)
        }

        let action = isNew ? "Cannot specify -bind-vars" : "-bind-vars cannot be specified"
        throw call.usageError("\(action) when -bind-type is not templated-policy", gap: "\n")
    }

    private func templatedPolicies(known: [JSONValue], isNew: Bool) throws -> [JSONValue] {
        let replaces = !call.lacks("replace-templated-policy", "replace-templated-policy-file")
        let appends = !call.lacks("append-templated-policy", "append-templated-policy-file")
        if replaces, appends {
            throw CommandError(
                "Cannot combine the use of \(kind.record == .token ? "-" : "")append-templated-policy flags with "
                    + "replace-templated-policy. To set or overwrite existing templated policies, use "
                    + "-replace-templated-policy or -replace-templated-policy-file. To append to existing templated "
                    + "policies, use -append-templated-policy or -append-templated-policy-file."
            )
        }

        let updatePrefix = appends ? "append-" : "replace-"
        let flag = (isNew ? "" : updatePrefix) + "templated-policy"
        let new = try call.templatedPolicies(named: flag, orIn: flag + "-file")
        return replaces ? new : known + new
    }

    private func links(to other: ACLKind, known: [JSONValue]) throws -> [JSONValue] {
        let name = other.name
        let plural = other.plural
        let given = (ids: call.list("\(name)-id"), names: call.list("\(name)-name"))
        let added = (ids: call.list("append-\(name)-id"), names: call.list("append-\(name)-name"))
        let isMerged = call.isOn("merge-\(plural)")

        if isMerged {
            Terminal.printError(
                "merge-\(plural) is deprecated and will be removed in a future Consul version. "
                    + "Use `append-\(name)-name` or `append-\(name)-id` instead."
            )
        }

        if isMerged || kind.record == .role {
            let new = try links(to: other, given).filter { new in
                !known.contains { $0["ID"] == new["ID"] || $0["Name"] == new["Name"] }
            }
            // Consul mistakes the ID of a role for its name here.
            return known
                + (other.record == .policy ? new : new.map { ["Name": .string($0.text("ID") + $0.text("Name"))] })
        }

        if (given.ids + given.names).isEmpty {
            return known + (try links(to: other, added))
        }

        guard (added.ids + added.names).isEmpty else {
            throw CommandError(
                "Cannot combine the use of \(name)-id/\(name)-name flags with append- variants. To set or overwrite "
                    + "existing \(plural), use -\(name)-id or -\(name)-name. To append to existing \(plural), "
                    + "use -append-\(name)-id or -append-\(name)-name."
            )
        }

        return try links(to: other, given)
    }

    private func links(
        to other: ACLKind,
        _ given: (ids: [String], names: [String])
    ) throws -> [JSONValue] {
        try given.names.map { ["ID": "", "Name": .string($0)] }
            + given.ids.map { id in
                // Consul omits the ID from this message.
                let id = try call.withErrorPrefix("Error resolving \(other.name) ID ") {
                    try self.id(from: id, of: other)
                }
                return ["ID": .string(id), "Name": ""]
            }
    }

    /// Returns the identities of a token or role.
    private func identities(_ type: IdentityType, known: [JSONValue]) throws -> [JSONValue] {
        let name = type.rawValue
        let flag = "\(name)-identity"
        let given = call.list(flag)
        let added = call.list("append-" + flag)
        if !given.isEmpty, !added.isEmpty {
            throw CommandError(
                "Cannot combine the use of \(flag) flag with append-\(flag). To set or overwrite existing \(name) "
                    + "identities, use -\(flag). To append to existing \(name) identities, use -append-\(flag)."
            )
        }

        let new = try (given + added).map { try Self.identity($0, type) }
        if kind.record == .token, added.isEmpty, !call.isOn("merge-\(name)-identities") {
            return new
        }

        return new.reduce(into: known) { known, identity in
            let index = known.firstIndex { $0[type.nameMember] == identity[type.nameMember] }
            if let index, type == .service {
                known[index] = identity
            } else if index == nil || kind.record == .token && !known.contains(identity) {
                // A role keeps the datacenter of an existing node identity.
                known.append(identity)
            }
        }
    }

    /// Reads `web`, `web:dc1,dc2` or `node-1:dc1`.
    private static func identity(_ text: String, _ type: IdentityType) throws -> JSONValue {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map { JSONValue.string(String($0)) }
        switch (type, parts.count) {
        case (.service, 1):
            return ["ServiceName": parts[0]]
        case (.service, 2):
            let datacenters = parts[1].text.split(separator: ",", omittingEmptySubsequences: false)
            return [
                "ServiceName": parts[0],
                "Datacenters": .array(datacenters.map { .string(String($0)) }),
            ]
        case (.node, 2):
            return ["NodeName": parts[0], "Datacenter": parts[1]]
        default:
            throw CommandError("Malformed -\(type.rawValue)-identity argument: \(GoQuote.quote(text))")
        }
    }

    private func configuration(of method: JSONValue, isNew: Bool) throws -> JSONValue {
        var configuration = method["Config"] ?? .null
        if !call.lacks("config") {
            guard KubernetesSetting.allCases.allSatisfy({ call.lacks($0.rawValue) }) else {
                throw CommandError("Cannot use command line arguments with '-config' flag\(isNew ? "s" : "")")
            }

            let text = try call.withErrorPrefix("Error loading configuration file") {
                try ArgumentData.load(call.text("config"))
            }
            let what = isNew ? "Error parsing JSON configuration file" : "Error parsing JSON for auth method config"
            configuration = try call.withErrorPrefix(what) {
                try JSONValue(parsing: text).object(as: "map[string]interface {}")
            }
        }

        guard method.text("Type") == "kubernetes" else { return configuration }

        for setting in KubernetesSetting.allCases {
            let flag = setting.rawValue
            guard !call.lacks(flag) else {
                if isNew || call.isOn("no-merge") {
                    throw CommandError("Missing required '-\(flag)' flag")
                }
                continue
            }

            var text = call.text(flag)
            if setting == .caCertificate {
                let bytes = try call.withErrorPrefix("Invalid '-\(flag)' value") { try ArgumentData.load(text) }
                if bytes.isEmpty {
                    throw CommandError("Kubernetes CA Cert is empty")
                }
                text = String(decoding: bytes, as: UTF8.self)
            }

            configuration = configuration.setting(setting.member, to: .string(text))
        }

        return configuration
    }
}
