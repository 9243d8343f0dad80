// SPDX-License-Identifier: MIT

/// The peerings, their secrets, and the trust bundles that verify the certificates of peers
/// (`consul agent/consul/state/peering.go`).
struct PeeringTable: BinaryRecord {
    private var peerings = RecordTable<Peering>()
    private var secretsOfPeerings = RecordTable<PeeringSecrets>()
    var trustBundles = RecordTable<PeeringTrustBundle>()

    mutating func fields(_ io: inout some BinaryFields) {
        io(&peerings, &secretsOfPeerings, &trustBundles)
    }

    var index: UInt64 {
        get { peerings.index }
        set { peerings.index = newValue }
    }

    var all: [Peering] { peerings.all }

    /// Sorted by peering ID.
    var secrets: [PeeringSecrets] { secretsOfPeerings.all }

    subscript(name: String) -> Peering? { peerings[.folded(name)] }

    subscript(id id: String) -> Peering? { peerings[secondary: KVKey(id)] }

    func secrets(of id: String) -> PeeringSecrets? {
        secretsOfPeerings[KVKey(id)]
    }

    func get(_ name: String, watch: inout WatchSet) -> (peering: Peering?, index: UInt64) {
        watch.insert(.table(.peerings))
        let found = self[name]
        return (found, found?.modifyIndex ?? index)
    }

    func list(watch: inout WatchSet) -> [Peering] {
        watch.insert(.table(.peerings))
        return all
    }

    mutating func put(_ peering: Peering, index: UInt64) {
        if let old = self[id: peering.id] {
            peerings.remove(old.key, index: index)
        }
        peerings.insert(peering, index: index)
    }

    mutating func remove(_ id: String, index: UInt64) {
        guard let peering = self[id: id] else { return }
        trustBundles.remove(peering.key, index: index)
        peerings.remove(peering.key, index: index)
    }

    mutating func put(_ secret: PeeringSecrets) {
        secretsOfPeerings.restore(secret)
    }

    mutating func removeSecrets(of id: String) {
        secretsOfPeerings.remove(KVKey(id), index: 0)
    }

    /// Returns true if this cluster has already issued the secret to a peer. Secrets that it received from peers don't
    /// count.
    func isTaken(_ secret: String) -> Bool {
        secrets.contains { $0.all.contains(secret) && self[id: $0.peerID]?.dials == false }
    }
}

extension Peering: TableRecord {
    var key: KVKey { .folded(name) }
    var secondaryKeys: [KVKey] { [KVKey(id)] }
}

extension PeeringSecrets: TableRecord {
    var key: KVKey { KVKey(peerID) }
}

extension PeeringTrustBundle: TableRecord {
    var key: KVKey { .folded(peerName) }
}

enum PeeringCommand: Sendable, BinaryCodable {
    indirect case write(Peering, PeeringSecretsChange?)
    case writeSecrets(PeeringSecretsChange)
    /// Deletes a peering that is marked for deletion.
    case delete(name: String)
    /// Marks a peering as terminated by the other cluster.
    case terminate(id: String)
    case removeImports(peer: String)

    func write(to writer: inout BinaryWriter) {
        switch self {
        case .write(let peering, let secrets): writer.enumCase(1, peering, secrets)
        case .writeSecrets(let change): writer.enumCase(2, change)
        case .delete(let name): writer.enumCase(3, name)
        case .terminate(let id): writer.enumCase(4, id)
        case .removeImports(let peer): writer.enumCase(5, peer)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 1: self = .write(try reader.value(), try reader.value())
        case 2: self = .writeSecrets(try reader.value())
        case 3: self = .delete(name: try reader.value())
        case 4: self = .terminate(id: try reader.value())
        case 5: self = .removeImports(peer: try reader.value())
        case let kind: throw FormatError("unknown peering command type \(kind)")
        }
    }
}

extension StateStore {
    func apply(_ command: PeeringCommand, index: UInt64) -> CommandResult {
        let before = tables.peerings
        do throws(StateError) {
            switch command {
            case .write(let peering, let secrets):
                guard try write(peering, index: index) else { return .done }
                if let secrets {
                    do throws(StateError) {
                        try write(secrets)
                    } catch {
                        throw StateError("failed to write peering establishment secret: \(error.message)")
                    }
                }
            case .writeSecrets(let change):
                do throws(StateError) {
                    try write(change)
                } catch {
                    throw StateError("failed to write peering secret: \(error.message)")
                }
                return .done
            case .delete(let name):
                guard let existing = tables.peerings[name] else { return .done }
                if existing.isActive {
                    throw StateError("cannot delete a peering without first marking for deletion")
                }
                tables.peerings.remove(existing.id, index: index)
            case .terminate(let id):
                guard var existing = tables.peerings[id: id] else { return .done }
                existing.state = .terminated
                existing.modifyIndex = index
                tables.peerings.put(existing, index: index)
            case .removeImports(let peer):
                removeImports(of: peer, index: index)
                return .done
            }
        } catch {
            tables.peerings = before
            return .rejected(error.message)
        }

        touch(.table(.peerings))
        return .done
    }

