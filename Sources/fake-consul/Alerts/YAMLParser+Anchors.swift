// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Anchors (`&name`), aliases (`*name`) and merge keys (`<<`).
extension YAMLParser {
    /// An anchored value with its measurements, so that an alias doesn't have to traverse it.
    struct Anchor {
        let value: JSONValue
        /// The size of its text, with its aliases written out.
        let size: Int
        let levels: Int
    }

    /// Aliases of aliases grow exponentially, so a small file could exhaust memory.
    private static let maxAliasedSize = 4 << 20

    /// Reads the anchor at the cursor, if there is one, and returns its name.
    mutating func anchor() throws(Failure) -> String? {
        guard cursor.byte == UInt8(ascii: "&") else { return nil }

        let name = try anchorName()
        cursor.skipBlanks()
        guard cursor.byte != UInt8(ascii: "&") else { throw failure("a value can have only one anchor") }
        return name
    }

    /// Reads the value after an anchor, and stores it for later aliases.
    mutating func define(
        _ name: String,
        _ read: (inout YAMLParser) throws(Failure) -> JSONValue
    ) throws(Failure) -> JSONValue {
        let (start, outerDepth) = (cursor.offset + aliasedSize, greatestDepth)
        greatestDepth = depth
        let value = try read(&self)
        anchors[name] = Anchor(value: value, size: cursor.offset + aliasedSize - start, levels: greatestDepth - depth)
        greatestDepth = max(greatestDepth, outerDepth)
        return value
    }

    mutating func alias() throws(Failure) -> JSONValue {
        let start = cursor.position
        let name = try anchorName()
        guard let anchor = anchors[name] else { throw failure("unknown anchor \(name)", at: start) }

        aliasedSize += anchor.size
        guard aliasedSize <= Self.maxAliasedSize else {
            let limit = "they can repeat at most \(Self.maxAliasedSize >> 20) MiB"
            throw failure("aliases make the document too large; " + limit, at: start)
        }

        greatestDepth = max(greatestDepth, depth + anchor.levels)
        guard greatestDepth <= Self.maxNesting else {
            throw failure(nestedTooDeeply(limit: Self.maxNesting), at: start)
        }
        return anchor.value
    }

    /// Returns a mapping with the members of its merge key. Its own members win, and then the earlier ones.
    func merging(_ members: [(name: String, value: JSONValue)], at start: TextPosition) throws(Failure) -> JSONValue {
        guard let merged = members.first(where: { $0.name == "<<" })?.value else { return .object(members) }

        var result = members.filter { $0.name != "<<" }
        var names = Set(result.map(\.name))
        for source in merged.elements.isEmpty ? [merged] : merged.elements {
            guard case .object(let inherited) = source else { throw failure("<< needs a mapping", at: start) }
            result += inherited.filter { names.insert($0.name).inserted }
        }
        return .object(result)
    }

    private mutating func anchorName() throws(Failure) -> String {
        cursor.advance()
        let name = unquoted(before: " \t,[]{}")
        guard !name.isEmpty else { throw failure("expected the name of an anchor") }
        return String(decoding: name, as: UTF8.self)
    }
}
