// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Calls a closure on the simulation's thread, with direct control over the simulation.
    ///
    /// - Parameter body: gets the simulation's event loop, and the environment variables with which programs find it.
    ///   It must call `done` exactly once, possibly later. Do not stop the simulation before then.
    /// - Returns: the value passed to `done`, or nil if the simulation has already stopped.
    package func withTestbed<Result: Sendable>(
        _ body:
            @escaping @Sendable (
                Testbed, EventLoop, _ variables: @escaping () -> [String], _ done: @escaping (Result) -> Void
            ) -> Void
    ) async -> Result? {
        guard let host = try? runningHost() else { return nil }

        return await withCheckedContinuation { continuation in
            let testbed = Testbed(host)
            host.after(.zero) {
                body(testbed, host.loop, { host.environmentForPrograms }) { continuation.resume(returning: $0) }
            }
            host.run()
        }
    }
}
