// SPDX-License-Identifier: MIT

/// The serialized state of a quiescent world, in which only blocking queries are in flight. It lets processes discard
/// the events that led to it.
///
/// It contains everything that determines future behavior, except for caches and timers that are safe to restart. Logs,
/// metrics, the journal and the history don't affect behavior, so each process keeps its own.
package struct Checkpoint: BinaryRecord {
    /// A blocking query.
    struct Query: BinaryRecord {
        var request: Request?
        var id = RequestID(slot: 0, serial: 0), agent = 0
        var deadline = Instant(nanoseconds: 0)

        mutating func fields(_ io: inout some BinaryFields) {
            io(&request, &id)
            io(&agent, &deadline)
        }
    }

    var seed: UInt64 = 0
    package var time = Instant(nanoseconds: 0), readyAt = Instant(nanoseconds: 0)
    var agents: [AgentCheckpoint] = []
    var processes: [String: [Int]] = [:]
    var launchTimes: [String: Instant] = [:]
    var membership = ClusterMembership.Snapshot()
    var queries: [Query] = []
    var lastProbe: UInt64 = 0
    var lastFault = 0
    var scheduleCount = 0
    var providedTokens: [ProvidedToken] = []
    var indexBeforeReset: UInt64 = 0
    var continuedDatacenters: Set<String> = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&seed, &time, &readyAt)
        io(&agents)
        io(&processes, &membership.federations)
        if io.version >= .v5 {
            io(&membership.lan, &membership.wan)
        } else {
            var gossip = Version4Gossip()
            io(&gossip)
        }
        io(&queries)
        io(&lastProbe, &launchTimes)
        io(&lastFault, &scheduleCount, &providedTokens)
        if io.version >= .v5 {
            io(&indexBeforeReset, &continuedDatacenters)
        }
    }
}

/// An agent's persisted data and in-memory state.
struct AgentCheckpoint: BinaryRecord {
    /// A health check with the state of its runner.
    struct Check: BinaryRecord {
        var id = ""
        var status = ""
        var output = ""
        var lastOutput = ""
        var criticalSince: Instant?
        var due: Instant?
        var successes = 0
        var failures = 0
        var isPinned = false

        mutating func fields(_ io: inout some BinaryFields) {
            io(&id, &status, &output)
            io(&lastOutput, &criticalSince, &due)
            io(&successes, &failures)
            if io.version >= .v6 {
                io(&isPinned)
            }
        }
    }

    var record = AgentRecord()
    /// The agent's release, which `sim upgrade` may have changed.
    var release = ""
    var savedEventTime = SavedEventTime()
    /// Nil if the agent's process has exited.
    var startedAt: Instant?
    var keyrings: [KeyringFile: [UInt8]] = [:]
    var events: [UserEvent] = []
    var servers = ServerList()
    var remoteServers: [String: ServerList] = [:]
    /// The IDs of the configuration's services and checks that no client has replaced or removed.
    var definedServices: Set<String> = [], definedChecks: Set<String> = []
    var checks: [Check] = []
    var reapingAt: Instant?
    var autoTLS: AutoTLSCertificate?

    // The remaining fields are for servers only, and the last ones for leaders only.
    var leader = ""
    var autopilotStart = Instant(nanoseconds: 0)
    /// The time since which each healthy server has been stable, by server ID.
    var stableSince: [String: Instant] = [:]
    var lockDelays: [KVKey: LockDelays.Period] = [:]
    var leaderSince: Instant?
    var sessionExpirations: [String: Instant] = [:]
    var tombstoneExpirations: [Instant: LogIndex] = [:]
    var remoteKeys = RemoteKeyCache()

    mutating func fields(_ io: inout some BinaryFields) {
        io(&record, &startedAt)
        io(&release, &keyrings, &events)
        io(&savedEventTime)
        if io.version < .v5 {
            var eventBuffer: [UserEvent] = []
            io(&eventBuffer)
        }
        io(&servers, &remoteServers)
        io(&definedServices, &definedChecks)
        io(&checks, &reapingAt)
        io(&leader, &autopilotStart, &stableSince)
        io(&lockDelays, &leaderSince)
        io(&sessionExpirations, &tombstoneExpirations)
        io(&autoTLS, &remoteKeys)
    }
}

extension KeyringFile: BinaryCodable {}
