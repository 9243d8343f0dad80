// SPDX-License-Identifier: MIT

/// A rule that allows or denies connections from one service to another (`consul agent/structs Intention`). It is
/// stored as a source in an entry of kind `service-intentions`.
struct Intention: Filterable, JSONWritable, Sendable {
    /// A UUID if the intention was created through the deprecated API, otherwise empty.
    var id = ""
    var description = ""
    /// The namespaces as the client sent them. The Community Edition has only one.
    var sourceNamespace = ""
    var sourceName = ""
    var destinationNamespace = ""
    var destinationName = ""
    var sourcePartition = ""
    var destinationPartition = ""
    /// The peer of the source; empty for local services.
    var sourcePeer = ""
    var sourceSamenessGroup = ""
    var sourceType = ""
    /// `allow` or `deny`; empty if the permissions decide for each request.
    var action = ""
    var permissions: [ConfigRecord] = []
    var jwt: ConfigRecord?
    var meta: StringMap?
    var precedence = 0
    /// In nanoseconds since the Unix epoch; nil if unknown.
    var createdAt: Int64?
    var updatedAt: Int64?
    var hash: [UInt8] = []
    var indexes = RaftIndexes()

    static let defaultNamespace = "default"
    static let wildcard = "*"
    static let allow = "allow"
    static let deny = "deny"
    static let consul = "consul"

    var isAllowed: Bool { action == Self.allow }

    /// A description of the intention, for the reason of a decision (`Intention.String`).
    var text: String {
        let peer = sourcePeer.isEmpty ? "" : "peer(\(sourcePeer))/"
        let detail = permissions.isEmpty ? "Action: \(action.uppercased())" : "Permissions: \(permissions.count)"
        let name = id.isEmpty ? "" : "ID: \(id), "
        return "\(peer)\(sourceNamespace)/\(sourceName) => \(destinationNamespace)/\(destinationName) "
            + "(\(name)Precedence: \(precedence), \(detail))"
    }

    /// Sets the hash that Consul once used to replicate changes (`Intention.SetHash`).
    mutating func setHash() {
        let texts = [
            id, description, sourceNamespace, sourceName, destinationNamespace, destinationName, sourceType, action,
        ]
        var bytes = texts.flatMap { Array($0.utf8) }
        bytes += Int64(precedence).littleEndianBytes

        for (key, value) in meta?.pairs ?? [] {
            bytes += Array(key.utf8) + Array(value.utf8)
        }

        hash = BLAKE2b.hash256(bytes)
    }

    /// Orders intentions by precedence, highest first, and then by name (`IntentionPrecedenceSorter`).
    static func precedes(_ a: Intention, _ b: Intention) -> Bool {
        if a.precedence != b.precedence {
            return a.precedence > b.precedence
        }

        for (first, second) in zip(a.sortKeys, b.sortKeys) where !first.hasSameBytes(as: second) {
            return first.precedesInBytes(second)
        }

        return false
    }

    private var sortKeys: [String] { [sourcePeer, sourceName, destinationName] }

    func write(to json: inout JSONWriter) {
        json.object { json in
            if let createdAt {
                json.member("CreatedAt", Timestamp.rfc3339(nanoseconds: createdAt))
            }
            if let updatedAt {
                json.member("UpdatedAt", Timestamp.rfc3339(nanoseconds: updatedAt))
            }

            json.member("ID", unlessEmpty: id)
            json.member("Description", unlessEmpty: description)
            json.member("SourceNS", sourceNamespace)
            json.member("SourceName", sourceName)
            json.member("DestinationNS", destinationNamespace)
            json.member("DestinationName", destinationName)
            json.member("SourcePeer", unlessEmpty: sourcePeer)
            json.member("SourceType", sourceType)
            json.member("Action", unlessEmpty: action)
            json.member("Permissions", unlessEmpty: permissions)
            json.member("JWT", unlessNil: jwt)

            if let meta, !meta.isEmpty {
                json.member("Meta", meta)
            }

            json.member("Precedence", precedence)
            if !hash.isEmpty {
                json.base64("Hash", hash)
            }

            json.indexes(indexes)
        }
    }

    static let filterSchema = FilterSchema(
        ("ID", .string),
        ("Description", .string),
        ("SourceNS", .string),
        ("SourceName", .string),
        ("DestinationNS", .string),
        ("DestinationName", .string),
        ("SourcePartition", .string),
        ("DestinationPartition", .string),
        ("SourcePeer", .string),
        ("SourceSamenessGroup", .string),
        ("SourceType", .string),
        ("Action", .string),
        ("Meta", .stringMap),
        ("Precedence", .int)
    )

