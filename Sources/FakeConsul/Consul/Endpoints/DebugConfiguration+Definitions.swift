// SPDX-License-Identifier: MIT

/// The services, checks, watches and configuration entries in an agent's configuration.
extension DebugConfiguration {
    var definitions: JSONMembers {
        let entries = configuration.configEntries.bootstrap.map { document -> JSONValue in
            guard let entry = try? ConfigEntry.bootstrap(document, identity.release) else {
                return document
            }
            var json = JSONWriter()
            entry.write(to: &json)
            return JSONValue.reading(json.bytes) ?? document
        }

        let checks = configuration.nodeChecks.map { check in
            JSONValue.object(
                merging: Self.probe(check),
                [
                    "ID": check.text("id"),
                    "ServiceID": check.text("service_id"),
                    "Token": "hidden",
                    "EnterpriseMeta": JSONValue.object([]),
                ]
            )
        }

        return [
            "Services": configuration.services.map(service),
            "Checks": checks,
            // Consul removes each parameter of a watch when it parses it.
            "Watches": configuration.watches.map { _ in JSONValue.object([]) },
            "ConfigEntryBootstrap": entries,
        ]
    }

    private func service(_ service: JSONValue) -> JSONValue {
        let checks = service.list("checks") + [service["check"]].compactMap { $0 }
        let addresses = service.object("tagged_addresses").members.map { name, address in
            (
                name: name,
                value: JSONValue.object(merging: [
                    "Address": address.text("address"),
                    "Port": address.int("port"),
                ])
            )
        }

        let ports = service.list("ports").map { port -> JSONMembers in
            ["Name": port.text("name"), "Port": port.int("port"), "Default": port.bool("default")]
        }
        let weights = service.object("weights")
        let connect = service["connect"].map { connect -> JSONMembers in
            [
                "Native": connect.bool("native"),
                "SidecarService": connect["sidecar_service"].map(self.service),
                "PeerMeta": JSONValue.null,
            ]
        }

        let locality = service["locality"].map { locality -> JSONMembers in
            ["Region": locality.text("region"), "Zone": locality.text("zone")]
        }
        return .object(
            merging: [
                "Kind": service.text("kind"),
                "ID": service.text("id"),
                "Name": service.text("name"),
                "Tags": service.list("tags"),
                "Address": service.text("address"),
                "Port": service.int("port"),
                "TaggedAddresses": JSONValue.object(addresses),
                "Meta": service.object("meta").redactingSecrets,
                "SocketPath": service.text("socket_path"),
                "Token": "hidden",
                "EnableTagOverride": service.bool("enable_tag_override"),
                "Weights": [
                    "Passing": weights.int("passing", or: 1),
                    "Warning": weights.int("warning", or: 1),
                ] as JSONMembers,
                // Consul moves a single check into the list, and leaves this one empty.
                "Check": Self.serviceCheck(.object([(name: "output_max_size", value: .number("0"))])),
                "Checks": checks.map(Self.serviceCheck),
                "Proxy": service["proxy"].map(Self.proxy),
                "Connect": connect,
                "Locality": locality,
                "EnterpriseMeta": JSONValue.object([]),
            ],
            identity.release.with(.namedPorts, ["Ports": ports])
        )
    }

    private static func serviceCheck(_ check: JSONValue) -> JSONValue {
        .object(merging: probe(check), ["CheckID": check.text("id"), "ProxyGRPC": "", "ProxyHTTP": ""])
    }

