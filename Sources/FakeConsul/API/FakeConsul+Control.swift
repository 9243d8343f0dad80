// SPDX-License-Identifier: MIT

/// The tasks that the Swift API shares with the control API.
extension FakeConsul {
    /// Performs a task, and returns the JSON that the control API would send.
    @discardableResult
    package func perform(_ task: ControlTask) async throws -> JSONValue {
        let response: Response = try await loop.suspend(for: "a test helper") { host, resume in
            let run = host.control.start(task, on: host) { resume(.success($0)) }
            return { [weak host] in host?.control.cancel(task: run) }
        }

        guard response.status == .ok else {
            let reason = String(decoding: response.body, as: UTF8.self)
            throw response.status.code >= 500
                ? FakeConsulError(.errorResponse, reason, status: response.status.code) : FakeConsulError(reason)
        }
        return JSONValue.reading(response.body) ?? .null
    }

    /// Returns when the operation that has just been performed has taken effect. Inside `simulate`, returns at once.
    package func settle(after operation: ControlOperation) async throws {
        guard loop.simulation == nil, let settling = world.settling(after: operation) else { return }
        try await perform(.settle(settling, Response()))
    }

    /// Advances the clock until the cluster has recovered from the faults that have ended.
    package func recover() async throws {
        try await perform(.recover)
    }
}
