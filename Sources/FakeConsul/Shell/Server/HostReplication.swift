// SPDX-License-Identifier: MIT

/// Shares a host's world with other processes. Each process simulates the whole world, but has sockets only for its own
/// agents. Only the command implements this protocol.
package protocol HostReplication: AnyObject {
    /// The number of this process's first agent in the world.
    var firstAgent: Int { get }
    /// This process's agents in the previous world.
    var previousAgents: [Agent] { get }
    /// True while this process's agents are waiting to join a world.
    var isJoining: Bool { get }
    /// True if this process's events only take effect once they are committed to the replicated log.
    var usesReplicatedLog: Bool { get }
    /// True while this process cannot reach a majority. Changes to its world would be lost.
    var isDetached: Bool { get }

    /// Returns the error for a request whose change would be lost, or nil if the world may handle it.
    func rejection(of request: Request) -> Response?

    /// Lets the shared world catch up with the virtual time. Returns the time of the next call, or nil if none is
    /// needed.
    func advance(to now: Instant) -> Instant?

    /// Translates an effect to this process's request IDs and agent numbers. Returns nil if it is for another process.
    func localEffect(of effect: Effect) -> Effect?

    /// Executes a control command that affects every process of a shared world. Returns false for other commands.
    func perform(_ command: ControlCommand, completion: @escaping (Result<Void, FakeConsulError>) -> Void) -> Bool

    /// Sends a response, possibly after other processes have stored the write that it acknowledges.
    func respond(_ id: RequestID, _ response: Response)

    /// Joins the process that listens at an address. Calls `completion` with an error message, or with nil once both
    /// processes are in the same world.
    func join(_ address: String, for purpose: JoinPurpose, completion: @escaping (String?) -> Void)

    func close()
}

/// Finds this process's agents in a world that may be shared.
extension Host {
    /// True while this process's agents are waiting to join a world. Clients have to wait during that time.
    package var isJoiningWorld: Bool { replication?.isJoining == true }

    /// The number of this process's first agent in the world.
    var firstAgent: Int { replication?.firstAgent ?? 0 }

    /// This process's agents. Empty while it is joining a shared world.
    package var ownAgents: ArraySlice<Agent> {
        world.cluster.agents.dropFirst(firstAgent).prefix(plan.agents.count)
    }

    /// Returns one of this process's agents. While the process is joining a world, returns the agent from the previous
    /// world.
    package func ownAgent(_ number: Int) -> Agent {
        let agents = world.cluster.agents
        guard number < plan.agents.count, number < agents.count - firstAgent else {
            return (replication?.previousAgents ?? [])[number]
        }
        return agents[firstAgent + number]
    }

    /// Writes a line to an agent's log.
    package func writeLog(
        _ level: LogLevel,
        _ message: String,
        _ values: AgentLog.Values = [:],
        at agent: Int = 0
    ) {
        world.cluster.log(level, AgentLog.Line("agent", message, values), of: ownAgent(agent))
    }
}
