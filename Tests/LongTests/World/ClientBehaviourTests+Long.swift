// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@_spi(Benchmarks) @testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension ClientBehaviourTests {
    @Test(arguments: Value.allCases, [false, true])
    func overtakenWrite_isJudgedByItsValues(value: Value, alsoWatches: Bool) async {
        let found = await findings(runs: 1) { sim in
            for (replica, agent) in sim.clients.enumerated() {
                sim.process("app\(replica)", on: agent) { process in
                    if alsoWatches {
                        Self.watchAllKeys(with: process.transport)
                    }
                    for round in 0...20 {
                        let old = try await process.send("GET", "/v1/kv/a?raw").text
                        try await process.clock.sleep(for: .milliseconds(500))
                        let new = value.next(after: old, by: replica, round: round, at: sim.run.log.rules.now.seconds)
                        _ = try await process.send("PUT", "/v1/kv/a", body: Array(new.utf8))
                        try await process.clock.sleep(for: .milliseconds(2_500 + 200 * replica))
                    }
                }
            }
            try await sim.clock.sleep(for: .seconds(70))
        }
        expectEqual(found, value.finding)
    }

    @Test(arguments: [
        ("/health", ""), ("/slow-start", ""), ("/typo", "never becomes healthy"),
        ("/consul", "warning: fails with Consul"),
    ])
    func httpCheck_mustPass_withOrWithoutConsul(path: String, finding: String) async {
        let found = await findings { sim in
            sim.process("app", on: sim.clients[0]) { process in
                var status = 200
                let ready = process.clock.now.advanced(by: .seconds(200))
                process.serveHealthChecks(port: 8080) {
                    ["/health": 200, "/consul": status, "/slow-start": process.clock.now < ready ? 503 : 200][$0] ?? 404
                }

                let body = #"{"Name": "api", "Check": {"HTTP": "http://127.0.0.1:8080\#(path)", "Interval": "2s"}}"#
                _ = try await process.send("PUT", "/v1/agent/service/register", body: Array(body.utf8))
                while true {
                    status = (try? await process.send("GET", "/v1/catalog/services").status) == 200 ? 200 : 503
                    try await process.clock.sleep(for: .seconds(5))
                }
            }
            try await sim.clock.sleep(for: .seconds(5))
            try await sim.randomFaults([.overload], for: .seconds(60))
        }
        expectEqual(found, finding)
    }
}
