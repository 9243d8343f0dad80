// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Scenarios
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension RandomFaultsCommandTests {
    @Test func failingSchedule_isShrunk_saved_andFailsAgain() async throws {
        let text = """
            clients = 2
            load "jobs" { lockers = 2  lock = "jobs"  hold_time = "10m"  misbehavior = "keeps a lost lock" }
            step { random_faults = true  for = "5m" }
            expect { always = "holders of jobs <= 1" }
            """
        let search = try await runScenario(text, "-seeds=2..20")
        expectEqual(search.verdict, .failed, search.errors)
        expect(search.errors, contains: "Random faults before the failure")

        let shrunk = try Scenario(parsing: search.output)
        expectEqual(shrunk.steps.count, 1, search.output)
        expect(!search.output.contains("random_faults"))

        let again = try await runScenario(search.output)
        expectEqual(again.verdict, .failed)
        expect(again.output, contains: "(seed \(try require(shrunk.seed)), ")
        expect(again.output, contains: "always holders of jobs <= 1")
    }

    @Test(arguments: ["-node=laptop", "-sim-datacenters=dc1=3+2,dc2=1"])
    func printedSchedule_runsAsAScenario(cluster: String) async throws {
        let command = [BuiltCommand.path, "sim", "random-faults", "-for=10m", "-print"]
        let printed = try await BuiltCommand.run(Self.run + [cluster, "--"] + command)
        try expectGreaterThan(Scenario(parsing: printed.output).steps.count, 15, printed.errors)

        let outcome = try await runScenario(printed.output)
        expectEqual(outcome.verdict, .passed, outcome.errors)
    }
}
