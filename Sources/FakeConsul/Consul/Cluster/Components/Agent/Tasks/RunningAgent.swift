// SPDX-License-Identifier: MIT

/// The interface through which background tasks access their agent's process. When the process exits, all callbacks are
/// dropped.
///
/// Each task, such as `RemoteExec`, keeps its own state and has no other access to the cluster. Its callbacks may
/// capture it, because a task does not retain the cluster that stores them.
protocol RunningAgent: AnyObject {
    var now: Instant { get }
    var identity: AgentIdentity { get }
    var configuration: AgentConfiguration { get }
    var random: RandomStreams { get }

    @discardableResult
    func runAfter(_ delay: Duration, _ work: @escaping () -> Void) -> EventID
    func cancel(_ event: EventID)
    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line)

    // MARK: Servers

    /// Reads a key's value with the agent's own token; nil if there is no such key.
    func readKey(
        _ key: KVKey,
        _ consistency: ConsistencyMode,
        _ purpose: String,
        _ completed: @escaping Completion<[UInt8]?>
    )

    /// Sends a command to the leader, with the agent's own token.
    func write(_ command: Command, _ completed: @escaping Completion<CommandResult>)

    // MARK: Coordinates

    var memberCount: Int { get }
    var coordinate: Coordinate { get }
    func send(_ coordinate: Coordinate, _ completed: @escaping Completion<Void>)

    // MARK: Commands

    /// Runs a command through the shell. Returns nil if too many commands are running.
    func run(_ command: RemoteCommand) -> CommandID?
    func order(_ order: RemoteCommandAction, to command: CommandID)
}
