// SPDX-License-Identifier: MIT

/// Configuration entries (`consul agent/config_endpoint.go`, `agent/consul/config_endpoint.go`).
enum ConfigEndpoint: Endpoint {
    static let routes = [
        Route("/v1/config", (.put, apply)),
        Route("/v1/config/", (.get, get), (.delete, delete)),
    ]

    // MARK: Reading

    private static func get(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        let parts = call.tailText.split(
            separator: "/",
            maxSplits: 1,
            omittingEmptySubsequences: false
        ).map(String.init)

        try call.rejectNamespaces()
        return parts.count == 2 ? entry(kind: parts[0], name: parts[1], options) : list(kind: parts[0], options)
    }

    private static func entry(
        kind name: String,
        name entryName: String,
        _ options: QueryOptions
    ) -> Operation {
        .read(
            Read(
                options: options,
                metric: MetricsKey(.configEntry, ["get"])
            )
        ) { (view) throws(ConsulError) in
            let authorizer = try view.initialAuthorizer()
            let kind = try attempt(ConfigKind.named(name, view.store.release))
            try ConfigEntry(kind, name: entryName).requireReadable(by: authorizer)
            let found = view.store.configEntries.get(kind, entryName, watch: &view.watch)
            let index = view.store.configEntries.index

            if let found {
                return .json(found, index: index)
            }

            let text = "Config entry not found for \(GoQuote.quote(name)) / \(GoQuote.quote(entryName))"
            return Reply(.notFound, body: .text(text), index: index, changeStatus: .notFound)
        }
    }

    private static func list(kind name: String, _ options: QueryOptions) -> Operation {
        let previous = PreviousResult<[EntryVersion]>([])
        return .read(
            Read(
                options: options,
                metric: MetricsKey(.configEntry, ["list"])
            )
        ) { (view) throws(ConsulError) in
            let authorizer = try view.initialAuthorizer()
            let kind = name.isEmpty ? nil : try attempt(ConfigKind.named(name, view.store.release))
            let filter = try filter(options, kind: kind, name: name)
            let all = view.store.configEntries.list(kind, watch: &view.watch)
            let readable = all.filter { $0.isReadable(by: authorizer) }
            let shown = readable.filter { filter?.matches(ConfigEntryRow(entry: $0)) ?? true }
            let isSame = previous.replace(
                by: readable.map(EntryVersion.init),
                isFirst: view.earlierRuns == 0
            )

            let changeStatus = Reply.ChangeStatus(isSame: isSame, isEmpty: shown.isEmpty)
            return .json(shown, index: view.store.configEntries.index, changeStatus: changeStatus).filtered(
                readable.count < all.count && view.revealsFiltering
            )
        }
    }

    private static func filter(
        _ options: QueryOptions,
        kind: ConfigKind?,
        name: String
    ) throws(ConsulError) -> CompiledFilter? {
        guard options.filter.isEmpty || kind == .serviceDefaults else {
            throw .internal("filtering not supported for config entry kind=\(name)")
        }
        return try CompiledFilter.compile(options, for: ConfigEntryRow.self)
    }

    // MARK: Writing

    private static func apply(_ call: Call) throws(ConsulError) -> Operation {
        var entry = try decode(call)
        try call.rejectNamespaces()
        let cas = try call.cas()
        if let cas {
            entry.indexes.modify = cas
        }

        try requirePrimaryForExports(entry.kind, call)
        let isConnectEnabled = call.agent.configuration.connect.isEnabled
        return call.write(.configEntry, ["apply"], in: call.primaryDatacenter) { [entry] (view) throws(ConsulError) in
            var entry = entry
            _ = try attempt(ConfigKind.named(entry.kind.rawValue, view.store.release))
            let authorizer = try view.authorizer()
            try requireConnect(for: entry.kind, isConnectEnabled)
            try attempt(entry.normalize(view.store.release))
            try attempt(entry.validate(view.store.release))
            try entry.requireWritable(by: authorizer)

            if let current = view.store.configEntries[entry.kind, entry.name],
                current.name.utf8.elementsEqual(entry.name.utf8),
                current.equalsIgnoringIndexes(as: entry)
            {
                return .reply(.bool(true))
            }

            let command = ConfigEntryCommand(.upsert, entry, isConditional: cas != nil)
            return .propose(.configEntry(command)) { (result) throws(ConsulError) in
                .bool(try isAccepted(result))
            }
        }
    }

    private static func decode(_ call: Call) throws(ConsulError) -> ConfigEntry {
        try attempt(ConfigEntry.decode(JSONParser.parse(call.readJSONBody()), call.release)) {
            .badRequest("Request decoding failed: " + $0)
        }
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        let parts = call.tailText.split(
            separator: "/",
            maxSplits: 1,
            omittingEmptySubsequences: false
        ).map(String.init)

        guard parts.count == 2 else { throw .notFound("Must provide both a kind and name to delete") }

        let kind = try attempt(ConfigKind.named(parts[0], call.release)) { .badRequest($0) }
        try call.rejectNamespaces()
        let cas = try call.cas()
        let requested = ConfigEntry(kind, name: parts[1])
        let isConnectEnabled = call.agent.configuration.connect.isEnabled
        return call.write(.configEntry, ["delete"], in: call.primaryDatacenter) { (view) throws(ConsulError) in
            var entry = requested
            let authorizer = try view.authorizer()
            try requireConnect(for: kind, isConnectEnabled)
            try attempt(entry.normalize(view.store.release))
            try entry.requireWritable(by: authorizer)
            guard view.store.configEntries[kind, entry.name] != nil else {
                return .reply(deleted(cas, true))
            }

            entry.indexes.modify = cas ?? 0
            let command = ConfigEntryCommand(.delete, entry, isConditional: cas != nil)
            return .propose(.configEntry(command)) { (result) throws(ConsulError) in
                deleted(cas, try isAccepted(result))
            }
        }
    }

    /// Returns the reply to a deletion. Only a CAS deletion reports whether it succeeded.
    private static func deleted(_ cas: UInt64?, _ isDeleted: Bool) -> Reply {
        cas == nil ? .json { $0.object { _ in } } : .bool(isDeleted)
    }

    private static func isAccepted(_ result: CommandResult) throws(ConsulError) -> Bool {
        try result.throwIfRejected()
        return result.isAccepted
    }

    private static func requireConnect(for kind: ConfigKind, _ isEnabled: Bool) throws(ConsulError) {
        if kind == .serviceIntentions && !isEnabled {
            throw .connectNotEnabled
        }
    }

    /// Throws if exported services would be written in a secondary datacenter (`gateWriteToSecondary`).
    private static func requirePrimaryForExports(_ kind: ConfigKind, _ call: Call) throws(ConsulError) {
        guard kind == .exportedServices else { return }

        try reject(
            if: call.datacenter != call.primaryDatacenter,
            .internal(
                call.query.has("dc") || call.query.has("datacenter")
                    ? "exported-services writes must not target secondary datacenters."
                    : "exported-services writes in secondary datacenters must target the primary datacenter explicitly."
            )
        )
    }
}

private struct EntryVersion: Equatable {
    let key: KVKey
    let modifyIndex: UInt64

    init(_ entry: ConfigEntry) {
        key = entry.key
        modifyIndex = entry.indexes.modify
    }
}

extension Call {
    fileprivate func cas() throws(ConsulError) -> UInt64? {
        nonEmpty(query["cas"]) == nil ? nil : try unsigned("cas")
    }
}
