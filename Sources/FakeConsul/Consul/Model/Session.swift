// SPDX-License-Identifier: MIT

/// A session, which holds locks for a client. It is invalidated when its node or a check fails, or when its TTL
/// expires.
struct Session: GoStruct, Hashable, Sendable {
    /// The action on a session's keys when the session is invalidated.
    enum Behavior: String, GoStringEnum, Hashable, Sendable {
        case release, delete

        static var zeroValue: Self { .release }
    }

    struct ServiceCheck: GoStruct, Hashable, Sendable {
        var id = ""
        var namespace = ""

        static let shape = JSONStruct.plain("structs.ServiceCheck")

        mutating func members(_ field: inout some FieldVisitor) {
            field("ID", &id)
            field("Namespace", &namespace)
        }
    }

    /// The maximum lock-delay. Longer values are clamped to it.
    static let maxLockDelay = Duration.seconds(60)
    static let maxTTL = Duration.seconds(86_400)

    var id = ""
    var name = ""
    var node = ""
    var lockDelay: Duration = .seconds(15)
    var behavior = Behavior.release
    /// The TTL as the client wrote it (`30s`), or empty.
    var ttl = ""
    /// Nil becomes null in JSON, not an empty list.
    var nodeChecks: [String]?
    var serviceChecks: [ServiceCheck]?
    /// The node checks, under the field name that Consul used before 1.7.
    var checks: [String]?
    var createIndex: UInt64 = 0, modifyIndex: UInt64 = 0

    var checkIDs: [String] { (checks ?? []) + (nodeChecks ?? []) + (serviceChecks ?? []).map(\.id) }

    /// The parsed TTL; nil if the session has none.
    var ttlDuration: Duration? {
        guard !ttl.isEmpty,
            let duration = try? GoDuration.parse(ttl),
            duration > .zero
        else {
            return nil
        }

        return duration
    }

    static let shape = JSONStruct.plain("structs.Session")
    static let goType = fieldTypes

    mutating func members(_ field: inout some FieldVisitor) {
        field("ID", &id)
        field("Name", &name)
        field("Node", &node)
        field("LockDelay", &lockDelay, .nanoseconds)
        field("Behavior", &behavior)
        field("TTL", &ttl)
        field("NodeChecks", &nodeChecks)
        field("ServiceChecks", &serviceChecks)
        field("Checks", &checks, .omitEmpty)
        field("CreateIndex", &createIndex)
        field("ModifyIndex", &modifyIndex)
    }
}
