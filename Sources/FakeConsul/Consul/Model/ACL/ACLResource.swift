// SPDX-License-Identifier: MIT

enum ACLAccess: String, Sendable {
    case read
    /// Listing keys. KV requests only need it with `acl.enable_key_list_policy`.
    case list
    case write
}

/// A resource that a client wants to access (`consul acl/authorizer.go`).
enum ACLResource: Sendable {
    case acl
    case agent(String)
    case event(String)
    /// The intentions of a destination.
    case intention(String)
    case key(KVKey)
    case keyPrefix(KVKey)
    case keyring
    case mesh
    case node(String)
    case allNodes
    case `operator`
    case peering
    /// A prepared query by its name, which may be empty.
    case query(String)
    case service(String)
    case allServices
    case servicePrefix(String)
    /// Any service. Access to a single one is enough.
    case anyService
    case session(String)
    /// Saving and restoring snapshots.
    case snapshot

    /// The resource's kind in Consul's error messages.
    var kind: String {
        switch self {
        case .acl, .snapshot: "acl"
        case .agent: "agent"
        case .event: "event"
        case .intention: "intention"
        case .key, .keyPrefix: "key"
        case .keyring: "keyring"
        case .mesh: "mesh"
        case .node, .allNodes: "node"
        case .operator: "operator"
        case .peering: "peering"
        case .query: "query"
        case .service, .allServices, .servicePrefix, .anyService: "service"
        case .session: "session"
        }
    }

    /// The resource's name in Consul's error messages; empty if it has none.
    var name: String {
        switch self {
        case .acl, .keyring, .mesh, .operator, .peering, .snapshot:
            ""
        case .agent(let name), .event(let name), .intention(let name), .node(let name), .query(let name),
            .service(let name), .servicePrefix(let name), .session(let name):
            name
        case .key(let key), .keyPrefix(let key):
            String(decoding: key.bytes, as: UTF8.self)
        case .allNodes:
            "all nodes"
        case .allServices:
            "all services"
        case .anyService:
            "any service"
        }
    }
}
