// SPDX-License-Identifier: MIT

/// The rules for the metadata of nodes and services (`consul agent/structs validateMetadata`).
enum Metadata {
    static let maxPairs = 64
    static let maxKeyLength = 128
    static let maxValueLength = 512
    static let reservedPrefix = "consul-"

    /// Returns Consul's error for a node's metadata, or nil. Only an agent's own metadata may use the reserved prefix.
    static func validationError(ofNode meta: StringMap?, allowsReserved: Bool = false) -> String? {
        validationError(of: meta, allowsReserved: allowsReserved, allowedKeys: [])
    }

    /// Returns Consul's error for a service's metadata, or nil.
    static func validationError(ofService meta: StringMap?, kind: ServiceKind) -> String? {
        validationError(
            of: meta,
            allowsReserved: false,
            allowedKeys: kind == .meshGateway ? ["consul-wan-federation"] : []
        )
    }

    private static func validationError(
        of meta: StringMap?,
        allowsReserved: Bool,
        allowedKeys: [String]
    ) -> String? {
        guard let meta else { return nil }

        if meta.count > maxPairs {
            return "Node metadata cannot contain more than \(maxPairs) key/value pairs"
        }

        for (key, value) in meta.pairs {
            let isAllowed = allowsReserved || allowedKeys.contains(key)
            if let validationError = validationError(of: key, value, allowsReserved: isAllowed) {
                return "Couldn't load metadata pair ('\(key)', '\(value)'): \(validationError)"
            }
        }

        return nil
    }

    private static func validationError(of key: String, _ value: String, allowsReserved: Bool) -> String? {
        if key.isEmpty {
            return "Key cannot be blank"
        }
        if !key.utf8.allSatisfy({ $0.isNameByte }) {
            return "Key contains invalid characters"
        }
        if key.utf8.count > maxKeyLength {
            return "Key is too long (limit: \(maxKeyLength) characters)"
        }
        if key.utf8.starts(with: reservedPrefix.utf8), !allowsReserved {
            return "Key prefix '\(reservedPrefix)' is reserved for internal use"
        }
        if value.utf8.count > maxValueLength {
            return "Value is too long (limit: \(maxValueLength) characters)"
        }

        return nil
    }

    /// Returns Consul's errors for the metadata of a configuration entry or intention (`validateConfigEntryMeta`).
    static func validationErrors(ofEntry meta: StringMap?) -> [String] {
        guard let meta else { return [] }

        var validationErrors: [String] = []
        if meta.count > maxPairs {
            validationErrors.append("Meta exceeds maximum element count \(maxPairs)")
        }

        for (key, value) in meta.pairs {
            let quoted = GoQuote.quote(key)
            if key.utf8.count > maxKeyLength {
                validationErrors.append("Meta key \(quoted) exceeds maximum length \(maxKeyLength)")
            }
            if value.utf8.count > maxValueLength {
                validationErrors.append("Meta value for key \(quoted) exceeds maximum length \(maxValueLength)")
            }
        }

        return validationErrors
    }
}

extension UInt8 {
    /// True for letters, digits, `-` and `_`.
    var isNameByte: Bool {
        isASCIILetter || isASCIIDigit || self == UInt8(ascii: "-") || self == UInt8(ascii: "_")
    }
}
