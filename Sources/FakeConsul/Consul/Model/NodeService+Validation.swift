// SPDX-License-Identifier: MIT

extension NodeService {
    /// Returns the catalog's validation errors, with Consul's messages in Consul's order (`consul agent/structs
    /// NodeService.Validate`).
    func validationErrors(_ release: ConsulRelease) -> [String] {
        var validationErrors: [String] = []
        if release.has(.zoneNeedsRegion), let locality, locality.region.isEmpty, !locality.zone.isEmpty {
            validationErrors.append("zone cannot be set without region")
        }

        if kind == .connectProxy {
            if hasNamedPorts {
                validationErrors.append("Ports cannot be set for a \(kind.name)")
            }
            if port == 0 && socketPath.isEmpty {
                validationErrors.append("Port or SocketPath must be set for a \(kind.name)")
            }
        }

        validationErrors += validationErrorsForAgent(release)
        let mayHaveBoth = kind == .connectProxy && release.has(.meshPorts)
        if hasNamedPorts && port != 0 && !mayHaveBoth {
            validationErrors.append("Cannot set both Port and Ports")
        }
        if let validationError = ports?.validationError {
            validationErrors.append(validationError)
        }

        return validationErrors
    }

    /// Returns the validation errors for a registration with an agent. An agent can assign a missing port, so that is
    /// not an error here (`ValidateForAgent`).
    func validationErrorsForAgent(_ release: ConsulRelease) -> [String] {
        var errors: [String] = []
        if kind == .connectProxy {
            errors += proxyErrors(release)
        }
        if kind.isGateway {
            errors += gatewayErrors()
        }

        errors += sidecarErrors()
        if connect.native && port == 0 && socketPath.isEmpty {
            errors.append("Port or SocketPath must be set for a Connect native service.")
        }

        return errors
    }

    /// Returns an agent's error for named ports in the mesh, or nil (`validateEnterpriseMeshPortConfig`).
    func meshPortsError(isSidecar: Bool) -> String? {
        let isProxy = kind == .connectProxy
        let isInMesh = isSidecar || isProxy || connect.sidecarService != nil
        if hasNamedPorts && isInMesh || isProxy && !proxy.localServicePorts.isEmpty {
            return "named service ports in the service mesh require Consul Enterprise"
        }

        guard isProxy,
            proxy.upstreams.contains(where: { !$0.destinationPort.isEmpty })
        else {
            return nil
        }

        return "destination port routing requires Consul Enterprise"
    }

    private func proxyErrors(_ release: ConsulRelease) -> [String] {
        var errors: [String] = []
        if proxy.destinationServiceName.allSatisfy(\.isWhitespace) {
            errors.append("Proxy.DestinationServiceName must be non-empty for Connect proxy services")
        }
        if proxy.destinationServiceName == "*" {
            errors.append("Proxy.DestinationServiceName must not be a wildcard for Connect proxy services")
        }
        if connect.native {
            errors.append("A Proxy cannot also be Connect Native, only typical services")
        }
        if let validationError = proxy.config?.metricsSocketError {
            errors.append("Proxy." + validationError)
        }

        return errors + upstreamErrors(release) + proxy.expose.validationErrors()
    }

    private func upstreamErrors(_ release: ConsulRelease) -> [String] {
        var errors: [String] = []
        var keys: [String] = []
        var addresses: [String] = []
        for upstream in proxy.upstreams {
            let key = upstream.key(release)
            if let validationError = upstream.validationError() {
                errors.append(validationError)
            } else if keys.contains(key) {
                errors.append("upstreams cannot contain duplicates of \(key)")
            } else {
                keys.append(key)
                if addresses.contains(upstream.bindAddress), !upstream.centrallyConfigured {
                    errors.append(
                        "upstreams cannot contain duplicates by local bind address and port or unix path; "
                            + "\(GoQuote.quote(upstream.bindAddress)) is specified twice"
                    )
                } else {
                    addresses.append(upstream.bindAddress)
                }
            }
        }

        return errors
    }

    private func gatewayErrors() -> [String] {
        var errors: [String] = []
        if hasNamedPorts {
            errors.append("Ports cannot be set for a \(kind.name)")
        }
        if port == 0 && kind != .ingressGateway && kind != .apiGateway {
            errors.append("Port must be non-zero for a \(kind.name)")
        }
        if connect.sidecarService != nil {
            errors.append("A \(kind.name) cannot have a sidecar service defined")
        }

        let settings = [
            ("DestinationServiceName", proxy.destinationServiceName.isEmpty),
            ("DestinationServiceID", proxy.destinationServiceID.isEmpty),
            ("LocalServiceAddress", proxy.localServiceAddress.isEmpty),
            ("LocalServicePort", proxy.localServicePort == 0),
            ("LocalServiceSocketPath", proxy.localServiceSocketPath.isEmpty),
            ("Upstreams", proxy.upstreams.isEmpty),
        ]

        for (name, isUnset) in settings where !isUnset {
            errors.append("The Proxy.\(name) configuration is invalid for a \(kind.name)")
        }

        return errors
    }

