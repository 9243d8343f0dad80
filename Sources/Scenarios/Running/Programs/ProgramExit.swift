// SPDX-License-Identifier: MIT

/// The exit of a replica, with everything that decides what it means for the run.
struct ProgramExit {
    enum Phase {
        case starting, running, ended
    }

    enum Kind {
        /// The file allows it, or a step has caused it.
        case expected
        /// The scenario can't begin.
        case failedStart
        /// The run fails.
        case unexpected
    }

    let status: Int32
    let phase: Phase
    var isJob = false
    /// True if the program's `restart` applies to this status.
    var restarts = false
    /// True if a step has asked the replica to exit.
    var wasTerminated = false
    /// True if a `signal` step has done that.
    var isAfterSignal = false
    /// The number of exits in a row that came soon after a start.
    var quickExits = 0
    var isDuringFault = false

    /// A program may exit a few times until another one is up.
    private static let maxStarts = 15

    var kind: Kind {
        let isInCrashLoop = phase == .starting && !isDuringFault && quickExits >= Self.maxStarts
        let couldNotStart = ShellCommand.launchFailures.contains(status) || isInCrashLoop && status != 0
        // After a signal, nothing would start a job again.
        let isExcused = wasTerminated && !(isJob && isAfterSignal)
        if isExcused || restarts && !couldNotStart || isJob && status == 0 {
            return .expected
        }

        switch phase {
        case .starting: return couldNotStart || !isDuringFault && !isJob ? .failedStart : .unexpected
        case .running: return .unexpected
        case .ended: return isJob ? .unexpected : .expected
        }
    }
}
