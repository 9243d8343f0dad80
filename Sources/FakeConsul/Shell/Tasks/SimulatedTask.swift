// SPDX-License-Identifier: MIT

/// The task-local value that marks a task of a simulation.
///
/// Child tasks and unstructured tasks inherit it, so it is deallocated only when all of them have ended. This is how a
/// run notices a `Task { }` that it can't see otherwise.
final class SimulatedTask: Sendable {
    static let current = TaskLocal<SimulatedTask?>(wrappedValue: nil)

    /// The task's name in messages, such as `the task spawned at OrderTests.swift:12`.
    let name: String
    private let onEnd: @Sendable () -> Void

    init(_ name: String, onEnd: @escaping @Sendable () -> Void) {
        self.name = name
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
