// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct LockstepTestTests {
    private let failure = JSONValue.object(merging: ["message": "it broke", "identity": "a"])

    /// Performs all runs, and returns the result.
    private func result(of driver: LockstepDriver, _ run: () throws -> JSONMembers) throws -> JSONValue {
        while true {
            if let result = try driver.call("end", run())["result"] {
                return result
            }
        }
    }

    /// Runs a client that fails if its connection breaks.
    private func fragileResult(_ environment: [String: String] = [:]) throws -> JSONValue {
        let driver = try LockstepDriver(seeds: Array(1...50), environment: environment)
        return try result(of: driver) { try runFragileClient(driver) }
    }

    private func runFragileClient(_ driver: LockstepDriver) throws -> JSONMembers {
        _ = try driver.connect()
        try driver.call("random_faults", ["fault": JSONValue.object(merging: ["kind": "random_faults", "for": "1m"])])
        return try driver.read() == "reset" ? ["failure": failure] : [:]
    }

    @Test func firstFailingSeed_isReported_whenALaterOneEndsBeforeIt() throws {
        let test = LockstepServer.SharedTest()
        let slow = try LockstepDriver(seeds: [0, 1, 2, 3], sharing: test)
        try slow.call("end")
        let fast = try LockstepDriver(seeds: [], sharing: test)
        expectEqual(try fast.call("next")["run"]?["seed"], .string("2"))
        let response = try fast.call("end", ["failure": failure])
        expectEqual(response.members.map(\.name), ["trace", "rule", "progress", "found"])

        let result = try result(of: slow) { ["failure": failure] }
        expectEqual(result["failure"]?["schedule"], .string(#"{"seed":1}"#))
        expectEqual(try fast.call("next")["result"], result)
    }

    @Test func rememberedFailure_takesOneRun() throws {
        let first = try fragileResult()
        let driver = try LockstepDriver(seeds: [])
        try driver.begin(["seeds": [99], "remembered": first["failure"]?["remembered"]])
        let again = try require(driver.call("end", runFragileClient(driver))["result"])
        expectEqual(again.text("message").cut(at: " failed")?.1, first.text("message").cut(at: " failed")?.1)

        try driver.begin(["seeds": [99], "remembered": first["failure"]?["remembered"]])
        expectEqual(try driver.call("end")["run"]?["seed"], .string("99"))
        expectEqual(try driver.begin(["seeds": [99], "remembered": "damaged"])["run"]?["seed"], .string("99"))
    }

    @Test(arguments: [([5], "failed"), ([5, 6, 7], "passed")])
    func timeBudget_requiresGoals_onlyIfAllListedSeedsHaveRun(_ seeds: [Int], _ verdict: String) throws {
        let driver = try LockstepDriver(seeds: seeds, environment: ["FAKE_CONSUL_TIME": "0s"])
        try driver.fetch("GET /v1/kv/k")
        expectEqual(try driver.call("end", ["sometimes": ["a"]])["result"]?["verdict"], .string(verdict))
    }

    @Test func timeBudget_continuesAfterTheHighestSeed() throws {
        let driver = try LockstepDriver(seeds: [5], environment: ["FAKE_CONSUL_TIME": "10000h"])
        expectEqual(try driver.call("end")["run"]?["seed"], .string("6"))
    }

    @Test func failure_isShrunk_andItsCommandRepeatsIt() throws {
        let first = try fragileResult()
        expectEqual(first["repeats"], .bool(true))
        expect(first.text("message"), contains: "Faults that cause it (1 of ")

        let schedule = String(try require(first.text("message").firstMatch(of: /SCHEDULE='(.*)' run-it/)).1)
        expectEqual(first["failure"]?["schedule"], .string(schedule))

        let second = try fragileResult(["FAKE_CONSUL_SCHEDULE": schedule])
        let timelines = try [first, second].map { try require($0.text("message").cut(at: "Timeline:")).1 }
        expectEqual(timelines[1], timelines[0])
    }

    @Test func failure_hasAWarning_whenTheRerunSendsOtherBytes() throws {
        let driver = try LockstepDriver()
        var count = 0
        let result = try result(of: driver) {
            count += 1
            try driver.fetch("GET /v1/kv/k?\(count)")
            return ["failure": failure]
        }

        expectEqual(result["failure"]?["failed_reruns"], .number("10"))
        expect(result.text("message"), contains: "took a different course")
    }

    @Test(arguments: [
        (#"{"op": "end"}"#, true, "passed: 1 seed, 1 request"),
        (#"{"op": "end"}"#, false, "inconclusive: The test is inconclusive: the code under test sent no request"),
        (#"{"op": "end", "gaps": ["a"]}"#, true, "inconclusive: Seed 1 is inconclusive: a."),
        (#"{"op": "end", "sometimes": ["a", "b"], "reached": ["a"]}"#, true, "failed: b was never true"),
        (#"{"op": "end", "failure": {"message": "a"}}"#, true, "failed: The run cannot be reproduced, because a"),
    ])
    func verdict_followsTheEvidence(_ end: String, sendsRequest: Bool, _ expected: String) throws {
        let driver = try LockstepDriver()
        if sendsRequest {
            try driver.fetch("GET /v1/kv/k")
        }

        let result = try require(driver.send(end)["result"])
        expect("\(result.text("verdict")): \(result.text("message"))", contains: expected)
    }
}
