// SPDX-License-Identifier: MIT

/// The faults, cluster events and requests of a run, in order.
package struct RunTimeline: Sendable {
    /// How likely a row is to explain a failure.
    enum Relevance: Int, Comparable {
        /// A request that succeeded as usual.
        case routine
        /// Something that also happens without faults, such as a lock that changes hands.
        case change
        /// A request that failed or was slow.
        case error
        /// Something that clients often get wrong, such as a stale read or an invalidated session.
        case anomaly
        case fault

        static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }

        func lowered(by steps: Int) -> Self? {
            Self(rawValue: rawValue - steps)
        }
    }

    struct Row: Sendable {
        /// The time since the start of the run. For a request, that of its response.
        var time: Duration
        /// `fault`, `cluster`, or the sender of a request.
        let source: String
        let text: String
        /// The same for rows that differ only in their values.
        let kind: String
        var relevance: Relevance
        var isRequest = false
        /// True for a line that a program has printed.
        var isOutput = false
        var isEndOfFault = false
        /// True for the start of a scenario's step that is no fault.
        var isStep = false
        /// The time at which its request or its event has changed Consul's data; nil if it has not.
        var committedAt: Duration?
        /// The key that such a request names in its path.
        var key: String?
        /// The position among the rows of the same instant.
        var order = 0
        /// For a lost lock, the `order` of the faults that may have caused it; nil for other rows.
        var suspects: [Int]?
        /// The number of equal requests or similar lines that the row stands for, and the time of the last one.
        var repetitions: (count: Int, until: Duration)?
        /// The name of the rule whose violation the request shows.
        var violatedRule: String?
    }

    var rows: [Row]
    let duration: Duration
    /// The number of early requests and events that were not kept.
    var droppedCount = 0
    var secrets = SecretFilter()
    /// The place in the user's code that has sent the request of a violation, if the driver knows it.
    var placeOfViolation: String?

    /// The number of rows in a test's output.
    static let maxRows = 32
    /// The number of requests to keep after an unusual request, to show how its sender reacted.
    private static let reactionLength = 3
    /// With more rows of faults than this, as in a run that was not shrunk, they would displace their effects.
    private static let maxFaultRows = 14
    private static let maxLostLocks = 3

    /// Returns the timeline without the rows after a time.
    func ending(at time: Duration) -> Self {
        var timeline = self
        timeline.rows = rows.filter { $0.time <= time }
        return timeline
    }

    /// Returns the timeline with another origin. Earlier rows get negative times.
    func counting(from origin: Duration) -> Self {
        var timeline = self
        for position in rows.indices {
            timeline.rows[position].time -= origin
            timeline.rows[position].repetitions?.until -= origin
            timeline.rows[position].committedAt? -= origin
        }
        return timeline
    }

    func summary(of row: Row) -> String {
        let repetitions = row.repetitions.map { " (\($0.count) times until \(Self.format($0.until)))" } ?? ""
        let mark = row.violatedRule.map { "  <- " + $0 } ?? ""
        return secrets.hide(in: row.text).shortenedInTheMiddle(to: 320) + repetitions + mark
    }

    /// The most relevant rows as a table, with `...` where others are left out, and `!` before affected requests.
    /// Empty if there are no rows.
    package var lines: [String] {
        guard !rows.isEmpty else { return [] }

        let dropped = droppedCount > 0 ? ["  (\(droppedCount) earlier requests and events were not kept)"] : []
        return ["Timeline:"] + dropped + table(of: selection(limit: Self.maxRows, minimum: .change), showsGaps: true)
    }

    /// All rows, for a report in JSON.
    package var allRows: [(time: Duration, source: String, text: String)] {
        rows.map { ($0.time, $0.source, summary(of: $0)) }
    }

    func table(of shown: [Int], showsGaps: Bool) -> [String] {
        let timeWidth = max(Self.format(duration).count, Self.format(rows[0].time).count)
        let sources = shown.map { rows[$0].source.shortened(to: 24) }
        let sourceWidth = sources.map(\.count).max() ?? 0
        let gap = showsGaps ? ["  " + Self.padding("...", to: timeWidth) + "..."] : []

        var lines: [String] = []
        var next = 0
        for (position, source) in zip(shown, sources) {
            if position > next {
                lines += gap
            }

            let time = Self.format(rows[position].time)
            let columns = [Self.padding(time, to: timeWidth) + time, source + Self.padding(source, to: sourceWidth)]
            let mark = rows[position].isRequest && rows[position].relevance > .routine ? "! " : "  "
            lines.append(mark + (columns + [summary(of: rows[position])]).joined(separator: "  "))
            next = position + 1
        }
        return lines + (next < rows.count ? gap : [])
    }

    /// Returns the positions of the most relevant rows, in order. Among equals, those closest to a fault or to the end
    /// of the run are chosen.
    ///
    /// - Parameter minimum: the least relevance that a row needs, unless all rows fit.
    func selection(limit: Int, minimum: Relevance = .routine) -> [Int] {
        guard rows.count > limit else { return Array(rows.indices) }

        var distances = rows.indices.map { rows[$0].relevance == .fault ? 0 : rows.count - $0 }
        for position in rows.indices.dropFirst() {
            distances[position] = min(distances[position], distances[position - 1] + 1)
        }

        let ranks = relevanceInContext().map { $0?.rawValue ?? -1 }
        let best = rows.indices.sorted { (ranks[$0], -distances[$0], $0) > (ranks[$1], -distances[$1], $1) }
        return best.prefix(limit).filter { max(0, ranks[$0]) >= minimum.rawValue }.sorted()
    }

    /// Lowers the relevance of frequent rows, and raises that of the requests around relevant ones.
    private func relevanceInContext() -> [Relevance?] {
        var own: [Relevance?] = rows.map(\.relevance)
        for similar in Dictionary(grouping: rows.indices, by: { rows[$0].source + rows[$0].kind }).values {
            for position in similar.dropFirst().dropLast() {
                own[position] = rows[position].relevance.lowered(by: 2)
            }
        }

        var result = own
        func raise(_ positions: some Sequence<Int>, to relevance: Relevance?) {
            guard let relevance else { return }
            for position in positions {
                result[position] = max(result[position] ?? .routine, relevance)
            }
        }

        let faults = rows.indices.filter { rows[$0].relevance == .fault }.suffix(Self.maxRows)
        if faults.count > Self.maxFaultRows {
            for position in rows.indices.filter({ rows[$0].relevance == .fault }).dropLast(Self.reactionLength) {
                result[position] = .error
            }
        }
        raise(rows.indices.suffix(Self.reactionLength), to: .fault)
        raise(rows.indices.filter { rows[$0].violatedRule != nil }, to: .fault)

        for loss in rows.indices.filter({ rows[$0].suspects != nil }).suffix(Self.maxLostLocks) {
            let suspects = rows[..<loss].indices.filter { rows[loss].suspects?.contains(rows[$0].order) == true }
            let successor = rows[loss...].firstIndex { $0.kind == DataChanges.acquisition }
            raise(suspects + [loss, successor ?? loss], to: .fault)
        }

        let senders = Dictionary(grouping: rows.indices.filter { rows[$0].isRequest }) { rows[$0].source }
        for requests in senders.values {
            raise(requests.suffix(2), to: .anomaly)
            for fault in faults {
                let next = requests.firstIndex { $0 > fault } ?? requests.count
                raise(requests[..<next].suffix(1) + requests[next...].prefix(1), to: .change)
            }

            for (number, position) in requests.enumerated() {
                let neighbours = requests[max(0, number - 1)..<min(requests.count, number + 1 + Self.reactionLength)]
                raise(neighbours, to: own[position]?.lowered(by: 1))
            }
        }

        return result
    }

    /// Formats a time in seconds with three decimals: `12.300s`.
    static func format(_ time: Duration) -> String {
        let milliseconds = abs(time.milliseconds)
        let sign = time.milliseconds < 0 ? "-" : ""
        return "\(sign)\(milliseconds / 1000).\(String(1000 + milliseconds % 1000).dropFirst())s"
    }

    private static func padding(_ text: String, to width: Int) -> String {
        String(repeating: " ", count: max(0, width - text.count))
    }
}
