// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static var config: [Subcommand] { configEntries + intentions + peerings }

    private static let configEntries = consulGroup(
        "config",
        [deleteEntry, listEntries, readEntry, writeEntry]
    )

    private static let writeEntry: Subcommand = consul("config write") { call in
        guard call.arguments.count == 1 else {
            throw CommandError("Must provide exactly one positional argument to specify the config entry to write")
        }

        let entry = try entry(in: call.arguments[0], call)
        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        let name = "\(entry.kind)/\(entry.name)"
        let isWritten = try call.withErrorPrefix("Error writing config entry \(name)") {
            do {
                return try consul.write(
                    entry.json,
                    ifStillAt: call.isOn("cas") ? call.values["modify-index"] ?? "0" : nil
                )
            } catch {
                throw CommandError("\(error)" + (release.has(.configAdvice) ? advice(on: entry) : ""))
            }
        }

        if !isWritten {
            throw CommandError("Config entry not updated: \(name)")
        }

        Terminal.print("Config entry written: \(name)")
        if let warning = warning(of: entry) {
            Terminal.printError("WARNING: " + warning)
        }
    }

    private static func entry(in file: String, _ call: CommandCall) throws -> ClientConfigEntry {
        let bytes = try call.withErrorPrefix("Failed to load data") { try ArgumentData.read(file) }
        return try call.withErrorPrefix("Failed to decode config entry input") {
            try ClientConfigEntry(parsing: bytes, release)
        }
    }

    /// Returns the hint that Consul appends to the error for any rejected entry.
    private static func advice(on entry: ClientConfigEntry) -> String {
        " — The target config entry is referenced by gateway/router and cannot be modified or deleted until it is "
            + "unreferenced. Check upstream configs (routers/gateways) referencing service '\(entry.name)' with "
            + "`consul config list` and `consul config read`."
    }

    /// Returns Consul's warning about settings that allow traffic without TLS.
    private static func warning(of entry: ClientConfigEntry) -> String? {
        let list = "run `consul config list -kind service-defaults -filter 'MutualTLSMode = \"permissive\"'`."
        let isPermissive = entry.json.text("MutualTLSMode") == "permissive"
        switch entry.kind {
        case "service-defaults" where isPermissive:
            return "MutualTLSMode=permissive is insecure. Set to `strict` when your service no longer needs to accept "
                + "non-mTLS traffic. Check `tcp.permissive_public_listener` metrics in Envoy for non-mTLS traffic. "
                + "Refer to Consul documentation for more information."
        case "proxy-defaults" where isPermissive:
            return "MutualTLSMode=permissive is insecure. To keep your services secure, set MutualTLSMode to `strict` "
                + "whenever possible and override with service-defaults only if necessary. To check which "
                + "service-defaults are currently in permissive mode, \(list)"
        case "mesh" where entry.json["AllowEnablingPermissiveMutualTLS"] == .bool(true):
            return "AllowEnablingPermissiveMutualTLS=true allows insecure MutualTLSMode=permissive configurations in "
                + "the proxy-defaults and service-defaults config entries. You can set "
                + "AllowEnablingPermissiveMutualTLS=false at any time to disallow additional permissive "
                + "configurations. To list services in permissive mode, \(list)"
        default:
            return nil
        }
    }

    private static let readEntry: Subcommand = consul("config read") { call in
        let (kind, name) = try call.entryName()
        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        try call.withErrorPrefix("Error reading config entry \(kind)/\(name)") {
            Terminal.print(try consul.entry(kind, name).json.pretty(indentation: "    "))
        }
    }

    private static let listEntries: Subcommand = consul("config list") { call in
        guard let kind = call.nonEmptyValue("kind") else {
            throw CommandError("Must specify the -kind parameter")
        }

        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        let entries = try call.withErrorPrefix("Error listing config entries for kind \(GoQuote.quote(kind))") {
            let filter = call.nonEmptyValue("filter").map { [(name: "filter", value: $0)] } ?? []
            return try consul.get("/v1/config/" + kind.escaped, filter).elements.map {
                try ClientConfigEntry(response: $0, release)
            }
        }

        for entry in entries {
            Terminal.print(entry.name)
        }
    }

    private static let deleteEntry: Subcommand = consul("config delete") { call in
        let file = call.nonEmptyValue("filename")
        let isNamed = call.nonEmptyValue("kind") != nil || call.nonEmptyValue("name") != nil
        if file != nil, isNamed {
            throw CommandError("filename can't be used with kind or name")
        }
        if file == nil, !isNamed {
            throw CommandError("Must specify the -kind or -filename parameter")
        }

        var (kind, name) = file == nil ? try call.entryName() : ("", "")
        let index = call.values["modify-index"].flatMap { UInt64($0) } ?? 0
        if call.isOn("cas"), index == 0 {
            throw CommandError("Must specify a -modify-index greater than 0 with -cas")
        }
        if index != 0, !call.isOn("cas") {
            throw CommandError("Cannot specify -modify-index without -cas")
        }

        if let file {
            let entry = try entry(in: file, call)
            kind = entry.kind
            name = entry.name
        }

        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        let response = try call.withErrorPrefix("Error deleting config entry \(kind)/\(name)") {
            if name.isEmpty {
                throw CommandError("Both kind and name parameters must not be empty")
            }
            let condition = index == 0 ? [] : [(name: "cas", value: "\(index)")]
            return try consul.delete(ConsulClient.path(ofEntry: kind, name), condition)
        }

        // Only a check-and-set delete reports whether it took effect.
        if index != 0, response != .bool(true) {
            throw CommandError("Config entry not deleted: \(kind)/\(name)")
        }

        Terminal.print("Config entry deleted: \(kind)/\(name)")
    }
}

