// SPDX-License-Identifier: MIT

/// A node's position in serf's network coordinates. The distance between two nodes estimates their round-trip time. All
/// values are in seconds (`serf coordinate/coordinate.go`).
package struct Coordinate: GoStruct, Hashable, Sendable {
    static let dimensions = 8
    static let minHeight = 0.00001
    /// The error of a node without measurements.
    static let initialError = 1.5

    var vector: [Double] = []
    /// The uncertainty of the position. Smaller is better.
    var error = 0.0
    var adjustment = 0.0
    /// The part of every distance that is due to the node's own network access.
    var height = 0.0

    /// The coordinate of a node without measurements.
    static let origin = Coordinate(
        vector: Array(repeating: 0, count: dimensions),
        error: initialError,
        height: minHeight
    )

    var isValid: Bool { (vector + [error, adjustment, height]).allSatisfy(\.isFinite) }

    /// Returns the estimated round-trip time to another node in nanoseconds, or nil if the numbers of dimensions
    /// differ.
    package func distance(to other: Coordinate) -> Int64? {
        guard vector.count == other.vector.count else { return nil }

        let squares = zip(vector, other.vector).reduce(0.0) { sum, pair in
            let difference = pair.0 - pair.1
            return sum + difference * difference
        }

        var seconds = squares.squareRoot() + height + other.height
        let adjusted = seconds + adjustment + other.adjustment
        if adjusted > 0 {
            seconds = adjusted
        }

        let nanoseconds = seconds * 1e9
        // Like Go on 64-bit machines, an overflow gives the smallest integer.
        return nanoseconds.magnitude < 0x1p63 ? Int64(nanoseconds) : .min
    }

    static let shape = JSONStruct.plain("coordinate.Coordinate")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Vec", &vector)
        field("Error", &error)
        field("Adjustment", &adjustment)
        field("Height", &height)
    }
}

/// A node's coordinate in one network segment (`consul agent/structs Coordinate`).
struct NodeCoordinate: GoStruct, Hashable, Sendable {
    var node = ""
    /// The network segment. Always empty without Consul Enterprise.
    var segment = ""
    var coordinate = Coordinate.origin

    static let shape = JSONStruct.plain("structs.Coordinate")

    mutating func members(_ field: inout some FieldVisitor) {
        field("Node", &node)
        field("Segment", &segment)
        field.zero("Partition", String.self, .notInJSON)
        field("Coord", &coordinate)
    }
}

/// The origin for sorting results by distance (`consul agent/structs QuerySource`).
struct QuerySource: Sendable {
    var datacenter = ""
    var segment = ""
    /// Empty to leave results unsorted.
    var node = ""
    /// The client's address; empty if unknown.
    var address = ""
}

extension Coordinate {
    /// Reads a coordinate from a response of Consul's API.
    package init(_ json: JSONValue) {
        vector = json["Vec"]?.elements.map { Double($0.text) ?? 0 } ?? []
        adjustment = Double(json.text("Adjustment")) ?? 0
        height = Double(json.text("Height")) ?? 0
    }
}
