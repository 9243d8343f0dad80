// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Starts a task that the test owns, such as your client's main loop.
    ///
    /// ```swift
    /// consul.spawn { try await watcher.run() }
    /// try await consul.wait(for: .blockedQueries(1))
    /// ```
    ///
    /// If the task throws, the test fails with the code ``FakeConsulError/Code/taskFailed``. When the test ends, the
    /// task is cancelled, and can still send requests to clean up. In a suite that shares its cluster, the task belongs
    /// to the current test. Inside `simulate`, this is the same as ``Simulation/spawn(fileID:line:_:)``.
    ///
    /// - Returns: the task. Cancel it to stop it earlier; errors that it throws afterwards are ignored.
    @discardableResult
    public nonisolated func spawn(
        fileID: StaticString = #fileID,
        filePath: String = #filePath,
        line: UInt = #line,
        @_inheritActorContext @_implicitSelfCapture _ operation:
            sending @escaping @isolated(any) () async throws ->
            Void
    ) -> Task<Void, Never> {
        if let run = callersRun {
            return Simulation(consul: self, run: run).spawn(fileID: fileID, line: line) { try await operation() }
        }

        presence.recordClient()
        return tasks.start(at: .init(filePath: filePath, line: Int(line))) {
            try await self.withTestScope { try await operation() }
        }
    }

    /// The real time for which the end of a test waits for tasks that may be about to throw.
    private static let maxTimeBeforeCancellation = Duration.seconds(1)

    /// Lets the spawned tasks react to the test's last step, cancels them, and waits until they have cleaned up.
    ///
    /// - Throws: `FakeConsulError` if a task has failed, or stays busy after its cancellation.
    func endTasks() async throws(FakeConsulError) {
        var isIdle = false
        repeat {
            isIdle = (try? await awaitTasks(givingUpAfter: Self.maxTimeBeforeCancellation)) ?? true
        } while !isIdle && !tasks.haveStarted

        let error = await cancelTasks()
        try tasks.checkNoneHasFailed()
        if let error {
            throw error
        }
    }

    /// Cancels the spawned tasks, and returns an error if one stays busy.
    ///
    /// A task may also wait for something that ignores the cancellation, such as a future of SwiftNIO. That is no
    /// error: the task ends when its connection closes.
    func cancelTasks() async -> FakeConsulError? {
        tasks.cancel()
        do {
            while try await awaitTasks(givingUpAfter: nil), tasks.firstLocation != nil, hasRequestInTransit {
                try await letTimePass(.milliseconds(1))
            }
        } catch let error as FakeConsulError where error.code == .timedOut {
            let reason = "the spawned task has not ended after its cancellation: \(error.reason)"
            return tasks.firstLocation.map { FakeConsulError(.taskFailed, reason).located(at: $0) }
        } catch {
            // The simulation has stopped, or the test was cancelled.
        }
        return nil
    }

    /// True if a response only needs a moment of real time, during which the client looks idle.
    private var hasRequestInTransit: Bool {
        guard !host.clock.virtual.isPaused else { return false }
        return world.cluster.nextStepOfRequests(upTo: now + .seconds(1), includingDelays: false) != nil
    }

    /// Waits until the spawned tasks have ended, or no code can run. Returns false after the timeout, in real time.
    private func awaitTasks(givingUpAfter timeout: Duration?) async throws -> Bool {
        let running = tasks.running
        guard !running.isEmpty else { return true }

        try Task.checkCancellation()
        try runningHost().clock.clients.recordActivity()
        let waiting = Task { try await advance(.nextEvent(limit: now), givingUpAfter: timeout) }
        Task {
            for task in running {
                await task.value
            }
            waiting.cancel()
        }

        do {
            return try await withTaskCancellationHandler {
                try await waiting.value
            } onCancel: {
                waiting.cancel()
            }
        } catch is CancellationError where !Task.isCancelled {
            return true
        }
    }
}
