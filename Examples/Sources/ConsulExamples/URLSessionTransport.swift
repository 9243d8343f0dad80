// SPDX-License-Identifier: MIT

import Foundation

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// The production transport. One for AsyncHTTPClient has the same shape.
public struct URLSessionTransport: ConsulTransport {
    private let address: String

    /// Creates a transport for an agent's `host:port` or URL, as in `CONSUL_HTTP_ADDR`.
    public init(address: String) {
        self.address = address.contains("://") ? address : "http://" + address
    }

    /// Sends a request. The caller limits its time by cancelling the task.
    public func execute(_ request: HTTPRequest) async throws -> HTTPResponse {
        guard let url = URL(string: address + request.target) else { throw URLError(.badURL) }

        // The default timeout of a minute would cut blocking queries short.
        var outgoing = URLRequest(url: url, cachePolicy: .reloadIgnoringLocalCacheData)
        outgoing.timeoutInterval = 3_600
        outgoing.httpMethod = request.method
        outgoing.httpBody = request.body.isEmpty ? nil : Data(request.body)

        let (body, response) = try await URLSession.shared.data(for: outgoing)
        guard let response = response as? HTTPURLResponse else { throw URLError(.badServerResponse) }
        let index = response.value(forHTTPHeaderField: "X-Consul-Index").flatMap { UInt64($0) }
        return HTTPResponse(status: response.statusCode, index: index, body: Array(body))
    }
}
