// SPDX-License-Identifier: MIT

/// A stanza of the configuration, with its allowed keys.
///
/// Each stanza is declared next to the settings that it fills. The keys are computed lazily, because a service
/// definition can contain another one.
struct Stanza: Sendable {
    private let groups: @Sendable () -> [[ConfigurationField]]

    init(_ groups: @escaping @Sendable () -> [[ConfigurationField]]) {
        self.groups = groups
    }

    init<Part: ConfigurationPart>(_ part: Part.Type) {
        self.init { [Part.keys.map(\.field)] }
    }

    var fields: [ConfigurationField] { .all(groups()) }

    /// Returns the paths of the keys with this name, in this stanza and in the tables below it.
    func paths(of name: String) -> [[String]] {
        fields.flatMap { field -> [[String]] in
            guard case .table(let stanza) = field.kind else { return field.name == name ? [[name]] : [] }
            return stanza.paths(of: name).map { [field.name] + $0 }
        }
    }
}

struct ConfigurationField {
    let name: String
    let kind: Kind
    var aliases: [String] = []
    /// The setting that the key fills; nil if the key is part of a service or check definition, or has no effect.
    var target: AnyKeyPath?
    var ignoreReason: IgnoreReason?
    var since: Change?

    /// The kind of a value. It also determines how the values of several sources are merged.
    enum Kind: Sendable {
        /// The last source wins.
        case bool, int, uint, float, string
        /// A list of strings. Later sources append to it.
        case strings
        /// A map of strings. Later sources override individual keys.
        case stringMap
        case stringsMap
        /// A stanza whose members are merged one by one.
        case table(Stanza)
        /// A stanza that later sources replace entirely.
        case record(Stanza)
        /// A list of stanzas. Later sources append to it.
        case records(Stanza)
        case recordMap(Stanza)
        /// An object that the configuration does not interpret. Later sources override individual members.
        case object
        /// A list of such objects. Later sources append to it.
        case objects
        /// Any value; the code that reads it must validate it. The last source wins.
        case any
    }
}

extension [ConfigurationField] {
    static func all(_ groups: [[ConfigurationField]]) -> Self {
        groups.flatMap { $0 }
    }

    static func bools(_ names: String...) -> Self {
        names.map { ConfigurationField(name: $0, kind: .bool) }
    }

    static func ints(_ names: String...) -> Self {
        names.map { ConfigurationField(name: $0, kind: .int) }
    }

    static func strings(_ names: String...) -> Self {
        names.map { ConfigurationField(name: $0, kind: .string) }
    }

    static func lists(_ names: String...) -> Self {
        names.map { ConfigurationField(name: $0, kind: .strings) }
    }

    static func maps(_ names: String...) -> Self {
        names.map { ConfigurationField(name: $0, kind: .stringMap) }
    }

    static func table(_ name: String, _ stanza: Stanza) -> Self {
        [ConfigurationField(name: name, kind: .table(stanza))]
    }

    static func record(_ name: String, _ stanza: Stanza) -> Self {
        [ConfigurationField(name: name, kind: .record(stanza))]
    }

    static func records(_ name: String, _ stanza: Stanza) -> Self {
        [ConfigurationField(name: name, kind: .records(stanza))]
    }

    func since(_ change: Change) -> Self {
        map { field in
            var field = field
            field.since = change
            return field
        }
    }

    static func one(_ name: String, _ kind: ConfigurationField.Kind, aliases: String...) -> Self {
        [ConfigurationField(name: name, kind: kind, aliases: aliases)]
    }
}
