// SPDX-License-Identifier: MIT

/// The tasks that a test has started with `spawn`, and their errors. May be used from any thread.
package final class OwnedTasks: Sendable {
    private struct Entry {
        let number: Int
        let location: FakeConsulError.Location
        /// Nil while the task is being created.
        var task: Task<Void, Never>?
        var hasStarted = false
    }

    private struct State {
        var running: [Entry] = []
        var lastNumber = 0
        var failures: [FakeConsulError] = []
        var isCancelled = false
    }

    private let state = Locked(State())

    /// The tasks that have not ended yet.
    var running: [Task<Void, Never>] { state { $0.running.compactMap(\.task) } }
    /// The line that has started the oldest of them.
    var firstLocation: FakeConsulError.Location? { state { $0.running.first?.location } }
    /// False while a task still waits for its first thread.
    var haveStarted: Bool { state { $0.running.allSatisfy(\.hasStarted) } }
    /// The errors so far, oldest first.
    var failures: [FakeConsulError] { state { $0.failures } }

    /// Starts a task. Its error only counts if it hasn't been cancelled, because clients report that in many ways.
    func start(
        at location: FakeConsulError.Location,
        _ operation: sending @escaping () async throws -> Void
    ) -> Task<Void, Never> {
        let number: Int = state { state in
            state.lastNumber += 1
            state.running.append(Entry(number: state.lastNumber, location: location))
            return state.lastNumber
        }

        let task = Task {
            self.update(number) { $0.hasStarted = true }
            do {
                try await operation()
            } catch {
                self.record(error, at: location)
            }
            self.state { state in state.running.removeAll { $0.number == number } }
        }

        update(number) { $0.task = task }
        if state({ $0.isCancelled }) {
            task.cancel()
        }
        return task
    }

    private func update(_ number: Int, _ change: (inout Entry) -> Void) {
        state { state in
            if let index = state.running.lastIndex(where: { $0.number == number }) {
                change(&state.running[index])
            }
        }
    }

    private func record(_ error: any Error, at location: FakeConsulError.Location) {
        guard !Task.isCancelled else { return }

        let failure = FakeConsulError(.taskFailed, "the spawned task threw \(error)").located(at: location)
        state { $0.failures.append(failure) }
    }

    /// Throws the error of the first task that has failed.
    package func checkNoneHasFailed() throws(FakeConsulError) {
        if let failure = failures.first {
            throw failure
        }
    }

    /// Cancels all tasks, including those that start later.
    func cancel() {
        state { $0.isCancelled = true }
        for task in running {
            task.cancel()
        }
    }

    /// Forgets the tasks of a test that has ended, and their errors.
    func reset() {
        state { $0 = State(lastNumber: $0.lastNumber) }
    }
}
