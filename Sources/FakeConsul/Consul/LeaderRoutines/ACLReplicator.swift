// SPDX-License-Identifier: MIT

/// The ACL records that a secondary datacenter replicates. The raw value is the plural in Consul's messages.
enum ReplicatedACLs: String, CaseIterable {
    case policies, roles, tokens

    var kind: ACLCommand.Kind {
        switch self {
        case .policies: .policy
        case .roles: .role
        case .tokens: .token
        }
    }

    var table: WatchKey.Table {
        switch self {
        case .policies: .aclPolicies
        case .roles: .aclRoles
        case .tokens: .aclTokens
        }
    }

    func index(in tables: ACLTables) -> UInt64 {
        switch self {
        case .policies: tables.policies.index
        case .roles: tables.roles.index
        case .tokens: tables.tokens.index
        }
    }
}

/// Replicates policies, roles and, if configured, global tokens from the primary datacenter to a secondary one
/// (`consul agent/consul/acl_replication.go`). Each has its own loop, so a token can arrive before its policy.
final class ACLReplicator: LeaderRoutine {
    private unowned let leader: any Leader
    /// The loops that wait for the leader to get a replication token.
    private var waitingForToken: [ReplicatedACLs] = []
    private(set) var status = ACLReplicationStatus()

    init(of leader: any Leader) {
        self.leader = leader
    }

    func begin() {
        let settings = leader.acl
        guard settings.isEnabled, !settings.isPrimary else { return }
        status.sourceDatacenter = settings.primaryDatacenter
        for records in ReplicatedACLs.allCases where records != .tokens || settings.replicatesTokens {
            status.loops[records] = ReplicationLoop(backoff: .seconds(2) ... .seconds(64))
            replicate(records)
        }
    }

    /// Called when the leader's own tokens may have changed. Consul checks for that once a second.
    func tokensChanged() {
        for records in waitingForToken.takeAll() {
            leader.runAfter(leader.random.duration(upTo: .seconds(1)), owner: self) { $0.replicate(records) }
        }
    }

    private func replicate(_ records: ReplicatedACLs) {
        guard !leader.tokens.replication.isEmpty else { return waitingForToken.append(records) }
        let start = leader.now
        leader.primary.read(records, .list(beyond: status.loops[records]?.minIndex ?? 0)) { [weak self] outcome in
            self?.leader.measure(.replicateACLs, [records.kind.rawValue + ".fetch"], since: start)
            switch outcome {
            case .success(let remote): self?.copy(records, from: remote.tables)
            case .failure(let error):
                self?.fail(records, "failed to retrieve remote ACL \(records.rawValue): \(error.message)")
            }
        }
    }

    private func copy(_ records: ReplicatedACLs, from remote: ACLTables) {
        let commands = leader.store.acl.commands(toMatch: records, of: remote, at: leader.now)
        let index = records.index(in: remote)
        guard records != .roles, commands.contains(where: \.deleted.isEmpty) else {
            return propose(commands[...], for: records, upTo: index)
        }

        // The lists of policies and tokens lack the rules and secrets, so these take a second call.
        leader.primary.read(records, .batch) { [weak self] outcome in
            switch outcome {
            case .success(let batch) where records == .tokens && batch.isRedacted:
                self?.fail(
                    records,
                    "failed to retrieve unredacted tokens - replication token in use does not grant acl:write"
                )
            case .success:
                self?.propose(commands[...], for: records, upTo: index)
            case .failure(let error):
                self?.fail(records, "failed to retrieve ACL \(records.kind.rawValue) updates: \(error.message)")
            }
        }
    }

    private func propose(_ commands: ArraySlice<ACLCommand>, for records: ReplicatedACLs, upTo index: UInt64) {
        guard let command = commands.first else {
            status.lastSuccess = leader.clock
            leader.measure(.replicateACLs, [records.kind.rawValue + ".apply"], since: leader.now)
            return endRound(of: records, at: index)
        }

        leader.propose(.acl(command), owner: self) { routine, outcome in
            guard let error = outcome.errorMessage else {
                return routine.propose(commands.dropFirst(), for: records, upTo: index)
            }

            let (verb, noun) = command.deleted.isEmpty ? ("update", "upserts") : ("delete", "deletions")
            let cause = "Failed to apply \(records.kind.rawValue) \(noun): \(error)"
            routine.fail(records, "failed to \(verb) local ACL \(records.rawValue): \(cause)")
        }
    }

