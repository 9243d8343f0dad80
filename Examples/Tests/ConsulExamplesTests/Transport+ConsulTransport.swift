// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul

/// This is all that it takes to connect the code under test to the simulator.
extension FakeConsul.Transport: ConsulTransport {
    public func execute(_ request: HTTPRequest) async throws -> HTTPResponse {
        let response = try await send(request.method, request.target, body: request.body)
        return HTTPResponse(status: response.status, index: response.index, body: response.body)
    }
}
