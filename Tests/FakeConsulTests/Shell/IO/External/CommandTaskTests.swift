// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

@Suite(.live)
struct CommandTaskTests {
    /// Runs a command, and consumes each chunk of its output immediately.
    ///
    /// - Parameter limit: the amount of output after which nothing more is consumed.
    private func events(of command: RemoteCommand, until limit: Int = .max) -> [RemoteCommandEvent] {
        let loop = makeEventLoop()
        loop.timeouts = .unlimited
        var events: [RemoteCommandEvent] = []
        let tasks = ExternalTasks(loop: loop)
        let id = CommandID(number: 1)
        tasks.perform(.run(command), of: id) { item in
            events.append(item)
            switch item {
            case .output where events.count < limit: tasks.perform(.readMore, of: id) { _ in }
            case .output: loop.schedule(after: .milliseconds(20)) { loop.stop() }
            case .exit, .failed: loop.stop()
            }
        }

        let guardian = loop.schedule(after: .unlimited) { loop.stop() }
        loop.run()
        loop.cancel(guardian)
        tasks.cancelAll()
        return events
    }

    @Test(arguments: [
        RemoteCommand.line("echo out; echo err >&2; exit 3"),
        .program(["sh", "-c", "echo out; echo err >&2; exit 3"]),
        .script(Array("#!/bin/sh\necho out; echo err >&2; exit 3\n".utf8)),
    ])
    func command_reportsItsOutputAndStatus(_ command: RemoteCommand) {
        expectEqual(events(of: command), [.output(Array("out\nerr\n".utf8)), .exit(3)])
    }

    @Test func longOutput_comesInChunks() {
        let events = events(of: .line("head -c 10000 /dev/zero"))
        let sizes = events.map {
            if case .output(let piece) = $0 {
                piece.count
            } else {
                0
            }
        }
        expectEqual(sizes, [4096, 4096, 1808, 0])
    }

    /// A command with endless output blocks until its output is consumed.
    @Test func output_isHeldBack_untilItIsTaken() {
        expectEqual(events(of: .line("yes"), until: 3).count, 3)
    }

    @Test func failure_isReportedWithGosMessage() {
        expectEqual(
            events(of: .program(["/no/such"])),
            [.failed("fork/exec /no/such: no such file or directory")]
        )
        expectEqual(events(of: .line("kill -9 $$")), [.exit(-1)])
    }
}
