// SPDX-License-Identifier: MIT

/// An HTTP response. The shell adds `Date`, `Content-Length` and `Connection`.
package struct Response: Sendable {
    package var status: HTTPStatus
    package var headers: HTTPHeaders
    package var body: [UInt8]

    package init(status: HTTPStatus = .ok, headers: HTTPHeaders = HTTPHeaders(), body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    package static func text(_ text: String, _ status: HTTPStatus) -> Response {
        Response(
            status: status,
            headers: HTTPHeaders([(.contentType, "text/plain; charset=utf-8")]),
            body: Array(text.utf8)
        )
    }

    package static let badGateway = text("the agent is not responding", .badGateway)
}