    func filterValue(_ field: String) -> FilterValue? {
        switch field {
        case "ID": .string(id)
        case "Description": .string(description)
        case "SourceNS": .string(sourceNamespace)
        case "SourceName": .string(sourceName)
        case "DestinationNS": .string(destinationNamespace)
        case "DestinationName": .string(destinationName)
        case "SourcePartition", "DestinationPartition", "SourceSamenessGroup": .string("")
        case "SourcePeer": .string(sourcePeer)
        case "SourceType": .string(sourceType)
        case "Action": .string(action)
        case "Meta": (meta ?? [:]).filterValue
        case "Precedence": .int(precedence)
        default: nil
        }
    }

    /// Returns the intention as a source of an entry (`ToSourceIntention`).
    func source(isLegacy: Bool) -> ConfigRecord {
        var source = ConfigSchema["SourceIntention"].zero
        source.set("Name", sourceName)
        source.set("Action", action)
        source.set("LegacyID", id)
        source.set("Type", sourceType)
        source.set("Description", description)
        source.set("Peer", sourcePeer)
        source.set("SamenessGroup", sourceSamenessGroup)

        if let meta {
            source["LegacyMeta"] = .map(
                SortedMap(
                    meta.pairs.map {
                        (key: $0.key, value: .text($0.value))
                    }
                )
            )
        }

        if isLegacy {
            source["LegacyCreateTime"] = createdAt.map { .int($0) } ?? .null
            source["LegacyUpdateTime"] = updatedAt.map { .int($0) } ?? .null
        } else if !permissions.isEmpty {
            source["Permissions"] = .list(permissions.map { .record($0) })
        }

        return source
    }

    /// The validation errors that the deprecated API reports for this intention (`Intention.Validate`).
    var validationErrors: [String] {
        var validationErrors: [String] = []
        let parts = [
            ("SourceNS", sourceNamespace),
            ("SourceName", sourceName),
            ("DestinationNS", destinationNamespace),
            ("DestinationName", destinationName),
        ]

        for (name, value) in parts where value.isEmpty {
            validationErrors.append("\(name) must be set")
        }

        validationErrors += wildcardErrors("Source", sourceNamespace, sourceName)
        validationErrors += wildcardErrors("Destination", destinationNamespace, destinationName)

        if description.utf8.count > Metadata.maxValueLength {
            validationErrors.append("Description exceeds maximum length \(Metadata.maxValueLength)")
        }

        validationErrors += Metadata.validationErrors(ofEntry: meta)
        if ![Self.allow, Self.deny].contains(action) {
            validationErrors.append("Action must be set to 'allow' or 'deny'")
        }
        if !permissions.isEmpty {
            validationErrors.append("Permissions must not be set when using the legacy APIs")
        }
        if sourceType != Self.consul {
            validationErrors.append("SourceType must be set to 'consul'")
        }

        return validationErrors
    }

    private func wildcardErrors(_ side: String, _ namespace: String, _ name: String) -> [String] {
        let star = UInt8(ascii: "*")
        var validationErrors: [String] = []
        for (part, value) in [("NS", namespace), ("Name", name)] {
            if value != Self.wildcard && value.utf8.contains(star) {
                validationErrors.append("\(side)\(part): wildcard character '*' cannot be used with partial values")
            }
        }

        if name != Self.wildcard && namespace == Self.wildcard {
            validationErrors.append("\(side)Name: exact value cannot follow wildcard namespace")
        }

        return validationErrors
    }
}

extension ConfigEntry {
    /// The intentions of an entry of kind `service-intentions`, in the order of its sources (`ToIntentions`).
    var intentions: [Intention] { sources.map(intention) }

    var sources: [ConfigRecord] { body.records("Sources") }

    private func intention(of source: ConfigRecord) -> Intention {
        var intention = Intention(id: source.text("LegacyID"), description: source.text("Description"))
        intention.sourceNamespace = Intention.defaultNamespace
        intention.sourceName = source.text("Name")
        intention.destinationNamespace = Intention.defaultNamespace
        intention.destinationName = name
        intention.sourcePeer = source.text("Peer")
        intention.sourceType = source.text("Type")
        intention.action = source.text("Action")
        intention.permissions = source.records("Permissions")
        intention.jwt = body.record("JWT")
        intention.precedence = Int(source.int("Precedence"))
        intention.createdAt = source.optionalInt("LegacyCreateTime")
        intention.updatedAt = source.optionalInt("LegacyUpdateTime")
        intention.indexes = indexes

        if intention.id.isEmpty {
            intention.meta = meta
        } else {
            intention.meta = source.stringMap("LegacyMeta")
            intention.setHash()
        }

        return intention
    }

