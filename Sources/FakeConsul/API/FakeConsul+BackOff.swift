// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Throws unless a client has paused for these times between its first matching requests.
    ///
    /// ```swift
    /// try await consul.inject(.wire(.all, .respond(status: 503)))
    /// try await consul.advance(by: .seconds(60))
    /// try await consul.verify(.get("/v1/kv/color"), backOff: [.seconds(1), .seconds(2), .seconds(4)])
    /// ```
    ///
    /// A pause lasts from the end of one request to the arrival of the next, in virtual time. Three pauses need four
    /// requests, and later requests are not checked. If several clients send such requests, match only one of them.
    ///
    /// - Parameters:
    ///   - match: the requests.
    ///   - pauses: the expected pauses, in order.
    ///   - tolerance: the share by which a pause may be shorter or longer, from 0 to 1. Raise it to allow for jitter.
    ///   - since: the earliest arrival of a request that counts.
    ///   - until: the latest one.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Throws: ``FakeConsulError`` with the code `verificationFailed`, or `inconclusive` if requests may be missing,
    ///   as in a check of their number.
    public func verify(
        _ match: RequestMatch,
        backOff pauses: [Duration],
        tolerance: Double = 0.1,
        since: VirtualInstant? = nil,
        until: VirtualInstant? = nil,
        filePath: String = #filePath,
        line: Int = #line
    ) throws(FakeConsulError) {
        guard !pauses.isEmpty, pauses.allSatisfy({ $0 >= .zero }) else {
            let reason = "must have at least one pause, and no negative one"
            throw FakeConsulError(reason, field: "backOff").called(at: filePath, line)
        }
        guard (0...1).contains(tolerance) else {
            throw FakeConsulError("must be from 0 to 1, not \(tolerance)", field: "tolerance").called(
                at: filePath,
                line
            )
        }

        // An exact count is inconclusive if requests may be missing, and so are the pauses between them.
        let requests = world.journalReader.clientRecords(JournalMatch(match, since: since, until: until))
        let needed = pauses.count + 1
        let count: JournalExpectation = requests.count < needed ? .atLeast(needed) : .exactly(requests.count)
        try verify(match, count, since: since, until: until, filePath: filePath, line: line)

        let actual: [Duration] = zip(requests, requests.prefix(needed).dropFirst()).map { earlier, later in
            later.at - min(earlier.endedAt ?? later.at, later.at)
        }
        let violation = zip(actual, pauses).enumerated().first { _, pair in
            max(pair.0 - pair.1, pair.1 - pair.0) > pair.1 * tolerance
        }
        guard let violation else { return }

        let reason =
            "\(match.summary): pause \(violation.offset + 1) is wrong: the client paused for \(Self.list(actual)), "
            + "expected \(Self.list(pauses)), each within \(Int((tolerance * 100).rounded()))%"
        throw FakeConsulError(.verificationFailed, reason).called(at: filePath, line)
    }

    private static func list(_ pauses: [Duration]) -> String {
        pauses.map { GoDuration.format(.milliseconds($0.milliseconds)) }.joined(separator: ", ")
    }
}
