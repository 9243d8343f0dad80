// SPDX-License-Identifier: MIT

/// A leader's background work, such as expiring sessions (`consul agent/consul/leader.go`).
///
/// Each duty keeps its own state and knows only the `Leader`, so it can be tested without a cluster.
protocol LeaderDuty: AnyObject {
    /// Starts the work. The leader has applied all entries of earlier terms.
    func begin()
    func applied(_ command: Command, _ result: CommandResult)
    /// Reacts to a command that the leader of the primary datacenter has applied.
    func primaryApplied(_ command: Command)
    /// Reacts to a member's new status, as the leader sees it.
    func memberChanged(_ member: AgentIdentity, to status: Member.Status)
    func groupChanged()
    func end()
}

extension LeaderDuty {
    func begin() {}
    func applied(_ command: Command, _ result: CommandResult) {}
    func primaryApplied(_ command: Command) {}
    func memberChanged(_ member: AgentIdentity, to status: Member.Status) {}
    func groupChanged() {}
    func end() {}
}

typealias Completion<Value> = (Result<Value, ConsulError>) -> Void

/// The leader of a datacenter, as its duties see it.
protocol Leader: AnyObject {
    var now: Instant { get }
    /// The time on the leader's own clock, which may be wrong.
    var clock: Instant { get }
    var since: Instant { get }
    var identity: AgentIdentity { get }
    var configuration: AgentConfiguration { get }
    var acl: ACLSettings { get }
    var tokens: AgentTokens { get }
    var random: SeededRandom { get set }

    /// Schedules work. It is dropped if the leadership ends first.
    @discardableResult
    func later(_ delay: Duration, _ work: @escaping () -> Void) -> EventID
    func cancel(_ event: EventID)
    /// Converts a duration on the leader's own clock to virtual time.
    func duration(of counted: Duration) -> Duration

    // MARK: State

    var store: StateStore { get }
    var commitIndex: LogIndex { get }
    /// Puts a command in the log. `proceed` gets the result, unless the leadership ends first.
    func propose(_ command: Command, then proceed: @escaping Completion<CommandResult>)
    /// Destroys an expired session. Failed attempts are retried, even after the leadership has ended.
    func invalidate(session id: String)

    // MARK: Servers

    var members: [(identity: AgentIdentity, status: Member.Status)] { get }
    var knownServers: [AutopilotMonitor.Known] { get }
    var group: RaftConfiguration { get }
    var canChangeGroup: Bool { get }
    /// Changes the Raft group once no other change is in progress, if the change is still needed by then.
    func changeGroup(_ change: MembershipChange, if isNeeded: @escaping (RaftConfiguration) -> Bool)
    var health: AutopilotMonitor { get }
    func checkHealth()
    /// Marks a failed server as left.
    func forceLeave(_ id: ServerID)

    // MARK: Other datacenters

    /// The primary datacenter. Only duties in a secondary one need it.
    var primary: any PrimaryDatacenter { get }

    // MARK: Logs and metrics

    func log(_ level: LogLevel, _ line: AgentLog.Line)
    func measure(_ event: Metric.Event, since start: Instant)
}

extension Leader {
    func propose(_ command: Command) {
        propose(command) { _ in }
    }

    var isInPrimaryDatacenter: Bool { configuration.identity.isInPrimaryDatacenter }
}

/// The primary datacenter, as a leader of a secondary one sees it. All calls use the replication token.
protocol PrimaryDatacenter {
    /// Reads the configuration entries. Waits until their index is greater than `index`.
    func readConfigEntries(
        beyond index: UInt64,
        _ completed: @escaping Completion<(entries: [ConfigEntry], index: UInt64)>
    )

    /// The policies, roles and tokens of a server that can be reached; nil if there is none.
    var accessControl: PrimaryACLs? { get }
    var newsDelay: Duration { get }
}

struct PrimaryACLs {
    let tables: ACLTables
    /// True if another server of that datacenter has newer ones.
    let isBehind: Bool
}
