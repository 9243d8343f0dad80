// SPDX-License-Identifier: MIT

/// Turns seed records into the first leader's commands. It tries them on a store of its own, so that an invalid record
/// is found before a cluster starts or is reset.
private struct SeedWriter {
    private let configuration: AgentConfiguration
    private let store: StateStore
    /// IDs don't depend on the random seed, so they are the same at every start.
    private let ids = SeededRandom(seed: 0, name: "seed data")
    /// The file that defines each policy, role, token and config entry.
    private var origins: [[String]: String] = [:]
    private(set) var commands: [Command] = []

    /// The longest chain of config entries that depend on later ones.
    private static let maxRounds = 8

    init(_ configuration: AgentConfiguration) {
        self.configuration = configuration
        store = StateStore(configuration.simulation.release)
        if let copy = configuration.simulation.copy {
            store.tables = copy.state
        }

        // The leader writes these itself, and reports their errors.
        try? apply(.acl(ACLCommand(kind: .policy, policies: ACLPolicy.builtin)))
        for document in configuration.configEntries.bootstrap {
            try? apply(.configEntry(ConfigEntryCommand(.upsert, ConfigEntry.bootstrap(document, store.release))))
        }
        commands = []
    }

    mutating func write(_ records: [SeedRecord]) throws(FormatError) {
        var entries: [(record: SeedRecord, command: Command)] = []
        for kind in [SeedRecord.Kind.policy, .role, .token, .configEntry, .node] {
            for record in records where record.kind == kind {
                do throws(ConsulError) {
                    switch kind {
                    case .policy: try apply(policy(record))
                    case .role: try apply(role(record))
                    case .token: try apply(token(record))
                    case .configEntry: entries.append((record, try configEntry(record)))
                    default: try apply(registration(record))
                    }
                } catch {
                    throw record.error(error.message)
                }
            }
        }

        // A router, for example, is rejected until its service has a protocol.
        for round in 1...Self.maxRounds {
            for entry in entries.takeAll() {
                do throws(ConsulError) {
                    try apply(entry.command)
                } catch {
                    guard round < Self.maxRounds else { throw entry.record.error(error.message) }
                    entries.append(entry)
                }
            }
        }
    }

    private mutating func apply(_ command: Command) throws(ConsulError) {
        if case .rejected(let message) = store.apply(command, index: store.appliedIndex + 1, at: store.entryTime) {
            throw .internal(message)
        }
        commands.append(command)
    }

    /// Throws if the record can't be defined here, or another one has the same value in a field.
    private mutating func claim(_ field: String, _ value: String, for record: SeedRecord) throws(ConsulError) {
        guard configuration.identity.isInPrimaryDatacenter || configuration.isSite else {
            throw .internal("only the primary datacenter can start with \(record.kind.rawValue)")
        }
        if let file = origins.updateValue(record.file, forKey: [record.kind.rawValue, field, value.lowercased()]) {
            throw .internal("\(file) already has \(record.kind.rawValue) with this \(field)")
        }
    }

    /// Returns the record's own ID, or derives an ID from its name.
    private mutating func id(_ own: String, name: String, of record: SeedRecord) throws(ConsulError) -> String {
        var random = ids.fork(record.kind.rawValue + name)
        let id = own.isEmpty ? random.uuid() : own
        guard UUIDText.isValid(id), !ACLUUID.isReserved(id) else {
            throw .internal("the ID \(GoQuote.quote(id)) is reserved, or is not a UUID")
        }
        try claim("ID", id, for: record)
        return id
    }

    private mutating func policy(_ record: SeedRecord) throws(ConsulError) -> Command {
        var policy = try record.decode(ACLPolicy.shape, store.release) { ACLPolicy(&$0) }
        try claim("name", policy.name, for: record)
        let id = try id(policy.id, name: policy.name, of: record)

        policy.id = ""
        policy = try ACLValidation.validated(policy, in: store.acl, store.release)
        policy.id = id
        return .acl(ACLCommand(kind: .policy, policies: [policy.hashed]))
    }

    private mutating func role(_ record: SeedRecord) throws(ConsulError) -> Command {
        var role = try record.decode(ACLRole.shape, store.release) { ACLRole(&$0) }
        try claim("name", role.name, for: record)
        let id = try id(role.id, name: role.name, of: record)

        role.id = ""
        try ACLValidation.checkIdentity(of: role, in: store.acl)
        try ACLValidation.normalize(&role, in: store.acl)
        role.id = id
        return .acl(ACLCommand(kind: .role, roles: [role.hashed]))
    }

    private mutating func token(_ record: SeedRecord) throws(ConsulError) -> Command {
        var token = try record.decode(ACLToken.shape, store.release) { ACLToken(&$0) }
        guard token.expirationTime == nil, token.expirationTTL == .zero else {
            throw .internal("a token in seed data cannot expire")
        }

        if token.secretID == ACLToken.anonymousSecret || token.accessorID == Authorizer.anonymousID {
            token.secretID = ACLToken.anonymousSecret
            token.accessorID = Authorizer.anonymousID
        } else {
            // A saved token can come from `initial_management`, which takes any secret.
            let isSaved = token.createTime != .zeroValue && token.secretID != ACLToken.redactedSecret
            guard UUIDText.isValid(token.secretID) || isSaved else {
                throw .internal("SecretID must be a UUID, as in Consul; uuidgen prints one")
            }
            // The ID can't follow from the secret, which a recording replaces.
            token.accessorID = try id(token.accessorID, name: String(store.acl.tokens.count), of: record)
        }
        try claim("SecretID", token.secretID, for: record)

        // A saved cluster that was bootstrapped must not allow that again.
        let bootstraps =
            token.description == ACLToken.bootstrapDescription && store.acl.bootstrapIndex == nil
            && configuration.acl.tokens.initialManagement.isEmpty
        let writer = ACLTokenWriter(acl: store.acl, now: store.entryTime, storesTokens: true, isPrimary: true)
        token = try writer.normalized(token)
        guard !token.demotesInitialManagement(of: configuration) else {
            throw .internal(
                "this token would replace the initial management token, which has the same SecretID; "
                    + "choose another SecretID, or add the policy global-management"
            )
        }
        return .acl(ACLCommand(tokens: [token], resetIndex: bootstraps ? 0 : nil))
    }

