// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import Scenarios

struct ProgramExitTests {
    @Test(arguments: [
        (ProgramExit(status: 0, phase: .running), ProgramExit.Kind.unexpected),
        (ProgramExit(status: 1, phase: .running, restarts: true), .expected),
        (ProgramExit(status: 1, phase: .running, wasTerminated: true), .expected),
        (ProgramExit(status: 1, phase: .ended), .expected),
        (ProgramExit(status: 0, phase: .running, isJob: true), .expected),
        (ProgramExit(status: 1, phase: .ended, isJob: true), .unexpected),
        (ProgramExit(status: 1, phase: .running, isJob: true, wasTerminated: true, isAfterSignal: true), .unexpected),
        (ProgramExit(status: 1, phase: .starting), .failedStart),
        (ProgramExit(status: 1, phase: .starting, isDuringFault: true), .unexpected),
        (ProgramExit(status: 127, phase: .starting, restarts: true), .failedStart),
        (ProgramExit(status: 1, phase: .starting, restarts: true, quickExits: 14), .expected),
        (ProgramExit(status: 1, phase: .starting, restarts: true, quickExits: 15), .failedStart),
        (ProgramExit(status: 1, phase: .starting, restarts: true, quickExits: 15, isDuringFault: true), .expected),
    ])
    func exit_isClassified(exit: ProgramExit, kind: ProgramExit.Kind) {
        expectEqual(exit.kind, kind)
    }
}
