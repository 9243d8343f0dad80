// SPDX-License-Identifier: MIT

import FakeConsulLibC
import Foundation

@testable import FakeConsul

/// A program that a test has started.
///
/// Tests don't use Foundation's `Process`. On Linux, it can crash the test process as it starts a program
/// (swiftlang/swift-corelibs-foundation#5472, present in Swift 6.3.1).
struct TestProcess {
    struct Outcome {
        /// The exit status, or 128 plus the number of the signal that terminated the program.
        let status: Int32
        let output: String
        let errors: String
    }

    private let child: ChildProcess
    /// The folder with the files `input`, `output` and `errors`.
    private let files = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID())")

    /// Redirects the standard streams, and closes all other descriptors, which belong to other tests.
    private static let launcher = """
        exec < "$1/input" > "$1/output" 2> "$1/errors"
        for path in /dev/fd/*; do
            [ "${path##*/}" -le 2 ] || eval "exec ${path##*/}>&-"
        done
        cd "$2" && shift 2 && exec "$@"
        """

    /// - Parameters:
    ///   - command: the program's path, and its arguments.
    ///   - environment: variables on top of those of the tests.
    ///   - input: the standard input.
    ///   - folder: the working directory; by default that of the tests.
    init(_ command: [String], environment: [String: String] = [:], input: String = "", in folder: URL? = nil) throws {
        try FileManager.default.createDirectory(at: files, withIntermediateDirectories: true)
        try Data(input.utf8).write(to: files.appendingPathComponent("input"))

        var variables = ProcessInfo.processInfo.environment
        // A failure that an earlier test run has left behind would change a search.
        variables["FAKE_CONSUL_CACHE"] = "off"
        variables["FAKE_CONSUL_IGNORE_OVERLOAD"] = "1"
        // A real Consul, or the agent of another test, may listen at port 8500.
        variables["FAKE_CONSUL_DEFAULT_PORT"] = "0"
        variables.merge(environment) { $1 }
        child = try ChildProcess(
            inForeground: ["/bin/bash", "-c", Self.launcher, "bash", files.path, folder?.path ?? "."] + command,
            environment: variables.map { "\($0)=\($1)" }
        )
    }

    /// Waits until the program has exited. Must be called once, unless `terminate` is called.
    func wait() async throws -> Outcome {
        defer { try? FileManager.default.removeItem(at: files) }

        while true {
            if let status = child.collectStatus() {
                return Outcome(status: status, output: try text(of: "output"), errors: try text(of: "errors"))
            }

            do {
                try await Task.sleep(for: .milliseconds(10))
            } catch {
                ChildProcess.send(SIGKILL, to: child.id)
                throw error
            }
        }
    }

    /// Sends SIGTERM, and returns immediately.
    func terminate() {
        ChildProcess.send(SIGTERM, to: child.id)
        Task { try? await wait() }
    }

    private func text(of name: String) throws -> String {
        String(decoding: try Data(contentsOf: files.appendingPathComponent(name)), as: UTF8.self)
    }
}
