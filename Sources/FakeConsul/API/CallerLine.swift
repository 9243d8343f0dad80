// SPDX-License-Identifier: MIT

/// Runs the body of a public call, and makes its error point at the caller's line.
package func called<Value>(
    at filePath: String,
    _ line: Int,
    isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Value
) async throws -> Value {
    do {
        return try await body()
    } catch let error as FakeConsulError {
        throw error.called(at: filePath, line)
    }
}

extension FakeConsulError {
    /// Returns the error with the caller's line. The report of `simulate` has its own places.
    func called(at filePath: String, _ line: Int) -> Self {
        SimulatedTask.current.get() == nil ? located(at: Location(filePath: filePath, line: line)) : self
    }
}
