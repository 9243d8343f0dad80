// SPDX-License-Identifier: MIT

/// The differences between the runs of a test.
package struct RunSettings: Sendable {
    package var schedule: RunSchedule
    /// The fingerprints of the periods that the schedule was made for. Any other period gets the seed's random faults,
    /// because it may not permit those of the schedule. Nil to play the schedule in any case.
    var fingerprints: [String]?
    /// True if the user has supplied the schedule. The run is then inconclusive if that doesn't fit the test.
    package internal(set) var isSupplied = false
    /// True to collect a `ProgramProfile`.
    package var recordsProfile = false
    /// The clients' activities at the end of the run without faults; nil if there was none.
    package var activities: Set<ClientActivity>?
    /// The rules whose violations must not end the run, because the search looks for other failures.
    package var knownRules: Set<ClientRule> = []
    /// True for a rerun after a failure.
    package var isRerun = false
    /// The rule whose violation a rerun is about. The run may end there.
    package var diagnosedRule: ClientRule?
    /// True for a run that the report describes if it fails.
    package var recordsTimeline = false

    package init(_ schedule: RunSchedule) {
        self.schedule = schedule
    }

    package init(supplied schedule: RunSchedule) {
        self.init(schedule)
        isSupplied = !schedule.isOnlySeed
        recordsTimeline = isSupplied
    }

    /// Creates the settings of a run with the seed's random faults.
    package init(seed: UInt64) {
        self.init(RunSchedule(seed: seed))
    }
}
