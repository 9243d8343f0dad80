// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The judge decides from tables of samples. All times are in seconds.
struct JudgeTests {
    typealias Mode = Scenarios.Expectation.Mode

    /// Returns the verdict's name, with the time of a failure, or else the duration that would decide it.
    static func result(
        _ mode: Mode,
        _ comparison: String,
        _ series: Series,
        in window: Window
    ) throws -> String {
        let measure = comparison.hasSuffix("s") && !comparison.hasSuffix("/s") ? "slowest " : "errors "
        let expectation = Scenarios.Expectation(mode: mode, threshold: try Condition(measure + comparison).threshold)
        let judgement = Judge.judge(expectation, series, in: window)
        if let (_, duration) = judgement.verdict.reason.cut(at: "set duration = ") {
            return "needs " + duration.filter { $0 != "\"" }
        }
        return judgement.failedAt.map { "failed at \($0.inSeconds.short)" } ?? judgement.verdict.name
    }

    private static func samples(_ values: KeyValuePairs<Int, Int>) -> [Sample] {
        values.map { Sample(at: .seconds($0), number: Double($1)) }
    }

    private static func states(_ values: KeyValuePairs<Int, Int>) -> Series {
        Series(.states(samples(values)))
    }

    /// One request in each second, which takes a second. An `x` is an error.
    private static func requests(_ outcomes: String, _ statistic: Series.Statistic) -> Series {
        let events = outcomes.enumerated().flatMap { second, outcome -> [RequestEvent] in
            let response = RequestEvent.Response(isError: outcome == "x", status: 0, took: .seconds(1), message: "")
            return [RequestEvent(at: .seconds(second)), RequestEvent(at: .seconds(second + 1), response: response)]
        }
        var series = Series(.events(events, statistic))
        series.eventNoun = "request"
        return series
    }

    private static func window(_ start: Int, _ end: Int, of duration: Int = 100) -> Window {
        Window(start: .seconds(start), end: .seconds(end), countsFrom: .seconds(start), scenarioEnd: .seconds(duration))
    }

    private func check(_ rows: [(Mode, String, Series, Window, String)], line: Int = #line) throws {
        for (number, (mode, comparison, series, window, expected)) in rows.enumerated() {
            try expectEqual(Self.result(mode, comparison, series, in: window), expected, "row \(number + 1)", at: line)
        }
    }

    @Test func window_includesItsStart_butNotItsEnd() throws {
        let dip = Self.states([0: 1, 10: 0, 20: 1])
        try check([
            (.always, "= 1", dip, Self.window(0, 10), "passed"),
            (.always, "= 1", dip, Self.window(0, 11), "failed at 10"),
            (.always, "= 1", dip, Self.window(15, 30), "failed at 15"),
            (.never, "= 0", dip, Self.window(20, 30), "passed"),
            (.end, "= 0", dip, Self.window(0, 20), "passed"),
            (.end, "= 1", dip, Self.window(0, 20), "failed at 20"),
            (.always, ">= 0", dip, Self.window(0, 30), "inconclusive"),
        ])
    }

    @Test func recovery_isFollowed_untilTheScenarioEnds() throws {
        let dip = Self.states([0: 1, 10: 0, 20: 1])
        try check([
            (.within(.seconds(10)), "= 1", dip, Self.window(0, 30), "passed"),
            (.within(.seconds(9)), "= 1", dip, Self.window(0, 30), "failed at 19"),
            (.within(.seconds(9)), "= 1", dip, Self.window(0, 12), "failed at 19"),
            (.within(.seconds(9)), "= 1", dip, Self.window(12, 30), "passed"),
            (.within(.seconds(10)), "= 1", dip, Self.window(0, 15), "passed"),
            (.within(.seconds(9)), "= 1", dip, Self.window(0, 10), "passed"),
            (.within(.seconds(10)), "= 1", Self.states([0: 1, 10: 0]), Self.window(0, 15, of: 20), "needs 21s"),
            (.within(.seconds(10)), "= 1", Self.states([0: 1, 10: 0]), Self.window(0, 15, of: 21), "failed at 20"),
        ])
    }

