// SPDX-License-Identifier: MIT

extension GoStruct {
    static var zeroValue: Self { Self() }
    static var typeName: String { shape.type }
    static var clientName: String { String(shape.type.dropFirst("structs.".count)) }
    static var nilHash: StructureHash { .none }
    var isOmitted: Bool { false }

    func visit(by visitor: inout some FieldVisitor) {
        var copy = self
        copy.members(&visitor)
    }
}

extension PlainGoStruct {
    mutating func writeInPlace(to json: inout JSONWriter) {
        json.object { members(&$0) }
    }
}

// MARK: Binary encoding

extension GoStruct {
    mutating func fields(_ io: inout some BinaryFields) {
        members(&io)
    }
}

extension BinaryFields {
    @inline(__always) mutating func visit(
        _ name: StaticString,
        _ value: inout some GoValue,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        if !traits.contains(.notInJSON) {
            self(&value)
        }
    }
}

// MARK: JSON

extension GoStruct {
    func write(to json: inout JSONWriter) {
        json.object { visit(by: &$0) }
    }

    /// Writes the struct as it appears in transaction responses, where all nil lists are null.
    func writeAsStored(to json: inout JSONWriter) {
        let showsNil = json.writesNilAsNull
        json.writesNilAsNull = true
        write(to: &json)
        json.writesNilAsNull = showsNil
    }

    /// Decodes the JSON that a client sends.
    init(json body: [UInt8], _ release: ConsulRelease = .defaultRelease) throws(JSONError) {
        self = try JSONObjectReader.read(body, Self.shape, release: release) { Self(&$0) }
    }

    init(_ object: inout JSONObjectReader) {
        self.init()
        members(&object)
    }

    static func read(
        _ name: String,
        or alias: String?,
        type: String?,
        from object: inout JSONObjectReader
    ) -> Self? {
        let value = object.struct(name, shape) { Self(&$0) }
        guard let alias else { return value }

        let filled = object.struct(alias, shape) { second in
            second.setsOnlyEmptyFields = true
            var filled = value ?? Self()
            filled.members(&second)
            return filled
        }

        return filled ?? value
    }

    static func decode(
        _ value: JSONValue,
        of name: String,
        at position: Int,
        in object: inout JSONObjectReader
    ) -> Self {
        object.decode(value, shape, field: name, at: position) { Self(&$0) }
    }
}

extension JSONWriter: FieldVisitor {
    @inline(__always) func has(_ change: Change) -> Bool {
        release.has(change)
    }

    @inline(__always) mutating func visit<Value: GoValue>(
        _ name: StaticString,
        _ value: inout Value,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        if !traits.isDisjoint(with: [.notInJSON, .onlyStored]) {
            return
        }
        if traits.contains(.omitEmpty) && value.isOmitted {
            return
        }

        key(name)
        if traits.contains(.neverNull) && !writesNilAsNull && value.isOmitted {
            return array { _ in }
        }
        if traits.contains(.nanoseconds), let duration = value as? Duration {
            return int(duration.nanoseconds)
        }

        value.writeInPlace(to: &self)
    }
}

extension JSONObjectReader: FieldVisitor {
    func has(_ change: Change) -> Bool {
        release.has(change)
    }

    mutating func visit<Value: GoValue>(
        _ name: StaticString,
        _ value: inout Value,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        let name = name.description
        if !traits.isDisjoint(with: [.derived, .notInJSON, .onlyStored]) || skipped.contains(name) {
            return
        }

        let alias = traits.contains(.snakeCase) ? name.snakeCase : nil
        let found = Value.read(name, or: alias, type: type?.description, from: &self) ?? Value.zeroValue
        if !setsOnlyEmptyFields || value.isOmitted {
            value = found
        }
    }

    /// Reads all fields of a struct except the named ones, which keep their values.
    mutating func read(_ value: inout some GoStruct, except skipped: String...) {
        self.skipped = skipped
        value.members(&self)
        self.skipped = []
    }
}

extension String {
    /// The snake-case spelling of a Go name: `local_service_id` for `LocalServiceID`.
    var snakeCase: String {
        let letters = Array(utf8)
        var text: [UInt8] = []
        for (index, letter) in letters.enumerated() {
            let isUpper = letter.isASCIILetter && letter != letter.lowercasedASCII
            let follows = index > 0 && letters[index - 1] == letters[index - 1].lowercasedASCII
            let begins = index + 1 < letters.count && letters[index + 1] != letters[index + 1].uppercasedASCII
            if index > 0 && isUpper && (follows || begins) {
                text.append(UInt8(ascii: "_"))
            }

            text.append(letter.lowercasedASCII)
        }

        return String(decoding: text, as: UTF8.self)
    }
}

