// SPDX-License-Identifier: MIT

/// The log lines about Raft's votes, replication and connections (`hashicorp/raft`).
extension Cluster {
    func logRaftEvent(_ event: RaftEvent, of agent: Agent, _ server: Server) {
        func write(_ level: LogLevel, _ message: String, _ values: AgentLog.Values = [:]) {
            logRaft(level, message, values, of: agent)
        }

        switch event {
        case .electionAborted where server.raft.membership.latestIndex == 0:
            write(.warn, "no known peers, aborting election")
        case .electionAborted where server.raft.membership.latestIndex <= server.raft.commitIndex:
            write(.warn, "not part of stable configuration, aborting election")
        case .electionAborted:
            let reason = "not part of a stable configuration or a non-voter"
            write(.warn, "heartbeat timeout reached, \(reason), not triggering a leader election")
        case .preVoteWon:
            let votes = server.raft.membership.latest.quorum
            let values: AgentLog.Values = ["term": server.raft.term, "tally": votes, "votesNeeded": votes]
            write(.info, "pre-vote successful, starting election", values)
        case .voteRejected(let request, let candidate, let rejection):
            let (reason, values) = describe(rejection, of: request, from: address(of: candidate))
            write(.warn, "rejecting \(request.isPreVote ? "pre-vote" : "vote") request since \(reason)", values)
        case .previousEntryMissing(let index, let last):
            let values: AgentLog.Values = [
                "previous-index": index, "last-index": last, "error": "log not found",
            ]
            write(.warn, "failed to get previous log", values)
        case .previousTermDiffers(let ours, let remote):
            write(.warn, "previous log term mis-match", ["ours": ours, "remote": remote])
        case .suffixCleared(let range):
            write(.warn, "clearing log suffix", ["from": range.lowerBound, "to": range.upperBound])
        case .appendFailed(let reason):
            write(.error, "failed to append to logs", ["error": reason])
        case .snapshotInstalled:
            write(.info, "Installed remote snapshot")
            countInstalledSnapshot(on: agent, server)
        case .configurationChanged(let change):
            write(.info, "updating configuration", describe(change, on: server))
        case .peerAdded(let id):
            write(.info, "added peer, starting replication", ["peer": id.name])
        case .peerRemoved(let id):
            let index = server.raft.log.lastIndex
            write(.info, "removed peer, stopping replication", ["peer": id.name, "last-index": index])
        case .pipelineStarted(let id):
            write(.info, "pipelining replication", ["peer": describe(id, on: server)])
        case .pipelineAborted(let id):
            write(.info, "aborting pipeline replication", ["peer": describe(id, on: server)])
        case .entriesRejected(let id, let next):
            let peer = describe(id, on: server)
            write(.warn, "appendEntries rejected, sending older logs", ["peer": peer, "next": next])
        case .newerTerm(let id):
            write(.error, "peer has newer term, stopping replication", ["peer": describe(id, on: server)])
        case .noContact(let id, let silence):
            write(.warn, "failed to contact", ["server-id": id.name, "time": silence])
        case .quorumLost:
            write(.warn, "failed to contact quorum of nodes, stepping down")
            agent.metrics.count(.raftLeaseTimeout, at: now)
        case .removedSelf:
            write(.info, "removed ourself, transitioning to follower")
        case .commitFailed(let reason):
            write(.error, "failed to commit logs", ["error": reason])
        }
    }

    // MARK: Connections

    /// Logs a dial to a peer that gossip has removed from the server's address table.
    func logRaftDial(_ connection: RaftConnection, to target: Agent, of agent: Agent) {
        guard agent.configuration.isObserved else { return }

        let status = membership.status(of: target, seenBy: agent)
        guard status == .failed || status == .left else { return }

        let id = connection.peerID.name
        let values: AgentLog.Values = [
            "id": id,
            "fallback": connection.peer.serverAddress,
            "error": "Could not find address for server id \(id)",
        ]
        logRaft(.warn, "unable to get address for server, using fallback address", values, of: agent)
    }

