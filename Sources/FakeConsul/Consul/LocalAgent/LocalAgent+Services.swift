// SPDX-License-Identifier: MIT

struct ServiceRegistration: Sendable {
    var service: NodeService
    var checks: [CheckType] = []
    var token = ""
    /// From a configuration file rather than the API.
    var isLocallyDefined = false
    var isSidecar = false
    /// True if a sidecar gets no default checks, even after a restart, because it was registered with its own.
    var hasOwnChecks = false
    var isPersistent = true
    /// `?replace-existing-checks`: removes checks of the service that this registration does not contain.
    var replacesExistingChecks = false
    var centralConfig: CentralConfig?
}

/// Registering and removing services (`consul agent/agent.go AddService, RemoveService`).
extension LocalAgent {
    /// Registers a service with its checks. If this fails, a new service and new checks are removed again.
    mutating func add(_ registration: ServiceRegistration, at now: Instant) throws(ConsulError) {
        var registration = registration
        if registration.isSidecar {
            try completeSidecar(&registration)
        }

        try validate(&registration)
        setTaggedAddresses(of: &registration.service)
        let service = registration.service
        let wasKnown = state.service(service.id) != nil
        let oldChecks = state.checks(ofService: service.id).map(\.id)
        let checks = healthChecks(of: registration)
        let newChecks = checks.map(\.id).filter { state.check($0) == nil }

        do throws(ConsulError) {
            try store(registration, checks, at: now)
            try persist(registration)
        } catch {
            cleanUp(service: wasKnown ? nil : service.id, checks: newChecks)
            throw error
        }

        watchCentralConfig(registration)

        for id in oldChecks where registration.replacesExistingChecks || id.hasPrefix(HealthCheck.simulatedPrefix) {
            if !checks.contains(where: { $0.id.hasSameBytes(as: id) }) {
                remove(check: id)
            }
        }
    }

    /// Removes a service with its checks, and the sidecar that was registered with it.
    mutating func remove(service id: String, keepingFiles: Bool = false) {
        let checks = state.checks(ofService: id).map(\.id)
        if let service = state.service(id) {
            restoreRoutes(ofChecksBehind: service)
        }

        guard state.removeService(id) else { return }

        centralConfigWatches[id] = nil
        if !keepingFiles {
            removeFile(.services, id: id)
        }

        for check in checks {
            remove(check: check, keepingFiles: keepingFiles)
        }

        log(.debug, "removed service", ["service": id])
        let sidecarID = id + "-sidecar-proxy"
        if let sidecar = state.services[sidecarID], sidecar.isSidecar, !sidecar.isDeleted {
            remove(service: sidecarID, keepingFiles: keepingFiles)
        }
    }

    private mutating func store(
        _ registration: ServiceRegistration,
        _ checks: [HealthCheck],
        at now: Instant
    ) throws(ConsulError) {
        state.add(
            try configured(registration),
            token: registration.token,
            isLocallyDefined: registration.isLocallyDefined,
            isSidecar: registration.isSidecar
        )

        for check in checks {
            let message = state.add(
                check,
                token: registration.token,
                isLocallyDefined: registration.isLocallyDefined
            )

            if let message {
                throw .internal(message)
            }
        }

        for (check, type) in zip(checks, registration.checks) {
            let definition = CheckRegistration(
                check: check,
                type: type,
                token: registration.token,
                isLocallyDefined: registration.isLocallyDefined,
                isPersistent: registration.isPersistent
            )

            var stored = check
            try startRunner(for: &stored, definition, at: now)
            try persist(definition, as: stored)
        }

        if let stored = state.service(registration.service.id) {
            reroute(checksBehind: stored)
        }
    }

