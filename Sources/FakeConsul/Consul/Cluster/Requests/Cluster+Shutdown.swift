// SPDX-License-Identifier: MIT

/// Handles pending requests when an agent shuts down. Consul stops its server and closes its connections to other
/// agents before it stops its HTTP server, so requests that wait for either still get a response (`consul
/// agent/agent.go ShutdownAgent`).
extension Cluster {
    /// Finishes the requests that wait at an agent that shuts down. Queries that block on the agent's own state and
    /// streams of logs or metrics stay open until the process exits.
    func endRequests(of agent: Agent) {
        endStreaming(of: agent)
        requests.dropCachedQueries(at: agent)

        if agent.identity.isServer {
            parked.abandonQueries(on: agent)
        }

        for request in requests.takePendingRetries(at: agent) {
            request.isCancelled = true
            failAtShutdown(request, request.lastError ?? .connectionPoolClosed)
        }

        rpc.closeConnections(from: agent, in: self)
    }

    /// Fails a request that an agent can no longer forward, without a retry.
    func failAtShutdown(_ request: ForwardedRequest, _ error: ConsulError) {
        let usesGRPC = request.operation.transport == .grpc
        let isOwn = request.replyTarget.caller.agent === request.agent
        finish(.failure(usesGRPC && isOwn ? .subscriberShuttingDown : error), for: request.replyTarget)
    }

}

extension ConsulError {
    /// The agent has closed its pool of RPC connections.
    static let connectionPoolClosed = ConsulError.internal(
        "rpc error getting client: failed to get conn: rpc error: shutdown"
    )
}
