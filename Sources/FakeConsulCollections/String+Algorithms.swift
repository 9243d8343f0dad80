// SPDX-License-Identifier: MIT

// Concrete overloads of generic members, for the same reason as in `Array+Algorithms.swift`.

extension String {
    package func split(
        separator: Character,
        maxSplits: Int = .max,
        omittingEmptySubsequences: Bool = true
    ) -> [Substring] {
        self[...].split(
            separator: separator,
            maxSplits: maxSplits,
            omittingEmptySubsequences: omittingEmptySubsequences
        )
    }
}

extension Substring {
    package func split(
        separator: Character,
        maxSplits: Int = .max,
        omittingEmptySubsequences: Bool = true
    ) -> [Substring] {
        split(maxSplits: maxSplits, omittingEmptySubsequences: omittingEmptySubsequences) { $0 == separator }
    }
}

extension Substring.UTF8View {
    package func split(separator: UInt8, omittingEmptySubsequences: Bool = true) -> [Self] {
        split(omittingEmptySubsequences: omittingEmptySubsequences) { $0 == separator }
    }
}

extension String.UTF8View {
    package func contains(_ byte: UInt8) -> Bool {
        contains { $0 == byte }
    }

    package func starts(with prefix: Self) -> Bool {
        starts(with: prefix, by: ==)
    }

    package func starts(with prefix: [UInt8]) -> Bool {
        starts(with: prefix, by: ==)
    }

    package func split(separator: UInt8, omittingEmptySubsequences: Bool = true) -> [Substring.UTF8View] {
        self[...].split(separator: separator, omittingEmptySubsequences: omittingEmptySubsequences)
    }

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
