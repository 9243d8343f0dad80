// SPDX-License-Identifier: MIT

/// The responses of an agent that shuts down. Consul stops its server and closes its connections to other agents before
/// it stops its HTTP server, so requests that wait for either still get a response (`consul agent/agent.go
/// ShutdownAgent`).
extension Cluster {
    /// Finishes the requests that wait at an agent that shuts down. Queries that block on the agent's own state and
    /// streams of logs or metrics stay open until the process exits.
    func endRequests(of agent: Agent) {
        endOwnQueries(of: agent)
        if agent.identity.isServer { abandonQueries(on: agent)() }
        for request in requests.takePaused(at: agent) {
            request.isCancelled = true
            failAtShutdown(request, request.lastError ?? .connectionPoolClosed)
        }
        rpc.closeConnections(from: agent)
    }

    /// Fails a request that an agent can no longer forward, without a retry.
    func failAtShutdown(_ request: ForwardedRequest, _ error: ConsulError) {
        var usesGRPC = request.operation.transport == .grpc
        if case .read(let read) = request.operation, read.isStreamed { usesGRPC = true }
        let isOwn = request.replyTarget.caller.agent === request.agent
        finish(.failure(usesGRPC && isOwn ? .grpcConnectionClosing : error), for: request.replyTarget)
    }

    /// Ends the queries of a server's own clients that go through its streaming backend or its cache. Both are closed
    /// first, so these queries don't get the current data. The cache never responds.
    private func endOwnQueries(of agent: Agent) {
        for query in parked.received(by: agent.number) where query.question.server == agent.number {
            guard case .read(let read, _, _) = query.source, read.isStreamed || read.usesCache else { continue }
            for member in query.members where member.replyTarget.caller.isClient {
                let id = member.replyTarget.caller.id
                leaveParked(id)
                if read.isStreamed {
                    finish(.failure(.grpcConnectionClosing), for: member.replyTarget)
                } else {
                    drop(id)
                }
            }
        }
    }
}

extension ConsulError {
    /// The agent has closed its gRPC connection to the servers.
    static let grpcConnectionClosing = ConsulError.internal("grpc: the client connection is closing")
    /// The agent has closed its pool of RPC connections.
    static let connectionPoolClosed = ConsulError.internal(
        "rpc error getting client: failed to get conn: rpc error: shutdown")
}
