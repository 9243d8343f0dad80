// SPDX-License-Identifier: MIT

/// A configuration entry as Consul's CLI reads and prints it. The structs of Consul's Go client differ from the
/// server's in some fields and in field order.
package struct ClientConfigEntry {
    package let kind: String
    package let name: String
    /// All fields, in the client's order.
    package let json: JSONValue

    /// Returns the kinds that the client supports. They include Consul Enterprise's kinds, but not `bound-api-gateway`,
    /// which only Consul itself writes.
    package static func kinds(_ release: ConsulRelease) -> [String] {
        ConfigKind.all(release).filter { $0 != .boundAPIGateway }.map(\.rawValue) + ConfigKind.enterpriseKinds(release)
    }

    /// Parses an entry from the contents of an HCL or JSON file.
    package init(parsing bytes: [UInt8], _ release: ConsulRelease) throws(FormatError) {
        let text = GoText.string(bytes)
        let isHCL = ConfigurationFormat(guessing: text) == .hcl
        let document = try attempt(
            isHCL ? HCL.decode(text) : JSONValue(parsing: bytes),
            failure: "Failed to decode config entry input"
        )

        var unused: [String] = []
        // HCL turns every block into a list with one element.
        let options = LooseObjectReader.Options(readsIntegers: isHCL, release: release)
        try self.init(OpaqueConfig.unwrappingSingletons(.array([document])), options, &unused)
        let errors =
            unused
            .filter { $0.lowercased() != "kind" }
            .map { "invalid config key \(GoQuote.quote($0))" }

        try reject(if: !errors.isEmpty, GoMultiError.text(errors))
    }

    /// Reads an entry from an agent's response. Unknown fields are ignored.
    package init(response: JSONValue, _ release: ConsulRelease) throws(FormatError) {
        var unused: [String] = []
        try self.init(response, LooseObjectReader.Options(release: release), &unused)
    }

    private init(
        _ document: JSONValue,
        _ options: LooseObjectReader.Options,
        _ unused: inout [String]
    ) throws(FormatError) {
        let kind = try ConfigEntry.kindName(of: document, options)
        let hasSchema = ConfigKind(rawValue: kind) != nil || kind == "rate-limit"
        try reject(
            if: !hasSchema || !Self.kinds(options.release).contains(kind),
            "invalid config entry kind: \(kind)"
        )

        let schema = ConfigSchema[kind].clientVariant
        let read = try LooseObjectReader.read(
            document,
            options: options,
            LooseObjectReader.fields(of: schema)
        )

        unused = read.unused
        self.kind = kind
        name =
            switch kind {
            case "mesh": kind
            case "proxy-defaults": "global"
            default: read.value.text("Name")
            }
        var writer = JSONWriter(options.release)
        writer.object { json in
            if schema.position(of: "Kind") == nil {
                json.member("Kind", kind)
            }
            read.value.writeMembers(to: &json)
        }

        json = JSONValue.reading(writer.bytes) ?? .null
    }
}

extension ConfigSchema {
    fileprivate var clientVariant: ConfigSchema {
        var rest = fields.filter { $0.rule != .hidden }
        if name.hasSuffix("ConfigEntry") {
            rest += ["CreateIndex", "ModifyIndex"].map { ConfigField(name: $0, type: .uint(bytes: 8)) }
        }
        if position(of: "EnterpriseMeta") != nil {
            rest += ["Namespace", "Partition"].map { ConfigField(name: $0, type: .string("string"), rule: .omitEmpty) }
        }

        var ordered: [ConfigField] = []
        for word in Self.clientFields[name]?.split(separator: " ") ?? [] {
            let parts = word.split(separator: "/").map(String.init)
            let isMarked = parts[0].hasSuffix("?") || parts[0].hasSuffix("!")
            let name = isMarked ? String(parts[0].dropLast()) : parts[0]
            guard let position = rest.firstIndex(where: { $0.name == name }) else { continue }

            let field = rest.remove(at: position)
            let markedRule: ConfigField.Rule = parts[0].hasSuffix("?") ? .omitEmpty : .always
            let rule = isMarked ? markedRule : field.rule
            ordered.append(
                ConfigField(
                    name: name,
                    type: field.type,
                    rule: rule,
                    aliases: field.aliases + parts.dropFirst(),
                    since: field.since
                )
            )
        }

        return ConfigSchema(
            name,
            (ordered + rest).map {
                ConfigField(
                    name: $0.name,
                    type: $0.type.clientVariant,
                    rule: $0.rule,
                    aliases: $0.aliases,
                    since: $0.since
                )
            }
        )
    }

    /// The first fields of the client's structs, if they differ from the server's. The other fields follow in the
    /// server's order. `?` omits an empty field, and `!` always writes it. An alias may follow after a slash.
    private static let clientFields = Dictionary(
        uniqueKeysWithValues: BuiltInFile.lines(of: "client-fields.txt").map { ($0, $1) }
    )
}

extension ConfigType {
    fileprivate var clientVariant: ConfigType {
        switch self {
        case .list(let type): .list(type.clientVariant)
        case .map(let type): .map(type.clientVariant)
        case .mapByService(let type): .mapByService(type.clientVariant)
        case .pointer(let type): .pointer(type.clientVariant)
        case .structure(let schema): .structure(schema.clientVariant)
        default: self
        }
    }
}
