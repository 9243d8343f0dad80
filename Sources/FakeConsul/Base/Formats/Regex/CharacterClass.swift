// SPDX-License-Identifier: MIT

/// A set of scalars in a regular expression.
struct CharacterClass: Sendable {
    struct Item: Sendable {
        enum Members: Sendable {
            case ranges([ClosedRange<UInt32>])
            case categories(UnicodeCategories)
        }

        let members: Members
        let isNegated: Bool
        let foldsCase: Bool

        init(_ members: Members, isNegated: Bool = false, foldsCase: Bool = false) {
            if case .ranges(let ranges) = members {
                self.members = .ranges(CharacterClass.merged(ranges))
            } else {
                self.members = members
            }

            self.isNegated = isNegated
            self.foldsCase = foldsCase
        }
    }

    private let items: [Item]
    private let isNegated: Bool
    /// The ASCII characters in the set, one bit each.
    private var ascii: (low: UInt64, high: UInt64) = (0, 0)

    init(_ items: [Item], isNegated: Bool = false) {
        self.items = items
        self.isNegated = isNegated

        for value in UInt32(0)..<64 {
            if decide(value) {
                ascii.low |= 1 << UInt64(value)
            }
            if decide(value + 64) {
                ascii.high |= 1 << UInt64(value)
            }
        }
    }

    func contains(_ scalar: UInt32) -> Bool {
        switch scalar {
        case 0..<64: return ascii.low >> UInt64(scalar) & 1 == 1
        case 64..<128: return ascii.high >> UInt64(scalar - 64) & 1 == 1
        default: return decide(scalar)
        }
    }

    private func decide(_ scalar: UInt32) -> Bool {
        items.contains { $0.contains(scalar) } != isNegated
    }

    /// Returns the same scalars as sorted ranges that don't overlap.
    private static func merged(_ ranges: [ClosedRange<UInt32>]) -> [ClosedRange<UInt32>] {
        var merged: [ClosedRange<UInt32>] = []
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = merged.last, range.lowerBound <= last.upperBound {
                merged[merged.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
            } else {
                merged.append(range)
            }
        }

        return merged
    }
}

extension CharacterClass.Item {
    func contains(_ scalar: UInt32) -> Bool {
        let isMember = foldsCase ? CaseFolding.variants(of: scalar).contains(where: hasMember) : hasMember(scalar)
        return isMember != isNegated
    }

    private func hasMember(_ scalar: UInt32) -> Bool {
        switch members {
        case .categories(let categories):
            return categories.contains(scalar)
        case .ranges(let ranges):
            var low = 0
            var high = ranges.count
            while low < high {
                let middle = (low + high) / 2
                if ranges[middle].contains(scalar) {
                    return true
                }

                if scalar < ranges[middle].lowerBound {
                    high = middle
                } else {
                    low = middle + 1
                }
            }

            return false
        }
    }
}

// MARK: Named classes

extension CharacterClass {
    /// Returns the members of `\d`, `\s` or `\w`, which are ASCII only.
    static func perl(_ letter: UInt8) -> [ClosedRange<UInt32>]? {
        switch letter {
        case UInt8(ascii: "d"): return [0x30...0x39]
        case UInt8(ascii: "s"): return [9...10, 12...13, 32...32]
        case UInt8(ascii: "w"): return [0x30...0x39, 0x41...0x5a, 0x5f...0x5f, 0x61...0x7a]
        default: return nil
        }
    }

    /// The members of `[:alnum:]` and so on.
    static let posix: [String: [ClosedRange<UInt32>]] = [
        "alnum": [0x30...0x39, 0x41...0x5a, 0x61...0x7a],
        "alpha": [0x41...0x5a, 0x61...0x7a],
        "ascii": [0...0x7f],
        "blank": [9...9, 32...32],
        "cntrl": [0...0x1f, 0x7f...0x7f],
        "digit": [0x30...0x39],
        "graph": [0x21...0x7e],
        "lower": [0x61...0x7a],
        "print": [0x20...0x7e],
        "punct": [0x21...0x2f, 0x3a...0x40, 0x5b...0x60, 0x7b...0x7e],
        "space": [9...13, 32...32],
        "upper": [0x41...0x5a],
        "word": [0x30...0x39, 0x41...0x5a, 0x5f...0x5f, 0x61...0x7a],
        "xdigit": [0x30...0x39, 0x41...0x46, 0x61...0x66],
    ]
}

/// A set of Unicode's general categories, as `\p{...}` names them.
struct UnicodeCategories: Sendable {
    private let members: [Unicode.GeneralCategory]
    private let containsAll: Bool

    /// Finds the categories for a name such as `L` or `Lu`. Returns nil if the name is unknown.
    init?(named name: String) {
        containsAll = name == "Any"
        if containsAll {
            members = []
        } else {
            let names = Self.names.filter { $0.name == name || $0.name.prefix(1) == name }
            guard !names.isEmpty else { return nil }
            members = names.map(\.category)
        }
    }

