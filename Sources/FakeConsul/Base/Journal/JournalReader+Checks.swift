// SPDX-License-Identifier: MIT

/// Decides checks of the journal. Only the requests of clients count, not those of the simulation or of test helpers.
extension JournalReader {
    func verify(_ check: JournalCheck) -> JournalVerdict {
        do throws(FakeConsulError) {
            try self.check(check.match)
            try check.expectation.checkIsMeaningful()
        } catch {
            return JournalVerdict(verdict: .inconclusive(error.description), count: 0, violations: [])
        }

        let matching = clientRecords(check.match)
        let (measured, excess) = measure(matching, for: check.expectation)
        let isTooFew = matching.count < check.expectation.minimum
        var notes = self.notes(on: matching, for: check.match)

        // Missing requests can only add to the count, so they neither explain an excess nor break a lower limit.
        let couldChange = isTooFew || check.expectation.hasUpperLimit
        let loss = couldChange ? evictionGap(in: check.match) ?? contentsGap(in: check.match) : nil
        var gaps = loss.map { [$0] } ?? []

        var mayLackAttempts = false
        if couldChange {
            let (used, unused) = closedPorts(in: check.match)
            let names = abbreviated(used.isEmpty ? unused : used, to: 5, name: name(of:))
            let shortfall = check.expectation.minimum - matching.count
            mayLackAttempts =
                !used.isEmpty && (!journal.hasAllRefusals || isTooFew && refusalCount(in: check.match) >= shortfall)
            if mayLackAttempts {
                gaps.append(
                    (isTooFew ? measured + ", but " : "")
                        + "can't see refused connections to \(names), whose port was closed: to count those attempts, "
                        + "use the failure connection-reset instead, or check only the time since the port has reopened"
                )
            } else if !used.isEmpty || !unused.isEmpty {
                notes += "; can't see refused connections to \(names)"
            }
        }

        if matching.isEmpty, let path = unknownPath(in: check.match.request) {
            gaps.append(
                "the path \(GoQuote.quote(path)) looks mistyped: check its spelling and its *, leave out the query, "
                    + "or name the service that it belongs to as the agent"
            )
        }

        let skip = check.countsSkippedTime && couldChange ? skippedTimeGap(in: check.match) : nil
        if let skip {
            gaps.append("\(measured), but \(skip)")
        }

        let isViolated = !excess.isEmpty || isTooFew && loss == nil && skip == nil && !mayLackAttempts
        let (evidence, absence) = self.evidence(for: check, matching, measured: measured, notes: notes)
        return JournalVerdict(
            verdict: Verdict(
                violation: isViolated ? measured + notes : nil,
                gaps: gaps,
                evidence: evidence,
                otherwise: absence + notes
            ),
            count: matching.count,
            violations: (isViolated && isTooFew ? matching : excess).prefix(JournalVerdict.maxViolations).map(entry),
            lacksOnlySkippedTime: skip != nil && gaps.count == 1 && !isViolated && !isTooFew && evidence != nil
        )
    }

    func clientRecords(_ match: JournalMatch) -> [JournalRecord] {
        records(match).filter { $0.isUnderTest }
    }

    /// Returns the measurement in words, and the requests that are above the limit.
    private func measure(_ matching: [JournalRecord], for expectation: JournalExpectation) -> (String, [JournalRecord])
    {
        let count = counted(matching.count, "request")
        switch expectation {
        case .atLeast(let minimum):
            return ("\(count), expected at least \(minimum)", [])
        case .atMost(let most):
            return ("\(count), expected at most \(most)", Array(matching.dropFirst(most)))
        case .exactly(let number):
            return ("\(count), expected exactly \(number)", Array(matching.dropFirst(number)))
        case .between(let range):
            let message = "\(count), expected \(range.lowerBound) to \(range.upperBound)"
            return (message, Array(matching.dropFirst(range.upperBound)))
        case .atMostPerSecond(let most):
            let (worst, over) = Self.busiestSecond(matching, limit: most)
            var message = "\(counted(worst, "request")) in the busiest second, expected at most \(most)"
            if !over.isEmpty, journal.coverage.wasClockPaused {
                message +=
                    "; the clock was paused, and rates are in virtual time: resume it, or advance it between requests"
            }
            return (message, over)
        case .noIndexOlderThan(let limit):
            let (oldest, late) = outdatedRequests(matching, limit: limit)
            let message = "the oldest index was outdated for \(GoDuration.format(oldest))"
            return ("\(message), expected at most \(GoDuration.format(limit))", late)
        }
    }

