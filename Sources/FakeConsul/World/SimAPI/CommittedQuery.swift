// SPDX-License-Identifier: MIT

/// Reads keys, instances and sessions for a test in another language. No request is involved, so no fault interferes.
enum CommittedQuery {
    /// Takes the optional fields `datacenter`, `prefix`, `service` and `details`.
    ///
    /// - Parameter storeOf: returns the data of a datacenter; nil if it is unknown.
    static func read(
        _ fields: inout StrictObject,
        in cluster: Cluster,
        from storeOf: (String) -> StateStore?
    ) throws(FakeConsulError) -> JSONMembers {
        let datacenter = try fields.text("datacenter") ?? cluster.agents[0].identity.datacenter
        let service = try fields.text("service")
        let prefix = try fields.text("prefix")
        let hasDetails = try fields.bool("details") ?? false
        try fields.finish()
        guard let store = storeOf(datacenter) else {
            throw fields.error("datacenter", "unknown datacenter \(GoQuote.quote(datacenter))")
        }

        let pairs = prefix.map { store.kv.pairs.entries(withPrefix: KVKey($0)).map { $0.value } } ?? []
        let keys = pairs.map { pair -> JSONValue in
            .object(merging: [
                "key": pair.key.text,
                "value": Base64.standard.encode(pair.value),
                "session": pair.session.isEmpty ? nil : pair.session as String?,
                "modify_index": pair.modifyIndex,
            ])
        }

        let instances = service.map { store.health(ofService: $0) } ?? []
        let entries = instances.map { Self.describe($0, withDetails: hasDetails) }
        return ["keys": keys, "instances": entries, "sessions": store.tables.sessions.all.map { $0.id }]
    }

    private static func describe(_ instance: InstanceHealth, withDetails: Bool) -> JSONValue {
        let summary: JSONMembers = [
            "id": instance.service.id,
            "node": instance.node.value.name,
            "host": instance.service.address.isEmpty ? instance.node.value.address : instance.service.address,
            "port": instance.service.port,
            "passing": instance.isPassing,
        ]
        guard withDetails else { return .object(merging: summary) }

        let tags: [String] = instance.service.tags ?? []
        let checks = instance.checks.map { check -> JSONValue in
            .object(merging: ["id": check.value.id, "status": check.value.status.name, "output": check.value.output])
        }
        let meta: JSONValue = .object((instance.service.meta?.pairs ?? []).map { (name: $0.0, value: .string($0.1)) })
        return .object(merging: summary, ["tags": tags, "meta": meta, "checks": checks])
    }
}
