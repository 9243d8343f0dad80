// SPDX-License-Identifier: MIT

/// A link from a token or role to a policy or role. Only the ID is stored; the name is looked up for each response.
struct ACLLink: GoStruct, Sendable, Equatable {
    var id = ""
    var name = ""

    /// Removes links with duplicate IDs, and all names. Keeps the order.
    static func deduplicated(_ links: [ACLLink]) -> [ACLLink] {
        var seen: Set<KVKey> = []
        return links.filter { seen.insert(KVKey($0.id)).inserted }.map { ACLLink(id: $0.id) }
    }

    static let shape = JSONStruct.plain("structs.ACLTokenPolicyLink")

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("Name", &name)
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&id)
    }
}

/// The permissions that a service and its sidecar proxy need.
struct ACLServiceIdentity: GoStruct, Sendable, Equatable {
    var serviceName = ""
    /// The datacenters in which it is valid; nil or empty for all.
    var datacenters: [String]?

    /// Merges identities with the same name, and sorts their datacenters. As in Consul, an identity for all datacenters
    /// adds nothing to a limited one (`ACLServiceIdentities.Deduplicate`).
    static func deduplicated(_ identities: [ACLServiceIdentity]) -> [ACLServiceIdentity] {
        var indexes: [KVKey: Int] = [:]
        var result: [ACLServiceIdentity] = []
        for identity in identities {
            let datacenters = (identity.datacenters ?? []).sorted { $0.precedesInBytes($1) }
            guard let index = indexes[KVKey(identity.serviceName)] else {
                indexes[KVKey(identity.serviceName)] = result.count
                result.append(
                    ACLServiceIdentity(
                        serviceName: identity.serviceName,
                        datacenters: datacenters
                    )
                )

                continue
            }

            result[index].datacenters = ((result[index].datacenters ?? []) + datacenters).sortedWithoutDuplicates
        }

        return result
    }

    static let shape = JSONStruct.plain("structs.ACLServiceIdentity")

    mutating func members(_ field: inout some FieldVisitor) {
        field("ServiceName", &serviceName)
        field("Datacenters", &datacenters, .omitEmpty)
    }
}

/// The permissions that an agent needs.
struct ACLNodeIdentity: GoStruct, Sendable, Equatable {
    var nodeName = ""
    var datacenter = ""

    /// Removes duplicates and keeps the order.
    static func deduplicated(_ identities: [ACLNodeIdentity]) -> [ACLNodeIdentity] {
        var seen: Set<[KVKey]> = []
        return identities.filter { seen.insert([KVKey($0.nodeName), KVKey($0.datacenter)]).inserted }
    }

    static let shape = JSONStruct.plain("structs.ACLNodeIdentity")

    mutating func members(_ field: inout some FieldVisitor) {
        field("NodeName", &nodeName)
        field("Datacenter", &datacenter)
    }
}

extension JSONObjectReader {
    /// Reads links to policies or roles. `type` is their Go type.
    mutating func aclLinks(_ name: String, type: String) -> [ACLLink] {
        structs(name, type: "[]\(type)", of: .plain(type)) { ACLLink(&$0) } ?? []
    }
}

/// The hash of the fields that users can change (`SetHash`). Datacenters compare it to find outdated copies.
struct ACLHash {
    private var bytes: [UInt8] = []

    mutating func add(_ text: String) {
        bytes.append(contentsOf: text.utf8)
    }

    mutating func add(_ links: [ACLLink]) {
        for link in links {
            add(link.id)
        }
    }

    mutating func add(_ identities: [ACLServiceIdentity]) {
        for identity in identities {
            add(identity.serviceName)
            for datacenter in identity.datacenters ?? [] {
                add(datacenter)
            }
        }
    }

    mutating func add(_ identities: [ACLNodeIdentity]) {
        for identity in identities {
            add(identity.nodeName)
            add(identity.datacenter)
        }
    }

    mutating func add(_ policies: [ACLTemplatedPolicy]) {
        for policy in policies {
            add(policy.templateID)
            add(policy.templateName)
            add(policy.variables?.name ?? "")
            for datacenter in policy.datacenters ?? [] {
                add(datacenter)
            }
        }
    }

    var value: [UInt8] { BLAKE2b.hash256(bytes) }
}

/// A record with a hash of the fields that users can change.
protocol ACLHashed {
    var hash: [UInt8]? { get set }

    func add(to hasher: inout ACLHash)
}

extension ACLHashed {
    var hashed: Self {
        var hasher = ACLHash()
        add(to: &hasher)
        var record = self
        record.hash = hasher.value
        return record
    }

    var storedHash: ACLStoredHash {
        get { ACLStoredHash(bytes: hash) }
        set { hash = newValue.bytes }
    }
}

/// The hash as a field of a record, base64-encoded in JSON. Clients may send any string for it, which is ignored.
struct ACLStoredHash: GoValue, BinaryRecord, Sendable {
    /// Nil is encoded as null.
    var bytes: [UInt8]?

    mutating func fields(_ io: inout some BinaryFields) {
        io(&bytes)
    }

    static var zeroValue: Self { Self() }
    static var goType: GoType { .bytes }
    static var filterKind: FilterKind? { nil }
    var isOmitted: Bool { bytes == nil }
    var filterValue: FilterValue? { nil }

    func structureHash(_ release: ConsulRelease) -> StructureHash {
        .list((bytes ?? []).map { .narrow(UInt64($0), bytes: 1) })
    }

    func write(to json: inout JSONWriter) {
        json.base64(bytes)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        _ = object.string(name)
        return nil
    }
}