    /// Returns the remarks that explain the count, each after a semicolon.
    private func notes(on matching: [JournalRecord], for match: JournalMatch) -> String {
        let refused = matching.count { $0.isRefused }
        let own = count(match) - matching.count
        let refusals = refused == 0 ? "" : "; including \(counted(refused, "refused connection"))"
        return own == 0 ? refusals : "\(refusals); not counting \(own) from test helpers or the simulation"
    }

    /// Returns the requests that could have violated the check, and the reason to give if there are none.
    private func evidence(
        for check: JournalCheck,
        _ matching: [JournalRecord],
        measured: String,
        notes: String
    ) -> (Verdict.Evidence?, absence: String) {
        let match = check.match
        // The status is left out, so that a limit on errors passes if all requests have succeeded.
        var scope = JournalMatch(match.request, since: match.since, until: match.until)
        var detail = "\(matching.count) matching"

        switch check.expectation {
        case .noIndexOlderThan:
            let count = matching.count { $0.requestIndex > 0 && !$0.isRefused }
            return (
                Verdict.Evidence(count, "blocking query", plural: "blocking queries", detail: measured + notes),
                "no blocking query matches: check the filter, and that the client sends ?index="
            )
        case _ where check.expectation.isAbsence:
            if let agent = unusedAgent(in: match.request) {
                return (nil, "no client has used \(agent): name the client's agent, or filter by nothing but the agent")
            }
            if match.statuses == nil, match.dnsStatus == nil, match.rule == nil {
                scope.request = RequestMatch(client: match.request.client)

                // A client that has used the cluster before may be silent on purpose, as a cache is.
                let earlier = Verdict.Evidence(
                    journal.exposure.total.requests,
                    "earlier request",
                    detail: detail + notes
                )
                if let earlier, (match.since ?? now) <= now, match.until == nil || hasEarlierMatch(match),
                    clientRecords(JournalMatch(RequestMatch(), since: match.since, until: match.until)).isEmpty
                {
                    return (earlier, "")
                }
            }
        case .atMostPerSecond:
            detail = measured
        case .atLeast, .atMost, .exactly, .between:
            break
        }

        let advice = check.expectation.isAbsence ? "correct it" : "correct it, or expect exactly 0"
        let total = journal.records.count { $0.isUnderTest }
        return (
            Verdict.Evidence(clientRecords(scope).count, "request", detail: detail + notes),
            journal.exposure.total.requests == 0
                ? "no client has sent a request: check that it runs, and uses this simulation"
                : "the filter matches none of \(counted(total, "request")): \(advice)"
        )
    }

    /// Returns true if a request has matched before the filter's period, which shows that the filter is right.
    private func hasEarlierMatch(_ match: JournalMatch) -> Bool {
        guard let since = match.since, since < (match.until ?? .latest) else { return false }
        return !clientRecords(JournalMatch(match.request, until: since)).isEmpty
    }

    /// Returns the filter's agent if no client has used it, so that the other conditions were never evaluated.
    private func unusedAgent(in match: RequestMatch) -> String? {
        let anyRequest = RequestMatch(agent: match.agent, client: match.client)
        guard match != anyRequest, agents.contains(where: { match.appliesTo($0.name) }) else { return nil }
        return journal.exposure.receivers.contains { match.appliesTo(name(of: $0)) } ? nil : match.agent
    }

    private func evictionGap(in match: JournalMatch) -> String? {
        guard let evicted = journal.coverage.evicted, (match.since ?? evicted.until) <= evicted.until else {
            return nil
        }
        return "the journal keeps \(counted(journal.capacity, "request")), and has dropped \(evicted.count): "
            + "check and clear it more often, or check only the time since then"
    }

