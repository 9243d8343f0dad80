// SPDX-License-Identifier: MIT

/// Turns the journal's requests into rows of a timeline, and folds repetitions.
struct RequestRows {
    /// The requests of one sender with the same method and path.
    private struct Series {
        /// The position of its newest row.
        let row: Int
        /// What a request must have in common with that row to be folded into it.
        let identity: String
    }

    /// A period in which a process was frozen, and the position of its end among the events.
    typealias Freeze = (process: String, period: Range<Instant>, order: Int)
    /// The number of a request, and the name of the rule whose violation it shows.
    typealias Mark = (request: UInt64, rule: String)

    private(set) var rows: [RunTimeline.Row] = []
    /// The number of early requests that the journal has, but that got no row.
    let droppedCount: Int
    private let start: Instant
    /// The time from which those in the texts count.
    private let origin: Instant
    private let end: Instant
    private let mark: Mark?
    /// The times of the faults after the newest request.
    private var faultTimes: ArraySlice<Duration>
    private var series: [String: Series] = [:]
    /// The last index that each sender got for the same data.
    private var indexes: [String: UInt64] = [:]
    /// The newest row of each sender with an error, an anomaly or a committed write.
    private var lastChanges: [String: Int] = [:]

    private static let slowRequest = Duration.seconds(1)
    /// The parameters that don't select data within a datacenter.
    private static let readOptions = ["index", "wait", "stale", "max_stale", "consistent", "cached", "dc", "token"]

    /// - Parameter faultTimes: the times at which faults started or ended, in order.
    init(
        of cluster: Cluster,
        from start: Instant,
        origin: Instant?,
        to end: Instant,
        faultTimes: [Duration],
        freezes: [Freeze],
        mark: Mark?
    ) {
        self.start = start
        self.origin = origin ?? start
        self.faultTimes = faultTimes[...]
        self.end = end
        self.mark = mark

        // The reads of helpers and invariants have no effect on the code under test.
        let records = cluster.journal.inOrder.filter {
            $0.details?.isListed == true && !($0.isOwn && $0.method == .get) && $0.at <= end
                && ($0.endedAt ?? end) >= start
        }
        droppedCount = max(0, records.count - Journal.defaultCapacity)

        let placed = records.dropFirst(droppedCount).map { $0.asOf(end) }.map { record in
            let time = record.endedAt.map { record.details?.deliveredAt ?? $0 } ?? record.at
            let freeze = freezes.first {
                $0.process == record.process && $0.period.lowerBound < time && time < $0.period.upperBound
            }
            return (
                record: record, time: min(end, freeze?.period.upperBound ?? time),
                order: freeze?.order ?? record.details?.order ?? 0
            )
        }
        for (record, time, order) in placed.sorted(by: { ($0.time, $0.order) < ($1.time, $1.order) }) {
            add(record, at: time - start, order: order, in: cluster)
        }
    }

    private mutating func add(_ record: JournalRecord, at time: Duration, order: Int, in cluster: Cluster) {
        let receiver = cluster.name(of: record.agent)
        let unnamedSender = record.agent < Instance.first ? "via \(receiver)" : "client"
        let source = record.isOwn ? "test" : record.process ?? unnamedSender
        let path = (record.agent >= Instance.first ? receiver : "") + Self.limited(Redaction.path(record.path))
        // A resolver alternates between A and AAAA.
        let key = "\(source) \(record.method.name) \(path)\(record.method == .dns ? record.query : "")"
        let previous = series[key]
        let parameters = QueryParameters.parse(record.query).pairs.filter { !Self.readOptions.contains($0.name) }
        let data = "\(key) \(cluster.datacenter(of: record)) \(QueryParameters(pairs: parameters).encoded)"
        // The index of an error says nothing about the data.
        let hasIndex = record.responseIndex > 0 && (record.status < 400 || record.status == 404)
        let lastIndex = hasIndex ? indexes.updateValue(record.responseIndex, forKey: data) : nil

        faultTimes = faultTimes.drop { $0 <= time }
        let outcome = outcome(of: record)
        let remarks = remarks(on: record, after: lastIndex ?? 0)
        let violatedRule = mark?.request == record.number ? mark?.rule : nil
        let relevance = remarks.map(\.relevance).reduce(violatedRule == nil ? outcome.relevance : .anomaly, max)
        let kind = "\(record.method.name) \(record.status) \(outcome.relevance) \(remarks.map(\.kind))"

        let query = record.query.isEmpty ? "" : "?" + Self.limited(Redaction.query(record.query, showsEmpty: true))
        let request = [record.method.name, path + query, record.details?.value ?? ""].filter { !$0.isEmpty }
        let subject = record.method == .tcp ? "TCP " + receiver : request.joined(separator: " ")
        let text = subject + " -> " + outcome.text
        let hasWritten = record.details?.commits.isEmpty == false
        // Folding across a fault would hide a gap, such as that of a frozen process.
        let identity = "\(text) \(kind) \(record.responseIndex) \(faultTimes.count)"

        // A success after a change shows how the sender reacted to it, so it gets a row of its own.
        if let previous, previous.identity == identity, !hasWritten, violatedRule == nil,
            relevance >= .error || previous.row > lastChanges[source] ?? -1
        {
            rows[previous.row].repetitions = ((rows[previous.row].repetitions?.count ?? 1) + 1, time)
            return
        }

        series[key] = Series(row: rows.count, identity: hasWritten ? "" : identity)
        if relevance >= .error || hasWritten {
            lastChanges[source] = rows.count
        }

        let duration = Self.format((record.endedAt == nil ? end : start + time) - record.at)
        rows.append(
            RunTimeline.Row(
                time: time,
                source: source,
                text: (["\(text) after \(duration)"] + remarks.map(\.text)).joined(separator: ", "),
                kind: kind + path.split(separator: "/").prefix(3).joined(separator: "/"),
                relevance: relevance,
                isRequest: true,
                committedAt: record.details?.commits.last { $0.at <= end }.map { $0.at - start },
                key: hasWritten ? record.key : nil,
                order: order,
                violatedRule: violatedRule
            )
        )
    }

