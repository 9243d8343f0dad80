// SPDX-License-Identifier: MIT

import FakeConsul

/// A test of a field of a JSON body, written like a label matcher of PromQL: `payload.severity='critical'`.
struct FieldMatcher: Sendable {
    let path: String
    private let isNegated: Bool
    private let value: String
    /// Nil if the value is a plain text.
    private let pattern: RegularExpression?

    /// Parses a list with commas between the matchers.
    static func all(in text: String) throws(FakeConsulError) -> [FieldMatcher] {
        var rest = text[...]
        var matchers: [FieldMatcher] = []
        repeat {
            matchers.append(try FieldMatcher(taking: &rest))
            rest = rest.drop { $0 == " " || $0 == "," }
        } while !rest.isEmpty
        return matchers
    }

    private init(taking rest: inout Substring) throws(FakeConsulError) {
        func take(while isWanted: (Character) -> Bool) -> String {
            rest = rest.drop { $0 == " " }
            let word = rest.prefix(while: isWanted)
            rest = rest.dropFirst(word.count)
            return String(word)
        }

        path = take { !" =!~'\",{".contains($0) }
        let sign = take(while: "=!~".contains)
        rest = rest.drop { $0 == " " }
        guard !path.isEmpty, ["=", "!=", "=~", "!~"].contains(sign), let quote = rest.popFirst(), "'\"".contains(quote),
            let end = rest.firstIndex(of: quote)
        else {
            throw FakeConsulError("expected fields such as payload.severity='critical', payload.summary=~'.*c2.*'")
        }

        value = String(rest[..<end])
        rest = rest[end...].dropFirst()
        isNegated = sign.hasPrefix("!")
        pattern = sign.hasSuffix("~") ? try? RegularExpression("^(?s:\(value))$") : nil
        if sign.hasSuffix("~"), pattern == nil {
            throw FakeConsulError("invalid regular expression for \(path)")
        }
    }

    /// As in PromQL, a missing field counts as empty.
    func matches(_ body: JSONValue?) -> Bool {
        (body?.texts(at: path) ?? [""]).contains { pattern?.isMatch($0) ?? ($0 == value) } != isNegated
    }
}

extension JSONValue {
    /// Returns the values at a path such as `members.0.role`; nil if there is no such path. An array without an index
    /// stands for all its elements.
    package func texts(at path: String) -> [String]? {
        var found = [self]
        for name in path.trimmingPrefix("$").split(whereSeparator: ".[]".contains) {
            found = found.flatMap { value -> [JSONValue] in
                guard case .array(let elements) = value else { return value[String(name)].map { [$0] } ?? [] }
                guard let index = Int(name) else { return elements.compactMap { $0[String(name)] } }
                return elements.indices.contains(index) ? [elements[index]] : []
            }
        }
        guard !found.isEmpty else { return nil }

        let values = found.flatMap { if case .array(let elements) = $0 { elements } else { [$0] } }
        return values.map { if case .string(let text) = $0 { text } else { $0.orderedJSON } }
    }
}
