// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static let services =
        [maintenance, event]
        + consulGroup(
            "services",
            [deregisterServices, exportService, registerServices] + since(.exportedServices, [exportedServices])
                + since(.importedServices, [importedServices])
        )

    private static let registerServices: Subcommand = consul("services register") { call in
        let meta = call.pairs("meta")
        try ServiceAddress.check(
            call.text("address"),
            takesPort: false,
            or: "Invalid Service address when using CLI flags. Use -port flag instead"
        )

        let addresses = try call.pairs("tagged-address").map { tag, text in
            let address = try ServiceAddress.parse(text.text)
            try ServiceAddress.check(
                address.text("Address"),
                takesPort: true,
                or: "Invalid Tagged address for tagged address '\(tag)'"
            )

            return (name: tag, value: address)
        }

        try requireFiles(call, or: "name", "flags", for: "registration")
        let texts = [
            ("Kind", "kind"),
            ("ID", "id"),
            ("Name", "name"),
            ("Address", "address"),
            ("SocketPath", "socket"),
        ]
        .filter { !call.lacks($0.1) }
        .map { (name: $0, value: JSONValue.string(call.text($1))) }

        let service = JSONValue.object(
            texts + [
                ("Tags", .array(call.list("tag").map(JSONValue.string))),
                ("Meta", .object(meta)),
                ("Port", .number(try call.integer("port") ?? 0)),
                ("TaggedAddresses", .object(addresses)),
            ]
        )

        let services = call.arguments.isEmpty ? [service] : try definitions(in: call.arguments)
        if !call.arguments.isEmpty {
            try services.forEach(ServiceAddress.check)
        }

        let consul = try call.consul()
        for service in services {
            let name = service.text("Name")
            try call.withErrorPrefix("Error registering service \(GoQuote.quote(name))") {
                try consul.put("/v1/agent/service/register", [], service)
            }
            Terminal.print("Registered service: \(name)")
        }
    }

    private static let deregisterServices: Subcommand = consul("services deregister") { call in
        try requireFiles(call, or: "id", "-id", for: "deregistration")
        let services = call.lacks("id") ? try definitions(in: call.arguments) : [["ID": .string(call.text("id"))]]
        let consul = try call.consul()
        for service in services {
            let name = service.text("Name")
            guard let id = [service.text("ID"), name].first(where: { !$0.isEmpty }) else { continue }
            try call.withErrorPrefix("Error deregistering service \(GoQuote.quote(name))") {
                try consul.put("/v1/agent/service/deregister/" + id.escaped)
            }
            Terminal.print("Deregistered service: \(id)")
        }
    }

    /// Fails if there are both files and the flag, or neither.
    private static func requireFiles(
        _ call: CommandCall,
        or flag: String,
        _ flagName: String,
        for what: String
    ) throws(CommandError) {
        guard call.arguments.isEmpty == call.lacks(flag) else { return }
        let needs = call.arguments.isEmpty ? "at least one argument or \(flagName)." : "arguments or -id, not both."
        throw CommandError("Service \(what) requires \(needs)")
    }

    /// The services that configuration files define, as the HTTP API takes them.
    private static func definitions(in files: [String]) throws(CommandError) -> [JSONValue] {
        do {
            let flags = try AgentFlags(parsing: ["-dev"] + files.map { "-config-file=\($0)" })
            let (configuration, warnings) = try ConfigurationLoader.load(flags)
            warnings.forEach(Terminal.printError)
            return configuration.services.map { $0.registration(isCheck: false) }
        } catch {
            throw CommandError("Error: \(AgentCommand.describe(error))")
        }
    }

    private static let exportService: Subcommand = consul("services export", apiOptions: .agent) { call in
        guard let name = call.nonEmptyValue("name") else { throw CommandError("Missing the required -name flag") }

        let peers = call.nonEmptyValue("consumer-peers")
        let partitions = call.nonEmptyValue("consumer-partitions")
        if peers == nil, partitions == nil {
            throw CommandError("Missing the required -consumer-peers or -consumer-partitions flag")
        }

        let consumers = try consumers(peers, "Peer", "peer") + consumers(partitions, "Partition", "partition")
        let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
        let entryName = call.nonEmptyValue("partition") ?? "default"
        let found = try call.withErrorPrefix("Error reading config entry exported-services/default") {
            try consul.findEntry("exported-services", entryName)
        }
        let entry = found ?? ["Kind": "exported-services", "Name": .string(entryName)]
        var services = entry.list("Services")
        let new = JSONValue.some(("Name", .string(name)), ("Namespace", .string(call.text("namespace"))))
        let index = services.firstIndex { service in
            ["Name", "Namespace"].allSatisfy { service.text($0) == new.text($0) }
        }
        let known = index.map { services[$0].list("Consumers") } ?? []
        let all = JSONValue.array(known + consumers.filter { !known.contains($0) })

        if let index {
            services[index] = services[index].setting("Consumers", to: all)
        } else {
            services.append(new.setting("Consumers", to: all))
        }

        let isWritten = try call.withErrorPrefix("Error writing config entry") {
            try consul.write(
                entry.setting("Services", to: .array(services)),
                ifStillAt: entry["ModifyIndex"]?.text ?? "0"
            )
        }

        if !isWritten {
            throw CommandError("Config entry was changed during update. Please try again")
        }

        let targets = [("cluster peers", peers), ("partitions", partitions)].compactMap { what, names in
            names.map { "to \(what) \(GoQuote.quote($0))" }
        }
        Terminal.print("Successfully exported service \(GoQuote.quote(name)) " + targets.joined(separator: " and "))
    }

    private static func consumers(
        _ names: String?,
        _ member: String,
        _ what: String
    ) throws(CommandError) -> [JSONValue] {
        let names = names?.split(separator: ",", omittingEmptySubsequences: false) ?? []
        if names.contains("") {
            throw CommandError("Invalid \(what) \"\"")
        }
        return names.map { .object([(member, .string(String($0)))]) }
    }

    private static let exportedServices = listServices("exported", column: "Consumer Peers") {
        ($0["Consumers"]?.list("Peers") ?? []).map(\.text).joined(separator: ", ")
    }

    private static let importedServices = listServices("imported", column: "Source Peer") { $0.text("SourcePeer") }

    private static func listServices(
        _ kind: String,
        column: String,
        peers: @escaping @Sendable (JSONValue) -> String
    ) -> Subcommand {
        consul("services \(kind)-services", apiOptions: .servers) { call in
            let format = call.values["format"] ?? "pretty"
            guard ["pretty", "json"].contains(format) else {
                throw CommandError("Invalid format, valid formats are {pretty|json}")
            }

            let consul = try call.consul(errorPrefix: "Error connect to Consul agent")
            let all = try call.fetch(
                "/v1/\(kind)-services",
                of: consul,
                or: "Error reading \(kind) services"
            ).elements

            let services = try call.withErrorPrefix("Error while creating filter") {
                try PeeredServiceFilter(call.text("filter"), ofImports: kind == "imported").apply(to: all)
            }
            if services.isEmpty {
                return Terminal.print("No \(kind) services found")
            }
            if format == "json" {
                return Terminal.print(JSONValue.array(services).pretty(indentation: "    "))
            }

            let rows = services.map { [$0.text("Service"), peers($0)] }
            Terminal.table([["Service", column]] + rows).forEach(Terminal.print)
        }
    }

    static let maintenance: Subcommand = consul("maint", apiOptions: .agent) { call in
        let enables = call.isOn("enable")
        let disables = call.isOn("disable")
        let id = call.nonEmptyValue("service")
        let reason = call.nonEmptyValue("reason")

        if enables, disables {
            throw CommandError("Only one of -enable or -disable may be provided")
        }
        if !enables, reason != nil {
            throw CommandError("Reason may only be provided with -enable")
        }
        if !enables, !disables, id != nil {
            throw CommandError("Service requires either -enable or -disable")
        }

        let consul = try call.consul()
        guard enables || disables else { return try listMaintenance(call, consul) }

        let what = id == nil ? "node" : "service"
        try call.withErrorPrefix("Error \(enables ? "enabling" : "disabling") \(what) maintenance") {
            let path = id.map { "/v1/agent/service/maintenance/" + PercentEncoding.encodePath($0) }
            let query = [("enable", "\(enables)")] + (enables ? [("reason", reason ?? "")] : [])
            try consul.put(path ?? "/v1/agent/maintenance", query.map { (name: $0, value: $1) })
        }

        Terminal.print(
            (id == nil ? "Node" : "Service") + " maintenance is now \(enables ? "enabled" : "disabled")"
                + (id.map { " for \(GoQuote.quote($0))" } ?? "")
        )
    }

    private static func listMaintenance(_ call: CommandCall, _ consul: ConsulClient) throws {
        let node = try call.withErrorPrefix("Error querying Consul agent") { try consul.nodeName }
        let checks = try call.withErrorPrefix("Error getting checks") {
            try consul.get("/v1/agent/checks").sortedMembers
        }

        for (_, check) in checks {
            let id = check.text("CheckID")
            if id == "_node_maintenance" {
                Terminal.print("Node:\n  Name:   \(node)")
            } else if id.hasPrefix("_service_maintenance:") {
                Terminal.print("Service:\n  ID:     \(check.text("ServiceID"))")
            } else {
                continue
            }

            Terminal.print("  Reason: \(check.text("Notes"))\n")
        }
    }

    /// `event`: fires a user event. The help text is Consul's: scripts compare it.
    static let event: Subcommand = consul("event", apiOptions: .agent) { call in
        guard let name = call.nonEmptyValue("name") else { throw call.usageError("Event name must be specified") }

        let filters = try call.eventFilters()
        if call.arguments.count > 1 {
            throw call.usageError("Too many command line arguments.")
        }

        let consul = try call.consul()
        try call.withErrorPrefix("Error querying Consul agent") { try consul.nodeName }
        let response = try call.withErrorPrefix("Error firing event") {
            try consul.send(
                "PUT",
                "/v1/event/fire/" + name.escaped,
                filters,
                Array((call.arguments.first ?? "").utf8)
            )
        }

        Terminal.print("Event ID: \(JSONValue.reading(response.body)?.text("ID") ?? "")")
    }

    static let catalog = consulGroup("catalog", [catalogDatacenters, catalogNodes, catalogServices])

    private static let catalogDatacenters: Subcommand = consul("catalog datacenters", apiOptions: .servers) { call in
        try call.checkArgumentCount(upTo: 0)
        let names = try call.fetch("/v1/catalog/datacenters", or: "Error listing datacenters").elements
        for name in names {
            Terminal.print(name.text)
        }
    }

    private static let catalogNodes: Subcommand = consul("catalog nodes", apiOptions: .servers) { call in
        var query = try call.nodeMeta()
        let consul = try call.consul()
        if let near = call.nonEmptyValue("near") {
            query.append(("near", near))
        }

        if let filter = call.nonEmptyValue("filter") {
            let bytes = try call.withErrorPrefix("Could not process filter argument") { try ArgumentData.load(filter) }
            query.append(("filter", String(decoding: bytes, as: UTF8.self)))
        }

        let service = call.nonEmptyValue("service").map(\.escaped)
        let nodes = try call.withErrorPrefix("Error listing nodes" + (service == nil ? "" : " for service")) {
            try consul.get(
                service.map { "/v1/catalog/service/" + $0 } ?? "/v1/catalog/nodes",
                query
            ).elements
        }

        if nodes.isEmpty {
            return printNothingFound("nodes")
        }

        let isDetailed = call.isOn("detailed")
        let rows = nodes.map { node in
            let texts = ["Node", "ID", "Address", "Datacenter"].map(node.text)
            if !isDetailed {
                return [texts[0], String(texts[1].prefix { $0 != "-" }), texts[2], texts[3]]
            }

            // An instance of a service has metadata of its own.
            return texts
                + [node.pairs("TaggedAddresses"), node.pairs(service == nil ? "Meta" : "NodeMeta")].map {
                    $0.joined(separator: ", ")
                }
        }

        let head = ["Node", "ID", "Address", "DC"] + (isDetailed ? ["TaggedAddresses", "Meta"] : [])
        Terminal.table([head] + rows).forEach(Terminal.print)
    }

    private static let catalogServices: Subcommand = consul("catalog services") { call in
        let query = try call.nodeMeta()
        let consul = try call.consul()
        var tags: [String: [String]] = [:]
        if let node = call.nonEmptyValue("node") {
            let response = try call.withErrorPrefix("Error listing services for node") {
                try consul.get("/v1/catalog/node/" + node.escaped, query)
            }
            for (_, service) in response["Services"]?.members ?? [] {
                tags[service.text("Service"), default: []] += service.list("Tags").map(\.text)
            }
        } else {
            let response = try call.withErrorPrefix("Error listing services") {
                try consul.get("/v1/catalog/services", query)
            }
            for (name, list) in response.members {
                tags[name] = list.elements.map(\.text)
            }
        }

        if tags.isEmpty {
            return printNothingFound("services")
        }

        let rows =
            tags
            .sorted { $0.key < $1.key }
            .map { [$0.key, $0.value.sorted().joined(separator: ",")] }

        guard call.isOn("tags") else { return rows.forEach { Terminal.print($0[0]) } }
        Terminal.print(Terminal.table(rows, gap: 6).joined(separator: "\n").trimmed)
    }

    private static func printNothingFound(_ what: String) {
        Terminal.printError("No \(what) match the given query - try expanding your search.")
    }
}

