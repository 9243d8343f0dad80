// SPDX-License-Identifier: MIT

/// A request without its body, and the framing of that body.
package struct RequestHead: Sendable {
    package var request: Request
    var framing: MessageFraming

    /// Parses the request line and the header fields, as strictly as Go's `http.readRequest`.
    init(_ bytes: UnsafeBufferPointer<UInt8>, remoteAddress: String) throws(HTTPProtocolError) {
        let lineEnd = bytes.firstIndex(of: 0x0a) ?? bytes.count
        let line = try RequestLine(bytes.part(0..<lineEnd))
        let fieldBytes = bytes.part(min(lineEnd + 1, bytes.count)..<bytes.count)
        let fields = try FieldSection(fieldBytes)
        framing = MessageFraming(
            method: line.method,
            isHTTP11: line.minorVersion > 0 || line.majorVersion > 1
        )

        try framing.read(fields)
        if line.majorVersion != 1 && !line.isHTTP2Preface {
            throw .unsupportedVersion
        }
        if fields.hosts == 0 && framing.isHTTP11 && line.method != .connect && !line.isHTTP2Preface {
            throw .missingHost
        }
        if fields.hosts == 1 && !fields.hostIsValid {
            throw .malformedHost
        }
        if fields.hasSpaceInName {
            throw .invalidHeaderName
        }

        request = Request(
            method: line.method,
            rawPath: line.target.rawPath.string,
            path: line.target.path,
            rawQuery: line.target.rawQuery.string,
            query: QueryParameters(line.target.rawQuery),
            headers: fields.headers,
            body: [],
            remoteAddress: remoteAddress,
            declaredLength: framing.declaredLength
        )

        if framing.rejectsExpectation(fields) {
            throw .expectationFailed
        }
    }
}

extension MessageFraming {
    /// The length as in Go's `ContentLength`.
    fileprivate var declaredLength: Int {
        switch body {
        case .none: 0
        case .length(let length): length
        case .chunked: -1
        }
    }

    /// Applies the header fields that affect the body and the connection (Go's `readTransfer` and `shouldClose`).
    fileprivate mutating func read(_ fields: FieldSection) throws(HTTPProtocolError) {
        if fields.hosts > 1 {
            throw .malformed
        }

        if isHTTP11 && fields.transferEncodings > 0 {
            guard fields.transferEncodings == 1,
                fields.isChunked
            else {
                throw .unsupportedTransferEncoding
            }

            body = .chunked
            if fields.trailerIsForbidden {
                throw .malformed
            }
        }

        if fields.lengthsDiffer && body != .chunked {
            throw .malformed
        }

        if body != .chunked && fields.lengths > 0 && !fields.lengthIsEmpty {
            guard let length = fields.length else { throw .malformed }
            body = length == 0 ? .none : .length(length)
        }

        wantsHTTP10KeepAlive = !isHTTP11 && fields.connectionKeepsAlive
        wantsClose = fields.connectionCloses || (!isHTTP11 && !wantsHTTP10KeepAlive)
    }

    /// Returns whether the `Expect` header is unsupported. Records whether the client waits for `100 Continue`.
    fileprivate mutating func rejectsExpectation(_ fields: FieldSection) -> Bool {
        switch fields.expectation {
        case .none:
            return false
        case .other:
            return true
        case .continue:
            expectsContinue = isHTTP11 && body != .none
            return false
        }
    }
}

