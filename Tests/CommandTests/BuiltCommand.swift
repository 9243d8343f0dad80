// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation

@testable import FakeConsulHarness

/// The built command, run as its users run it.
enum BuiltCommand {
    typealias Outcome = TestProcess.Outcome

    /// The executable is next to the test bundle.
    static let path: String = URL(fileURLWithPath: TestProgram.current.productsFolder + "/fake-consul").path

    /// Runs the command to completion. The parameters are those of `TestProcess`.
    static func run(
        _ arguments: [String],
        environment: [String: String] = [:],
        input: String = "",
        in folder: URL? = nil
    ) async throws -> Outcome {
        try await TestProcess([path] + arguments, environment: environment, input: input, in: folder).wait()
    }
}

/// The result of a command that has a verdict, such as `scenario run`, `alerts test` or `exam`.
enum CommandVerdict: String, Sendable {
    case passed
    /// The command could not run.
    case error
    case failed
    case inconclusive
}

extension TestProcess.Outcome {
    /// The verdict that the exit status stands for, or nil for another status, such as that of a crash.
    var verdict: CommandVerdict? {
        switch status {
        case 0: CommandVerdict.passed
        case 1: CommandVerdict.error
        case 2: CommandVerdict.failed
        case 3: CommandVerdict.inconclusive
        default: nil
        }
    }
}