    private mutating func validate(_ registration: inout ServiceRegistration) throws(ConsulError) {
        if registration.service.name.isEmpty {
            throw .internal("Service name missing")
        }
        if registration.service.id.isEmpty {
            registration.service.id = registration.service.name
        }

        for type in registration.checks {
            if let message = type.validationError {
                throw .internal("Check is not valid: \(message)")
            }
        }

        registration.service.weights = registration.service.weights ?? Weights()
        warnAboutDNS(registration.service)
        let service = registration.service
        if settings.release.has(.meshPorts),
            let message = service.meshPortsError(isSidecar: registration.isSidecar)
        {
            throw .internal(service.ports?.validationError ?? message)
        }

        // A sidecar can have both, because it gets a port if it has none.
        if service.port != 0 && service.hasNamedPorts {
            throw .internal("Both port and ports cannot be set")
        }
        if let message = Self.validationError(ofTaggedAddresses: service.taggedAddresses ?? [:]) {
            throw .internal(message)
        }
    }

    private mutating func warnAboutDNS(_ service: NodeService) {
        warnAboutDNS("Service name", service.name, key: "service")
        // Consul logs the unformatted `%s`, too.
        for port in service.ports ?? [] {
            warnAboutDNS("Service Port with name %s", port.name, key: "EXTRA_VALUE_AT_END")
        }
    }

    private mutating func warnAboutDNS(_ subject: String, _ name: String, key: String) {
        let reason: String
        if !name.utf8.allSatisfy(\.isHostNameByte) {
            reason = "invalid characters. Valid characters include all alpha-numerics and dashes."
        } else if name.utf8.count > 63 {
            reason = "it being too long. Valid lengths are between 1 and 63 bytes."
        } else {
            return
        }

        log(.warn, "\(subject) will not be discoverable via DNS due to \(reason)", [key: name])
    }

    private static func validationError(ofTaggedAddresses addresses: SortedMap<ServiceAddress>) -> String? {
        for (name, wantsIPv4) in [("lan_ipv4", true), ("wan_ipv4", true), ("lan_ipv6", false)] {
            guard let tagged = addresses[name] else { continue }
            if IPAddress(tagged.address).map({ $0.v4 != nil }) != wantsIPv4 {
                return "Service tagged address \(GoQuote.quote(name)) must be a valid " + (wantsIPv4 ? "ipv4" : "ipv6")
                    + " address"
            }
        }

        return nil
    }

    /// Adds the service's IP address to the tagged addresses under the names of its family, unless they are set.
    private func setTaggedAddresses(of service: inout NodeService) {
        var addresses = service.taggedAddresses ?? [:]
        if let address = IPAddress(service.address) {
            let tagged = ServiceAddress(address: service.address, port: service.defaultPort)
            for name in address.v4 != nil ? ["lan_ipv4", "wan_ipv4"] : ["lan_ipv6", "wan_ipv6"]
            where addresses[name] == nil {
                addresses[name] = tagged
            }
        }

        service.taggedAddresses = addresses
    }

    private func healthChecks(of registration: ServiceRegistration) -> [HealthCheck] {
        let service = registration.service
        return registration.checks.enumerated().map { index, type in
            let suffix = registration.checks.count > 1 ? ":\(index + 1)" : ""
            var check = HealthCheck(
                node: node.name,
                id: type.checkID.isEmpty ? "service:\(service.id)\(suffix)" : type.checkID
            )

            check.name = type.name.isEmpty ? "Service '\(service.name)' check" : type.name
            check.interval = type.interval == .zero ? "" : GoDuration.format(type.interval)
            check.timeout = type.timeout == .zero ? "" : GoDuration.format(type.timeout)
            check.status = type.status.isEmpty ? .critical : HealthStatus(type.status)
            check.notes = type.notes
            check.serviceID = service.id
            check.serviceName = service.name
            check.serviceTags = service.tags
            check.type = type.probe.type

            if let known = state.check(check.id) ?? reload?.checks[check.id] {
                check.output = known.output
                check.status = known.status
            }

            return check
        }
    }

    private mutating func cleanUp(service: String?, checks: [String]) {
        if let service {
            _ = state.removeService(service)
            removeFile(.services, id: service)
        }

        for check in checks {
            stopRunners(of: check)
            state.removeCheck(check)
            removeFile(.checks, id: check)
        }
    }

