// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static var acl: [Subcommand] {
        let records = [ACLKind.authMethod, .bindingRule, .policy, .role, .token].flatMap { kind in
            consulGroup("acl \(kind.word)", commands(for: kind))
        }
        return consulGroup(
            "acl",
            [bootstrap, setAgentToken] + records + since(.templatedPolicies, templatedPolicies)
        )
    }

    private static func commands(for kind: ACLKind) -> [Subcommand] {
        let name = "acl \(kind.word)"
        return (kind.record == .token ? [cloneToken] : []) + [
            consul("\(name) create") { call in
                try call.require(kind.required, kind)
                if kind.record == .role || kind.record == .token {
                    try requireGrants(call, kind)
                }
                try ACLRecords(kind, call).create()
            },
            consul("\(name) delete") { call in try ACLRecords(kind, call).delete() },
            listRecords(kind),
            kind.record == .token ? readToken : readRecord(kind),
            consul("\(name) update") { call in try ACLRecords(kind, call).update() },
        ]
    }

    /// Fails if a new role or token would permit nothing.
    private static func requireGrants(_ call: CommandCall, _ kind: ACLKind) throws(CommandError) {
        let isRole = kind.record == .role
        let templates = since(.templatedPolicies, ["templated-policy", "templated-policy-file"])
        let grants =
            ["policy-name", "policy-id"] + (isRole ? [] : ["role-name", "role-id"]) + [
                "service-identity", "node-identity",
            ] + (isRole ? templates.reversed() : templates)

        if grants.allSatisfy({ call.values[$0] == nil }) {
            let flags = grants.map { "-" + $0 }
            let comma = isRole && !templates.isEmpty ? "" : ","
            throw CommandError(
                "Cannot create a \(kind.name) without specifying " + flags.dropLast().joined(separator: ", ")
                    + "\(comma) or \(flags.last ?? "") at least once"
            )
        }

        if !call.lacks("templated-policy"), !call.lacks("templated-policy-file") {
            throw CommandError(
                "Cannot combine the use of templated-policy flag with templated-policy-file. To create a \(kind.name) "
                    + "with a single templated policy and simple use case, use -templated-policy. For multiple "
                    + "templated policies and more complicated use cases, use -templated-policy-file"
            )
        }
    }

    private static func listRecords(_ kind: ACLKind) -> Subcommand {
        consul("acl \(kind.word) list") { call in
            let records = try ACLRecords(kind, call)
            let response = try call.withErrorPrefix("Failed to retrieve the \(kind.name) list") {
                try records.consul.get(
                    kind.listPath,
                    call.lacks("method") ? [] : [(name: "authmethod", value: call.text("method"))]
                )
            }

            try records.show(response)
        }
    }

    private static func readRecord(_ kind: ACLKind) -> Subcommand {
        consul("acl \(kind.word) read") { call in
            let records = try ACLRecords(kind, call)
            let isNamed = call.lacks("id") && !call.lacks("name")
            let isPolicy = kind.record == .policy
            let id = isNamed ? call.text("name") : try records.selected("read")
            let shown = isPolicy ? "\(isNamed ? "name" : "id"):\(id)" : id
            let record = try call.withErrorPrefix("Error reading \(kind.name) \(GoQuote.quote(shown))") {
                try isNamed && kind.id == "ID" ? records.find(named: id) : records.find(id)
            }

            if let record {
                return try records.show(record)
            }

            throw isPolicy ? CommandError("Error policy not found: \(id)") : records.missing(id, isNamed: isNamed)
        }
    }

    private static let cloneToken: Subcommand = consul("acl token clone") { call in
        let tokens = try ACLRecords(.token, call)
        let id = try tokens.selected("clone")
        try tokens.put(
            "/v1/acl/token/\(id)/clone",
            ["Description": .string(call.text("description"))],
            orFail: "Error cloning token"
        )
    }

    private static let readToken: Subcommand = consul("acl token read") { call in
        let tokens = try ACLRecords(.token, call)
        let isExpanded = call.isOn("expanded")
        if call.isOn("self") {
            if isExpanded {
                throw CommandError(
                    "Cannot use both -expanded and -self. Instead, use -expanded and -accessor-id=<accessor id>."
                )
            }
            return try tokens.show(try call.withErrorPrefix("Error reading token") { try tokens.find("self") } ?? .null)
        }

        let id = try tokens.selected("read")
        let token = try call.withErrorPrefix("Error reading token \(GoQuote.quote(id))") {
            try tokens.find(id, isExpanded ? [("expanded", "true")] : []) ?? .null
        }

        if !isExpanded {
            return try tokens.show(token)
        }

        let expanded = ExpandedToken(token: token)
        try call.show(json: expanded.json, text: expanded.text(showsMeta: call.isOn("meta")))
    }

    static let bootstrap: Subcommand = consul("acl bootstrap", apiOptions: .servers) { call in
        if call.arguments.count > 1 {
            throw CommandError("This command takes up to one argument")
        }

        let secret = try call.withErrorPrefix("Error reading provided token") {
            String(decoding: try call.arguments.first.map(ArgumentData.read) ?? [], as: UTF8.self).trimmed
        }
        try ACLRecords(.token, call).put(
            "/v1/acl/bootstrap",
            secret.isEmpty ? nil : ["BootstrapSecret": .string(secret)],
            orFail: "Failed ACL bootstrapping"
        )
    }

    static let setAgentToken: Subcommand = consul("acl set-agent-token", apiOptions: .servers) { call in
        let arguments = call.arguments
        let types = ["default", "agent", "recovery", "replication"]
        switch arguments.count {
        case 0:
            throw CommandError("Error! Missing TYPE and TOKEN arguments")
        case 1:
            let isType = types.contains(arguments[0])
            throw CommandError("Error! \(isType ? "Missing TOKEN" : "MISSING TYPE") argument")
        case 2:
            break
        default:
            throw CommandError("Error! Too many arguments: expected 2 got \(arguments.count)")
        }

        let token = try ArgumentData.data(arguments[1])
        let consul = try call.consul()
        let type = arguments[0]
        let otherTypes = ["config_file_service_registration"] + since(.dnsToken, ["dns"])
        guard (types + otherTypes).contains(type) else { throw CommandError("Unknown token type") }

        try call.withErrorPrefix("Failed to set ACL token \(GoQuote.quote(type))") {
            try consul.put(
                "/v1/agent/token/" + (type == "recovery" ? "agent_recovery" : type),
                [],
                ["Token": .string(String(decoding: token, as: UTF8.self))]
            )
        }

        Terminal.print("ACL token \(GoQuote.quote(type)) set successfully")
    }

    static let login: [Subcommand] = [
        consul("login", action: login),
        consul("logout", apiOptions: .servers) { call in
            try call.requireNoArguments()
            let consul = try call.consul()
            try call.withErrorPrefix("Error destroying token") { try consul.send("POST", "/v1/acl/logout") }
        },
    ]

    private static let awsFlags = [
        "aws-access-key-id",
        "aws-region",
        "aws-secret-access-key",
        "aws-server-id-header-value",
        "aws-session-token",
        "aws-sts-endpoint",
    ]

    private static func login(_ call: CommandCall) throws {
        let notes = call.pairs("meta")
        try call.requireNoArguments()

        for flag in ["method", "token-sink-file"] where call.lacks(flag) {
            throw CommandError("Missing required '-\(flag)' flag")
        }

        try checkAWS(call)
        if call.lacks("bearer-token-file") {
            throw CommandError("Missing required '-bearer-token-file' flag")
        }

        let file = call.text("bearer-token-file")
        let bearer = String(decoding: try read(file), as: UTF8.self).trimmed
        if bearer.isEmpty {
            throw CommandError("No bearer token found in \(file)")
        }

        let body = JSONValue.some(
            ("AuthMethod", .string(call.text("method"))),
            ("BearerToken", .string(bearer)),
            ("Meta", .object(notes))
        )

        let consul = try call.consul()
        let response = try call.withErrorPrefix("Error logging in") {
            try consul.send("POST", "/v1/acl/login", [], body.json)
        }
        let secret = JSONValue.reading(response.body)?.text("SecretID") ?? ""

        do throws(IOError) {
            let sink = call.text("token-sink-file")
            try Files.makeDirectories(Files.directory(of: sink), mode: 0o755)
            try Files.replace(sink, with: Array(secret.utf8), syncs: true)
        } catch {
            throw CommandError("Error writing token to file sink: \(error.message)")
        }
    }

    /// Checks the flags for AWS as Consul does. Requests to AWS are not supported.
    private static func checkAWS(_ call: CommandCall) throws {
        let isForAWS = call.isOn("aws-include-entity") || !awsFlags.allSatisfy { call.lacks($0) }
        if isForAWS, !call.isOn("aws-auto-bearer-token") {
            throw CommandError("Missing '-aws-auto-bearer-token' flag")
        }

        let id = "aws-access-key-id"
        let secret = "aws-secret-access-key"
        if !call.lacks(id), call.lacks(secret) {
            throw CommandError("Missing '-\(secret)' flag")
        }
        if !call.lacks(secret), call.lacks(id) {
            throw CommandError("Missing '-\(id)' flag")
        }
        if !call.lacks("aws-session-token"), call.lacks(id) {
            throw CommandError("Missing '-\(id)' and '-\(secret)' flags")
        }

        guard call.isOn("aws-auto-bearer-token") else { return }

        if !call.lacks("bearer-token-file") {
            throw CommandError("Cannot use '-bearer-token-file' flag with '-aws-auto-bearer-token'")
        }

        throw CommandError("Error with aws-iam auth method: fake-consul cannot sign requests to AWS")
    }
}
