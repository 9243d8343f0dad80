// SPDX-License-Identifier: MIT

/// A machine in the catalog (`consul agent/structs Node`).
struct Node: PlainGoStruct, Sendable {
    /// A UUID. It may be empty for nodes that were registered manually.
    var id = ""
    var name = ""
    var address = ""
    var datacenter = ""
    /// Addresses by network name, such as `lan`, `wan` or `lan_ipv4`.
    var taggedAddresses: StringMap?
    var meta: StringMap?
    var locality: Locality?
    /// The peering that the node was imported through; empty for local nodes.
    var peerName = ""
    var indexes = RaftIndexes()

    /// Compares the nodes without their locality, peer and indexes. Names are compared case-insensitively.
    func isSame(as other: Node) -> Bool {
        id.hasSameBytes(as: other.id) && name.isSameName(as: other.name) && address.hasSameBytes(as: other.address)
            && datacenter.hasSameBytes(as: other.datacenter) && taggedAddresses == other.taggedAddresses
            && meta == other.meta
    }

    static let shape = JSONStruct.plain("structs.Node")

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("Node", &name)
        field("Address", &address)
        field("Datacenter", &datacenter)
        field.zero("Partition", String.self, .notInJSON)
        field("PeerName", &peerName, [.omitEmpty, .derived])
        field("TaggedAddresses", &taggedAddresses)
        field("Meta", &meta)
        field("Locality", &locality, [.omitEmpty, .unfiltered])
        field.indexes(&indexes)
    }
}

/// A region and zone, for routing to nearby instances.
struct Locality: PlainGoStruct, Equatable, Sendable {
    var region = ""
    var zone = ""

    static let shape = JSONStruct.plain("structs.Locality")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Region", &region, .omitEmpty)
        field("Zone", &zone, .omitEmpty)
    }
}

extension String {
    /// Compares names of nodes, services or checks, ignoring case (`strings.EqualFold`).
    func isSameName(as other: String) -> Bool {
        hasSameBytes(as: other) || lowercased().hasSameBytes(as: other.lowercased())
    }
}

/// The log indexes that a record carries (Consul's `RaftIndex`).
struct RaftIndexes: Hashable, Sendable {
    /// The entry that created the record.
    var create: UInt64 = 0
    /// The entry that last changed it. A write without changes does not count.
    var modify: UInt64 = 0
}

extension RaftIndexes: BinaryRecord {
    mutating func fields(_ io: inout some BinaryFields) {
        io(&create, &modify)
    }
}

extension JSONWriter {
    mutating func indexes(_ indexes: RaftIndexes) {
        member("CreateIndex", indexes.create)
        member("ModifyIndex", indexes.modify)
    }
}

extension RaftIndexes {
    /// Reads the fields of Go's embedded struct `RaftIndex`.
    init(_ object: inout JSONObjectReader) {
        self.init(create: object.uint64("CreateIndex"), modify: object.uint64("ModifyIndex"))
    }
}

extension FieldVisitor {
    /// Visits the fields of Go's embedded struct `RaftIndex`.
    @inline(__always) mutating func indexes(_ indexes: inout RaftIndexes) {
        self("CreateIndex", &indexes.create, .unfiltered)
        self("ModifyIndex", &indexes.modify, .unfiltered)
    }
}
