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
package struct Form<Value: Sendable>: Sendable {
    package let name, summary: String
    package let members: [Schema.Member]
    fileprivate let read: @Sendable (inout StrictObject) throws -> Value
    fileprivate let fits: @Sendable (Value) -> Bool
    fileprivate let write: @Sendable (Value, inout JSONWriter) -> Void
}

extension Form {
    /// - Parameters:
    ///   - make: builds a value from its fields. May throw a `SettingError` for an invalid combination.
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
            } catch let error as SettingError {
                throw SettingError(error.reason, field: object.place(of: error.field))
            }
        }

        fits = { parts($0) != nil }
        write = { value, json in
            guard let values = parts(value) else { return }
            repeat (each fields).write(each values, &json)
        }
    }
}

/// A type that is encoded and decoded by a list of codecs. One kind may have several codecs with different fields.
package protocol Formed: Sendable {
    static var forms: [Form<Self>] { get }
}

extension Formed {
    /// The names of all kinds, in the order of their codecs.
    package static var names: [String] {
        forms.indices
            .filter { index in !forms[..<index].contains { $0.name == forms[index].name } }
            .map { forms[$0].name }
    }

    private var form: Form<Self> {
        guard let form = Self.forms.first(where: { $0.fits(self) }) else {
            preconditionFailure("\(self) has no form")
        }
        return form
    }

    /// The name of the value's kind.
    package var formName: String { form.name }

    func writeFields(to json: inout JSONWriter) {
        form.write(self, &json)
    }

    /// Reads the fields of a kind. The caller rejects any remaining fields.
    ///
    /// - Returns: nil if no kind has this name.
    init?(_ name: String, reading object: inout StrictObject) throws(SettingError) {
        let forms = Self.forms.filter { $0.name == name }
        guard let first = forms.first else { return nil }

        var form = first
        if forms.count > 1 {
            var chosen = forms.filter { form in form.own(among: forms).contains { object.has($0) } }
            if chosen.isEmpty {
                chosen = forms.filter { $0.own(among: forms).isEmpty }
            }

            guard chosen.count == 1 else {
                throw SettingError(
                    "pass either " + Self.alternatives(forms),
                    field: object.path.isEmpty ? name : object.path
                )
            }

            form = chosen[0]
        }

        self = try Self.read(form, from: &object)
    }

    private static func read(
        _ form: Form<Self>,
        from object: inout StrictObject
    ) throws(SettingError) -> Self {
        do {
            return try form.read(&object)
        } catch {
            throw error as? SettingError ?? SettingError("\(error)")
        }
    }

    /// Returns the alternatives for an error message: `time or entries`, or `groups, or from and to`.
    private static func alternatives(_ forms: [Form<Self>]) -> String {
        let names = forms.map { $0.own(among: forms) }
        return
            names
            .map { $0.joined(separator: " and ") }
            .joined(separator: names.allSatisfy { $0.count == 1 } ? " or " : ", or ")
    }

    /// Reads a value from an object that may have other fields. The field named after a kind selects that kind: `crash
    /// = "leader"`.
    package init(choosing object: inout StrictObject) throws(SettingError) {
        // `deregister` is a kind, and also a field of `deploy`.
        let given = Self.names.filter { object.has($0) }
        let kinds = given.filter { name in
            !Self.forms.contains { form in
                form.name != name && given.contains(form.name) && form.members.contains { $0.name == name }
            }
        }

        let fields = Self.names + Self.forms.flatMap { $0.members.map(\.name) }
        if kinds.isEmpty, let stray = object.rest.first(where: { !fields.contains($0) }) {
            let near = NearestWord.hint(for: stray, among: fields)
            throw object.unknown(stray, among: near == nil ? Self.names : fields)
        }

        guard kinds.count == 1, let value = try Self(kinds[0], reading: &object) else {
            let words =
                kinds.isEmpty
                ? "needs one of " + Self.names.joined(separator: ", ")
                : "has both \(kinds[0]) and \(kinds[1])"
            throw SettingError(words, field: object.path)
        }

        self = value
    }

    /// Reads a whole object. If the type has only one codec, no field has to select it.
    package init(_ json: JSONValue, at path: String) throws(SettingError) {
        var object = try StrictObject(json, at: path)
        self = try Self.forms.count == 1 ? Self.read(Self.forms[0], from: &object) : Self(choosing: &object)
        try object.finish()
    }

    /// The value as a JSON object.
    package var json: JSONValue { JSONWriter.document { $0.object { writeFields(to: &$0) } } }
}

extension Form {
    /// Adapts the codec to a type that wraps the value. In the result, the first field is named after the kind: `crash
    /// = "leader"`. If that field is optional, `true` selects its default.
    package func within<Other>(
        _ wrap: @escaping @Sendable (Value) -> Other,
        _ unwrap: @escaping @Sendable (Other) -> Value?
    ) -> Form<Other> {
        let first = members[0]
        let schema = first.isRequired ? first.schema : .oneOf([first.schema, .flag])
        return Form<Other>(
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
            fits: { [fits] in unwrap($0).map(fits) ?? false },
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
    fileprivate func own(among forms: [Form]) -> [String] {
        members.map(\.name).filter { name in
            forms.count { $0.members.contains { $0.name == name } } == 1
        }
    }
}
