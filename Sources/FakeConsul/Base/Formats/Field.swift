// SPDX-License-Identifier: MIT

/// A field of a `Codec`: its name, type and limits, with its reader and writer.
package struct Field<Value: Sendable>: Sendable {
    /// The JSON members that the field reads. An inlined field has several.
    let members: [Schema.Member]
    let read: @Sendable (inout StrictObject) throws -> Value
    /// Writes the field, unless it has the default value.
    let write: @Sendable (Value, inout JSONWriter) -> Void
}

extension Field where Value: Equatable {
    /// - Parameters:
    ///   - defaultValue: the value of a missing field; nil if the field is required.
    ///   - take: reads the field, or returns nil if it is missing.
    init(
        _ name: String,
        _ schema: Schema,
        _ summary: String,
        else defaultValue: Value?,
        write: @escaping @Sendable (Value, inout JSONWriter) -> Void,
        take: @escaping @Sendable (inout StrictObject) throws -> Value?
    ) {
        members = [Schema.Member(name, schema, optional: defaultValue != nil, summary)]
        read = { object in
            let value = try take(&object) ?? defaultValue
            return try object.required(name, value)
        }

        self.write = { value, json in
            if value == defaultValue {
                return
            }
            json.key(name)
            write(value, &json)
        }
    }
}

extension Field {
    /// Makes a field optional.
    package static func optional<Wrapped>(_ field: Field<Wrapped>) -> Field<Wrapped?> where Value == Wrapped? {
        let members = field.members.map { Schema.Member($0.name, $0.schema, optional: true, $0.summary) }
        return Field<Wrapped?>(members: members) { object in
            object.registerKnown(members.map(\.name))
            return try members.contains { object.has($0.name) } ? field.read(&object) : nil
        } write: { value, json in
            if let value {
                field.write(value, &json)
            }
        }
    }

    /// Maps the field to another type. `back` may be omitted for types that are never encoded.
    package func converted<Other>(
        _ read: @escaping @Sendable (Value) throws -> Other,
        back write: (@Sendable (Other) -> Value)? = nil
    ) -> Field<Other> {
        Field<Other>(members: members) { object in
            let value = try self.read(&object)
            do {
                return try read(value)
            } catch let error as FakeConsulError {
                throw FakeConsulError(error.reason, field: object.fieldPath(of: error.field))
            }
        } write: {
            if let write {
                self.write(write($0), &$1)
            }
        }
    }
}

extension Field where Value: CodecRepresentable {
    /// A value whose fields are inlined into the enclosing object. It must be the last field of its codec.
    package static var inlined: Field {
        let members = Value.codecs.flatMap(\.members).distinct.map {
            Schema.Member($0.name, $0.schema, optional: true, $0.summary)
        }
        return Field(members: members) {
            try Value(choosing: &$0)
        } write: {
            $0.writeFields(to: &$1)
        }
    }
}

extension Field {
    /// A list of objects. A single object is accepted as a list of one.
    package static func list<Element: CodecRepresentable>(_ name: String, upTo limit: Int, _ summary: String) -> Field
    where Value == [Element] {
        let schema = Schema.object(Element.codecs.flatMap(\.members).distinct)
        return Field(members: [Schema.Member(name, .list(schema), optional: true, summary)]) { object in
            if case .object? = object.peek(name), let value = object.take(name) {
                return [try Element(value, at: object.field(name))]
            }
            return try (object.list(name, upTo: limit) ?? []).map { try Element($0.value, at: $0.path) }
        } write: { elements, json in
            if elements.isEmpty {
                return
            }

            json.key(name)
            json.array { json in
                for element in elements {
                    json.document(element.json)
                }
            }
        }
    }
}

// MARK: Types

extension Field<String> {
    package static func text(
        _ name: String,
        upTo limit: Int = StrictObject.maxStringLength,
        else defaultValue: String? = nil,
        _ summary: String
    ) -> Self {
        Self(name, .text(), summary, else: defaultValue, write: { $1.string($0) }) { try $0.text(name, upTo: limit) }
    }
}

extension Field<[String]> {
    /// A list of strings, empty by default.
    package static func texts(_ name: String, upTo limit: Int, _ summary: String) -> Self {
        Self(
            name,
            .list(.text()),
            summary,
            else: [],
            write: { texts, json in
                json.array {
                    for text in texts {
                        $0.string(text)
                    }
                }
            }
        ) { try $0.texts(name, upTo: limit) }
    }
}

