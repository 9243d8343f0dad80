// SPDX-License-Identifier: MIT

extension AgentTokens {
    subscript(kind: Kind) -> String {
        get { self[keyPath: kind.keyPath] }
        set { self[keyPath: kind.keyPath] = newValue }
    }

    var dnsOrUser: String { forDNS.isEmpty ? user : forDNS }

    /// Sets a token over the API. Returns true if this changed anything.
    mutating func set(_ kind: Kind, to token: String) -> Bool {
        defer { self[kind] = token }
        return setOverAPI.insert(kind).inserted || self[kind] != token
    }
}

extension AgentTokens.Kind {
    fileprivate var keyPath: WritableKeyPath<AgentTokens, String> {
        switch self {
        case .user: \.user
        case .agent: \.agent
        case .agentRecovery: \.agentRecovery
        case .replication: \.replication
        case .configFileRegistration: \.configFileRegistration
        case .dns: \.forDNS
        }
    }

    /// Finds the kind for a name from a request. Accepts Consul's older names, too.
    init?(_ name: String, _ release: ConsulRelease) {
        switch name {
        case "dns", "dns_token":
            guard release.has(.dnsToken) else { return nil }
            self = .dns
        case "acl_token":
            self = .user
        case "acl_agent_token":
            self = .agent
        case "acl_agent_master_token", "agent_master":
            self = .agentRecovery
        case "acl_replication_token":
            self = .replication
        default:
            self.init(rawValue: name)
        }
    }
}

extension AgentTokens {
    /// The name of the file in the data directory (`consul agent/token/persistence.go`).
    package static let fileName = "acl-tokens.json"

    var file: [UInt8] {
        var json = JSONWriter()
        json.object { json in
            for kind in [Kind.replication, .agentRecovery, .user, .agent, .configFileRegistration, .dns]
            where setOverAPI.contains(kind) && !self[kind].isEmpty {
                json.key(kind.rawValue)
                json.string(self[kind])
            }
        }

        return json.bytes
    }

    mutating func load(_ file: [UInt8]) {
        guard let document = JSONValue.reading(file) else { return }

        for kind in Kind.allCases {
            var token = document[kind.rawValue]?.text ?? ""
            if kind == .agentRecovery && token.isEmpty {
                token = document.text("agent_master")
            }
            if !token.isEmpty {
                _ = set(kind, to: token)
            }
        }
    }
}

struct ACLSettings: Sendable {
    let isEnabled: Bool
    /// The decision if no rule applies (`default_policy`).
    let fallback: Authorizer.Fallback
    /// The decision if no server is reachable and nothing is cached (`down_policy`).
    let down: Authorizer.Fallback
    /// True if expired cache entries stay valid while no server is reachable.
    let extendsCache: Bool
    /// True if expired cache entries stay valid while the agent asks the servers in the background.
    let isAsynchronous: Bool
    let tokenTTL: Duration
    let policyTTL: Duration
    let roleTTL: Duration
    let primaryDatacenter: String
    let isPrimary: Bool
    let replicatesTokens: Bool
    let release: ConsulRelease

    init(_ configuration: AgentConfiguration) {
        let acl = configuration.acl
        isEnabled = acl.isEnabled
        fallback = Authorizer.Fallback(policy: acl.defaultPolicy)
        extendsCache = acl.downPolicy == "extend-cache" || acl.downPolicy == "async-cache"
        isAsynchronous = acl.downPolicy == "async-cache"
        down = extendsCache ? fallback : Authorizer.Fallback(policy: acl.downPolicy)
        tokenTTL = acl.tokenTTL
        policyTTL = acl.policyTTL
        roleTTL = acl.roleTTL
        primaryDatacenter = configuration.identity.primaryDatacenter
        isPrimary = configuration.identity.isInPrimaryDatacenter
        release = configuration.simulation.release
        replicatesTokens = acl.enableTokenReplication
    }
}
