// SPDX-License-Identifier: MIT

/// Creates the tokens of the code under test, in place of an operator.
extension Cluster {
    /// The longest time for which a request waits until all servers know its new token.
    private static let maxTokenWait = Duration.seconds(3)

    /// Returns the secret of a token for these rules. The leader creates it now, or else the next one does.
    func provideToken(for rules: String, isShared: Bool) -> String {
        var provided = nextToken(for: rules, isShared: isShared)
        provided.addedAt = now
        providedTokens[provided.secret] = provided

        for agent in serverAgents where links[agent.machine] != .dead {
            runAfter(.zero, at: agent) { [secret = provided.secret] cluster in
                cluster.create(cluster.providedTokens[secret].map { [$0] } ?? [], on: agent)
            }
        }
        return provided.secret
    }

    /// A deleted secret must not become valid again, or a client that never reloads its token would pass.
    private func nextToken(for rules: String, isShared: Bool) -> ProvidedToken {
        var generation = 0
        while true {
            var provided = ProvidedToken(rules: rules, generation: generation, random, at: now)
            if let known = providedTokens[provided.secret] {
                if isShared, known.token != nil {
                    return known
                }
            } else {
                // A data directory or a snapshot can have the token of an earlier run.
                if let store = newestStore(of: agents[0].primaryDatacenter) {
                    provided.update(from: store.acl)
                }
                if provided.token != nil {
                    return provided
                }
            }
            generation += 1
        }
    }

    /// Records what a command has done to the provided tokens.
    func updateProvidedTokens(after command: ACLCommand, on agent: Agent, _ server: Server) {
        guard agent.requests.acl.isPrimary else { return }

        for var provided in providedTokens.pairs.map(\.value) {
            // Any other server may be replaying its log.
            if server.leadership?.isEstablished == true {
                provided.update(from: server.store.acl)
            }
            provided.applyDeletions(of: command)
            providedTokens[provided.secret] = provided
        }
    }

    /// Creates the tokens that a new leader has never had, or has lost with all its data, as they last were.
    func restoreProvidedTokens(on agent: Agent, _ server: Server) {
        guard agent.requests.acl.isPrimary else { return }

        // A restored snapshot changes tokens without a command.
        for var provided in providedTokens.pairs.map(\.value) {
            provided.update(from: server.store.acl)
            providedTokens[provided.secret] = provided
        }
        create(providedTokens.pairs.map(\.value), on: agent)
    }

    private func create(_ tokens: [ProvidedToken], on agent: Agent) {
        guard agent.requests.acl.isPrimary, let server = agent.server, server.leadership?.isEstablished == true else {
            return
        }

        let missing = tokens.filter { ($0.token != nil || $0.policy != nil) && !$0.isKnown(to: server.store.acl) }
        guard !missing.isEmpty else { return }

        // One entry has both, so that no agent can cache a token without its policy.
        let command = ACLCommand(
            tokens: missing.compactMap(\.token),
            policies: missing.compactMap(\.policy),
            options: ACLCommand.Options(allowsMissingLinks: true)
        )
        propose(.acl(command), on: agent) { _, _ in }
    }

    /// Returns true if a token has just been provided, and some servers don't have it yet. In production, it would be
    /// older than the program that uses it.
    func isSpreading(_ secret: String) -> Bool {
        guard let provided = providedTokens[secret], provided.token != nil, now - provided.addedAt < Self.maxTokenWait
        else {
            return false
        }

        return serverAgents.contains { agent in
            guard links[agent.machine] == .running, let acl = agent.server?.store.acl,
                agent.requests.acl.isPrimary || !agent.tokens.replication.isEmpty
            else {
                return false
            }
            return agent.hasLocalTokens && acl.tokens[KVKey(secret)] == nil
                || provided.policy.map { acl.policy(withID: $0.id) == nil } == true
        }
    }
}
