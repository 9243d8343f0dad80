// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Reports when no code in this process can run. It asks the kernel, so it works however that code is written.
///
/// The kernel doesn't know which test a thread works for, so parallel tests wait for each other. One thread scans for
/// all of them, and each idle moment lets all of their clocks take a step.
package final class QuiescenceDetector: Sendable {
    enum Outcome: Sendable {
        /// The process has been idle at some moment after this time, in microseconds of the monotonic clock.
        case idle(after: Int64)
        /// The detector can't tell, for this reason, so it has only waited for a moment.
        case unknown(String)
        /// The process has not been idle within the limit, for this reason.
        case busy(String)
    }

    /// The executors of Swift's runtime. A job can wait for one of them while every thread sleeps.
    struct Executors: OptionSet, Sendable {
        let rawValue: Int

        static let pool = Executors(rawValue: 1)
        static let main = Executors(rawValue: 2)
    }

    private struct Waiter {
        let number: Int
        let limit: Duration
        let ignored: Executors
        let completion: @Sendable (Outcome) -> Void
    }

    private struct State {
        var waiters: [Waiter] = []
        var lastNumber = 0
        var hasThread = false
        var simulationCount = 0
        var printedNotes: Set<Note> = []
    }

    private enum Note {
        case delay, mainActor, pool
    }

    static let shared = QuiescenceDetector()
    /// The default of `EventLoop.Timeouts.busyProcess`. Our own tests raise it.
    package static let defaultLimit = Locked(Duration.seconds(60))

    let mainActor = MainActorProbe()
    private let state = Locked(State())
    private let hasWaiters = ConditionVariable()

    private static let pauseWithoutScans = Duration.milliseconds(20)
    private static let timeUntilSpinCheck = Duration.milliseconds(100)
    private static let spinReason =
        "Dispatch spins on a writable socket, as it does on Linux while URLSession waits for a slow server"
    private static let timeUntilNote = Duration.seconds(15)

    /// Calls `completion` once, on the detector's thread. It must not block.
    ///
    /// - Parameters:
    ///   - limit: the time for which the process may be busy. Time doesn't count if the work is known to end.
    ///   - ignored: the executors that may be blocked.
    /// - Returns: the number for `cancel`.
    func wait(
        limit: Duration,
        ignoring ignored: Executors = [],
        _ completion: @escaping @Sendable (Outcome) -> Void
    ) -> Int {
        let (number, hasThread) = state { state in
            state.lastNumber += 1
            state.waiters.append(
                Waiter(number: state.lastNumber, limit: limit, ignored: ignored, completion: completion)
            )
            state.hasThread = state.hasThread || (try? Threads.startOrThrow { self.run() }) != nil
            return (state.lastNumber, state.hasThread)
        }

        hasWaiters.broadcast()
        if !hasThread {
            complete(with: .unknown("this process can't start another thread")) { _ in true }
        }
        return number
    }

    /// Ends a wait. Its completion may still be called, if that is just happening.
    func cancel(_ number: Int) {
        state { $0.waiters.removeAll { $0.number == number } }
    }

    /// Counts the calls of `simulate` in progress. They can keep the process busy for minutes, but they end.
    func countSimulations(_ change: Int) {
        state { $0.simulationCount += change }
    }

    private func complete(with outcome: Outcome, where isAffected: (Waiter) -> Bool) {
        let affected = state { state in
            defer { state.waiters.removeAll(where: isAffected) }
            return state.waiters.filter(isAffected)
        }
        for waiter in affected {
            waiter.completion(outcome)
        }
    }

    // MARK: The detector's thread

    private func run() {
        let observer = ProcessObserver(mainActor)
        var period = BusyPeriod()

        while true {
            state.wait(on: hasWaiters) { !$0.waiters.isEmpty }
            let (lastNumber, hasSimulations) = state { ($0.lastNumber, $0.simulationCount > 0) }
            period.continueOrRestart()

            let start = WallClock.monotonicMicroseconds
            let activity = observer.observe()
            if case .asleep(let blocked) = activity {
                reportSkippedExecutors(blocked)
                complete(with: .idle(after: start)) { $0.number <= lastNumber && blocked.isSubset(of: $0.ignored) }
            } else if activity == .unknown {
                Self.pause(for: Self.pauseWithoutScans)
                complete(with: .unknown("this system doesn't report whether the test's threads sleep")) {
                    $0.number <= lastNumber
                }
            } else if period.length > Self.timeUntilSpinCheck, observer.isOnlySpinning(period: &period) {
                complete(with: .unknown(Self.spinReason)) { $0.number <= lastNumber }
                period = BusyPeriod()
                continue
            }
            if activity != .busy, state({ $0.waiters.allSatisfy { $0.number > lastNumber } }) {
                period = BusyPeriod()
                continue
            }

            // Most periods are over within a millisecond, and a check of the pool would only prolong them.
            if period.length > .milliseconds(20) {
                let isKnownToEnd = hasSimulations || activity == .busy && observer.checkPoolHasBacklog()
                period.count(isKnownToEnd ? nil : activity)
                failWaiters(after: &period, activity, observer)
            }
            if period.length > Self.timeUntilNote {
                printOnce(
                    .delay,
                    "a manual clock has waited for \(Self.timeUntilNote.components.seconds)s, because "
                        + "\(observer.explain(activity)). It moves once all tests in this process are idle"
                )
            }
            Self.pause(for: min(.microseconds(20) + period.length / 8, .milliseconds(10)))
        }
    }

    private func failWaiters(after period: inout BusyPeriod, _ activity: ProcessActivity, _ observer: ProcessObserver) {
        let time = period.countedTime
        guard state({ $0.waiters.contains { $0.limit <= time } }) else { return }

        complete(with: .busy(observer.explain(activity))) { $0.limit <= time }
        period = BusyPeriod()
    }

    /// Says so if a clock is about to move although tasks may be waiting for a thread.
    private func reportSkippedExecutors(_ blocked: Executors) {
        let waiters = state { $0.waiters }.filter { blocked.isSubset(of: $0.ignored) }
        if mainActor.isStuck, waiters.contains(where: { !$0.ignored.contains(.main) }) {
            printOnce(.mainActor, "the main thread is blocked, so manual clocks move without the main actor's tasks")
        }
        if blocked.contains(.pool), !waiters.isEmpty {
            printOnce(
                .pool,
                "synchronous tests block every thread of Swift's thread pool, so their clocks move while no task can "
                    + "run. If a client uses tasks, make its test async"
            )
        }
    }

    private func printOnce(_ note: Note, _ text: @autoclosure () -> String) {
        if state({ $0.printedNotes.insert(note).inserted }) {
            Self.printNote(text())
        }
    }

    /// Prints at once, even if standard output is buffered, because the test may never end.
    static func printNote(_ note: String) {
        let line = "FakeConsul note: \(note)\n"
        _ = write(STDERR_FILENO, line, line.utf8.count)
    }

    static func pause(for duration: Duration) {
        guard duration > .zero else { return }

        var time = timespec(tv_sec: 0, tv_nsec: Int(duration.nanoseconds))
        nanosleep(&time, nil)
    }
}

