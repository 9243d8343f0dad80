// SPDX-License-Identifier: MIT

/// A part of the configuration that a stanza fills.
protocol ConfigurationPart: Sendable {
    static var keys: [ConfigurationKey<Self>] { get }
}

/// A key of a stanza: its name, the type of its value, and the setting that it fills.
///
/// This is the key's only declaration. The allowed names, the parsing and the list of ignored settings are all derived
/// from it.
struct ConfigurationKey<Part>: @unchecked Sendable {
    typealias Target<Value> = WritableKeyPath<Part, Value>

    // Key paths without captures can be used on any thread.
    private(set) var field: ConfigurationField
    fileprivate let read: (StanzaReader, inout Part) -> Void

    static func bool(_ name: String, _ target: Target<Bool>, _ ignoreReason: IgnoreReason? = nil) -> Self {
        key(name, .bool, target, ignoreReason) { $0.read(name, into: &$1) }
    }

    static func int(_ name: String, _ target: Target<Int>, _ ignoreReason: IgnoreReason? = nil) -> Self {
        key(name, .int, target, ignoreReason) { $0.read(name, into: &$1) }
    }

    static func uint(_ name: String, _ target: Target<Int>) -> Self {
        key(name, .uint, target, nil) { $0.read(name, into: &$1) }
    }

    static func string(_ name: String, _ target: Target<String>, _ ignoreReason: IgnoreReason? = nil) -> Self {
        key(name, .string, target, ignoreReason) { $0.read(name, into: &$1) }
    }

    static func strings(_ name: String, _ target: Target<[String]>, _ ignoreReason: IgnoreReason? = nil) -> Self {
        key(name, .strings, target, ignoreReason) { $0.read(name, into: &$1) }
    }

    static func map(_ name: String, _ target: Target<[String: String]>, _ ignoreReason: IgnoreReason? = nil) -> Self {
        key(name, .stringMap, target, ignoreReason) { $0.read(name, into: &$1) }
    }

    static func rate(_ name: String, _ target: Target<RateLimit>, _ ignoreReason: IgnoreReason? = nil) -> Self {
        key(name, .float, target, ignoreReason) { $0.read(name, into: &$1) }
    }

    /// - Parameter messageName: the key's name in messages, if Consul does not use its path.
    static func duration(
        _ name: String,
        _ target: Target<Duration>,
        _ ignoreReason: IgnoreReason? = nil,
        as messageName: String? = nil,
        atLeast minimum: Duration? = nil
    ) -> Self {
        key(name, .string, target, ignoreReason) { stanza, setting in
            if let minimum {
                stanza.read(name, atLeast: minimum, into: &setting)
            } else {
                stanza.read(name, as: messageName, into: &setting)
            }
        }
    }

    /// Declares a port: 0 for any free port, -1 to disable it. In Consul, 0 also disables it.
    static func port(_ name: String, _ target: Target<Int>, _ ignoreReason: IgnoreReason? = nil) -> Self {
        Self(field: ConfigurationField(name: name, kind: .int, target: target, ignoreReason: ignoreReason)) {
            stanza,
            part in
            stanza.read(name, port: &part[keyPath: target])
            if part[keyPath: target] > 0 {
                stanza.report.recordIgnored(stanza.prefix + name, ignoreReason)
            }
        }
    }

    /// Declares a nested stanza with the keys of the target's type. `prefix` replaces its path in messages.
    static func table<Value: ConfigurationPart>(
        _ name: String,
        _ target: Target<Value>,
        prefix: String? = nil
    ) -> Self {
        let field = ConfigurationField(name: name, kind: .table(Stanza(Value.self)), target: target)
        return Self(field: field) { root, part in
            let stanza = StanzaReader(
                root.tree.table(name),
                prefix: prefix ?? root.prefix + name + ".",
                report: root.report
            )
            stanza.read(into: &part[keyPath: target])
        }
    }

    /// Declares a key with a custom type or custom rules. The part may also read it later, after the other keys.
    static func custom(
        _ name: String,
        _ kind: ConfigurationField.Kind,
        _ target: PartialKeyPath<Part>,
        _ ignoreReason: IgnoreReason? = nil,
        read: @escaping (StanzaReader, inout Part) -> Void = { _, _ in }
    ) -> Self {
        Self(field: ConfigurationField(name: name, kind: kind, target: target, ignoreReason: ignoreReason)) {
            read($0, &$1)
            if ignoreReason != nil {
                $0.report.recordIgnored($0.prefix + name, ignoreReason)
            }
        }
    }

