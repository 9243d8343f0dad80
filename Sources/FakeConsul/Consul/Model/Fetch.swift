// SPDX-License-Identifier: MIT

/// A GET request from a server for a document outside the simulation, such as the key set of an auth method.
package struct FetchRequest: Hashable, Sendable, BinaryRecord {
    var url = ""
    /// The CA certificates to trust, in PEM. Empty for the system's trust store.
    var caCertificates = ""

    mutating func fields(_ io: inout some BinaryFields) {
        io(&url, &caCertificates)
    }
}

/// The response to a `FetchRequest`, or the reason why there is none.
package struct FetchResult: Equatable, Sendable, BinaryRecord {
    /// The error of Go's HTTP client if no response was received; nil otherwise.
    var requestError: String?
    /// The error if the body is incomplete or too large; nil otherwise.
    var bodyError: String?
    /// The status code and reason phrase: `200 OK`.
    var status = ""
    var contentType = ""
    var body: [UInt8] = []

    var isOK: Bool { status.prefix { $0 != " " } == "200" }
    var text: String { String(decoding: body, as: UTF8.self) }

    /// Returns the result of a request whose connection is refused.
    package static func connectionRefused(_ request: FetchRequest) -> FetchResult {
        FetchResult(requestError: ClientURL.connectionRefusedError(to: request.url))
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&requestError, &bodyError)
        io(&status, &contentType, &body)
    }
}
