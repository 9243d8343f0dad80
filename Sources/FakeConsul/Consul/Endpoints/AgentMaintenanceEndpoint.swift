// SPDX-License-Identifier: MIT

/// Node maintenance mode and configuration reload.
enum AgentMaintenanceEndpoint: Endpoint {
    static let routes = [
        Route("/v1/agent/maintenance", (.put, maintenance)),
        Route("/v1/agent/reload", (.put, reload)),
    ]

    @Sendable static func maintenance(_ call: Call) throws(ConsulError) -> Operation {
        let enable = try call.enableFlag()
        let reason = call.query["reason"] ?? ""
        let token = call.token
        let need = RequiredPermission(.write, .node(call.agent.identity.nodeName))
        return .changingLocal(as: token, requiring: need) { _, _ in
            .update { local, now in local.setMaintenance(enable, reason: reason, token: token, at: now) }
        }
    }

    /// Reloads the configuration. The shell performs the reload, because it involves reading files.
    @Sendable static func reload(_ call: Call) -> Operation {
        .work(as: call.token) { (view, done) throws(ConsulError) in
            _ = try view.authorizer(with: .agent(.write, of: call))
            let number = view.cluster.requests.awaitEffectResult(at: view.agent.number) {
                [agent = view.agent] cluster, failure in
                // The reload holds the mutex until it has loaded all services and checks.
                cluster.wait(for: .change, at: agent) { _ in
                    done(failure.map { .failure(.internal($0)) } ?? .success(.empty))
                }
            }
            view.cluster.effects.append(.reload(number, agent: view.agent.number))
        }
    }
}
