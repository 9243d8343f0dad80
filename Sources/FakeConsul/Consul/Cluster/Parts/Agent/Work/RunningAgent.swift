// SPDX-License-Identifier: MIT

/// An agent's process, as its background work sees it. When the process ends, all callbacks are dropped.
///
/// Each piece of work, such as `RemoteExec`, keeps its own state and knows nothing else of the cluster.
protocol RunningAgent: AnyObject {
    var now: Instant { get }
    var identity: AgentIdentity { get }
    var configuration: AgentConfiguration { get }
    var random: RandomStreams { get set }

    @discardableResult
    func later(_ delay: Duration, _ work: @escaping () -> Void) -> EventID
    func cancel(_ event: EventID)
    func log(_ level: LogLevel, _ line: AgentLog.Line)

    // MARK: Servers

    /// Reads a key's value with the agent's own token; nil if there is no such key.
    func readKey(
        _ key: KVKey,
        _ consistency: ConsistencyMode,
        _ purpose: String,
        _ completed: @escaping Completion<[UInt8]?>
    )

    /// Has the leader write a command with the agent's own token.
    func write(_ command: Command, _ completed: @escaping Completion<CommandResult>)

    // MARK: Coordinates

    var memberCount: Int { get }
    var coordinate: Coordinate { get }
    func send(_ coordinate: Coordinate, _ completed: @escaping Completion<Void>)

    // MARK: Commands

    /// Has the shell run a command. Returns nil if too many are running.
    func run(_ command: RemoteCommand) -> CommandID?
    func order(_ order: CommandOrder, to command: CommandID)
}
