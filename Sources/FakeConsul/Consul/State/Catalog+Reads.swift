// SPDX-License-Identifier: MIT

struct CatalogResult<Value> {
    var index: UInt64
    var value: Value
}

/// Reads of nodes and services (`consul agent/consul/state catalog.go`). They return the same indexes as Consul and
/// record what they read in the watch set.
extension Catalog {
    typealias Nodes = CatalogResult<[Stored<Node>]>
    typealias Instances = CatalogResult<[Stored<ServiceRecord>]>

    func listNodes(meta filter: [(key: String, value: String)] = [], watch: inout WatchSet) -> Nodes {
        watch.insert(filter.first.map { .record(.nodesByMeta, CatalogKey.of($0.key, $0.value)) } ?? .table(.nodes))
        let all = nodes.lazy.map(\.value)
        let found = filter.isEmpty ? Array(all) : all.filter { $0.value.meta?.satisfies(filter) ?? false }
        return CatalogResult(index: indexes.nodes, value: found)
    }

    /// Returns all instances, sorted by node and ID.
    func listServices(
        meta filter: [(key: String, value: String)] = [],
        watch: inout WatchSet
    ) -> Instances {
        guard !filter.isEmpty else {
            watch.insert(.table(.services))
            return CatalogResult(index: indexes.services, value: services.map(\.value))
        }

        let nodes = listNodes(meta: filter, watch: &watch)
        for node in nodes.value {
            watch.insert(.node(node.value.name.lowercased()))
        }

        let found = nodes.value.flatMap { services(onNode: $0.value.name) }
        return CatalogResult(index: max(indexes.services, nodes.index), value: found)
    }

    /// Returns the instances of a service. Changes to checks don't wake this read.
    func serviceNodes(_ name: String, tags: [String]? = nil, watch: inout WatchSet) -> Instances {
        watch.insert(.instances(name.lowercased()))
        let all = instances(of: name)
        watchNeighbours(ofMissing: name, watch: &watch)

        let found = tags.map { tags in all.filter { $0.value.service.hasTags(tags) } } ?? all
        return CatalogResult(
            index: index(ofService: name, exists: !all.isEmpty, withChecks: false),
            value: found
        )
    }

    /// Returns the Connect instances of a service. As in Consul, the index is the service's, not that of its proxies.
    func connectServiceNodes(_ name: String, watch: inout WatchSet) -> Instances {
        watchConnectInstances(of: name, watch: &watch)
        let gateways = gatewayInstances(of: name, kind: .terminatingGateway, watch: &watch)
        let found = connectInstances(of: name) + gateways.value
        let own = index(ofService: name, exists: !found.isEmpty, withChecks: false)
        return CatalogResult(index: max(gateways.index, own), value: found)
    }

    /// If a service has no instances, makes a blocking query watch the services with similar names, as Consul does.
    func watchNeighbours(ofMissing name: String, watch: inout WatchSet) {
        guard watch.isRecording, !watch.isSubscription, !hasInstances(of: name) else { return }
        watch.insert(.records(.services, prefix: servicesByName.watchedPrefix(of: CatalogKey.of(name))))
    }

    /// Watches a service's Connect instances. If it has none, a blocking query also watches those of similar names.
    private func watchConnectInstances(of name: String, watch: inout WatchSet) {
        watch.insert(.connectInstances(name.lowercased()))
        guard watch.isRecording, !watch.isSubscription, !hasConnectInstances(of: name) else { return }

        let prefix = servicesByConnectName.watchedPrefix(of: CatalogKey.of(name))
        watch.insert(.records(.servicesByConnectName, prefix: prefix))
    }

    /// Returns the index of a service's instances (`maxIndexAndWatchChForService`). If there are none, this is the
    /// index at which any service was last removed, so that indexes never decrease. If none was ever removed, it is the
    /// index of the tables.
    func index(ofService name: String, exists: Bool, withChecks: Bool) -> UInt64 {
        if !exists, indexes.serviceExtinction > 0 {
            return indexes.serviceExtinction
        }
        if let index = indexes.service(name) {
            return index
        }

        return max(indexes.services, indexes.nodes, withChecks ? indexes.checks : 0)
    }