/// The first line of a request: `GET /path?query HTTP/1.1`.
package struct RequestLine {
    let method: HTTPMethod
    let target: RequestTarget
    let majorVersion: UInt8
    let minorVersion: UInt8

    /// Parses the line without its line feed. Like Go, requires exactly one space between the parts.
    init(_ bytes: UnsafeBufferPointer<UInt8>) throws(HTTPProtocolError) {
        let line = bytes.last == 0x0d ? bytes.part(0..<bytes.count - 1) : bytes
        guard let first = line.firstIndex(of: 0x20),
            first > 0,
            let second = line.part(first + 1..<line.count).firstIndex(of: 0x20),
            line.part(0..<first).allSatisfy(\.isTokenByte),
            let version = Self.version(line.part(first + second + 2..<line.count))
        else {
            throw .malformed
        }

        method = Self.method(line.part(0..<first))
        guard let target = RequestTarget(line.part(first + 1..<first + 1 + second), method: method) else {
            throw .malformed
        }

        self.target = target
        majorVersion = version.major
        minorVersion = version.minor
    }

    /// True for the first line of HTTP/2. Go's HTTP/1 server passes it to the handler.
    var isHTTP2Preface: Bool {
        majorVersion == 2 && minorVersion == 0 && method.name == "PRI" && target.rawPath.elementsEqual("*".utf8)
    }

    package static func version(_ text: UnsafeBufferPointer<UInt8>) -> (major: UInt8, minor: UInt8)? {
        guard text.count == 8,
            text.starts(with: "HTTP/".utf8),
            text[6] == UInt8(ascii: ".")
        else {
            return nil
        }
        guard text[5].isASCIIDigit, text[7].isASCIIDigit else { return nil }
        return (text[5] & 0x0f, text[7] & 0x0f)
    }

    private static func method(_ bytes: UnsafeBufferPointer<UInt8>) -> HTTPMethod {
        if bytes.elementsEqual("GET".utf8) {
            return .get
        }
        if bytes.elementsEqual("PUT".utf8) {
            return .put
        }

        return HTTPMethod(bytes.string)
    }
}

/// The properties of a request that determine how its connection is used.
package struct MessageFraming: Sendable {
    package enum Body: Equatable, Sendable {
        case none
        case length(Int)
        case chunked
    }

    var method: HTTPMethod
    var isHTTP11: Bool
    var body = Body.none
    /// True if the client waits for `100 Continue` before it sends the body.
    var expectsContinue = false
    /// True if the client's headers or HTTP version require closing the connection after the response.
    var wantsClose = false
    /// True if an HTTP/1.0 client requested keep-alive.
    var wantsHTTP10KeepAlive = false
    /// True if the rest of the body was not read, so that the connection cannot serve another request.
    package var mustClose = false

    package init(method: HTTPMethod = .get, isHTTP11: Bool = true) {
        self.method = method
        self.isHTTP11 = isHTTP11
    }
}

/// The response to an invalid or unsupported request. No handler runs, and the connection closes afterwards.
///
/// Status codes and messages match Go's `net/http` 1.20, `(*conn).serve`.
package struct HTTPProtocolError: Error, Equatable, Sendable {
    package let status: HTTPStatus
    /// Additional text after the status, in the status line and the body.
    package let detail: String?

    private init(_ status: HTTPStatus, _ detail: String? = nil) {
        self.status = status
        self.detail = detail
    }

    /// An invalid line, header, length or escape. Go's response doesn't distinguish them.
    static let malformed = HTTPProtocolError(.badRequest)
    static let missingHost = HTTPProtocolError(.badRequest, "missing required Host header")
    static let malformedHost = HTTPProtocolError(.badRequest, "malformed Host header")
    static let invalidHeaderName = HTTPProtocolError(.badRequest, "invalid header name")
    static let headTooLarge = HTTPProtocolError(.requestHeaderFieldsTooLarge)
    static let unsupportedTransferEncoding = HTTPProtocolError(.notImplemented)
    static let unsupportedVersion = HTTPProtocolError(.versionNotSupported, "unsupported protocol version")
    static let expectationFailed = HTTPProtocolError(.expectationFailed)

    /// The whole response. Like Go's, it usually has no `Content-Length` and ends when the connection closes.
    package var bytes: [UInt8] {
        if self == .expectationFailed {
            return Array("HTTP/1.1 417 Expectation Failed\r\nConnection: close\r\nContent-Length: 0\r\n\r\n".utf8)
        }

        let line = "\(status.code) \(status.reason ?? "")" + (detail.map { ": \($0)" } ?? "")
        let body = self == .unsupportedTransferEncoding ? "Unsupported transfer encoding" : line
        let fields = "Content-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n"
        return Array("HTTP/1.1 \(line)\r\n\(fields)\(body)".utf8)
    }
}
