// SPDX-License-Identifier: MIT

/// Creates the tokens of the code under test, in place of an operator.
extension Cluster {
    /// The longest time for which a request waits until all servers know its new token.
    private static let maxTokenWait = Duration.seconds(3)

    /// Returns the secret of a token for these rules. The leader creates it now, or else the next one does.
    func provideToken(for rules: String, isShared: Bool) -> String {
        let provided = nextToken(for: rules, isShared: isShared)
        providedTokens[provided.secret] = provided
        for agent in serverAgents where links[agent.machine] != .dead {
            runAfter(.zero, at: agent) { cluster in
                if agent.server?.store.acl.token(secret: provided.secret) == nil {
                    cluster.create([provided], on: agent)
                }
            }
        }
        return provided.secret
    }

    /// A deleted secret must not become valid again, or a client that never reloads its token would pass.
    private func nextToken(for rules: String, isShared: Bool) -> ProvidedToken {
        let acl = newestStore(of: agents[0].primaryDatacenter)?.acl
        var generation = 0
        while true {
            let token = ProvidedToken(rules: rules, generation: generation, random, at: now)
            let isDeleted = acl?.policy(withID: token.policy.id) != nil && acl?.token(secret: token.secret) == nil
            if providedTokens[token.secret] == nil || isShared && !isDeleted {
                return token
            }
            generation += 1
        }
    }

    /// Creates the tokens that a new leader has never had, or has lost with all its data. A token that the test has
    /// deleted stays deleted, because its policy is still there.
    func restoreProvidedTokens(on agent: Agent, _ server: Server) {
        create(
            providedTokens.pairs.map(\.value).filter { server.store.acl.policy(withID: $0.policy.id) == nil },
            on: agent
        )
    }

    private func create(_ tokens: [ProvidedToken], on agent: Agent) {
        guard !tokens.isEmpty, agent.requests.acl.isPrimary, agent.server?.leadership?.isEstablished == true else {
            return
        }
        // One entry has both, so that no agent can cache a token without its policy.
        let command = ACLCommand(
            tokens: tokens.map(\.token),
            policies: tokens.map(\.policy),
            options: ACLCommand.Options(allowsMissingLinks: true)
        )
        propose(.acl(command), on: agent) { _, _ in }
    }

    /// Returns true if a token has just been provided, and some servers don't have it yet. In production, it would be
    /// older than the program that uses it.
    func isSpreading(_ secret: String) -> Bool {
        guard let provided = providedTokens[secret], now - provided.addedAt < Self.maxTokenWait else { return false }
        return serverAgents.contains { agent in
            guard links[agent.machine] == .running, let acl = agent.server?.store.acl,
                agent.requests.acl.isPrimary || !agent.tokens.replication.isEmpty
            else {
                return false
            }
            return acl.policy(withID: provided.policy.id) == nil
                || agent.hasLocalTokens && acl.tokens[KVKey(secret)] == nil
        }
    }
}
