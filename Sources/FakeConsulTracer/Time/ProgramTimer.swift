// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// An alarm, a POSIX timer, or the timer of a `timerfd`.
final class ProgramTimer {
    let clock: SharedClock
    private(set) var interval = Duration.zero

    /// The clock that absolute times refer to.
    private let clockID: clockid_t
    private let program: TracedProgram
    private let fire: (_ expirations: Int64) -> Void
    private var deadline: Instant?
    private var followsWallClock = false

    init(of program: TracedProgram, on clock: SharedClock, _ clockID: clockid_t, fire: @escaping (Int64) -> Void) {
        self.program = program
        self.clock = clock
        self.clockID = clockID
        self.fire = fire
    }

    var dueTime: Instant { program.isFrozen ? .latest : SharedClock.roundedUp(deadline ?? .latest) }
    /// Zero only if it is disarmed.
    var remainder: Duration { deadline.map { max(.microseconds(1), $0 - clock.time) } ?? .zero }

    /// - Parameter value: zero to disarm it.
    func set(_ value: Duration, interval: Duration = .zero, isAbsolute: Bool = false) {
        disarm()
        self.interval = interval
        followsWallClock = isAbsolute && SharedClock.isWallClock(clockID)
        if value > .zero {
            deadline = ((isAbsolute ? clock.origin(of: clockID) : nil) ?? clock.time) + value
            program.tracer.timers.append(self)
        }
    }

    /// Keeps the date at which it expires, after the wall clock has jumped ahead by this time.
    func followWallClock(by jump: Duration) {
        if followsWallClock {
            deadline = deadline.map { $0 - jump }
        }
    }

    func disarm() {
        deadline = nil
        program.tracer.timers.removeAll { $0 === self }
    }

    func expire() {
        guard let first = deadline, interval > .zero else {
            disarm()
            return fire(1)
        }

        let count = 1 + (program.tracer.testbed.now - first).nanoseconds / interval.nanoseconds
        deadline = first + interval * count
        fire(count)
    }
}

/// A `timerfd`. It has one message for the program while there are unread expirations.
final class TimerChannel: Channel {
    fileprivate(set) var timer: ProgramTimer?
    var expirations: Int64 = 0

    fileprivate func add(expirations count: Int64) {
        if expirations == 0 {
            deliver([UInt8](contentOf: count))
        }
        expirations += count
    }

    override func close() {
        timer?.disarm()
        super.close()
    }
}

/// The system calls for timers. Those on CPU time stay real.
extension Tracee {
    var posixTimer: ProgramTimer? { process.posixTimers[int(0)] }

    private func write(_ timer: ProgramTimer, as format: TimeFormat, to address: Int) throws {
        if address != 0 {
            try write(timer.interval, as: format, to: address)
            try write(timer.remainder, as: format, to: address &+ 16)
        }
    }

    private func set(_ timer: ProgramTimer, _ format: TimeFormat, new: Int, old: Int, isAbsolute: Bool = false) throws {
        let interval = new == 0 ? .zero : try duration(format, at: new)
        let value = new == 0 ? .zero : try duration(format, at: new &+ 16)
        try write(timer, as: format, to: old)
        timer.set(value, interval: interval, isAbsolute: isAbsolute)
    }

    func set(_ timer: ProgramTimer?) throws -> SystemCall.Action {
        let (flags, new, old) = (int(1), self[2], self[3])
        guard let timer else { return .proceed }

        try set(timer, .timespec, new: new, old: old, isAbsolute: flags & TIMER_ABSTIME != 0)
        return .result(0)
    }

    func get(_ timer: ProgramTimer?, as format: TimeFormat = .timespec) throws -> SystemCall.Action {
        let buffer = self[1]
        guard let timer else { return .proceed }

        try write(timer, as: format, to: buffer)
        return .result(0)
    }

    func setAlarm() -> SystemCall.Action {
        let seconds = int(0)
        let old = process.alarm.remainder
        process.alarm.set(.seconds(UInt32(bitPattern: seconds)))
        return .result(old == .zero ? 0 : max(1, Int(old.inSeconds.rounded())))
    }

    func setIntervalTimer() throws -> SystemCall.Action {
        let (kind, new, old) = (int(0), self[1], self[2])
        guard kind == ITIMER_REAL.rawValue else { return .proceed }

        try set(process.alarm, .timeval, new: new, old: old)
        return .result(0)
    }

    func getIntervalTimer() throws -> SystemCall.Action {
        let kind = int(0)
        return try get(kind == ITIMER_REAL.rawValue ? process.alarm : nil, as: .timeval)
    }

    /// The kernel checks the arguments and chooses the ID, but its timer is never armed.
    func createPOSIXTimer() throws -> SystemCall.Action {
        let (clockID, settings, buffer) = (int(0), self[1], self[2])
        guard clock.origin(of: clockID) != nil else { return .proceed }

        typealias SignalEvent = (value: Int, signal: Int32, notification: Int32, thread: pid_t)
        let event = settings == 0 ? nil : try read(SignalEvent.self, at: settings)
        return .then { [self] result in
            guard result == 0 else { return result }

            let timer: Int32 = try read(at: buffer)
            let notification = event.map { Int($0.notification) }
            let target = notification == SIGEV_THREAD_ID ? event?.thread : nil
            let thread = target.flatMap { tracer.realID(ofThread: $0, in: process) } ?? 0
            let value = event?.value ?? Int(timer)
            process.posixTimers[timer] = ProgramTimer(of: program, on: clock, clockID) { [id = process.id, program] _ in
                if notification != SIGEV_NONE {
                    tracer_signal_timer(id, thread, event?.signal ?? SIGALRM, timer, value)
                    program.tracer.recordSignal()
                }
            }
            return 0
        }
    }

    func deletePOSIXTimer() -> SystemCall.Action {
        process.posixTimers.removeValue(forKey: int(0))?.disarm()
        return .proceed
    }

    func createTimerDescriptor() throws -> SystemCall.Action {
        let (clockID, flags) = (int(0), int(1))
        guard clock.origin(of: clockID) != nil else { throw SystemError(EINVAL) }

        let channel = TimerChannel(of: program)
        channel.timer = ProgramTimer(of: program, on: clock, clockID) { [weak channel] in channel?.add(expirations: $0)
        }
        return .result(try tracer.channels.open(channel, in: self, flags: flags))
    }

    func setTimerDescriptor() throws -> SystemCall.Action {
        guard let channel = channel as? TimerChannel else { return .proceed }

        if channel.expirations > 0 {
            do {
                try inject(SYS_recvfrom, Int(descriptor), process.scratch, 8, MSG_DONTWAIT)
                channel.expirations = 0
            } catch is SystemError {
                // Another thread is just reading it.
            }
        }
        return try set(channel.timer)
    }
}
#endif
