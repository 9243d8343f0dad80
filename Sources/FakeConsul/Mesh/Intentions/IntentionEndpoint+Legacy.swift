// SPDX-License-Identifier: MIT

/// The deprecated API, which identifies intentions by their IDs.
extension IntentionEndpoint {
    static func createLegacy(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        var intention = try call.decode(
            Intention.shape,
            orReject: { .internal("Failed to decode request body: \($0)") }
        ) { Intention(&$0) }

        try rejectPartitions(of: intention)
        for (name, namespace) in [
            ("SourceNS", intention.sourceNamespace),
            ("DestinationNS", intention.destinationNamespace),
        ] where !Intention.isDefaultNamespace(namespace) {
            throw .badRequest("Invalid \(name)(\(namespace)): Namespaces is a Consul Enterprise feature")
        }

        intention.fillNamespaces()
        return try write(call, peer: intention.sourcePeer) { [intention] (view) throws(ConsulError) in
            try requireWritable(intention, in: view)
            guard intention.id.isEmpty else {
                throw .internal("ID must be empty when creating a new intention")
            }

            var created = intention
            created.id = view.newID { $0.intention(id: $1) != nil }
            try created.prepareLegacy(at: view.now)
            let command = IntentionCommand(
                operation: .create,
                destination: created.destinationName,
                source: created.source(isLegacy: true)
            )

            return propose(command, .id(created.id))
        }
    }

    static func legacy(_ call: Call) throws(ConsulError) -> Operation {
        let id = call.tailText
        let options = try call.queryOptions()
        if let rejection = connectDisabledOperation(call) {
            return rejection
        }

        return readOne(options, mapsToNotFound: { $0 == notFound }) { (view) throws(ConsulError) in
            if id.isEmpty {
                return CatalogResult(index: 0, value: nil)
            }
            try requireID(id)
            return view.store.intention(id: id, watch: &view.watch)
        }
    }

    static func updateLegacy(_ call: Call) throws(ConsulError) -> Operation {
        let id = call.tailText
        try call.rejectNamespaces()
        var intention = try call.decode(Intention.shape, orReject: Call.undecodable) { Intention(&$0) }
        try rejectPartitions(of: intention)
        intention.id = id
        return try write(call, peer: intention.sourcePeer) { [intention] (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            let existing = try find(id, action: "modify", in: view)
            guard authorizer.allows(.write, .intention(existing.destinationName)) else {
                throw authorizer.terseDenial(.write, .intention(existing.destinationName))
            }

            var updated = intention
            updated.fillNamespaces()
            guard existing.destinationName.hasSameBytes(as: updated.destinationName) else {
                throw .internal("Cannot modify Destination partition/namespace/name for an intention once it exists.")
            }

            try updated.requireDefaultNamespaces()
            try updated.prepareLegacy(at: view.now)
            return propose(
                IntentionCommand(operation: .update, source: updated.source(isLegacy: true)),
                .id(id)
            )
        }
    }

    static func deleteLegacy(_ call: Call) throws(ConsulError) -> Operation {
        let id = call.tailText
        return try write(call) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            // Consul treats this as an intention without a destination, which no token may write.
            guard !id.isEmpty else { throw .permissionDenied }

            let existing = try find(id, action: "delete", in: view)
            guard authorizer.allows(.write, .intention(existing.destinationName)) else {
                throw authorizer.terseDenial(.write, .intention(existing.destinationName))
            }

            return propose(
                IntentionCommand(operation: .delete, source: existing.source(isLegacy: true)),
                .bool(true)
            )
        }
    }

    private static func find(
        _ id: String,
        action verb: String,
        in view: LeaderView
    ) throws(ConsulError) -> Intention {
        do {
            try requireID(id)
        } catch {
            throw .internal("Intention lookup failed: " + error.message)
        }

        guard let found = view.store.intention(id: id)?.intention else {
            throw .internal("Cannot \(verb) non-existent intention: '\(id)'")
        }

        return found
    }

    /// Throws the lookup error of Consul's state store if the ID is not a UUID.
    private static func requireID(_ id: String) throws(ConsulError) {
        do throws(FormatError) {
            _ = try UUIDText.tableKey(id)
        } catch {
            throw .internal("failed config entry lookup: index error: \(error.message)")
        }
    }

    private static func rejectPartitions(of intention: Intention) throws(ConsulError) {
        let partitions = [
            ("destination", intention.destinationPartition),
            ("source", intention.sourcePartition),
        ]

        for (side, partition) in partitions where !partition.isEmpty && partition != "default" {
            throw .badRequest("Cannot specify a \(side) partition with this endpoint")
        }
    }

}

extension Intention {
    fileprivate static func isDefaultNamespace(_ namespace: String) -> Bool {
        namespace.isEmpty || namespace.lowercased() == defaultNamespace
    }

    fileprivate mutating func fillNamespaces() {
        if sourceNamespace.isEmpty {
            sourceNamespace = Self.defaultNamespace
        }
        if destinationNamespace.isEmpty {
            destinationNamespace = Self.defaultNamespace
        }
    }

    fileprivate func requireDefaultNamespaces() throws(ConsulError) {
        for (side, namespace) in [("source", sourceNamespace), ("destination", destinationNamespace)] {
            guard !Self.isDefaultNamespace(namespace) else { continue }
            throw .internal(
                "Invalid \(side) namespace \(GoQuote.quote(namespace)): Namespaces is a Consul Enterprise feature"
            )
        }
    }

    /// Sets the times and the default type. Throws Consul's error if the intention is invalid.
    fileprivate mutating func prepareLegacy(at now: Instant) throws(ConsulError) {
        createdAt = now.nanoseconds
        updatedAt = now.nanoseconds

        if sourceType.isEmpty {
            sourceType = Self.consul
        }

        let errors = validationErrors
        if !errors.isEmpty {
            throw .internal(GoMultiError.text(errors))
        }
    }
}