    /// Returns the fields that node checks and service checks have in common.
    private static func probe(_ check: JSONValue) -> JSONMembers {
        let failures = check.int("failures_before_critical")
        return [
            "Name": check.text("name"),
            "Notes": check.text("notes"),
            "Status": check.text("status"),
            "AliasNode": check.text("alias_node"),
            "AliasService": check.text("alias_service"),
            "ScriptArgs": check.list("args"),
            "DockerContainerID": check.text("docker_container_id"),
            "Shell": check.text("shell"),
            "HTTP": check.text("http"),
            "Method": check.text("method"),
            "Header": check.object("header").redactingSecrets,
            "Body": check.text("body"),
            "DisableRedirects": check.bool("disable_redirects"),
            "TCP": check.text("tcp"),
            "TCPUseTLS": check.bool("tcp_use_tls"),
            "UDP": check.text("udp"),
            "GRPC": check.text("grpc"),
            "GRPCUseTLS": check.bool("grpc_use_tls"),
            "H2PING": check.text("h2ping"),
            "H2PingUseTLS": check.bool("h2ping_use_tls", or: !check.text("h2ping").isEmpty),
            "OSService": check.text("os_service"),
            "TLSServerName": check.text("tls_server_name"),
            "TLSSkipVerify": check.bool("tls_skip_verify"),
            "Interval": check.duration("interval"),
            "Timeout": check.duration("timeout"),
            "TTL": check.duration("ttl"),
            "DeregisterCriticalServiceAfter": check.duration("deregister_critical_service_after"),
            "SuccessBeforePassing": check.int("success_before_passing"),
            "FailuresBeforeCritical": failures,
            "FailuresBeforeWarning": check.int("failures_before_warning", or: failures),
            "OutputMaxSize": check.int("output_max_size", or: ProbeRequest.defaultOutputSize),
        ]
    }

    private static func proxy(_ proxy: JSONValue) -> JSONMembers {
        let paths = proxy.object("expose").list("paths").map { path -> JSONMembers in
            [
                "ListenerPort": path.int("listener_port"),
                "Path": path.text("path"),
                "LocalPathPort": path.int("local_path_port"),
                "Protocol": path.text("protocol"),
                "ParsedFromCheck": false,
            ]
        }

        let transparent = proxy.object("transparent_proxy")
        return [
            "DestinationServiceName": proxy.text("destination_service_name"),
            "DestinationServiceID": proxy.text("destination_service_id"),
            "LocalServiceAddress": proxy.text("local_service_address"),
            "LocalServicePort": proxy.int("local_service_port"),
            "LocalServiceSocketPath": proxy.text("local_service_socket_path"),
            "Mode": proxy.text("mode"),
            "Config": proxy.object("config"),
            "Upstreams": proxy.list("upstreams").map(upstream),
            "MeshGateway": ["Mode": proxy.object("mesh_gateway").text("mode")] as JSONMembers,
            "Expose": ["Checks": proxy.object("expose").bool("checks"), "Paths": paths] as JSONMembers,
            "TransparentProxy": [
                "OutboundListenerPort": transparent.int("outbound_listener_port"),
                "DialedDirectly": transparent.bool("dialed_directly"),
            ] as JSONMembers,
            "EnvoyExtensions": JSONValue.array([]),
            "MutualTLSMode": "",
            "AccessLogs": [
                "Enabled": false,
                "DisableListenerLogs": false,
                "Type": "",
                "Path": "",
                "JSONFormat": "",
                "TextFormat": "",
            ] as JSONMembers,
        ]
    }

    private static func upstream(_ upstream: JSONValue) -> JSONMembers {
        let type = upstream.text("destination_type")
        return [
            "DestinationType": type.isEmpty ? "service" : type,
            "DestinationNamespace": upstream.text("destination_namespace"),
            "DestinationPartition": upstream.text("destination_partition"),
            "DestinationPeer": upstream.text("destination_peer"),
            "DestinationName": upstream.text("destination_name"),
            "Datacenter": upstream.text("datacenter"),
            "LocalBindAddress": upstream.text("local_bind_address"),
            "LocalBindPort": upstream.int("local_bind_port"),
            "LocalBindSocketPath": upstream.text("local_bind_socket_path"),
            "LocalBindSocketMode": upstream.text("local_bind_socket_mode"),
            "Config": upstream.object("config"),
            "MeshGateway": ["Mode": upstream.object("mesh_gateway").text("mode")] as JSONMembers,
            "IngressHosts": JSONValue.array([]),
            "CentrallyConfigured": false,
        ]
    }
}

/// Accessors for the fields of a validated definition. Missing fields have Go's zero values.
extension JSONValue {
    fileprivate func object(_ name: String) -> JSONValue {
        .object(self[name]?.members ?? [])
    }

    fileprivate func int(_ name: String, or fallback: Int = 0) -> Int {
        Int(text(name)) ?? fallback
    }

    fileprivate func bool(_ name: String, or fallback: Bool = false) -> Bool {
        Bool(text(name)) ?? fallback
    }

    fileprivate func duration(_ name: String) -> Duration {
        (try? GoDuration.parse(text(name))) ?? .zero
    }
}
