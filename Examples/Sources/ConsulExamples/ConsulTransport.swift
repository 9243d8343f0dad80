// SPDX-License-Identifier: MIT

/// A connection to a Consul agent. Implement it with your HTTP client; the tests implement it with the simulator.
public protocol ConsulTransport: Sendable {
    /// Sends a request, and returns the response, whatever its status.
    ///
    /// - Throws: an error if there is no complete response, or as soon as the task is cancelled.
    func execute(_ request: HTTPRequest) async throws -> HTTPResponse
}

/// A request to Consul's HTTP API.
public struct HTTPRequest: Sendable {
    /// The HTTP method, such as `GET`.
    public var method: String
    /// The percent-encoded path and query.
    public var target: String
    /// The request's body.
    public var body: [UInt8]

    /// Creates a request.
    public init(method: String, target: String, body: [UInt8] = []) {
        self.method = method
        self.target = target
        self.body = body
    }
}

/// A response from Consul's HTTP API.
public struct HTTPResponse: Sendable {
    /// The HTTP status code.
    public var status: Int
    /// The value of the header `X-Consul-Index`, if the response has one.
    public var index: UInt64?
    /// The response's body.
    public var body: [UInt8]

    /// Creates a response.
    public init(status: Int, index: UInt64?, body: [UInt8]) {
        self.status = status
        self.index = index
        self.body = body
    }
}
