// SPDX-License-Identifier: MIT

// A release drops unknown fields when it decodes a request, an entry or a snapshot. The structs and schemas declare
// which change introduced each field, so this file doesn't refer to individual fields.

extension Command {
    /// Returns the command as an agent of the given release decodes it.
    func known(to release: ConsulRelease) -> Command {
        switch self {
        case .register(var command):
            command.service.stripFields(to: release)
            command.checks.stripFields(to: release)
            return .register(command)
        case .transaction(let operations):
            return .transaction(operations.map { $0.known(to: release) })
        case .acl(var command):
            command.tokens.stripFields(to: release)
            command.roles.stripFields(to: release)
            command.bindingRules.stripFields(to: release)
            command.authMethods.stripFields(to: release)
            return .acl(command)
        case .configEntry(let command):
            let entry = command.entry.known(to: release)
            return .configEntry(
                ConfigEntryCommand(
                    command.operation,
                    entry,
                    isConditional: command.isConditional
                )
            )
        case .intention(let command):
            let source = command.source.known(to: release)
            return .intention(
                IntentionCommand(
                    operation: command.operation,
                    destination: command.destination,
                    source: source
                )
            )
        case .kv, .session, .deregister, .autopilot, .connect, .peering, .coordinates, .preparedQuery, .federation,
            .manualVIPs:
            return self
        }
    }
}

extension TransactionOperation {
    fileprivate func known(to release: ConsulRelease) -> TransactionOperation {
        switch self {
        case .service(let verb, let service, let node):
            .service(verb: verb, service.known(to: release), node: node)
        case .check(let verb, let check):
            .check(verb: verb, check.known(to: release))
        case .kv, .node:
            self
        }
    }
}

extension StateSnapshot {
    /// Drops the fields that a server of the given release doesn't support.
    mutating func cut(to release: ConsulRelease) {
        func cut<Record: GoValue>(_ table: inout RecordTable<Record>) {
            for record in table.all {
                table.restore(record.known(to: release))
            }
        }

        cut(&acl.tokens)
        cut(&acl.roles)
        cut(&acl.bindingRules)
        cut(&acl.authMethods)

        for entry in configEntries.all {
            configEntries.restore(entry.known(to: release))
        }

        // Most instances have no field to drop, and remain shared with the snapshot.
        for (_, stored) in catalog.services {
            var record = stored.value
            if record.service.stripFields(to: release) {
                catalog.put(record)
            }
        }

        for (_, stored) in catalog.checks {
            var check = stored.value
            if check.stripFields(to: release) {
                catalog.put(check)
            }
        }
    }
}

extension ConfigEntry {
    fileprivate func known(to release: ConsulRelease) -> ConfigEntry {
        var entry = self
        entry.body = body.known(to: release)
        return entry
    }
}

extension ConfigRecord {
    fileprivate func known(to release: ConsulRelease) -> ConfigRecord {
        let known = zip(schema.fields, values).map {
            release.has(since: $0.since) ? $1.known(to: release) : $0.type.zero
        }
        return ConfigRecord(schema: schema, values: known)
    }
}

extension ConfigValue {
    fileprivate func known(to release: ConsulRelease) -> ConfigValue {
        switch self {
        case .record(let record):
            .record(record.known(to: release))
        case .list(let elements):
            .list(elements.map { $0.known(to: release) })
        case .map(let map):
            .map(SortedMap(map.pairs.map { (key: $0.key, value: $0.value.known(to: release)) }))
        default:
            self
        }
    }
}
