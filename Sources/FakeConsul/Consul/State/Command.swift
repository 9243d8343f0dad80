// SPDX-License-Identifier: MIT

/// A change to the state store, as contained in a log entry. It already includes any generated IDs and timestamps, so
/// that all servers apply it with the same result.
indirect enum Command: Sendable, BinaryCodable {
    case kv(_ verb: KVVerb, KVPair)
    case session(RecordChange<Session>)
    /// Operations that are applied atomically.
    case transaction([TransactionOperation])
    case register(RegisterCommand)
    case deregister(DeregisterCommand)
    /// If it is conditional, it applies only if the current configuration has the same modify index.
    case autopilot(AutopilotConfiguration, isConditional: Bool)
    /// Changes to the Connect CA, which are applied atomically.
    case connect([ConnectCommand])
    case peering(PeeringCommand)
    case acl(ACLCommand)
    case coordinates([NodeCoordinate])
    case preparedQuery(RecordChange<PreparedQuery>)
    case federation([RecordChange<FederationState>])
    case configEntry(ConfigEntryCommand)
    case intention(IntentionCommand)
    case manualVIPs(ManualVIPsCommand)

    // MARK: Encoding in the write-ahead log: a byte for the kind, then the associated values

    func write(to writer: inout BinaryWriter) {
        switch self {
        case .kv(let verb, let pair):
            writer.enumCase(1, verb, pair)
        case .session(let change):
            writer.enumCase(2, change)
        case .transaction(let operations):
            writer.enumCase(3, operations)
        case .register(let command):
            writer.enumCase(4, command)
        case .deregister(let command):
            writer.enumCase(5, command)
        case .autopilot(let configuration, let isConditional):
            writer.enumCase(6, configuration, isConditional)
        case .connect(let commands):
            writer.enumCase(7, commands)
        case .peering(let command):
            writer.enumCase(8, command)
        case .acl(let command):
            writer.enumCase(9, command)
        case .coordinates(let batch):
            writer.enumCase(10, batch)
        case .preparedQuery(let change):
            writer.enumCase(11, change)
        case .federation(let changes):
            writer.enumCase(12, changes)
        case .configEntry(let command):
            writer.enumCase(13, command)
        case .intention(let command):
            writer.enumCase(14, command)
        case .manualVIPs(let command):
            writer.enumCase(15, command)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 1: self = .kv(try reader.value(), try reader.value())
        case 2: self = .session(try reader.value())
        case 3: self = .transaction(try reader.value())
        case 4: self = .register(try reader.value())
        case 5: self = .deregister(try reader.value())
        case 6: self = .autopilot(try reader.value(), isConditional: try reader.value())
        case 7: self = .connect(try reader.value())
        case 8: self = .peering(try reader.value())
        case 9: self = .acl(try reader.value())
        case 10: self = .coordinates(try reader.value())
        case 11: self = .preparedQuery(try reader.value())
        case 12: self = .federation(try reader.value())
        case 13: self = .configEntry(try reader.value())
        case 14: self = .intention(try reader.value())
        case 15: self = .manualVIPs(try reader.value())
        case let kind: throw FormatError("unknown command type \(kind)")
        }
    }
}

/// A change to one record of a table.
enum RecordChange<Record: BinaryCodable & Sendable>: Sendable {
    /// Adds a record or replaces the one with the same ID.
    case set(Record)
    case delete(id: String)
}

enum CommandResult: Sendable {
    case done
    /// The outcome of a conditional write (CAS, acquire, release).
    case accepted(Bool)
    case id(String)
    case transaction(TransactionResult)
    /// `isFound` is false if the service has no virtual IP. `unassignedFrom` lists the services that lost addresses to
    /// it.
    case manualVIPs(isFound: Bool, unassignedFrom: [String])
    /// The store rejected the command and changed nothing. The message is Consul's.
    case rejected(String)
}

extension RecordChange: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        switch self {
        case .set(let record): writer.enumCase(1, record)
        case .delete(let id): writer.enumCase(2, id)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 1: self = .set(try reader.value())
        case 2: self = .delete(id: try reader.value())
        case let kind: throw FormatError("unknown record change type \(kind)")
        }
    }
}
