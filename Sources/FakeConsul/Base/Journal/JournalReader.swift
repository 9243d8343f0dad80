// SPDX-License-Identifier: MIT

/// Searches and verifies a journal. Create a new reader for each call.
struct JournalReader {
    struct AgentName {
        let name: String
        let datacenter: String
    }

    let journal: Journal
    let agents: [AgentName]
    /// The names of the service instances, whose numbers follow `firstInstance`.
    var instances: [String] = []
    /// The agent whose address a test's clients get.
    let defaultAgent: Int
    /// The paths of Consul's routes. One that ends with a slash is a prefix.
    let routes: [String]
    var now = Instant.latest
    static let firstInstance = 1 << 20

    /// Throws an error if no request can match, as with an agent that does not exist.
    func check(_ match: JournalMatch) throws(FakeConsulError) {
        try match.request.check(hasDNS: true)
        try match.request.check(among: agents.map(\.name), instances)
        if let since = match.since, let until = match.until, until < since {
            throw FakeConsulError("until must not be before since")
        }
    }

    /// Returns the matching entries, oldest first. Above the limit, only the newest ones.
    func entries(_ match: JournalMatch, limit: Int = .max) -> [JournalEntry] {
        records(match).suffix(max(0, limit)).map(entry)
    }

    /// Unlike the other methods, this includes the requests of test helpers.
    func count(_ match: JournalMatch) -> Int {
        journal.inOrder.count { matches($0, match) }
    }

    func records(_ match: JournalMatch) -> [JournalRecord] {
        journal.inOrder.filter { !$0.isFromHelper && matches($0, match) }
    }

    func matches(_ record: JournalRecord, _ match: JournalMatch) -> Bool {
        let contents = match.request.needsContents ? journal.contents?[record.number] : nil
        return match.matches(record, agent: name(of: record.agent), contents: contents)
    }

    func name(of agent: Int) -> String {
        if agents.indices.contains(agent) {
            return agents[agent].name
        }
        let position = agent - Self.firstInstance
        return instances.indices.contains(position) ? instances[position] : ""
    }

    func entry(_ record: JournalRecord) -> JournalEntry {
        JournalEntry(record, agent: name(of: record.agent))
    }

    /// Returns the highest number of requests in any second, and the requests above the limit.
    static func busiestSecond(
        _ matching: [JournalRecord],
        limit: Int
    ) -> (worst: Int, over: [JournalRecord]) {
        var first = 0
        var worst = 0
        var over: [JournalRecord] = []
        for (index, record) in matching.enumerated() {
            while matching[first].at + .seconds(1) <= record.at {
                first += 1
            }

            let count = index - first + 1
            worst = max(worst, count)

            if count > limit {
                over.append(record)
            }
        }

        return (worst, over)
    }

    /// Returns the longest time for which an index in a request was outdated, and the requests above the limit.
    func outdatedRequests(
        _ matching: [JournalRecord],
        limit: Duration
    ) -> (oldest: Duration, late: [JournalRecord]) {
        let indexHistory = newIndexTimes()
        var oldest = Duration.zero
        var late: [JournalRecord] = []
        for record in matching where record.requestIndex > 0 {
            guard let outdatedSince = outdatedSince(record, indexHistory) else { continue }
            let age = record.at - outdatedSince
            oldest = max(oldest, age)
            if age > limit {
                late.append(record)
            }
        }

        return (oldest, late)
    }

    /// Returns the time at which the request's index became outdated. That is when a newer index appeared in any
    /// response to the same query, or when the state reached the index that this request returned without blocking.
    private func outdatedSince(_ record: JournalRecord, _ indexHistory: [String: IndexHistory]) -> Instant? {
        var times: [Instant] = []
        if let shown = indexHistory[Self.queryKey(record)]?.firstTime(above: record.requestIndex) {
            times.append(shown)
        }

        if record.parkedAt == nil,
            record.responseIndex > record.requestIndex,
            agents.indices.contains(record.agent),
            let reached = journal.indexes[agents[record.agent].datacenter]?.time(of: record.responseIndex)
        {
            times.append(reached)
        }

        return times.filter { $0 < record.at }.min()
    }

    /// Returns, for each query, the times at which its responses first had a higher index.
    private func newIndexTimes() -> [String: IndexHistory] {
        var indexHistory: [String: IndexHistory] = [:]
        let completed = journal.records
            .filter { $0.responseIndex > 0 && $0.endedAt != nil }
            .sorted { ($0.endedAt ?? $0.at, $0.number) < ($1.endedAt ?? $1.at, $1.number) }

        for record in completed {
            guard let endedAt = record.endedAt else { continue }
            indexHistory[Self.queryKey(record), default: IndexHistory()].add(record.responseIndex, at: endedAt)
        }

        return indexHistory
    }

    /// A key that is equal for requests that differ only in their blocking parameters.
    private static func queryKey(_ record: JournalRecord) -> String {
        let parameters = QueryParameters.parse(record.query).pairs.filter {
            !["index", "wait", "stale", "consistent", "cached", "token", "pretty"].contains($0.name)
        }
        return "\(record.agent) \(record.path)?" + QueryParameters(pairs: parameters).encoded
    }
}
