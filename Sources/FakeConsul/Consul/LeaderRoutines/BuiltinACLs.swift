// SPDX-License-Identifier: MIT

/// Creates the built-in policies and tokens (`consul agent/consul/leader.go initializeACLs`).
final class BuiltinACLs: LeaderRoutine {
    private unowned let leader: any Leader

    init(of leader: any Leader) {
        self.leader = leader
    }

    func begin() {
        guard leader.acl.isEnabled else { return }

        leader.store.authorizers.removeAll()
        if leader.acl.isPrimary {
            leader.log(.info, AgentLog.Line("agent.server", "initializing acls"))
            createPolicies()
            createInitialToken()
            deleteWellKnownToken()
            createAnonymousToken()
        }

        let secret: String = leader.configuration.simulation.salt.salted(uuid: leader.random.uuid())
        leader.propose(.acl(ACLCommand(serverManagementToken: secret)))
    }

    /// Stored data can have the management token of a simulation on loopback, which other machines must not use.
    private func deleteWellKnownToken() {
        let configuration: AgentConfiguration = leader.configuration
        guard !configuration.simulation.salt.text.isEmpty,
            configuration.createdManagementToken != nil,
            let token = leader.store.acl.token(secret: ACLToken.simulationSecret)
        else { return }

        leader.propose(.acl(ACLCommand(kind: .token, deleted: [token.accessorID])))
    }

    private func createPolicies() {
        for builtin in ACLPolicy.builtin {
            let known = leader.store.acl.policy(withID: builtin.id)
            if known?.rules == builtin.rules {
                continue
            }

            var policy = builtin
            // A user may have renamed it.
            policy.name = known?.name ?? builtin.name
            policy.description = known?.description ?? builtin.description
            let command = ACLCommand(kind: .policy, policies: [policy.hashed])
            propose(command, logging: "Created ACL '\(policy.name)' policy")
        }
    }

    private func createInitialToken() {
        let secret = leader.configuration.acl.tokens.initialManagement
        let known = leader.store.acl
        guard !secret.isEmpty, known.token(secret: secret) == nil else { return }

        let token = ACLToken.management(
            accessor: known.newTokenID(&leader.random),
            secret: secret,
            description: "Initial Management Token",
            at: leader.clock
        )

        propose(
            ACLCommand(tokens: [token], resetIndex: known.bootstrapIndex == nil ? 0 : nil),
            logging: "Bootstrapped ACL token from configuration"
        )
    }

    private func createAnonymousToken() {
        guard leader.store.acl.token(secret: ACLToken.anonymousSecret) == nil else { return }

        var token = ACLToken()
        token.accessorID = Authorizer.anonymousID
        token.secretID = ACLToken.anonymousSecret
        token.description = "Anonymous Token"
        token.createTime = leader.clock
        propose(
            ACLCommand(tokens: [token.hashed]),
            logging: "Created ACL anonymous token from configuration"
        )
    }

    private func propose(_ command: ACLCommand, logging message: String) {
        leader.propose(.acl(command), owner: self) { routine, outcome in
            if case .success(.done) = outcome {
                routine.leader.log(.info, AgentLog.Line("agent.server", message))
            }
        }
    }
}

extension ACLToken {
    static func management(
        accessor: String,
        secret: String,
        description: String,
        at now: Instant
    ) -> ACLToken {
        var token = ACLToken()
        token.accessorID = accessor
        token.secretID = secret
        token.description = description
        token.policies = [ACLLink(id: ACLPolicy.globalManagementID)]
        token.createTime = now
        return token.hashed
    }
}
