// SPDX-License-Identifier: MIT

/// A blocking query that waits for a change. Callers with the same request and index share one query, so thousands of
/// watchers of a key cost only one evaluation and one rendering.
///
/// `ParkedQueries` never hands out its instances.
final class ParkedQuery {

    /// The properties of a query that callers must have in common to share it.
    struct DedupKey: Hashable {
        /// The agent that received the call, and the server that handles it. `server` is -1 if the agent handles the
        /// call itself.
        let agent: Int
        let server: Int
        var target = ""
        var token = ""
        var format = ResponseFormat()
        var minIndex: UInt64 = 0
    }

    let id: ParkedQueryID
    let dedupKey: DedupKey
    let source: Source
    /// The waiting callers in the order of arrival.
    var waiters: [Waiter] = []
    var watch: [WatchKey] = []
    var permissions = QueryPermissions()
    var runs = 1
    /// The index of the last run's result. A query that times out responds with this index.
    var lastIndex: UInt64 = 0
    /// The index that a result must exceed. A run that again finds nothing, or finds nothing new, sets this to its own
    /// index.
    var minIndex: UInt64
    var wasNotFound = false

    struct Waiter {
        let replyTarget: ReplyTarget
        /// The end of the wait.
        let end: Instant
        let deadline: EventID
        /// The leader headers of the last run on a server. Consul doesn't update them when the wait ends.
        var contact: Reply.Contact?
    }

    /// The work that runs again after a change.
    indirect enum Source {
        case read(Read, on: Agent, Server)
        case agent(Agent, as: String, (inout AgentView) throws(ConsulError) -> Reply)
        /// The callers wait for an agent's materialized view, which wakes them directly.
        case view(MaterializedView, Read)
        /// A server sends each result over a stream.
        case subscription(SubscriptionStream, Read)
    }

    init(id: ParkedQueryID, dedupKey: DedupKey, source: Source) {
        self.id = id
        self.dedupKey = dedupKey
        self.source = source
        minIndex = dedupKey.minIndex
    }

    var callers: [Caller] { waiters.map(\.replyTarget.caller) }

    /// Reproduces the reply of the last run. The data has not changed since then. Consul does not run the query again,
    /// so the reply also has the index and the permissions of that run.
    func lastReply(to read: Read, in view: consuming ReadView) throws(ConsulError) -> Reply {
        view.permissions = permissions.final
        var reply = try read.reply(in: &view)
        reply.index = lastIndex
        return reply
    }
}

extension ParkedQuery.DedupKey {
    /// Creates the key of a query that the caller's agent handles itself.
    init(atAgentOf caller: Caller, token: String, minIndex: UInt64) {
        self.init(
            agent: caller.agent.number,
            server: -1,
            target: caller.target,
            token: token,
            format: caller.format,
            minIndex: minIndex
        )
    }
}