    /// Returns a gap if the filter needs the headers or the body of a request, and the journal lacks them.
    private func contentsGap(in match: JournalMatch) -> String? {
        guard match.request.needsContents else { return nil }

        var others = match
        others.request.headers = [:]
        others.request.body = nil
        let count = clientRecords(others).count { record in
            record.method != .dns && record.method != .tcp && journal.contents?[record.number] == nil
        }
        guard count > 0 else { return nil }

        return "the journal lacks the headers and bodies of \(counted(count, "request")), because it keeps only the "
            + "newest ones of real clients: check and clear it more often"
    }

    /// Describes the time that clients with real timers have missed in the filter's period.
    func skippedTimeGap(in match: JournalMatch) -> String? {
        if let gap = lateSleepGap(since: match.since, until: match.until) {
            return gap
        }

        guard let advice = journal.adviceForRealTimers(),
            let summary = journal.skippedTime.summary(since: match.since, until: match.until)
        else { return nil }

        return "\(summary), and a client with real timers misses such time. \(advice)"
    }

    /// Describes the first observed sleep that would have ended in the skipped time of a period.
    func lateSleepGap(since: Instant?, until: Instant? = nil) -> String? {
        let skipped = journal.skippedTime
        return journal.lateSleeps().lazy.compactMap { $0.gap(in: skipped, since: since, until: until) }.first
    }

    /// Returns the number of known refused connections that could have been matching requests.
    private func refusalCount(in match: JournalMatch) -> Int {
        let attempts = JournalMatch(RequestMatch(agent: match.request.agent), since: match.since, until: match.until)
        return clientRecords(attempts).count { $0.isRefused }
    }

    /// Returns the closed ports at which requests may have been missed, by whether a client uses them.
    ///
    /// The default agent always counts as used: a client may have failed to connect to it, and then used another agent.
    private func closedPorts(in match: JournalMatch) -> (used: [Int], unused: [Int]) {
        // A refused connection has no status.
        guard match.statuses == nil, match.dnsStatus == nil else { return ([], []) }

        // It has no method or path either, so only a check without such filters counts it.
        if journal.hasAllRefusals, match.request == RequestMatch(agent: match.request.agent) {
            return ([], [])
        }

        let coverage = journal.coverage
        let closed = coverage.closedPorts(since: match.since, until: match.until).filter {
            match.request.appliesTo(name(of: $0))
        }
        guard !closed.isEmpty, !coverage.socketReceivers.isEmpty else { return ([], []) }

        // A check of requests to Consul doesn't depend on the ports of service instances.
        let called = Set(clientRecords(JournalMatch(match.request)).map { $0.agent })
        let isNamed = match.request.agent != nil
        let relevant = closed.filter { $0 < Self.firstInstance || isNamed || called.contains($0) }
        let used = isNamed ? Set(relevant) : coverage.socketReceivers.union([defaultAgent])
        return (relevant.filter { used.contains($0) }, relevant.filter { !used.contains($0) })
    }

    /// Returns the filter's path if it is meant for Consul's API, but is probably a mistake.
    private func unknownPath(in match: RequestMatch) -> String? {
        guard agents.contains(where: { match.appliesTo($0.name) }) else { return nil }
        return match.path.flatMap(unknownPath(of:))
    }

    private func unknownPath(of pattern: PathPattern) -> String? {
        switch pattern {
        case .anyOf(let patterns):
            return patterns.compactMap(unknownPath(of:)).first
        case .prefix(let text):
            return unknownPath(of: .glob(text + "*"))
        case .exact(let text), .glob(let text):
            guard text.hasPrefix("/") else { return nil }

            // A path has no query, and only a wildcard makes it a prefix.
            let lacksWildcard =
                text.hasSuffix("/") && routes.contains { $0.hasSuffix("/") && text.hasPrefix($0) }
                && count(JournalMatch(RequestMatch(path: .prefix(text))))
                    > count(JournalMatch(RequestMatch(path: pattern)))
            guard !text.contains("?"), !lacksWildcard else { return text }

            let start = String(text.prefix { $0 != "*" })
            let isKnown = routes.contains { route in
                let isBelow = route.hasSuffix("/") && start.hasPrefix(route)
                return isBelow || (start == text ? route == text : route.hasPrefix(start))
            }
            return isKnown ? nil : text
        }
    }
}

