// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// Runs unchanged Linux programs in the virtual time and on the network of a testbed.
package struct TracedRun: Sendable {
    /// The index of the CPU that the run uses, among those that the process may use.
    package var processor = 0
    /// The CPU time that the programs may use without sleeping.
    package var maxBusyTime = Duration.seconds(30)
    /// The certificate for the agents' HTTPS port.
    package var tls = TLSMaterial()
    /// The same for all runs of an exam.
    package var sharedFiles: SharedFiles?
    package var isCancelled: @Sendable () -> Bool = { false }

    package init() {}

    #if os(Linux) && arch(x86_64)
    /// The number of runs that can be performed in parallel.
    package static var processors: Int { IdleDetector.processors.count }

    /// Changes the settings of the whole process. Call it on the main thread, before any other thread starts.
    package static func prepareProcess() {
        Tracer.prepareProcess()
    }

    /// Performs the run, and kills all its processes. It needs a thread of its own, which it binds to one CPU.
    ///
    /// - Parameter begin: starts the work, which calls `done` once. A gap can end the run before that.
    package func perform(
        on testbed: EmbeddedTestbed,
        begin: (any ProgramHost, _ done: @escaping () -> Void) -> Void
    ) -> RunRemarks {
        defer { testbed.cancelTimers() }

        do {
            let tracer = try Tracer(self, on: testbed)
            begin(tracer) { [weak tracer] in tracer?.stop() }
            return tracer.run()
        } catch {
            return RunRemarks(gaps: ["the tracer cannot start: \(error.message)"])
        }
    }
    #else
    package static let processors = 1

    package static func prepareProcess() {}

    package func perform(
        on testbed: EmbeddedTestbed,
        begin: (any ProgramHost, _ done: @escaping () -> Void) -> Void
    ) -> RunRemarks {
        RunRemarks(gaps: [Self.otherPlatform])
    }
    #endif
}

// MARK: The self-test

extension TracedRun {
    /// If the tracer takes the busy pipelines for idle, the clock jumps before the second `date`.
    private static let selfTestScript = """
        sleep 60 & a=$(date +%s)
        for i in 1 2 3 4 5 6 7 8; do echo $i | { read x; echo $x; } | { read x; }; done
        b=$(date +%s); wait; echo $((b - a)) $(($(date +%s) - a))
        """

    /// False if the platform or its security policy rules out tracing. Unlike the self-test, it hides no bug of ours.
    package static let isPermitted: Bool = {
        let output = runScript("")
        return ![otherPlatform, "cannot trace", "the tracer cannot"].contains(where: output.hasPrefix)
    }()

    private static let otherPlatform = "this is another platform"

    /// Runs a shell script in virtual time. Returns the reason why that doesn't work here; nil if it does.
    package static func selfTest() -> String? {
        let output = runScript(selfTestScript)
        return output == "0 60" ? nil : !isPermitted ? output : "its self-test got \(GoQuote.quote(output))"
    }

    /// Returns the output of a script beside a single agent, followed by the gaps and notes.
    static func runScript(_ script: String, variables: [String] = [], with run: TracedRun = TracedRun()) -> String {
        Threads.map([script]) { script in
            guard let configuration = try? EmbeddedTestbed.configuration("", simulation: .null) else { return "" }

            var lines: [String] = []
            let result = run.perform(on: .forPrograms(configuration, seed: 1)) { host, done in
                var launch = ProgramLaunch(["/bin/sh", "-c", script], as: .program, agent: 0) { _, output in
                    lines = output.split(separator: "\n").map(String.init)
                    done()
                }
                launch.variables = variables
                launch.limit = .seconds(3_600)
                host.start(launch)
            }
            return (lines + result.gaps + result.notes).joined(separator: "\n")
        }[0]
    }
}

/// Notices the files through which copies of a program affect each other, although they have separate machines.
package final class SharedFiles: Sendable {
    private let start = WallClock().now
    /// The first reader of each file that has changed since the start.
    private let readers = Locked<[String: String]>([:])

    private static let maxFiles = 100_000

    package init() {}

    /// Records that a copy reads a file. Returns true if the file has changed, and another copy reads it too.
    func record(_ path: String, readBy reader: String) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return false }

        let time = Platform.modificationTime(of: status)
        let changedAt = Instant(nanoseconds: Int64(time.tv_nsec)) + .seconds(time.tv_sec)
        guard changedAt > start, changedAt <= WallClock().now else { return false }

        return readers { readers in
            if readers[path] == nil, readers.count < Self.maxFiles {
                readers[path] = reader
            }
            return readers[path] ?? reader != reader
        }
    }
}
