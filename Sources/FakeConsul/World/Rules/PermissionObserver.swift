// SPDX-License-Identifier: MIT

/// Collects the ACL permissions that clients have lacked. These are warnings, because a program may only be probing,
/// and a token with few permissions is meant to see only a part of a list.
struct PermissionObserver {
    private(set) var findings: [RuleFinding] = []
    /// The reported permissions of each endpoint, without digits, so that one stands for all replicas and IDs.
    private var known: [String: Set<String>] = [:]

    private static let maxFindings = 10
    private static let maxFindingsPerEndpoint = 4

    mutating func ended(_ request: ObservedRequest) {
        let record = request.record
        guard let permission = record.neededPermission, findings.count < Self.maxFindings else { return }

        let endpoint = request.access.endpoint
        guard known[endpoint, default: []].count < Self.maxFindingsPerEndpoint,
            known[endpoint, default: []].insert(permission.filter { !$0.isNumber }).inserted
        else { return }

        let lack = record.token.isNone ? "sends no token, and lacks" : "lacks"
        let outcome = record.isError ? "is denied" : "silently omits results"
        let name = permission.withShortIDs.shortened(to: 200)
        let message = "\(request.client.name) \(lack) \(name), so \(record.summary) \(outcome)"
        findings.append(RuleFinding(.lacksAPermission, .warning, message))
    }
}
