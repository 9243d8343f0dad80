// SPDX-License-Identifier: MIT

import FakeConsul

/// Consul only notices a client's failure when a session or a check expires, which can be after the last step.
extension RunningScenario {
    /// True if the file leaves it to the run when the scenario ends.
    var hasOpenEnd: Bool { scenario.duration == nil && scenario.command == nil }

    /// The time until which expectations wait for that; nil if they don't, or if the steps have not ended.
    var expiryEnd: Duration? { hasOpenEnd && expiryWait > .zero ? stepsEndedAt.map { $0 + expiryWait } : nil }

    /// True if a session, a check or a lock-delay has really expired in that time.
    var hasSeenExpiry: Bool { expiries?.hasSeenExpiry ?? false }

    /// The agents whose sessions and checks depend on a program or on a simulated client.
    var agentsWithTTLs: [Int] { ((programs?.agentsOfServices ?? []) + clients.agentsWithTTLs).unique }

    /// The gap of a total, a percentage or a user's check that only fails if the time until `expiryEnd` counts.
    var gapOfExpiry: Gap {
        let text =
            "only after the scenario's end, while the run waited for a session or a check to expire; set a duration "
            + "to say whether that time counts"
        return Gap(.failure, LimitEncounter(.longTTLs, text))
    }

    var warningsOfLongTTLs: [Gap] {
        guard hasOpenEnd, expiryTime > expiryWait + timing.coolDownTime else { return [] }

        let text =
            "a session or a check can take \(GoDuration.format(expiryTime)) to expire, but the run ended sooner; "
            + "set a duration"
        return [Gap(.pass, LimitEncounter(.longTTLs, text), effect: .warning)]
    }

    /// Returns the reason why the catalog can't show what a client does, optionally with one service; nil if it can.
    func catalogConflict(of service: String? = nil) -> String? {
        let agents = (programs?.replicas.map(\.agent) ?? []) + clients.agentsWithTTLs
        return agents.first { testbed.state.hasNodeIDConflict(at: $0, listing: service) }.map {
            "the agent \(testbed.agents[$0].name) can't update the catalog, because its old node ID still reserves its "
                + "name, as in Consul. To replace an agent, restart it with graceful = true, or keep it down for longer"
        }
    }
}