    private func sidecarErrors() -> [String] {
        guard let sidecar = connect.sidecarService else { return [] }

        var errors: [String] = []
        if case .string(let id)? = sidecar.goMember("ID"), !id.isEmpty {
            errors.append("A SidecarService cannot specify an ID as this is managed by the agent")
        }

        let nested = sidecar.goMember("Connect")
        if let inner = nested?.goMember("SidecarService") ?? nested?.goMember("sidecar_service"),
            !inner.isNull
        {
            errors.append("A SidecarService cannot have a nested SidecarService")
        }

        return errors
    }
}

extension [ServicePort] {
    /// Consul's error for the first invalid port, or nil (`ServicePorts.Validate`).
    var validationError: String? {
        var names: Set<[UInt8]> = []
        var hasDefault = isEmpty
        for port in self {
            if port.name.allSatisfy(\.isWhitespace) {
                return "Ports.Name cannot be empty"
            }
            if port.port <= 0 {
                return "Ports.Port must be greater than zero"
            }
            if !names.insert([UInt8](port.name.utf8)).inserted {
                return "Ports.Name \(GoQuote.quote(port.name)) has to be unique"
            }
            if port.isDefault && hasDefault {
                return "Only one port can be marked as default"
            }

            hasDefault = hasDefault || port.isDefault
        }

        return hasDefault ? nil : "One of the Ports must be marked as Default"
    }
}

extension JSONValue {
    /// Returns the last member that Go would store in a field of that name.
    fileprivate func goMember(_ name: String) -> JSONValue? {
        members.last { $0.name.matchesGoField(name) }?.value
    }
}

extension Upstream {
    /// The upstream's unique key in its proxy, as Consul prints it.
    fileprivate func key(_ release: ConsulRelease) -> String {
        var parts = [
            ("type", destinationType),
            ("name", destinationName),
            ("partition", destinationPartition),
            ("namespace", destinationNamespace),
            ("peer", destinationPeer),
            ("datacenter", datacenter),
        ]

        if release.has(.meshPorts) {
            parts.insert(("port", destinationPort), at: 2)
        }

        return "[" + parts.map { "\($0.0)=\(GoQuote.quote($0.1))" }.joined(separator: ", ") + "]"
    }

    fileprivate func validationError() -> String? {
        let inDefaultPartition = destinationPartition.isEmpty || destinationPartition.lowercased() == "default"
        if destinationPeer.isEmpty {
            if !datacenter.isEmpty && !inDefaultPartition {
                return "upstreams cannot target another datacenter in non default partition"
            }
        } else if !inDefaultPartition {
            return "upstreams must target peers in the same partition as the service"
        }

        if !["", "service", "prepared_query"].contains(destinationType) {
            return "unknown upstream destination type: \(GoQuote.quote(destinationType))"
        }
        if destinationName.isEmpty {
            return "upstream destination name cannot be empty"
        }
        if destinationName == "*" && !centrallyConfigured {
            return "upstream destination name cannot be a wildcard"
        }
        if !destinationPeer.isEmpty && !datacenter.isEmpty {
            return "upstream cannot specify both destination peer and datacenter"
        }

        return centrallyConfigured ? nil : listenerError
    }

    private var listenerError: String? {
        if localBindPort == 0 && localBindSocketPath.isEmpty {
            return "upstream local bind port or local socket path must be defined and nonzero"
        }
        if localBindPort != 0 && !localBindSocketPath.isEmpty {
            return "only one of upstream local bind port or local socket path can be defined and nonzero"
        }

        return nil
    }
}

extension ExposeConfig {
    fileprivate func validationErrors() -> [String] {
        var validationErrors: [String] = []
        var listeners: [Int] = []
        for path in paths {
            if path.path.isEmpty {
                validationErrors.append("expose.paths: empty path exposed")
            }
            if listeners.contains(path.listenerPort) {
                validationErrors.append("expose.paths: duplicate listener ports exposed")
            }

            listeners.append(path.listenerPort)
            if !(1...65535).contains(path.listenerPort) {
                validationErrors.append("expose.paths: invalid listener port: \(path.listenerPort)")
            }

            let name = path.protocol.lowercased()
            if !["", "http", "http2"].contains(name) {
                validationErrors.append(
                    "protocol '\(name)' not supported for path: \(path.path), must be in: [http http2]"
                )
            }
        }

        return validationErrors
    }
}
