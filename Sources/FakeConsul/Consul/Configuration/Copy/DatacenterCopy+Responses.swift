// SPDX-License-Identifier: MIT

extension DatacenterCopy {
    /// The API responses from which a datacenter is copied if the token may not save a snapshot. Each list has the
    /// elements of one or more responses.
    package struct Responses {
        /// The `Servers` of `/v1/operator/raft/configuration`, or else the addresses from `/v1/status/peers`.
        package var peers: [JSONValue] = []
        /// From `/v1/catalog/nodes`.
        package var nodes: [JSONValue] = []
        /// From `/v1/health/state/any`.
        package var checks: [JSONValue] = []
        /// From `/v1/health/service/NAME`.
        package var instances: [JSONValue] = []
        /// From `/v1/kv/?recurse`.
        package var keys: [JSONValue] = []
        /// From `/v1/config/KIND`.
        package var configEntries: [JSONValue] = []
        /// From `/v1/query`.
        package var preparedQueries: [JSONValue] = []

        package static var configKinds: [String] { ConfigKind.all(.newest).map(\.rawValue) }

        package init() {}
    }

    package init(_ responses: Responses) throws(FormatError) {
        func read<Value: GoStruct>(_ document: JSONValue?) throws(FormatError) -> Value {
            try JSONObjectReader.read(document ?? .null, Value.shape, rejectsUnknown: false, release: .newest) {
                Value(&$0)
            }
        }

        var state = StateSnapshot()
        for node in responses.nodes {
            state.catalog.put(try read(node) as Node)
        }

        // The responses are from different times, so those for a service also bring its nodes and checks.
        for check in responses.checks + responses.instances.flatMap({ $0.list("Checks") }) {
            state.catalog.put(try read(check) as HealthCheck)
        }

        for instance in responses.instances {
            try reject(if: instance["Service"]?["Namespace"] != nil, "Consul Enterprise can't be simulated")
            let node: Node = try read(instance["Node"])
            state.catalog.put(node)

            // Responses repeat the default of several named ports as `Port`.
            var service: NodeService = try read(instance["Service"])
            service.port = service.hasNamedPorts ? 0 : service.port
            state.catalog.put(ServiceRecord(node: node.name, service: service))
        }

        for document in responses.keys {
            guard let value = try? Base64.standard.decode(document.text("Value")) else {
                throw FormatError("the value of the key \(GoQuote.quote(document.text("Key"))) is not Base64")
            }

            var pair = KVPair(key: KVKey(document.text("Key")), value: value, createIndex: 1, modifyIndex: 1)
            pair.flags = UInt64(document.text("Flags")) ?? 0
            pair.lockIndex = UInt64(document.text("LockIndex")) ?? 0
            state.kv.restore(pair)
        }

        for document in responses.configEntries {
            guard var entry = try? ConfigEntry.decode(document, .newest) else { continue }
            entry.indexes = RaftIndexes(create: 1, modify: 1)
            state.configEntries.insert(entry, index: 1)
        }

        for document in responses.preparedQueries {
            var query = try JSONObjectReader.read(document, PreparedQuery.shape, rejectsUnknown: false) {
                PreparedQuery(&$0)
            }
            // Consul hides the token, and the copy has no ACLs.
            query.token = ""
            query.indexes = RaftIndexes(create: 1, modify: 1)
            if let stored = try? StoredQuery(query) {
                state.preparedQueries.insert(stored, index: 1)
            }
        }

        let peers = responses.peers.map { peer in
            SnapshotMetadata.Server(
                suffrage: peer["Voter"] == .bool(false) ? 1 : 0,
                id: peer.text("ID"),
                address: (peer["Address"] ?? peer).text
            )
        }
        try self.init(state, peers: peers)

        if peers.count > 1, peers.contains(where: \.id.isEmpty) {
            addNote("All Raft peers count as voters, because the token lacks operator = \"read\".", isGap: true)
        }

        if !servers.allSatisfy(\.reportsHiddenResults) {
            addNote(
                "The copy may be incomplete: the source may be older than Consul 1.11, which was the first to say "
                    + "when a token can't read everything. To be sure, use a token with acl = \"write\".",
                isGap: true
            )
        }

        noteOmissions(
            queries: responses.preparedQueries.count - state.preparedQueries.all.count,
            configEntries: responses.configEntries.count - state.configEntries.all.count
        )
    }
}

extension SourceNode {
    /// True if the agent's version is known to send the header `X-Consul-Results-Filtered-By-ACLs`.
    fileprivate var reportsHiddenResults: Bool {
        let numbers: [Int] = versionNumber.split(separator: ".").compactMap { Int($0) }
        return !numbers.lexicographicallyPrecedes([1, 11])
    }
}