    @Test func polls_sayNothingAboutTheTimeBetweenThem() throws {
        let polls = Series(.polls(Self.samples([5: 1, 15: 0, 25: 1, 35: 1])))
        try check([
            (.always, "= 1", polls, Self.window(16, 40), "passed"),
            (.always, "= 1", polls, Self.window(16, 24), "inconclusive"),
            (.within(.seconds(10)), "= 1", polls, Self.window(0, 40), "passed"),
            (.within(.seconds(9)), "= 1", polls, Self.window(0, 40), "inconclusive"),
            (.end, "= 1", polls, Self.window(0, 20), "failed at 20"),
            (.end, "= 1", polls, Self.window(0, 50), "passed"),
        ])
    }

    @Test func requests_countForTheTimeAtWhichTheyWereSent() throws {
        let outcomes = "..xxxx........"
        try check([
            (.end, "< 40%", Self.requests(outcomes, .errorPercentage), Self.window(0, 8), "failed at 8"),
            (.end, "< 40%", Self.requests(outcomes, .errorPercentage), Self.window(0, 12), "passed"),
            (.end, "= 0", Self.requests(outcomes, .errors), Self.window(0, 3), "failed at 3"),
            (.end, "= 0", Self.requests(outcomes, .errors), Self.window(6, 12), "passed"),
            (.end, "= 0", Self.requests(outcomes, .errors), Self.window(6, 6), "inconclusive"),
            (.end, "<= 5", Self.requests(outcomes, .count), Self.window(0, 10), "failed at 5"),
            (.end, ">= 11", Self.requests(outcomes, .count), Self.window(0, 10), "failed at 10"),
            (.within(.seconds(12)), ">= 11", Self.requests(outcomes, .count), Self.window(0, 10), "passed"),
        ])
    }

    @Test func outage_isFollowedToItsEnd() throws {
        let outage = Self.requests("..xxxx........", .outage(includesWaits: false))
        try check([
            (.end, "< 4s", outage, Self.window(0, 4), "failed at 4"),
            (.end, "< 6s", outage, Self.window(0, 4), "passed"),
            (
                .end, "< 6s", Self.requests("..xxxx", .outage(includesWaits: false)), Self.window(0, 4, of: 6),
                "needs 9s"
            ),
        ])
    }

    @Test func episode_onlyCounts_ifItBeginsInTheWindow() throws {
        let members: KeyValuePairs<Int, [String]> = [0: [], 10: ["a"], 30: ["a", "b"], 40: []]
        let samples = members.map { Sample(at: .seconds($0), number: Double($1.count), members: $1) }
        let alerts = Series(.episodes(samples))
        try check([
            (.within(.seconds(10)), "> 0", alerts, Self.window(0, 90), "passed"),
            (.within(.seconds(9)), "> 0", alerts, Self.window(0, 90), "failed at 9"),
            (.within(.seconds(5)), "> 0", alerts, Self.window(20, 90), "inconclusive"),
            (.within(.seconds(10)), "> 0", alerts, Self.window(20, 90), "passed"),
            (.within(.seconds(10)), "> 0", alerts, Self.window(20, 25), "passed"),
            (.within(.seconds(60)), "> 0", alerts, Self.window(50, 90), "needs 1m51s"),
        ])
    }

    @Test func requestWithoutAResponse_leavesOpenWhatItCouldChange() throws {
        func series(_ outcomes: String, _ statistic: Series.Statistic) -> Series {
            var series = Self.requests(outcomes, statistic)
            series.openRequests = [(at: .seconds(3), waited: .seconds(60))]
            return series
        }

        try check([
            (.end, "= 0", series("...", .errors), Self.window(0, 3), "passed"),
            (.end, "= 0", series("...", .errors), Self.window(0, 4), "inconclusive"),
            (.end, "= 0", series(".x.", .errors), Self.window(0, 4), "failed at 2"),
            (.end, "<= 9", series("...", .count), Self.window(0, 4), "passed"),
            (.end, "< 30s", series("...", .slowest), Self.window(0, 4), "failed at 4"),
            (.end, "< 90s", series("...", .slowest), Self.window(0, 4), "needs 1m34s"),
        ])
    }

