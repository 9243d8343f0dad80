// SPDX-License-Identifier: MIT

extension Cluster {
    /// Returns true if a request uses the anonymous token, and that token may read nothing, or not a whole list. Consul
    /// hides this from the caller.
    ///
    /// - Parameter isFiltered: returns true if the authorizer hides a part of the list.
    func isFilteredForAnonymous(
        token: String,
        at agent: Agent,
        _ isFiltered: (StateStore, Authorizer, inout WatchSet) -> Bool = { _, _, _ in false }
    ) -> Bool {
        let settings = agent.requests.acl
        let secret = token.isEmpty ? agent.tokens.user : token
        guard settings.isEnabled, secret.isEmpty || secret == ACLToken.anonymousSecret else { return false }

        let datacenter = agent.identity.datacenter
        guard let store = newestStore(of: datacenter),
            let primary = newestStore(of: agent.primaryDatacenter),
            let anonymous = try? identity(of: ACLToken.anonymousSecret, in: primary, isPrimary: true)
        else {
            return true
        }

        var watch = WatchSet(isRecording: false)
        let authorizer = anonymous.authorizer(from: primary.acl, in: datacenter, fallback: settings.fallback)
        return settings.fallback == .deny && anonymous.isUnprivileged || isFiltered(store, authorizer, &watch)
    }
}
