// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Replays the recordings of a real Consul in this process.
struct ContractTests {
    /// The areas in which every case passes.
    static let areas = [
        "kv", "txn", "session", "catalog", "health", "agent", "event", "status", "http", "fuzz", "operator", "ui",
        "dns", "coordinate", "query", "acl", "config", "peering", "intention", "connect", "snapshot",
    ]

    static let cases = ContractCase.all(in: areas).filter { !$0.hasCommands }

    @Test(arguments: cases)
    func responses_matchConsul(_ contract: ContractCase) throws {
        let problems = try ContractRun(contract).run(contract)
        expect(problems.isEmpty, "\(contract.name):\n\(problems.joined(separator: "\n"))")
    }
}
