// SPDX-License-Identifier: MIT

/// Sets up ACLs as an operator would, so that a test doesn't have to. The user's own tokens take precedence.
extension ConfigurationTree {
    /// Applies `simulation.acl`. The cluster of a test fixture also gets tokens if its settings only enable ACLs.
    mutating func completeACLs(for shape: ClusterShape?, isSite: Bool) {
        let simulation = table("simulation")
        let policy = simulation.string("acl") ?? ""
        guard policy == "deny" || policy == "allow" else {
            if simulation.has("default_servers"), lacksManagementToken {
                enableACLs(defaultPolicy: nil)
            }
            return
        }

        set(["acl", "enabled"], to: .bool(true))
        set(["acl", "default_policy"], to: .string(policy))
        enableACLs(defaultPolicy: nil)

        // The default token of production files has become the management token, which would hide a missing one.
        let tokens = table("acl").table("tokens")
        if isSite, tokens.string("default") == tokens.string("initial_management") {
            remove("acl.tokens.default")
        }

        // Otherwise every datacenter would be its own primary, and reject the tokens of the others.
        if let datacenters = shape?.datacenters, datacenters.count > 1 {
            fill(["primary_datacenter"], with: .string(datacenters[0].name))
            fill(["acl", "enable_token_replication"], with: .bool(true))
        }
    }

    var salt: SecretSalt { SecretSalt(text: table("simulation").string("salt") ?? "") }

    private var lacksManagementToken: Bool {
        table("acl").bool("enabled") == true && !table("acl").table("tokens").has("initial_management")
    }

    /// Enables ACLs with a management token, which the agents also use for their own requests.
    mutating func enableACLs(defaultPolicy: String?) {
        let token = table("acl").table("tokens").string("initial_management") ?? salt.managementToken
        fill(["acl", "enabled"], with: .bool(true))
        fill(["acl", "tokens", "initial_management"], with: .string(token))
        fillAgentTokens(with: .string(token))
        if let defaultPolicy {
            fill(["acl", "default_policy"], with: .string(defaultPolicy))
        }
    }
}

extension ACLToken {
    /// The secret of the management token that a simulation on loopback creates if it enables ACLs itself.
    static let simulationSecret = "00000000-0000-4000-8000-00000000c0de"
}

extension SecretSalt {
    /// The secret of the management token that a simulation creates if it enables ACLs itself.
    var managementToken: String { salted(uuid: ACLToken.simulationSecret) }
}

extension AgentConfiguration {
    /// The management token that the simulation has chosen; nil without ACLs, or if the user has chosen one.
    package var createdManagementToken: String? {
        let token: String = acl.tokens.initialManagement
        return acl.isEnabled && token == simulation.salt.managementToken ? token : nil
    }
}
