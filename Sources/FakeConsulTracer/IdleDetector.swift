// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// Decides whether all threads sleep. A mistake would make the clock jump while a program works.
///
/// The threads share the tracer's CPU, so a scan during which none of them has run is an atomic snapshot. No real
/// timeout takes part in the decision, so the load of the machine can't change it.
///
/// Most threads wait for a private futex. Only a call that the tracer sees, or a signal, can end that wait, so the scan
/// skips them until then. It never skips a main thread, which the kernel prefers for its own signals.
struct IdleDetector {
    /// The thread that is most likely to be busy.
    var suspect: Tracee?
    /// The CPU time that the tracer has used between two waits without any activity. It grows with the machine's load.
    private(set) var pollingTime = Duration.zero

    /// The tracer's CPU time at its latest wait; nil after activity.
    private var lastWait: Duration?
    private var skippedYields = 0
    private var pause = minPause
    private var childSignal = blockChildSignal()

    private static let minPause = 50_000
    private static let maxPause = 2_000_000

    /// The CPUs that this process may use, in an order that spreads concurrent exams over them. The first is the one
    /// that the kernel has chosen, which is likely to be idle.
    static let processors: [Int] = {
        var mask = [UInt8](repeating: 0, count: 1_024)
        _ = mask.withUnsafeMutableBytes {
            systemCall(SYS_sched_getaffinity, Int(getpid()), $0.count, Int(bitPattern: $0.baseAddress))
        }
        let allowed = (0..<mask.count * 8).filter { mask[$0 / 8] & 1 << ($0 % 8) != 0 }
        var current = 0
        _ = withUnsafeMutablePointer(to: &current) { systemCall(SYS_getcpu, Int(bitPattern: $0)) }
        return [current] + allowed.filter { $0 != current }.shuffled()
    }()

    /// Binds the calling thread and its future children to one CPU.
    init(processor index: Int) throws(SystemError) {
        let processor = Self.processors[index % Self.processors.count]
        var mask = [UInt8](repeating: 0, count: 1_024)
        mask[processor / 8] = 1 << (processor % 8)
        let result = mask.withUnsafeBytes {
            systemCall(SYS_sched_setaffinity, 0, $0.count, Int(bitPattern: $0.baseAddress))
        }
        guard result == 0 else { throw SystemError(Int32(-result)) }
    }

    /// Blocks SIGCHLD in the calling thread, and returns the set with only that signal.
    static func blockChildSignal() -> sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        sigaddset(&set, SIGCHLD)
        pthread_sigmask(SIG_BLOCK, &set, nil)
        return set
    }

    mutating func recordActivity(of thread: Tracee?) {
        suspect = thread
        pause = Self.minPause
        lastWait = nil
    }

    /// Gives the CPU to a thread that was just resumed, which is cheaper than a timer. On a busy machine, others
    /// take it for a whole time slice, so a slow attempt suspends the next ones.
    mutating func yield() {
        skippedYields = max(0, skippedYields - 1)
        guard skippedYields == 0 else { return }

        let start = Self.time(of: CLOCK_MONOTONIC)
        sched_yield()
        skippedYields = Self.time(of: CLOCK_MONOTONIC) - start > .milliseconds(1) ? 200 : 0
    }

    /// Lets the threads run until one stops, or for a moment. The kernel doesn't report when one falls asleep.
    mutating func wait() {
        let time = Self.time(of: CLOCK_THREAD_CPUTIME_ID)
        pollingTime += time - (lastWait ?? time)
        lastWait = time

        var timeout = timespec(tv_sec: 0, tv_nsec: pause)
        if sigtimedwait(&childSignal, nil, &timeout) < 0 {
            pause = min(pause * 2, Self.maxPause)
        }
    }

    /// Returns true if there was a moment at which every thread slept, or waited for the tracer.
    mutating func isIdle(_ threads: [Tracee]) -> Bool {
        guard suspect.map(Self.isRunnable) != true else { return false }

        let candidates = threads.filter { !$0.isParked }
        guard areAsleep(candidates, among: threads) else { return false }

        for thread in candidates where thread.id != thread.process.id {
            thread.isParked = thread.futex != nil && thread.status.wasInFutex
        }
        return true
    }

    private mutating func areAsleep(_ candidates: [Tracee], among threads: [Tracee]) -> Bool {
        var earlierTime: Duration?
        while true {
            let switches = Self.contextSwitches
            suspect = candidates.first(where: Self.isRunnable) ?? Self.firstBlockedInKernel(among: candidates)
            if suspect != nil || Self.contextSwitches == switches {
                return suspect == nil
            }

            // On a busy machine, other programs interrupt every long scan.
            let time = Self.cpuTime(of: threads)
            if time == earlierTime {
                return true
            }
            earlierTime = time
        }
    }

    private static func isRunnable(_ thread: Tracee) -> Bool {
        guard let isRunnable = thread.status.isRunnable else {
            thread.reportInaccessible()
            return true
        }
        return isRunnable
    }

    /// Reading a state is expensive, and it can only have changed in a process that has used CPU time.
    private static func firstBlockedInKernel(among threads: [Tracee]) -> Tracee? {
        var latest: (process: pid_t, cpuTime: Duration?) = (0, nil)
        for thread in threads {
            if latest.process != thread.process.id {
                latest = (thread.process.id, thread.process.cpuTime)
            }
            guard latest.cpuTime == nil || latest.cpuTime != thread.cpuTimeWhenAsleep else { continue }
            guard !isBlockedInKernel(thread) else { return thread }

            thread.cpuTimeWhenAsleep = latest.cpuTime
        }
        return nil
    }

    /// A thread that waits for the disk continues by itself.
    private static func isBlockedInKernel(_ thread: Tracee) -> Bool {
        switch thread.status.state {
        case "S", "t", "T", "Z", nil: false
        case "D": !thread.awaitsChild
        default: true
        }
    }

    private static var contextSwitches: Int {
        let thisThread: Int32 = 1
        var usage = rusage()
        getrusage(thisThread, &usage)
        return usage.ru_nvcsw + usage.ru_nivcsw
    }

    /// Returns the CPU time of the threads' processes.
    static func cpuTime(of threads: [Tracee]) -> Duration {
        threads.filter { $0.id == $0.process.id }.compactMap(\.process.cpuTime).reduce(.zero, +)
    }

    static func time(of clock: clockid_t) -> Duration {
        var time = timespec()
        clock_gettime(clock, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}

extension ThreadStatus {
    func hasHandler(for signal: Int32) -> Bool {
        (field("SigCgt").flatMap { UInt64($0, radix: 16) } ?? 0) >> (signal - 1) & 1 == 1
    }

    func isNonblocking(_ descriptor: Int32) -> Bool {
        (field("flags", in: "fdinfo/\(descriptor)").flatMap { Int32($0, radix: 8) } ?? 0) & O_NONBLOCK != 0
    }
}
#endif
