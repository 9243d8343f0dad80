// SPDX-License-Identifier: MIT

extension String {
    /// Compares bytes. `==` would treat canonically equivalent strings as equal, which Consul doesn't.
    package func hasSameBytes(as other: String) -> Bool {
        utf8.count == other.utf8.count && utf8.elementsEqual(other.utf8)
    }

    /// Compares strings by their bytes, like Go's `<`.
    package func precedesInBytes(_ other: String) -> Bool {
        utf8.lexicographicallyPrecedes(other.utf8)
    }
}
