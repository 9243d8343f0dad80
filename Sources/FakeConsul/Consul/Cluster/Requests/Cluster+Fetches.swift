// SPDX-License-Identifier: MIT

/// Writes that need a document from outside the simulation.
extension Cluster {
    /// Fetches a document through the shell, and then restarts the write with the result.
    func fetch(
        _ request: FetchRequest,
        for write: Write,
        on leader: Agent,
        _ server: Server,
        _ replyTarget: ReplyTarget
    ) {
        let replyTarget = replyTarget.completion == nil ? registerWait(for: replyTarget) : replyTarget
        let completion = { (cluster: Cluster, result: FetchResult) in
            var write = write
            write.fetched[request] = result
            // A frozen server continues when it resumes.
            cluster.runAfter(.zero, at: leader) { cluster in
                cluster.run(.write(write), at: leader, server, for: replyTarget)
            }
        }

        // The URL may be one of production.
        if leader.configuration.sourceNode != nil {
            let error = "Get \(GoQuote.quote(request.url)): a copy of a datacenter doesn't contact other hosts"
            return completion(self, FetchResult(requestError: error))
        }

        if !requests.fetch(request, at: leader.number, for: replyTarget.caller.id, then: completion) {
            let error = "Get \(GoQuote.quote(request.url)): socket: too many open files"
            completion(self, FetchResult(requestError: error))
        }
    }

    /// Resumes the writes that wait for a document. The result is ignored if no write is waiting.
    func fetched(_ request: FetchRequest, at agent: Int, _ result: FetchResult) {
        for completion in requests.endFetch(of: request, at: agent) {
            completion(self, result)
        }
    }
}
