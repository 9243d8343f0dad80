// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// Runs another program to completion, and collects its output.
enum Tool {
    /// Runs a program.
    ///
    /// - Parameters:
    ///   - arguments: the program's name or path, and its arguments.
    ///   - environment: the program's variables, as `NAME=value`.
    ///   - files: temporary files for the program. The last argument is the name of one of them.
    /// - Returns: the exit status, and what it wrote to standard output and standard error.
    static func run(
        _ arguments: [String],
        environment: [String] = Environment.all,
        on files: [(name: String, content: [UInt8])] = []
    ) throws(IOError) -> (status: Int32, output: String) {
        guard !files.isEmpty else { return try execute(arguments, environment) }

        let folder: TemporaryFolder
        do {
            folder = try TemporaryFolder(modeForRoot: 0o700)
        } catch {
            throw IOError(error.reason)
        }
        defer { folder.remove() }

        for file in files {
            try Files.replace("\(folder.path)/\(file.name)", with: file.content, syncs: false)
        }

        return try execute(arguments.dropLast() + ["\(folder.path)/\(arguments.last ?? "")"], environment)
    }

    private static func execute(
        _ arguments: [String],
        _ environment: [String]
    ) throws(IOError) -> (status: Int32, output: String) {
        let tag = ProcessTag()
        ExitCleanup.add(.marked(tag.number))
        defer { ExitCleanup.forget(.marked(tag.number)) }

        let child = try ChildProcess(arguments, environment: environment + [tag.variable])
        defer { closeDescriptor(child.output) }
        var output: [UInt8] = []
        while true {
            guard let bytes = child.read(maxBytes: 64 << 10) else {
                var event = pollfd(fd: child.output, events: Int16(POLLIN), revents: 0)
                poll(&event, 1, -1)
                continue
            }

            if bytes.isEmpty {
                break
            }

            output += bytes
        }

        while true {
            if let status = child.collectStatus() {
                return (status, String(decoding: output, as: UTF8.self))
            }
            usleep(1_000)
        }
    }
}
