// SPDX-License-Identifier: MIT

/// Changes to intentions (`consul agent/consul/state/intention.go IntentionMutation`).
extension StateStore {
    func apply(_ command: IntentionCommand, index: UInt64) -> CommandResult {
        do {
            let destination = command.destination
            let source = command.source
            switch command.operation {
            case .upsert:
                try upsert(source, to: destination, index: index)
            case .create:
                try createLegacy(source, to: destination, index: index)
            case .update:
                try changeLegacy(source, doing: "modify", index: index) { $0 = source }
            case .delete where destination.isEmpty:
                try changeLegacy(source, doing: "delete", index: index) { $0 = nil }
            case .delete:
                try deleteSource(source.text("Name"), of: destination, index: index)
            }

            return .done
        } catch {
            return .rejected(error.message)
        }
    }

    private func upsert(
        _ source: ConfigRecord,
        to destination: String,
        index: UInt64
    ) throws(StateError) {
        var entry = configEntries[.serviceIntentions, destination] ?? ConfigEntry(.serviceIntentions, name: destination)
        var sources = entry.sources
        if let position = sources.firstIndex(where: { $0["Name"] == source["Name"] }) {
            sources[position] = source
        } else {
            sources.append(source)
        }

        entry.set(sources: sources)
        try put(entry, index: index)
    }

    private func deleteSource(
        _ name: String,
        of destination: String,
        index: UInt64
    ) throws(StateError) {
        guard var entry = configEntries[.serviceIntentions, destination],
            let position = entry.sources.firstIndex(where: { $0.text("Name").hasSameBytes(as: name) })
        else {
            return
        }

        var sources = entry.sources
        sources.remove(at: position)
        guard !sources.isEmpty else {
            return try deleteConfigEntry(.serviceIntentions, destination, index: index)
        }

        entry.set(sources: sources)
        try put(entry, index: index)
    }

    /// Stores an entry that was changed through the non-legacy API. This removes the legacy IDs of its sources.
    private func put(_ entry: ConfigEntry, index: UInt64) throws(StateError) {
        var entry = entry
        do throws(FormatError) {
            try entry.normalize(release)
            try entry.validate(release)
        } catch {
            throw StateError(error.message)
        }

        try ensureConfigEntry(entry, keepsStatus: true, index: index)
    }

    private func createLegacy(
        _ source: ConfigRecord,
        to destination: String,
        index: UInt64
    ) throws(StateError) {
        let existing = configEntries[.serviceIntentions, destination]
        if let existing {
            try requireLegacy(existing)
        }

        var entry = existing ?? ConfigEntry(.serviceIntentions, name: destination)
        entry.set(sources: entry.sources + [source])
        try putLegacy(entry, over: existing, index: index)
    }

    /// - Parameter change: updates the source with this ID, or sets it to nil to delete it.
    private func changeLegacy(
        _ legacy: ConfigRecord,
        doing verb: String,
        index: UInt64,
        _ change: (inout ConfigRecord?) -> Void
    ) throws(StateError) {
        let id = legacy.text("LegacyID")
        guard let existing = intention(id: id)?.entry,
            let position = existing.sources.firstIndex(where: { $0.text("LegacyID").hasSameBytes(as: id) })
        else {
            throw StateError("Cannot \(verb) non-existent intention: '\(id)'")
        }

        try requireLegacy(existing)
        var sources = existing.sources
        var source: ConfigRecord? = sources.remove(at: position)
        change(&source)

        if let source {
            sources.insert(source, at: position)
        }

        guard !sources.isEmpty else {
            return try deleteConfigEntry(.serviceIntentions, existing.name, index: index)
        }

        var entry = existing
        entry.set(sources: sources)
        try putLegacy(entry, over: existing, index: index)
    }

