// SPDX-License-Identifier: MIT

extension Operation {
    /// Reads the agent's services and checks. The permission is checked before any wait.
    static func local(
        as token: String,
        requiring permission: RequiredPermission? = nil,
        _ run: @escaping (AgentView, Authorizer) throws(ConsulError) -> Reply
    ) -> Operation {
        .local(as: token) { (view: AgentView) throws(ConsulError) -> LocalRead in
            let authorizer = try view.authorizer(with: permission)
            return { (view) throws(ConsulError) in
                .perform(.reply(try run(view, authorizer).filtered(by: authorizer)))
            }
        }
    }

    /// Changes the agent's services and checks. Responds after the sync with the catalog, even if the sync failed.
    ///
    /// - Parameter vet: checks the request against the state, which may have changed again when the change is applied.
    static func changingLocal(
        as token: String,
        requiring permission: RequiredPermission? = nil,
        validating validate: @escaping () throws(ConsulError) -> Void = {},
        _ vet: @escaping (AgentView, Authorizer) throws(ConsulError) -> LocalChange
    ) -> Operation {
        .local(as: token) { (view: AgentView) throws(ConsulError) -> LocalRead in
            let authorizer = try view.authorizer(with: permission)
            try validate()
            return { (view) throws(ConsulError) in
                let change = try vet(view, authorizer)
                return .change { cluster, caller in cluster.apply(change, for: caller) }
            }
        }
    }
}

struct RequiredPermission {
    let access: ACLAccess
    let resource: ACLResource

    init(_ access: ACLAccess, _ resource: ACLResource) {
        self.access = access
        self.resource = resource
    }

    static func agent(_ access: ACLAccess, of call: Call) -> RequiredPermission {
        RequiredPermission(access, .agent(call.agent.identity.nodeName))
    }
}

extension AgentView {
    func authorizer(with permission: RequiredPermission?) throws(ConsulError) -> Authorizer {
        let authorizer = try authorizer()
        if let permission {
            try authorizer.require(permission.access, permission.resource)
        }
        return authorizer
    }
}
