// SPDX-License-Identifier: MIT

/// The task-local value that marks a task of a simulation.
///
/// Child tasks and unstructured tasks inherit it, so it is deallocated only when all of them have ended. This is how a
/// run notices a `Task { }` that it can't see otherwise.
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
    private let onEnd: @Sendable () -> Void

    init(_ name: String, role: Role, onEnd: @escaping @Sendable () -> Void) {
        self.name = name
        self.role = role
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