extension JournalExpectation {
    fileprivate var isAbsence: Bool { [.atMost(0), .exactly(0), .between(0...0), .atMostPerSecond(0)].contains(self) }

    fileprivate var hasUpperLimit: Bool {
        if case .atLeast = self { false } else { true }
    }

    /// Returns true if this number of requests meets it; nil if it isn't about their number.
    package func accepts(_ count: Int) -> Bool? {
        switch self {
        case .atLeast(let number): count >= number
        case .atMost(let number): count <= number
        case .exactly(let number): count == number
        case .between(let range): range.contains(count)
        case .atMostPerSecond, .noIndexOlderThan: nil
        }
    }

    fileprivate var minimum: Int {
        switch self {
        case .atLeast(let number), .exactly(let number): number
        case .between(let range): range.lowerBound
        case .atMost, .atMostPerSecond, .noIndexOlderThan: 0
        }
    }

    fileprivate func checkIsMeaningful() throws(FakeConsulError) {
        switch self {
        case .atLeast(let number):
            guard number > 0 else { throw FakeConsulError("at least \(number) can never fail: expect at least 1") }
        case .atMost(let number), .exactly(let number), .atMostPerSecond(let number):
            guard number >= 0 else { throw FakeConsulError("the expected number must not be negative") }
        case .between(let range):
            try Self.exactly(range.lowerBound).checkIsMeaningful()
        case .noIndexOlderThan:
            break
        }
    }
}

extension JournalReader {
    private static let maxNearestRequests = 5

    /// Returns the lines for an error message with the requests that match, or else differ least from the filter.
    func nearestRequests(to match: RequestMatch) -> String {
        let matching = clientRecords(JournalMatch(match))
        let candidates = matching.isEmpty ? clientRecords(.all) : matching
        let texts = candidates.reversed().map { entry($0).description }
        let counts = Dictionary(texts.map { ($0, 1) }, uniquingKeysWith: +)

        let wanted = Array(match.summary.utf8.prefix(100))
        let ranked = texts.unique.prefix(200).map { text in
            let start = text.split { " ?".contains($0) }.prefix(2).joined(separator: " ").utf8.prefix(100)
            return (text, distance: matching.isEmpty ? SpellingSuggestion.distance(wanted, Array(start)) : 0)
        }
        let lines = ranked.sorted { $0.distance < $1.distance }.prefix(Self.maxNearestRequests).map { text, _ in
            "\n  " + text + (counts[text] == 1 ? "" : " (\(counts[text] ?? 0) times)")
        }

        guard !lines.isEmpty else { return "\nThe journal has no request of a client." }
        return "\nThe \(matching.isEmpty ? "nearest" : "latest matching") requests:" + lines.joined()
    }
}

extension RequestMatch: CustomStringConvertible {
    /// The filter without its token, such as `GET /v1/kv/* with stale at c1`.
    public var description: String { summary }

    /// The filter in a message, without its token: `GET /v1/kv/* with stale at c1`.
    var summary: String {
        let conditions = query.map { condition in
            switch condition.rule {
            case .present: "with " + condition.name
            case .absent: "without " + condition.name
            case .equal(let value): "with " + Redaction.query("\(condition.name)=\(value)")
            }
        }
        let target = path.map { JSONWriter.document($0.write).text } ?? "requests"
        // The value of a header may be a secret.
        let contents =
            headers.keys.sorted().map { "with that " + $0 }
            + (body.map { ["with \(GoQuote.quote($0.shortened(to: 60))) in the body"] } ?? [])
        let others = [agent.map { "at " + $0 }, client.map { "from " + $0 }, token.map { _ in "with that token" }]
        let words: [[String]] = [[method ?? "all", target], conditions, contents, others.compactMap { $0 }]
        return words.joined().joined(separator: " ")
    }
}