extension CommandCall {
    fileprivate func entryName() throws(CommandError) -> (kind: String, name: String) {
        guard let kind = nonEmptyValue("kind") else { throw CommandError("Must specify the -kind parameter") }
        guard let name = nonEmptyValue("name") else { throw CommandError("Must specify the -name parameter") }
        return (kind, name)
    }

    /// Returns the type and the name of a resource. The flags come after them.
    fileprivate func resource() throws -> (type: String, name: String) {
        try withErrorPrefix("Incorrect argument format") {
            guard arguments.count > 1 else {
                throw CommandError("Must specify two arguments: resource type and resource name")
            }

            if arguments[1].hasPrefix("-") {
                throw CommandError("Must provide resource name right after type")
            }

            switch arguments[0].split(separator: ".", omittingEmptySubsequences: false).count {
            case 3:
                return (arguments[0], arguments[1])
            case 1:
                throw CommandError(
                    "The shorthand name does not map to any existing resource type, please check `consul api-resources`"
                )
            default:
                throw CommandError(
                    "Must provide resource type argument with either in group.version.kind format or its shorthand name"
                )
            }
        }
    }
}

extension ConsulClient {
    fileprivate static func path(ofEntry kind: String, _ name: String) -> String {
        "/v1/config/\(kind.escaped)/\(name.escaped)"
    }

    /// Reads a configuration entry. It is an error if there is none.
    fileprivate func entry(
        _ kind: String,
        _ name: String,
        _ query: Query = []
    ) throws -> ClientConfigEntry {
        if !ClientConfigEntry.kinds(Subcommand.release).contains(kind) {
            throw CommandError("invalid config entry kind: \(kind)")
        }

        return try ClientConfigEntry(
            response: get(Self.path(ofEntry: kind, name), query),
            Subcommand.release
        )
    }

    /// Looks up a configuration entry; nil if there is none.
    func findEntry(_ kind: String, _ name: String, _ query: Query = []) throws -> JSONValue? {
        do {
            return try entry(kind, name, query).json
        } catch let error as StatusError where error.status == 404 {}
        return nil
    }

    /// Writes a configuration entry.
    ///
    /// - Parameter index: the ModifyIndex that the entry must still have, 0 if it must be new; nil to write it anyway.
    /// - Returns: false if the entry has another index.
    func write(_ entry: JSONValue, ifStillAt index: String?, _ query: Query = []) throws -> Bool {
        try put("/v1/config", query + (index.map { [("cas", $0)] } ?? []), entry) == .bool(true)
    }
}

/// The commands for Consul's experimental v2 API. A simulated agent has none of its types, so it responds with 404, as
/// Consul does with the experiment disabled.
extension Subcommand {
    static let resources = consulGroup(
        "resource",
        [applyResource, deleteResource, listResources, readResource]
    )

    private static let listResources: Subcommand = consul("resource list") { call in
        let type = try call.withErrorPrefix("Incorrect argument format") {
            guard let first = call.arguments.first else {
                throw CommandError("Must include resource type argument")
            }

            if call.arguments.count > 1, !call.arguments[1].hasPrefix("-") {
                throw CommandError("Must include flag arguments after resource type")
            }

            guard first.count(where: { $0 == "." }) > 1 else {
                throw CommandError("Must include resource type argument in group.version.kind format")
            }

            return first
        }

        let response = try call.fetch(
            path(type),
            consistency(call),
            or: "Error reading resources for type \(type)"
        )

        Terminal.print(response.pretty(indentation: "    "))
    }

    /// Resources are read consistently, unless `-stale` is set.
    private static func consistency(_ call: CommandCall) -> KeyValuePairs<String, String?> {
        ["consistent": call.isOn("stale") ? nil : ""]
    }

    private static let readResource: Subcommand = consul("resource read") { call in
        let (type, name) = try call.resource()
        let response = try call.fetch(
            "\(path(type))/\(name.escaped)",
            consistency(call),
            or: "Error reading resource \(type)/\(name)"
        )

        Terminal.print(response.pretty(indentation: "    "))
    }

    private static let deleteResource: Subcommand = consul("resource delete") { call in
        let (type, name) = try call.resource()
        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        try call.withErrorPrefix("Error deleting resource \(type)/\(name)") {
            do {
                try consul.delete("\(path(type))/\(name.escaped)")
            } catch let response as ConsulClient.StatusError where response.status == 204 {}
        }

        Terminal.print("\(type)/\(name) deleted")
    }

    private static let applyResource: Subcommand = consul("resource apply") { call in
        guard call.nonEmptyValue("f") != nil || !call.arguments.isEmpty else {
            throw CommandError(
                "Incorrect argument format: Must provide exactly one positional argument to specify the resource to "
                    + "write"
            )
        }

        throw CommandError("fake-consul does not know the types of Consul's experimental v2 API")
    }

    private static func path(_ type: String) -> String {
        "/api/" + type.split(separator: ".").prefix(3).joined(separator: "/").lowercased().escaped
    }
}
