// SPDX-License-Identifier: MIT

/// An expectation for the matching requests in the journal.
public enum JournalExpectation: Hashable, Sendable {
    /// There are at least this many requests.
    case atLeast(Int)
    /// There are at most this many requests.
    case atMost(Int)
    /// There are exactly this many requests.
    case exactly(Int)
    /// The number of requests is in this range.
    case between(ClosedRange<Int>)
    /// No period of one second in virtual time has more requests than this.
    case atMostPerSecond(Int)
    /// No blocking query was sent with an index that had been outdated for longer than this.
    case noIndexOlderThan(Duration)
}

/// The result of a check of the journal.
package struct JournalVerdict: Sendable, Hashable, CustomStringConvertible, JSONWritable {
    /// The result with its evidence or its reason, such as `3 requests, expected at most 1`.
    package let verdict: Verdict
    /// True if the requests meet the expectation, and there is evidence for that.
    package var isPass: Bool { verdict.isPass }
    /// The number of matching requests, without those of test helpers and of the simulation itself.
    package let count: Int
    /// The first 100 requests that violate the expectation. If there are too few requests, all of them are listed.
    package let violations: [JournalEntry]
    /// True if the check is only inconclusive because a client may have missed time, and would otherwise pass.
    var lacksOnlySkippedTime = false

    /// The verdict with its reason, without the requests.
    package var description: String { verdict.description }

    static let maxViolations = 100
}

extension JournalExpectation {
    init(taking object: inout StrictObject) throws(FakeConsulError) {
        let range = 0...1_000_000_000
        let least = try object.integer("at_least", in: range)
        let most = try object.integer("at_most", in: (least ?? 0)...range.upperBound)
        var limits = least.map(Self.atLeast) ?? most.map(Self.atMost)
        if let least, let most {
            limits = .between(least...most)
        }

        let matching: [JournalExpectation] = [
            limits,
            try object.integer("exactly", in: range).map(Self.exactly),
            try object.integer("at_most_per_second", in: range).map(Self.atMostPerSecond),
            try object.duration("no_index_older_than").map(Self.noIndexOlderThan),
        ].compactMap { $0 }

        guard matching.count == 1 else {
            if matching.isEmpty {
                try object.finish()
            }

            throw FakeConsulError(
                "pass at_least, at_most or both, or one of exactly, at_most_per_second and no_index_older_than",
                field: object.path
            )
        }

        self = matching[0]
    }

    func writeField(to json: inout JSONWriter) {
        switch self {
        case .atLeast(let number): json.member("at_least", number)
        case .atMost(let number): json.member("at_most", number)
        case .exactly(let number): json.member("exactly", number)
        case .between(let range):
            json.member("at_least", range.lowerBound)
            json.member("at_most", range.upperBound)
        case .atMostPerSecond(let number): json.member("at_most_per_second", number)
        case .noIndexOlderThan(let duration): json.member("no_index_older_than", duration)
        }
    }
}

/// A check of the journal: `{"match": {...}, "at_least": 2}`.
package struct JournalCheck: Hashable, Sendable {
    package let match: JournalMatch
    package let expectation: JournalExpectation
    /// False to assume that no client would have sent a request in the `SkippedTime`.
    var countsSkippedTime = true

    package init(_ match: JournalMatch, _ expectation: JournalExpectation) {
        self.match = match
        self.expectation = expectation
    }

    init(json body: [UInt8]) throws(FakeConsulError) {
        try self.init(StrictObject(body))
    }

    fileprivate init(_ object: StrictObject) throws(FakeConsulError) {
        var object = object
        match =
            try object.take("match").map { (json) throws(FakeConsulError) in
                try JournalMatch(json: json, at: object.field("match"))
            } ?? .all
        expectation = try JournalExpectation(taking: &object)

        try object.finish()
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("match", match)
            expectation.writeField(to: &json)
        }
    }
}

extension Field<JournalCheck> {
    package static func journalCheck(_ name: String, _ summary: String) -> Self {
        Self(name, .named("JournalCheck"), summary, else: nil, write: { $0.write(to: &$1) }) {
            try $0.object(name).map(JournalCheck.init)
        }
    }
}

extension JournalVerdict {
    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("verdict", verdict.name)
            json.member("count", count)
            json.member("reason", verdict.reason)
            json.member("violations", violations)
            if lacksOnlySkippedTime {
                json.member("lacks_only_skipped_time", true)
            }
        }
    }
}
