// SPDX-License-Identifier: MIT

/// Decides which test cases run when. On an overloaded machine, it repeats them and runs fewer at a time.
struct ExamSchedule {
    /// One run of a test case.
    struct Attempt: Sendable {
        /// The index of the test case.
        let testCase: Int
        fileprivate let jobs: Int
    }

    /// The maximum number of test cases that run concurrently.
    private(set) var jobs: Int
    /// The test cases that have to run, for the first time or again.
    private(set) var waiting: [Int]
    /// True if an attempt was discarded because of an overload.
    private(set) var hasRepeated = false
    private var runningCount = 0
    /// The number of consecutive attempts that found the machine overloaded although they ran alone.
    private var failuresAlone = 0

    private static let maxFailuresAlone = 3

    init(testCases: Int, jobs: Int) {
        self.jobs = max(1, min(jobs, testCases))
        waiting = Array(0..<testCases)
    }

    /// Returns an attempt to start now; nil if none may start, or if the machine is too busy for any.
    mutating func next() -> Attempt? {
        guard runningCount < jobs, failuresAlone < Self.maxFailuresAlone, !waiting.isEmpty else { return nil }

        runningCount += 1
        return Attempt(testCase: waiting.removeFirst(), jobs: jobs)
    }

    /// Records the end of an attempt. If it was overloaded, its test case waits again.
    mutating func end(_ attempt: Attempt, wasOverloaded: Bool) {
        defer { runningCount -= 1 }
        guard wasOverloaded else {
            failuresAlone = 0
            return
        }

        waiting.append(attempt.testCase)
        hasRepeated = true
        if attempt.jobs == 1 {
            failuresAlone += 1
        }

        // An overload affects all running attempts, but only the first of them lowers the limit.
        if attempt.jobs == jobs {
            jobs = max(1, min(jobs, runningCount) / 2)
        }
    }
}
