// SPDX-License-Identifier: MIT

/// An element that is removed from lists if the token may not read it (`consul agent/structs/aclfilter`).
protocol ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool
}

/// The elements of a list that a token may read.
struct ACLFilterResult<Element> {
    let elements: [Element]
    /// True if elements were removed. The response reports this in `X-Consul-Results-Filtered-By-ACLs`.
    let isFiltered: Bool
}

extension ACLFilterResult {
    init(_ seen: [Element], of all: [Element]) {
        self.init(elements: seen, isFiltered: seen.count < all.count)
    }

    /// Removes the elements that the token may not read, and those that don't match the request's filter. Newer
    /// releases apply the filter last, so `isFiltered` also reflects elements that the filter would have removed.
    init(
        _ all: [Element],
        _ release: ConsulRelease,
        filtered filter: ([Element]) -> [Element],
        readable: ([Element]) -> ACLFilterResult
    ) {
        if release.has(.filterAfterACL) {
            let seen = readable(all)
            self.init(elements: filter(seen.elements), isFiltered: seen.isFiltered)
        } else {
            self = readable(filter(all))
        }
    }
}

extension Authorizer {
    func visible<Element: ACLFilterable>(_ all: [Element]) -> ACLFilterResult<Element> {
        if isUnrestricted {
            return ACLFilterResult(elements: all, isFiltered: false)
        }
        return ACLFilterResult(all.filter { $0.isVisible(to: self) }, of: all)
    }

    /// Returns true if the token may read a service. The name is empty for node checks, which need no access to a
    /// service.
    func mayRead(service: String, ofPeer peer: String = "") -> Bool {
        service.isEmpty || (peer.isEmpty ? allows(.read, .service(service)) : allowsReadingImports(or: .allServices))
    }

    func mayRead(node: String, ofPeer peer: String) -> Bool {
        peer.isEmpty ? allows(.read, .node(node)) : allowsReadingImports(or: .allNodes)
    }

    /// Imported objects can be read by tokens that may write any service, or read all objects of that kind.
    private func allowsReadingImports(or all: ACLResource) -> Bool {
        allows(.write, .anyService) || allows(.read, all)
    }
}

extension Node: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(node: name, ofPeer: peerName)
    }
}

extension HealthCheck: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(node: node, ofPeer: peerName) && authorizer.mayRead(service: serviceName, ofPeer: peerName)
    }
}

extension ServiceNode: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(node: nodeName, ofPeer: service.peerName)
            && authorizer.mayRead(service: service.name, ofPeer: service.peerName)
    }
}

extension InstanceHealth: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        let peer = service.peerName
        guard peer.isEmpty else {
            return node.value.isVisible(to: authorizer) && authorizer.mayRead(service: service.name, ofPeer: peer)
        }
        return authorizer.allows(.read, .node(node.value.name)) && authorizer.allows(.read, .service(service.name))
    }
}

/// Assumes that the token may read the service's node.
extension NodeService: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(service: name, ofPeer: peerName)
    }
}

/// An instance in the list of all service names.
struct ListedService: ACLFilterable {
    let record: Stored<ServiceRecord>
    /// True if the token must also be allowed to read the instance's node.
    let needsNode: Bool

    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(service: record.value.service.name)
            && (!needsNode || authorizer.allows(.read, .node(record.value.node)))
    }
}

extension Stored: ACLFilterable where Value: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        value.isVisible(to: authorizer)
    }
}

extension KVPair: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .key(key))
    }
}

extension Session: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .session(node))
    }
}

extension NodeCoordinate: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .node(node))
    }
}

extension UserEvent: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .event(name))
    }
}

/// The results of a transaction (`consul agent/consul/filter.go txnResultsFilter`).
extension TransactionResult.Item: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        switch self {
        case .kv(let pair):
            pair.isVisible(to: authorizer)
        case .node(let node):
            node.isVisible(to: authorizer)
        case .service(let service):
            authorizer.allows(.read, .service(service.name))
        case .check(let check):
            check.serviceName.isEmpty
                ? authorizer.allows(.read, .node(check.node))
                : authorizer.allows(.read, .service(check.serviceName))
        }
    }
}

extension AgentServiceView: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .service(service.name))
    }
}
