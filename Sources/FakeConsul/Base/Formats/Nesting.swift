// SPDX-License-Identifier: MIT

/// Returns the reason for rejecting a document that has more levels than its reader's limit.
package func nestedTooDeeply(limit: Int) -> String {
    "nested too deeply; the limit is \(limit) levels"
}

extension String {
    private static let maxPathLength: Int = 256

    /// Returns the path of a value inside this one, such as `step[2].at`, for error messages.
    ///
    /// A path stops growing at some length. Otherwise, each of a long key's values would copy that key.
    package func extendingPath(with part: String) -> String {
        guard utf8.count < Self.maxPathLength else { return self }
        guard part.utf8.count > Self.maxPathLength else { return self + part }
        return self + String(decoding: part.utf8.prefix(Self.maxPathLength), as: UTF8.self)
    }

    /// Returns the path of a member of the object at this path.
    package func extendingPath(withKey key: String) -> String {
        extendingPath(with: isEmpty ? key : "." + key)
    }
}
