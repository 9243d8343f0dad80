// SPDX-License-Identifier: MIT

/// The nodes and keys that variations have added to a datacenter. No agent maintains them.
struct ExternalRecords {
    /// A service with its node and its checks.
    struct Entry {
        let node: String
        let address: String
        var service: NodeService
        var checks: [HealthCheck] = []
        /// True if the node has some of the tagged addresses and metadata of an agent's node. Otherwise it has none.
        var hasPartialNode = false

        fileprivate func nodeFields(metaName: String) -> JSONMembers {
            guard hasPartialNode else { return ["Node": node, "Address": address] }

            let tagged: JSONMembers = ["wan": address]
            let meta: JSONMembers = ["external-source": "kubernetes"]
            return ["Node": node, "Address": address, "TaggedAddresses": tagged, metaName: meta]
        }
    }

    struct Write {
        let method: String
        let target: String
        let body: [UInt8]

        init(_ method: String, key: String, _ query: String, body: [UInt8] = []) {
            self.method = method
            target = "/v1/kv/" + PercentEncoding.encodePath(key) + query
            self.body = body
        }

        fileprivate init(catalog action: String, _ members: JSONMembers, _ others: JSONMembers = [:]) {
            method = "PUT"
            target = "/v1/catalog/" + action
            body = JSONValue.object(merging: members, others).json
        }

        /// A transaction that replaces one record of an instance by another.
        init(moving id: String, from node: String, to entry: Entry, addsNode: Bool) {
            func operation(_ verb: String, _ type: String, _ members: JSONMembers) -> JSONValue {
                .object(merging: [type: JSONValue.object(merging: ["Verb": verb], members)])
            }

            let old: JSONMembers = ["ID": id, "Service": entry.service.name]
            let newNode = entry.nodeFields(metaName: "Meta")
            var operations = addsNode ? [operation("set", "Node", ["Node": newNode])] : []
            operations += [
                operation("delete", "Service", ["Node": node, "Service": old]),
                operation("set", "Service", ["Node": entry.node, "Service": JSONWriter.document(entry.service.write)]),
            ]
            for check in entry.checks {
                let fields: JSONMembers = [
                    "Node": entry.node, "CheckID": check.id, "Name": check.name, "Status": check.status.name,
                    "Notes": check.notes, "Output": check.output, "ServiceID": check.serviceID,
                ]
                operations.append(operation("set", "Check", ["Check": fields]))
            }

            method = "PUT"
            target = "/v1/txn"
            body = JSONValue.array(operations).json
        }
    }

    private var services: [(node: String, id: String)] = []
    private var keys: [(key: String, value: String)] = []

    /// Returns the writes that add or update these records, and that remove the earlier ones.
    mutating func writes(
        toGet entries: [Entry],
        _ pairs: [(key: String, value: String)],
        in store: StateStore
    ) -> [Write] {
        var writes = entries.flatMap { $0.writes(in: store.catalog) }
        for entry in entries where !services.contains(where: { $0 == (entry.node, entry.service.id) }) {
            services.append((entry.node, entry.service.id))
        }
        for (node, id) in services where store.catalog.node(named: node) != nil {
            if !entries.contains(where: { $0.node == node }) {
                writes.append(Write(catalog: "deregister", ["Node": node]))
            } else if store.catalog.service(id, onNode: node) != nil,
                !entries.contains(where: { $0.node == node && $0.service.id == id })
            {
                writes.append(Write(catalog: "deregister", ["Node": node, "ServiceID": id]))
            }
        }

        for pair in pairs where store.kv.pairs[KVKey(pair.key)] == nil {
            keys += keys.contains { $0 == pair } ? [] : [pair]
            writes.append(Write("PUT", key: pair.key, "?cas=0", body: Array(pair.value.utf8)))
        }
        for (key, value) in keys where !pairs.contains(where: { $0.key == key }) {
            // A key that a client has written in the meantime is the client's.
            if let stored = store.kv.pairs[KVKey(key)], stored.value == Array(value.utf8), stored.session.isEmpty {
                writes.append(Write("DELETE", key: key, "?cas=\(stored.modifyIndex)"))
            }
        }

        return writes
    }
}

