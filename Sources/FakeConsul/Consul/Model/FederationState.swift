// SPDX-License-Identifier: MIT

/// The mesh gateways of a datacenter, as published to other datacenters (`consul agent/structs/federation_state.go`).
struct FederationState: GoStruct, Sendable {
    var datacenter = ""
    var meshGateways: [CheckServiceNode] = []
    var updatedAt = Instant(nanoseconds: 0)
    /// The index of the last change in the primary datacenter.
    var primaryModifyIndex: UInt64 = 0
    var indexes = RaftIndexes()

    /// Compares datacenter and gateways, but not times and indexes.
    func isSame(as other: FederationState) -> Bool {
        guard datacenter.hasSameBytes(as: other.datacenter),
            meshGateways.count == other.meshGateways.count
        else {
            return false
        }

        return zip(meshGateways, other.meshGateways).allSatisfy { a, b in
            a.node.isSame(as: b.node) && a.service.isSame(as: b.service) && a.checks.count == b.checks.count
                && zip(a.checks, b.checks).allSatisfy { $0.isSame(as: $1) }
        }
    }

    static let shape = JSONStruct.plain("structs.FederationState")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Datacenter", &datacenter)
        field("MeshGateways", &meshGateways, .omitEmpty)
        field("UpdatedAt", &updatedAt)
        field("PrimaryModifyIndex", &primaryModifyIndex)
        field.indexes(&indexes)
    }

    func write(to json: inout JSONWriter) {
        json.writesNilAsNull = true
        json.object { visit(by: &$0) }
    }
}
