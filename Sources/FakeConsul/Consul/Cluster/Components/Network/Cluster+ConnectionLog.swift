// SPDX-License-Identifier: MIT

/// The log lines of yamux and gRPC.
extension Cluster {
    /// Logs a ping without a response. gRPC reports that only to its streams.
    func logKeepAliveTimeout(of socket: TCPSocket) {
        let agent = agents[socket.machine.number]
        guard agent.configuration.isObserved, socket.keepAlive == .yamux, let peer = socket.peer else { return }

        let message = "yamux: keepalive failed: i/o deadline reached"
        let hasDialed = socket.number < peer.number
        log(.error, AgentLog.Line(hasDialed ? "agent" : "agent.server", message), of: agent)
        guard !hasDialed else { return }

        let caller = agents[peer.machine.number].identity.address.withPort(peer.localPort)
        let values: AgentLog.Values = ["conn": "from=" + caller, "error": "keepalive timeout"]
        log(.error, AgentLog.Line("agent.server.rpc", "multiplex conn accept failed", values), of: agent)
    }

    /// Logs the failure of a gRPC connection, if it was still dialing.
    func logGRPCFailure(_ failure: TCPSocket.Failure, reason: String, to server: Agent, of agent: Agent) {
        guard agent.configuration.isObserved, failure == .refused || failure == .dialTimeout else { return }

        logGRPCDial(to: server.identity, subchannel: server.number + 3, reason: reason, of: agent)
    }

    /// Logs that the target of a leadership transfer dials the leader's address, which is empty during its election.
    func logDialWithoutLeader(of agent: Agent) {
        let reason = #"failed to find Consul server for global address \"\#(agent.identity.datacenter)-\""#
        logGRPCDial(to: nil, subchannel: 2, reason: reason, of: agent)
    }

    private func logGRPCDial(to target: AgentIdentity?, subchannel: Int, reason: String, of agent: Agent) {
        let address = "\((target ?? agent.identity).datacenter)-\(target?.serverAddress ?? "")"
        let message = """
            [core][Channel #1 SubChannel #\(subchannel)] grpc: addrConn.createTransport failed to connect to \
            {Addr: "\(address)", ServerName: "\(target?.nodeName ?? "leader")", }. \
            Err: \(ConsulError.stream(.refused, reason: reason).message)
            """
        log(.warn, AgentLog.Line("agent", message), of: agent)
    }
}
