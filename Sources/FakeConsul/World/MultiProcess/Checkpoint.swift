// SPDX-License-Identifier: MIT

/// The serialized state of a quiescent world, which lets processes discard the events that led to it.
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
    var federations: [String: String] = [:]
    var eventClocks: [String: UInt64] = [:]
    /// The gossip pools by datacenter, and the pool of all servers.
    var lan: [String: [MemberCheckpoint]] = [:]
    var wan: [MemberCheckpoint] = []
    var queries: [Query] = []
    var lastProbe: UInt64 = 0
    var lastFault = 0

    mutating func fields(_ io: inout some BinaryFields) {
        io(&seed, &time, &readyAt)
        io(&agents)
        io(&processes, &federations, &eventClocks)
        io(&lan, &wan, &queries)
        io(&lastProbe, &lastFault, &launchTimes)
    }
}

/// An agent's persisted data and in-memory state.
struct AgentCheckpoint: BinaryRecord {
    /// A health check with the state of its runner.
    struct Check: BinaryRecord {
        var id = "", status = "", output = "", lastOutput = ""
        var criticalSince, due: Instant?
        var successes = 0, failures = 0

        mutating func fields(_ io: inout some BinaryFields) {
            io(&id, &status, &output)
            io(&lastOutput, &criticalSince, &due)
            io(&successes, &failures)
        }
    }

    var record = AgentRecord()
    /// The agent's release, which `sim upgrade` may have changed.
    var release = ""
    /// Nil if the agent's process has exited.
    var startedAt: Instant?
    /// The tokens that were set through the API, encoded as in their file.
    var tokens: [UInt8] = []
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
    var lockDelays: [KVKey: Instant] = [:]
    var leaderSince: Instant?
    var sessionExpirations: [String: Instant] = [:]
    var tombstoneExpirations: [Instant: LogIndex] = [:]
    var remoteKeys = RemoteKeyCache()

    mutating func fields(_ io: inout some BinaryFields) {
        io(&record, &startedAt, &tokens)
        io(&release, &keyrings, &events)
        io(&servers, &remoteServers)
        io(&definedServices, &definedChecks)
        io(&checks, &reapingAt)
        io(&leader, &autopilotStart, &stableSince)
        io(&lockDelays, &leaderSince)
        io(&sessionExpirations, &tombstoneExpirations)
        io(&autoTLS, &remoteKeys)
    }
}

/// A member of a gossip pool.
struct MemberCheckpoint: BinaryRecord {
    /// The member's view of a suspect, failed or departed peer.
    struct View: BinaryRecord {
        var status = Member.Status.alive, next = Member.Status.failed
        var since = Instant(nanoseconds: 0), suspectedFrom = Instant(nanoseconds: 0)
        /// The time at which the suspicion expires and the status changes to `next`; nil if there is no suspicion.
        var due: Instant?
        var observers = 0

        mutating func fields(_ io: inout some BinaryFields) {
            io(&status, &since)
            io(&next, &due)
            io(&suspectedFrom, &observers)
        }
    }

    var component: Int?
    var hasLeft = false
    var views: [Int: View] = [:]

    mutating func fields(_ io: inout some BinaryFields) {
        io(&component, &hasLeft, &views)
    }
}

extension GossipPool {
    /// The state of the members, indexed by number. Nil while any change other than a suspicion is in progress.
    var checkpoint: [MemberCheckpoint]? {
        var members: [MemberCheckpoint] = []
        for participant in participants {
            let isSettled =
                participant.condition == .dead
                || participant.hasJoinedGroup && !participant.isLeaving && !participant.hasLeft
            guard isSettled, participant.pendingJoin == nil, !participant.isRejected else { return nil }

            var member = MemberCheckpoint(component: participant.group, hasLeft: participant.hasLeft)
            for (subject, view) in participant.views {
                var saved = MemberCheckpoint.View(status: view.status, since: view.since)
                if let step = view.transition {
                    guard case .suspicion(let from, let observers) = step.cause else { return nil }
                    saved.next = step.status
                    saved.due = step.due
                    saved.suspectedFrom = from
                    saved.observers = observers
                }

                member.views[subject] = saved
            }

            members.append(member)
        }

        return members
    }

    /// Restores the views of members that have just started, without emitting membership events.
    mutating func resume(_ members: [MemberCheckpoint], at now: Instant) {
        groups = [:]
        for member in participants.indices where isKnown(member) {
            let saved = members.dropFirst(member).first ?? MemberCheckpoint()
            let component = saved.component ?? member
            resetViews(of: member)
            participants[member].group = component
            participants[member].hasLeft = saved.hasLeft
            participants[member].hasJoinedGroup = participants[member].condition == .running
            groups[component, default: MemberGroup(members: [], tracked: [])].merge(
                MemberGroup(members: [member], tracked: [member])
            )
        }

        for (member, saved) in members.enumerated() where isKnown(member) {
            for (subject, view) in saved.views.sorted(by: { $0.key < $1.key }) where isKnown(subject) {
                set(view.status, of: subject, seenBy: member, at: view.since)
                guard let due = view.due else { continue }
                let cause = Transition.Cause.suspicion(from: view.suspectedFrom, observers: view.observers)
                schedule(view.next, of: subject, seenBy: member, at: due, because: cause, now: view.since)
            }
        }

        computeComponents()
        _ = takeMemberEvents()
    }
}

extension Member.Status: BinaryCodable {}
extension KeyringFile: BinaryCodable {}

extension UserEvent: BinaryRecord {
    init() {
        self.init(name: "")
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&id, &name, &payload)
        io(&nodeFilter, &serviceFilter, &tagFilter)
        io(&version, &lamportTime)
    }
}
