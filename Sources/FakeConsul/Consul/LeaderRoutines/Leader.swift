// SPDX-License-Identifier: MIT

/// A background task of the leader, such as expiring sessions (`consul agent/consul/leader.go`).
///
/// Each routine keeps its own state and depends only on the `Leader` protocol, so it can be tested without a cluster.
///
/// The leader owns its routines, and they do not retain it. So nothing else may keep a routine alive: schedule work
/// with `runAfter(_:owner:_:)` and `propose(_:owner:then:)`, and capture `self` weakly elsewhere.
protocol LeaderRoutine: AnyObject {
    /// Starts the routine. At this point, the leader has applied all entries of earlier terms.
    func begin()
    func applied(_ command: Command, _ result: CommandResult)
    /// Called when the leader of the primary datacenter has applied a command.
    func primaryApplied(_ command: Command)
    /// Called when the leader sees a member's status change.
    func memberChanged(_ member: AgentIdentity, to status: Member.Status)
    func groupChanged()
    func end()
}

extension LeaderRoutine {
    func begin() {}
    func applied(_ command: Command, _ result: CommandResult) {}
    func primaryApplied(_ command: Command) {}
    func memberChanged(_ member: AgentIdentity, to status: Member.Status) {}
    func groupChanged() {}
    func end() {}
}

typealias Completion<Value> = (Result<Value, ConsulError>) -> Void

extension Result<CommandResult, ConsulError> {
    /// The reason why a write failed; nil if it succeeded.
    var errorMessage: String? {
        switch self {
        case .success(.rejected(let message)): message
        case .success: nil
        case .failure(let error): error.message
        }
    }
}

/// The interface through which leader routines access their leader and its datacenter.
protocol Leader: AnyObject {
    var now: Instant { get }
    /// The time on the leader's own clock, which may be skewed.
    var clock: Instant { get }
    var since: Instant { get }
    /// The time at which a restored snapshot has restarted the routines; nil if they run since the election.
    var restoredAt: Instant? { get }
    var identity: AgentIdentity { get }
    var configuration: AgentConfiguration { get }
    var acl: ACLSettings { get }
    var tokens: AgentTokens { get }
    var random: SeededRandom { get set }

    /// Returns elements in an order in which Consul could take them from a map.
    func inMapOrder<Element>(_ elements: [Element]) -> [Element]

    /// Schedules work. It is dropped if the leadership ends first.
    @discardableResult
    func runAfter(_ delay: Duration, _ work: @escaping () -> Void) -> EventID
    func cancel(_ event: EventID)
    /// Converts a duration on the leader's own clock to virtual time.
    func duration(of counted: Duration) -> Duration

    /// Stops all routines, because one could not begin. The server hands over its leadership, or tries again.
    func revoke(because error: String)

    // MARK: State

    var store: StateStore { get }
    var commitIndex: LogIndex { get }
    /// Appends a command to the Raft log. Calls `completion` with the result, unless the leadership ends first.
    func propose(_ command: Command, then completion: @escaping Completion<CommandResult>)
    /// Destroys an expired session. Failed attempts are retried, even after the leadership has ended.
    func invalidate(session id: String)

    // MARK: Servers

    var members: [(identity: AgentIdentity, status: Member.Status)] { get }
    var knownServers: [AutopilotTracker.KnownServer] { get }
    var group: RaftConfiguration { get }
    var canChangeGroup: Bool { get }
    /// Changes the Raft group once no other change is in progress, if the change is still needed by then.
    func changeGroup(_ change: MembershipChange, if isNeeded: @escaping (RaftConfiguration) -> Bool)
    var health: AutopilotTracker { get }
    func checkHealth()
    /// Marks a failed server as left.
    func forceLeave(_ id: ServerID)

    // MARK: Other datacenters

    /// The primary datacenter. Only routines in a secondary datacenter need it.
    var primary: any PrimaryDatacenter { get }

    // MARK: Logs and metrics

    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line)
    func measure(_ event: Metric.Event, _ values: [String], since start: Instant)
}

extension Leader {
    /// Schedules work for a routine, which is held weakly and passed to the closure.
    @discardableResult
    func runAfter<Owner: LeaderRoutine>(_ delay: Duration, owner: Owner, _ work: @escaping (Owner) -> Void) -> EventID {
        runAfter(delay) { [weak owner] in owner.map(work) }
    }

    /// Proposes a command for a routine, which is held weakly and passed to `completion`.
    func propose<Owner: LeaderRoutine>(
        _ command: Command,
        owner: Owner,
        then completion: @escaping (Owner, Result<CommandResult, ConsulError>) -> Void
    ) {
        propose(command) { [weak owner] outcome in
            guard let owner else { return }
            completion(owner, outcome)
        }
    }

    func propose(_ command: Command) {
        propose(command) { _ in }
    }

    func measure(_ event: Metric.Event, since start: Instant) {
        measure(event, [], since: start)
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

    func read(_ records: ReplicatedACLs, _ request: PrimaryACLs.Request, _ completed: @escaping Completion<PrimaryACLs>)
}

struct PrimaryACLs {
    enum Request {
        /// Waits until the index of the records is greater than this one.
        case list(beyond: UInt64)
        case batch
    }

    let tables: ACLTables
    /// True if the replication token may not see the secrets of tokens.
    var isRedacted = false
}
