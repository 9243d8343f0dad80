// SPDX-License-Identifier: MIT

import FakeConsul

/// A scenario field that takes several values, one per run: `load.orders.rate=2/s,20/s`.
package struct Variation: Sendable {
    private let path: [String]
    let values: [String]

    /// The field's full path. List elements appear in it by name or by number.
    package var name: String { path.joined(separator: ".") }

    /// Finds the field in a scenario.
    ///
    /// - Parameter text: the field's path and the values. Any path component except the last may be omitted.
    package init(_ text: String, in scenario: Scenario) throws(FakeConsulError) {
        guard let (name, values) = text.cut(at: "="), !name.isEmpty, !values.isEmpty else {
            throw FakeConsulError("must be a field and its values, such as load.rate=1/s,10/s, not \(text)")
        }

        self.values = values.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        let file = scenario.json
        let components = name.split(separator: ".").map(String.init)
        let fields = file.fields(in: [])
        var matches = fields.filter {
            $0.last == components.last && $0.dropLast().contains(inOrder: components.dropLast())
        }

        if matches.isEmpty {
            // Fields with default values are not in the file, so try each object and keep those that accept the field.
            let value = self.values[0]
            let accepts = { (path: [String]) in Self.validate(file.setting(path, to: value)) == nil }
            matches = file.candidatePaths(for: components).filter(accepts)

            if matches.isEmpty {
                matches = Self.settings(matching: components).filter(accepts)
            }
        }

        if let exact = matches.first(where: { $0 == components }) {
            matches = [exact]
        }

        path = matches.first ?? []
        if path.count > 1, path[0] == "config", case .string? = file["config"] {
            throw FakeConsulError("must be a block to vary \(name), not a string", field: "config")
        }
        if matches.count == 1 {
            return
        }

        if matches.isEmpty {
            try scenario.check(hasCommand: true)
            throw Self.invalidValue(self.values[0], for: components, in: file)
                ?? Self.unknownField(components, among: fields)
        }

        throw FakeConsulError("ambiguous field \(GoQuote.quote(name)); use one of \(Self.list(matches))")
    }

    /// Returns the first error in a scenario file, or nil if it is valid, at least with a command.
    private static func validate(_ file: JSONValue) -> FakeConsulError? {
        do throws(FakeConsulError) {
            try Scenario(file, at: "").check(hasCommand: true)
            return nil
        } catch {
            return error
        }
    }

    /// Returns the error for a value that an existing field rejects; nil if there is no such field.
    private static func invalidValue(_ value: String, for components: [String], in file: JSONValue) -> FakeConsulError?
    {
        let scenarioFields = file.candidatePaths(for: components).filter { $0.first != "config" }
        let error = scenarioFields.lazy
            .compactMap { validate(file.setting($0, to: value)) }
            .first { $0.field.hasSuffix(components.last ?? "") && !$0.reason.hasPrefix("unknown field") }

        return error ?? settings(matching: components).first.flatMap { validate(file.setting($0, to: value)) }
    }

    private static func unknownField(_ components: [String], among fields: [[String]]) -> FakeConsulError {
        let message = "unknown field \(GoQuote.quote(components.joined(separator: ".")))"

        // There are many paths, so only the last component gets a spelling suggestion.
        let known = fields + Scenario.codecs[0].members.map { [$0.name] }.filter { !fields.contains($0) }
        guard let suggestion = SpellingSuggestion.closest(components.last ?? "", among: known.compactMap(\.last)) else {
            return FakeConsulError("\(message); use a Consul setting or one of \(list(fields))")
        }
        return FakeConsulError("\(message); did you mean \(list(known.filter { $0.last == suggestion }))?")
    }

    /// Returns the paths of the Consul settings that match the components.
    private static func settings(matching components: [String]) -> [[String]] {
        let paths = EmbeddedTestbed.settings(named: components.last ?? "").map { ["config"] + $0 }
        return paths.filter { $0.contains(inOrder: components) }
    }

    private static func list(_ paths: [[String]]) -> String {
        let names = paths.prefix(maxNames).map { $0.joined(separator: ".") }
        return names.joined(separator: ", ") + (paths.count > maxNames ? ", ..." : "")
    }

    private static let maxNames = 20

    func applied(_ value: String, to file: JSONValue) -> JSONValue {
        file.setting(path, to: value)
    }
}

extension JSONValue {
    private static let maxCandidates = 100

    /// Returns the paths of all scalar values.
    fileprivate func fields(in path: [String]) -> [[String]] {
        switch self {
        case .object, .array: namedParts.flatMap { $0.value.fields(in: path + [$0.name]) }
        default: [path]
        }
    }

    private func objects(in path: [String]) -> [[String]] {
        let own: [[String]] = if case .object = self { [path] } else { [] }
        return own + namedParts.flatMap { $0.value.objects(in: path + [$0.name]) }
    }

    /// Returns the paths that a new field with this name could have.
    fileprivate func candidatePaths(for components: [String]) -> [[String]] {
        // A program's environment accepts any name.
        let known = objects(in: []).filter { $0.last != "env" || components.contains("env") }
        let objects = known + (self["config"] == nil ? [["config"]] : [])
        let candidatePaths = components.indices.flatMap { start in
            objects.filter { $0.contains(inOrder: components[..<start]) }.map { $0 + components[start...] }
        }
        // An existing object yields the same path as its parent does.
        return candidatePaths.prefix(Self.maxCandidates).unique
    }

    /// Returns the scenario's file with a new value for a field. A release, such as 1.20, only looks like a number.
    fileprivate func setting(_ path: [String], to text: String) -> JSONValue {
        changing(path[...]) { path.last == "consul_version" ? .string(text) : $0.reading(text) }
    }

    /// Parses a string as a replacement for this value.
    private func reading(_ text: String) -> JSONValue {
        if case .string = self {
            return .string(text)
        }

        let value = JSONValue.reading(Array(text.utf8)) ?? .string(text)
        return if case .number = value {
            value
        } else if case .bool = value {
            value
        } else {
            .string(text)
        }
    }
}

extension Collection<String> {
    /// Returns true if the words are among the elements, in the same order.
    fileprivate func contains(inOrder components: some Collection<String>) -> Bool {
        var rest = components[...]
        for element in self where element == rest.first {
            rest = rest.dropFirst()
        }
        return rest.isEmpty
    }
}