    /// Returns a node with its services. The node can be given by name, ID or ID prefix.
    func nodeServices(
        _ nameOrID: String,
        watch: inout WatchSet
    ) -> CatalogResult<(node: Stored<Node>, services: [Stored<ServiceRecord>])?> {
        var found = node(named: nameOrID)
        var isAmbiguous = false
        let isID = found == nil && nameOrID.utf8.count >= Self.minIDLength
        if isID {
            (found, isAmbiguous) = uniqueNode(idPrefix: nameOrID)
        }

        guard let node = found else {
            watch.insert(.records(.nodes, prefix: nodes.watchedPrefix(of: CatalogKey.of(nameOrID))))
            return CatalogResult(index: isID && !isAmbiguous ? indexes.nodeExtinction : 0, value: nil)
        }

        watch.insert(.node(node.value.name.lowercased()))
        return CatalogResult(
            index: indexes.node(node.value.name),
            value: (node, services(onNode: node.value.name))
        )
    }

    func node(nameOrID text: String) -> Node? {
        if let found = node(named: text) {
            return found.value
        }
        return text.utf8.count >= Self.minIDLength ? uniqueNode(idPrefix: text).node?.value : nil
    }

    /// The minimum length of an ID prefix.
    private static let minIDLength = 2
}

extension WatchSet {
    /// Watches the health of a service. A blocking query watches only the service's index (`checkServiceNodesTxn`).
    mutating func insertHealth(of service: String) {
        guard isRecording else { return }
        let name = service.lowercased()
        let key: WatchKey = isSubscription ? .service(name) : .serviceIndex(name)
        insert(key)
    }
}

extension NodeService {
    /// Returns true if the instance has all wanted tags and no excluded one, ignoring case.
    func hasTags(_ wanted: [String], without excluded: [String] = []) -> Bool {
        guard !wanted.isEmpty || !excluded.isEmpty else { return true }

        let own = Set<KVKey>((tags ?? []).map { KVKey($0.lowercased()) })
        let has = { (tag: String) -> Bool in own.contains(KVKey(tag.lowercased())) }
        return wanted.allSatisfy(has) && !excluded.contains(where: has)
    }
}

/// Reads of checks, and of services with their checks. They return the same indexes as Consul.
extension Catalog {
    typealias Checks = CatalogResult<[Stored<HealthCheck>]>
    typealias Health = CatalogResult<[InstanceHealth]>

    /// Returns the checks with a status, or all checks for `any`.
    func checks(
        inState state: String,
        meta filter: [(key: String, value: String)] = [],
        watch: inout WatchSet
    ) -> Checks {
        let found: [Stored<HealthCheck>]
        if state == "any" {
            watch.insert(.table(.checks))
            found = checks.map(\.value)
        } else {
            let key = CatalogKey.of(state)
            watch.insert(.records(.checksByStatus, prefix: checksByStatus.watchedPrefix(of: key)))
            found = checksByStatus.entries(withPrefix: key).map(\.value)
        }

        return Checks(index: indexes.checks, value: narrowed(found, to: filter, watch: &watch))
    }

    func nodeChecks(_ node: String, watch: inout WatchSet) -> Checks {
        watch.insert(.records(.checksByNode, prefix: checks.watchedPrefix(of: CatalogKey.of(node))))
        return Checks(index: indexes.checks, value: checks(onNode: node))
    }

    func serviceChecks(
        _ service: String,
        meta filter: [(key: String, value: String)] = [],
        watch: inout WatchSet
    ) -> Checks {
        let key = CatalogKey.of(service)
        watch.insert(.records(.checksByService, prefix: checksByServiceName.watchedPrefix(of: key)))
        let found = checksByServiceName.entries(withPrefix: key).map(\.value)
        let index = filter.isEmpty ? indexes.checks : index(ofService: service, exists: true, withChecks: true)
        return Checks(index: index, value: narrowed(found, to: filter, watch: &watch))
    }

