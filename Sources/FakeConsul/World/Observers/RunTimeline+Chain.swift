// SPDX-License-Identifier: MIT

/// The chain of events before a failure of a scenario.
extension RunTimeline {
    package typealias Note = (time: Duration, source: String, text: String)

    /// What the failed expectations say about the cause of a failure. Its chain always shows this.
    package struct Cause: Sendable {
        /// The descriptions of the changes.
        package var notes: [Note] = []
        /// The times at which the measured values have changed.
        package var changes: [Duration] = []
        /// Further times whose last step matters: the starts of the expectations' periods, and the failure.
        package var landmarks: [Duration] = []
        /// The keys whose values are measured.
        package var keys: [String] = []

        /// The number of steps to show if several have started at once.
        package static let maxSteps = 3

        package init() {}
    }

    /// The number of rows for each failure, besides its cause and the output of its programs.
    private static let maxChainRows = 14
    /// The number of writes to show before a change.
    private static let maxWrites = 2

    /// The time of the first fault or step; nil if there is none.
    package var firstDisturbance: Duration? { rows.first { $0.isStep || $0.isStartOfFault }?.time }

    /// Returns the few rows that best explain how the run has got to its end, as a table. Apart from the cause, they
    /// begin at the first fault or step.
    ///
    /// - Parameters:
    ///   - start: the time of an earlier failure, whose rows have been shown. Only faults and the cause are repeated.
    ///   - notes: further rows, such as the last lines of programs, which are all shown.
    ///   - omitsHealing: true to leave out the end of the faults at the last instant, and what follows it.
    package func chain(after start: Duration?, cause: Cause, notes: [Note], omitsHealing: Bool) -> [String] {
        var chain = self
        let healing = omitsHealing ? rows.firstIndex { $0.isEndOfFault && $0.time == rows.last?.time } : nil
        chain.rows.removeLast(rows.count - (healing ?? rows.count))

        let shown = Set(chain.selection(after: start) + chain.positions(of: cause)).sorted().map { rows[$0] }
        let added = (notes + cause.notes).map { Row(time: $0, source: $1, text: $2, kind: "", relevance: .change) }
        chain.rows = (shown + added).enumerated().sorted { ($0.1.time, $0.0) < ($1.1.time, $1.0) }.map(\.1)
        return chain.rows.isEmpty ? [] : chain.table(of: Array(chain.rows.indices), showsGaps: false)
    }

    /// Returns the positions of the rows that are most relevant, whatever has failed.
    private func selection(after start: Duration?) -> [Int] {
        let first = rows.firstIndex { $0.isStep || $0.isStartOfFault }
        var candidates = rows.indices.filter { position in
            let row = rows[position]
            if let first, row.time < rows[first].time {
                // One row can stand for errors that have begun earlier, and go on.
                let last = row.repetitions?.until ?? row.time
                return start == nil && row.relevance >= .error && last > rows[first].time
            }
            return row.source == "fault" || start.map { row.time > $0 } ?? true
        }
        // Without a fault, the start of the programs only matters if little has happened since.
        let sinceStart = candidates.filter { rows[$0].time >= .zero }
        if first == nil, sinceStart.count >= Self.maxChainRows / 2 {
            candidates = sinceStart
        }

        var part = self
        part.rows = candidates.map { rows[$0] }
        return part.selection(limit: Self.maxChainRows, minimum: .change).map { candidates[$0] }
    }

    /// Returns the positions of the last steps, faults and writes before each time of a cause.
    private func positions(of cause: Cause) -> [Int] {
        var positions: [Int] = []
        for time in cause.changes + cause.landmarks {
            let steps = rows.indices.filter { rows[$0].isStep && rows[$0].time <= time }
            positions += steps.suffix(Cause.maxSteps).filter { rows[$0].time == rows[steps[steps.count - 1]].time }
            positions += rows.indices.filter { rows[$0].isStartOfFault && rows[$0].time <= time }.suffix(1)
        }

        let disturbance = firstDisturbance ?? .zero
        let commits = rows.indices.compactMap { position in rows[position].committedAt.map { (at: $0, row: position) } }
        for time in cause.changes {
            let writes = commits.filter { $0.at <= time }.sorted { $0 < $1 }
            let earliest = time < disturbance ? .zero : disturbance
            positions += writes.suffix(Self.maxWrites).filter { $0.at >= earliest }.map(\.row)
            // Many writes can be committed at once.
            positions += cause.keys.compactMap { key in writes.last { rows[$0.row].key == key }?.row }
        }
        return positions
    }
}

extension RunTimeline.Row {
    fileprivate var isStartOfFault: Bool { source == "fault" && !isEndOfFault }
}
