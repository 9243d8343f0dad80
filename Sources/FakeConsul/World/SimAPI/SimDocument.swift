// SPDX-License-Identifier: MIT

/// The OpenAPI document of the simulation's API.
package enum SimDocument {
    static let json = BuiltInFile.named("openapi.json").flatMap { JSONValue.reading($0.content) } ?? .null
    static let schemas = json["components"]?["schemas"] ?? .null

    /// Returns a JSON Schema for a file, including the named schemas that it uses.
    package static func schema(_ title: String, _ schema: Schema) -> String {
        var own = JSONWriter()
        schema.write(to: &own)
        var names: Set<String> = []
        collect(JSONValue.reading(own.bytes) ?? .null, into: &names)
        var json = JSONWriter(pretty: true, indentation: "  ")
        json.object { json in
            json.member("$schema", "https://json-schema.org/draft/2020-12/schema")
            json.member("title", title)
            schema.writeMembers(to: &json)
            let used = JSONValue.object(schemas.members.filter { names.contains($0.name) })
            json.object("components") { json in
                json.key("schemas")
                json.document(used)
            }
        }

        return String(decoding: json.bytes, as: UTF8.self) + "\n"
    }

    /// Adds the names of the schemas to which a schema refers.
    private static func collect(_ schema: JSONValue, into names: inout Set<String>) {
        for element in schema.elements {
            collect(element, into: &names)
        }

        for (name, value) in schema.members {
            guard name == "$ref", let used = value.text.split(separator: "/").last.map(String.init) else {
                collect(value, into: &names)
                continue
            }

            if names.insert(used).inserted {
                collect(schemas[used] ?? .null, into: &names)
            }
        }
    }
}
