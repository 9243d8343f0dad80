// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

/// Loads that call the instances of a service.
struct CallerTests {
    static func scenario(_ load: String, count: Int = 4) throws -> Scenario {
        try Scenario(
            parsing: """
                clients = 3
                duration = "55s"
                instances "web" { count = \(count) }
                load "shop" { callers = 10  service = "web"  rate = "2/s"  \(load) }
                step { at = "5s"  crash = "web-1"  for = "40s" }
                """
        )
    }

    @Test func report_showsTheInstances_andCallsToDeadOnes() throws {
        let run = try Self.scenario(#"discovery = "dns once""#).run()
        let report = try require(JSONValue.reading(Array(run.json.utf8)))
        let instances = report["instances"]?.elements ?? []
        expectEqual(
            instances.map { "\($0.text("name")) \($0.text("at"))" },
            ["web-1 c1", "web-2 c2", "web-3 c3", "web-4 c1"]
        )

        let states = instances[0]["states"]?.elements.map { $0.elements.map(\.text) } ?? []
        expectEqual(
            states.map { "\($0[1]) \($0[2])" },
            ["running 0", "down 0", "down 1", "starting 1", "running 0"]
        )
        expectEqual([0, 1, 3, 4].map { states[$0][0] }, ["0", "5", "45", "47"])

        let loads = instances.compactMap { $0["calls"] }
        let errors = loads.map { $0.text("errors") }
        expectGreaterThan(Int(errors[0]) ?? 0, 50, "\(errors)")
        expectEqual(errors[1...], ["0", "0", "0"], "\(errors)")

        let calls = loads.compactMap { Int($0.text("requests")) }.reduce(0, +)
        expectEqual("\(calls)", report["loads"]?.elements[0].text("requests"))
    }

    @Test func callers_needInstances() throws {
        let error = #expect(throws: FakeConsulError.self) {
            try Scenario(parsing: #"load "shop" { callers = 1  service = "web" }"#).run()
        }
        expectEqual(error?.reason.contains(#"has no instances to call; add instances "web""#), true)
    }

    @Test func file_keepsItsInstances() throws {
        let scenario = try Self.scenario(#"discovery = "dns once"  timeout = "2s""#, count: 7)
        let again = try Scenario(parsing: scenario.text)
        expectEqual(again.text, scenario.text)
        expect(again.text, contains: #"instances "web" { count = 7 }"#, again.text)
    }
}
