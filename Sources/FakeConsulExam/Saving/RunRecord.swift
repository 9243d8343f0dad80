// SPDX-License-Identifier: MIT

import FakeConsul

/// The events of a run that a scenario needs in order to repeat it.
struct RunRecord: Sendable {
    /// The behaviour that a rule has missed in the program.
    enum Requirement: Sendable {
        /// From this time on, the replica's state shows whether the indicator's change is on.
        case follows(Indicator, isOn: Bool, replica: String, by: Instant)
        /// The replica's state keeps the original data, at least until this time.
        case keeps(Indicator, replica: String, until: Instant)
        /// The claim to lead agrees with the locks. It is nil with `-claim`.
        case claim(Claim?)
        /// Each of these instances or services gets this many successful calls.
        case calls([String], atLeast: Int, from: Instant, to: Instant)
        /// From this time on, an instance gets no calls. With a path, the program may still probe other paths.
        case avoids(String, path: String?, from: Instant)
    }

    /// The datacenter of the replicas.
    var datacenter = ""
    /// The time at which the scenario's clock starts.
    var start = Instant.simulationStart
    /// The time from then until the schedule begins, and the lifetime of a fault that has none of its own.
    var warmUpTime = Duration.zero
    var faultPeriod = Duration.zero
    /// The states of the replicas before the faults, by their names.
    var states: [String: String] = [:]
    /// The markers for the IDs and addresses in those states.
    var aliases: [String: String] = [:]
    /// The `instances` blocks for the services that the exam has started.
    var inventedServices: [JSONValue] = []

    /// The run may have aimed these at another instance than its schedule did.
    var faults: [ScheduledFault] = []
    var changes: [(at: Instant, change: DataChange, isOn: Bool)] = []
    /// The time at which the exam has restored lost data.
    var restoredAt: Instant?
    var requirements: [ClientRule: Requirement] = [:]

    /// Returns a time of the run on the scenario's clock, in whole seconds.
    func time(of instant: Instant) -> Duration {
        max(.zero, instant - start).roundedDown(to: .seconds(1))
    }
}
