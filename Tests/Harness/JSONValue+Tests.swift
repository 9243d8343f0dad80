// SPDX-License-Identifier: MIT

@testable import FakeConsul

extension JSONValue {
    var text: String? {
        if case .string(let text) = self {
            text
        } else {
            nil
        }
    }

    var integer: Int? {
        if case .number(let text) = self {
            Int(text)
        } else {
            nil
        }
    }

    var double: Double? {
        if case .number(let text) = self {
            Double(text)
        } else {
            nil
        }
    }

    /// The value as compact JSON, members sorted, for messages and for sorting.
    var canonicalText: String {
        switch self {
        case .null:
            "null"
        case .bool(let value):
            value ? "true" : "false"
        case .number(let text):
            text
        case .string(let text):
            GoQuote.quote(text)
        case .array(let elements):
            "[" + elements.map(\.canonicalText).joined(separator: ",") + "]"
        case .object(let members):
            "{"
                + members.sorted { $0.name < $1.name }.map { GoQuote.quote($0.name) + ":" + $0.value.canonicalText }
                .joined(
                    separator: ","
                ) + "}"
        }
    }

    /// The value that a JSON pointer names.
    func at(_ pointer: String) -> JSONValue? {
        var value: JSONValue? = self
        for part in pointer.split(separator: "/") {
            if case .array(let elements)? = value {
                value = Int(part).flatMap { elements.indices.contains($0) ? elements[$0] : nil }
            } else {
                value = value?[String(part)]
            }
        }

        return value
    }
}