    static func ignored(
        _ name: String,
        _ kind: ConfigurationField.Kind,
        _ reason: IgnoreReason,
        aliases: String...
    ) -> Self {
        Self(
            field: ConfigurationField(
                name: name,
                kind: kind,
                aliases: aliases,
                ignoreReason: reason
            )
        ) { stanza, _ in stanza.report.recordIgnored(stanza.prefix + name, reason) }
    }

    /// Limits the key to releases that have the change. Other releases reject it as unknown.
    func since(_ change: Change) -> Self {
        var key = self
        key.field.since = change
        return key
    }

    private static func key<Value: Equatable>(
        _ name: String,
        _ kind: ConfigurationField.Kind,
        _ target: Target<Value>,
        _ ignoreReason: IgnoreReason?,
        _ read: @escaping (StanzaReader, inout Value) -> Void
    ) -> Self {
        Self(field: ConfigurationField(name: name, kind: kind, target: target, ignoreReason: ignoreReason)) {
            stanza,
            part in
            let before = part[keyPath: target]
            read(stanza, &part[keyPath: target])
            if part[keyPath: target] != before {
                stanza.report.recordIgnored(stanza.prefix + name, ignoreReason)
            }
        }
    }
}

extension StanzaReader {
    func read<Part: ConfigurationPart>(into part: inout Part) {
        read(Part.keys, into: &part)
    }

    func read<Part>(_ keys: [ConfigurationKey<Part>], into part: inout Part) {
        for key in keys where tree.has(key.field.name) {
            key.read(self, &part)
        }
    }
}

/// The reason why a key has no effect on a simulated agent.
enum IgnoreReason: Sendable, Equatable {
    /// Consul Community Edition also ignores the key, sets its value itself, or uses it only in its own tests.
    case asInConsul
    /// The key is a deprecated name. `applyDeprecatedKeys` moves its value to the new key.
    case renamed
    /// A simulated agent always behaves as the key's usual value specifies.
    case unnecessary(String)
    /// The feature that the key configures is not simulated, so agents log a warning.
    case notSimulated(String)
}

extension ConfigurationReport {
    fileprivate func recordIgnored(_ path: String, _ reason: IgnoreReason?) {
        if case .notSimulated? = reason {
            withoutEffect.append(path)
        }
    }
}

/// Reads settings from a stanza. Settings that the stanza does not contain keep their values.
struct StanzaReader {
    let tree: ConfigurationTree
    /// The prefix of key names in messages, including the trailing dot.
    let prefix: String
    let report: ConfigurationReport

    init(_ tree: ConfigurationTree, prefix: String = "", report: ConfigurationReport) {
        self.tree = tree
        self.prefix = prefix
        self.report = report
    }

    func stanza(_ key: String) -> StanzaReader {
        StanzaReader(tree.table(key), prefix: prefix + key + ".", report: report)
    }

    func read(_ key: String, into setting: inout Bool) {
        if let value = tree.bool(key) {
            setting = value
        }
    }

    func read(_ key: String, into setting: inout Int) {
        if let value = tree.int(key) {
            setting = value
        }
    }

    func read(_ key: String, into setting: inout String) {
        if let value = tree.string(key) {
            setting = value
        }
    }

    func read(_ key: String, into setting: inout [String: String]) {
        if let value = tree.stringMap(key) {
            setting.merge(value) { $1 }
        }
    }

    func read(_ key: String, into setting: inout [String]) {
        if let value = tree.strings(key) {
            setting += value
        }
    }

    func read(_ key: String, into setting: inout RateLimit) {
        if let value = tree.float(key) {
            setting = value < 0 ? .unlimited : .perSecond(value)
        }
    }

    func read(_ key: String, as name: String? = nil, into setting: inout Duration) {
        guard let text = tree.string(key) else { return }
        setting = duration(text, name ?? prefix + key)
    }

    /// Parses a duration. If it is invalid, reports an error and returns zero.
    func duration(_ text: String, _ name: String) -> Duration {
        do {
            return try GoDuration.parse(text)
        } catch {
            report.fail("\(name): invalid duration: \(GoQuote.quote(text)): \(error.message)")
            return .zero
        }
    }

    func read(_ key: String, atLeast minimum: Duration, into setting: inout Duration) {
        guard let text = tree.string(key) else { return }
        setting = duration(text, prefix + key)
        if setting < minimum {
            report.fail("\(prefix)\(key): duration '\(text)' cannot be less than: \(GoDuration.format(minimum))")
        }
    }

    func read(_ key: String, port setting: inout Int) {
        guard let value = tree.int(key) else { return }
        setting = max(-1, value)
        if value > 65535 {
            report.fail("\(prefix)\(key): invalid port: \(value)")
        }
    }
}

enum RateLimit: Sendable, Equatable {
    case unlimited
    case perSecond(Double)
}
