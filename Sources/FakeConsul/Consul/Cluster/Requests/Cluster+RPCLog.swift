// SPDX-License-Identifier: MIT

/// The log lines about failed RPCs and subscriptions (`consul agent/consul/client.go`, `rpc.go`).
extension Cluster {
    /// Logs a client agent's failed call.
    func logFailedRPC(
        _ method: @autoclosure () -> String,
        _ error: ConsulError,
        to server: Agent,
        of agent: Agent,
        isRetried: Bool = false
    ) {
        guard agent.configuration.isObserved else { return }

        let message = isRetried ? "Retrying RPC to server" : "RPC failed to server"
        let values: AgentLog.Values = [
            "method": method(), "server": server.identity.loggedServerAddress, "error": error.message,
        ]
        log(isRetried ? .warn : .error, AgentLog.Line("agent.client", message, values), of: agent)
    }

    /// Logs that a client agent has not found a server yet. The logger shuts down when the agent loses its last server.
    func logNoServers(of agent: Agent) {
        guard agent.configuration.isObserved else { return }

        let knowsAny = serverAgents.contains {
            $0.identity.datacenter == agent.identity.datacenter && membership.status(of: $0, seenBy: agent) != .none
        }
        if !knowsAny {
            log(.warn, AgentLog.Line("agent.router.manager", "No servers available"), of: agent)
        }
    }

    func logUntrackedLeader(_ leader: ServerID, of agent: Agent) {
        guard agent.configuration.isObserved else { return }

        let message =
            "Raft has a leader but other tracking of the node would indicate that the node is unhealthy "
            + "or does not exist. The network may be misconfigured."
        let address = agent.server?.raft.membership.latest.server(leader)?.address ?? ""
        log(.warn, AgentLog.Line("agent.server", message, ["leader": address]), of: agent)
    }

    /// Logs a request that has failed in another datacenter, or could not be sent there.
    func logRemoteFailure(of request: ForwardedRequest, _ error: ConsulError, at server: Agent? = nil) {
        guard request.agent.configuration.isObserved, let datacenter = request.operation.datacenter else { return }

        let message: String
        let values: AgentLog.Values
        if let address = server?.identity.loggedServerAddress {
            message = "RPC failed to server in DC"
            values = ["server": address, "datacenter": datacenter, "method": request.method, "error": error.message]
        } else if error == .noPathToDatacenter {
            message = "RPC request for DC is currently failing as no path was found"
            values = ["datacenter": datacenter, "method": request.method]
        } else {
            message = "RPC request to DC is currently failing as no server can be reached"
            values = ["datacenter": datacenter]
        }

        log(server == nil ? .warn : .error, AgentLog.Line("agent.server.rpc", message, values), of: request.agent)
    }

    func logFailedSubscription(of view: MaterializedView, _ error: ConsulError, at agent: Agent) {
        guard agent.configuration.isObserved, let streaming = view.read.streaming else { return }

        let text =
            error.status == .serviceUnavailable
            ? "rpc error: code = Unavailable desc = " + error.message : error.message
        let values: AgentLog.Values = [
            "err": text,
            "failure_count": view.failures + 1,
            "key": streaming.service,
            "topic": streaming.topic,
        ]
        log(.error, AgentLog.Line("agent.rpcclient.health", "subscribe call failed", values), of: agent)
    }
}
