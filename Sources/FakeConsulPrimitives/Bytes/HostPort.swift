// SPDX-License-Identifier: MIT

/// A `host:port`. Errors have Go's messages: `address db: missing port in address`.
package struct HostPort {
    package let host: String
    package let port: UInt16

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// Splits an address like Go's `net.SplitHostPort`. The port can be any string.
    package static func split(_ text: String) throws(FormatError) -> (host: String, port: String) {
        let bytes = Array(text.utf8)
        guard let colon = bytes.lastIndex(of: UInt8(ascii: ":")) else {
            throw failure(text, "missing port in address")
        }

        var host = bytes[..<colon]
        if host.first == UInt8(ascii: "[") {
            guard let close = bytes.firstIndex(of: UInt8(ascii: "]")) else {
                throw failure(text, "missing ']' in address")
            }

            if close + 1 > colon {
                throw failure(text, "missing port in address")
            }
            if close + 1 < colon {
                throw failure(text, "too many colons in address")
            }

            host = bytes[1..<close]
        } else if host.contains(UInt8(ascii: ":")) {
            throw failure(text, "too many colons in address")
        }

        return (String(decoding: host, as: UTF8.self), String(decoding: bytes[(colon + 1)...], as: UTF8.self))
    }

    /// Splits an address without validating it; nil if it has no colon. The host keeps its brackets.
    package static func splitAtLastColon(_ text: String) -> (host: String, port: String)? {
        let bytes = text.utf8
        guard let colon = bytes.lastIndex(of: UInt8(ascii: ":")) else { return nil }
        return (
            String(decoding: bytes[..<colon], as: UTF8.self),
            String(decoding: bytes[colon...].dropFirst(), as: UTF8.self)
        )
    }

    /// Returns a host without the brackets around an IPv6 address.
    package static func removingBrackets(_ host: String) -> String {
        host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
    }

    package static func failure(_ address: String, _ message: String) -> FormatError {
        FormatError(address.isEmpty ? message : "address \(address): \(message)")
    }
}
