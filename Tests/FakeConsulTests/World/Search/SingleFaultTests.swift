// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@_spi(Benchmarks) @testable import FakeConsul
@testable import FakeConsulHarness

/// The search must find each of these bugs in its first runs, and let the correct version pass them.
struct SingleFaultTests {
    func check(
        _ options: FakeConsul.Options = .init(servers: 1, clients: 1),
        runs: Int,
        finds cause: String,
        checksRules: Bool = true,
        _ body: @escaping @Sendable (FakeConsul.Simulation, _ isBuggy: Bool) async throws -> Void
    ) async {
        for isBuggy in [true, false] {
            let report: String
            do {
                report = try await FakeConsul.search(options, seeds: 1...runs, parallel: false) {
                    try await $0.simulate(disabledRules: checksRules ? [] : Set(ClientRule.all)) {
                        try await body($0, isBuggy)
                    }
                }
            } catch {
                report = "\(error)"
            }
            expect(report, contains: isBuggy ? cause : "Runs: 1 without faults")
            expectEqual(report.hasPrefix("Run "), isBuggy, report)
        }
    }

    /// Starts a process that sends a request every five seconds. A failed one has no result.
    static func poll(
        _ target: String,
        in sim: FakeConsul.Simulation,
        onResult: @escaping (JSONValue?) -> Void
    ) {
        sim.process("app", on: sim.clients[0]) { process in
            while true {
                let response = try? await process.get(target)
                onResult(response?.status == 200 ? response?.json : nil)
                try await process.clock.sleep(for: .seconds(5))
            }
        }
    }

    // MARK: Instances and data

    @Test func missingAddress_isFoundAndNamed() async {
        await check(.init(servers: 1, clients: 1, instances: ["web": 2]), runs: 9, finds: "has no address") {
            sim,
            isBuggy in
            var hosts: [String?] = []
            Self.poll("/v1/catalog/service/web", in: sim) { result in
                let fields = isBuggy ? ["ServiceAddress"] : ["ServiceAddress", "Address"]
                hosts = (result?.elements ?? []).map { entry in fields.map { entry.text($0) }.first { !$0.isEmpty } }
            }

            sim.always("each instance has a host") { !hosts.contains(nil) }
            try await sim.randomFaults(for: .seconds(30))
        }
    }

    @Test func keyWithoutAValue_isFoundAndNamed() async {
        await check(runs: 5, finds: "a further key has no value (empty_keys)") { sim, isBuggy in
            try await sim.kv.put("app/a", "1")
            var settings: [JSONValue] = []
            Self.poll("/v1/kv/app/?recurse", in: sim) { result in
                settings = (result?.elements ?? []).filter {
                    isBuggy ? !$0.text("Key").hasSuffix("/") : $0["Value"] != .null
                }
            }

            sim.always("each setting has a value") { settings.allSatisfy { $0["Value"] != .null } }
            try await sim.randomFaults(for: .seconds(30))
        }
    }

    // MARK: Moments

    @Test func outageRightAfterARenewal_isTried() async {
        await check(runs: 4, finds: "the agent c1 is killed") { sim, isBuggy in
            var hasGivenUp = false
            sim.process("app", on: sim.clients[0]) { process in
                let id = try? await process.send("PUT", "/v1/session/create", body: Array(#"{"Checks":[]}"#.utf8)).json
                    .text("ID")
                while let id {
                    try await process.clock.sleep(for: .seconds(10))
                    guard (try? await process.send("PUT", "/v1/session/renew/" + id)) != nil else { continue }

                    try await process.clock.sleep(for: .milliseconds(200))
                    hasGivenUp = (try? await process.send("GET", "/v1/kv/a")) == nil && isBuggy
                }
            }

            sim.always("it keeps working") { !hasGivenUp }
            try await sim.randomFaults([.crash], for: .seconds(30))
        }
    }

    @Test func lateOutage_isTried() async {
        await check(runs: 4, finds: "the agent c1 is killed") { sim, isBuggy in
            var successes = 0
            var hasGivenUp = false
            Self.poll("/v1/catalog/nodes", in: sim) { result in
                hasGivenUp = isBuggy && result == nil && successes > 12
                successes = result == nil ? 0 : successes + 1
            }

            sim.always("it keeps working") { !hasGivenUp }
            try await sim.randomFaults(for: .seconds(120))
        }
    }

    // MARK: The agent's own endpoints

    @Test func errorOfTheAgent_isFoundAndNamed() async {
        await check(runs: 2, finds: "GET /v1/agent/checks at the agent c1 fails with 429") { sim, isBuggy in
            var hasGivenUp = false
            Self.poll("/v1/agent/checks", in: sim) { hasGivenUp = isBuggy && $0 == nil }
            sim.always("it keeps working") { !hasGivenUp }
            try await sim.randomFaults([.error], for: .seconds(30))
        }
    }
}

extension FakeConsul.Simulation.Process {
    /// Sends a read with a timeout.
    func get(_ target: String) async throws -> ConsulResponse {
        try await withThrowingTaskGroup(of: ConsulResponse.self) { [transport, clock] group in
            group.addTask { try await transport.send("GET", target) }
            group.addTask {
                try await clock.sleep(for: .seconds(2))
                throw CancellationError()
            }

            defer { group.cancelAll() }
            guard let response = try await group.next() else { throw CancellationError() }
            return response
        }
    }
}
