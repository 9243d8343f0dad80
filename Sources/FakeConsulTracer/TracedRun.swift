// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// Runs unchanged Linux programs in the virtual time and on the network of a testbed.
package struct TracedRun: Sendable {
    /// False to let the machines share the user's disk, as they do where the system forbids namespaces.
    var usesNamespaces = true
    /// False to protect that disk as on a kernel without Landlock.
    var usesLandlock = true
    /// The folder in which the programs run, unless it is our own working folder.
    package var directory = "."
    /// Writes the files that all programs need, and returns the variables that name them, as `NAME=value`.
    package var installFiles: @Sendable (any MachineDisks) throws -> [String] = { _ in [] }
    /// The index of the CPU that the run uses, among those that the process may use.
    package var processor = 0
    /// The CPU time that the programs may use without sleeping.
    package var maxBusyTime = Duration.seconds(30)
    /// The certificate for the agents' HTTPS port.
    package var tls = TLSMaterial()
    /// The file to which the tracer appends each stop of a thread, and each move of the clock.
    package var logPath: String?
    package var isCancelled: @Sendable () -> Bool = { false }
    /// Called if the tracer can't start, or can't start a program.
    var onSystemError: @Sendable (SystemError) -> Void = { _ in }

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
            // A weak reference would slow down each retain of the tracer.
            var running: Tracer? = tracer
            defer { running = nil }
            try tracer.open()
            begin(tracer) { running?.stop() }
            return tracer.run()
        } catch {
            (error as? SystemError).map(onSystemError)
            return RunRemarks(gaps: ["the tracer cannot start: \((error as? SystemError)?.message ?? "\(error)")"])
        }
    }
    #else
    package static let processors = 1

    package static func prepareProcess() {}

    package func perform(
        on testbed: EmbeddedTestbed,
        begin: (any ProgramHost, _ done: @escaping () -> Void) -> Void
    ) -> RunRemarks {
        onSystemError(SystemError(ENOSYS))
        return RunRemarks(gaps: ["this is another platform"])
    }
    #endif
}

// MARK: The self-test

/// The reason why programs can't run in virtual time.
package enum TracingError: Error, CustomStringConvertible {
    case unsupportedPlatform(reason: String)
    case failedSelfTest(output: String)

    package var description: String {
        switch self {
        case .unsupportedPlatform(let reason):
            "needs Linux on x86-64, where ptrace and seccomp are allowed, and no other tracer is attached (\(reason))"
        case .failedSelfTest(let output):
            "has failed its self-test with \(GoQuote.quote(output)), which may be a bug in fake-consul"
        }
    }
}

extension TracedRun {
    /// If the tracer takes the busy pipelines for idle, the clock jumps before the second `date`.
    private static let selfTestScript = """
        sleep 60 & a=$(date +%s)
        for i in 1 2 3 4 5 6 7 8; do echo $i | { read x; echo $x; } | { read x; }; done
        b=$(date +%s); wait; echo $((b - a)) $(($(date +%s) - a))
        """

    /// The errors with which a kernel or a security policy denies a system call. Any other one may be our mistake.
    private static let denials: Set<Int32> = [EPERM, EACCES, ENOSYS]

    /// Checks that a shell script runs in virtual time.
    package static func selfTest() throws(TracingError) {
        let isDenied = Locked(false)
        var run = TracedRun()
        run.usesNamespaces = false
        run.onSystemError = { error in isDenied { $0 = denials.contains(error.code) } }

        let output = runScript(selfTestScript, hasFolder: false, with: run)
        guard output != "0 60" else { return }
        throw isDenied({ $0 }) ? .unsupportedPlatform(reason: output) : .failedSelfTest(output: output)
    }

    /// Returns the output of a script beside a single agent, followed by the gaps and notes.
    ///
    /// - Parameter hasFolder: true to give the script a `TMPDIR`.
    static func runScript(
        _ script: String,
        variables: [String] = [],
        hasFolder: Bool = true,
        with run: TracedRun = TracedRun()
    ) -> String {
        Threads.map([script]) { script in
            guard let configuration = try? EmbeddedTestbed.configuration("", simulation: .null) else { return "" }

            var lines: [String] = []
            let result = run.perform(on: .forPrograms(configuration, seed: 1)) { host, done in
                var launch = ProgramLaunch(["/bin/sh", "-c", script], as: .program, agent: 0) { _, output in
                    lines = output.split(separator: "\n").map(String.init)
                    done()
                }
                let folder = hasFolder ? try? host.disks.makeFolder() : nil
                launch.variables = ProgramLaunch.merge(variables, over: folder.map { ["TMPDIR=" + $0.path] } ?? [])
                launch.limit = .seconds(3_600)
                host.start(launch)
            }
            lines += result.gaps + result.notes
            lines += result.refusedChange.map { [$0] } ?? []
            return lines.joined(separator: "\n")
        }[0]
    }
}
