// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The clock that the programs of one machine read, in memory that they share with the tracer.
///
/// Each read advances it slightly, so it can be up to 20 ms ahead of the simulation.
final class SharedClock {
    private let segment: Int32
    private let shared: UnsafeMutablePointer<tracer_clock>
    /// True if other users of the computer could find the memory.
    private let isExposed: Bool

    private static let maxLead = Duration.milliseconds(20)
    /// Deadlines are rounded up to this many nanoseconds, so that a loop with short sleeps stays affordable.
    private static let resolution: Int64 = 1_000_000

    init(in namespace: Namespace?, boot: Instant, now: Instant) throws(IOError) {
        // The namespace's first process has the same memory as we have, so it attaches the segment for us.
        func call(_ number: Int32, _ a: Int, _ b: Int = 0, _ c: Int = 0) throws(IOError) -> Int {
            let result = try namespace?.call("the clock", number, a, b, c) ?? systemCall(number, a, b, c)
            guard result >= 0 else { throw IOError("the clock: " + SystemError(Int32(-result)).message) }
            return result
        }

        isExposed = namespace == nil
        let segment = try call(SYS_shmget, 0, MemoryLayout<tracer_clock>.size, isExposed ? 0o600 : 0o666)
        // Linux keeps it until the last process has detached, and still lets others attach.
        defer { _ = try? call(SYS_shmctl, segment, Int(IPC_RMID)) }
        guard let shared = UnsafeMutablePointer<tracer_clock>(bitPattern: try call(SYS_shmat, segment)) else {
            throw IOError("the clock has no address")
        }

        self.segment = Int32(segment)
        self.shared = shared
        shared.pointee.boot = Int(boot.nanoseconds)
        advance(to: now)
    }

    deinit {
        shmdt(shared)
    }

    /// Returns the ID of the memory, and lets a process attach it even if it has another user.
    func share(with process: pid_t) -> Int {
        var owner = stat()
        var settings = shmid_ds()
        if isExposed, stat("/proc/\(process)", &owner) == 0, shmctl(segment, IPC_STAT, &settings) == 0 {
            settings.shm_perm.uid = owner.st_uid
            shmctl(segment, IPC_SET, &settings)
        }
        return Int(segment)
    }

    var time: Instant { Instant(nanoseconds: Int64(shared.pointee.time)) }
    var boot: Instant { Instant(nanoseconds: Int64(shared.pointee.boot)) }
    /// The time at which the wall clock was 0.
    var epoch: Instant { Instant(nanoseconds: Int64(shared.pointee.epoch)) }
    /// The wall clock's time since 1970.
    var wallTime: Duration { time - epoch }
    /// True if the simulation must catch up before the next read.
    var isAhead: Bool { shared.pointee.time > shared.pointee.limit }

    func advance(to now: Instant) {
        tracer_advance_clock(shared, Int(now.nanoseconds), Int((now + Self.maxLead).nanoseconds))
    }

    /// Sets the wall clock ahead of the simulation, but not back before 1970. Returns the size of its jump.
    @discardableResult
    func setOffset(_ offset: Duration) -> Duration {
        let former = epoch
        shared.pointee.epoch = min(-Int(offset.nanoseconds), shared.pointee.time)
        return former - epoch
    }

    static func isWallClock(_ clock: clockid_t) -> Bool {
        [CLOCK_REALTIME, CLOCK_REALTIME_COARSE, CLOCK_REALTIME_ALARM, CLOCK_TAI].contains(clock)
    }

    func read() -> Instant {
        Instant(nanoseconds: Int64(tracer_read_clock(shared)))
    }

    /// Returns the time at which a clock was 0; nil for CPU time, which stays real.
    func origin(of clock: clockid_t) -> Instant? {
        switch clock {
        case _ where Self.isWallClock(clock): epoch
        case CLOCK_MONOTONIC, CLOCK_MONOTONIC_RAW, CLOCK_MONOTONIC_COARSE, CLOCK_BOOTTIME, CLOCK_BOOTTIME_ALARM: boot
        default: nil
        }
    }

    /// Returns the time at which a wait for this one ends. It is always in the future.
    func deadline(at wanted: Instant) -> Instant {
        Self.roundedUp(max(wanted, time + .nanoseconds(1)))
    }

    static func roundedUp(_ time: Instant) -> Instant {
        time + .nanoseconds((resolution - time.nanoseconds % resolution) % resolution)
    }
}

/// The representation of a duration in a system call.
enum TimeFormat {
    /// The argument itself. The others are pointers.
    case milliseconds
    case timespec, timeval

    fileprivate var fractionsPerSecond: Int { self == .timeval ? 1_000_000 : 1_000_000_000 }
}

/// The system calls that read a clock. The vDSO makes them rare.
extension Tracee {
    func duration(_ format: TimeFormat, at argument: Int) throws -> Duration {
        guard format != .milliseconds else { return .milliseconds(Int32(truncatingIfNeeded: argument)) }

        let (seconds, fraction) = try read((Int, Int).self, at: argument)
        // Linux accepts more than a second in the microseconds of `select`.
        guard seconds >= 0, (0..<1_000_000_000).contains(fraction) else { throw SystemError(EINVAL) }
        return .seconds(seconds) + .nanoseconds(fraction * (1_000_000_000 / format.fractionsPerSecond))
    }

    /// Does nothing for a null pointer.
    func write(_ duration: Duration, as format: TimeFormat, to address: Int) throws {
        guard address != 0 else { return }

        let (seconds, rest) = Int(max(0, duration.nanoseconds)).quotientAndRemainder(dividingBy: 1_000_000_000)
        try write((seconds, rest / (1_000_000_000 / format.fractionsPerSecond)), to: address)
    }

    /// Reads the clock. A thread that polls it first waits for the simulation, so that its loop can end.
    private func readClock(_ finish: @escaping (Instant) throws -> Int) throws -> SystemCall.Action {
        let clock = clock
        guard clock.isAhead else { return .result(try finish(clock.read())) }

        let call = PendingCall(number: SYS_pause, deadline: clock.time, restart: .always, isSpinning: true) {
            $0 == 0 ? try finish(clock.read()) : $0
        }
        return .observe(call)
    }

    func getClockTime() throws -> SystemCall.Action {
        let (id, buffer) = (int(0), self[1])
        guard clock.origin(of: id) != nil else { return .proceed }

        return try readClock { [self] now in
            try write(now - (clock.origin(of: id) ?? now), as: .timespec, to: buffer)
            return 0
        }
    }

    func getTimeOfDay() throws -> SystemCall.Action {
        let (buffer, zone) = (self[0], self[1])
        return try readClock { [self] now in
            try write(now - clock.epoch, as: .timeval, to: buffer)
            if zone != 0 {
                try write(0, to: zone)
            }
            return 0
        }
    }

    func getSeconds() throws -> SystemCall.Action {
        let buffer = self[0]
        return try readClock { [self] now in
            let seconds = (now - clock.epoch).components.seconds
            if buffer != 0 {
                try write(seconds, to: buffer)
            }
            return Int(seconds)
        }
    }

    func getTicks() -> SystemCall.Action {
        .then { [clock] in $0 < 0 ? $0 : Int((clock.read() - clock.boot).milliseconds / 10) }
    }

    func getUptime() -> SystemCall.Action {
        let buffer = self[0]
        return .then { [self] result in
            try write((clock.time - clock.boot).components.seconds, to: buffer)
            return result
        }
    }
}
#endif
