// SPDX-License-Identifier: MIT

/// The times at which to log the failures of calls that real agents make periodically, and simulated ones skip.
///
/// These are not scheduled events, so they can't affect a run. Each is nil while the calls would succeed.
struct PeriodicCalls {
    /// Autopilot's requests for the other servers' Raft statistics.
    var statistics: Instant? { didSet { updateNext() } }
    /// The updates of coordinates that haven't changed.
    var coordinates: Instant? { didSet { updateNext() } }
    private(set) var next: Instant?

    private mutating func updateNext() {
        next = [statistics, coordinates].compactMap { $0 }.min()
    }
}

extension Cluster {
    /// Checks the next round of periodic calls. Call it after a change that may make them fail.
    func watchPeriodicCalls() {
        guard agents.count > 1, agents[0].configuration.isObserved else { return }

        if periodicCalls.statistics == nil {
            periodicCalls.statistics = now + AutopilotTracker.updateInterval
        }
        if periodicCalls.coordinates == nil {
            periodicCalls.coordinates = nextCoordinateRound
        }
    }

    /// Agents wait for one to two intervals. The lower bound limits the number of rounds.
    var nextCoordinateRound: Instant? {
        agents[0].coordinates.map { now + max($0.interval(members: agents.count) * 3 / 2, .seconds(1)) }
    }
}
