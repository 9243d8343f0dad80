// SPDX-License-Identifier: MIT

// Concrete overloads of generic members, for the same reason as in `Array+Algorithms.swift`.

extension String.UTF8View {
    package func contains(where predicate: (UInt8) throws -> Bool) rethrows -> Bool {
        for byte in self where try predicate(byte) {
            return true
        }
        return false
    }

    package func allSatisfy(_ predicate: (UInt8) throws -> Bool) rethrows -> Bool {
        try !contains { try !predicate($0) }
    }
}

extension UInt64 {
    package init?(_ text: String) {
        self.init(text, radix: 10)
    }
}
