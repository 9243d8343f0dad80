// SPDX-License-Identifier: MIT

import Foundation

/// The reason why a request to Consul failed.
public enum ConsulError: Error {
    /// Consul responded with an error.
    case status(Int, message: String)
    /// The response didn't arrive in time. The request may have taken effect.
    case timedOut
    /// The connection failed, or the response was malformed. The request may have taken effect.
    case transport(any Error)

    /// True if the same request may succeed later. Other errors, such as a missing ACL permission, need an operator.
    var isTransient: Bool {
        guard case .status(let status, _) = self else { return true }

        if PlantedBug.current == .retriesOnlyOn500 {
            return status == 500
        }

        // Consul's rate limits respond with 429 and 503, and proxies with 502 and 504.
        return status == 429 || status >= 500
    }
}

/// Adds timeouts and JSON decoding to a transport.
struct ConsulClient<ClockType: Clock<Duration>>: Sendable {
    let transport: any ConsulTransport
    let clock: ClockType

    /// Sends a request. A paused or overloaded agent accepts connections but never responds, so a timeout is required.
    ///
    /// - Throws: `ConsulError` or `CancellationError`.
    func send(_ method: String, _ target: String, body: String = "", timeout: Duration) async throws -> HTTPResponse {
        let request = HTTPRequest(method: method, target: target, body: Array(body.utf8))

        return try await withThrowingTaskGroup(of: HTTPResponse.self) { group in
            group.addTask {
                do {
                    return try await transport.execute(request)
                } catch {
                    try Task.checkCancellation()
                    throw ConsulError.transport(error)
                }
            }
            group.addTask {
                try await clock.sleep(for: timeout)
                throw ConsulError.timedOut
            }

            defer { group.cancelAll() }
            guard let response = try await group.next() else { throw CancellationError() }
            return response
        }
    }
}

extension HTTPResponse {
    /// Throws unless the status is 200.
    func checkStatus() throws(ConsulError) {
        guard status == 200 else { throw .status(status, message: String(decoding: body, as: UTF8.self)) }
    }

    /// Decodes the JSON of a successful response.
    func decode<Value: Decodable>(_ type: Value.Type) throws(ConsulError) -> Value {
        try checkStatus()

        do {
            return try JSONDecoder().decode(type, from: Data(body))
        } catch {
            throw .transport(error)
        }
    }
}

extension String {
    /// The string, percent-encoded for use in a URL's path.
    var pathEncoded: String { addingPercentEncoding(withAllowedCharacters: .urlPathAllowed) ?? self }
}
