// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension PausedClockTests {
    private static func cluster() throws -> TestWorld {
        let tokens = #"{"initial_management": "root", "default": "root", "replication": "root"}"#
        return try TestWorld(
            datacenters: "dc1=3+1,dc2=3",
            json: """
                {"primary_datacenter": "dc1", "performance": {"raft_multiplier": 5},
                 "acl": {"enabled": true, "tokens": \(tokens)}}
                """
        )
    }

    private static func isLeftOut(_ row: ACLRow, with parameter: String) -> Bool {
        if row.method != "GET", ["consistent", "stale", "cached"].contains(parameter) {
            return true
        }
        return ["/v1/agent/leave", "/v1/agent/token/"].contains(where: row.path.hasPrefix)
    }

    /// The rows of the ACL matrix have a request for every route and method.
    @Test(arguments: ["leader", "follower", "client"], ["", "consistent", "stale", "cached", "dc=dc2"])
    func everyEndpoint_responds(at role: String, with parameter: String) throws {
        let world = try Self.cluster()
        let servers = ["s1", "s2", "s3"].map { world[$0] }
        let agent =
            role == "client"
            ? world["c1"]
            : try require(
                servers.first {
                    $0.isLeader == (role == "leader")
                }
            )

        var saved: [String: String] = [:]
        var waiting: [String] = []
        for row in ACLMatrixTests.rows where !Self.isLeftOut(row, with: parameter) {
            for step in row.before {
                let response = Self.send(
                    step.method,
                    saved.fill(step.path),
                    saved.fill(step.body),
                    at: agent.number,
                    in: world
                )

                guard let (name, pointer) = step.saves else { continue }
                saved[name] = JSONValue.reading(response?.body ?? [])?.at(pointer)?.text ?? "unsaved"
            }

            let target = saved.fill(row.path) + (row.path.contains("?") ? "&" : "?") + parameter
            if Self.send(row.method, target, saved.fill(row.body), at: agent.number, in: world) == nil {
                waiting.append(row.method + " " + target)
            }
        }

        expectEqual(waiting, [])
    }
}
