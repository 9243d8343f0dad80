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
        if leader.isInPrimaryDatacenter {
            writeBootstrapEntries()
        } else {
            replicate()
        }
    }

    /// Creates the configured entries that don't exist. A reload of the leader does this again.
    func writeBootstrapEntries() {
        guard leader.isInPrimaryDatacenter else { return }

        for document in leader.configuration.configEntries.bootstrap {
            guard let entry = try? ConfigEntry.bootstrap(document, leader.store.release),
                leader.store.configEntries[entry.kind, entry.name] == nil
            else {
                continue
            }
            leader.propose(.configEntry(ConfigEntryCommand(.upsert, entry, isConditional: true)))
        }
    }

    private func replicate() {
        leader.primary.readConfigEntries(beyond: loop.minIndex) { [weak self] outcome in
            guard let self else { return }
            let result = try? outcome.get()
            if let result {
                // After a restore in the primary datacenter, the indexes no longer tell what has changed.
                copy(result.entries, beyond: result.index < loop.minIndex ? 0 : loop.minIndex)
            }
            leader.runAfter(loop.endRound(at: result?.index, now: leader.now), owner: self) { $0.replicate() }
        }
    }

    /// Copies the primary datacenter's entries, except for `exported-services`, which is local to each datacenter.
    private func copy(_ entries: [ConfigEntry], beyond index: UInt64) {
        let known = leader.store.configEntries
        let remote = Set(entries.map(\.key))
        for entry in known.all where entry.kind != .exportedServices && !remote.contains(entry.key) {
            leader.propose(.configEntry(ConfigEntryCommand(.delete, entry)))
        }

        for entry in entries where entry.kind != .exportedServices {
            if let own = known[entry.kind, entry.name],
                entry.indexes.modify <= index || (own.hash == entry.hash && entry.hash != 0)
            {
                continue
            }
            leader.propose(.configEntry(ConfigEntryCommand(.upsert, entry)))
        }
    }
}
