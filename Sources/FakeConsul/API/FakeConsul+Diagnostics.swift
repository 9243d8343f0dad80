// SPDX-License-Identifier: MIT

/// Explains the failure of a plain test. `simulate` has its own report.
extension FakeConsul {
    private static let maxNotesOfEachKind = 3

    func printDiagnostics() {
        guard !hasSimulated, hasTurn else { return }

        if hasTestFailed {
            diagnostics.map { print("\(testName) failed, with \(schedule { $0.assignment }).\n" + $0) }
        } else if case (let time, isLoop: true)? = host.clock.missedClient {
            Self.warn((testName.isEmpty ? "" : testName + ": ") + note(onClientMissedAt: time))
        }
    }

    /// The last requests and the faults, followed by the likely causes of a failure; nil if nothing has happened.
    package var diagnostics: String? {
        let lines = (world.timeline?.timeline.lines ?? []) + notes.map { "Note: " + $0 }
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    private var notes: [String] {
        let records = world.cluster.journal.inOrder.filter(\.isUnderTest)
        let denials = records.compactMap { record in
            record.missingPermission.map {
                "\(record.summary) \(record.isError ? "was denied" : "silently omitted results"), because "
                    + "\(record.token.isNone ? "the anonymous" : "its") token lacks \($0)"
            }
        }

        // A blocking query is meant to wait, unless its client has given up.
        let waits = records.filter { $0.wakeReason == .hangUp || $0.endedAt == nil && $0.requestIndex == 0 }.map {
            "\($0.summary) waits for the manual clock. Send it from a task, and call advance(by:) or wait(until:)"
        }

        return [denials, host.clock.virtual.isPaused ? waits : []].flatMap { $0.unique.prefix(Self.maxNotesOfEachKind) }
            + (host.clock.missedClient.map { [note(onClientMissedAt: $0.at)] } ?? [])
    }

    func note(onClientMissedAt time: Instant) -> String {
        "after \(RunTimeline.format(time - host.world.readyAt)), the clock went on without a client that neither slept "
            + "on consul.clock nor waited for a response. Unless it had ended, it has missed that time"
    }
}