    private func narrowed(
        _ checks: [Stored<HealthCheck>],
        to filter: [(key: String, value: String)],
        watch: inout WatchSet
    ) -> [Stored<HealthCheck>] {
        guard !filter.isEmpty else { return checks }
        watch.insert(.table(.nodes))
        return checks.filter { node(named: $0.value.node)?.value.meta?.satisfies(filter) ?? false }
    }

    /// Returns the Connect instances of a service with their nodes and checks: proxies, native instances and
    /// terminating gateways. The index is the highest among the services that they are registered under.
    func checkConnectServiceNodes(_ name: String, watch: inout WatchSet) -> Health {
        watchConnectInstances(of: name, watch: &watch)
        let gateways = gatewayInstances(of: name, kind: .terminatingGateway, watch: &watch)
        let records = connectInstances(of: name) + gateways.value
        var index = gateways.index

        for record in records {
            let service = record.value.service.name
            watch.insertHealth(of: service)
            index = max(index, self.index(ofService: service, exists: true, withChecks: true))
        }

        if records.isEmpty {
            index = max(index, self.index(ofService: name, exists: false, withChecks: true))
        }

        return Health(index: index, value: health(of: records))
    }

    /// Returns a service's instances that have the given tags. The index covers all of its instances.
    func result(for name: String, _ all: [InstanceHealth], withTags tags: [String]?) -> Health {
        let found = tags.map { tags in all.filter { $0.service.hasTags(tags) } } ?? all
        return Health(index: index(ofService: name, exists: !all.isEmpty, withChecks: true), value: found)
    }
}

extension StateStore {
    func checkServiceNodes(
        _ name: String,
        tags: [String]? = nil,
        watch: inout WatchSet
    ) -> Catalog.Health {
        // With tags, Consul watches the instances, their nodes and their checks instead of the service's index.
        if tags == nil {
            watch.insertHealth(of: name)
        } else {
            watch.insert(.service(name.lowercased()))
        }

        catalog.watchNeighbours(ofMissing: name, watch: &watch)
        return catalog.result(for: name, health(ofService: name), withTags: tags)
    }

    /// Returns the IDs of a service's instances whose checks all pass, in order.
    func passingIDs(ofService name: String) -> [String] {
        if let cached = healthCache.passingIDs[name.lowercased()] {
            return cached
        }

        let found = health(ofService: name).filter(\.isPassing).map(\.service.id).sorted()
        if !found.isEmpty {
            healthCache.passingIDs[name.lowercased()] = found
        }

        return found
    }

    /// Cached until the service, its nodes or its checks change.
    func health(ofService name: String) -> [InstanceHealth] {
        let key = name.lowercased()
        if let cached = healthCache[key] {
            return cached
        }

        let found = catalog.health(of: catalog.instances(of: name))
        if !found.isEmpty {
            healthCache.insert(found, of: key)
        }

        return found
    }
}

extension Catalog {
    /// Returns an instance with its node. With `mergingCentralConfig`, proxies and gateways keep only the name of their
    /// node, as in Consul. The caller merges the configuration itself.
    func serviceNode(
        _ record: Stored<ServiceRecord>,
        mergingCentralConfig merges: Bool = false
    ) -> ServiceNode? {
        let service = record.value.service
        if merges && (service.isSidecarProxy || service.kind.isGateway) {
            return record.value.withoutNode
        }
        guard let node = node(named: record.value.node)?.value else { return nil }
        return ServiceNode(nodeName: record.value.node, node: node, service: service)
    }
}

extension ServiceRecord {
    var withoutNode: ServiceNode { ServiceNode(nodeName: node, node: Node(name: node), service: service) }
}

/// The names of services, each with all tags of its instances (`/v1/catalog/services`).
struct ServiceTags: JSONWritable {
    private let services: [(name: KVKey, tags: [String])]

