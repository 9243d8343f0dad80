// SPDX-License-Identifier: MIT

/// A token that the simulation creates for the code under test, with a policy of its own. Its IDs follow from the seed
/// and the rules, so the replicas of a program share it.
struct ProvidedToken {
    let token: ACLToken
    let policy: ACLPolicy
    let addedAt: Instant

    static let maxCount = 1_000

    /// - Parameter generation: the number of earlier tokens with the same rules.
    init(rules: String, generation: Int = 0, _ streams: RandomStreams, at now: Instant) {
        var random = streams.fork((generation == 0 ? "token for " : "token \(generation) for ") + rules)
        let id = random.uuid()
        var policy = ACLPolicy(id: id, name: "test-" + id)
        policy.rules = rules
        self.policy = policy.hashed

        var token = ACLToken(accessorID: random.uuid(), secretID: random.uuid(), description: "Created by fake-consul")
        token.policies = [ACLLink(id: id)]
        token.createTime = now
        self.token = token.hashed
        addedAt = now
    }

    var secret: String { token.secretID }
}
