// SPDX-License-Identifier: MIT

import FakeConsul

/// Notices the sessions and checks that expire sooner than the file says, because alerts have delayed the scenario.
///
/// If the setup has left one behind, the delay can cause a failure. A running program could have renewed its own, so
/// a failure then counts, and a warning explains its time.
final class EarlyExpiries {
    private unowned let run: RunningScenario
    private var setupEnd = Instant.latest
    private var delayStart: Instant?
    private var delay: Duration?
    /// The first of each kind.
    private var ofSetup: (name: String, at: Instant)?
    private var ofPrograms: String?

    init(in run: RunningScenario) {
        self.run = run
    }

    /// Call it after the last `given` block.
    func endSetup() {
        setupEnd = run.testbed.now
    }

    /// Only the first call counts.
    func beginDelay() {
        guard delayStart == nil else { return }

        delayStart = run.testbed.now
        run.observer.onExpiry = { [weak self] in self?.record($0) }
    }

    func endDelay() {
        delay = delayStart.map { run.testbed.now - $0 }
    }

    private func record(_ expiry: Expiry) {
        guard let delayStart, expiry.since <= delayStart, delay != .zero, !run.isOver else { return }

        let name = expiry.subject + (expiry.agent.map { " of " + run.testbed.agents[$0].name } ?? "")
        if isOfSetup(expiry) {
            ofSetup = ofSetup ?? (name, run.testbed.now)
        } else {
            ofPrograms = ofPrograms ?? name
        }
    }

    /// All jobs have finished before the delay, so they are part of the setup.
    private func isOfSetup(_ expiry: Expiry) -> Bool {
        guard expiry.since > setupEnd else { return true }
        guard let programs = run.programs else { return false }

        return programs.replicas.indices.filter(programs.hasFinished).map { programs.replicas[$0] }.contains { job in
            job.agent == expiry.agent && job.lastExit.map { expiry.since <= $0.at } == true
        }
    }

    var encounter: LimitEncounter? {
        guard let ofSetup, let delay else { return nil }

        let text =
            "\(ofSetup.name) has expired early, because the alerts got their data for \(delay.roughText) between the "
            + "setup and the scenario. Create it in a step, or give it more time"
        return LimitEncounter(.healthyPeriod, text, at: ofSetup.at)
    }

    var warnings: [String] {
        guard let ofPrograms, let delay else { return [] }

        let text =
            "\(ofPrograms) has expired, because nothing has renewed it since the programs' start. They ran for "
            + "\(delay.roughText) before the scenario, to give the alerts their data"
        return [LimitEncounter(.healthyPeriod, text).text]
    }
}
