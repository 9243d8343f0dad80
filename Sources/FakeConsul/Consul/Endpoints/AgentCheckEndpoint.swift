// SPDX-License-Identifier: MIT

/// An agent's checks (`consul agent/agent_endpoint.go`).
enum AgentCheckEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/checks", (.get, checks)),
        Route("/v1/agent/check/register", (.put, register)),
        Route("/v1/agent/check/deregister/", (.put, deregister)),
        Route("/v1/agent/check/pass/", (.put, setting(.passing))),
        Route("/v1/agent/check/warn/", (.put, setting(.warning))),
        Route("/v1/agent/check/fail/", (.put, setting(.critical))),
        Route("/v1/agent/check/update/", (.put, update)),
    ]

    /// A parameter for the updates of test helpers. With `true`, the check keeps the status, whatever its probes, its
    /// heartbeats and its TTL say. With `false`, these decide again.
    static let pinParameter = "sim-pin"

    /// Lists the checks. Consul binds the filter to the first check, so without checks any selector is accepted.
    @Sendable static func checks(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readRegistrations)
        try call.rejectNamespaces()
        let filter = call.query["filter"] ?? ""
        return .local(as: call.token) { (view, authorizer) throws(ConsulError) in
            let checks = view.agent.local.state.allChecks
            let expression = try attempt(FilterExpression.unbound(filter))
            let compiled = checks.isEmpty ? nil : try attempt(expression?.bound(to: HealthCheck.filterSchema))
            let seen = ACLFilterResult(
                checks,
                view.agent.identity.release,
                filtered: { compiled.applied(to: $0) }
            ) { all in
                ACLFilterResult(view.agent.local.state.visible(all, to: authorizer), of: all)
            }

            return .json { $0.object(of: seen.elements, named: \.id) }.filtered(!view.token.isEmpty && seen.isFiltered)
        }
    }

    @Sendable static func register(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.registerCheck)
        try call.rejectNamespaces()
        let definition = try call.decode(CheckDefinition.shape, orReject: Call.undecodable) { CheckDefinition(&$0) }
        let type = definition.type
        if type.name.isEmpty {
            throw .badRequest("Missing check name")
        }
        if !type.status.isEmpty && !HealthStatus(type.status).isValid {
            throw .badRequest("Bad check status")
        }

        let token = call.token
        let validate = { () throws(ConsulError) in
            if let message = type.validationError {
                throw .badRequest("Invalid check: \(message)")
            }
        }

        return .changingLocal(as: token, validating: validate) { (view, authorizer) throws(ConsulError) in
            var check = definition.healthCheck(onNode: view.agent.identity.nodeName)
            check.type = type.probe.type

            if !check.serviceID.isEmpty {
                guard let service = view.agent.local.state.service(check.serviceID) else {
                    throw .notFound("ServiceID \(GoQuote.quote(check.serviceID)) does not exist")
                }
                check.serviceName = service.name
            }

            try view.agent.local.state.vet(registering: check, by: authorizer)
            return .registerCheck(CheckRegistration(check: check, type: type, token: token))
        }
    }

    @Sendable static func deregister(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.deregisterCheck(id: call.tailText))
        try call.rejectNamespaces()
        let id = call.tailText
        return .changingLocal(as: call.token) { (view, authorizer) throws(ConsulError) in
            try view.agent.local.state.vet(updatingCheck: id, by: authorizer)
            return .update { local, _ in local.remove(check: id) }
        }
    }

    @Sendable static func update(_ call: Call) throws(ConsulError) -> Operation {
        let update = try call.decode(.plain("agent.checkUpdate"), orReject: Call.undecodable) { object in
            (status: object.string("Status"), output: object.string("Output"))
        }
        guard HealthStatus(update.status).isValid else {
            throw .badRequest("Invalid check status: '\(update.status)'")
        }

        return try set(HealthStatus(update.status), update.output, call)
    }

    private static func setting(_ status: HealthStatus) -> Route.Handler {
        { (call) throws(ConsulError) in try set(status, call.query["note"] ?? "", call) }
    }

    private static func set(
        _ status: HealthStatus,
        _ output: String,
        _ call: Call
    ) throws(ConsulError) -> Operation {
        call.declare(.updateCheck(id: call.tailText, isCritical: status == .critical))
        try call.rejectNamespaces()
        let id = call.tailText
        let isFromHelper = call.request.isFromHelper
        let pins = isFromHelper ? call.query[pinParameter].map { $0 == "true" } : nil
        return .changingLocal(as: call.token) { (view, authorizer) throws(ConsulError) in
            try view.agent.local.state.vet(updatingCheck: id, by: authorizer)
            return .update { (local, now) throws(ConsulError) in
                if pins == false {
                    local.unpin(check: id, at: now)
                } else if isFromHelper {
                    try local.force(check: id, status: status, output: output, pinsTTL: pins == true, at: now)
                } else {
                    try local.updateTTL(check: id, status: status, output: output, at: now)
                }
            }
        }
    }
}

