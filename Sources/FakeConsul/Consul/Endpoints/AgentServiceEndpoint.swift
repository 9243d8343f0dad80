// SPDX-License-Identifier: MIT

/// An agent's services (`consul agent/agent_endpoint.go`).
enum AgentServiceEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/services", (.get, services)),
        Route("/v1/agent/service/", (.get, service)),
        Route("/v1/agent/service/register", (.put, register)),
        Route("/v1/agent/service/deregister/", (.put, deregister)),
        Route("/v1/agent/service/maintenance/", (.put, maintenance)),
    ]

    @Sendable static func services(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readRegistrations)
        try call.rejectNamespaces()
        let filter = call.query["filter"] ?? ""
        return .local(as: call.token) { (view, authorizer) throws(ConsulError) in
            let compiled = try CompiledFilter.checked(filter, for: AgentServiceView.filterSchema)
            let state = view.agent.local.state
            let datacenter = view.agent.identity.datacenter
            let services = { state.allServices.map { AgentServiceView(service: $0, datacenter: datacenter) } }
            let matching = { (all: [AgentServiceView]) in all.filter { compiled.matches($0) } }

            guard authorizer.isUnrestricted else {
                let seen = view.visible(services(), to: authorizer, filtered: matching)
                return .json { $0.object(of: seen.elements, named: \.service.id) }.filtered(seen.isFiltered)
            }

            // The body may be cached, so the list is only built when it is written.
            var reply = Reply.json { $0.object(of: matching(services()), named: \.service.id) }
            reply.version = state.servicesVersion
            return reply
        }
    }

    /// Returns a service. With `?hash`, the request blocks until the service's content hash changes.
    @Sendable static func service(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readRegistrations)
        let id = call.tailText
        let wait = try call.waitOptions()
        try call.rejectNamespaces()
        let hash = call.query["hash"] ?? ""
        let blockingWait: Duration? = hash.isEmpty ? nil : call.agent.configuration.queries.waitTime(wait.maxWait)
        return .local(as: call.token) { (view: AgentView) throws(ConsulError) -> LocalRead in
            let query = query(id, unlike: hash, upTo: blockingWait, as: view.token, try view.authorizer())
            return { _ in .perform(query) }
        }
    }

    private static func query(
        _ id: String,
        unlike hash: String,
        upTo wait: Duration?,
        as token: String,
        _ authorizer: Authorizer
    ) -> Operation {
        .agent(as: token, maxWait: wait) { (view) throws(ConsulError) in
            view.watch.insert(.local(agent: view.agent.number, service: id))
            guard let service = view.agent.local.state.service(id) else {
                throw .notFound("unknown service ID: \(id)")
            }

            try authorizer.require(.read, .service(service.name))
            let identity = view.agent.identity
            let serviceView = AgentServiceView(service: service, datacenter: identity.datacenter).hashed(
                identity.release
            )
            var reply = Reply.json(serviceView)
            reply.headers.add(.consulContentHash, serviceView.contentHash)

            if serviceView.contentHash == hash {
                reply.changeStatus = .unchanged
            }

            return reply
        }
    }

    @Sendable static func deregister(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.deregisterService(id: call.tailText))
        try call.rejectNamespaces()
        let id = call.tailText
        return .changingLocal(as: call.token) { (view, authorizer) throws(ConsulError) in
            try view.agent.local.state.vet(updatingService: id, by: authorizer)
            return .update { local, _ in local.remove(service: id) }
        }
    }

    @Sendable static func maintenance(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.setMaintenance(serviceID: call.tailText))
        let id = call.tailText
        if id.isEmpty {
            throw .badRequest("Missing service ID")
        }

        let enable = try call.enableFlag()
        try call.rejectNamespaces()
        let reason = call.query["reason"] ?? ""
        let token = call.token
        return .changingLocal(as: token) { (view, authorizer) throws(ConsulError) in
            try view.agent.local.state.vet(updatingService: id, by: authorizer)
            return .update { (local, now) throws(ConsulError) in
                guard local.state.service(id) != nil else {
                    throw .notFound("No service registered with ID \(GoQuote.quote(id))")
                }
                local.setMaintenance(enable, ofService: id, reason: reason, token: token, at: now)
            }
        }
    }

    @Sendable static func register(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let definition = try decode(call)
        let service = definition.nodeService
        call.declare(.registerService(id: service.id.isEmpty ? service.name : service.id, name: service.name))
        let replaces = call.query["replace-existing-checks"].map { $0.isEmpty || $0 == "true" } ?? false
        var main = ServiceRegistration(service: service, checks: definition.checks, token: call.token)
        main.service.connect.sidecarService = nil
        main.replacesExistingChecks = replaces
        let token = call.token
        let release = call.release
        let validating = { () throws(ConsulError) in try validate(definition, service, release) }
        return .changingLocal(as: token, validating: validating) { (view, authorizer) throws(ConsulError) in
            let state = view.agent.local.state
            try state.vet(registering: service, by: authorizer)
            var registrations = [main]
            if let sidecar = try sidecar(of: definition, token: token, release) {
                try state.vet(registering: sidecar.service, by: view.authorizer(for: sidecar.token))
                registrations.append(registration(of: sidecar, replacing: replaces))
            }

            return .register(registrations)
        }
    }

    private static func decode(_ call: Call) throws(ConsulError) -> ServiceDefinition {
        let definition = try call.decode(ServiceDefinition.shape, orReject: Call.undecodable) { ServiceDefinition(&$0) }
        if definition.service.name.isEmpty {
            throw .badRequest("Missing service name")
        }

        let address = definition.service.address
        try reject(
            if: address == "[::]" || IPAddress(address)?.isUnspecified ?? false,
            .badRequest("Invalid service address")
        )

        return definition
    }

    private static func validate(
        _ definition: ServiceDefinition,
        _ service: NodeService,
        _ release: ConsulRelease
    ) throws(ConsulError) {
        if let message = service.weights?.validationError {
            throw .badRequest("Invalid Weights: \(message)")
        }
        if let message = Metadata.validationError(ofService: service.meta, kind: service.kind) {
            throw .badRequest("Invalid Service Meta: \(message)")
        }

        let messages = service.validationErrors(release)
        if !messages.isEmpty {
            throw .badRequest("Validation failed: \(GoMultiError.text(messages))")
        }
        if release.has(.meshPorts), let message = service.meshPortsError(isSidecar: false) {
            throw .badRequest("Validation failed: \(message)")
        }
        if let message = definition.checksError {
            throw .badRequest("Invalid check: \(message)")
        }

        try validateStatuses(definition)
        guard let sidecar = definition.sidecar.first else { return }

        if service.hasNamedPorts {
            throw .badRequest("MultiPort cannot be used with Consul Connect.")
        }
        if let message = sidecar.checksError {
            throw .badRequest("Invalid check in sidecar_service: \(message)")
        }

        try validateStatuses(sidecar)
    }

    private static func validateStatuses(_ definition: ServiceDefinition) throws(ConsulError) {
        try reject(
            if: !definition.hasValidStatuses,
            .badRequest("Status for checks must 'passing', 'warning', 'critical'")
        )
    }

    private static func sidecar(
        of definition: ServiceDefinition,
        token: String,
        _ release: ConsulRelease
    ) throws(ConsulError) -> ServiceDefinition? {
        guard let sidecar = try definition.sidecarRegistration(token: token, release) else { return nil }
        let messages = sidecar.service.validationErrorsForAgent(release)
        if !messages.isEmpty {
            throw .badRequest("Failed Validation: \(GoMultiError.text(messages))")
        }
        return sidecar
    }

    private static func registration(
        of sidecar: ServiceDefinition,
        replacing: Bool
    ) -> ServiceRegistration {
        var registration = ServiceRegistration(
            service: sidecar.service,
            checks: sidecar.checks,
            token: sidecar.token
        )

        registration.isSidecar = true
        registration.replacesExistingChecks = replacing
        return registration
    }
}

extension CompiledFilter {
    static func checked(_ text: String, for schema: FilterSchema) throws(ConsulError) -> CompiledFilter {
        try attempt(CompiledFilter(text, for: schema))
    }
}

extension Call {
    func enableFlag() throws(ConsulError) -> Bool {
        guard let text = query["enable"] else { throw .badRequest("Missing value for enable") }
        return try attempt(GoNumber.bool(text)) { _ in
            .badRequest("Invalid value for enable: \(GoQuote.quote(text))")
        }
    }
}
