// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static let intentions = consulGroup(
        "intention",
        [
            checkIntention.rejectingInvalidFlags(with: 2, repeatedAs: nil),
            createIntentions,
            deleteIntention,
            getIntention,
            listIntentions,
            matchIntentions.rejectingInvalidFlags(with: 2, repeatedAs: nil),
        ]
    )

    private static let createIntentions: Subcommand = consul("intention create") { call in
        let meta = call.pairs("meta")
        if call.isOn("allow"), call.isOn("deny") {
            throw CommandError("Only one of -allow or -deny may be specified.")
        }

        let intentions = try call.withErrorPrefix("Error") {
            if call.isOn("file") {
                return try call.arguments.map(intention)
            }

            let names = call.arguments
            if names.count != 2 {
                throw CommandError("Must specify two arguments: source and destination")
            }

            let source = try call.withErrorPrefix("Invalid intention source") { try IntentionSide(names[0]) }
            let target = try call.withErrorPrefix("Invalid intention destination") { try IntentionSide(names[1]) }
            let intention = IntentionSide.intention(
                from: source,
                to: target,
                call.isOn("deny") ? "deny" : "allow"
            )

            return [intention.setting("Meta", to: .object(meta))]
        }

        let consul = try call.consul()
        for intention in intentions {
            if call.isOn("replace"), try replace(with: intention, call, consul) {
                continue
            }

            try call.withErrorPrefix("Error creating intention \(GoQuote.quote(intention.intentionText))") {
                try consul.send("POST", "/v1/connect/intentions", [], intention.json)
            }
            Terminal.print("Created: \(intention.intentionText)")
        }
    }

    /// Reads an intention from a file. Keys are case-insensitive, as in Go.
    private static func intention(in file: String) throws -> JSONValue {
        let members = try JSONValue(parsing: read(file), isStream: true).object(as: "api.Intention").members
        let names = [
            "ID", "Description", "SourceNS", "SourceName", "DestinationNS", "DestinationName", "SourcePartition",
            "DestinationPartition", "SourcePeer", "SourceSamenessGroup", "SourceType", "Action", "Permissions", "Meta",
        ]

        let intention = JSONValue.object(
            names.compactMap { name in
                members.last { $0.name.lowercased() == name.lowercased() }.map { (name, $0.value) }
            }
        )

        if intention.list("Permissions").isEmpty {
            return intention
        }

        let name = GoQuote.quote(file)
        throw CommandError(
            "cannot create L7 intention from file \(name) using this CLI; use 'consul config write' instead"
        )
    }

    /// Replaces the intention between the same services. Returns false if there is none.
    private static func replace(
        with new: JSONValue,
        _ call: CommandCall,
        _ consul: ConsulClient
    ) throws -> Bool {
        let sides = ["Source", "Destination"].map { side in
            [new.text(side + "NS"), new.text(side + "Name")].filter { !$0.isEmpty }.joined(separator: "/")
        }
        let what = "with source \(GoQuote.quote(sides[0])) and destination \(GoQuote.quote(sides[1]))"
        let old = try call.withErrorPrefix("Error looking up intention for replacement \(what)") {
            try consul.intention(sides)
        }
        guard let old else { return false }

        try call.withErrorPrefix("Error replacing intention \(what)") {
            try consul.put(
                "/v1/connect/intentions/" + old.text("ID"),
                [],
                new.setting("ID", to: .string(old.text("ID")))
            )
        }

        return true
    }

    private static let deleteIntention: Subcommand = consul("intention delete") { call in
        let consul = try call.consul()
        let (path, query) = try ConsulClient.endpoint(ofIntention: call.arguments)
        try call.withErrorPrefix("Error deleting the intention") { try consul.delete(path, query) }
        Terminal.print("Intention deleted.")
    }

    private static let getIntention: Subcommand = consul("intention get") { call in
        let consul = try call.consul()
        _ = try ConsulClient.endpoint(ofIntention: call.arguments)
        let found = try call.withErrorPrefix("Error reading the intention") {
            try consul.intention(call.arguments)
        }
        guard let found else {
            let names = call.arguments.map(GoQuote.quote)
            let what = names.count == 2 ? "source \(names[0]) and destination \(names[1])" : "ID \(names[0])"
            throw CommandError("Intention not found with \(what)")
        }

        let sides = ["Source", "Destination"].map { ["\($0):", found.intentionSide($0)] }
        let rows = ["Action", "ID", "Description"]
            .map { ["\($0):", found.text($0)] }
            .filter { !$0[1].isEmpty }
        let meta = found["Meta"]?.sortedMembers.map { ["Meta[\($0.name)]:", $0.value.text] } ?? []
        let time = ["Created At:", localTime(found["CreatedAt"]?.text ?? "0001-01-01T00:00:00Z")]
        Terminal.table(sides + rows + meta + [time]).forEach(Terminal.print)
        let permissions = found.list("Permissions")

        if !permissions.isEmpty {
            Terminal.print("Permissions:\n" + JSONValue.array(permissions).prettyJSON)
        }
    }

    /// A time of the HTTP API in the format of RFC 850, in the machine's time zone.
    private static func localTime(_ text: String) -> String {
        let numbers = text.split { !$0.isNumber }.compactMap { Int32($0) }
        guard numbers.count > 5 else { return text }

        var time = tm()
        time.tm_year = numbers[0] - 1900
        time.tm_mon = numbers[1] - 1
        time.tm_mday = numbers[2]
        time.tm_hour = numbers[3]
        time.tm_min = numbers[4]
        time.tm_sec = numbers[5]
        var seconds = timegm(&time)
        localtime_r(&seconds, &time)
        var bytes = [CChar](repeating: 0, count: 100)
        let count = strftime(&bytes, bytes.count, "%A, %d-%b-%y %H:%M:%S %Z", &time)
        return String(decoding: bytes[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private static let listIntentions: Subcommand = consul("intention list") { call in
        let response = try call.fetch("/v1/connect/intentions", or: "Failed to retrieve the intentions list")
        let intentions = response.elements
        if intentions.isEmpty {
            throw CommandError("There are no intentions.", status: 2)
        }

        let rows = intentions.map {
            ["ID", "SourceName", "Action", "DestinationName", "Precedence"].map($0.text)
        }
        Terminal.table([["ID", "Source", "Action", "Destination", "Precedence"]] + rows).forEach(Terminal.print)
    }

    private static let matchIntentions: Subcommand = consul("intention match") { call in
        let names = call.arguments
        if names.count != 1 {
            throw CommandError("Error: command requires exactly one argument: src or dst")
        }
        if call.isOn("source"), call.isOn("destination") {
            throw CommandError("Error: only one of -source or -destination may be specified")
        }

        let consul = try call.consul()
        let found = try call.withErrorPrefix("Error matching the connection") {
            let side = call.isOn("source") ? "source" : "destination"
            return try consul.get("/v1/connect/intentions/match", [("by", side), ("name", names[0])])
        }

        for intention in found.list(names[0]) {
            Terminal.print(intention.intentionText)
        }
    }

    private static let checkIntention: Subcommand = consul("intention check") { call in
        guard call.arguments.count == 2 else {
            throw CommandError("Error: command requires exactly two arguments: src and dst", status: 2)
        }

        let response: JSONValue
        do {
            let consul = try call.consul()
            response = try call.withErrorPrefix("Error checking the connection") {
                let query = try ConsulClient.endpoint(ofIntention: call.arguments).query + [("source-type", "consul")]
                return try consul.get("/v1/connect/intentions/check", query)
            }
        } catch let failure as CommandError {
            throw CommandError(failure.message, status: 2)
        }

        let isAllowed = response["Allowed"] == .bool(true)
        Terminal.print(isAllowed ? "Allowed" : "Denied")

        if !isAllowed {
            throw CommandError("", status: 1)
        }
    }
}

/// The source or the destination of an intention: `SERVICE`, `NAMESPACE/SERVICE` or `PARTITION/NAMESPACE/SERVICE`.
struct IntentionSide {
    let name: String
    let namespace: String
    let partition: String

    init(_ text: String) throws(CommandError) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count < 4 else { throw CommandError("input can contain at most two '/'") }
        name = parts[parts.count - 1]
        namespace = parts.count > 1 ? parts[parts.count - 2] : ""
        partition = parts.count > 2 ? parts[0] : ""
    }

    static func intention(
        from source: IntentionSide,
        to target: IntentionSide,
        _ action: String
    ) -> JSONValue {
        .some(
            ("SourceNS", .string(source.namespace)),
            ("SourceName", .string(source.name)),
            ("SourcePartition", .string(source.partition)),
            ("DestinationNS", .string(target.namespace)),
            ("DestinationName", .string(target.name)),
            ("DestinationPartition", .string(target.partition)),
            ("SourceType", "consul"),
            ("Action", .string(action))
        )
    }
}

extension JSONValue {
    /// The source or the destination of an intention. Consul leaves out the default namespace.
    fileprivate func intentionSide(_ side: String) -> String {
        let namespace = text(side + "NS")
        let name = text(side + "Name")
        return ["", "default"].contains(namespace) ? name : "\(namespace)/\(name)"
    }

    /// An intention in one line: `web => db (allow)`.
    fileprivate var intentionText: String {
        let count = list("Permissions").count
        let permissions = count == 1 ? "1 permission" : "\(count) permissions"
        let action = count == 0 ? text("Action") : permissions
        return "\(intentionSide("Source")) => \(intentionSide("Destination")) (\(action))"
    }
}

extension ConsulClient {
    /// The path and the parameters of an intention, which is named by its ID or by its source and destination.
    fileprivate static func endpoint(ofIntention names: [String]) throws(CommandError) -> (path: String, query: Query) {
        switch names.count {
        case 1: return ("/v1/connect/intentions/" + names[0].escaped, [])
        case 2: return ("/v1/connect/intentions/exact", [("source", names[0]), ("destination", names[1])])
        default: throw CommandError("command requires exactly 1 or 2 arguments")
        }
    }

    /// Looks up an intention by its ID, or by its source and destination; nil if there is none.
    func intention(_ names: [String]) throws -> JSONValue? {
        let (path, query) = try Self.endpoint(ofIntention: names)
        do {
            return try find(path, query)
        } catch let failure as StatusError {
            // Consul's client words this error differently from the others.
            throw CommandError("Unexpected response \(failure.status): \(failure.text)")
        }
    }
}
