// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// A system call with a timeout. The kernel waits without one, and the tracer interrupts it at the virtual deadline.
struct TimedWait {
    enum Kind {
        case plain, select, sleep, clockSleep, futex, futexVector, messageQueue
    }

    private enum Timeout {
        case relative
        case absolute(clockid_t)
        /// The argument has another meaning.
        case none
    }

    /// The index of the timeout among the arguments.
    let argument: Int
    let format: TimeFormat
    /// The index of the argument that gets the remaining time.
    private let remainder: Int?
    private let error: Int32
    private let kind: Kind

    init(
        _ argument: Int,
        _ format: TimeFormat = .timespec,
        remainder: Int? = nil,
        error: Int32 = 0,
        kind: Kind = .plain
    ) {
        self.argument = argument
        self.format = format
        self.remainder = remainder
        self.error = error
        self.kind = kind
    }

    func begin(in thread: Tracee) throws -> SystemCall.Action {
        let clock = thread.clock
        let deadline: Instant
        var remainder = remainder
        var followsWallClock = false

        switch timeout(in: thread) {
        case .none:
            return .proceed
        case .relative:
            let duration = try thread.duration(format, at: thread[argument])
            guard duration > .zero else { return .proceed }
            deadline = thread.deadline(after: duration)
        case .absolute(let id):
            guard let origin = clock.origin(of: id) else { return .proceed }
            deadline = clock.deadline(at: origin + (try thread.duration(format, at: thread[argument])))
            remainder = nil
            followsWallClock = SharedClock.isWallClock(id)
        }

        let call = PendingCall(
            number: kind == .sleep || kind == .clockSleep ? SYS_pause : nil,
            arguments: [argument: format == .milliseconds ? -1 : 0],
            deadline: deadline,
            followsWallClock: followsWallClock,
            error: error,
            restart: kind == .messageQueue || kind == .futexVector ? .withRestartFlag : .withoutHandler
        ) { result in
            if let remainder, remainder == argument || result < 0 {
                try? thread.write(deadline - clock.time, as: format, to: thread[remainder])
            }
            if kind == .select, result == 0 {
                try clearSets(of: thread)
            }
            return result
        }
        return .observe(call)
    }

    private func timeout(in thread: Tracee) -> Timeout {
        switch kind {
        case .plain, .select, .sleep:
            return .relative
        case .clockSleep:
            guard thread.clock.origin(of: thread.int(0)) != nil else { return .none }
            return thread.int(1) & TIMER_ABSTIME == 0 ? .relative : .absolute(thread.int(0))
        case .futexVector:
            return .absolute(thread.int(4))
        case .messageQueue:
            return .absolute(CLOCK_REALTIME)
        case .futex:
            let lockPI2: Int32 = 13
            let clock = thread.int(1) & FUTEX_CLOCK_REALTIME == 0 ? CLOCK_MONOTONIC : CLOCK_REALTIME
            return switch thread.int(1) & ~(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME) {
            case FUTEX_WAIT: .relative
            case FUTEX_WAIT_BITSET, FUTEX_WAIT_REQUEUE_PI, lockPI2: .absolute(clock)
            case FUTEX_LOCK_PI: .absolute(CLOCK_REALTIME)
            default: .none
            }
        }
    }

    /// Empties the sets of a `select` that has timed out. Like the kernel, it stops at the end of the descriptor table.
    private func clearSets(of thread: Tracee) throws {
        var count = max(0, thread.int(0))
        if count > FD_SETSIZE {
            count = min(count, thread.status.field("FDSize").flatMap { Int32($0) } ?? 0)
        }
        for set in 1...3 where thread[set] != 0 {
            try thread.write(bytes: [UInt8](repeating: 0, count: (Int(count) + 63) / 64 * 8), to: thread[set])
        }
    }
}

/// The system calls with which threads wait for each other. They tell `IdleDetector` which ones can have woken.
extension Tracee {
    func useFutex() throws -> SystemCall.Action {
        let (address, operation, timeout) = (self[0], int(1), self[3])
        switch operation & ~(FUTEX_PRIVATE_FLAG | FUTEX_CLOCK_REALTIME) {
        case FUTEX_WAIT, FUTEX_WAIT_BITSET:
            futex = operation & FUTEX_PRIVATE_FLAG == 0 ? nil : address
        case FUTEX_WAKE, FUTEX_WAKE_BITSET:
            tracer.recordWakeUp(at: address)
        default:
            tracer.recordWakeUp(at: nil)
        }
        return timeout == 0 ? .proceed : try TimedWait(3, error: ETIMEDOUT, kind: .futex).begin(in: self)
    }

    func sendSignal() -> SystemCall.Action {
        tracer.recordSignal()
        return .proceed
    }

    /// A thread that keeps yielding waits for another one, which may in turn wait for the clock.
    func yield() -> SystemCall.Action {
        let now = tracer.testbed.now
        guard !yields.needsSleep(at: now) else {
            yields = BusyWait()
            let deadline = deadline(after: .microseconds(1))
            return .observe(PendingCall(number: SYS_pause, deadline: deadline, isSpinning: true) { _ in 0 })
        }

        yields.recordCheck(isEmpty: true, at: now)
        return .result(0)
    }
}
#endif
