// SPDX-License-Identifier: MIT

/// Sends an agent's network coordinate to the leader (`consul agent/agent.go sendCoordinate`).
///
/// Real agents do this periodically. In the simulation, the links determine the coordinates, so an agent sends its
/// coordinate once, and again only if it has changed or was lost. In a healthy cluster, this costs nothing.
final class CoordinateUpdates {
    private let agent: any RunningAgent
    /// The timer for the next update; nil if there is nothing new to send.
    private var timer: EventID?
    /// The last coordinate that the leader accepted.
    private var sent: Coordinate?

    init(of agent: any RunningAgent) {
        self.agent = agent
    }

    /// Schedules the next update for the end of the agent's interval.
    func sendLater() {
        guard !agent.configuration.agent.disableCoordinates, timer == nil else { return }
        let interval = interval
        sendLater(after: interval + agent.random.coordinates.duration(upTo: interval))
    }

    private func sendLater(after delay: Duration) {
        timer = agent.runAfter(delay) { [self] in
            timer = nil
            send()
        }
    }

    /// Postpones the next update by the longest delay that a new agent can have. Until then, an idle catalog gets no
    /// writes.
    func restartTimer() {
        guard let timer = timer.take() else { return }
        agent.cancel(timer)
        sendLater(after: interval + interval)
    }

    /// Sends the coordinate again if the catalog has lost it.
    func review(_ catalog: CoordinateTable) {
        guard let sent,
            !catalog.of(agent.identity.nodeName).contains(where: { $0.coordinate == sent })
        else {
            return
        }

        self.sent = nil
        sendLater()
    }

    /// True if the leader has the coordinate, so that the agent skips its updates.
    var isIdle: Bool { sent != nil && timer == nil }

    private var interval: Duration { interval(members: agent.memberCount) }

    /// Returns the interval between two updates. In a large cluster it is longer, to limit the total number of
    /// updates per second (`lib.RateScaledInterval`).
    func interval(members: Int) -> Duration {
        let behavior = agent.configuration.agent
        let least = behavior.coordinateIntervalMin
        let rate = behavior.coordinateUpdatesPerSecond
        guard rate > 1.0 / 86_400 else { return max(least, .seconds(86_400)) }
        let nanoseconds = 1e9 * Double(members) / rate
        return max(least, .nanoseconds(Int64(min(nanoseconds, 1e17))))
    }

    private func send() {
        let coordinate = agent.coordinate
        guard sent != coordinate else { return }

        agent.send(coordinate) { [self] outcome in
            switch outcome {
            case .success: sent = coordinate
            case .failure: sendLater()
            }
        }
    }
}
