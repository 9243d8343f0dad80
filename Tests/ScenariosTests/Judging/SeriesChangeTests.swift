// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The changes that a report shows before a failure. All times are in seconds, and each run lasts for ten.
struct SeriesChangeTests {
    private func changes(_ text: String, _ series: Series, at failure: Int) throws -> [String] {
        let condition = try Condition(text)
        let changes = series.changes(
            of: condition.measure,
            condition.subject,
            violating: Scenarios.Expectation(mode: .end, threshold: condition.threshold),
            in: Window(start: .zero, end: .seconds(10), countsFrom: nil, scenarioEnd: .seconds(10)),
            at: .seconds(failure)
        )
        return changes.map { "\($0.at.milliseconds / 1_000) \($0.text)" }
    }

    private func states(_ values: KeyValuePairs<Int, Int>) -> Series {
        Series(.states(values.map { Sample(at: .seconds($0), number: Double($1)) }))
    }

    @Test func state_hasItsLastChange_andTheOneThatViolatedTheCondition() throws {
        let series = states([-1: 3, 2: 2, 3: 1, 4: 0, 5: 0, 8: 3])
        let expected = ["2 instances of web: 2 (was 3)", "4 instances of web: 0 (was 1)"]
        expectEqual(try changes("instances of web = 3", series, at: 7), expected)
        // A recovery at the deadline is too late, and explains nothing.
        expectEqual(try changes("instances of web = 3", series, at: 8), expected)
        expectEqual(try changes("instances of web = 3", series, at: 2), [expected[0]])
        expectEqual(try changes("instances of web = 4", series, at: 1), ["0 instances of web: 3 since the start"])
    }

    @Test func total_hasItsLastEvent_beforeTheFailure() throws {
        let series = Series(counting: [.seconds(2), .seconds(4), .seconds(6)])
        expectEqual(try changes("elections < 2", series, at: 4), ["4 elections: 2 (was 1)"])
        expectEqual(try changes("elections > 0", Series(counting: []), at: 10), [])
    }

    @Test func percentageAndPercentile_haveTheirLastErrorAndSlowestResponse() throws {
        func response(at time: Int, took: Int, _ error: String = "") -> RequestEvent {
            let response = RequestEvent.Response(isError: error != "", status: 0, took: .seconds(took), message: error)
            return RequestEvent(at: .seconds(time), response: response)
        }

        let events = [response(at: 1, took: 1, "500"), response(at: 5, took: 3), response(at: 9, took: 1)]
        let errors = Series(.events(events, .errorPercentage))
        expectEqual(try changes("errors < 1%", errors, at: 10), ["1 errors: 1 (was 0), because of 500"])
        expectEqual(
            try changes("p99 < 2s", Series(.events(events, .percentile(99))), at: 10),
            ["5 slowest: 3s (was 1s)"]
        )
    }
}