    private func fail(_ records: ReplicatedACLs, _ error: String) {
        status.lastError = leader.clock
        status.lastErrorMessage = error
        let logger = "agent.server.replication.acl.\(records.kind.rawValue)"
        leader.log(.warn, AgentLog.Line(logger, "ACL replication error (will retry if still leader)", ["error": error]))
        endRound(of: records, at: nil)
    }

    private func endRound(of records: ReplicatedACLs, at index: UInt64?) {
        guard let delay = status.loops[records]?.endRound(at: index, now: leader.now) else { return }
        leader.runAfter(delay, owner: self) { $0.replicate(records) }
    }
}

extension ACLTables {
    /// Returns the commands that make one of these tables match the primary datacenter's. Deletions come first, because
    /// a new record may have the name of a deleted one.
    func commands(toMatch records: ReplicatedACLs, of remote: ACLTables, at now: Instant) -> [ACLCommand] {
        var deletion = ACLCommand(kind: records.kind)
        var update = ACLCommand(kind: records.kind, options: .replication)
        switch records {
        case .policies:
            (update.policies, deletion.deleted) = changes(policies.all, remote.policies.all) { ($0.id, $0.hash) }
        case .roles:
            (update.roles, deletion.deleted) = changes(roles.all, remote.roles.all) { ($0.id, $0.hash) }
        case .tokens:
            let own = tokens.all.filter { !$0.isLocal }
            let wanted = remote.tokens.all.filter { !$0.isLocal && !$0.isExpired(at: now) }
            (update.tokens, deletion.deleted) = changes(own, wanted) { ($0.accessorID, $0.hash) }
        }

        return [deletion, update].filter {
            !($0.deleted.isEmpty && $0.policies.isEmpty && $0.roles.isEmpty && $0.tokens.isEmpty)
        }
    }

    private func changes<Record>(
        _ local: [Record],
        _ remote: [Record],
        by stub: (Record) -> (id: String, hash: [UInt8]?)
    ) -> (new: [Record], gone: [String]) {
        let known = Dictionary(local.map(stub), uniquingKeysWith: { $1 })
        let wanted = Set(remote.map { stub($0).id })
        return (
            remote.filter { known[stub($0).id] != .some(stub($0).hash) },
            local.map { stub($0).id }.filter { !wanted.contains($0) }
        )
    }
}

/// The state of ACL replication (`structs.ACLReplicationStatus`). Only leaders of secondary datacenters know it.
struct ACLReplicationStatus: Sendable, JSONWritable {
    var sourceDatacenter = ""
    /// Empty unless replication is running.
    var loops: [ReplicatedACLs: ReplicationLoop] = [:]
    var lastSuccess: Instant?
    var lastError: Instant?
    var lastErrorMessage = ""

    func write(to json: inout JSONWriter) {
        let isRunning = !loops.isEmpty
        let replicationType = loops[.tokens] != nil ? "tokens" : "policies"
        let index = { (records: ReplicatedACLs) -> UInt64 in loops[records]?.index ?? 0 }
        json.members([
            "Enabled": isRunning,
            "Running": isRunning,
            "SourceDatacenter": sourceDatacenter,
            "ReplicationType": isRunning ? replicationType : "",
            "ReplicatedIndex": index(.policies),
            "ReplicatedRoleIndex": index(.roles),
            "ReplicatedTokenIndex": index(.tokens),
            "LastSuccess": Self.text(lastSuccess),
            "LastError": Self.text(lastError),
            "LastErrorMessage": lastErrorMessage,
        ])
    }

    /// Formats a time to the second, as Consul does.
    private static func text(_ time: Instant?) -> String {
        time.map { Timestamp.rfc3339(nanoseconds: $0.seconds &* 1_000_000_000) } ?? Timestamp.zero
    }
}