    /// True if all sources were created through the deprecated API.
    var isLegacy: Bool { sources.allSatisfy { $0.has("LegacyID") } }

    mutating func set(sources: [ConfigRecord]) {
        body["Sources"] = .list(sources.map { .record($0) })
    }

    // Normalization and validation of entries whose sources come from the deprecated API (`LegacyNormalize`,
    // `LegacyValidate`).

    mutating func normalizeLegacy(_ release: ConsulRelease) {
        let maximum: Int64 = name == Intention.wildcard ? 6 : 9
        body.set("Kind", kind.rawValue)
        body.change("Sources") { source in
            if source.text("Type").isEmpty {
                source.set("Type", Intention.consul)
            }

            source["Precedence"] = .int(source.text("Name") == Intention.wildcard ? maximum - 1 : maximum)
            if source["LegacyMeta"].isNull {
                source["LegacyMeta"] = .map([:])
            }
        }

        sortSources()
        hash = body.structureHash(release).value
    }

    /// Validates only the entry-level rules. Each intention has already been validated.
    func validateLegacy() throws(FormatError) {
        if meta?.isEmpty == false {
            throw FormatError("Meta must be omitted for legacy intention writes")
        }

        var seen: Set<KVKey> = []
        for (index, source) in sources.enumerated() where !seen.insert(KVKey(source.text("Name"))).inserted {
            throw FormatError("Sources[\(index)] defines \(GoQuote.quote(source.text("Name"))) more than once")
        }
    }
}

extension Intention {
    static let shape = JSONStruct.aliased(
        "structs.Intention",
        adding: ["Hash string", "CreatedAt string", "UpdatedAt string"]
    )

    /// Reads an intention from a client. Its times and its hash are ignored, because Consul sets them.
    init(_ object: inout JSONObjectReader) {
        id = object.string("ID")
        description = object.string("Description")
        sourceNamespace = object.string("SourceNS")
        sourceName = object.string("SourceName")
        destinationNamespace = object.string("DestinationNS")
        destinationName = object.string("DestinationName")
        sourcePartition = object.string("SourcePartition")
        destinationPartition = object.string("DestinationPartition")
        sourcePeer = object.string("SourcePeer")
        sourceSamenessGroup = object.string("SourceSamenessGroup")
        sourceType = object.string("SourceType", type: "structs.IntentionSourceType")
        action = object.string("Action", type: "structs.IntentionAction")
        let type = "[]*structs.IntentionPermission"
        permissions =
            object.records(
                "Permissions",
                of: ConfigSchema["IntentionPermission"],
                type: type
            ) ?? []

        jwt = object.record("JWT", of: ConfigSchema["IntentionJWTRequirement"])
        _ = (object.string("DefaultAddr"), object.int("DefaultPort"))
        meta = object.sortedStringMap("Meta")
        precedence = object.int("Precedence")
        _ = (object.string("Hash"), object.string("CreatedAt"), object.string("UpdatedAt"))
        _ = RaftIndexes(&object)
    }
}

/// Decodes structs of configuration entries like Go's JSON package, without Consul's leniency.
extension JSONObjectReader {
    fileprivate mutating func record(_ name: String, of schema: ConfigSchema) -> ConfigRecord? {
        self.struct(name, .plain("structs.\(schema.name)")) { $0.record(of: schema) }
    }

    fileprivate mutating func records(
        _ name: String,
        of schema: ConfigSchema,
        type: String
    ) -> [ConfigRecord]? {
        structs(name, type: type, of: .plain("structs.\(schema.name)")) { $0.record(of: schema) }
    }

    private mutating func record(of schema: ConfigSchema) -> ConfigRecord {
        var record = schema.zero
        for field in schema.fields where release.has(since: field.since) {
            if let value = value(field.name, of: field.type) {
                record[field.name] = value
            }
        }

        return record
    }

    /// Reads the types that intentions have, and ignores all others.
    private mutating func value(_ name: String, of type: ConfigType) -> ConfigValue? {
        switch type {
        case .string(let type):
            .text(string(name, type: type))
        case .bool:
            .bool(bool(name))
        case .int:
            .int(Int64(int(name)))
        case .list(.string):
            strings(name).map { .list($0.map { .text($0) }) }
        case .list(.structure(let schema)):
            records(name, of: schema, type: "[]structs.\(schema.name)").map { .list($0.map { .record($0) }) }
        case .pointer(.structure(let schema)):
            record(name, of: schema).map { .record($0) }
        default:
            nil
        }
    }
}
