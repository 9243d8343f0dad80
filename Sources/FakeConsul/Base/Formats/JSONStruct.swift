// SPDX-License-Identifier: MIT

/// Describes the Go struct that a JSON object is decoded into. Error messages depend on it.
struct JSONStruct: Sendable {
    /// How to handle members that the struct doesn't have.
    enum UnknownFields: Sendable {
        /// Fails with `json: unknown field "X"`.
        case rejected
        case ignored
        /// Uses the enclosing struct's setting, as Go does if the struct has no custom `UnmarshalJSON`.
        case inherited
    }

    /// The type as Go prints it: `structs.RegisterRequest`.
    let type: String
    /// The type name in the error for a value that isn't an object.
    private let decodedType: @Sendable (ConsulRelease) -> String
    /// The struct's name in `Go struct field NAME.Field`. Empty for Consul's auxiliary structs, which are anonymous.
    let name: String
    /// True if the type has a custom `UnmarshalJSON`, whose errors abort decoding immediately. Errors of a plain struct
    /// are reported after the whole document is read.
    let hasUnmarshaler: Bool
    let unknownFields: UnknownFields

    func decodedType(in release: ConsulRelease) -> String {
        decodedType(release)
    }

    /// Describes a struct that Go decodes without custom code.
    static func plain(_ type: String, unknownFields: UnknownFields = .inherited) -> JSONStruct {
        let name =
            type.utf8.lastIndex(of: UInt8(ascii: ".")).map { String(type[type.utf8.index(after: $0)...]) } ?? type
        return JSONStruct(
            type: type,
            decodedType: { _ in type },
            name: name,
            hasUnmarshaler: false,
            unknownFields: unknownFields
        )
    }

    /// Describes a struct that Consul decodes through an anonymous one. `lib.UnmarshalJSON` rejects unknown fields.
    ///
    /// - Parameter fields: the anonymous struct's own fields, each as `Name type` or `Name type=nameInJSON`. If a later
    ///   release added the field, append the change, as in ` @meshPorts`.
    static func aliased(
        _ type: String,
        adding fields: [String] = [],
        unknownFields: UnknownFields = .rejected
    ) -> JSONStruct {
        let decodedType = { @Sendable (release: ConsulRelease) -> String in
            let listed = fields.map { field -> String in
                let since = field.split(separator: " ").last.flatMap(Change.init(marked:))
                guard release.has(since: since) else { return "" }
                let parts = field.dropLast(since.map { " @\($0)".count } ?? 0).split(separator: "=")
                return parts.count == 1 ? "\(parts[0]); " : "\(parts[0]) \(GoQuote.quote("json:\"\(parts[1])\"")); "
            }

            return fields.isEmpty ? type : "struct { \(listed.joined())*\(type.prefix { $0 != "." }).Alias }"
        }

        return JSONStruct(
            type: type,
            decodedType: decodedType,
            name: "",
            hasUnmarshaler: true,
            unknownFields: unknownFields
        )
    }
}

/// The reason why a value can't be decoded as its Go type. The field path is added later.
enum JSONDecodingError: Error {
    /// Go's `UnmarshalTypeError`. `path` leads from the struct to the field. `structName` is nil until it is known.
    case mismatch(found: String, type: String, structName: String? = nil, path: [String] = [])
    /// An error whose message doesn't depend on the field path.
    case message(String)

    var message: String {
        switch self {
        case .message(let text):
            text
        case .mismatch(let found, let type, nil, []):
            "json: cannot unmarshal \(found) into Go value of type \(type)"
        case .mismatch(let found, let type, let name, let path):
            "json: cannot unmarshal \(found) into Go struct field "
                + "\(name ?? "").\(path.joined(separator: ".")) of type \(type)"
        }
    }

    /// Returns the error with the containing struct and field added to its path.
    ///
    /// A path without a struct comes from an `UnmarshalJSON`. Older releases drop it. Newer ones keep it, and also name
    /// the embedded struct that has the field: all fields except the snake-case aliases are in `Alias`.
    func within(_ shape: JSONStruct, _ field: String, _ release: ConsulRelease) -> JSONDecodingError {
        guard case .mismatch(let found, let type, let name, var path) = self else { return self }

        let isNew = release.has(.aliasInErrors)
        if name == nil && !isNew {
            path = []
        }

        path.insert(field, at: 0)
        if isNew && shape.hasUnmarshaler && field.first?.isUppercase ?? false {
            path.insert("Alias", at: 0)
        }

        return .mismatch(found: found, type: type, structName: name ?? shape.name, path: path)
    }

    /// The error without its struct name. The decoder that called the `UnmarshalJSON` substitutes its own.
    var withoutStruct: JSONDecodingError {
        guard case .mismatch(let found, let type, _, let path) = self else { return self }
        return .mismatch(found: found, type: type, structName: nil, path: path)
    }

    static func mismatch(_ value: JSONValue, _ type: String) -> JSONDecodingError {
        .mismatch(found: value.goKind, type: type)
    }
}

/// Selects the error that Go would report.
struct JSONErrorCollector: Sendable {
    /// The kinds of errors, in order of precedence.
    enum Rank: Comparable, Sendable {
        /// An `UnmarshalJSON` failed, which aborts decoding.
        case final
        /// A value had the wrong type, or a field is unknown. Decoding continues, and then returns the first such
        /// error.
        case saved
        /// Found after everything was decoded.
        case late
    }

    private(set) var first: (error: JSONDecodingError, rank: Rank, position: Int)?

    /// Keeps the error if it precedes the current one: by rank, then by position in the document.
    mutating func add(_ error: JSONDecodingError, rank: Rank, position: Int) {
        if let first, (first.rank, first.position) <= (rank, position) {
            return
        }
        first = (error, rank, position)
    }
}

extension JSONValue {
    var goKind: String {
        switch self {
        case .null: "null"
        case .bool: "bool"
        case .number: "number"
        case .string: "string"
        case .array: "array"
        case .object: "object"
        }
    }

    var isNull: Bool {
        if case .null = self {
            true
        } else {
            false
        }
    }
}
