// SPDX-License-Identifier: MIT

/// A condition in the `Status` of an API gateway or a route (`consul agent/structs config_entry_status.go`).
struct GatewayCondition {
    /// The object that the condition is about. Empty for the entry itself.
    struct Subject: Equatable {
        var kind = ""
        var name = ""
        var section = ""

        static let whole = Subject()

        init(kind: String = "", name: String = "", section: String = "") {
            self.kind = kind
            self.name = name
            self.section = section
        }

        init(_ reference: ConfigRecord) {
            self.init(
                kind: reference.text("Kind"),
                name: reference.text("Name"),
                section: reference.text("SectionName")
            )
        }

        var record: ConfigRecord {
            ConfigRecord(
                "ResourceReference",
                [("Kind", .text(kind)), ("Name", .text(name)), ("SectionName", .text(section))]
            )
        }

        fileprivate var sortKey: [String] { [kind, name, section] }
    }

    fileprivate(set) var record: ConfigRecord

    init(record: ConfigRecord) {
        self.record = record
    }

    init(
        _ type: String,
        _ status: Bool,
        _ reason: String,
        _ message: String,
        _ subject: Subject = .whole
    ) {
        record = ConfigRecord(
            "Condition",
            [
                ("Type", .text(type)),
                ("Status", .text(status ? "True" : "False")),
                ("Reason", .text(reason)),
                ("Message", .text(message)),
                ("Resource", .record(subject.record)),
            ]
        )
    }

    var type: String { record.text("Type") }
    var status: String { record.text("Status") }
    var subject: Subject { record.record("Resource").map(Subject.init) ?? .whole }

    func hasSameTypeAndSubject(_ other: GatewayCondition) -> Bool {
        type == other.type && subject == other.subject
    }

    /// Returns true if both conditions are equal, apart from their times.
    func isSame(as other: GatewayCondition) -> Bool {
        hasSameTypeAndSubject(other)
            && ["Status", "Reason", "Message"].allSatisfy { record.text($0) == other.record.text($0) }
    }

    static func precedes(_ a: GatewayCondition, _ b: GatewayCondition) -> Bool {
        let first = [a.type] + a.subject.sortKey
        let second = [b.type] + b.subject.sortKey
        for (x, y) in zip(first, second) where x != y {
            return x.precedesInBytes(y)
        }
        return false
    }
}

extension GatewayCondition {
    static let gatewayAccepted = GatewayCondition("Accepted", true, "Accepted", "gateway is valid")
    static let routeAccepted = GatewayCondition("Accepted", true, "Accepted", "route is valid")

    static let invalidCertificates = GatewayCondition(
        "Accepted",
        false,
        "InvalidCertificates",
        "gateway references invalid certificates"
    )

    static let noUpstreams = GatewayCondition(
        "Accepted",
        false,
        "NoUpstreamServicesTargeted",
        "route must target at least one upstream service"
    )

    static func invalidChain(_ message: String) -> GatewayCondition {
        GatewayCondition("Accepted", false, "InvalidDiscoveryChain", message)
    }

    static func certificates(_ listener: Subject, missing: String?) -> GatewayCondition {
        guard let missing else {
            return GatewayCondition("ResolvedRefs", true, "ResolvedRefs", "resolved refs", listener)
        }

        return GatewayCondition(
            "ResolvedRefs",
            false,
            "InvalidCertificateRef",
            "certificate \(GoQuote.quote(missing)) not found",
            listener
        )
    }

    static func conflict(_ listener: Subject, exists: Bool) -> GatewayCondition {
        exists
            ? GatewayCondition(
                "Conflicted",
                true,
                "RouteConflict",
                "TCP-based listeners currently only support binding a single route",
                listener
            )
            : GatewayCondition(
                "Conflicted",
                false,
                "NoConflict",
                "listener has no route conflicts",
                listener
            )
    }

    static func bound(_ parent: Subject) -> GatewayCondition {
        GatewayCondition("Bound", true, "Bound", "successfully bound route", parent)
    }

    static func unbound(_ parent: Subject, _ message: String) -> GatewayCondition {
        GatewayCondition("Bound", false, "FailedToBind", message, parent)
    }

    static func gatewayNotFound(_ parent: Subject) -> GatewayCondition {
        GatewayCondition("Bound", false, "GatewayNotFound", "gateway was not found", parent)
    }
}

extension ConfigEntry {
    var conditions: [GatewayCondition] {
        (body.record("Status")?.records("Conditions") ?? []).map(GatewayCondition.init(record:))
    }
}

extension [GatewayCondition] {
    mutating func set(_ conditions: [GatewayCondition]) {
        for condition in conditions {
            let index = firstIndex { $0.hasSameTypeAndSubject(condition) }
            if let index {
                if !self[index].isSame(as: condition) {
                    self[index] = condition
                }
            } else {
                append(condition)
            }
        }
    }

    func hasStatus(_ condition: GatewayCondition) -> Bool {
        contains { $0.hasSameTypeAndSubject(condition) && $0.status == condition.status }
    }

    /// Returns the command that stores these conditions, or none if the entry already has them. New conditions get the
    /// current time.
    func update(_ entry: ConfigEntry, at now: Instant) -> [ConfigEntryCommand] {
        let known = entry.conditions.sorted(by: GatewayCondition.precedes)
        var next = sorted(by: GatewayCondition.precedes)
        if next.count == known.count, zip(next, known).allSatisfy({ $0.isSame(as: $1) }) {
            return []
        }

        for index in next.indices where next[index].record.int("LastTransitionTime") == 0 {
            next[index].record["LastTransitionTime"] = .int(now.nanoseconds)
        }

        var entry = entry
        entry.body["Status"] = .record(
            ConfigRecord(
                "Status",
                [("Conditions", .list(next.map { .record($0.record) }))]
            )
        )

        return [ConfigEntryCommand(.upsertWithStatus, entry, isConditional: true)]
    }
}