    private func outcome(of record: JournalRecord) -> (text: String, relevance: RunTimeline.Relevance) {
        if record.endedAt == nil, record.networkError == nil, !record.isRefused {
            return ("still waiting", end - record.at < Self.slowRequest || waitsAsRequested(record) ? .routine : .error)
        }
        if record.isShownAsFailed || record.networkError != nil || record.isRefused {
            return (failure(of: record), .error)
        }
        if let code = record.dnsCode {
            return (DNSResponseCode.name(of: code), .routine)
        }
        if record.status == 0 {
            // A program that exits leaves its blocking queries behind.
            let isExit = end - (record.endedAt ?? end) < .milliseconds(100) && waitsAsRequested(record)
            return ("the client disconnected", isExit ? .routine : .change)
        }

        let content = record.details?.content ?? ""
        if content == "false", let delayEnd = record.details?.lockDelayEnd {
            return ("200 false (lock-delay until \(RunTimeline.format(delayEnd - origin)))", .error)
        }
        if content == "false" {
            let query = QueryParameters.parse(record.query)
            let meanings = [("cas", " (CAS lost)"), ("acquire", " (not acquired)"), ("release", " (not the holder)")]
            return ("200 false" + (meanings.first { query.has($0.0) }?.1 ?? ""), .change)
        }

        let isSlow =
            record.requestIndex == 0 && record.parkedAt == nil
            && (record.endedAt ?? end) - record.at >= Self.slowRequest
        return ("\(record.status) \(content)".trimmingASCIISpaces(), isSlow ? .error : .routine)
    }

    private func failure(of record: JournalRecord) -> String {
        if let error = record.networkError {
            return error
        }
        if record.isRefused {
            return "connection refused"
        }
        if record.method == .dns {
            return record.dnsCode.map(DNSResponseCode.name) ?? "no response"
        }
        if record.status == 0, record.wakeReason == .hangUp {
            return "the client disconnected"
        }
        if record.status == 0 || record.isTruncated {
            return "connection reset"
        }
        return "\(record.status) \(record.details?.content ?? "")".trimmingASCIISpaces()
    }

    /// Returns true for a stream, and for a blocking query whose wait time is not over.
    private func waitsAsRequested(_ record: JournalRecord) -> Bool {
        guard record.parkedAt != nil else { return record.status == 200 }
        return end - record.at <= record.longestWait + Self.slowRequest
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

        let isUnacknowledged = record.isErrorOrHangUp || record.details?.content == "false"
        for (number, commit) in (record.details?.commits ?? []).enumerated() where commit.at <= end {
            let when = "at \(RunTimeline.format(commit.at - origin)) with index \(commit.index)"
            if number > 0 {
                remarks.append(("again", "applied again \(when)", .anomaly))
            } else if isUnacknowledged {
                remarks.append(("applied", "but it was applied \(when)", .anomaly))
            } else {
                remarks.append(("index", "index \(commit.index)", .routine))
            }
        }

        if let (index, isCached) = record.details?.missedWrite, !record.isErrorOrHangUp {
            // A server that replays its log can be back at the cluster's creation, long before the run.
            let isBeforeRun = record.outdatedFor > (record.endedAt ?? end) - start
            let lag = isBeforeRun ? "had data from before the run" : "was \(Self.format(record.outdatedFor)) behind"
            let origin = isCached ? "the agent's cache" : "the server \(lag), and"
            let text = "stale: \(origin) lacked index \(index)"
            remarks.append(isCached || record.isOutdated ? ("stale", text, .anomaly) : ("lag", text, .change))
        }
        if record.details?.awaitsDelivery == true, record.endedAt != nil, !record.isErrorOrHangUp {
            remarks.append(("unread", "but the client has not received it", .routine))
        }
        if !record.rule.isEmpty {
            remarks.append(("rule", "affected by a fault", .error))
        }

        return remarks
    }

    private static func limited(_ text: String) -> String {
        text.utf8.count > 200 ? text.shortened(to: 1_000).withShortIDs.shortened(to: 200) : text
    }

    private static func format(_ duration: Duration) -> String {
        let milliseconds = duration.milliseconds
        return milliseconds < 1_000 ? "\(milliseconds)ms" : "\(milliseconds / 1_000).\(milliseconds % 1_000 / 100)s"
    }
}

extension JournalRecord {
    /// The key in the path of a request to the KV store.
    fileprivate var key: String? {
        guard path.hasPrefix("/v1/kv/") else { return nil }
        return PercentEncoding.decodePath(Array(path.utf8.dropFirst(7))).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Returns the request without its outcome, if the client was still waiting at that time.
    fileprivate func asOf(_ time: Instant) -> Self {
        guard let endedAt, endedAt > time else { return self }

        var open = self
        open.endedAt = nil
        open.status = 0
        open.dnsCode = nil
        open.responseIndex = 0
        open.networkError = nil
        open.isRefused = false
        return open
    }
}

extension Cluster {
    /// Returns the datacenter whose data a request asks for; empty for a call to an instance.
    func datacenter(of record: JournalRecord) -> String {
        if let name = QueryParameters.parse(record.query)["dc"], !name.isEmpty {
            return name
        }
        return agents.indices.contains(record.agent) ? agents[record.agent].identity.datacenter : ""
    }
}