extension Field<Bool> {
    /// A Boolean, false by default.
    package static func flag(_ name: String, else defaultValue: Bool = false, _ summary: String) -> Self {
        Self(name, .flag, summary, else: defaultValue, write: { $1.bool($0) }) { try $0.bool(name) }
    }
}

extension Field<Int> {
    package static func integer(
        _ name: String,
        in range: ClosedRange<Int>,
        else defaultValue: Int? = nil,
        _ summary: String
    ) -> Self {
        Self(name, .integer, summary, else: defaultValue, write: { $1.int($0) }) { try $0.integer(name, in: range) }
    }
}

extension Field<Double> {
    package static func number(
        _ name: String,
        in range: ClosedRange<Double>,
        else defaultValue: Double,
        _ summary: String
    ) -> Self {
        // JSON can't represent infinity or NaN, so write a string, which the reader rejects.
        let write = { @Sendable (value: Double, json: inout JSONWriter) in
            if value.isFinite {
                json.double(value)
            } else {
                json.string("\(value)")
            }
        }

        return Self(name, .number, summary, else: defaultValue, write: write) { object in
            guard let number = try object.number(name) else { return nil }
            guard range.contains(number) else {
                let bounds = "\(GoFloat.json(range.lowerBound)) to \(GoFloat.json(range.upperBound))"
                throw object.error(name, "must be from \(bounds), not \(GoFloat.json(number))")
            }
            return number
        }
    }
}

extension Field<JSONValue> {
    /// Any value.
    package static func value(
        _ name: String,
        else defaultValue: JSONValue? = nil,
        _ summary: String
    ) -> Self {
        Self(name, .any, summary, else: defaultValue, write: { $1.document($0) }) { $0.take(name) }
    }
}

extension Field<Duration> {
    package static let maxDuration = Duration.seconds(315_360_000)
    /// Any positive duration.
    package static let positive = Duration.nanoseconds(1)...maxDuration
    /// Any offset, negative ones included.
    package static let offsets = Duration.zero - maxDuration...maxDuration

    package static func duration(
        _ name: String,
        in range: ClosedRange<Duration> = .zero...maxDuration,
        else defaultValue: Duration? = nil,
        _ summary: String
    ) -> Self {
        Self(name, .duration, summary, else: defaultValue, write: { $1.string(GoDuration.format($0)) }) {
            try $0.duration(name, in: range)
        }
    }
}

extension Field<Duration?> {
    /// A duration, or nil for `forever`.
    package static func durationOrForever(_ name: String, _ summary: String) -> Self {
        Self(members: [Schema.Member(name, .text(), summary)]) { object in
            var copy = object
            if (try? copy.text(name)) == "forever" {
                object = copy
                return nil
            }

            let time = try object.duration(name, in: Field<Duration>.positive)
            return try object.required(name, time)
        } write: { time, json in
            json.key(name)
            json.string(time.map(GoDuration.format) ?? "forever")
        }
    }
}

extension Field<Ratio> {
    package static func ratio(_ name: String, _ summary: String) -> Self {
        Self(name, .ratio, summary, else: nil, write: { $1.string($0.text) }) { try $0.ratio(name) }
    }
}

extension Field where Value: Equatable & LosslessStringConvertible {
    /// A value that is encoded as its string representation.
    ///
    /// - Parameter format: the expected format, for error messages: `a rate such as "2/s"`.
    package static func stringEncoded(
        _ name: String,
        as format: String,
        else defaultValue: Value? = nil,
        _ summary: String
    ) -> Self {
        Self(name, .text(), summary, else: defaultValue, write: { $1.string($0.description) }) { object in
            guard let value = object.take(name) else { return nil }
            guard case .string(let text) = value, let value = Value(text) else {
                throw object.mismatch(name, format, value)
            }
            return value
        }
    }
}

extension Field where Value: RawRepresentable<String> & CaseIterable & Equatable {
    /// An enum case, by its raw value.
    package static func choice(_ name: String, else defaultValue: Value? = nil, _ summary: String) -> Self {
        let names = Value.allCases.map(\.rawValue)
        return Self(name, .text(names), summary, else: defaultValue, write: { $1.string($0.rawValue) }) {
            try $0.choice(name)
        }
    }
}
