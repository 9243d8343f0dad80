// SPDX-License-Identifier: MIT

extension Array {
    /// Removes and returns all elements.
    @inlinable package mutating func takeAll() -> [Element] {
        // The array is usually empty. Returning early preserves its capacity.
        if isEmpty {
            return []
        }
        let taken = self
        self = []
        return taken
    }
}
