// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct StallDetectorTests {
    @Test func watchdog_warnsOnce_whenThereIsNoProgress() throws {
        let monitor = StallDetector(RunSchedule(seed: 7))
        let scheduler = TaskScheduler(on: try EventLoop(), runtime: nil, schedule: RunSchedule(seed: 7))
        let seconds = 0..<3 * StallDetector.secondsUntilWarning
        for _ in seconds {
            monitor.recordProgress(in: SimulatedTask("the worker", role: .spawned, on: scheduler))
            expectNil(monitor.countSecond())
        }

        let warnings = seconds.compactMap { _ in monitor.countSecond() }
        expectEqual(warnings.count, 1)
        expect(warnings.joined(), contains: "seed 7 has made no progress for 10 seconds, in the worker.")
    }

    // On macOS, the tests are a bundle, which cannot run by itself.
    #if !canImport(ObjectiveC)
    /// Repeats itself in a child process. There, one seed traps while a later one is running.
    @Test(.live) func trap_printsTheSeedOfItsOwnThread() async throws {
        guard Environment["TRAP_IN_SIMULATION"] == nil else { return try await trapBesideAnotherSeed() }

        let command = [
            CommandLine.arguments[0], "--testing-library", "swift-testing", "--filter", "trap_printsTheSeed",
        ]
        let environment = ["TRAP_IN_SIMULATION": "1", "SWIFT_BACKTRACE": "enable=no"]
        let outcome = try await TestProcess(command, environment: environment).wait()
        expectNotEqual(outcome.status, 0)
        expect(outcome.errors, contains: "seed 3 crashed. Reproduce it with FAKE_CONSUL_SEED=3")
        expect(!outcome.errors.contains("seed 4 crashed"))
    }

    /// Repeats itself in a child process, with a handler in place of that of Swift's backtracer.
    @Test(.live) func earlierHandler_runsWithItsSignalUnblocked() async throws {
        if Environment["TRAP_IN_SIMULATION"] != nil {
            var action = sigaction()
            action.sa_flags = SA_SIGINFO | SA_NODEFER
            action.handler = { number, _, _ in
                var blocked = sigset_t()
                pthread_sigmask(SIG_BLOCK, nil, &blocked)
                _exit(sigismember(&blocked, number) == 0 ? 42 : 43)
            }
            sigaction(SIGSEGV, &action, nil)
            try await simulate(seed: 3) { _ in raise(SIGSEGV) }
            return
        }

        let command = [CommandLine.arguments[0], "--testing-library", "swift-testing", "--filter", "earlierHandler_"]
        let outcome = try await TestProcess(command, environment: ["TRAP_IN_SIMULATION": "1"]).wait()
        expect(outcome.errors, contains: "seed 3 crashed")
        expectEqual(outcome.status, 42)
    }

    private func trapBesideAnotherSeed() async throws {
        try await simulate(seed: 3) { _ in
            let hasOtherStarted = Locked(false)
            Threads.start {
                Task {
                    try await simulate(seed: 4) { _ in
                        hasOtherStarted { $0 = true }
                        pause()
                    }
                }
            }

            while !hasOtherStarted({ $0 }) {
                usleep(1000)
            }
            preconditionFailure("planted")
        }
    }
    #endif
}