    func contains(_ scalar: UInt32) -> Bool {
        guard let scalar = Unicode.Scalar(scalar) else { return false }
        return containsAll || members.contains(scalar.properties.generalCategory)
    }

    private static let names: [(name: String, category: Unicode.GeneralCategory)] = [
        ("Lu", .uppercaseLetter),
        ("Ll", .lowercaseLetter),
        ("Lt", .titlecaseLetter),
        ("Lm", .modifierLetter),
        ("Lo", .otherLetter),
        ("Mn", .nonspacingMark),
        ("Mc", .spacingMark),
        ("Me", .enclosingMark),
        ("Nd", .decimalNumber),
        ("Nl", .letterNumber),
        ("No", .otherNumber),
        ("Pc", .connectorPunctuation),
        ("Pd", .dashPunctuation),
        ("Ps", .openPunctuation),
        ("Pe", .closePunctuation),
        ("Pi", .initialPunctuation),
        ("Pf", .finalPunctuation),
        ("Po", .otherPunctuation),
        ("Sm", .mathSymbol),
        ("Sc", .currencySymbol),
        ("Sk", .modifierSymbol),
        ("So", .otherSymbol),
        ("Zs", .spaceSeparator),
        ("Zl", .lineSeparator),
        ("Zp", .paragraphSeparator),
        ("Cc", .control),
        ("Cf", .format),
        ("Co", .privateUse),
        ("Cs", .surrogate),
    ]
}

/// Finds scalars that differ only in case (Unicode's simple case folding).
enum CaseFolding {
    static func areEqual(_ one: UInt32, _ other: UInt32) -> Bool {
        if one == other {
            return true
        }
        if one < 0x80, other < 0x80 {
            return one | 0x20 == other | 0x20 && (0x61...0x7a).contains(one | 0x20)
        }

        return variants(of: one).contains(other)
    }

    /// Returns the scalar and all others that differ from it only in case.
    static func variants(of scalar: UInt32) -> [UInt32] {
        if scalar < 0x80 {
            guard (0x61...0x7a).contains(scalar | 0x20) else { return [scalar] }
            switch scalar | 0x20 {
            case 0x6b: return [0x4b, 0x6b, 0x212a]
            case 0x73: return [0x53, 0x73, 0x17f]
            default: return [scalar & ~0x20, scalar | 0x20]
            }
        }

        if let group = groups.first(where: { $0.contains(scalar) }) {
            return group
        }

        return pair(of: scalar)
    }

    private static func pair(of value: UInt32) -> [UInt32] {
        guard let scalar = Unicode.Scalar(value) else { return [value] }

        let properties = scalar.properties
        if let lower = single(properties.lowercaseMapping), lower != scalar, upper(of: lower) == scalar {
            return [value, lower.value]
        }

        if let upper = upper(of: scalar),
            upper != scalar,
            single(upper.properties.lowercaseMapping) == scalar
        {
            return [value, upper.value]
        }

        return [value]
    }

    /// Returns the upper case if it is a single scalar, else the title case.
    private static func upper(of scalar: Unicode.Scalar) -> Unicode.Scalar? {
        single(scalar.properties.uppercaseMapping) ?? single(scalar.properties.titlecaseMapping)
    }

    private static func single(_ text: String) -> Unicode.Scalar? {
        let scalars = text.unicodeScalars
        return scalars.count == 1 ? scalars.first : nil
    }

    /// Case-folding groups of more than two scalars, and pairs whose mappings don't round-trip.
    private static let groups: [[UInt32]] = [
        [0x4b, 0x6b, 0x212a],
        [0x53, 0x73, 0x17f],
        [0xb5, 0x39c, 0x3bc],
        [0xc5, 0xe5, 0x212b],
        [0xdf, 0x1e9e],
        [0x1c4, 0x1c5, 0x1c6],
        [0x1c7, 0x1c8, 0x1c9],
        [0x1ca, 0x1cb, 0x1cc],
        [0x1f1, 0x1f2, 0x1f3],
        [0x345, 0x399, 0x3b9, 0x1fbe],
        [0x392, 0x3b2, 0x3d0],
        [0x395, 0x3b5, 0x3f5],
        [0x398, 0x3b8, 0x3d1, 0x3f4],
        [0x39a, 0x3ba, 0x3f0],
        [0x3a0, 0x3c0, 0x3d6],
        [0x3a1, 0x3c1, 0x3f1],
        [0x3a3, 0x3c2, 0x3c3],
        [0x3a6, 0x3c6, 0x3d5],
        [0x3a9, 0x3c9, 0x2126],
        [0x412, 0x432, 0x1c80],
        [0x414, 0x434, 0x1c81],
        [0x41e, 0x43e, 0x1c82],
        [0x421, 0x441, 0x1c83],
        [0x422, 0x442, 0x1c84, 0x1c85],
        [0x42a, 0x44a, 0x1c86],
        [0x462, 0x463, 0x1c87],
        [0x1c88, 0xa64a, 0xa64b],
        [0x1e60, 0x1e61, 0x1e9b],
    ]
}
