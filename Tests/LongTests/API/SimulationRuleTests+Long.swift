// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@_spi(Benchmarks) @testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension SimulationRuleTests {
    @Test(
        arguments: [
            ("GET", [], #"the rule "does not recover" was violated"#),
            ("GET", [], #""ongoing":["the process app","read","GET /v1/kv/a"]"#),
            ("GET", [.doesNotRecover], "6 runs"),
            ("GET", [], "To accept this, set disabledRules: [.doesNotRecover]"),
            ("PUT", [], #"warning: the rule "does not recover" found that"#),
        ] as [(String, Set<ClientRule>, String)]
    )
    func processThatStopsAtAnError_isReported_withoutAnInvariant(
        method: String,
        disabled: Set<ClientRule>,
        text: String
    ) async {
        let report = await report(disabling: disabled) { sim in
            Self.start(method, "/v1/kv/a", in: sim)
            try await sim.randomFaults([.error], for: .seconds(30))
        }
        expect(report, contains: text)
    }

    @Test(arguments: [
        ("/v1/kv/a", "6 runs"),
        ("/v1/kv/?keys", #"found that the process app lacks 'key:read' on "b", so GET /v1/kv/ silently omits results"#),
        ("/v1/agent/self", #"Note: the process app lacks 'agent:read' on "c1", so GET /v1/agent/self is denied"#),
    ])
    func report_namesAPermission_thatOnlyTheRecoveryNeeds(recovery: String, text: String) async {
        let report = await report(acl: .denyByDefault) { sim in
            try await sim.kv.put("a", "1")
            try await sim.kv.put("b", "2")
            sim.process("app", on: sim.clients[0], tokenRules: #"key "a" { policy = "read" }"#) { process in
                var path = "/v1/kv/a"
                while true {
                    path = (try? await process.send("GET", path).status) == 200 ? "/v1/kv/a" : recovery
                    try await process.clock.sleep(for: .seconds(2))
                }
            }
            try await sim.randomFaults([.error], for: .seconds(30))
        }
        expect(report, contains: text)
    }

    @Test(arguments: [("service/deregister", false), ("check/deregister", false), ("service/unregister", true)])
    func summary_warnsOfA404_unlessTheClientWantsTheIDGone(endpoint: String, warns: Bool) async {
        let text = await report { sim in
            sim.spawn {
                while true {
                    _ = try? await sim.clients[0].transport.send("GET", "/v1/kv/a")
                    _ = try? await sim.clients[0].transport.send("PUT", "/v1/agent/\(endpoint)/api")
                    try await sim.clock.sleep(for: .seconds(5))
                }
            }
            try await sim.randomFaults(for: .seconds(60))
        }

        expectEqual(text.contains("6 runs"), true, text)
        expectEqual(text.contains("failed without a fault"), warns, text)
    }
}
