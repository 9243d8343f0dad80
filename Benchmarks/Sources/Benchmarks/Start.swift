// SPDX-License-Identifier: MIT

import FakeConsul

#if canImport(Glibc)
import Glibc
#elseif canImport(Darwin)
import Darwin
#endif

/// Measures the duration of `FakeConsul.start` in this process, and of a Consul CLI command against it.
enum Start {
    static func run() async throws {
        var milliseconds: [Double] = []
        for _ in 0..<50 {
            let start = Load.now
            let consul = try await FakeConsul.start()
            milliseconds.append((Load.now - start) * 1000)
            await consul.stop()
        }

        let hundredths = Int((Benchmarks.median(milliseconds) * 100).rounded())
        print("in-process start: \(Double(hundredths) / 100) ms (median of \(milliseconds.count); target: <= 2 ms)")
        try await runCommand()
    }

    /// Times `consul kv get`, from process start to exit. The `fake-consul` executable must be in the same directory as
    /// this one.
    private static func runCommand() async throws {
        let path =
            CommandLine.arguments[0].split(separator: "/", omittingEmptySubsequences: false).dropLast().joined(
                separator: "/"
            ) + "/fake-consul"

        guard access(path, X_OK) == 0 else {
            return print("a client command: not measured, because fake-consul is not built")
        }

        let consul = try await FakeConsul.start()
        setenv("CONSUL_HTTP_ADDR", consul.address, 1)
        let milliseconds = (0..<50).map { _ in
            let start = Load.now
            let words = [path, "kv", "get", "-keys", "none"]
            var arguments = words.map { (word: String) -> UnsafeMutablePointer<CChar>? in strdup(word) } + [nil]
            defer { arguments.forEach { free($0) } }
            var process = pid_t()
            posix_spawn(&process, path, nil, nil, &arguments, environ)
            waitpid(process, nil, 0)
            return (Load.now - start) * 1000
        }

        await consul.stop()
        let tenths = Int((Benchmarks.median(milliseconds) * 10).rounded())
        print("a client command: \(Double(tenths) / 10) ms (median of \(milliseconds.count); target: <= 15 ms)")
    }
}
