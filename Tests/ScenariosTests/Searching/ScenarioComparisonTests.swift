// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

struct ScenarioComparisonTests {
    private static func scenario() throws -> Scenario {
        try Scenario(
            parsing: """
                servers = 3
                load "orders" { writers  = 2  keys = "orders/"  rate = "2/s" }
                load "audit"  { readers  = 1  keys = "orders/" }
                load "shop"   { watchers = 1  service = "web" }
                step { at = "1s"  crash = "servers"  for = "5s" }
                step { at = "9s"  put   = "a"   value = "1" }
                expect { that = "errors of orders = 0" }
                """
        )
    }

    private static func table(
        _ variations: String...,
        seeds: ClosedRange<UInt64> = 1...1
    ) throws -> [[String]] {
        let scenario = try scenario()
        let variations = try variations.map { try Variation($0, in: scenario) }
        return try ScenarioComparison(scenario, variations, seeds: seeds) { _ in }.table
    }

    @Test func table_hasALineForEachCombination() throws {
        let table = try Self.table("for=1ms,20s", "orders.rate=1/s,10/s")
        expectEqual(table[0].prefix(2), ["step.1.for", "load.orders.rate"])
        expectEqual(
            table.dropFirst().map { $0.prefix(2) },
            [["1ms", "1/s"], ["1ms", "10/s"], ["20s", "1/s"], ["20s", "10/s"]]
        )

        let outages = try table.dropFirst().map { try require(Double($0[5].dropLast())) }
        expectLessThan(outages[0], 15, "\(table)")
        expectGreaterThan(outages[2], 20, "\(table)")
    }

    @Test func table_showsHowLongAnExpectationWasFalse() throws {
        let scenario = try Scenario(named: "mass-restart")
        let variation = try Variation("for=1s,30s", in: scenario)
        let table = try ScenarioComparison(scenario, [variation], seeds: 1...1) { _ in }.table
        expectEqual(table[0][3], "until missing of web = 0")
        expectEqual(table[1][3], "0.0s")
        expectGreaterThan(Double(table[2][3].dropLast()) ?? 0, 15, "\(table)")
    }

    @Test func timeThatEndsAtItsLimit_isShownAsALowerBound() throws {
        let scenario = try Scenario(
            parsing: """
                step { at = "1s"  crash = "leader" }
                expect { that = "leader elected"  within = "4s" }
                """
        )

        let variation = try Variation("raft_multiplier=1,5", in: scenario)
        let comparison = try ScenarioComparison(scenario, [variation], seeds: 1...1) { _ in }
        expectEqual(comparison.table[0][2], "until leader elected")
        expectLessThan(Double(comparison.table[1][2].dropLast()) ?? 4, 4, "\(comparison.table)")
        expectEqual(comparison.table[2][2], "> 4.0s")
        expectEqual(comparison.timing, "raft_multiplier 1 and 5")

        let rows = try require(JSONValue.reading(Array(comparison.json.utf8))).elements
        expectEqual(rows.map { $0.list("cut_off").map(\.text) }, [[], ["until leader elected"]])
    }

    @Test func release_isVaried_althoughTheFileNamesNone() throws {
        expectEqual(
            try Self.table("consul_version=1.16,1.20,2.0").map(\.[0]),
            ["consul_version", "1.16", "1.20", "2.0"]
        )
    }

    @Test func everyReport_namesTheMultiplier() throws {
        let run = try Self.scenario().run()
        expectEqual(run.raftMultiplier, 5)
        expect(run.description, contains: "raft_multiplier 5", "\(run)")
        expect(run.json, contains: #""raft_multiplier":5"#)
        expect(run.html, contains: #""raft_multiplier":5"#)
        expect(run.junit, contains: #"<property name="raft_multiplier" value="5"/>"#)
    }

    @Test func watchers_queryLessOften_withALowerRate() throws {
        let scenario = try Scenario(named: "flapping-service")
        let variation = try Variation("rate=10/s,4/m", in: scenario)
        let table = try ScenarioComparison(scenario, [variation], seeds: 1...1) { _ in }.table
        let requests = try table.dropFirst().map { try require(Int($0[4])) }
        expectGreaterThan(requests[0], 4 * requests[1], "\(table)")
    }

    @Test func manySeeds_haveAMedianAndAWorst() throws {
        let table = try Self.table("writers=1,3", seeds: 1...3)
        expectEqual(table.count, 3)
        expectEqual(table[1].last, "FAIL: 0 of 3 passed")
        expect(table[1][1], hasSuffix: "%)", "\(table)")
    }

    /// Fields with their default values are not in the file.
    @Test func field_isFoundByAnyUniqueName() throws {
        let scenario = try Self.scenario()
        for (name, path) in [
            ("servers=3", "servers"),
            ("clients=1", "clients"),
            ("audit.rate=2/s", "load.audit.rate"),
            ("step.crash=all", "step.1.crash"),
            ("value=2", "step.2.value"),
            ("consistency=stale", "load.audit.consistency"),
            ("performance.raft_multiplier=5", "config.performance.raft_multiplier"),
            ("raft_multiplier=1,5", "config.performance.raft_multiplier"),
            ("consul_version=1.20", "consul_version"),
            ("write_rate=10", "config.limits.request_limits.write_rate"),
            ("config.dns_config.service_ttl.web=5s", "config.dns_config.service_ttl.web"),
        ] {
            try expectEqual(Variation(name, in: scenario).name, path)
        }
    }

    @Test func newField_isFoundInAStanzaOfTheFile() throws {
        let scenario = try Scenario(parsing: "config { limits { rpc_rate = 10 } }")
        let variation = try Variation("limits.http_max_conns_per_client=5", in: scenario)
        expectEqual(variation.name, "config.limits.http_max_conns_per_client")
    }

    @Test func ambiguousField_isRejectedWithTheCandidates() throws {
        let scenario = try Self.scenario()
        for (text, reason) in [
            ("keys=a/", #"ambiguous field "keys"; use one of load.orders.keys, load.audit.keys"#),
            ("at=1s", #"ambiguous field "at"; use one of step.1.at, step.2.at"#),
            ("wait=1s", #"ambiguous field "wait"; use one of step.1.wait, step.2.wait"#),
            ("rat=1/s", #"unknown field "rat"; did you mean load.orders.rate?"#),
            ("consul_verson=1.16", #"unknown field "consul_verson"; did you mean consul_version?"#),
            ("wait=soon", #"must be a duration such as "30s", not "soon""#),
            ("rate", "must be a field and its values, such as load.rate=1/s,10/s, not rate"),
        ] {
            let error = #expect(throws: FakeConsulError.self) { try Variation(text, in: scenario) }
            expectEqual(error?.reason.hasPrefix(reason), true, "\(error?.reason ?? "")")
        }
    }

    @Test func invalidValues_andTooManyRuns_areRejected() throws {
        #expect(
            throws: FakeConsulError(
                "must be a duration such as \"30s\", not \"soon\"",
                field: "step[0].for"
            )
        ) { try Self.table("for=1s,soon") }
        #expect(throws: FakeConsulError("too many runs: 200000; the maximum is 100000")) {
            try Self.table("for=1s,2s", seeds: 1...100_000)
        }
    }
}
