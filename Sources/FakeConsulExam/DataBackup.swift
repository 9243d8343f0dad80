// SPDX-License-Identifier: MIT

import FakeConsul

/// The keys, external nodes and configuration entries of the first datacenter. Unlike the agents' services, they don't
/// come back by themselves when the servers lose their data.
struct DataBackup: Sendable {
    /// The contents of a seed folder, by file name.
    private(set) var files = JSONValue.null

    /// The limit for each kind of record. Each needs a write, and a copy of a real datacenter can have far more.
    private static let maxRecords = 2_000

    static func take(of testbed: Testbed, completion: @escaping (Self) -> Void) {
        let target = "/sim/v1/seed-data?only_files=true"
        testbed.send("GET", target, token: testbed.state.managementToken, to: nil, within: .seconds(10)) {
            completion(Self(files: $0.json["files"] ?? .null))
        }
    }

    /// Writes the records again. Restoring a snapshot would also discard the program's newer sessions and keys.
    func restore(on testbed: Testbed) {
        guard let leader = testbed.state.leader(of: testbed.agents[0].datacenter) else { return }

        // A transaction takes the value in Base64, and the index 0 leaves an existing key alone.
        for pair in records(in: "kv.json") {
            let fields: JSONValue = ["Verb": "cas", "Index": .number(0)]
            let operation: JSONValue = ["KV": .object(fields.members + pair.members)]
            testbed.write("PUT", "/v1/txn", JSONValue.array([operation]).compact, at: leader)
        }
        for node in records(in: "nodes.json") {
            testbed.write("PUT", "/v1/catalog/register", node.compact, at: leader)
        }

        // Other entries can require the protocol that the defaults set.
        let entries = records(in: "config-entries.json")
        let isDefaults = { (entry: JSONValue) in entry.text("Kind").hasSuffix("-defaults") }
        for entry in entries.filter(isDefaults) + entries.filter({ !isDefaults($0) }) {
            testbed.write("PUT", "/v1/config?cas=0", entry.compact, at: leader)
        }
    }

    private func records(in file: String) -> [JSONValue] {
        Array(files.list(file).prefix(Self.maxRecords))
    }
}
