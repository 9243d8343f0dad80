// SPDX-License-Identifier: MIT

/// The catalog: nodes, services and checks, with the indexes that reads return.
///
/// Copies share all unchanged data. So a transaction can cheaply keep a copy and restore it if it fails.
struct Catalog {
    /// By name.
    private(set) var nodes = CatalogTable<Node>()
    /// Nodes with an ID, by the bytes of the ID.
    private(set) var nodesByID = CatalogTable<Node>()
    /// By node and ID.
    private(set) var services = CatalogTable<ServiceRecord>()
    /// By name, node and ID.
    private(set) var servicesByName = CatalogTable<ServiceRecord>()
    /// Proxies and Connect-native instances, by the name of the service they serve, node and ID.
    private(set) var servicesByConnectName = CatalogTable<ServiceRecord>()
    /// By node and ID.
    private(set) var checks = CatalogTable<HealthCheck>()
    /// By node, service ID (empty for node checks) and check ID.
    private(set) var checksByService = CatalogTable<HealthCheck>()
    /// By service name, node and ID.
    private(set) var checksByServiceName = CatalogTable<HealthCheck>()
    /// By status, node and ID.
    private(set) var checksByStatus = CatalogTable<HealthCheck>()

    var indexes = CatalogIndexes()
    var kindNames = KindNames()
    var virtualIPs = VirtualIPs()
    var mesh = MeshTables()

    func node(named name: String) -> Stored<Node>? {
        nodes[CatalogKey.of(name)]
    }

    /// Returns the node with this ID. For the prefix of an ID, returns the first match.
    func node(id: String) -> Stored<Node>? {
        guard let prefix = CatalogKey.uuid(id) else { return nil }
        var found = nodesByID.entries(withPrefix: prefix)
        return found.next()?.value
    }

    func service(_ id: String, onNode node: String) -> Stored<ServiceRecord>? {
        services[CatalogKey.of(node, id)]
    }

    func check(_ id: String, onNode node: String) -> Stored<HealthCheck>? {
        checks[CatalogKey.of(node, id)]
    }

    func hasInstances(of name: String) -> Bool {
        servicesByName.containsKey(withPrefix: CatalogKey.of(name))
    }

    /// Returns true if the service has a proxy or a Connect-native instance.
    func hasConnectInstances(of name: String) -> Bool {
        servicesByConnectName.containsKey(withPrefix: CatalogKey.of(name))
    }

    mutating func put(_ node: Node) {
        let record = Stored(node)
        if let old = nodes.insert(record, for: CatalogKey.of(node.name)) {
            removeID(of: old.value)
        }
        if let id = CatalogKey.uuid(node.id), !id.isEmpty {
            nodesByID[id] = record
        }
    }

    mutating func remove(_ node: Node) {
        nodes[CatalogKey.of(node.name)] = nil
        removeID(of: node)
    }

    private mutating func removeID(of node: Node) {
        if let id = CatalogKey.uuid(node.id), !id.isEmpty {
            nodesByID[id] = nil
        }
    }

    mutating func put(_ record: ServiceRecord) {
        let stored = Stored(record)
        if let old = services.insert(stored, for: CatalogKey.of(record.node, record.service.id)) {
            setSecondaryKeys(of: old.value, to: nil)
            let former = old.value.service
            let service = record.service
            if former.name != service.name || former.connectName != service.connectName {
                indexes.raiseStreams(of: former, to: service.indexes.modify)
            }
        }

        setSecondaryKeys(of: record, to: stored)
    }

    /// Adds the service's name, and the name that it serves in the mesh, to `kindNames`.
    mutating func recordKindNames(of service: NodeService, index: UInt64) {
        kindNames.insert(service.name, kind: service.kind, index: index)
        if let name = service.connectName, !name.isEmpty {
            kindNames.insert(name, kind: .connectEnabled, index: index)
        }
    }

    mutating func remove(_ record: ServiceRecord) {
        services[CatalogKey.of(record.node, record.service.id)] = nil
        setSecondaryKeys(of: record, to: nil)
    }

    private mutating func setSecondaryKeys(of record: ServiceRecord, to stored: Stored<ServiceRecord>?) {
        let service = record.service
        servicesByName[CatalogKey.of(service.name, record.node, service.id)] = stored
        if let name = service.connectName {
            servicesByConnectName[CatalogKey.of(name, record.node, service.id)] = stored
        }
    }

    mutating func put(_ check: HealthCheck) {
        let stored = Stored(check)
        if let old = checks.insert(stored, for: CatalogKey.of(check.node, check.id)) {
            setSecondaryKeys(of: old.value, to: nil)
            if old.value.serviceID != check.serviceID {
                for record in services(with: old.value) {
                    indexes.raiseStreams(of: record.value.service, to: check.indexes.modify)
                }
            }
        }

        setSecondaryKeys(of: check, to: stored)
    }

    mutating func remove(_ check: HealthCheck) {
        checks[CatalogKey.of(check.node, check.id)] = nil
        setSecondaryKeys(of: check, to: nil)
    }

