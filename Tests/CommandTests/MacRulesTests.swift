// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import Scenarios

/// The rules in which macOS differs, as far as any system can show them. `.ci/darwin/like-a-mac` imitates more.
struct MacRulesTests {
    @Test(arguments: [
        ["/b/debug/fake-consulPackageTests.xctest", "--testing-library", "swift-testing"],
        ["/b/debug/CommandTests-test-runner"],
        ["/x/swiftpm-testing-helper", "--test-bundle-path", "/b/debug/T.xctest/Contents/MacOS/T", "--filter", "a"],
        ["/x/xctest", "-XCTest", "All", "/b/debug/T.xctest"],
    ])
    func command_isFoundBesideTheTests(arguments: [String]) {
        expectEqual(TestProgram(arguments: arguments).productsFolder, "/b/debug")
    }

    @Test(.liveOverlapping) func command_raisesItsLimitOfOpenFiles() async throws {
        let script = #"ulimit -Sn 256 && exec "$0" run -- sh -c 'ulimit -Sn'"#
        let outcome = try await TestProcess(["/bin/sh", "-c", script, BuiltCommand.path]).wait()
        let limit = try require(Int(outcome.output.trimmingWhitespace()), "\(outcome)")
        expectGreaterThan(limit, 256)
    }

    @Test(.live) func program_hasChildren_withoutAListOfProcesses() {
        let loop = makeEventLoop()
        let program = RunningProgram(on: loop, tag: ProcessTag(), onLine: nil, onErrorLine: nil) { _, _ in loop.stop() }
        program.listProcesses = { [] }
        program.start(["/bin/sh", "-c", "sleep 100000 > /dev/null 2>&1 &"], Environment.all, inheritsStreams: false)
        loop.run()
        expect(program.hasChildren)
        program.kill()
    }
}
