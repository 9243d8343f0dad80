// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct FailureTests {
    // An extension can't have these expressions in its @Test (findings/swift-testing-key-path-in-extension.sh).
    static let names = FailureMode.all.map(\.name)
    static let namesForASingleAgent = FailureMode.all.filter { $0.singleAgent != nil }.map(\.name)

    @Test(arguments: ["checks-critical", "maintenance", "session-gone", "unknown-service"])
    func failureThatWrites_matchesItsSummary_whenACLsDenyByDefault(_ name: String) throws {
        let tokens = #"{"initial_management":"root","agent":"root"}"#
        let json = #"{"acl":{"enabled":true,"default_policy":"deny","tokens":\#(tokens)}}"#
        try FailureClient(.find(name), at: .clientAgent, json: json).checkSummary()
    }

    @Test func failures_haveUniqueNames() {
        expectEqual(Set(FailureMode.all.map(\.name)).count, FailureMode.all.count)
    }

    @Test(arguments: ["single_agent", "servers", "clients", "datacenters"])
    func failures_haveDifferentSteps(_ shape: String) throws {
        var names: [String: String] = [:]
        for failure in try JSONParser.parse(require(BuiltInFile.named("failures.json")).content).elements {
            if let steps = failure[shape] ?? failure["single_agent"] {
                expectNil(names.updateValue(failure.text("name"), forKey: steps.shown), failure.text("name"))
            }
        }
    }

    /// A long test tries all placements of the client.
    @Test(arguments: namesForASingleAgent)
    func failure_matchesItsSummary_atASingleAgent(_ name: String) throws {
        let client = try FailureClient(.find(name), at: .singleAgent)
        try client.checkSummary()
        expectRecovery(client)
    }

    func expectRecovery(_ client: FailureClient) {
        client.end()
        expect(client.world.cluster.faults.active.isEmpty)
        expect(client.world.world.isWireIdle)

        // Gossip may take a minute to notify all members that a partition is over.
        client.world.advance(by: .seconds(90))
        expect(client.put("/v1/kv/recovered", "yes").text, hasPrefix: "true")
        expectEqual(client.get("/v1/kv/recovered?raw").text, "yes")
    }
}
