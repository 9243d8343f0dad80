// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

struct SimulationTelemetryTests {
    @Test(arguments: ["metrics?format=prometheus", "metrics/stream", "monitor", "%6detrics"])
    func request_failsTheRun_evenIfItsErrorIsIgnored(_ path: String) async throws {
        let error = try await simulationError { sim in
            _ = try? await sim.transport.send("GET", "/v1/agent/" + path)
        }
        expect(error.reason, contains: "set the option simulatesTelemetry")
    }

    @Test func metrics_countWrites_withTheOption() async throws {
        try await simulate(.init(simulatesTelemetry: true)) { sim in
            try await sim.kv.put("color", "blue")
            try await sim.clock.sleep(for: .seconds(10))

            let response = try await sim.transport.send("GET", "/v1/agent/metrics")
            expect(String(decoding: response.body, as: UTF8.self), contains: "consul.kvs.apply")
        }
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func run_isTheSame_withAndWithoutTheOption(seed: UInt64) async throws {
        func run(simulatesTelemetry: Bool) async throws -> SimulationReport {
            try await simulate(.init(servers: 3, clients: 1, simulatesTelemetry: simulatesTelemetry), seed: seed) {
                sim in
                sim.spawn {
                    while true {
                        _ = try? await sim.clients[0].send("PUT", "/v1/kv/color")
                        try await sim.clock.sleep(for: .seconds(2))
                    }
                }
                try await sim.randomFaults(for: .seconds(60))
            }
        }

        let plain = try await run(simulatesTelemetry: false)
        let observed = try await run(simulatesTelemetry: true)
        expectEqual(plain, observed)
    }
}