    private mutating func setSecondaryKeys(of check: HealthCheck, to stored: Stored<HealthCheck>?) {
        checksByService[CatalogKey.of(check.node, check.serviceID, check.id)] = stored
        checksByStatus[CatalogKey.of(check.status.name, check.node, check.id)] = stored
        if !check.serviceName.isEmpty {
            checksByServiceName[CatalogKey.of(check.serviceName, check.node, check.id)] = stored
        }
    }

    // MARK: Lists in the order of the tables, without a watch set

    func services(onNode node: String) -> [Stored<ServiceRecord>] {
        services.entries(withPrefix: CatalogKey.of(node)).map(\.value)
    }

    func checks(onNode node: String) -> [Stored<HealthCheck>] {
        checks.entries(withPrefix: CatalogKey.of(node)).map(\.value)
    }

    /// Returns the checks of one instance, or those of the node itself if the ID is empty.
    func checks(ofService id: String, onNode node: String) -> [Stored<HealthCheck>] {
        checksByService.entries(withPrefix: CatalogKey.of(node, id)).map(\.value)
    }

    func instances(of name: String) -> [Stored<ServiceRecord>] {
        servicesByName.entries(withPrefix: CatalogKey.of(name)).map(\.value)
    }

    /// Returns the instances that serve a service in the mesh: its proxies and its Connect-native instances.
    func connectInstances(of name: String) -> [Stored<ServiceRecord>] {
        servicesByConnectName.entries(withPrefix: CatalogKey.of(name)).map(\.value)
    }

    /// Adds nodes and checks to instances. Every instance has a node, because deleting a node deletes its services.
    func health(of records: [Stored<ServiceRecord>]) -> [InstanceHealth] {
        records.compactMap { record in
            guard let node = node(named: record.value.node) else { return nil }
            let checks =
                checks(ofService: "", onNode: record.value.node)
                + checks(ofService: record.value.service.id, onNode: record.value.node)
            return InstanceHealth(node: node, record: record, checks: checks)
        }
    }

    /// Returns the only node whose ID starts with this prefix (`/v1/catalog/node/` also accepts IDs). As in Consul, the
    /// last character of an odd-length prefix is ignored.
    func uniqueNode(idPrefix text: String) -> (node: Stored<Node>?, isAmbiguous: Bool) {
        let even = text.utf8.count % 2 == 0 ? text : String(decoding: text.utf8.dropLast(), as: UTF8.self)
        guard let prefix = CatalogKey.uuid(even) else { return (nil, false) }
        var found = nodesByID.entries(withPrefix: prefix)
        let first = found.next()
        return found.next() == nil ? (first?.value, false) : (nil, true)
    }
}

/// Only the primary tables are stored. Decoding rebuilds the secondary indexes.
extension Catalog: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.values(of: nodes)
        writer.values(of: services)
        writer.values(of: checks)
        writer.values(indexes, kindNames, virtualIPs, mesh)
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        self.init()
        try reader.each { (node: Node) in put(node) }
        try reader.each { (service: ServiceRecord) in put(service) }
        try reader.each { (check: HealthCheck) in put(check) }
        indexes = try reader.value()
        kindNames = try reader.value()
        virtualIPs = try reader.value()
        mesh = try reader.value()
    }
}

/// Keys of the catalog's tables: lowercase names, each followed by a zero byte. This gives the same order as in Consul
/// (`consul agent/consul/state catalog_schema.go`), and no name is a prefix of a longer one.
enum CatalogKey {
    static func of(_ parts: String...) -> KVKey {
        KVKey(lowercasingAndTerminating: parts)
    }

    /// Returns the name, in lower case, from a key that consists of one name.
    static func name(of key: KVKey) -> String {
        String(decoding: key.bytes.dropLast(), as: UTF8.self)
    }

    /// Returns the bytes of a UUID or UUID prefix, or nil if the string is neither.
    static func uuid(_ text: String) -> KVKey? {
        (try? UUIDText.prefix(text)).map(KVKey.init)
    }
}

/// An immutable record, shared by all tables that refer to it. A change replaces it.
final class Stored<Value: Sendable>: Sendable {
    let value: Value

    init(_ value: Value) {
        self.value = value
    }
}

extension Stored: ChangeIndexed {
    /// Not used: no read needs the newest change below a prefix of the catalog's tables.
    var changeIndex: UInt64 { 0 }
}

extension Stored: BinaryCodable where Value: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.value(value)
    }

    convenience init(from reader: inout BinaryReader) throws(FormatError) {
        self.init(try reader.value())
    }
}

/// A service instance and the name of its node.
struct ServiceRecord: BinaryRecord, Sendable {
    /// The node's name in its original case.
    var node = ""
    var service = NodeService()

    mutating func fields(_ io: inout some BinaryFields) {
        io(&node, &service)
    }
}

extension UInt64: ChangeIndexed {
    var changeIndex: UInt64 { self }
}

typealias CatalogTable<Value: Sendable> = SortedTree<KVKey, Stored<Value>>
