// SPDX-License-Identifier: MIT

/// The data that a test has set up with its helpers. Variations change only this data, and a replaced agent keeps it.
struct Fixtures: Sendable {
    struct Service: Hashable, Sendable {
        let agent: Int
        let id: String
    }

    private(set) var services: [Service] = []
    private(set) var keys: [String] = []
    /// The agents whose maintenance mode the helpers have set.
    private(set) var agentsWithMaintenance: Set<Int> = []
    /// The key prefixes that the code under test has listed.
    private(set) var listedPrefixes: [String] = []
    /// True once the code of a simulation test has written a key or created a session. Its folders may then be its own.
    var hasClientWrites = false

    /// The limit for keys and for prefixes. Further ones are not varied.
    static let maxKeys = 100
    private static let maxServices = 1_000
    private static let kvPath = "/v1/kv/"

    mutating func recordListing(of prefix: String) {
        if listedPrefixes.count < Self.maxKeys, !listedPrefixes.contains(prefix) {
            listedPrefixes.append(prefix)
        }
    }

    mutating func add(key: String) {
        if keys.count < Self.maxKeys, !keys.contains(key) {
            keys.append(key)
        }
    }

    mutating func record(_ request: Request, at agent: Int) {
        if request.method == .get {
            if request.query.has("recurse") || request.query.has("keys"), !request.isOwn,
                let prefix = Self.key(of: request)
            {
                recordListing(of: prefix)
            }
            return
        }

        guard request.method == .put, request.isFromHelper || request.userAgent == Request.internalUserAgent else {
            return
        }

        if let key = Self.key(of: request) {
            add(key: key)
        } else if request.rawPath == "/v1/agent/maintenance" {
            agentsWithMaintenance.insert(agent)
        } else if services.count < Self.maxServices, request.rawPath == "/v1/agent/service/register",
            let body = JSONValue.reading(request.body)
        {
            let service = Service(agent: agent, id: body.text("ID").isEmpty ? body.text("Name") : body.text("ID"))
            services += services.contains(service) ? [] : [service]
        }
    }

    private static func key(of request: Request) -> String? {
        request.rawPath.hasPrefix(kvPath) ? String(decoding: request.path.dropFirst(kvPath.count), as: UTF8.self) : nil
    }
}