// MARK: Filters

extension GoStruct {
    static var filterKind: FilterKind? { .record(filterSchema) }
    var filterValue: FilterValue? { .record(self) }

    static var filterSchema: FilterSchema {
        FilterSchema { name in
            var search = FilterKindSearch(name: name)
            Self().visit(by: &search)
            return search.kind
        }
    }

    func filterValue(_ name: String) -> FilterValue? {
        var search = FilterValueSearch(name: name)
        visit(by: &search)
        return search.value
    }
}

private struct FilterKindSearch: FieldVisitor {
    let name: String
    var kind: FilterKind?

    mutating func visit<Value: GoValue>(
        _ name: StaticString,
        _ value: inout Value,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        guard name.isEqual(to: self.name),
            traits.isDisjoint(with: [.unfiltered, .onlyStored])
        else {
            return
        }
        kind = Value.filterKind
    }
}

private struct FilterValueSearch: FieldVisitor {
    let name: String
    var value: FilterValue?

    mutating func visit(
        _ name: StaticString,
        _ value: inout some GoValue,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        if name.isEqual(to: self.name) {
            self.value = value.filterValue
        }
    }
}

extension StaticString {
    fileprivate func isEqual(to text: String) -> Bool {
        utf8CodeUnitCount == text.utf8.count
            && text.utf8.elementsEqual(UnsafeBufferPointer(start: utf8Start, count: utf8CodeUnitCount))
    }
}

// MARK: Snapshots

extension GoStruct {
    static var goType: GoType { fieldTypes }

    /// The Go type derived from the fields. Types with many fields cache it as their `goType`.
    static var fieldTypes: GoType {
        var list = GoTypeList()
        Self().visit(by: &list)
        return .record(GoRecord(list.fields))
    }
}

private struct GoTypeList: FieldVisitor {
    var fields: [GoRecord.Field] = []
    /// The change that introduced the next field.
    private var since: Change?

    mutating func has(_ change: Change) -> Bool {
        since = change
        return true
    }

    mutating func visit<Value: GoValue>(
        _ name: StaticString,
        _ value: inout Value,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        defer { since = nil }
        if traits.contains(.onlyStored) {
            return
        }
        let type = traits.contains(.notInJSON) ? .notInJSON(Value.goType) : Value.goType
        fields.append(GoRecord.Field(name: name.description, type: type, since: since))
    }
}

// MARK: Older releases

extension GoStruct {
    @discardableResult
    mutating func stripFields(to release: ConsulRelease) -> Bool {
        var stripper = FieldStripper(release: release)
        var copy = self
        copy.members(&stripper)

        // Assign only if something changed, so that the value keeps sharing its copy-on-write storage.
        if stripper.didStrip {
            self = copy
        }

        return stripper.didStrip
    }
}

private struct FieldStripper: FieldVisitor {
    let release: ConsulRelease
    var didStrip = false
    var releaseHasNextField = true

    mutating func has(_ change: Change) -> Bool {
        releaseHasNextField = release.has(change)
        return true
    }

    mutating func visit<Value: GoValue>(
        _ name: StaticString,
        _ value: inout Value,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        if releaseHasNextField ? value.stripFields(to: release) : !value.isOmitted {
            didStrip = true
        }

        if !releaseHasNextField {
            value = .zeroValue
            releaseHasNextField = true
        }
    }
}

// MARK: Hashes

extension GoStruct {
    func structureHash(_ release: ConsulRelease) -> StructureHash {
        isOmitted ? .none : .structure(Self.clientName, hashedFields(release))
    }

    func hashedFields(
        _ release: ConsulRelease,
        except skipped: String...
    ) -> [(name: String, value: StructureHash)] {
        var list = HashList(release: release, skipped: skipped)
        visit(by: &list)
        return list.fields
    }
}

private struct HashList: FieldVisitor {
    let release: ConsulRelease
    let skipped: [String]
    var fields: [(name: String, value: StructureHash)] = []

    func has(_ change: Change) -> Bool {
        release.has(change)
    }

    mutating func visit(
        _ name: StaticString,
        _ value: inout some GoValue,
        _ traits: FieldTraits,
        type: StaticString?
    ) {
        let name = name.description
        guard traits.isDisjoint(with: [.notInJSON, .onlyStored]), !skipped.contains(name) else { return }
        fields.append((name, value.structureHash(release)))
    }
}