    /// Adds or updates a peering. Returns false if nothing changed.
    private func write(_ peering: Peering, index: UInt64) throws(StateError) -> Bool {
        if peering.id.isEmpty {
            throw StateError("Missing Peering ID")
        }
        if peering.name.isEmpty {
            throw StateError("Missing Peering Name")
        }

        var next = peering
        if let existing = tables.peerings[peering.name] {
            guard try validateUpdate(existing, &next) else { return false }
            next.createIndex = existing.createIndex
        } else {
            guard peering.isActive else {
                throw StateError("cannot create a new peering marked for deletion")
            }

            if next.state == .undefined {
                next.state = .pending
            }

            next.createIndex = index
        }

        next.modifyIndex = index
        if !next.isActive {
            tables.peerings.removeSecrets(of: next.id)
        }

        tables.peerings.put(next, index: index)
        return true
    }

    /// Checks that `next` may replace the existing peering, and fills in its unset fields. Returns false if the write
    /// has no effect.
    private func validateUpdate(_ existing: Peering, _ next: inout Peering) throws(StateError) -> Bool {
        if next.dials != existing.dials {
            throw StateError("Cannot switch peering dialing mode from \(existing.dials) to \(next.dials)")
        }

        if next.id != existing.id {
            throw StateError(
                "A peering already exists with the name \(GoQuote.quote(next.name)) and a different ID "
                    + GoQuote.quote(existing.id)
            )
        }

        switch (existing.state, next.state) {
        case (.deleting, .terminated), (.deleting, .deleting), (.terminated, .terminated): return false
        case (.deleting, _): throw StateError("cannot write to peering that is marked for deletion")
        default: break
        }

        if next.state == .undefined {
            next.state = existing.state
        }
        if next.remoteDatacenter.isEmpty {
            next.remoteDatacenter = existing.remoteDatacenter
        }

        return true
    }

    // MARK: Secrets

    private func write(_ change: PeeringSecretsChange) throws(StateError) {
        let received = change.secrets
        guard let peering = tables.peerings[id: received.peerID] else {
            throw StateError("unknown peering \(GoQuote.quote(received.peerID)) for secret")
        }

        if peering.dials {
            guard change.kind == .establish else {
                throw StateError("invalid request type for a dialing peer")
            }
            return tables.peerings.put(received)
        }

        let existing = tables.peerings.secrets(of: received.peerID)
        tables.peerings.put(try Self.next(existing, change.kind, received, isTaken: tables.peerings.isTaken))
    }

    private static func next(
        _ existing: PeeringSecrets?,
        _ kind: PeeringSecretsChange.Kind,
        _ received: PeeringSecrets,
        isTaken: (String) -> Bool
    ) throws(StateError) -> PeeringSecrets {
        let taken = StateError("peering secret is already in use, retry the operation")
        var secrets = PeeringSecrets(peerID: received.peerID)
        switch kind {
        case .generateToken:
            if isTaken(received.establishment) {
                throw taken
            }
            secrets = existing ?? secrets
            secrets.establishment = received.establishment
        case .exchange:
            if isTaken(received.pendingStream) {
                throw taken
            }

            guard let existing else {
                throw StateError("cannot exchange peering secret: no known secrets for peering")
            }

            if existing.establishment.isEmpty {
                throw StateError("invalid establishment secret: peering was already established")
            }

            guard existing.establishment == received.establishment else {
                throw StateError("invalid establishment secret")
            }

            secrets.pendingStream = received.pendingStream
            secrets.activeStream = existing.activeStream
        case .promotePending:
            guard let existing else {
                throw StateError("cannot promote pending secret: no known secrets for peering")
            }
            guard existing.pendingStream == received.activeStream else {
                throw StateError("invalid pending stream secret")
            }
            secrets.establishment = existing.establishment
            secrets.activeStream = received.activeStream
        case .establish:
            throw StateError("an accepting peer should not have called Establish RPC")
        }

        return secrets
    }
}
