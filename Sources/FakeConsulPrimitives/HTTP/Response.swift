// SPDX-License-Identifier: MIT

/// An HTTP response. The shell adds `Date`, `Connection`, and `Content-Length` or `Transfer-Encoding`.
package struct Response: Sendable {
    package var status: HTTPStatus
    package var headers: HTTPHeaders
    package var body: [UInt8]

    package init(status: HTTPStatus = .ok, headers: HTTPHeaders = HTTPHeaders(), body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    /// The size of the largest body whose length Go's server computes (`bufferBeforeChunkingSize`).
    package static let maxBufferedSize = 2048

    /// False if Go's server would send the head before it knows the length of the body.
    package var hasKnownLength: Bool { body.count <= Self.maxBufferedSize || headers[.contentLength] != nil }

    package static func text(_ text: String, _ status: HTTPStatus) -> Response {
        Response(
            status: status,
            headers: HTTPHeaders([(.contentType, "text/plain; charset=utf-8")]),
            body: Array(text.utf8)
        )
    }

    package static let badGateway = text("the agent is not responding", .badGateway)
}
