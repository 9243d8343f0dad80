// SPDX-License-Identifier: MIT

/// The names that Consul accepts (`consul acl/validation.go`).
enum ACLNames {
    /// Returns true for a valid service or node name: up to 256 lowercase letters, digits, `-` and `_`, with a letter
    /// or digit at both ends.
    static func isIdentity(_ name: String) -> Bool {
        let bytes = Array(name.utf8)
        guard (1...256).contains(bytes.count),
            let first = bytes.first,
            let last = bytes.last
        else {
            return false
        }

        let isPlain: (UInt8) -> Bool = { (0x61...0x7a).contains($0) || $0.isASCIIDigit }
        return isPlain(first) && isPlain(last) && bytes.allSatisfy { isPlain($0) || $0 == 0x2d || $0 == 0x5f }
    }

    static func isRole(_ name: String) -> Bool {
        isWord(Array(name.utf8), upTo: 256)
    }

    static func isAuthMethod(_ name: String) -> Bool {
        isWord(Array(name.utf8), upTo: 128)
    }

    private static func isWord(_ bytes: [UInt8], upTo limit: Int) -> Bool {
        (1...limit).contains(bytes.count) && bytes.allSatisfy(\.isNameByte)
    }

    /// Throws if users cannot create a policy with this name.
    static func validatePolicy(_ name: String) throws(FormatError) {
        let bytes = Array(name.utf8)
        guard (1...128).contains(bytes.count) else {
            throw FormatError("Invalid Policy: invalid Name. Length must be greater than 0 and less than 128")
        }

        if bytes[0] == 0x2f || bytes.starts(with: reservedPrefix.utf8) {
            throw FormatError("Invalid Policy: invalid Name. Names cannot be prefixed with '/' or '\(reservedPrefix)'")
        }

        let parts = bytes.split(separator: 0x2f, omittingEmptySubsequences: false)
        guard parts.count <= 2,
            !parts[0].isEmpty,
            parts.allSatisfy({ $0.allSatisfy(\.isNameByte) })
        else {
            throw FormatError(
                "Invalid Policy: invalid Name. Only alphanumeric characters, a single '/', '-' and '_' are allowed"
            )
        }
    }

    private static let reservedPrefix = "builtin/"
}

/// The IDs of policies, roles, tokens and binding rules.
enum ACLUUID {
    /// Returns true for IDs that Consul reserves for itself (`ACLIDReserved`).
    static func isReserved(_ id: String) -> Bool {
        id.utf8.starts(with: reservedPrefix.utf8)
    }

    static let reservedPrefix = "00000000-0000-0000-0000-0000000000"
}
