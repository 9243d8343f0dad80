// SPDX-License-Identifier: MIT

import FakeConsul

extension JSONValue {
    /// The parts of an object, or of a list of objects: by name, or by number.
    var namedParts: [(name: String, value: JSONValue)] {
        if case .array(let elements) = self {
            return elements.enumerated().map {
                ($1.text("name").isEmpty ? "\($0 + 1)" : $1.text("name"), $1)
            }
        }
        return members
    }

    /// Returns the value with one field changed or added.
    package func changing(_ path: ArraySlice<String>, _ change: (JSONValue) -> JSONValue) -> JSONValue {
        guard let name = path.first else { return change(self) }

        var parts = namedParts
        let index = parts.firstIndex { $0.name == name } ?? parts.count
        if index == parts.count {
            parts.append((name, path.count > 1 ? .object([]) : .null))
        }

        parts[index].value = parts[index].value.changing(path.dropFirst(), change)
        return if case .array = self { .array(parts.map(\.value)) } else { .object(parts) }
    }
}