    private func putLegacy(
        _ entry: ConfigEntry,
        over existing: ConfigEntry?,
        index: UInt64
    ) throws(StateError) {
        var entry = entry
        entry.normalizeLegacy(release)

        do throws(FormatError) {
            try entry.validateLegacy()
        } catch {
            throw StateError(error.message)
        }

        if let existing {
            try entry.keepCreationTimes(of: existing)
        }

        try ensureConfigEntry(entry, keepsStatus: true, index: index)
    }

    private func requireLegacy(_ entry: ConfigEntry) throws(StateError) {
        guard !entry.isLegacy else { return }
        throw StateError(
            "cannot use legacy intention API to edit intentions with a destination of \(GoQuote.quote(entry.name)) "
                + "after editing them via a service-intentions config entry"
        )
    }
}

extension ConfigEntry {
    /// Keeps the creation time of each source with an ID. Throws if the ID of a source would change (`UpdateOver`).
    fileprivate mutating func keepCreationTimes(of earlier: ConfigEntry) throws(StateError) {
        var sources = sources
        for (index, source) in sources.enumerated() where source.has("LegacyID") {
            let message = "Sources[\(index)].LegacyID: cannot set this field"
            let sameName = earlier.sources.first {
                $0["Name"] == source["Name"] && $0["Peer"] == source["Peer"]
            }

            if let sameName {
                guard sameName.has("LegacyID") else { throw StateError(message) }
                guard sameName["LegacyID"] == source["LegacyID"] else {
                    throw StateError(message + " to a different value")
                }
            }

            let before = earlier.sources.first { $0["LegacyID"] == source["LegacyID"] }
            if let time = before?["LegacyCreateTime"], !time.isNull {
                sources[index]["LegacyCreateTime"] = time
            }
        }

        set(sources: sources)
    }
}

/// A change to one intention in the entry of its destination (`consul agent/structs IntentionMutation`).
struct IntentionCommand: BinaryCodable, Sendable {
    enum Operation: String, BinaryCodable, Sendable {
        /// Adds a source or replaces the one with the same name.
        case upsert
        /// Adds a source with an ID, for the deprecated API.
        case create
        /// Replaces the source with this ID.
        case update
        case delete
    }

    let operation: Operation
    /// The name of the destination; empty to find the intention by the ID in its source.
    var destination = ""
    let source: ConfigRecord

    /// Encodes the source inside a `service-intentions` entry that is named after the destination.
    func write(to writer: inout BinaryWriter) {
        var entry = ConfigEntry(.serviceIntentions, name: destination)
        entry.set(sources: [source])
        writer.values(operation, entry)
    }
}

extension IntentionCommand {
    init(from reader: inout BinaryReader) throws(FormatError) {
        operation = try reader.value()
        let entry = try reader.value(ConfigEntry.self)
        guard let source = entry.sources.first else { throw FormatError("intention command has no source") }
        destination = entry.name
        self.source = source
    }
}

/// The side of an intention that a name is compared with.
enum IntentionSide: String, Sendable {
    case source, destination
}

/// The decision on whether two services may connect (`consul agent/structs IntentionDecisionSummary`).
struct IntentionDecision: Sendable {
    var isAllowed = false
    /// True if the intention has permissions, so that each request is decided separately.
    var hasPermissions = false
    /// The external system that manages the intention, or empty.
    var externalSource = ""
    /// True if the intention names both services without a wildcard.
    var isExact = false
    /// The decision if no intention matches.
    var isAllowedByDefault = false
}

/// Reads of intentions (`consul agent/consul/state/config_entry_intention.go`). They return the index of all
/// configuration entries.
extension StateStore {
    /// Returns all intentions, those with the highest precedence first.
    func intentions(watch: inout WatchSet) -> CatalogResult<[Intention]> {
        let all = configEntries.intentions(watch: &watch).flatMap(\.intentions)
        return CatalogResult(index: configEntries.index, value: all.sorted(by: Intention.precedes))
    }

    /// Returns the intention with this ID. Only the deprecated API uses IDs.
    func intention(id: String, watch: inout WatchSet) -> CatalogResult<Intention?> {
        watch.insert(.table(.configEntries))
        return CatalogResult(index: max(1, configEntries.index), value: intention(id: id)?.intention)
    }

