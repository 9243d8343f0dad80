// SPDX-License-Identifier: MIT

/// Gives an agent's background tasks access to the cluster.
final class AgentAccess: RunningAgent {
    private static let maxCommands = 64

    private unowned let cluster: Cluster
    private unowned let agent: Agent

    init(to agent: Agent, in cluster: Cluster) {
        self.cluster = cluster
        self.agent = agent
    }

    var now: Instant { cluster.now }
    var identity: AgentIdentity { agent.identity }
    var configuration: AgentConfiguration { agent.configuration }
    var random: RandomStreams { cluster.random }

    @discardableResult
    func runAfter(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        cluster.machines.runAfter(delay, at: agent) { _ in work() }
    }

    func cancel(_ event: EventID) {
        cluster.machines.cancel(event)
    }

    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line) {
        cluster.log(level, line(), of: agent)
    }

    func readKey(
        _ key: KVKey,
        _ consistency: ConsistencyMode,
        _ purpose: String,
        _ completed: @escaping Completion<[UInt8]?>
    ) {
        cluster.read(from: agent, as: agent.tokens.agentOrUser, purpose, consistency: consistency) {
            (read) throws(ConsulError) in
            try read.authorizer().require(.read, .key(key))
            return (read.store.kv.get(key, watch: &read.watch)?.value, 0)
        } completed: { _, result in
            completed(result.map { $0.0 })
        }
    }

    func write(_ command: Command, _ completed: @escaping Completion<CommandResult>) {
        cluster.write(command, from: agent, as: agent.tokens.agentOrUser) { completed($1) }
    }

    var memberCount: Int { cluster.membership.memberCount(seenBy: agent) }
    var coordinate: Coordinate { cluster.coordinate(of: agent) }

    func send(_ coordinate: Coordinate, _ completed: @escaping Completion<Void>) {
        let update = NodeCoordinate(node: agent.identity.nodeName, coordinate: coordinate)
        let token = agent.tokens.agentOrUser
        cluster.write(
            from: agent,
            as: token,
            "Coordinate.Update",
            { (view) throws(ConsulError) in try view.take(update) },
            completed: { [agent] cluster, outcome in
                if case .failure(let error) = outcome {
                    cluster.logCoordinateError(error, of: agent)
                }
                completed(outcome)
            }
        )
    }

    func run(_ command: RemoteCommand) -> CommandID? {
        guard cluster.agents.reduce(0, { $0 + ($1.remoteExec?.count ?? 0) }) < Self.maxCommands else {
            return nil
        }

        let id = cluster.nextCommandID()
        order(.run(command), to: id)
        return id
    }

    func order(_ order: RemoteCommandAction, to command: CommandID) {
        cluster.effects.append(.command(command, order))
    }
}

extension Cluster {
    /// Forwards the shell's report about a command. Only the agent that runs the command knows its ID.
    func commandReported(_ id: CommandID, _ event: RemoteCommandEvent) {
        for agent in agents {
            agent.remoteExec?.reported(id, event)
        }
    }

    func agent(of id: CommandID) -> Int? {
        agents.first { $0.remoteExec?.runs(id) == true }?.number
    }
}