extension JSONValue {
    /// The definition of a service or check in a configuration as the HTTP API takes it.
    ///
    /// Consul's own command drops some settings during the conversion. Agents therefore reject script checks, because
    /// the script is missing (https://github.com/hashicorp/consul/issues/6923).
    fileprivate func registration(isCheck: Bool) -> JSONValue {
        if case .array(let elements) = self {
            return .array(elements.map { $0.registration(isCheck: isCheck) })
        }

        guard case .object(let members) = self else { return self }

        let lost = ["args", "disable_redirects", "os_service", "output_max_size", "token"]
        return .object(
            members
                .filter { !lost.contains($0.name) }
                .map { name, value in
                    let words = name.split(separator: "_").map {
                        $0.prefix(1).uppercased() + $0.dropFirst()
                    }
                    let idField = isCheck ? "CheckID" : "ID"
                    let newName = name == "id" ? idField : words.joined()

                    // These objects have user-defined keys.
                    if ["config", "header", "meta", "tagged_addresses"].contains(name) {
                        return (newName, value)
                    }

                    return (newName, value.registration(isCheck: ["check", "checks"].contains(name)))
                }
        )
    }
}

/// The addresses that `services register` takes.
enum ServiceAddress {
    /// Reads the address and the port of a flag.
    static func parse(_ text: String) throws(CommandError) -> JSONValue {
        let message: String
        do throws(FormatError) {
            let (host, port) = try HostPort.split(text)
            if let port = Int(port) {
                return ["Address": .string(host), "Port": .number(port)]
            }
            message = "strconv.Atoi: parsing \(GoQuote.quote(port)): invalid syntax"
        } catch {
            message = error.message
        }

        throw CommandError("Invalid Tagged \(Subcommand.release.has(.addressChecks) ? "a" : "A")ddress: \(message)")
    }