/// The health of an agent's services according to its local state. The status code reports it to load balancers.
enum AgentHealthEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/health/service/id/", (.get, byID)),
        Route("/v1/agent/health/service/name/", (.get, byName)),
    ]

    @Sendable static func byID(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readLocalHealth)
        let id = call.tailText
        if id.isEmpty {
            throw .internal("Missing serviceID")
        }

        try call.rejectNamespaces()
        let isText = wantsText(call)
        return .local(as: call.token) { (view, authorizer) throws(ConsulError) in
            let agent = view.agent
            guard let service = agent.local.state.service(id) else {
                let none = AgentHealthView(status: .critical, service: nil, checks: [])
                return reply(.notFound, "ServiceId \(id) not found", isText) { none.write(to: &$0) }
            }

            try authorizer.require(.read, .service(service.name))
            let health = health(of: service, in: view)
            return reply(code(of: health.status), health.status.name, isText) { health.write(to: &$0) }
        }
    }

    /// Returns the health of all instances. The worst one determines the status code.
    @Sendable static func byName(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readLocalHealth)
        let name = call.tailText
        if name.isEmpty {
            throw .internal("Missing service Name")
        }

        try call.rejectNamespaces()
        let isText = wantsText(call)
        return .local(as: call.token, requiring: RequiredPermission(.read, .service(name))) { view, _ in
            let services = view.agent.local.state.allServices.filter { $0.name.hasSameBytes(as: name) }
            let ordered = view.cluster.random.responseOrders.inMapOrder(services)
            let found = ordered.map { health(of: $0, in: view) }
            let worst = found.map(\.status).max { code(of: $0).code < code(of: $1).code }
            let status = worst.map { code(of: $0) } ?? .notFound
            return reply(status, worst?.name ?? "ServiceName \(name) Not Found", isText) { json in
                json.array { json in
                    for health in found {
                        health.write(to: &json)
                    }
                }
            }
        }
    }

    private static func health(of service: NodeService, in view: AgentView) -> AgentHealthView {
        let agent = view.agent
        let checks = agent.local.state.allChecks.filter {
            $0.serviceID.isEmpty || $0.serviceID.hasSameBytes(as: service.id)
        }
        return AgentHealthView(
            status: AgentHealthView.aggregated(checks),
            service: AgentServiceView(service: service, datacenter: agent.identity.datacenter),
            checks: view.cluster.random.responseOrders.inMapOrder(checks)
        )
    }

    private static func code(of status: HealthStatus) -> HTTPStatus {
        switch status {
        case .passing: .ok
        case .warning: .tooManyRequests
        default: .serviceUnavailable
        }
    }

    private static func wantsText(_ call: Call) -> Bool {
        (call.request.headers[.accept] ?? "").hasPrefix("text/plain") || call.query["format"] == "text"
    }

    private static func reply(
        _ status: HTTPStatus,
        _ reason: String,
        _ isText: Bool,
        _ write: @escaping (inout JSONWriter) -> Void
    ) -> Reply {
        var reply = Reply(
            status,
            body: isText ? .bytes(Array(reason.utf8), contentType: "text/plain") : .json(write)
        )

        if !reason.isEmpty {
            reply.headers.add(.consulReason, reason)
        }

        return reply
    }
}
