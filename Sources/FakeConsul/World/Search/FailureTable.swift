// SPDX-License-Identifier: MIT

/// The distinct failures of a search, in the order in which it has found them.
struct FailureTable {
    struct Entry {
        let run: SeedSearch.Run
        /// The first outcome with this failure.
        @Boxed private(set) var outcome: SimulationOutcome
        /// The one with the fewest faults, which takes the place of a diagnosis in a report.
        @Boxed fileprivate var simplest: SimulationOutcome
        @Boxed var diagnosis: Diagnosis?

        /// Nil for the test's own failure.
        var rule: ClientRule? { outcome.failure?.rule }
        fileprivate var isUnrepeatable: Bool { diagnosis.map { $0.nextRun == nil && !$0.isRepeatable } ?? false }
    }

    var entries: [Entry] = []

    /// The limit for a rule whose violations don't repeat.
    private static let maxEntriesPerRule = 3

    /// The failure that a report starts with: the test's own, or else the first.
    var mainIndex: Int? { entries.firstIndex { $0.rule == nil } ?? entries.indices.first }
    /// The failure whose diagnosis needs further runs.
    var activeIndex: Int? { entries.firstIndex { $0.diagnosis?.nextRun != nil } }

    /// The rules that need no further example.
    var knownRules: Set<ClientRule> {
        let rules = entries.compactMap(\.rule).filter { rule in
            let attempts = entries.filter { $0.rule == rule }
            return attempts.count == Self.maxEntriesPerRule || !attempts.allSatisfy(\.isUnrepeatable)
        }
        return Set(rules)
    }

    /// Adds the failures of a run that the table lacks.
    mutating func record(_ outcome: SimulationOutcome, of run: SeedSearch.Run) {
        if outcome.hasOwnFailure {
            assert(entries.allSatisfy { $0.rule != nil }, "the test's own failure ends the search")
            entries.append(Entry(run: run, outcome: outcome, simplest: outcome))
        }

        for rule in outcome.violations.map(\.rule).unique {
            let failed = outcome.focused(on: .rule(rule))
            guard knownRules.contains(rule), let index = entries.lastIndex(where: { $0.rule == rule }) else {
                entries.append(Entry(run: run, outcome: failed, simplest: failed))
                continue
            }

            // It depends on the overlap of the runs how many of them a known rule cuts short.
            if !failed.isCutShort, failed.report.faults.count < entries[index].simplest.report.faults.count {
                entries[index].simplest = failed
            }
        }
    }

    /// An example of each failure but the main one.
    var others: [SimulationOutcome] { entries.indices.filter { $0 != mainIndex }.map { entries[$0].simplest } }
}
