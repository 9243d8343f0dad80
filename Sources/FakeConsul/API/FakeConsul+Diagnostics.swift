// SPDX-License-Identifier: MIT

/// Explains the failure of a plain test. `simulate` has its own report.
extension FakeConsul {
    private static let maxNotesOfEachKind = 3

    func printDiagnostics() {
        guard !hasSimulated, hasTurn else { return }

        let failures = tasks.failures.prefix(Self.maxNotesOfEachKind).map(\.description)
        guard hasTestFailed else {
            // Without a test framework, there is nothing that these errors could fail.
            failures.forEach(warn)
            return warnIfClockIsUnused()
        }

        let seed = hasShownSeed { $0 } ? "" : ", with " + schedule { $0.assignment }
        let lines: [String] = (diagnostics.map { [$0] } ?? []) + failures.map { "Note: " + $0 }
        if !lines.isEmpty {
            print("\(testName) failed\(seed).\n" + lines.joined(separator: "\n"))
        }
    }

    /// A test that has forgotten to pass on its manual clock can pass, because its client does next to nothing.
    private func warnIfClockIsUnused() {
        guard host.clock.isManual, host.world.journalReader.skippedTimeGap(in: .all) != nil else { return }
        if let gap = host.world.journalReader.lateSleepGap(since: nil) {
            return warn(gap)
        }

        warn(
            "the manual clock has skipped time, but no code has taken consul.clock, so a client with timers has missed "
                + "that time. Pass consul.clock to your client, or use clock: .virtual. If it has no timers, use the "
                + "default clock"
        )
    }

    /// The last requests and the faults, followed by the likely causes of a failure; nil if nothing has happened.
    package var diagnostics: String? {
        let lines = (world.timeline?.timeline.lines ?? []) + world.checksAndLog + notes.map { "Note: " + $0 }
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    private var notes: [String] {
        let records = world.cluster.journal.inOrder.filter(\.isUnderTest)
        let denials = records.compactMap { record in
            record.neededPermission.map {
                "\(record.summary) \(record.isError ? "was denied" : "silently omitted results"), because "
                    + "\(record.token.isNone ? "the anonymous" : "its") token lacks \($0)"
            }
        }

        // A test that has advanced the clock or waited knows about it, and a watch is meant to stay open.
        let waits = records.filter { record in
            guard record.wakeReason == .hangUp || record.endedAt == nil && record.requestIndex == 0 else {
                return false
            }
            return requestsBeforeLastWait.map { record.number > $0 && record.requestIndex == 0 } ?? true
        }

        let clockNotes = host.clock.virtual.isPaused ? waits.map(StalledRequests.note) : []
        let skips = world.journalReader.skippedTimeGap(in: .all).map { [$0] } ?? []
        return [denials, clockNotes, skips, realClockNotes].flatMap { $0.unique.prefix(Self.maxNotesOfEachKind) }
    }

    /// Code that sleeps on the clock may measure its time with the system's clocks.
    private var realClockNotes: [String] {
        guard !testClock.isVirtual, presence.isClockTaken, host.clock.hasHadSleeper,
            let skip = world.cluster.journal.skippedTime.summary()
        else { return [] }

        return [
            "\(skip), which Date() and ContinuousClock.now don't show. If your code reads them, use clock: .virtual, or "
                + "let it read the clock that it sleeps on"
        ]
    }
}
