// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The journal of the requests that agents have received.
    public nonisolated var journal: RequestJournal { RequestJournal(consul: self) }

    /// Throws unless the matching requests meet an expectation. The error lists the nearest requests.
    ///
    /// ```swift
    /// try await consul.verify(.get("/v1/health/service/web"), .exactly(1))
    /// try await consul.verify(.put("/v1/session/renew/*"), .between(5...7))
    /// try await consul.verify(.all, .atMost(3), statuses: 500...599)
    /// ```
    ///
    /// Requests of the typed helpers, such as `kv.put`, don't count. To pass an expectation of 0, a client must have
    /// sent some other request, possibly before the journal was cleared.
    ///
    /// A client with real timers misses the time that an advance skips. That is assumed if a `Task.sleep` would have
    /// ended in that time, or if the clock is not virtual and no code has taken ``clock``. Pass
    /// `allowsSkippedTime: true` if your client would not have sent anything in that time.
    ///
    /// - Throws: ``FakeConsulError`` with the code `verificationFailed`, or `inconclusive` if no request matches, or if
    ///   missing requests could change the result. Requests may be missing after skipped time, after the client's port
    ///   was closed, or because the journal has dropped them.
    public func verify(
        _ match: RequestMatch,
        _ expectation: JournalExpectation,
        statuses: ClosedRange<Int>? = nil,
        since: VirtualInstant? = nil,
        until: VirtualInstant? = nil,
        allowsSkippedTime: Bool = false,
        filePath: String = #filePath,
        line: Int = #line
    ) throws(FakeConsulError) {
        let filter = JournalMatch(match, statuses: statuses, since: since, until: until)
        let result = check(filter, expectation, countsSkippedTime: !allowsSkippedTime)
        guard !result.isPass else { return }

        let advice = result.lacksOnlySkippedTime ? Self.adviceToAllowSkippedTime : ""
        let reason =
            "\(match.summary): \(result.verdict.reason)\(advice)" + world.journalReader.nearestRequests(to: match)
        let error =
            result.verdict.isFailure
            ? FakeConsulError(.verificationFailed, reason)
            : FakeConsulError.inconclusive(reason)
        throw error.located(at: .init(filePath: filePath, line: line))
    }

    func check(
        _ match: JournalMatch,
        _ expectation: JournalExpectation,
        countsSkippedTime: Bool = true
    ) -> JournalVerdict {
        if host.clock.virtual.isPaused, !world.cluster.faults.isPartOfRun {
            world.cluster.journal.recordPausedClock()
        }
        var check = JournalCheck(match, expectation)
        check.countsSkippedTime = countsSkippedTime
        return world.journalReader.verify(check)
    }

    private func entries(_ match: JournalMatch) -> [JournalEntry] {
        let contents = world.cluster.journal.contents
        return world.journalReader.entries(match).map { entry in
            var entry = entry
            if let request = contents?[entry.number] {
                (entry.headers, entry.body) = tokenMask.contents(of: request)
            }
            return entry
        }
    }

    /// The most recent requests that agents have received, with their outcomes. It keeps 10,000 by default, and omits
    /// those of your test's helpers.
    ///
    /// ```swift
    /// let request = try await consul.journal.only(.put("/v1/agent/service/register"))
    /// #expect(request.query["replace-existing-checks"] == "true")
    /// ```
    public struct RequestJournal: Sendable {
        let consul: FakeConsul

        /// Returns the matching entries, oldest first, optionally only those with some statuses or times of arrival.
        public func entries(
            matching match: RequestMatch = .all,
            statuses: ClosedRange<Int>? = nil,
            since: VirtualInstant? = nil,
            until: VirtualInstant? = nil
        ) async -> [JournalEntry] {
            await consul.entries(JournalMatch(match, statuses: statuses, since: since, until: until))
        }

        /// Returns the only matching request.
        ///
        /// - Throws: ``FakeConsulError`` with the nearest requests if there is none, or more than one.
        public func only(
            _ match: RequestMatch,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> JournalEntry {
            try await consul.run { consul in
                let journal = consul.world.cluster.journal
                let found = consul.entries(JournalMatch(match)).filter {
                    journal.record($0.number)?.isUnderTest == true
                }
                if found.count != 1 {
                    try consul.verify(match, .exactly(1), allowsSkippedTime: true, filePath: filePath, line: line)
                }
                return found[0]
            }
        }

        /// Returns the matching requests, grouped by client, method, status and path (ignoring numbers in the path).
        ///
        /// Use it to see at a glance which requests a program sends, how often, and how long it backs off after an
        /// error.
        package func summary(matching match: JournalMatch = .all) async -> [JournalGroup] {
            await consul.run { $0.world.journalReader.summary(match) }
        }

        /// The number of entries that have been dropped from the journal.
        public var dropped: UInt64 {
            get async {
                await consul.run { $0.world.cluster.journal.dropped }
            }
        }

        /// Sets the number of requests that the journal keeps, from 0 to 1,000,000.
        public func setCapacity(_ capacity: Int) async {
            await consul.run { $0.world.cluster.journal.resize(to: capacity) }
        }

        /// Removes all entries. The numbering of entries is not reset.
        public func clear() async throws {
            try await consul.run { _ = try $0.runningHost().perform(.clearJournal) }
        }
    }
}
