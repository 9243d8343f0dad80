// SPDX-License-Identifier: MIT

/// An element that is removed from lists if the token may not read it (`consul agent/structs/aclfilter`).
protocol Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool
}

/// The elements of a list that a token may read.
struct Visible<Element> {
    let elements: [Element]
    /// True if elements were removed. The response reports this in `X-Consul-Results-Filtered-By-ACLs`.
    let hidesSome: Bool
}

extension Visible {
    init(_ seen: [Element], of all: [Element]) {
        self.init(elements: seen, hidesSome: seen.count < all.count)
    }

    /// Removes the elements that the token may not read, and those that don't match the request's filter. Newer
    /// releases apply the filter last, so `isFiltered` also reflects elements that the filter would have removed.
    init(
        _ all: [Element],
        _ release: ConsulRelease,
        filtered filter: ([Element]) -> [Element],
        readable: ([Element]) -> Visible
    ) {
        if release.has(.filterAfterACL) {
            let seen = readable(all)
            self.init(elements: filter(seen.elements), hidesSome: seen.hidesSome)
        } else {
            self = readable(filter(all))
        }
    }
}

extension Authorizer {
    func visible<Element: Guarded>(_ all: [Element]) -> Visible<Element> {
        if isUnrestricted {
            return Visible(elements: all, hidesSome: false)
        }
        return Visible(all.filter { $0.isVisible(to: self) }, of: all)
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

extension Node: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(node: name, ofPeer: peerName)
    }
}

extension HealthCheck: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(node: node, ofPeer: peerName) && authorizer.mayRead(service: serviceName, ofPeer: peerName)
    }
}

extension ServiceNode: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(node: nodeName, ofPeer: service.peerName)
            && authorizer.mayRead(service: service.name, ofPeer: service.peerName)
    }
}

extension InstanceHealth: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        let peer = service.peerName
        guard peer.isEmpty else {
            return node.value.isVisible(to: authorizer) && authorizer.mayRead(service: service.name, ofPeer: peer)
        }
        return authorizer.allows(.read, .node(node.value.name)) && authorizer.allows(.read, .service(service.name))
    }
}

/// Assumes that the token may read the service's node.
extension NodeService: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(service: name, ofPeer: peerName)
    }
}

/// An instance in the list of all service names.
struct ListedService: Guarded {
    let record: Stored<ServiceRecord>
    /// True if the token must also be allowed to read the instance's node.
    let needsNode: Bool

    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.mayRead(service: record.value.service.name)
            && (!needsNode || authorizer.allows(.read, .node(record.value.node)))
    }
}

extension Stored: Guarded where Value: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        value.isVisible(to: authorizer)
    }
}

extension KVPair: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .key(key))
    }
}

extension Session: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .session(node))
    }
}

extension NodeCoordinate: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .node(node))
    }
}

extension UserEvent: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .event(name))
    }
}

/// The results of a transaction (`consul agent/consul/filter.go txnResultsFilter`).
extension TransactionResult.Item: Guarded {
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

extension AgentServiceView: Guarded {
    func isVisible(to authorizer: Authorizer) -> Bool {
        authorizer.allows(.read, .service(service.name))
    }
}
