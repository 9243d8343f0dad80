// SPDX-License-Identifier: MIT

/// A token that the simulation creates for the code under test, with a policy of its own. Its IDs follow from the seed
/// and the rules, so the replicas of a program share it.
///
/// It follows the changes that are made through Consul's API, so that a loss of data doesn't undo them.
struct ProvidedToken {
    private(set) var secret = ""
    private var policyID = ""
    /// Nil once the token has been deleted.
    private(set) var token: ACLToken?
    /// Nil once the policy has been deleted.
    private(set) var policy: ACLPolicy?
    var addedAt = Instant(nanoseconds: 0)

    static let maxCount = 1_000

    /// - Parameter generation: the number of earlier tokens with the same rules.
    init(rules: String, generation: Int = 0, _ streams: RandomStreams, at now: Instant) {
        var random = streams.fork((generation == 0 ? "token for " : "token \(generation) for ") + rules)
        let id = random.uuid()
        var policy = ACLPolicy(id: id, name: "test-" + id)
        policy.rules = rules
        self.policy = policy.hashed

        var token = ACLToken(
            accessorID: random.uuid(),
            secretID: streams.salt.salted(uuid: random.uuid()),
            description: "Created by fake-consul"
        )
        token.policies = [ACLLink(id: id)]
        token.createTime = now
        self.token = token.hashed
        secret = token.secretID
        policyID = id
        addedAt = now
    }

    /// Returns false if these tables have never had the token, or have lost it with all their data.
    func isKnown(to acl: ACLTables) -> Bool {
        acl.policy(withID: policyID) != nil || acl.tokens[KVKey(secret)] != nil
    }

    /// Takes the token and its policy from the tables, if these know it.
    mutating func update(from acl: ACLTables) {
        guard isKnown(to: acl) else { return }

        token = acl.tokens[KVKey(secret)]
        policy = acl.policy(withID: policyID)
    }

    /// Forgets the token or its policy if the command deletes it.
    mutating func applyDeletions(of command: ACLCommand) {
        let deleted = command.deleted.map { $0.lowercased() }
        if command.kind == .token, let token, deleted.contains(token.accessorID) {
            self.token = nil
        }
        if command.kind == .policy, deleted.contains(policyID) {
            policy = nil
        }
    }
}

extension ProvidedToken: BinaryRecord {
    init() {}

    mutating func fields(_ io: inout some BinaryFields) {
        io(&secret, &policyID, &addedAt)
        io(&token, &policy)
    }
}