extension ExternalRecords.Entry {
    fileprivate func writes(in catalog: Catalog) -> [ExternalRecords.Write] {
        let stored = [service.id, ""].flatMap { catalog.checks(ofService: $0, onNode: node) }.map { $0.value }
        let removals = stored.filter { old in !checks.contains { $0.id == old.id } }.map {
            ExternalRecords.Write(catalog: "deregister", ["Node": node, "CheckID": $0.id])
        }

        if let listed = catalog.service(service.id, onNode: node)?.value.service,
            catalog.node(named: node)?.value.address == address,
            (listed.address, listed.port, listed.tags ?? []) == (service.address, service.port, service.tags ?? []),
            (listed.meta ?? [:]) == (service.meta ?? [:]),
            (listed.weights ?? Weights()) == (service.weights ?? Weights()),
            checks.allSatisfy({ new in stored.contains { $0.id == new.id && $0.status == new.status } })
        {
            return removals
        }

        let fields: JSONMembers = [
            "Service": JSONWriter.document(service.write), "Checks": checks.map { JSONWriter.document($0.write) },
        ]
        return removals + [ExternalRecords.Write(catalog: "register", nodeFields(metaName: "NodeMeta"), fields)]
    }
}

extension Cluster {
    func isReachableByAgent(_ instance: Instance) -> Bool {
        links[instance.machine] == .running
            && links.passesBothWays(.other, between: agents[instance.agent].machine, and: instance.machine)
    }

    /// Returns the record of an instance on an external node. Its check follows its process, as with consul-esm.
    func externalEntry(of instance: Instance) -> ExternalRecords.Entry? {
        let agent = agents[instance.agent]
        guard let node = instance.externalNode, let registration = try? registration(of: instance, at: agent) else {
            return nil
        }

        var service = registration.service
        service.id = instance.listedID
        let isShared = instance.variations.contains(.sharedNode)
        let address = isShared ? IPAddress.loopbackV4.description : service.address
        if instance.variations.contains(.externalNode) {
            service.address = ""
        }

        var checks = instance.variations.flatMap { $0.checks(for: service, on: node) }.filter { !$0.serviceID.isEmpty }
        let hasFailedNode = instance.variations.contains(.failedNode)
        if hasFailedNode {
            checks += DataVariation.failedNode.checks(for: service, on: node)
        }
        if !registration.checks.isEmpty {
            var check = HealthCheck(node: node, id: "service:" + service.id)
            check.name = "External check"
            check.serviceID = service.id
            // Nothing updates the checks on a dead machine.
            check.status = hasFailedNode || isReachableByAgent(instance) ? .passing : .critical
            checks.append(check)
        }

        return .init(node: node, address: address, service: service, checks: checks, hasPartialNode: isShared)
    }

    /// The records of `other_services`. Like the service `consul`, they are at a server's address and serve no HTTP.
    var unrelatedEntries: [ExternalRecords.Entry] {
        let similar = (instances.all.first?.settings.service ?? "consul") + "-legacy-exporter"
        let proxy = similar + "-sidecar-proxy"
        return [(similar, 9100), (proxy, 21000), ("Legacy_DB.v1", 5432), ("nightly batch", 0)].map { name, port in
            var service = NodeService()
            service.id = name
            service.name = name
            service.port = port
            if name == proxy {
                service.kind = .connectProxy
                service.proxy.destinationServiceName = similar
            }
            return ExternalRecords.Entry(
                node: "legacy.example.test",
                address: agents[0].identity.address,
                service: service
            )
        }
    }
}

extension DataVariation {
    /// Returns the keys that the variation adds to existing ones, for clients that list their folders.
    func keys(besides existing: [String], among fixtures: Fixtures) -> [(key: String, value: String)] {
        let prefixes = fixtures.listedPrefixes
        switch self {
        case .folderKeys:
            let folders = existing.flatMap { key in
                key.indices.filter { key[$0] == "/" }.prefix(8).map { String(key[...$0]) }
            }
            return folders.unique.filter { folder in prefixes.contains { folder.hasPrefix($0) } }.map { ($0, "") }
        case .emptyKeys where !fixtures.hasClientWrites:
            return prefixes.compactMap { prefix in
                // The key has the same depth as another one, so that the client can parse its name.
                let model = existing.first { $0.hasPrefix(prefix) && $0 != prefix && !$0.hasSuffix("/") }
                return model.map { ($0 + "_unset", "") }
            }
        case .siblingKeys:
            return prefixes.compactMap { prefix in
                // A client that lists the parent folder would be right to use the key.
                guard let model = existing.first(where: { $0.hasPrefix(prefix + "/") && !$0.hasSuffix("/") }),
                    !prefixes.contains(where: { $0 != prefix && prefix.hasPrefix($0) })
                else { return nil }
                return (prefix + "_old" + model.dropFirst(prefix.count), "obsolete")
            }
        default:
            return []
        }
    }
}
