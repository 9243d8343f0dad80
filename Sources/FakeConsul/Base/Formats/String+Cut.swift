// SPDX-License-Identifier: MIT

extension String {
    /// Returns the text before and after the first occurrence of a separator, or nil if there is none.
    package func cut(at separator: String) -> (String, String)? {
        guard !separator.isEmpty, let end = ByteSearch(separator).end(in: utf8) else { return nil }

        let before = utf8[..<end].dropLast(separator.utf8.count)
        return (String(decoding: before, as: UTF8.self), String(decoding: utf8[end...], as: UTF8.self))
    }
}