    @Test func gap_onlyWithdrawsTheResultsThatItCanHaveDecided() throws {
        func series(_ results: Gap.Results, trial: Range<Duration>? = nil, margin: Int? = nil) -> Series {
            var series = Self.states([0: 2, 10: 1, 20: 2])
            series.gaps = [Gap(results, "a gap")]
            series.gaps[0].trial = trial
            series.gaps[0].margin = margin.map { .seconds($0) }
            return series
        }

        let all = Self.window(0, 30)
        try check([
            (.always, "<= 2", series(.tooLow), all, "inconclusive"),
            (.always, ">= 2", series(.tooLow), all, "inconclusive"),
            (.always, ">= 1", series(.tooLow), all, "passed"),
            (.always, "<= 1", series(.tooLow), all, "failed at 0"),
            (.end, "= 2", series(.passWithoutChange), all, "passed"),
            (.end, ">= 1", series(.passWithoutChange), all, "inconclusive"),
            (.always, "= 2", series(.failure, trial: .seconds(5)..<(.seconds(15))), all, "inconclusive"),
            (.always, "= 2", series(.failure, trial: .seconds(5)..<(.seconds(9))), all, "failed at 10"),
            (.always, "= 2", series(.failure, trial: .seconds(11)..<(.seconds(15))), all, "failed at 10"),
            (.end, "= 3", series(.failure, trial: .seconds(5)..<(.seconds(9))), all, "inconclusive"),
            (.within(.seconds(12)), "= 2", series(.pass, margin: 3), all, "inconclusive"),
            (.within(.seconds(12)), "= 2", series(.pass, margin: 2), all, "passed"),
        ])
    }

    /// The naive definitions look at every second, and know nothing about samples.
    @Test(arguments: [false, true]) func judge_agreesWithTheNaiveDefinitions_onRandomSeries(isCount: Bool) throws {
        var random = SeededRandom(seed: 1, name: "judge")
        func number(below limit: Int) -> Int {
            Int(random.next() % UInt64(limit))
        }

        var seen: Set<Substring> = []
        for _ in 0..<400 {
            let (start, limit, bound) = (number(below: 15), 1 + number(below: 8), 1 + number(below: 3))
            let end = start + 1 + number(below: 15)
            let changes = (0..<50).filter { $0 == 0 || number(below: 5) == 0 }.map { (at: $0, value: number(below: 5)) }
            let comparison = Condition.Comparison.allCases[number(below: 6)]

            let events = changes.map { RequestEvent(at: .seconds($0.at)) }
            let states = changes.map { Sample(at: .seconds($0.at), number: Double($0.value)) }
            let series = Series(isCount ? .events(events, .count) : .states(states))
            func holds(_ second: Int) -> Bool {
                let past = changes.filter { $0.at <= second }
                return comparison.holds(isCount ? past.count { $0.at >= start } : past[past.count - 1].value, bound)
            }

            // A count that only grows has exceeded its limit at a definite time.
            let firstFalse = (start..<end).first { !holds($0) }
            let failureTime = isCount && comparison.holds(0, bound) ? firstFalse : end
            let outage = (start..<end).first { second in (second...second + limit).allSatisfy { !holds($0) } }
            let failures: [(Mode, Int?)] = [
                (.always, firstFalse),
                (.never, (start..<end).first(where: holds)),
                (.end, holds(end - 1) ? nil : failureTime),
                (.within(.seconds(limit)), outage.map { $0 + limit }),
            ]
            for (mode, failure) in failures {
                let result = try Self.result(
                    mode,
                    "\(comparison.rawValue) \(bound)",
                    series,
                    in: Self.window(start, end)
                )
                let context = "\(mode) \(comparison.rawValue) \(bound) in \(start)..<\(end): \(changes)"
                expectEqual(result, failure.map { "failed at \($0)" } ?? "passed", context)
                seen.insert(result.prefix(6))
            }
        }
        expectEqual(seen, ["passed", "failed"])
    }
}