    /// Checks a service from a configuration file.
    static func check(_ service: JSONValue) throws(CommandError) {
        let name = service.text("Name")
        try check(
            service.text("Address"),
            takesPort: false,
            or: "Invalid Service address for service '\(name)'. Use port field instead"
        )

        for (tag, value) in service["TaggedAddresses"]?.sortedMembers ?? [] {
            let address = value.members.first { $0.name.lowercased() == "address" }?.value.text ?? ""
            try check(
                address,
                takesPort: true,
                or: "Invalid Tagged address for tagged address '\(tag)' in service '\(name)'"
            )
        }

        if Subcommand.release.has(.meshPorts) {
            return
        }

        let connect = service["Connect"]
        if !service.list("Ports").isEmpty,
            connect?["Native"] == .bool(true) || connect?["SidecarService"] != nil
        {
            throw CommandError("Cannot use 'ports' with Consul Connect. Use 'port' instead.")
        }
    }

    /// Throws an error prefixed with `text` if Consul would reject the address.
    static func check(_ address: String, takesPort: Bool, or text: String) throws(CommandError) {
        guard Subcommand.release.has(.addressChecks), !address.isEmpty else { return }

        let parts = try? HostPort.split(address)
        let host = parts?.host ?? address
        if IPAddress(host) == nil {
            if isMalformedIP(host) {
                throw CommandError("\(text): malformed IP address: \(host)")
            }
            if host.trimmed.isEmpty {
                throw CommandError("\(text): address cannot be empty")
            }
        }

        if !takesPort, let parts, !parts.port.isEmpty {
            throw CommandError("\(text): address should not contain port")
        }
    }

