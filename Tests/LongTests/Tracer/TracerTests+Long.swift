// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulTracer
@testable import Scenarios
@testable import TracerTests

extension TracerTests {
    /// The runs compete for one CPU, so that the kernel preempts their threads and their tracers at any point.
    @Test func idleDetection_neverMovesTheClockOfABusyProgram() {
        let scripts = (0..<20).map { "\(probe) stress $TMPDIR/\($0)" }
        expectEqual(Set(Threads.map(scripts) { TracedRun.runScript($0) }), ["ok"])
    }

    @Test(arguments: ["while :; do :; done", "while :; do echo; done", "while :; do (:); done"])
    func programThatNeverSleeps_isNamed(script: String) {
        var run = TracedRun()
        run.maxBusyTime = .milliseconds(100)
        expect(TracedRun.runScript(script, with: run), contains: "of CPU time without sleeping")
    }
}
