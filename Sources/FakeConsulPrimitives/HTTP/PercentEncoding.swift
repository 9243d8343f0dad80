// SPDX-License-Identifier: MIT

/// Percent-encoding as in Go's `net/url`.
package enum PercentEncoding {
    /// Decodes a path; returns nil for an invalid escape. A `+` stays a `+`.
    package static func decodePath(_ text: some Collection<UInt8>) -> [UInt8]? {
        decode(text, plusIsSpace: false)
    }

    /// Decodes a name or value of a query; returns nil for an invalid escape. A `+` is a space.
    package static func decodeQueryPart(_ text: [UInt8]) -> String? {
        decode(text, plusIsSpace: true).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Escapes a path like Go's `URL.EscapedPath`: everything except letters, digits and `-_.~$&+,/:;=@`.
    package static func encodePath(_ path: String) -> String {
        path.utf8.allSatisfy { isPlain($0, pathPunctuation) } ? path : encodePath(Array(path.utf8))
    }

    /// Escapes a path that need not be UTF-8.
    package static func encodePath(_ path: [UInt8]) -> String {
        encode(path, keeping: pathPunctuation)
    }

    private static let pathPunctuation = "-_.~$&+,/:;=@"

    /// Escapes a string like Go's `url.QueryEscape`: everything except letters, digits and `-_.~`. A space becomes a
    /// `+`.
    package static func encodeQueryPart(_ text: String) -> String {
        encode(Array(text.utf8), plusIsSpace: true, keeping: "-_.~")
    }

    private static func decode(_ text: some Collection<UInt8>, plusIsSpace: Bool) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var rest = text.makeIterator()
        while let byte = rest.next() {
            if byte == UInt8(ascii: "%") {
                guard let high = rest.next()?.hexDigit,
                    let low = rest.next()?.hexDigit
                else {
                    return nil
                }
                bytes.append(high << 4 | low)
            } else {
                bytes.append(plusIsSpace && byte == UInt8(ascii: "+") ? 0x20 : byte)
            }
        }

        return bytes
    }

    private static func encode(
        _ bytes: [UInt8],
        plusIsSpace: Bool = false,
        keeping punctuation: String
    ) -> String {
        var encoded: [UInt8] = []
        encoded.reserveCapacity(bytes.count)

        for byte in bytes {
            if isPlain(byte, punctuation) {
                encoded.append(byte)
            } else if plusIsSpace && byte == 0x20 {
                encoded.append(UInt8(ascii: "+"))
            } else {
                encoded += [
                    UInt8(ascii: "%"),
                    Hex.digit(byte >> 4).uppercasedASCII,
                    Hex.digit(byte & 15).uppercasedASCII,
                ]
            }
        }

        return String(decoding: encoded, as: UTF8.self)
    }

    private static func isPlain(_ byte: UInt8, _ punctuation: String) -> Bool {
        byte.isASCIILetter || byte.isASCIIDigit || punctuation.utf8.contains(byte)
    }
}

/// Paths as in Go's `http.ServeMux`.
package enum GoPath {
    private static let slash = UInt8(ascii: "/")
    private static let dot = UInt8(ascii: ".")

    /// Returns the path that the mux would serve. It starts with a slash, keeps a trailing slash, and has no empty, `.`
    /// or `..` elements. Requests for a non-canonical path are redirected to it.
    package static func clean(_ path: [UInt8]) -> [UInt8] {
        if isClean(path) {
            return path
        }
        let cleaned = elements(of: path, keepsParents: false).flatMap { [slash] + $0 }
        return path.last == slash || cleaned.isEmpty ? cleaned + [slash] : cleaned
    }

    private static func elements(of path: [UInt8], keepsParents: Bool) -> [ArraySlice<UInt8>] {
        let parent = [dot, dot][...]
        var kept: [ArraySlice<UInt8>] = []
        for element in path.split(separator: slash) where element != [dot] {
            if element != parent || keepsParents && (kept.isEmpty || kept.last == parent) {
                kept.append(element)
            } else {
                _ = kept.popLast()
            }
        }

        return kept
    }

    /// Cleans a path that may be relative, like Go's `path.Clean`, but keeps a trailing slash. `a/..` becomes `.`.
    package static func cleanRelative(_ path: [UInt8]) -> [UInt8] {
        if path.first == slash {
            return clean(path)
        }
        let kept = elements(of: path, keepsParents: true)
        return (kept.isEmpty ? [dot] : Array(kept.joined(separator: [slash]))) + (path.last == slash ? [slash] : [])
    }

    /// Joins two paths and drops empty elements, like Go's `path.Join`, but keeps a trailing slash.
    package static func join(_ first: String, _ second: String) -> String {
        let joined = first.isEmpty ? second : "\(first)/\(second)"
        let cleaned = clean(Array("/\(joined)".utf8))
        return String(
            decoding: joined.utf8.first == slash ? cleaned[...] : cleaned.dropFirst(),
            as: UTF8.self
        )
    }

    package static func isClean(_ path: [UInt8]) -> Bool {
        guard path.first == slash else { return false }

        for index in path.indices.dropFirst() where path[index - 1] == slash {
            let next = index + 1
            if path[index] == slash {
                return false
            }
            if path[index] == dot && (next == path.count || path[next] == slash) {
                return false
            }

            guard path[index] == dot, path[next] == dot else { continue }

            if next + 1 == path.count || path[next + 1] == slash {
                return false
            }
        }

        return true
    }
}