    /// Distinguishes a malformed IP address from a host name, which can be any other string.
    private static func isMalformedIP(_ host: String) -> Bool {
        let parts = host.split(separator: ".")
        return host.contains("..") || host.contains(":::")
            || host.split(separator: "::", omittingEmptySubsequences: false).count > 2 || host.count { $0 == ":" } > 7
            || host.count { $0 == "." } > 3 && parts.count { $0.utf8.allSatisfy { (0x30...0x39).contains($0) } } > 2
    }
}

extension CommandCall {
    /// The parameters that say which agents an event is for: the regular expressions of -node, -service and -tag.
    func eventFilters() throws -> ConsulClient.Query {
        let filters = ["node", "service", "tag"].filter { !lacks($0) }.map { (name: $0, value: text($0)) }
        for (flag, pattern) in filters {
            _ = try withErrorPrefix("Failed to compile \(flag) filter regexp") { try RegularExpression(pattern) }
        }

        if !lacks("tag"), lacks("service") {
            throw CommandError("Cannot provide tag filter without service filter.")
        }

        return filters
    }

    /// Returns the parameters for `-node-meta`, and rejects positional arguments.
    fileprivate func nodeMeta() throws(CommandError) -> ConsulClient.Query {
        try checkArgumentCount(upTo: 0)
        return pairs("node-meta").map { ("node-meta", "\($0.name):\($0.value.text)") }
    }
}

extension ConsulClient {
    fileprivate var nodeName: String {
        get throws {
            try get("/v1/agent/self")["Config"]?.text("NodeName") ?? ""
        }
    }
}