    private mutating func configEntry(_ record: SeedRecord) throws(ConsulError) -> Command {
        let entry = try attempt(ConfigEntry.bootstrap(record.body, store.release))
        guard entry.kind != .serviceIntentions || configuration.connect.isEnabled else {
            throw .internal("intentions need connect.enabled")
        }
        try claim("kind and name", "\(entry.kind.rawValue)/\(entry.name)", for: record)
        return .configEntry(ConfigEntryCommand(.upsert, entry))
    }

    private func registration(_ record: SeedRecord) throws(ConsulError) -> Command {
        let request = try record.decode(RegisterRequest.shape, store.release) { RegisterRequest(&$0) }
        let datacenter = configuration.identity.datacenter
        guard request.datacenter.isEmpty || request.datacenter == datacenter else {
            throw .internal("Datacenter must be \(GoQuote.quote(datacenter)), or be left out")
        }
        return .register(try request.command(datacenter: datacenter, by: .unrestricted, store.release))
    }
}

extension ACLToken {
    /// Returns true if the token has the secret of the initial management token, but not its permissions.
    func demotesInitialManagement(of configuration: AgentConfiguration) -> Bool {
        secretID == configuration.acl.tokens.initialManagement
            && !policies.contains { $0.id == ACLPolicy.globalManagementID }
    }
}

extension SeedRecord {
    fileprivate func decode<Value>(
        _ shape: JSONStruct,
        _ release: ConsulRelease,
        _ fields: (inout JSONObjectReader) -> Value
    ) throws(ConsulError) -> Value {
        do throws(JSONError) {
            return try JSONObjectReader.read(body, shape, rejectsUnknown: true, release: release, fields)
        } catch {
            throw .internal(error.message)
        }
    }

    /// Returns a service or a check as a definition of the configuration, whose decoder also takes the API's names.
    fileprivate func definition(_ release: ConsulRelease) throws(FormatError) -> JSONValue {
        var errors: [String?]
        do throws(ConsulError) {
            var definition = ServiceDefinition()
            if kind == .service {
                definition = try decode(ServiceDefinition.shape, release) { ServiceDefinition(&$0) }
                let service = definition.nodeService
                errors = [
                    service.name.isEmpty ? "Missing service name" : service.validationErrors(release).first,
                    Metadata.validationError(ofService: service.meta, kind: service.kind),
                    service.weights?.validationError,
                ]
            } else {
                definition.checks = [try decode(CheckDefinition.shape, release) { CheckDefinition(&$0).type }]
                errors = []
            }
            errors += [definition.checksError, definition.hasValidStatuses ? nil : "Bad check status"]
        } catch {
            errors = [error.message]
        }

        if let message = errors.compactMap({ $0 }).first {
            throw error(message)
        }
        return .object(body.members.map { ($0.name.lowercased(), $0.value) })
    }
}

extension AgentConfiguration {
    /// Validates `simulation.seed_records`, and adds them to the services, the checks and the first leader's commands.
    mutating func addSeedRecords(_ report: ConfigurationReport) throws(FormatError) {
        guard case .value(let list)? = settings.table("simulation")["seed_records"] else { return }

        var records = list.list("records").compactMap(SeedRecord.init(document:))
        let aclFiles = records.filter(\.kind.needsACLs).map(\.file).unique
        if !acl.isEnabled, !aclFiles.isEmpty {
            let names = abbreviated(aclFiles, to: 3) { $0 }
            report.seedNotes.append("skipping \(names), because ACLs are disabled")
            records.removeAll(where: \.kind.needsACLs)
        }

        services = try seeding(services, of: .service, count: simulation.seedServiceCount, with: records)
        nodeChecks = try seeding(nodeChecks, of: .check, count: simulation.seedCheckCount, with: records)

        var writer = SeedWriter(self)
        try writer.write(records)
        simulation.seedCommands = writer.commands
    }

    /// Marks the definitions that come from the seed data's settings, and adds those of its records.
    ///
    /// - Parameter count: the number of definitions in the seed data's settings. They follow those of a production
    ///   file, and precede all others.
    private func seeding(
        _ definitions: [JSONValue],
        of kind: SeedRecord.Kind,
        count: Int,
        with records: [SeedRecord]
    ) throws(FormatError) -> [JSONValue] {
        let sharedCount = simulation.sharedSettings?.records(kind.noun.plural).count ?? definitions.count
        let shared = definitions.suffix(sharedCount)
        var seeded = Array(shared.prefix(count))
        for record in records where record.kind == kind {
            seeded.append(try record.definition(simulation.release))
        }

        var all = Array(definitions.dropLast(sharedCount))
        all += seeded.map { JSONValue.object($0.members + [(JSONValue.seedMark, .bool(true))]) }
        return all + shared.dropFirst(count)
    }
}

extension JSONValue {
    /// No user's definition can have this member, because unknown keys are rejected.
    fileprivate static let seedMark: String = "from_seed_data"

    /// True for the definition of a service or a check that comes from the seed data.
    var isFromSeedData: Bool { self[Self.seedMark] != nil }
}
