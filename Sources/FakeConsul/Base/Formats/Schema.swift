// SPDX-License-Identifier: MIT

/// The shape of a JSON value: the subset of JSON Schema that our own APIs need.
package indirect enum Schema: Equatable, Sendable {
    case any
    /// A string. If values are listed, it must be one of them.
    case text([String] = [])
    case integer, number, flag
    case list(Schema)
    /// An object with these members and no others.
    case object([Member])
    case oneOf([Schema])
    case nullable(Schema)
    /// A reference to a named schema; see `SimSchemas`.
    case named(String)

    package struct Member: Equatable, Sendable {
        package let name: String
        package let schema: Schema
        package let isRequired: Bool
        package let summary: String

        package init(_ name: String, _ schema: Schema, optional: Bool = false, _ summary: String = "") {
            self.name = name
            self.schema = schema
            isRequired = !optional
            self.summary = summary
        }
    }

    var memberNames: [String] {
        switch self {
        case .object(let members): members.map(\.name)
        case .oneOf(let schemas): schemas.flatMap(\.memberNames)
        case .nullable(let schema): schema.memberNames
        default: []
        }
    }

    static let duration = named("Duration")
    static let time = named("Time")
    static let selector = named("Selector")
    static let ratio = named("Ratio")

    /// Converts a command-line argument to a value of this schema. Invalid ones stay strings, for the reader to reject.
    package func value(of text: String) -> JSONValue {
        switch self {
        case .flag:
            text == "true" || text == "false" ? .bool(text == "true") : .string(text)
        case .integer, .number:
            (try? JSONParser.parse(Array(text.utf8), .whole)) ?? .string(text)
        case .list(let element):
            .array(text.split(separator: ",", omittingEmptySubsequences: false).map { element.value(of: String($0)) })
        default:
            .string(text)
        }
    }

    /// The name of the value in a command's help, such as `duration`.
    package var placeholder: String {
        switch self {
        case .integer: "int"
        case .list(let element): element.placeholder + "s"
        case .named(let name): name.lowercased()
        case .number: "number"
        default: "string"
        }
    }
}

extension [Schema.Member] {
    /// The members, deduplicated by name. Duplicates with different schemas are merged into a `oneOf`.
    package var distinct: [Schema.Member] {
        var result: [Schema.Member] = []
        for member in self {
            guard let index = result.firstIndex(where: { $0.name == member.name }) else {
                result.append(member)
                continue
            }

            var schemas = [result[index].schema]
            if case .oneOf(let several) = schemas[0] {
                schemas = several
            }
            if schemas.contains(member.schema) {
                continue
            }

            result[index] = Schema.Member(
                member.name,
                .oneOf(schemas + [member.schema]),
                optional: !result[index].isRequired
            )
        }

        return result
    }
}

extension Schema: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in writeMembers(to: &json) }
    }

    /// - Parameter summary: a description to add.
    func writeMembers(to json: inout JSONWriter, summary: String = "") {
        if !summary.isEmpty {
            json.member("description", summary)
        }

        switch self {
        case .any:
            break
        case .text(let values):
            json.member("type", "string")
            if values.isEmpty {
                return
            }
            json.member("enum", values)
        case .integer:
            json.member("type", "integer")
        case .number:
            json.member("type", "number")
        case .flag:
            json.member("type", "boolean")
        case .list(let element):
            json.member("type", "array")
            json.member("items", element)
        case .object(let members):
            Self.write(members, to: &json)
        case .oneOf(let schemas):
            json.member("anyOf", schemas)
        case .nullable(let schema):
            json.array("anyOf") { json in
                schema.write(to: &json)
                json.object { $0.member("type", "null") }
            }
        case .named(let name):
            json.member("$ref", "#/components/schemas/" + name)
        }
    }

    private static func write(_ members: [Member], to json: inout JSONWriter) {
        json.member("type", "object")
        let required = members.filter(\.isRequired).map(\.name)
        if !required.isEmpty {
            json.member("required", required)
        }

        json.object("properties") { json in
            for member in members {
                json.key(member.name)
                json.object { json in member.schema.writeMembers(to: &json, summary: member.summary) }
            }
        }

        json.member("additionalProperties", false)
    }
}
