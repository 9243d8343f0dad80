// SPDX-License-Identifier: MIT

/// Encodes and decodes one kind of a value, such as the fault `slow`. It declares the kind's name, summary and fields.
///
/// Each kind is declared once. Its JSON encoding, its validation, its schema in the OpenAPI document and its
/// command-line flags are all derived from that declaration.
///
///     Codec("slow", "Adds latency", .text("link", "The link."), .duration("latency", "The latency.")) {
///         .slow($0, by: $1)
///     } parts: {
///         if case .slow(let link, let latency) = $0 { (link, latency) } else { nil }
///     }
package struct Codec<Value: Sendable>: Sendable {
    package let name: String
    package let summary: String
    package let members: [Schema.Member]
    fileprivate let read: @Sendable (inout StrictObject) throws -> Value
    fileprivate let matches: @Sendable (Value) -> Bool
    fileprivate let write: @Sendable (Value, inout JSONWriter) -> Void
}

extension Codec {
    /// - Parameters:
    ///   - make: builds a value from its fields. May throw a `FakeConsulError` for an invalid combination.
    ///   - parts: returns the fields of a value of this kind, or nil for other kinds. Omit it for types that are never
    ///     encoded.
    package init<each Part: Sendable>(
        _ name: String,
        _ summary: String,
        _ fields: repeat Field<each Part>,
        make: @escaping @Sendable (repeat each Part) throws -> Value,
        parts: @escaping @Sendable (Value) -> (repeat each Part)? = { _ in nil }
    ) {
        self.name = name
        self.summary = summary
        var members: [Schema.Member] = []
        repeat members += (each fields).members
        self.members = members
        read = { object in
            let values = (repeat try (each fields).read(&object))
            do {
                return try make(repeat each values)
            } catch let error as FakeConsulError {
                throw FakeConsulError(error.reason, field: object.fieldPath(of: error.field))
            }
        }

        matches = { parts($0) != nil }
        write = { value, json in
            guard let values = parts(value) else { return }
            repeat (each fields).write(each values, &json)
        }
    }
}

/// A type that is encoded and decoded by a list of codecs. One kind may have several codecs with different fields.
package protocol CodecRepresentable: Sendable {
    static var codecs: [Codec<Self>] { get }
}

extension CodecRepresentable {
    /// The names of all kinds, in the order of their codecs.
    package static var names: [String] {
        var seen: Set<String> = []
        return codecs.map { $0.name }.filter { seen.insert($0).inserted }
    }

    private var codec: Codec<Self> {
        guard let codec = Self.codecs.first(where: { $0.matches(self) }) else {
            preconditionFailure("\(self) has no codec")
        }
        return codec
    }

    /// The name of the value's kind.
    package var kindName: String { codec.name }

    func writeFields(to json: inout JSONWriter) {
        codec.write(self, &json)
    }

    /// Reads the fields of a kind. The caller rejects any remaining fields.
    ///
    /// - Returns: nil if no kind has this name.
    init?(_ name: String, reading object: inout StrictObject) throws(FakeConsulError) {
        let codecs = Self.codecs.filter { $0.name == name }
        guard let first = codecs.first else { return nil }

        var codec = first
        if codecs.count > 1 {
            var chosen = codecs.filter { codec in codec.uniqueFields(among: codecs).contains { object.has($0) } }
            if chosen.isEmpty {
                chosen = codecs.filter { $0.uniqueFields(among: codecs).isEmpty }
            }

            guard chosen.count == 1 else {
                throw FakeConsulError(
                    "pass either " + Self.alternatives(codecs),
                    field: object.path.isEmpty ? name : object.path
                )
            }

            codec = chosen[0]
        }

        self = try Self.read(codec, from: &object)
    }

    private static func read(
        _ codec: Codec<Self>,
        from object: inout StrictObject
    ) throws(FakeConsulError) -> Self {
        do {
            return try codec.read(&object)
        } catch {
            throw error as? FakeConsulError ?? FakeConsulError("\(error)")
        }
    }