private enum ProcessActivity: Equatable {
    /// All threads sleep. Those of the blocked executors do so in the middle of a job, so other jobs may wait for them.
    case asleep(blocked: QuiescenceDetector.Executors)
    case busy, unknown
}

/// The time since the process was last idle.
private struct BusyPeriod {
    /// The part of it that counts towards a waiter's limit.
    private(set) var countedTime = Duration.zero
    /// The number of times that Dispatch was about to report each socket as writable.
    var writableCounts: [Int32: Int] = [:]
    /// These are in microseconds of the monotonic clock.
    private var start: Int64 = 0
    private var lastScan: Int64?
    private var lastCount: (time: Int64, cpuTime: Duration)?

    var length: Duration { .microseconds((lastScan ?? start) - start) }

    /// Call it before each scan. The process may have been idle while nobody was waiting for that.
    mutating func continueOrRestart() {
        let now = WallClock.monotonicMicroseconds
        if lastScan.map({ now - $0 > 1_000_000 }) ?? true {
            self = BusyPeriod()
            start = now
        }
        lastScan = now
    }

    /// Adds the time since the last call, unless the activity is nil. Only CPU time counts for a busy process, so that
    /// other programs on the machine can't make it reach a limit.
    mutating func count(_ activity: ProcessActivity?) {
        let now = (time: WallClock.monotonicMicroseconds, cpuTime: WallClock.processCPUTime)
        guard let last = exchange(&lastCount, with: now), let activity else { return }

        let time = Duration.microseconds(now.time - last.time)
        countedTime += activity == .busy ? min(time, now.cpuTime - last.cpuTime) : time
    }
}

/// Combines the states of the threads with those of Swift's executors.
///
/// Sleeping threads prove nothing if those of an executor are all blocked, for example by a test that calls `sleep`.
/// Executors have no interface for that, so the observer gives them empty jobs, and sees which threads run them.
private final class ProcessObserver {
    private let scanner = ThreadScanner()
    private let mainActor: MainActorProbe
    /// The number of those jobs that have not run yet, and the threads that have run the others.
    private let jobs = Locked((pending: 0, threads: [ThreadStatus.ID]()))
    private var doubtCount = 0

