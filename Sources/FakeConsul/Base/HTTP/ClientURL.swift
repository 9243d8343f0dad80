// SPDX-License-Identifier: MIT

/// The URL of an outgoing request, parsed and interpreted like Go's `url.Parse` and HTTP client.
struct ClientURL: Sendable {
    /// In lower case; empty if missing.
    let scheme: String
    /// `user:password`, decoded; nil if missing.
    let userInfo: String?
    /// With the port, if the URL has one.
    let host: String
    /// Escaped, as in a request line; empty if missing.
    private(set) var path: String
    /// Without the `?`; nil if missing.
    private(set) var query: String?
    /// Everything between scheme and query if no slash follows the scheme. Such a URL has no host and path.
    private(set) var opaque: String
    /// True if `//` follows the scheme, even with an empty host.
    private let hasAuthority: Bool

    init(parsing text: String) throws(FormatError) {
        let bytes = Array(text.utf8.prefix { $0 != UInt8(ascii: "#") })
        guard !bytes.contains(where: { $0 < 0x20 || $0 == 0x7f }) else {
            throw FormatError("net/url: invalid control character in URL")
        }

        let (scheme, afterScheme) = try Self.splitScheme(bytes[...])
        self.scheme = scheme
        let question = afterScheme.firstIndex(of: UInt8(ascii: "?"))
        query = question.map { String(decoding: afterScheme[($0 + 1)...], as: UTF8.self) }
        var rest = afterScheme[..<(question ?? afterScheme.endIndex)]
        guard scheme.isEmpty || rest.first == UInt8(ascii: "/") else {
            opaque = String(decoding: rest, as: UTF8.self)
            userInfo = nil
            host = ""
            path = ""
            hasAuthority = false
            return
        }

        opaque = ""
        hasAuthority = rest.starts(with: "//".utf8)

        if hasAuthority {
            let authority = rest.dropFirst(2).prefix { $0 != UInt8(ascii: "/") }
            rest = rest[authority.endIndex...]
            (userInfo, host) = try Self.splitAuthority(authority)
        } else {
            userInfo = nil
            host = ""
            let segment = rest.prefix { $0 != UInt8(ascii: "/") }
            if scheme.isEmpty && segment.contains(UInt8(ascii: ":")) {
                throw Self.colonInSegment
            }
        }

        path = try Self.escapedPath(rest)
    }

    /// Returns the URL with another path and query.
    ///
    /// - Parameter path: escaped.
    func with(path: String, query: String?) -> ClientURL {
        var url = self
        url.path = path
        url.query = query
        url.opaque = ""
        return url
    }

    var requestTarget: String { (path.isEmpty ? "/" : path) + (query.map { "?" + $0 } ?? "") }

    /// The value of an `Authorization` header for the URL's user; nil without one.
    var basicAuthorization: String? {
        userInfo.map { "Basic " + Base64.standard.encode(Array(($0.contains(":") ? $0 : $0 + ":").utf8)) }
    }

    /// The whole URL. The password is masked as in Go's errors.
    var text: String {
        let user = userInfo.map { info in
            let name = info.prefix { $0 != ":" }
            return (name.utf8.count < info.utf8.count ? "\(name):***" : info) + "@"
        }

        let front = scheme.isEmpty ? "" : "\(scheme):"
        let authority = hasAuthority ? "//\(user ?? "")\(host)" : ""
        let middle = opaque.isEmpty ? authority + path : opaque
        return front + middle + (query.map { "?" + $0 } ?? "")
    }

    /// The host without its port and brackets.
    var hostName: String {
        if host.utf8.first == UInt8(ascii: "[") {
            return String(
                decoding: host.utf8.dropFirst().prefix { $0 != UInt8(ascii: "]") },
                as: UTF8.self
            )
        }

        return hostAndPort?.host ?? host
    }

    /// The port, or the scheme's default.
    var port: String {
        let given = hostAndPort?.port ?? ""
        let defaultPort = scheme == "https" ? "443" : "80"
        return given.isEmpty ? defaultPort : given
    }

    /// The address to connect to, in Go's form `host:port`.
    var dialAddress: String { hostName.withPort(port) }

    private var hostAndPort: (host: String, port: String)? {
        guard let parts = HostPort.splitAtLastColon(host), !parts.port.contains("]") else { return nil }
        return parts
    }

