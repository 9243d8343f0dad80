// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Replays the recordings of a real Consul in this process.
struct ContractTests {
    /// The areas in which every case passes.
    static let areas = [
        "kv", "txn", "session", "catalog", "health", "agent", "event", "status", "http", "fuzz", "operator", "ui",
        "dns", "coordinate", "query", "acl", "config", "peering", "intention", "connect", "snapshot",
    ]

    static func cases(of releases: [String]) -> [ContractCase] {
        ContractCase.all(in: areas, of: releases).filter { !$0.hasCommands }
    }

    @Test(arguments: cases(of: [ContractCase.defaultRelease]))
    func responses_matchConsul(_ contract: ContractCase) throws {
        let problems = try ContractRun(contract).run(contract)
        expect(problems.isEmpty, "\(contract.name):\n\(problems.joined(separator: "\n"))")
    }
}