    /// On Linux, each priority has its own pool.
    private static let priorities: [TaskPriority] = [.high, .medium, .low, .background]
    /// A program can replace the global executor with one whose idle threads always look blocked.
    private static let maxDoubts = 20
    /// About 50 ms, which leaves a free thread the time to get a CPU.
    private static let maxAttempts = 100
    private static let spinSamples = 20
    private static let minSpinCount = 5

    init(_ mainActor: MainActorProbe) {
        self.mainActor = mainActor
    }

    private var hasPendingJobs: Bool { jobs { $0.pending > 0 } }

    private var executorsWithJobs: QuiescenceDetector.Executors {
        let pool: QuiescenceDetector.Executors = hasPendingJobs ? .pool : []
        return mainActor.isBehind ? pool.union(.main) : pool
    }

    func observe() -> ProcessActivity {
        switch scanner.scan() {
        case .unknown: return .unknown
        case .busy: return .busy
        case .asleep: break
        }

        let occupied = scanner.occupiedThreads
        let alreadyBlocked = executorsWithJobs
        if !alreadyBlocked.contains(.pool) {
            startJobs()
        }
        mainActor.send()
        guard var blocked = awaitJobs(except: alreadyBlocked), awaitSleep() else { return .busy }

        // A blocked thread may have woken up just now, and have run other jobs that were waiting for it.
        let isDoubtful = !blocked.contains(.pool) && jobs { $0.threads }.contains(where: occupied.contains)
        doubtCount = isDoubtful ? doubtCount % Self.maxDoubts + 1 : 0
        if isDoubtful, doubtCount < Self.maxDoubts {
            blocked.insert(.pool)
        }
        return .asleep(blocked: blocked)
    }

    /// Returns true if Dispatch keeps reporting a writable socket, and no thread does lengthy work besides.
    ///
    /// The process is never idle then. `SpinningClient` prevents that for our own servers, but not for the test's.
    func isOnlySpinning(period: inout BusyPeriod) -> Bool {
        for _ in 0..<Self.spinSamples {
            QuiescenceDetector.pause(for: .microseconds(50))
            for socket in Platform.writableSocketsOfDispatch {
                period.writableCounts[socket, default: 0] += 1
            }
        }
        guard period.writableCounts.values.contains(where: { $0 >= Self.minSpinCount }) else { return false }

        if !hasPendingJobs {
            startJobs()
        }
        mainActor.send()
        return (0..<Self.spinSamples).allSatisfy { _ in scanner.findsEachThreadAsleep() } && executorsWithJobs.isEmpty
    }

    /// Returns true if the pool has had no free thread since the last call, as when many tests wait for their turn.
    func checkPoolHasBacklog() -> Bool {
        guard !hasPendingJobs else { return true }

        startJobs()
        return false
    }

    func explain(_ activity: ProcessActivity) -> String {
        if case .asleep(let blocked) = activity {
            return blocked == .main ? "the main thread is blocked" : "every thread of Swift's thread pool is blocked"
        }
        return "the thread \(scanner.busyThread ?? "of a test") doesn't sleep"
    }

    private func startJobs() {
        jobs { $0 = (Self.priorities.count, []) }
        for priority in Self.priorities {
            Task.detached(priority: priority) { [jobs] in
                let thread = ThreadStatus.currentID
                jobs { $0 = ($0.pending - 1, $0.threads + [thread]) }
            }
        }
    }

    /// Returns true once all threads sleep again. One thread can run our job while another is still busy with a job
    /// that was waiting in front of it.
    private func awaitSleep() -> Bool {
        (1...Self.maxAttempts).contains { attempt in
            QuiescenceDetector.pause(for: .microseconds(10 * (attempt - 1)))
            return scanner.scan() == .asleep
        }
    }

    /// Returns the executors that have not run their jobs when all threads sleep again; nil if threads stay busy.
    private func awaitJobs(except blocked: QuiescenceDetector.Executors) -> QuiescenceDetector.Executors? {
        for attempt in 1...Self.maxAttempts {
            guard !executorsWithJobs.isSubset(of: blocked) else { return blocked }

            QuiescenceDetector.pause(for: .microseconds(10 * attempt))
            if attempt > 3, scanner.scan() == .asleep {
                return executorsWithJobs.union(blocked)
            }
        }
        return nil
    }
}
