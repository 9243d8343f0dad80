// SPDX-License-Identifier: MIT

/// A task that a run has spawned, such as the body or a process. It is the origin of all tasks that it starts, and
/// those that aren't detached inherit it as a task-local value.
final class SimulatedTask: Sendable {
    /// The task's purpose, which decides whether its requests are those of the code under test.
    enum Role {
        /// Its typed helpers set up and inspect data, and its other requests count.
        case body
        /// All its requests count.
        case spawned
        /// None of its requests count.
        case invariant
    }

    static let current = TaskLocal<SimulatedTask?>(wrappedValue: nil)

    /// The task's name in messages, such as `the task spawned at OrderTests.swift:12`.
    let name: String
    let role: Role
    let process: ProcessIncarnation?
    let hasRunEnded: Locked<Bool>

    init(_ name: String, role: Role, in process: ProcessIncarnation? = nil, on scheduler: TaskScheduler) {
        self.name = name
        self.role = role
        self.process = process
        hasRunEnded = scheduler.hasEnded
    }

    func start(on scheduler: TaskScheduler, _ operation: @escaping @Sendable () async -> Void) -> Task<Void, Never> {
        // The new task must not extend its parent's lifetime.
        TaskLifetime.current.withValue(nil) {
            Self.current.withValue(self) { Task(executorPreference: scheduler, operation: operation) }
        }
    }
}

/// A task-local value that is deallocated when a task and all that have inherited it have ended. This is how a run
/// notices a `Task { }` that it can't see otherwise.
final class TaskLifetime: Sendable {
    static let current = TaskLocal<TaskLifetime?>(wrappedValue: nil)

    private let onEnd: @Sendable () -> Void

    init(onEnd: @escaping @Sendable () -> Void) {
        self.onEnd = onEnd
    }

    deinit {
        onEnd()
    }
}

/// A line in the user's code.
package struct CallSite: Sendable, CustomStringConvertible {
    private let fileID: StaticString
    private let line: UInt

    package init(_ fileID: StaticString, _ line: UInt) {
        self.fileID = fileID
        self.line = line
    }

    /// The file's name and the line: `OrderTests.swift:12`.
    package var description: String { "\(fileID.description.split(separator: "/").last ?? ""):\(line)" }
}