    mutating func completeSidecar(_ registration: inout ServiceRegistration) throws(ConsulError) {
        if registration.service.port < 1 {
            registration.service.port = try sidecarPort(for: registration.service.id)
        }

        let hasOwn = registration.hasOwnChecks || !registration.checks.isEmpty
        registration.hasOwnChecks = hasOwn && settings.release.has(.sidecarChecksKept)
        guard registration.checks.isEmpty, !registration.hasOwnChecks else { return }
        registration.checks = Self.sidecarChecks(of: registration.service)
    }

    private func sidecarPort(for id: String) throws(ConsulError) -> Int {
        guard settings.sidecarPorts.lowerBound > 0 else {
            throw .internal("no port provided for sidecar_service and auto-assignment disabled in config")
        }

        let ports = settings.sidecarPorts
        let services = state.allServices.filter { ports.contains($0.port) }
        if let known = services.first(where: { $0.id.hasSameBytes(as: id) }) {
            return known.port
        }

        let used = Set(services.map(\.port))
        if let free = ports.first(where: { !used.contains($0) }) {
            return free
        }

        throw .internal(
            "no port provided for sidecar_service and none left in the configured range "
                + "[\(ports.lowerBound), \(ports.upperBound)]"
        )
    }

    private static func sidecarChecks(of sidecar: NodeService) -> [CheckType] {
        let host = sidecar.address.isEmpty ? sidecar.proxy.localServiceAddress : sidecar.address
        let suffix = "-sidecar-proxy"
        let serviceID = sidecar.id.hasSuffix(suffix) ? String(sidecar.id.dropLast(suffix.count)) : sidecar.id
        var listening = CheckType()
        listening.name = "Connect Sidecar Listening"
        listening.tcp = host.withPort(sidecar.port)
        listening.interval = .seconds(10)
        var alias = CheckType()
        alias.name = "Connect Sidecar Aliasing \(serviceID)"
        alias.aliasService = serviceID
        return [listening, alias]
    }

    // MARK: Maintenance

    /// Turns maintenance mode on or off for the node or one of its services. It adds or removes a critical check, which
    /// excludes the node or service from query results.
    mutating func setMaintenance(
        _ isOn: Bool,
        ofService id: String? = nil,
        reason: String = "",
        token: String = "",
        at now: Instant
    ) {
        let checkID = id.map { HealthCheck.serviceMaintenancePrefix + $0 } ?? HealthCheck.nodeMaintenanceID
        let what = id == nil ? "Node" : "Service"
        let service = id.flatMap { state.service($0) }
        guard (state.check(checkID) == nil) == isOn, !isOn || id == nil || service != nil else { return }

        if isOn {
            var check = HealthCheck(node: node.name, id: checkID)
            check.name = "\(what) Maintenance Mode"
            let standard = "Maintenance mode is enabled for this \(what.lowercased()), but no reason was provided. "
            check.notes = reason.isEmpty ? standard + "This is a default message." : reason
            check.serviceID = service?.id ?? ""
            check.serviceName = service?.name ?? ""
            check.status = .critical
            check.type = "maintenance"

            // Consul ignores the error, too. With a full disk, the check lasts until the agent restarts.
            _ = try? add(CheckRegistration(check: check, token: token, isLocallyDefined: true), at: now)
        } else {
            remove(check: checkID)
        }

        log(
            .info,
            "\(what) \(isOn ? "entered" : "left") maintenance mode",
            id.map { ["service": $0] } ?? [:]
        )
    }

    /// Removes services with a check that has been critical for longer than its `DeregisterCriticalServiceAfter`.
    mutating func reap(at now: Instant) {
        for (id, entry) in state.checks.pairs {
            guard !entry.isDeleted,
                let since = entry.criticalSince,
                let serviceID = entry.check?.serviceID,
                let limit = runners[id]?.reapAfter,
                now - since > limit,
                state.service(serviceID) != nil
            else {
                continue
            }

            remove(service: serviceID)
            log(
                .info,
                "deregistered service with critical health due to exceeding health check's"
                    + " 'deregister_critical_service_after' timeout",
                ["service": serviceID, "check": id, "timeout": GoDuration.format(limit)]
            )
        }

        emit(.schedule(.reap, at: now + settings.checks.reapInterval))
    }
}
