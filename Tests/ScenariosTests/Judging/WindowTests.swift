// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Finds the periods of expectations in one small history. All times are in seconds.
struct WindowTests {
    private static let steps = """
        receiver "pager" {}
        receiver "chat"  { pages = false }

        step "blip"  { at = "10s"  pause = "s1"  for = "5s" }
        step "write" { at = "30s"  put = "a"  value = "b" }
        step "loss"  { at = "40s"  crash = "s2" }
        step "late"  { at = "90s"  crash = "s3" }
        """

    private static var history: History {
        func step(_ began: Double, finished: Double, ended: Double?) -> History.Step {
            History.Step(
                starts: [.seconds(began)],
                began: .seconds(began),
                finished: .seconds(finished),
                ended: ended.map { .seconds($0) }
            )
        }
        func states(_ values: KeyValuePairs<Int, Double>) -> Series {
            Series(.states(values.map { Sample(at: .seconds($0), number: $1) }))
        }

        var history = History(end: .seconds(60), firstElection: .seconds(14))
        history.steps = [
            step(10, finished: 15, ended: 15), step(30, finished: 30.5, ended: 30.5),
            step(40, finished: 40, ended: nil),
            History.Step(),
        ]
        history.triggers = [
            "index >= 5": states([-3: 5, -1: 4, 20: 5]),
            "index >= 4": states([-3: 5, -1: 4, 20: 5]),
            "index >= 6": states([-3: 6, -1: 4]),
            "leader elected": states([0: 1, 10: 0, 14: 1]),
            "calls of chat >= 2": Series(counting: [.seconds(-1), .seconds(25)]),
        ]
        return history
    }

    @Test(arguments: [
        (#"that = "elections = 0""#, "0 to 60, all events"),
        (#"at = "0s"  that = "elections = 0""#, "0 to 60, events from 0"),
        (#"at = "20s"  that = "elections = 0""#, "20 to 60, events from 20"),
        (#"at = "60s"  that = "elections = 0""#, "never"),
        (#"after = "blip"  that = "calls of chat = 0""#, "15 to 60, events from 15"),
        (#"after = "write"  that = "elections = 0""#, "30.5 to 60, events from 30.5"),
        (#"after = "write"  that = "calls of chat = 0""#, "30.5 to 60, events from 30.4"),
        (#"after = "late"  that = "elections = 0""#, "never"),
        (#"after = "index >= 4"  that = "elections = 0""#, "0 to 60, events from 0"),
        (#"after = "index >= 5"  that = "elections = 0""#, "20 to 60, events from 20"),
        (#"after = "index >= 6"  that = "elections = 0""#, "never"),
        (#"after = "leader elected"  that = "elections = 0""#, "14 to 60, events from 14"),
        (#"after = "calls of chat >= 2"  that = "elections = 0""#, "25 to 60, events from 25"),
        (#"during = "blip"  that = "elections = 0""#, "10 to 15, events from 10"),
        (#"during = "blip"  that = "pages >= 1""#, "10 to 15, events from 10"),
        (#"during = "blip"  that = "calls of chat = 0""#, "10 to 15, events from 10"),
        (#"during = "blip"  never = "pages > 0""#, "10 to 30, events from 10"),
        (#"during = "blip"  that = "calls of pager <= 2""#, "10 to 30, events from 10"),
        (#"during = "loss"  never = "pages > 0""#, "40 to 60, events from 40"),
    ])
    func period_followsFromTheFileAndTheHistory(fields: String, expected: String) throws {
        let resolved = try ResolvedScenario(Scenario(parsing: Self.steps + "\nexpect { \(fields) }"))

        let text = Window(resolved.period(of: 0), in: Self.history).map { window in
            let events = window.countsFrom.map { "events from " + $0.inSeconds.short } ?? "all events"
            return "\(window.start.inSeconds.short) to \(window.end.inSeconds.short), \(events)"
        }
        expectEqual(text ?? "never", expected)
    }
}
