// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks whether a program has a reason to drop some data from its state. Only a response with other data is one.
struct Retention {
    private(set) var lastRead: Instant?
    /// The time since which all reads have returned the original data; nil if the latest has not.
    private var originalSince: Instant?
    /// True if the state has shown the original data since then.
    private var isShown = true

    init(at now: Instant) {
        originalSince = now - .seconds(3_600)
    }

    mutating func recordRead(isOriginal: Bool, at now: Instant) {
        lastRead = now
        originalSince = isOriginal ? originalSince ?? now : nil
        isShown = isShown && isOriginal
    }

    /// Until a new process has read the data, the state may be a file that the old one has left behind.
    mutating func recordRestart() {
        originalSince = nil
        isShown = false
    }

    /// Accepts a loss of the data until the state has shown it again.
    mutating func excuse() {
        isShown = false
    }

    /// Returns true if the state has just lost the data, although all reads since `time` have returned it.
    mutating func recordSample(isLost: Bool, reflectingReadsSince time: Instant) -> Bool {
        defer { isShown = !isLost && originalSince != nil }
        return isLost && isShown && originalSince.map { $0 < time } == true
    }
}
