// SPDX-License-Identifier: MIT

import FakeConsul

/// The time that a run has lost because the machine is busy.
struct SchedulingDelay {
    /// The longest time that one thread has waited beyond the usual latency of a busy machine.
    var excess = Duration.zero

    /// The wait for each time slice that distorts no verdict. Without this allowance, a program that spins or polls
    /// would look starved on any machine that is not idle.
    private static let usualLatency = Duration.milliseconds(20)

    /// Includes the wait of one thread.
    mutating func include(wait: Duration, timeSlices: Int) {
        excess = max(excess, wait - Self.usualLatency * timeSlices)
    }
}

/// Decides from the delays of a run whether the machine is overloaded.
struct OverloadDetector {
    private var recent: [(at: Instant, excess: Duration)] = []

    private static let window = Duration.seconds(10)

    mutating func record(_ delay: SchedulingDelay, at now: Instant) {
        recent.removeAll { $0.at <= now - Self.window }
        recent.append((now, delay.excess))
    }

    /// True if half of the last ten seconds were lost. The rules' thresholds tolerate less than that.
    var isOverloaded: Bool { recent.reduce(.zero) { $0 + $1.excess } >= Self.window / 2 }
}

/// Measures how late a simulation runs and, on Linux, how long the threads of the program wait for a CPU.
struct DelayMeter {
    private let clock = WallClock()
    private var lastMeasurement: Instant
    /// The smallest difference between real and virtual time so far. A step can advance the virtual clock.
    private var offset: Duration
    /// The counters of each thread at the last measurement.
    private var threads: [String: (wait: Int64, timeSlices: Int64)] = [:]

    /// Limitations the cost of a measurement.
    private static let maxThreads = 200

    init(virtualTime: Instant) {
        lastMeasurement = clock.now
        offset = min(.zero, lastMeasurement - virtualTime)
    }

    /// Returns the delay since the last call.
    ///
    /// - Parameter processes: the IDs of the program's processes. Their descendants are included.
    mutating func measure(virtualTime: Instant, processes: [String]) -> SchedulingDelay {
        let now = clock.now
        offset = min(offset, now - virtualTime)
        var delay = SchedulingDelay()
        // After a stall, the simulation catches up with several calls in a row. Only the first one counts.
        let elapsed = now - lastMeasurement
        delay.include(wait: min(now - virtualTime - offset, elapsed), timeSlices: 1)
        lastMeasurement = now

        let before = threads
        threads = [:]
        var processes = processes
        while threads.count < Self.maxThreads, let process = processes.popLast() {
            for thread in ((try? Files.names(in: "/proc/\(process)/task")) ?? []).prefix(Self.maxThreads) {
                let folder = "/proc/\(process)/task/\(thread)"
                // The fields are the nanoseconds on a CPU, those spent waiting for one, and the number of time slices.
                let counters = Self.words(in: folder + "/schedstat").compactMap { Int64($0) }
                guard counters.count >= 3 else { continue }

                let old = before[thread] ?? (0, 0)
                threads[thread] = (counters[1], counters[2])
                delay.include(
                    wait: .nanoseconds(counters[1] - old.wait),
                    timeSlices: Int(max(0, counters[2] - old.timeSlices))
                )
                processes += Self.words(in: folder + "/children")
            }
        }

        return delay
    }

    private static func words(in file: String) -> [String] {
        let bytes = (try? Files.read(file)) ?? []
        return bytes.split { $0 <= UInt8(ascii: " ") }.map { String(decoding: $0, as: UTF8.self) }
    }
}

/// Watches for an overload while a command runs in real time, whatever the virtual clock does.
package final class OverloadWatchdog {
    private let loop: EventLoop
    private let launcher: ProgramLauncher
    private let isRelevant: () -> Bool
    private var meter: DelayMeter
    private var detector = OverloadDetector()
    private var deadline: Instant
    private(set) var wasOverloaded = false

    private static let interval = Duration.seconds(1)

    /// - Parameter isRelevant: returns false while delays don't matter, as when the command is still compiling.
    package init(of launcher: ProgramLauncher, on loop: EventLoop, while isRelevant: @escaping () -> Bool) {
        self.loop = loop
        self.launcher = launcher
        self.isRelevant = isRelevant
        deadline = loop.clock.now
        meter = DelayMeter(virtualTime: deadline)
        tick()
    }

    /// Returns true if the machine has been overloaded at any time so far.
    @discardableResult
    package func measure() -> Bool {
        let now = loop.clock.now
        let delay = meter.measure(virtualTime: min(deadline, now), processes: launcher.processIDs)
        if isRelevant() {
            detector.record(delay, at: now)
            wasOverloaded = wasOverloaded || detector.isOverloaded
        }
        return wasOverloaded
    }

    private func tick() {
        measure()
        deadline = loop.clock.now + Self.interval
        loop.schedule(after: Self.interval, owner: self) { $0.tick() }
    }
}
