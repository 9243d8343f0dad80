// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Scenarios
import Testing

struct ScenarioFileTests {
    private static let inSwift = Scenario(
        "The leader dies under load. \"Nothing\" is lost,\nnot even ${this}.",
        servers: 5,
        clients: 2,
        configuration: #"{"acl":{"enabled":true}}"#,
        token: "secret",
        duration: .seconds(90),
        convergenceTimeout: .seconds(60)
    ) {
        Given(.register("web", instances: 3, deregistersAfter: .seconds(60)))
        Load(
            "orders",
            .writers(5, keys: "orders/", rate: .perSecond(2)),
            via: "c1",
            token: "other",
            misbehavior: .noBackOff
        )

        Load("shop", .watchers(10, service: "web"))
        Load("jobs", .lockers(3, lock: "jobs/lock", holdTime: .seconds(5), ttl: .seconds(20)))
        Step(named: "loss", at: .seconds(5), .fault(.crash(.leader)), for: .seconds(30))
        Step(after: "leader elected", .fault(.slow("followers", latency: .milliseconds(200))))

        for agent in ["s1", "s2"] as [AgentSelector] {
            Step(wait: .seconds(1), .fault(.restart(agent)))
        }

        Step(times: 3, every: .seconds(10), .mark("web", .critical, instances: 1))
        Step(after: "loss", .request("PUT /v1/session/create", body: #"{"TTL":"10s"}"#, to: "c2"))
        Step(.heal("everything"))
        Expect("leader elected", within: .seconds(10))
        Expect(never: "holders of jobs > 1", after: "loss")
        Expect(journal: RequestMatch(path: "/v1/kv/*"), .atLeast(10))
    }

    @Test func scenario_isTheSameInSwiftAndAsAFile() throws {
        let file = Self.inSwift.text
        let read = try Scenario(parsing: file)
        expectEqual(read.text, file)
        expectEqual(read.summary, Self.inSwift.summary)
        expectEqual(read.steps.map(\.name), ["loss", "", "", "", "", "", ""])
        try expectEqual(read.run(seed: 3).traceHash, Self.inSwift.run(seed: 3).traceHash)
    }

    @Test(arguments: Scenario.names)
    func builtInScenario_isTheSameAfterWriting(_ name: String) throws {
        let text = try Scenario(named: name).text
        try expectEqual(Scenario(parsing: text).text, text)
    }

    @Test func jsonAndHCL_areTheSame() throws {
        let json = #"""
            {"$schema":"scenario.schema.json","servers":3,"step":[{"at":"5s","crash":"leader","for":"9s"}],
            "expect":{"that":"leader elected"}}
            """#

        let hcl = """
            servers = 3
            step { at = "5s" crash = "leader" for = "9s" }
            expect { that = "leader elected" }
            """
        try expectEqual(Scenario(parsing: json).text, Scenario(parsing: hcl).text)
    }

    @Test func unknownBuiltInScenario_isRejectedWithTheNearestName() {
        #expect(throws: FakeConsulError(#"unknown scenario "leader-lost"; did you mean leader-loss?"#)) {
            try Scenario(named: "leader-lost")
        }
    }

    @Test func hugeFile_isRejected() {
        let error = #expect(throws: FakeConsulError.self) {
            try Scenario(parsing: String(repeating: "step { heal = \"everything\" }\n", count: 200_000))
        }
        expectEqual(error?.reason, "the file is larger than 4 MiB")
    }
}
