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