    /// - Parameter order: returns the tags of a service in their order for the response.
    init(of records: [Stored<ServiceRecord>], order: ([String]) -> [String] = { $0 }) {
        var tags: [KVKey: [String]] = [:]
        // Unlike strings, keys are compared by their bytes.
        var known: [KVKey: Set<KVKey>] = [:]
        for record in records {
            let service = record.value.service
            let name = KVKey(service.name)
            for tag in service.tags ?? [] where known[name, default: []].insert(KVKey(tag)).inserted {
                tags[name, default: []].append(tag)
            }

            if tags[name] == nil {
                tags[name] = []
            }
        }

        services = tags.sorted { $0.key < $1.key }.map { (name: $0.key, tags: order($0.value)) }
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            for (name, tags) in services {
                json.key(name.text)
                tags.write(to: &json)
            }
        }
    }
}

extension Catalog {
    private static let connectKinds: [ServiceKind] = [
        .connectProxy, .ingressGateway, .meshGateway, .terminatingGateway, .apiGateway,
    ]

    private static let connectNative = "connect-native"

    /// Counts nodes, services and instances (`consul agent/consul/state/usage.go`). The index is that of the services.
    func usage(watch: inout WatchSet) -> CatalogResult<ServiceUsage> {
        watch.insert(.table(.services))
        watch.insert(.table(.nodes))
        var usage = ServiceUsage(instances: services.count, nodes: nodes.count)
        var counts: [String: Int] = [:]
        var lastName: String?

        for (_, record) in servicesByName {
            let service = record.value.service
            let name = service.name.lowercased()
            if lastName.map({ !$0.hasSameBytes(as: name) }) ?? true {
                usage.services += 1
            }

            lastName = name
            if service.kind == .typical {
                if service.name != "consul" {
                    usage.billableInstances += 1
                }
            } else {
                counts[service.kind.name, default: 0] += 1
            }

            if service.connect.native {
                counts[Self.connectNative, default: 0] += 1
            }
        }

        for name in Self.connectKinds.map(\.name) + [Self.connectNative] {
            usage.connectInstances[name] = counts[name] ?? 0
        }

        return CatalogResult(index: indexes.services, value: usage)
    }

    /// Summarizes the health of nodes, services and checks in the cluster's own catalog and those of its peers
    /// (`consul agent/consul/server_overview.go`).
    static func overview(of catalogs: [Catalog]) -> CatalogSummary {
        var summary = CatalogSummary()
        var all = CatalogSummary.Health()
        for catalog in catalogs {
            for (_, node) in catalog.nodes {
                all.add(worst(catalog.checks(ofService: "", onNode: node.value.name)))
            }
        }

        if catalogs.contains(where: { $0.nodes.count > 0 }) {
            summary.nodes = [all]
        }

        summary.services = Self.summary(catalogs.flatMap(\.serviceStatuses))
        summary.checks = Self.summary(
            catalogs.flatMap { $0.checks.map { ($0.value.value.name, $0.value.value.status) } }
        )
        return summary
    }

    private var serviceStatuses: [(name: String, status: HealthStatus)] {
        services.map { entry in
            let record = entry.value.value
            let own = record.service.id.isEmpty ? [] : checks(ofService: record.service.id, onNode: record.node)
            return (record.service.name, Self.worst(own))
        }
    }

    /// Counts the statuses for each name. The result is sorted by the bytes of the names.
    private static func summary(_ all: [(name: String, status: HealthStatus)]) -> [CatalogSummary.Health] {
        var found: [KVKey: CatalogSummary.Health] = [:]
        for (name, status) in all {
            found[KVKey(name), default: CatalogSummary.Health(name: name)].add(status)
        }
        return found.sorted { $0.key < $1.key }.map(\.value)
    }

    static func worst(_ checks: [Stored<HealthCheck>]) -> HealthStatus {
        let statuses = checks.map(\.value.status)
        if statuses.contains(.critical) {
            return .critical
        }
        return statuses.contains(.warning) ? .warning : .passing
    }
}
