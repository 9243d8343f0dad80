// SPDX-License-Identifier: MIT

import Foundation

/// The built command, run as its users run it.
enum BuiltCommand {
    struct Outcome {
        let status: Int32
        let output: String
        let errors: String
    }

    /// The executable is next to the test bundle.
    static let path: String = {
        let bundle = Bundle.allBundles.first { $0.bundlePath.hasSuffix(".xctest") }?.bundleURL
        let folder = bundle ?? URL(fileURLWithPath: CommandLine.arguments[0])
        return folder.deletingLastPathComponent().appendingPathComponent("fake-consul").path
    }()

    /// Runs the command to completion.
    ///
    /// - Parameters:
    ///   - environment: variables on top of those of the tests.
    ///   - input: the standard input.
    ///   - folder: the working directory; by default that of the tests.
    static func run(
        _ arguments: [String],
        environment: [String: String] = [:],
        input: String = "",
        in folder: URL? = nil
    ) async throws -> Outcome {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: path)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.merging(environment) { $1 }
        process.currentDirectoryURL = folder ?? process.currentDirectoryURL
        let output = Pipe()
        let errors = Pipe()
        let source = Pipe()
        process.standardOutput = output
        process.standardError = errors
        process.standardInput = source

        // Input and output fit into the pipes, so they can be written before the run and read after it.
        source.fileHandleForWriting.write(Data(input.utf8))
        try source.fileHandleForWriting.close()
        let status = try await withCheckedThrowingContinuation { continuation in
            process.terminationHandler = { continuation.resume(returning: $0.terminationStatus) }
            do {
                try process.run()
            } catch {
                continuation.resume(throwing: error)
            }
        }

        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        let message = String(decoding: errors.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        return Outcome(status: status, output: text, errors: message)
    }
}
