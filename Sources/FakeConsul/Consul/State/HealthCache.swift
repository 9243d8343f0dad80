// SPDX-License-Identifier: MIT

/// An instance with its node and checks, as reads return it. Its JSON is cached after the first use.
final class InstanceHealth: JSONWritable {
    let node: Stored<Node>
    let record: Stored<ServiceRecord>
    /// The node's checks, then the instance's own.
    let checks: [Stored<HealthCheck>]
    let isPassing: Bool

    var service: NodeService { record.value.service }

    init(node: Stored<Node>, record: Stored<ServiceRecord>, checks: [Stored<HealthCheck>]) {
        self.node = node
        self.record = record
        self.checks = checks
        isPassing = checks.allSatisfy { $0.value.status == .passing }
    }

    var value: CheckServiceNode {
        CheckServiceNode(node: node.value, service: service, checks: checks.map(\.value))
    }

    /// The instance as Consul's streaming backend returns it. Protocol Buffers turn empty maps into nil.
    private(set) lazy var streamed: InstanceHealth = {
        var node = node.value
        var record = record.value
        if node.meta?.isEmpty ?? false {
            node.meta = nil
        }
        if node.taggedAddresses?.isEmpty ?? false {
            node.taggedAddresses = nil
        }
        if record.service.meta?.isEmpty ?? false {
            record.service.meta = nil
        }

        return InstanceHealth(node: Stored(node), record: Stored(record), checks: checks)
    }()

    /// Compares in the streaming backend's order: bytewise by node name, then by service ID.
    func precedesInStream(_ other: InstanceHealth) -> Bool {
        let name = node.value.name
        let otherName = other.node.value.name
        if name.hasSameBytes(as: otherName) {
            return service.id.precedesInBytes(other.service.id)
        }
        return name.precedesInBytes(otherName)
    }

    /// The cached JSON for each requested release: compact, or indented as a list element.
    private var cachedJSON: [(release: ConsulRelease, pretty: Bool, json: [UInt8])] = []

    fileprivate func json(pretty: Bool, _ release: ConsulRelease) -> [UInt8] {
        if let known = cachedJSON.first(where: { $0.pretty == pretty && $0.release == release }) {
            return known.json
        }

        var json = JSONWriter(pretty: pretty, release)
        json.array { value.write(to: &$0) }
        let (begin, end) = pretty ? ("[\n    ", "\n]") : ("[", "]")
        let element = Array(json.bytes.dropFirst(begin.utf8.count).dropLast(end.utf8.count))
        cachedJSON.append((release, pretty, element))
        return element
    }

    /// Uses the cached JSON for the two forms that the API returns: compact, or pretty in a list.
    func write(to json: inout JSONWriter) {
        if !json.pretty || json.depth == 1 {
            json.raw(self.json(pretty: json.pretty, json.release))
        } else {
            value.write(to: &json)
        }
    }
}

/// A cache for the health of recently read services.
///
/// Each store has its own cache. A change evicts the affected services, and the next read rebuilds them.
final class HealthCache {
    private var services: [String: [InstanceHealth]] = [:]
    /// The sorted IDs of the passing instances, for some of these services.
    var passingIDs: [String: [String]] = [:]
    /// Nil until the first call to `passingCount`.
    private var counts: PassingCounts?

    /// Enough for the services that a test watches. A read of every service must not keep them all in memory.
    private static let limit = 256

    subscript(_ service: String) -> [InstanceHealth]? { services[service] }

    func insert(_ instances: [InstanceHealth], of service: String) {
        if services.count >= Self.limit {
            services = [:]
            passingIDs = [:]
        }
        services[service] = instances
    }

    /// Returns the number of a service's instances whose checks all pass. Only changed nodes are recounted.
    func passingCount(of service: String, in catalog: Catalog) -> Int {
        if counts == nil {
            counts = PassingCounts(changedNodes: Set(catalog.nodes.map(\.key)))
        }
        counts?.update(from: catalog)
        return counts?.totals[CatalogKey.of(service)] ?? 0
    }

    /// Evicts the entries that a change to this key makes stale.
    func invalidate(_ key: WatchKey) {
        switch key {
        case .service(let name):
            services[name] = nil
            passingIDs[name] = nil
        case .node(let name):
            counts?.changedNodes.insert(CatalogKey.of(name))
        case .record(.checksByNode, let node):
            counts?.changedNodes.insert(node)
        default:
            break
        }
    }

    func removeAll() {
        services = [:]
        passingIDs = [:]
        counts = nil
    }
}

/// The number of passing instances of each service. Nodes and services are identified by their catalog keys.
private struct PassingCounts {
    var changedNodes: Set<KVKey>
    /// The service of each passing instance, by node.
    var counted: [KVKey: [KVKey]] = [:]
    var totals: [KVKey: Int] = [:]

    mutating func update(from catalog: Catalog) {
        for node in changedNodes {
            let instances = catalog.health(of: catalog.services.entries(withPrefix: node).map(\.value))
            let passing = instances.filter(\.isPassing).map { CatalogKey.of($0.service.name) }
            for service in counted[node] ?? [] {
                totals[service, default: 0] -= 1
            }

            for service in passing {
                totals[service, default: 0] += 1
            }

            counted[node] = passing.isEmpty ? nil : passing
        }

        changedNodes = []
    }
}
