// SPDX-License-Identifier: MIT

extension ConfigRecord: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { writeMembers(to: &$0) }
    }

    /// Writes the fields as members of an open object.
    func writeMembers(to json: inout JSONWriter) {
        for position in schema.written {
            let field = schema.fields[position]
            let value = values[position]
            let isEmpty = field.type.isPointer ? value.isNull : value.isEmpty
            if field.rule != .always && isEmpty || !json.release.has(since: field.since) {
                continue
            }

            json.key(field.name)
            if field.rule == .leadingDurationString, case .int(let nanoseconds) = value {
                json.string(GoDuration.format(.nanoseconds(nanoseconds)))
            } else {
                value.write(to: &json, field.type.pointee)
            }
        }
    }
}

extension ConfigValue {
    func write(to json: inout JSONWriter, _ type: ConfigType) {
        switch self {
        case .null:
            json.null()
        case .bool(let flag):
            json.bool(flag)
        case .int(let number):
            if case .time = type {
                json.string(Timestamp.rfc3339(nanoseconds: number))
            } else {
                json.int(number)
            }
        case .uint(let number):
            json.int(number)
        // Uses the Float's shortest decimal representation. Widened to a Double, the value would print more digits.
        case .float(let number):
            json.double(Double(number.description) ?? 0)
        case .text(let text):
            json.string(text)
        case .bytes(let bytes):
            json.base64(bytes)
        case .list(let elements):
            guard case .list(let element) = type else { return json.null() }
            json.array { json in
                for value in elements {
                    value.write(to: &json, element.pointee)
                }
            }
        case .map(let map):
            json.object { json in
                for (key, value) in map.pairs {
                    json.key(key)
                    value.write(to: &json, type.element)
                }
            }
        case .record(let record):
            record.write(to: &json)
        case .opaque(let value):
            json.value(value)
        }
    }
}

extension ConfigRecord {
    /// Returns the hash of the Go struct in a release, as hashstructure computes it.
    func structureHash(_ release: ConsulRelease) -> StructureHash {
        let hashed = zip(schema.fields, values).filter { release.has(since: $0.0.since) }
        return .structure(
            schema.name,
            hashed.map { ($0.name, $1.structureHash($0.type.pointee, release)) }
        )
    }
}

extension ConfigValue {
    func structureHash(_ type: ConfigType, _ release: ConsulRelease) -> StructureHash {
        switch self {
        case .null:
            type.nullHash
        case .bool(let flag):
            .bool(flag)
        // A time is a struct without exported fields.
        case .int(let number):
            type.isTime ? .structure("Time", []) : .int(number)
        case .uint(let number):
            type.isNarrow ? .narrow(number, bytes: 4) : .uint(number)
        case .float(let number):
            .narrow(UInt64(number.bitPattern), bytes: 4)
        case .text(let text):
            .string(text)
        case .bytes(let bytes):
            .list(bytes.map { .narrow(UInt64($0), bytes: 1) })
        case .list(let elements):
            .list(elements.map { $0.structureHash(type.element, release) })
        case .map(let map):
            .map(
                map.pairs.map {
                    (key: type.keyHash($0.key), value: $0.value.structureHash(type.element, release))
                }
            )
        case .record(let record):
            record.structureHash(release)
        case .opaque(let value):
            value.structureHash(release)
        }
    }
}

extension ConfigType {
    var element: ConfigType {
        switch self {
        case .list(let type), .map(let type), .mapByService(let type): type.pointee
        default: self
        }
    }

    fileprivate var isTime: Bool {
        if case .time = self {
            true
        } else {
            false
        }
    }

    fileprivate var isNarrow: Bool {
        if case .uint(bytes: 4) = self {
            true
        } else {
            false
        }
    }

    /// The hash of a missing value. A list or map counts as empty, a pointer as the number 0.
    fileprivate var nullHash: StructureHash {
        switch self {
        case .list, .bytes: .list([])
        case .map, .mapByService, .opaque: .map([])
        default: .none
        }
    }

    fileprivate func keyHash(_ key: String) -> StructureHash {
        guard case .mapByService = self else { return .string(key) }
        return .structure(
            "ServiceName",
            [("Name", .string(key)), ("EnterpriseMeta", .structure("EnterpriseMeta", []))]
        )
    }
}

extension JSONValue {
    /// Returns the hash of an `interface{}` with this JSON, as hashstructure computes it.
    func structureHash(_ release: ConsulRelease) -> StructureHash {
        switch self {
        case .null:
            .none
        case .bool(let flag):
            .bool(flag)
        case .number(let text):
            .double(Double(text) ?? .infinity)
        case .string(let text):
            .string(text)
        case .array(let elements):
            .list(elements.map { $0.structureHash(release) })
        case .object(let members):
            .map(members.map { (key: .string($0.name), value: $0.value.structureHash(release)) })
        }
    }
}

/// An entry of kind `service-defaults`, or a struct in it, as a value for filters.
struct ConfigEntryRow: Filterable {
    let record: ConfigRecord
    private let bookkeeping: [String: UInt64]

    init(entry: ConfigEntry) {
        record = entry.body
        bookkeeping = [
            "Hash": entry.hash,
            "CreateIndex": entry.indexes.create,
            "ModifyIndex": entry.indexes.modify,
        ]
    }

    fileprivate init(record: ConfigRecord) {
        self.record = record
        bookkeeping = [:]
    }

    static var filterSchema: FilterSchema {
        FilterSchema(
            ConfigKind.serviceDefaults.schema.filterFields
                + ["Hash", "CreateIndex", "ModifyIndex"].map { (name: $0, kind: FilterKind.uint) }
        )
    }

    func filterValue(_ field: String) -> FilterValue? {
        bookkeeping[field].map(FilterValue.uint) ?? record[field].filterValue
    }
}

extension ConfigValue {
    fileprivate var filterValue: FilterValue? {
        switch self {
        case .null, .bytes: nil
        case .bool(let flag): .bool(flag)
        case .int(let number): .int(number)
        case .uint(let number): .uint(number)
        case .float(let number): .float(Double(number))
        case .text(let text): .string(text)
        case .list(let elements): .list(elements.compactMap(\.filterValue))
        case .map(let map): .lookup(count: map.count) { map[$0]?.filterValue }
        case .record(let record): .record(ConfigEntryRow(record: record))
        case .opaque: .lookup(count: 0) { _ in nil }
        }
    }
}

extension ConfigSchema {
    fileprivate var filterFields: [(name: String, kind: FilterKind)] {
        fields
            .filter { $0.name != "EnterpriseMeta" && $0.name != "Arguments" }
            .compactMap { field in field.type.filterKind.map { (name: field.name, kind: $0) } }
    }
}

extension ConfigType {
    fileprivate var filterKind: FilterKind? {
        switch pointee {
        case .bool: .bool
        case .string: .string
        case .int, .duration: .int
        case .uint(let bytes): .uint(bits: bytes * 8)
        case .float: .float(bits: 32)
        case .list(let element): element.filterKind.map { .list($0) }
        case .map(let element), .mapByService(let element): element.filterKind.map { .map($0) }
        case .opaque: .opaqueMap
        case .structure(let schema): .record(FilterSchema(schema.filterFields))
        case .time, .bytes, .pointer: nil
        }
    }
}
