// SPDX-License-Identifier: MIT

extension World {
    private static let maxKnownAccesses = 1_000
    private static let maxKnownRequestSize = 1_024

    /// Adds its meaning to the journal's record of each further request, until the next reset.
    func recordAccesses() {
        cluster.journal.describe = { [weak self] request, receiver in
            guard receiver < Instance.first, !request.standsForOtherPort else { return nil }
            return self?.access(of: request, at: receiver)
        }
    }

    /// Returns true if the web UI loads one of its files or refreshes a view. Such requests would fill the journal.
    func isReadOfWebUI(_ request: Request, at agent: Int) -> Bool {
        guard request.method == .get else { return false }
        guard !request.rawPath.hasPrefix("/v1/") else { return request.headers[.simWebUI] != nil }

        let ui = cluster.agents[agent].configuration.ui
        return ui.isEnabled && request.rawPath.hasPrefix(ui.contentPath)
    }

    /// Adds a request to the journal, with the name of its token, and the changed keys that its path doesn't name.
    func recordStart(of request: Request, id: RequestID, at agent: Int) {
        let journal = cluster.journal
        journal.recordStart(request, id: id, at: agent, now: cluster.now)
        guard !request.isFromHelper else { return }

        if request.rawPath == "/v1/txn" || request.method == .delete && request.query.has("recurse") {
            journal.recordKeyChanges(access(of: request, at: agent).operations.filter(\.writesKeys), of: id)
        }

        guard journal.contents != nil, cluster.agents[agent].requests.acl.isEnabled else { return }

        let secret = KVKey(request.sentToken)
        let tokens = cluster.serverAgents.lazy.compactMap { $0.server?.store.tables.acl.tokens[secret] }
        if let token = tokens.first {
            journal.recordToken(TokenName(accessorID: token.accessorID, description: token.description), of: id)
        }
    }

    /// Records what variations need to know about a request. A replay must find the same, so this ignores the journal.
    func updateFixtures(for request: Request, at agent: Int) {
        cluster.faults.fixtures.record(request, at: agent)
        // Finding the operations runs the handler a second time. A GET doesn't need that, because its URL has them.
        guard cluster.faults.isPartOfRun, request.method != .get, !request.isOwn else { return }

        for operation in access(of: request, at: agent).operations {
            if case .readKeys(let prefix, _) = operation {
                cluster.faults.fixtures.recordListing(of: prefix.text)
            } else if operation.writesKeys || operation == .createSession {
                cluster.faults.fixtures.hasClientWrites = true
            }
        }
    }

    /// Returns the meaning of a request to an agent. Most requests repeat, so it remembers the small ones.
    func access(of request: Request, at agent: Int) -> RequestAccess {
        let line = "\(agent) \(request.method.name) \(request.rawPath)?\(request.rawQuery) "
        guard line.utf8.count + request.body.count <= Self.maxKnownRequestSize else {
            return api.access(of: request, at: cluster.agents[agent])
        }

        // A prepared query can change.
        let key = line + String(decoding: request.body, as: UTF8.self)
        if let known = knownAccesses[key], known.preparedQuery == nil {
            return known
        }

        if knownAccesses.count == Self.maxKnownAccesses {
            knownAccesses = [:]
        }
        let access = api.access(of: request, at: cluster.agents[agent])
        knownAccesses[key] = access
        return access
    }
}

extension Request {
    /// True if it stands for a connection to another port of an agent's machine.
    fileprivate var standsForOtherPort: Bool { method == .tcp && rawPath != "/" }
}
