// SPDX-License-Identifier: MIT

/// Writes the configured bootstrap entries in the primary datacenter, and replicates all entries from there to a
/// secondary one (`consul agent/consul/config_replication.go`).
final class ConfigReplicator: LeaderRoutine {
    private unowned let leader: any Leader
    private(set) var loop = ReplicationLoop(backoff: .seconds(1) ... .seconds(120))

    init(of leader: any Leader) {
        self.leader = leader
    }

    func begin() {
        guard leader.isInPrimaryDatacenter else { return replicate() }

        if let error = writeBootstrapEntries() {
            leader.revoke(because: error)
        }
    }

    /// Creates the configured entries that don't exist, and returns the error of the first that is rejected. A reload
    /// of the leader does this again.
    @discardableResult
    func writeBootstrapEntries() -> String? {
        let (commands, error) = leader.store.commands(toBootstrap: leader.configuration)
        for command in commands {
            leader.propose(.configEntry(command))
        }
        return error
    }

    private func replicate() {
        leader.primary.readConfigEntries(beyond: loop.minIndex) { [weak self, start = leader.now] outcome in
            guard let self else { return }

            leader.measure(.replicateConfig, ["config-entries.fetch"], since: start)
            guard let (entries, index) = try? outcome.get() else { return endRound(at: nil) }
            // After a restore in the primary datacenter, the indexes no longer tell what has changed.
            propose(commands(toMatch: entries, beyond: index < loop.minIndex ? 0 : loop.minIndex), upTo: index)
        }
    }

    /// Returns the writes that copy the primary datacenter's entries. `exported-services` is local to each datacenter.
    private func commands(toMatch entries: [ConfigEntry], beyond index: UInt64) -> [ConfigEntryCommand] {
        let known = leader.store.configEntries
        let remote = Set(entries.map(\.key))
        let deleted = known.all.filter { !remote.contains($0.key) }
        let changed = entries.filter { entry in
            guard let own = known[entry.kind, entry.name] else { return true }
            return entry.indexes.modify > index && (own.hash != entry.hash || entry.hash == 0)
        }

        let deletions = deleted.map { ConfigEntryCommand(.delete, $0) }
        let updates = changed.map { ConfigEntryCommand(.upsert, $0) }
        return (deletions + updates).filter { $0.entry.kind != .exportedServices }
    }

    /// Writes a round's changes. One is rejected if it depends on a later one, so the round fails and is repeated.
    private func propose(_ commands: [ConfigEntryCommand], upTo index: UInt64) {
        let start = leader.now
        guard !commands.isEmpty else { return endWrites(since: start, [], upTo: index) }

        var remaining = commands.count
        var errors: [String] = []
        for command in commands {
            leader.propose(.configEntry(command), owner: self) { routine, outcome in
                remaining -= 1
                if let error = outcome.errorMessage {
                    errors.append("Failed to apply config entry \(command.operation.rawValue): \(error)")
                }
                if remaining == 0 {
                    routine.endWrites(since: start, errors, upTo: index)
                }
            }
        }
    }

    private func endWrites(since start: Instant, _ errors: [String], upTo index: UInt64) {
        leader.measure(.replicateConfig, ["config.apply"], since: start)
        guard !errors.isEmpty else { return endRound(at: index) }

        let message = "replication error (will retry if still leader)"
        let values: AgentLog.Values = ["error": GoMultiError.text(errors)]
        leader.log(.warn, AgentLog.Line("agent.server.replication.config_entry", message, values))
        endRound(at: nil)
    }

    private func endRound(at index: UInt64?) {
        leader.runAfter(loop.endRound(at: index, now: leader.now), owner: self) { $0.replicate() }
    }
}

extension StateStore {
    /// Returns the writes for the entries of `config_entries.bootstrap` that don't exist. Consul stops at the first
    /// that is rejected (`leader.go bootstrapConfigEntries`), so they are tried on a copy of the state.
    func commands(toBootstrap configuration: AgentConfiguration) -> (commands: [ConfigEntryCommand], error: String?) {
        guard configuration.identity.isInPrimaryDatacenter else { return ([], nil) }

        let entries = configuration.configEntries.bootstrap.compactMap { try? ConfigEntry.bootstrap($0, release) }
        if !configuration.connect.isEnabled, let entry = entries.first(where: { $0.kind == .serviceIntentions }) {
            return ([], "Refusing to apply \(entry.logName) because Connect must be enabled to bootstrap intentions")
        }

        let trial = StateStore(release)
        trial.virtualRange = virtualRange
        trial.tables = tables
        var commands: [ConfigEntryCommand] = []
        for entry in entries where trial.configEntries[entry.kind, entry.name] == nil {
            let command = ConfigEntryCommand(.upsert, entry, isConditional: true)
            if case .rejected(let error) = trial.apply(command, index: tables.appliedIndex + 1) {
                return (commands, "Failed to apply \(entry.logName): \(error)")
            }
            commands.append(command)
        }
        return (commands, nil)
    }
}

extension ConfigEntry {
    fileprivate var logName: String { "configuration entry \(GoQuote.quote(kind.rawValue)) / \(GoQuote.quote(name))" }
}
