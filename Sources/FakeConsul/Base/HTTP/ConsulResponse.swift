// SPDX-License-Identifier: MIT

/// An HTTP response, as the client receives it.
public struct ConsulResponse: Sendable {
    /// The HTTP status code.
    public let status: Int
    /// The body's bytes.
    public let body: [UInt8]
    private let fields: HTTPHeaders

    /// Wraps a response. Only a scenario's simulated clients pass nil, for no response; they see the status 0.
    init(_ response: Response?) {
        status = response?.status.code ?? 0
        body = response?.body ?? []
        fields = response?.headers ?? HTTPHeaders()
    }

    /// The headers, in order.
    public var headers: [(name: String, value: String)] { fields.fields.map { ($0.name.name, $0.value) } }

    /// The body as a string. Invalid UTF-8 is replaced.
    public var text: String { String(decoding: body, as: UTF8.self) }

    /// Returns the first value of a header, or nil. The name is case-insensitive.
    public func header(_ name: String) -> String? {
        fields[HTTPHeader(name)]
    }

    /// The value of `X-Consul-Index`, for the next blocking query; nil if the response has none.
    public var index: UInt64? { fields[.consulIndex].flatMap { UInt64($0) } }

    package var indexOrZero: UInt64 { index ?? 0 }
    package var json: JSONValue { JSONValue.reading(body) ?? .null }
}

/// The ways to break a connection, as seen by the client.
package enum HangUp: Equatable, Sendable {
    /// Resets the connection. The client may lose data that it has not read yet.
    case reset
    /// Sends the head and the first `afterBytes` bytes of the body, and then resets the connection.
    case resetWithin(afterBytes: Int)
    /// Closes the connection normally, but without a response.
    case emptyReply
    /// Sends the head and the first `afterBytes` bytes of the body, and then closes the connection normally.
    case truncated(afterBytes: Int)
    /// Sends the response unchanged, even with a wrong `Content-Length`, and then closes the connection.
    case respondAndClose
    /// Sends these bytes instead of a response, and then closes the connection.
    case garbage([UInt8])

    /// Returns the part of the response that reaches the client, or nil if nothing does. Its `Content-Length` shows
    /// whether it is complete.
    package func deliveredPart(of response: Response) -> Response? {
        switch self {
        case .reset, .emptyReply, .garbage:
            return nil
        case .respondAndClose:
            return response
        case .truncated(let bytes), .resetWithin(let bytes):
            var deliveredPart = response
            deliveredPart.body = Array(response.body.prefix(max(0, bytes)))
            deliveredPart.headers[.contentLength] = String(response.body.count)
            return deliveredPart
        }
    }
}

/// Redirects as Go's `http.Redirect` writes them.
enum Redirect {
    /// Returns a 301 or a 307. For GET it has a short HTML body, and for HEAD only the content type.
    static func response(
        to location: String,
        for method: HTTPMethod,
        isTemporary: Bool = false
    ) -> Response {
        var response = Response(status: isTemporary ? .temporaryRedirect : .movedPermanently)
        let title = isTemporary ? "Temporary Redirect" : "Moved Permanently"
        response.headers.add(.location, location)

        if method == .get || method == .head {
            response.headers.add(.contentType, "text/html; charset=utf-8")
        }
        if method == .get {
            response.body = Array("<a href=\"\(escaped(location))\">\(title)</a>.\n\n".utf8)
        }

        return response
    }

    private static func escaped(_ text: String) -> String {
        var out = ""
        for character in text.unicodeScalars {
            switch character {
            case "&": out += "&amp;"
            case "<": out += "&lt;"
            case ">": out += "&gt;"
            case "\"": out += "&#34;"
            case "'": out += "&#39;"
            default: out.unicodeScalars.append(character)
            }
        }

        return out
    }
}

/// Reads the `Accept-Encoding` header like the gzip handler in Consul (RFC 9110 §12.5.3).
enum AcceptEncoding {
    /// Shorter responses are sent uncompressed (`gziphandler.DefaultMinSize`).
    static let minimumSize = 1400

    /// Returns whether the header lists gzip with a weight above zero. A malformed weight counts as zero.
    static func acceptsGzip(_ header: String) -> Bool {
        for part in header.split(separator: ",") {
            let pieces = part.split(separator: ";", omittingEmptySubsequences: false)
            guard let coding = pieces.first,
                String(coding).trimmingASCIISpaces().lowercased() == "gzip"
            else {
                continue
            }

            return pieces.dropFirst().allSatisfy { weight(of: String($0).trimmingASCIISpaces()) > 0 }
        }

        return false
    }

    private static func weight(of parameter: String) -> Double {
        guard parameter.hasPrefix("q=") else { return 1 }
        return Double(parameter.dropFirst(2)) ?? 0
    }
}

extension ConsulResponse {
    /// - Parameter head: nil if the client received no response.
    package init(head: ResponseHead?, body: [UInt8]) {
        self.init(head.map { Response(status: HTTPStatus($0.code), headers: $0.headers, body: body) })
    }
}
