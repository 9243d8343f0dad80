// SPDX-License-Identifier: MIT

/// The documents that the shell is fetching for servers, and the writes that wait for them.
struct PendingFetches {
    struct Fetch {
        let agent: Int
        let request: FetchRequest
        fileprivate var waiters: [(id: RequestID, proceed: (Cluster, FetchResult) -> Void)] = []
    }

    /// The fetches, in the order in which they started.
    private(set) var all: [Fetch] = []

    /// The maximum number of concurrent fetches of one agent. Each has a socket, and may buffer a large body.
    private static let maxPerAgent = 256

    var isEmpty: Bool { all.isEmpty }

    /// The requests that wait for a document.
    var waitingRequests: [RequestID] { all.flatMap { $0.waiters.map(\.id) } }

    enum Admission {
        /// The shell must start the fetch.
        case new
        /// The same fetch is already running, and its result will be shared.
        case joined
        case rejected
    }

    /// Adds a request that waits for a document.
    mutating func add(
        _ request: FetchRequest,
        at agent: Int,
        for id: RequestID,
        then completion: @escaping (Cluster, FetchResult) -> Void
    ) -> Admission {
        if let index = all.firstIndex(where: { $0.agent == agent && $0.request == request }) {
            all[index].waiters.append((id, completion))
            return .joined
        }

        guard all.count(where: { $0.agent == agent }) < Self.maxPerAgent else { return .rejected }

        all.append(Fetch(agent: agent, request: request, waiters: [(id, completion)]))
        return .new
    }

    /// Removes a fetch, and returns the callbacks of the requests that waited for it.
    mutating func end(_ request: FetchRequest, at agent: Int) -> [(Cluster, FetchResult) -> Void] {
        guard let index = all.firstIndex(where: { $0.agent == agent && $0.request == request }) else {
            return []
        }
        return all.remove(at: index).waiters.map(\.proceed)
    }

    mutating func removeAll(at agent: Int) {
        all.removeAll { $0.agent == agent }
    }
}
