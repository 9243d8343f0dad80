// SPDX-License-Identifier: MIT

/// The progress of one run of an exam. A run can skip phases, but never goes back.
enum ExamPhase: Comparable {
    case setup, starting, baseline
    /// The data has changed, which shows what the program's state follows.
    case learning
    case faults, recovery
    /// The data has changed once more.
    case lastChange
    case finished

    mutating func advance(to next: Self) {
        assert(next > self, "a run went from \(self) to \(next)")
        self = next
    }
}
