// SPDX-License-Identifier: MIT

extension ConfigSchema {
    /// The schema of a struct, by its name in Go or by the kind of its entries.
    static subscript(name: String) -> ConfigSchema {
        guard let schema = all[name] else {
            preconditionFailure("no struct \(name) in configuration entries")
        }
        return schema
    }

    /// All structs in configuration entries (`consul agent/structs config_entry*.go`), written as in Go: the struct's
    /// name, the kind of entries that it stands for, and the names and types of its fields.
    ///
    /// After a field's name, `?` means `omitempty`, `-` marks a field that is never in JSON, and `!` a duration that is
    /// encoded as a string, before all other fields. `_` adds a snake-case alias, and `/` another alias. After the
    /// type, `@` names the change that introduced the field. The last structs are the arguments of Envoy extensions.
    private static let definitions = String(
        decoding: BuiltInFile.named("config-entries.txt")?.content ?? [],
        as: UTF8.self
    )

    private static let all: [String: ConfigSchema] = {
        var reader = ConfigSchemaReader(definitions)
        for name in reader.fields.keys {
            _ = reader.schema(name)
        }
        return reader.schemas
    }()
}

private struct ConfigSchemaReader {
    /// The unparsed field list of each struct.
    var fields: [String: Substring] = [:]
    private var goNames: [String: String] = [:]
    private(set) var schemas: [String: ConfigSchema] = [:]

    /// Fields that many structs have.
    private static let groups: [Substring: Substring] = [
        "entry": "Kind string, Name string",
        "meta": "Meta? map[string]string, enterprise",
        // It has no fields in the Community Edition, but is included in hashes.
        "enterprise": "EnterpriseMeta- EnterpriseMeta",
    ]

    init(_ definitions: String) {
        for definition in definitions.split(separator: ";") {
            let parts = definition.split(separator: ":")
            let names = parts[0].split(whereSeparator: \.isWhitespace).map(String.init)
            for name in names {
                goNames[name] = names[0]
                fields[name] = parts.count > 1 ? parts[1] : ""
            }
        }
    }

    mutating func schema(_ name: String) -> ConfigSchema {
        if let known = schemas[name] {
            return known
        }

        let goName = goNames[name] ?? name
        let schema = schemas[goName] ?? ConfigSchema(goName, list(fields[goName] ?? ""))
        schemas[goName] = schema
        schemas[name] = schema
        return schema
    }

    private mutating func list(_ text: Substring) -> [ConfigField] {
        text.split(separator: ",").flatMap { text -> [ConfigField] in
            let words = text.split(whereSeparator: \.isWhitespace)
            return Self.groups[words[0]].map { list($0) } ?? [field(words)]
        }
    }

    private mutating func field(_ words: [Substring]) -> ConfigField {
        let name = String(words[0].prefix { $0.isLetter || $0.isNumber })
        let marks = words[0].dropFirst(name.count)
        let rule: ConfigField.Rule =
            if marks.contains("?") {
                .omitEmpty
            } else if marks.contains("!") {
                .leadingDurationString
            } else if marks.contains("-") {
                .hidden
            } else {
                .always
            }
        var aliases = marks.contains("_") ? [name.snakeCase] : []

        if let slash = marks.firstIndex(of: "/") {
            aliases = [String(marks[slash...].dropFirst())]
        }

        let since = words.dropFirst(2).first.flatMap(Change.init(marked:))
        return ConfigField(name: name, type: type(words[1]), rule: rule, aliases: aliases, since: since)
    }

    private mutating func type(_ text: Substring) -> ConfigType {
        let wrappers: [(String, (ConfigType) -> ConfigType)] = [
            ("*", ConfigType.pointer),
            ("[]", ConfigType.list),
            ("map[string]", ConfigType.map),
            ("map[ServiceName]", ConfigType.mapByService),
        ]

        for (mark, wrap) in wrappers where text.hasPrefix(mark) {
            return wrap(type(text.dropFirst(mark.count)))
        }

        switch text {
        case "bool":
            return .bool
        case "int", "int64":
            return .int(String(text))
        case "uint32":
            return .uint(bytes: 4)
        case "uint64":
            return .uint(bytes: 8)
        case "float32":
            return .float
        case "duration":
            return .duration
        case "time":
            return .time
        case "bytes":
            return .bytes
        case "object":
            return .opaque
        default:
            return text == "string" || text.contains(".") ? .string(String(text)) : .structure(schema(String(text)))
        }
    }
}
