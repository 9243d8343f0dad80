// SPDX-License-Identifier: MIT

extension Operation {
    /// Reads the agent's services and checks. The permission is checked before any wait.
    static func local(
        as token: String,
        requiring permission: RequiredPermission? = nil,
        _ run: @escaping (AgentView, Authorizer) throws(ConsulError) -> Reply
    ) -> Operation {
        .local(as: token, isRead: true) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer(with: permission)
            return { (view) throws(ConsulError) in (try run(view, authorizer), nil) }
        }
    }

    /// Changes the agent's services and checks. Responds after the sync with the catalog, even if the sync failed.
    static func changingLocal(
        as token: String,
        requiring permission: RequiredPermission? = nil,
        validating validate: @escaping () throws(ConsulError) -> Void = {},
        _ change: @escaping (AgentView, Authorizer) throws(ConsulError) -> Void
    ) -> Operation {
        .local(as: token, isRead: false) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer(with: permission)
            try validate()
            return { (view) throws(ConsulError) in
                do throws(ConsulError) {
                    try change(view, authorizer)
                } catch {
                    // A change that could not be saved is still in memory, and anti-entropy syncs it.
                    view.cluster.withLocal(of: view.agent) { $0.drainSignals(at: view.now) }
                    throw error
                }

                return (.empty, view.cluster.withLocal(of: view.agent) { $0.syncForRequest(at: view.now) })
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

    func changeLocal<Failure>(_ change: (inout LocalAgent) throws(Failure) -> Void) throws(Failure) {
        try cluster.withLocal(of: agent, change)
    }
}
