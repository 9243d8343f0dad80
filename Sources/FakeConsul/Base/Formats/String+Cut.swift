// SPDX-License-Identifier: MIT

extension String {
    /// Returns the text before and after the first occurrence of a separator, or nil if there is none.
    package func cut(at separator: String) -> (String, String)? {
        let parts = split(separator: separator, maxSplits: 1, omittingEmptySubsequences: false)
        return parts.count == 2 ? (String(parts[0]), String(parts[1])) : nil
    }
}