    /// Logs the failure of a connection's request. Call it before the node handles the failure.
    func logRaftFailure(_ failure: TCPSocket.Failure, on connection: RaftConnection, of agent: Agent) {
        guard agent.configuration.isObserved, let server = agent.server else { return }

        let id = connection.peerID
        let target = connection.peer
        let port = connection.socket.localPort
        let error = failure.message(from: agent.identity, to: target, localPort: port)
        let peer = describe(id, on: server)
        let progress = server.raft.followers.first { $0.id == id }

        switch connection.request {
        case .requestVote(let request)?:
            let values: AgentLog.Values = ["target": peer, "error": error, "term": request.term]
            logRaft(.error, "failed to make requestVote RPC", values, of: agent)
        case .installSnapshot?:
            logRaft(.error, "failed to send snapshot to", ["peer": peer, "error": error], of: agent)
        case .appendEntries? where connection.purpose == .heartbeat:
            let failures = max(1, progress?.heartbeatFailures ?? 0)
            let backoff = RaftTimings.backoff(after: failures, atMost: server.raft.timings.heartbeatTimeout / 2)
            let values: AgentLog.Values = [
                "peer": target.serverAddress, "backoff time": backoff, "error": error,
            ]
            logRaft(.error, "failed to heartbeat to", values, of: agent)
        case .appendEntries? where failure == .timeout && progress?.isPipelining == true:
            let ends = "\(agent.identity.address.withPort(port))->\(target.serverAddress)"
            let closed = "write tcp \(ends): use of closed network connection"
            logRaft(.error, "failed to pipeline appendEntries", ["peer": peer, "error": closed], of: agent)
        case .appendEntries?:
            logRaft(.error, "failed to appendEntries to", ["peer": peer, "error": error], of: agent)
        default:
            break
        }
    }

    /// Logs the resets that TCP keep-alives cause once a peer that has dropped its connections is reachable again.
    func logAbandonedConnections(from peer: Agent, of agent: Agent) {
        guard let incoming = agent.server?.transport[peer.number].incoming else { return }

        for purpose in [RaftConnection.Purpose.heartbeat, .replication, .election] {
            if let connection = incoming[purpose], connection.socket.isAbandoned, !tcp.isCut(connection.socket) {
                logReset(on: connection, of: agent)
            }
        }
    }

    /// Logs the reset that a server gets when it writes to a connection that the requester has closed.
    func logReset(on connection: RaftConnection, of agent: Agent) {
        guard agent.configuration.isObserved, !connection.hasLoggedReset else { return }

        connection.hasLoggedReset = true
        let socket = connection.socket
        let requester = agents[socket.machine.number].identity.address.withPort(socket.localPort)
        let error = "read tcp \(agent.identity.serverAddress)->\(requester): read: connection reset by peer"
        logRaft(.error, "failed to decode incoming command", ["error": error], of: agent)
    }

    // MARK: Values

    private func address(of id: ServerID) -> String {
        agentsByServerID[id].map { agents[$0].identity.serverAddress } ?? ""
    }

    private func describe(_ id: ServerID, on server: Server) -> RaftServer {
        let member = server.raft.membership.latest.server(id)
        return member ?? RaftServer(suffrage: .voter, id: id, address: address(of: id))
    }

    private func describe(_ change: MembershipChange, on server: Server) -> AgentLog.Values {
        let (name, number, id, address) =
            switch change {
            case .addVoter(let id, let address): ("AddVoter", 0, id, address)
            case .addNonvoter(let id, let address): ("AddNonvoter", 1, id, address)
            case .demoteVoter(let id): ("DemoteVoter", 2, id, "")
            case .remove(let id): ("RemoveServer", 3, id, "")
            }

        let command = FormattedLogValue(name, json: number.document)
        let servers = server.raft.membership.latest.servers.map(\.goText).joined(separator: " ")
        return ["command": command, "server-id": id.name, "server-addr": address, "servers": "[\(servers)]"]
    }

    private func describe(
        _ rejection: RaftEvent.VoteRejection,
        of request: VoteRequest,
        from candidate: String
    ) -> (reason: String, values: AgentLog.Values) {
        switch rejection {
        case .notInConfiguration:
            ("node is not in configuration", ["from": candidate])
        case .hasLeader(let id):
            ("we have a leader", ["from": candidate, "leader": address(of: id), "leader-id": id.name])
        case .notVoter:
            ("node is not a voter", ["from": candidate])
        case .lastTermIsGreater(let term):
            (
                "our last term is greater",
                ["candidate": candidate, "last-term": term, "last-candidate-term": request.lastTerm]
            )
        case .lastIndexIsGreater(let index):
            (
                "our last index is greater",
                ["candidate": candidate, "last-index": index, "last-candidate-index": request.lastIndex]
            )
        }
    }
}