    /// Resolves a `Location` header against this URL (RFC 3986 §5.2).
    func resolving(_ location: String) throws(FormatError) -> ClientURL {
        let reference = try ClientURL(parsing: location)
        if !reference.scheme.isEmpty {
            return reference
        }
        if !reference.host.isEmpty {
            return try ClientURL(parsing: "\(scheme):\(location)")
        }
        if reference.path.isEmpty {
            return with(path: path, query: reference.query ?? query)
        }

        let isAbsolute = reference.path.utf8.first == UInt8(ascii: "/")
        let folder = isAbsolute ? "" : path.lastIndex(of: "/").map { String(path[...$0]) } ?? "/"
        let cleaned = String(decoding: GoPath.clean(Array((folder + reference.path).utf8)), as: UTF8.self)
        return with(path: cleaned, query: reference.query)
    }

    /// Returns Go's error for a GET request to an address where no server is listening.
    static func connectionRefusedError(to text: String) -> String {
        let reason: String
        do throws(FormatError) {
            let url = try ClientURL(parsing: text)
            let isHTTP = ["http", "https"].contains(url.scheme)
            reason =
                isHTTP
                ? "dial tcp \(url.dialAddress): connect: connection refused"
                : "unsupported protocol scheme \(GoQuote.quote(url.scheme))"
        } catch {
            reason = error.message
        }

        return "Get \(GoQuote.quote(text)): \(reason)"
    }

    /// Returns the error with which Go's `url.ParseRequestURI` rejects the string, or nil if it is valid.
    static func validationError(ofRequestURI text: String) -> String? {
        let isAbsolute = text == "*" || text.hasPrefix("/")
        do {
            return try ClientURL(parsing: text).scheme.isEmpty && !isAbsolute ? notAbsolute : nil
        } catch {
            return error == colonInSegment ? notAbsolute : error.message
        }
    }

    private static let notAbsolute = "invalid URI for request"
    private static let colonInSegment = FormatError("first path segment in URL cannot contain colon")

    private static func splitScheme(_ text: ArraySlice<UInt8>) throws(FormatError) -> (String, ArraySlice<UInt8>) {
        for index in text.indices {
            let byte = text[index]
            if byte.isASCIILetter {
                continue
            }

            if byte == UInt8(ascii: ":") {
                if index == text.startIndex {
                    throw FormatError("missing protocol scheme")
                }
                let scheme = text[..<index].map(\.lowercasedASCII)
                return (String(decoding: scheme, as: UTF8.self), text[(index + 1)...])
            }

            guard index > text.startIndex, byte.isASCIIDigit || "+-.".utf8.contains(byte) else { break }
        }

        return ("", text)
    }

    private static func splitAuthority(_ text: ArraySlice<UInt8>) throws(FormatError) -> (String?, String) {
        let at = text.lastIndex(of: UInt8(ascii: "@"))
        let host = text[(at.map { $0 + 1 } ?? text.startIndex)...]
        let isValid = Array(text).withUnsafeBufferPointer { Authority.isValid($0) }
        guard isValid else { throw FormatError(reason(forHost: host)) }

        let userInfo = at.flatMap { PercentEncoding.decodePath(text[..<$0]) }
        return (
            userInfo.map {
                String(decoding: $0, as: UTF8.self)
            },
            String(decoding: host, as: UTF8.self)
        )
    }

    private static func reason(forHost host: ArraySlice<UInt8>) -> String {
        if host.first == UInt8(ascii: "["), !host.contains(UInt8(ascii: "]")) {
            return "missing ']' in host"
        }

        if let colon = host.lastIndex(of: UInt8(ascii: ":")),
            !host[(colon + 1)...].allSatisfy(\.isASCIIDigit)
        {
            return "invalid port \"\(String(decoding: host[colon...], as: UTF8.self))\" after host"
        }

        return "invalid character in host name"
    }

    /// Returns the path unchanged if it is validly escaped. Otherwise re-encodes it.
    private static func escapedPath(_ path: ArraySlice<UInt8>) throws(FormatError) -> String {
        guard let decoded = PercentEncoding.decodePath(path) else {
            throw FormatError("invalid URL escape \"\(PercentEncoding.invalidEscape(in: path))\"")
        }

        let canBeSent = path.allSatisfy {
            $0.isASCIILetter || $0.isASCIIDigit || "-_.~!$&'()*+,;=:@[]%/".utf8.contains($0)
        }
        return canBeSent ? String(decoding: path, as: UTF8.self) : PercentEncoding.encodePath(decoded)
    }
}

extension PercentEncoding {
    /// Returns the first invalid escape, at most three bytes long, as Go reports it.
    static func invalidEscape(in path: ArraySlice<UInt8>) -> String {
        var rest = path
        while let percent = rest.firstIndex(of: UInt8(ascii: "%")) {
            let escape = rest[percent...].prefix(3)
            if decodePath(escape) == nil {
                return String(decoding: escape, as: UTF8.self)
            }
            rest = rest[(percent + 1)...]
        }

        return ""
    }
}
