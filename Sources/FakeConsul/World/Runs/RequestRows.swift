// SPDX-License-Identifier: MIT

/// Turns the journal's requests into rows of a timeline, and folds repetitions.
struct RequestRows {
    /// The requests of one sender with the same method and path.
    private struct Series {
        /// The position of its newest row.
        let row: Int
        /// What a request must have in common with that row to be folded into it.
        let identity: String
        /// The last index in a response.
        let index: UInt64
    }

    private(set) var rows: [RunTimeline.Row] = []
    private let start: Instant
    private let end: Instant
    /// The times of the faults after the newest request.
    private var faultTimes: ArraySlice<Duration>
    private var series: [String: Series] = [:]
    /// The newest row of each sender with an error, an anomaly or a committed write.
    private var lastChanges: [String: Int] = [:]

    private static let slowRequest = Duration.seconds(1)

    /// - Parameter faultTimes: the times at which faults started or ended, in order.
    init(of cluster: Cluster, since start: Instant, faultTimes: [Duration]) {
        self.start = start
        self.faultTimes = faultTimes[...]
        end = cluster.now

        // The reads of helpers and invariants have no effect on the code under test.
        let records = cluster.journal.inOrder.filter { $0.details != nil && !($0.isOwn && $0.method == .get) }
        for record in records.sorted(by: { $0.endedAt ?? $0.at < $1.endedAt ?? $1.at }) {
            add(record, to: cluster.name(of: record.agent))
        }
    }

    private mutating func add(_ record: JournalRecord, to receiver: String) {
        let source =
            record.isOwn ? "test" : record.process ?? (record.agent < Instance.first ? "via \(receiver)" : "client")
        let path = (record.agent >= Instance.first ? receiver : "") + Redaction.path(record.path)
        let key = "\(source) \(record.method.name) \(path)"
        let previous = series[key]
        let time = (record.endedAt ?? record.at) - start

        faultTimes = faultTimes.drop { $0 <= time }
        let outcome = outcome(of: record)
        let remarks = remarks(on: record, after: previous?.index ?? 0)
        let relevance = remarks.map(\.relevance).reduce(outcome.relevance, max)
        let kind = "\(record.method.name) \(record.status) \(outcome.relevance) \(remarks.map(\.kind))"

        let query = record.query.isEmpty ? "" : "?" + Redaction.query(record.query)
        let request = [record.method.name, path + query, record.details?.value ?? ""].filter { !$0.isEmpty }
        let text = request.joined(separator: " ") + " -> " + outcome.text
        let hasWritten = record.details?.commits.isEmpty == false
        // Folding across a fault would hide a gap, such as that of a frozen process.
        let identity = "\(text) \(kind) \(record.responseIndex) \(faultTimes.count)"
        let index = record.responseIndex > 0 ? record.responseIndex : previous?.index ?? 0

        // A success after a change shows how the sender reacted to it, so it gets a row of its own.
        if let previous, previous.identity == identity, !hasWritten,
            relevance >= .error || previous.row > lastChanges[source] ?? -1
        {
            rows[previous.row].repetitions = ((rows[previous.row].repetitions?.count ?? 1) + 1, time)
            return
        }

        series[key] = Series(row: rows.count, identity: hasWritten ? "" : identity, index: index)
        if relevance >= .error || hasWritten {
            lastChanges[source] = rows.count
        }

        let duration = Self.format((record.endedAt ?? end) - record.at)
        rows.append(
            RunTimeline.Row(
                time: time,
                source: source,
                text: (["\(text) after \(duration)"] + remarks.map(\.text)).joined(separator: ", "),
                kind: kind + path.split(separator: "/").prefix(3).joined(separator: "/"),
                relevance: relevance,
                isRequest: true
            )
        )
    }

    private func outcome(of record: JournalRecord) -> (text: String, relevance: RunTimeline.Relevance) {
        if let error = record.networkError {
            return (error, .error)
        }
        if record.isRefused {
            return ("connection refused", .error)
        }
        if record.endedAt == nil {
            return ("still waiting", end - record.at >= Self.slowRequest ? .error : .routine)
        }
        if record.status == 0, record.wakeReason == .hangUp {
            return ("the client disconnected", .error)
        }
        if record.status == 0 || record.isTruncated {
            return ("connection reset", .error)
        }
        if record.isError {
            return ("\(record.status) \(record.message.shortened(to: 120))".trimmingASCIISpaces(), .error)
        }

        let content = record.details?.content ?? ""
        if content == "false", let delayEnd = record.details?.lockDelayEnd {
            return ("200 false (lock-delay until \(RunTimeline.format(delayEnd - start)))", .error)
        }
        if content == "false" {
            let query = QueryParameters.parse(record.query)
            let meanings = [("cas", " (CAS lost)"), ("acquire", " (not acquired)"), ("release", " (not the holder)")]
            return ("200 false" + (meanings.first { query.has($0.0) }?.1 ?? ""), .change)
        }

        // A write gets a 404 if its session or check is gone.
        let isRejected = record.status == 404 && record.method != .get
        let isSlow = record.requestIndex == 0 && (record.endedAt ?? end) - record.at >= Self.slowRequest
        return ("\(record.status) \(content)".trimmingASCIISpaces(), isRejected || isSlow ? .error : .routine)
    }

    private typealias Remark = (kind: String, text: String, relevance: RunTimeline.Relevance)

    /// Returns the indexes of a request, and what its sender could not see.
    private func remarks(on record: JournalRecord, after lastIndex: UInt64) -> [Remark] {
        var remarks: [Remark] = []
        if record.responseIndex > 0, record.responseIndex < lastIndex {
            remarks.append(("back", "index went back from \(lastIndex) to \(record.responseIndex)", .anomaly))
        } else if record.responseIndex > 0 {
            remarks.append(("index", "index \(record.responseIndex)", .routine))
        }

        let isUnacknowledged = record.hasFailed || record.details?.content == "false"
        for (number, commit) in (record.details?.commits ?? []).enumerated() {
            let when = "at \(RunTimeline.format(commit.at - start)) with index \(commit.index)"
            if number > 0 {
                remarks.append(("again", "applied again \(when)", .anomaly))
            } else if isUnacknowledged {
                remarks.append(("applied", "but it was applied \(when)", .anomaly))
            } else {
                remarks.append(("index", "index \(commit.index)", .routine))
            }
        }

        if record.outdatedFor > .zero, !record.hasFailed {
            let text = "stale: the server was \(Self.format(record.outdatedFor)) behind"
            remarks.append(record.isOutdated ? ("stale", text, .anomaly) : ("lag", text, .change))
        }
        if !record.rule.isEmpty {
            remarks.append(("rule", "affected by a fault", .error))
        }

        return remarks
    }

    private static func format(_ duration: Duration) -> String {
        let milliseconds = duration.milliseconds
        return milliseconds < 1_000 ? "\(milliseconds)ms" : "\(milliseconds / 1_000).\(milliseconds % 1_000 / 100)s"
    }
}
