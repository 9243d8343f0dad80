// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension Subcommand {
    static var connect: [Subcommand] {
        let caCommands = consulGroup("connect ca", [getCAConfig, setCAConfig].map { $0.rejectingInvalidFlags() })
        return consulGroup("connect", caCommands + [expose.rejectingInvalidFlags(), connectProxy])
    }

    private static let getCAConfig: Subcommand = consul("connect ca get-config", apiOptions: .servers) { call in
        let consul = try call.client()
        let configuration = try call.withErrorPrefix("Error querying CA configuration") {
            try consul.get("/v1/connect/ca/configuration", call.staleQuery)
        }
        Terminal.print(configuration.pretty(indentation: "\t"))
    }

    private static let setCAConfig: Subcommand = consul("connect ca set-config", apiOptions: .servers) { call in
        let consul = try call.client()
        guard let file = call.nonEmptyValue("config-file") else {
            throw CommandError("The -config-file flag is required")
        }

        let bytes = try call.withErrorPrefix("Error reading config file") { try read(file) }
        let settings =
            try call
            .withErrorPrefix("Error parsing config file") { try JSONValue(parsing: bytes) }
            .setting("ForceWithoutCrossSigning", to: .bool(call.isOn("force-without-cross-signing")))

        try call.withErrorPrefix("Error setting CA configuration") {
            try consul.put("/v1/connect/ca/configuration", [], settings)
        }
        Terminal.print("Configuration updated!")
    }

    private static let expose: Subcommand = consul("connect expose", apiOptions: .servers) { call in
        let consul = try call.client()
        guard let serviceName = call.nonEmptyValue("service") else {
            throw CommandError("A service name must be given via the -service flag.")
        }

        let service = try call.withErrorPrefix("Invalid service name") { try IntentionSide(serviceName) }
        guard let gatewayName = call.nonEmptyValue("ingress-gateway") else {
            throw CommandError("An ingress gateway service must be given via the -ingress-gateway flag.")
        }

        let gateway = try call.withErrorPrefix("Invalid ingress gateway name") { try IntentionSide(gatewayName) }
        guard let port = try call.integer("port"), port != 0 else {
            throw CommandError("A port must be provided via the -port flag.")
        }

        try addListener(call, consul, gateway: gateway, service: service, port: port)
        let what = "for \(GoQuote.quote(gatewayName)) -> \(GoQuote.quote(serviceName))"
        let existing = try call.withErrorPrefix("Error looking up existing intention") {
            try consul.intention([gatewayName, serviceName])
        }

        if existing?.text("Action") == "allow" {
            return Terminal.print("Intention already exists \(what)")
        }

        try call.withErrorPrefix("Error upserting intention") {
            try consul.put(
                "/v1/connect/intentions/exact",
                [("source", gatewayName), ("destination", serviceName)],
                IntentionSide.intention(from: gateway, to: service, "allow")
            )
        }

        Terminal.print("Successfully set up intention \(what)")
    }

    /// Adds the service to the gateway's listener on the port, or a listener if there is none.
    private static func addListener(
        _ call: CommandCall,
        _ consul: ConsulClient,
        gateway: IntentionSide,
        service: IntentionSide,
        port: Int
    ) throws {
        let tenancy = [(name: "ns", value: gateway.namespace), ("partition", gateway.partition)].filter {
            !$0.value.isEmpty
        }
        let entry = try call.withErrorPrefix("Error fetching existing ingress gateway configuration") {
            try consul.findEntry("ingress-gateway", gateway.name, tenancy) ?? [
                "Kind": "ingress-gateway",
                "Name": .string(gateway.name),
            ]
        }

        let new = JSONValue.some(
            ("Name", .string(service.name)),
            ("Hosts", .array(call.list("host").map(JSONValue.string))),
            ("Namespace", .string(service.namespace)),
            ("Partition", .string(service.partition))
        )

        let proto = call.values["protocol"] ?? "tcp"
        var listeners = entry.list("Listeners")
        if let index = listeners.firstIndex(where: { $0.text("Port") == "\(port)" }) {
            let known = listeners[index].text("Protocol")
            if known != proto {
                throw CommandError(
                    "Listener on port \(port) already configured with conflicting protocol \(GoQuote.quote(known))"
                )
            }

            var services = listeners[index].list("Services")
            let names = { (service: JSONValue) in
                ["Namespace", "Partition"].map { service.text($0).isEmpty ? "default" : service.text($0).lowercased() }
                    + [service.text("Name")]
            }

            if let position = services.firstIndex(where: { names($0) == names(new) }) {
                let name = GoQuote.quote(call.values["service"] ?? "")
                Terminal.print("Updating service definition for \(name) on listener with port \(port)")
                services[position] = new
            } else {
                services.append(new)
            }

            listeners[index] = listeners[index].setting("Services", to: .array(services))
        } else {
            listeners.append([
                "Port": .number(port),
                "Protocol": .string(proto),
                "Services": .array([new]),
            ])
        }

        let isWritten = try call.withErrorPrefix("Error writing ingress config entry") {
            try consul.write(
                entry.setting("Listeners", to: .array(listeners)),
                ifStillAt: entry["ModifyIndex"]?.text ?? "0",
                tenancy
            )
        }

        guard isWritten else {
            throw CommandError("Ingress config entry was changed while attempting to update, please try again.")
        }

        Terminal.print("Successfully updated config entry for ingress service \(GoQuote.quote(gateway.name))")
    }

    /// `connect proxy`: Consul's built-in proxy for the service mesh.
    static let connectProxy: Subcommand = consul("connect proxy", apiOptions: .servers) { call in
        let upstreams = try upstreams(call.list("upstream"))
        do throws(CommandError) {
            try runProxy(call, upstreams)
        } catch {
            throw CommandError("==> " + error.message)
        }
    }

    private static func runProxy(_ call: CommandCall, _ upstreams: [JSONValue]) throws(CommandError) {
        try call.requireNoArguments()
        // The client never changes, and threads may share OpenSSL's contexts.
        nonisolated(unsafe) let consul = try call.consul()
        let proxy: ConnectProxy
        do throws(IOError) {
            proxy = try ConnectProxy(
                logLevel: call.values["log-level"] ?? "INFO",
                logsJSON: call.isOn("log-json")
            ) {
                do {
                    return try consul.send($0, $1, $2, $3)
                } catch let failure as CommandError {
                    throw IOError(failure.message)
                }
            }
        } catch {
            throw CommandError(error.message)
        }

        Terminal.print("==> Consul Connect proxy starting...")
        let (id, settings): (String?, JSONValue)
        do {
            id = try proxyID(call, consul)
            settings = id == nil ? try proxySettings(call, upstreams) : .null
        } catch {
            throw CommandError("Error preparing configuration: \(error)")
        }

        let registration = call.isOn("register") ? try registration(call, settings) : nil
        Terminal.print("\n==> Log data will now stream in as it occurs:\n")

        if let registration {
            proxy.keepRegistered(registration)
        }

        if let id {
            proxy.run(proxyID: id)
        } else {
            proxy.run(settings)
        }

        Terminal.print("==> Consul Connect proxy shutdown")
        if let registration {
            proxy.deregister(registration)
        }
    }

    /// Returns the ID of the registered proxy that the flags or the environment name, or nil.
    private static func proxyID(_ call: CommandCall, _ consul: ConsulClient) throws -> String? {
        if let id = call.setting("proxy-id", "CONNECT_PROXY_ID") {
            Terminal.print("    Configuration mode: Agent API\n              Proxy ID: \(id)")
            return id
        }

        guard let service = call.setting("sidecar-for", "CONNECT_SIDECAR_FOR") else { return nil }

        let services = try call.withErrorPrefix("Failed looking up sidecar proxy info for \(service)") {
            try consul.get("/v1/agent/services")
        }
        let ids = services.members.map(\.value)
            .filter {
                let owner = $0["Proxy"]?.text("DestinationServiceID") ?? ""
                return $0.text("Kind") == "connect-proxy" && owner.lowercased() == service.lowercased()
            }
            .map { $0.text("ID") }

        if ids.isEmpty {
            throw CommandError("No sidecar proxy registered for \(service)")
        }

        if ids.count > 1 {
            throw CommandError(
                "More than one sidecar proxy registered for \(service).\n"
                    + "    Start proxy with -proxy-id and one of the following IDs: \(ids.joined(separator: ", "))"
            )
        }

        Terminal.print("    Configuration mode: Agent API\n        Sidecar for ID: \(service)")
        Terminal.print("              Proxy ID: \(ids[0])")
        return ids[0]
    }

    /// Returns the proxy settings from the flags, in the format of a registered proxy.
    private static func proxySettings(
        _ call: CommandCall,
        _ upstreams: [JSONValue]
    ) throws(CommandError) -> JSONValue {
        guard let service = call.nonEmptyValue("service") else {
            throw CommandError("-service or -proxy-id must be specified so that proxy can configure itself.")
        }

        Terminal.print("    Configuration mode: Flags\n               Service: \(service)")
        for upstream in upstreams {
            let address = upstream.text("LocalBindAddress") + ":" + upstream.text("LocalBindPort")
            Terminal.print("              Upstream: \(upstream.text("DestinationName")) => \(address)")
        }

        var host = ""
        var port = 0
        var listener = "Disabled"
        if let address = call.nonEmptyValue("listen") {
            do throws(IOError) {
                let parts = try HostPort(address, network: "tcp")
                host = parts.host
                port = Int(parts.port)
            } catch {
                throw CommandError(error.message)
            }

            guard let application = call.nonEmptyValue("service-addr") else {
                throw CommandError(
                    "-service-addr must be specified with -listen so the proxy knows the backend service address."
                )
            }

            listener = "\(host):\(port) => \(application)"
        }

        Terminal.print("       Public listener: " + listener)
        return [
            "Address": .string(host),
            "Port": .number(port),
            "Proxy": [
                "DestinationServiceName": .string(service),
                "Upstreams": .array(upstreams),
                "LocalServiceAddress": .string(call.nonEmptyValue("service-addr") ?? ""),
            ],
        ]
    }

    private static func registration(
        _ call: CommandCall,
        _ settings: JSONValue
    ) throws(CommandError) -> JSONValue {
        guard let service = call.nonEmptyValue("service"), call.nonEmptyValue("listen") != nil else {
            throw CommandError(
                "Failed initializing registration: -register may only be specified with -service and -listen"
            )
        }

        let id = service + "-proxy" + (call.nonEmptyValue("register-id").map { "-" + $0 } ?? "")
        return [
            "Kind": "connect-proxy",
            "ID": .string(id),
            "Name": .string(service + "-proxy"),
            "Port": settings["Port"] ?? .null,
            "Address": settings["Address"] ?? .null,
            "Check": [
                "CheckID": .string(id + "-ttl"),
                "Name": "proxy heartbeat",
                "TTL": "30s",
                "Status": "passing",
                "Notes": "Built-in proxy will heartbeat this check.",
            ],
            "Proxy": ["DestinationServiceName": .string(service)],
        ]
    }

    /// Parses and sorts the values of -upstream, `NAME[.query]:[HOST:]PORT`. The last value for a name wins.
    private static func upstreams(_ texts: [String]) throws(CommandError) -> [JSONValue] {
        var found: [String: JSONValue] = [:]
        for text in texts {
            let value = GoQuote.quote(text)
            let flagError = { (reason: String) in
                let flagError = FlagSet.ParseError.invalid("invalid value \(value) for flag -upstream: \(reason)")
                return CommandError(String(FlagSet(connectProxy.flags()).explanation(of: flagError).dropLast()))
            }

            guard let (target, address) = text.cut(at: ":") else {
                throw flagError("Upstream value should be name:addr in \(value)")
            }

            let (name, type) = target.cut(at: ".") ?? (target, "")
            guard ["", "service", "query"].contains(type) else {
                throw flagError("Upstream type must be blank, 'service', or 'query'. Got: \(GoQuote.quote(type))")
            }

            let (host, port) = address.cut(at: ":") ?? ("", address)
            guard let number = Int(port) else {
                throw flagError("strconv.ParseInt: parsing \(GoQuote.quote(port)): invalid syntax")
            }

            found[name] = [
                "DestinationName": .string(name),
                "DestinationType": type == "query" ? "prepared_query" : "service",
                "LocalBindAddress": .string(host),
                "LocalBindPort": .number(number),
            ]
        }

        return found.sorted { $0.key < $1.key }.map(\.value)
    }
}