    func intention(id: String) -> (entry: ConfigEntry, intention: Intention)? {
        guard !id.isEmpty else { return nil }

        for entry in configEntries.list(.serviceIntentions) {
            guard entry.sources.contains(where: { $0.text("LegacyID").hasSameBytes(as: id) }) else {
                continue
            }
            return entry.intentions.first { $0.id.hasSameBytes(as: id) }.map { (entry, $0) }
        }

        return nil
    }

    func intention(
        from source: String,
        peer: String = "",
        to destination: String,
        watch: inout WatchSet
    ) -> CatalogResult<Intention?> {
        let entry = configEntries.get(.serviceIntentions, destination, watch: &watch)
        let found = entry?.intentions.first {
            $0.sourceName.hasSameBytes(as: source) && $0.sourcePeer.hasSameBytes(as: peer)
        }
        return CatalogResult(index: configEntries.index, value: found)
    }

    /// Returns the intentions that match a service on one side, including wildcards. Those with the highest precedence
    /// come first.
    func intentions(matching name: String, on side: IntentionSide, watch: inout WatchSet) -> [Intention] {
        let names = name == Intention.wildcard ? [name] : [name, Intention.wildcard]
        switch side {
        case .destination:
            let entries = names.compactMap { configEntries.get(.serviceIntentions, $0, watch: &watch) }
            return entries.flatMap(\.intentions).sorted(by: Intention.precedes)
        case .source:
            watch.insert(
                .records(
                    .configEntries,
                    prefix: CatalogKey.of(ConfigKind.serviceIntentions.rawValue)
                )
            )

            let found = configEntries.list(.serviceIntentions).flatMap { entry in
                entry.intentions.filter { intention in
                    intention.sourcePeer.isEmpty && names.contains { intention.sourceName.hasSameBytes(as: $0) }
                        && gatewayServiceKind(of: entry.name) != .destination
                }
            }

            return found.sorted(by: Intention.precedes)
        }
    }

    /// Returns the kind of a service behind a gateway (`GatewayServiceKind`).
    func gatewayServiceKind(of name: String) -> GatewayServiceKind {
        if catalog.hasInstances(of: name) {
            return .service
        }
        let isDestination = configEntries[.serviceDefaults, name]?.isDestination == true
        return isDestination ? .destination : .unknown
    }
}

extension [Intention] {
    func first(covering name: String, on side: IntentionSide) -> Intention? {
        first { intention in
            let covered = side == .source ? intention.sourceName : intention.destinationName
            if side == .source && !intention.sourcePeer.isEmpty {
                return false
            }
            return covered == Intention.wildcard || covered.hasSameBytes(as: name)
        }
    }

    /// Returns the decision for a service on this side (`IntentionDecision`).
    func decision(
        on name: String,
        as side: IntentionSide,
        default isAllowed: Bool,
        allowingPermissions: Bool
    ) -> IntentionDecision {
        var decision = IntentionDecision(isAllowed: isAllowed, isAllowedByDefault: isAllowed)
        guard let match = first(covering: name, on: side) else { return decision }

        decision.isAllowed = match.permissions.isEmpty ? match.isAllowed : allowingPermissions
        decision.hasPermissions = !match.permissions.isEmpty
        decision.externalSource = match.meta?[ServiceSummary.externalSourceKey] ?? ""
        decision.isExact = match.sourceName != Intention.wildcard && match.destinationName != Intention.wildcard
        return decision
    }
}

/// A token that may read either service of an intention may read the intention.
extension Intention: ACLFilterable {
    func isVisible(to authorizer: Authorizer) -> Bool {
        (!sourceName.isEmpty && sourcePeer.isEmpty && authorizer.allows(.read, .intention(sourceName)))
            || (!destinationName.isEmpty && authorizer.allows(.read, .intention(destinationName)))
    }
}
