// SPDX-License-Identifier: MIT

/// A stored query for instances of a service, which clients run by its name or ID (`consul
/// agent/structs/prepared_query.go`).
struct PreparedQuery: GoStruct, Equatable, Sendable {
    /// A UUID that the leader generates.
    var id = ""
    var name = ""
    /// The session whose invalidation deletes the query; empty for none.
    var session = ""
    /// The token that filters the results instead of the client's token; empty for none.
    var token = ""
    var template = Template()
    var service = ServiceQuery()
    /// The TTL of DNS answers, as the client wrote it.
    var dnsTTL = ""
    var indexes = RaftIndexes()

    /// Settings that let a query match many names.
    struct Template: GoStruct, Equatable, Sendable {
        /// `name_prefix_match`, or empty if the query is not a template.
        var type = ""
        /// A regular expression that splits the name into parts.
        var regexp = ""
        var removesEmptyTags = false

        static let shape = JSONStruct.plain("structs.QueryTemplateOptions")

        mutating func members(_ field: inout some FieldVisitor) {
            field("Type", &type)
            field("Regexp", &regexp)
            field("RemoveEmptyTags", &removesEmptyTags)
        }
    }

    static let namePrefixMatch = "name_prefix_match"

    /// Replaces tokens that the client may not see.
    static let redactedToken = "<hidden>"

    var isTemplate: Bool { !template.type.isEmpty }

    /// The name that ACL rules apply to; nil if any client that knows the query's ID may use it.
    var aclName: String? { name.isEmpty && !isTemplate ? nil : name }

    static let shape = JSONStruct.plain("structs.PreparedQuery")
    static let goType = fieldTypes

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("Name", &name)
        field("Session", &session)
        field("Token", &token)
        field("Template", &template)
        field("Service", &service)
        field("DNS", &dns)
        field.indexes(&indexes)
    }

    private var dns: DNS {
        get { DNS(ttl: dnsTTL) }
        set { dnsTTL = newValue.ttl }
    }

    /// The object that holds the TTL in JSON.
    fileprivate struct DNS: GoStruct {
        var ttl = ""

        static let shape = JSONStruct.plain("structs.QueryDNSOptions")

        mutating func members(_ field: inout some FieldVisitor) {
            field("TTL", &ttl)
        }
    }
}

struct ServiceQuery: GoStruct, Equatable, Sendable {
    var service = ""
    /// Only supported by Consul Enterprise.
    var samenessGroup = ""
    var failover = Failover()
    /// Excludes instances with warnings, too.
    var onlyPassing = false
    var ignoredCheckIDs: [String]?
    /// The node from which distances are measured. The nearest instances come first.
    var near = ""
    /// The tags that instances must have or, with a leading `!`, must not have.
    var tags: [String]?
    var nodeMeta: StringMap?
    var serviceMeta: StringMap?
    /// Selects the proxies and native instances that make the service reachable in the mesh.
    var connect = false
    /// The peer that exported the service; empty for this cluster.
    var peer = ""

    /// The datacenters and peers to query if there are no healthy local instances.
    struct Failover: GoStruct, Equatable, Sendable {
        /// The number of nearest datacenters to query.
        var nearest = 0
        var datacenters: [String]?
        var targets: [Target]?

        /// The datacenters or targets that the query names, in order.
        var named: [Target] {
            guard let datacenters, !datacenters.isEmpty else { return targets ?? [] }
            return datacenters.map { Target(datacenter: $0) }
        }

        static let shape = JSONStruct.plain("structs.QueryFailoverOptions")

        mutating func members(_ field: inout some FieldVisitor) {
            field("NearestN", &nearest)
            field("Datacenters", &datacenters)
            field("Targets", &targets)
        }
    }

    struct Target: GoStruct, Equatable, Sendable {
        var peer = ""
        var datacenter = ""

        static let shape = JSONStruct.plain("structs.QueryFailoverTarget")

        mutating func members(_ field: inout some FieldVisitor) {
            field("Peer", &peer)
            field("Datacenter", &datacenter)
        }
    }

    static let shape = JSONStruct.plain("structs.ServiceQuery")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Service", &service)
        field("SamenessGroup", &samenessGroup)
        field("Failover", &failover)
        field("OnlyPassing", &onlyPassing)
        field("IgnoreCheckIDs", &ignoredCheckIDs, type: "[]types.CheckID")
        field("Near", &near)
        field("Tags", &tags)
        field("NodeMeta", &nodeMeta)
        field("ServiceMeta", &serviceMeta)
        field("Connect", &connect)
        field("Peer", &peer)
    }

    /// Replaces every string of the query with the closure's result, in the order of Consul's fields. The closure also
    /// receives the field's path, as Consul spells it (`consul agent/consul/prepared_query/walk.go`).
    mutating func mapStrings<Failure: Error>(
        _ transform: (_ path: String, _ text: String) throws(Failure) -> String
    ) throws(Failure) {
        service = try transform(".Service", service)
        samenessGroup = try transform(".SamenessGroup", samenessGroup)
        failover.datacenters = try Self.map(failover.datacenters, ".Failover.Datacenters", transform)

        if var targets = failover.targets {
            for index in targets.indices {
                let path = ".Failover.Targets[\(index)]"
                targets[index].peer = try transform(path + ".Peer", targets[index].peer)
                targets[index].datacenter = try transform(path + ".Datacenter", targets[index].datacenter)
            }
            failover.targets = targets
        }

        ignoredCheckIDs = try Self.map(ignoredCheckIDs, ".IgnoreCheckIDs", transform)
        near = try transform(".Near", near)
        tags = try Self.map(tags, ".Tags", transform)
        nodeMeta = try Self.map(nodeMeta, ".NodeMeta", transform)
        serviceMeta = try Self.map(serviceMeta, ".ServiceMeta", transform)
        peer = try transform(".Peer", peer)
    }

    private static func map<Failure: Error>(
        _ texts: [String]?,
        _ path: String,
        _ transform: (String, String) throws(Failure) -> String
    ) throws(Failure) -> [String]? {
        guard var texts else { return nil }
        for index in texts.indices {
            texts[index] = try transform("\(path)[\(index)]", texts[index])
        }
        return texts
    }

    private static func map<Failure: Error>(
        _ texts: StringMap?,
        _ path: String,
        _ transform: (String, String) throws(Failure) -> String
    ) throws(Failure) -> StringMap? {
        guard var texts else { return nil }
        for (key, text) in texts.pairs {
            texts[key] = try transform("\(path)[\(key)]", text)
        }
        return texts
    }
}