    /// Returns the alternatives for an error message: `time or entries`, or `groups, or from and to`.
    private static func alternatives(_ codecs: [Codec<Self>]) -> String {
        let names = codecs.map { $0.uniqueFields(among: codecs) }
        return
            names
            .map { $0.joined(separator: " and ") }
            .joined(separator: names.allSatisfy { $0.count == 1 } ? " or " : ", or ")
    }

    /// Reads a value from an object that may have other fields. The field named after a kind selects that kind: `crash
    /// = "leader"`.
    package init(choosing object: inout StrictObject) throws(FakeConsulError) {
        // `deregister` is a kind, and also a field of `deploy`.
        let given = Self.names.filter { object.has($0) }
        let kinds = given.filter { name in
            !Self.codecs.contains { codec in
                codec.name != name && given.contains(codec.name) && codec.members.contains { $0.name == name }
            }
        }

        let fields = Self.names + Self.codecs.flatMap { $0.members.map(\.name) }
        if kinds.isEmpty, let unknownName = object.remainingNames.first(where: { !fields.contains($0) }) {
            let suggestion = SpellingSuggestion.hint(for: unknownName, among: fields)
            throw object.unknown(unknownName, among: suggestion == nil ? Self.names : fields)
        }

        guard kinds.count == 1, let value = try Self(kinds[0], reading: &object) else {
            let message =
                kinds.isEmpty
                ? "needs one of " + Self.names.joined(separator: ", ")
                : "has both \(kinds[0]) and \(kinds[1])"
            throw FakeConsulError(message, field: object.path)
        }

        self = value
    }

    /// Reads a whole object. If the type has only one codec, no field has to select it.
    package init(_ json: JSONValue, at path: String) throws(FakeConsulError) {
        var object = try StrictObject(json, at: path)
        self = try Self.codecs.count == 1 ? Self.read(Self.codecs[0], from: &object) : Self(choosing: &object)
        try object.finish()
    }

    /// The value as a JSON object.
    package var json: JSONValue { JSONWriter.document { $0.object { writeFields(to: &$0) } } }
}

extension Codec {
    /// Adapts the codec to a type that wraps the value. In the result, the first field is named after the kind: `crash
    /// = "leader"`. If that field is optional, `true` selects its default.
    package func embedded<Other>(
        _ wrap: @escaping @Sendable (Value) -> Other,
        _ unwrap: @escaping @Sendable (Other) -> Value?
    ) -> Codec<Other> {
        let first = members[0]
        var schema = first.isRequired ? first.schema : .oneOf([first.schema, .flag])
        if schema == .list(.list(.selector)) {
            schema = .oneOf([.selector, .list(.oneOf([.selector, .list(.selector)]))])
        }
        return Codec<Other>(
            name: name,
            summary: summary,
            members: [Schema.Member(name, schema, summary + ".")] + members.dropFirst(),
            read: { [name, read] object in
                if !first.isRequired, object.peek(name) == .bool(true) {
                    _ = object.take(name)
                }
                object.rename(name, to: first.name)
                return wrap(try read(&object))
            },
            matches: { [matches] in unwrap($0).map(matches) ?? false },
            write: { [name, write] other, json in
                var own = JSONWriter()
                if let value = unwrap(other) {
                    own.object { write(value, &$0) }
                }

                guard case .object(let parts)? = JSONValue.reading(own.bytes) else { return }

                if parts.first?.name != first.name {
                    json.key(name)
                    json.bool(true)
                }

                for (part, value) in parts {
                    json.key(part == first.name ? name : part)
                    json.document(value)
                }
            }
        )
    }

    /// Returns the names of the fields that no other codec of this kind has.
    fileprivate func uniqueFields(among codecs: [Codec]) -> [String] {
        members.map(\.name).filter { name in
            codecs.count { $0.members.contains { $0.name == name } } == 1
        }
    }
}
