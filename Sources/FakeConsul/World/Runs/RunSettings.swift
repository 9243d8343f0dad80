// SPDX-License-Identifier: MIT

/// The differences between the runs of one seed.
struct RunSettings {
    /// The numbers of the faults to inject; nil for all.
    var faults: Set<Int>?
    /// True for a rerun after a failure.
    var isRerun = false
    /// True for a rerun that the report describes if it fails.
    var recordsTimeline = false
}
