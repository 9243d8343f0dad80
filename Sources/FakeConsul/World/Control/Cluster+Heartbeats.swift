// SPDX-License-Identifier: MIT

/// Sends heartbeats on behalf of live clients while the clock is being advanced.
extension Cluster {
    /// Rejects unknown names of dead clients. With a misspelled name, all sessions would be renewed and the test would
    /// prove nothing.
    func check(_ requested: Heartbeats) throws(FakeConsulError) {
        if requested.dead.isSubset(of: heartbeats.dead) {
            return
        }

        let sessions = serverAgents.flatMap { $0.server?.store.sessions.all ?? [] }
        let checks = agents.flatMap { $0.local.runners.all.filter { $0.kind == .ttl }.map(\.run.checkID) }
        let known = heartbeats.dead.union(sessions.flatMap { [$0.id, $0.name] } + checks)
        if let unknown = requested.dead.subtracting(known).min() {
            let names = Set(sessions.map { $0.name.isEmpty ? $0.id : $0.name } + checks).sorted()
            let all = names.isEmpty ? "; none exist" : "; known names: " + names.prefix(20).joined(separator: ", ")
            let hint = SpellingSuggestion.hint(for: unknown, among: names) ?? all
            throw FakeConsulError("dead: no session or TTL check is named \(GoQuote.quote(unknown))\(hint)")
        }

        heartbeats.declareDead(requested.dead)
    }

    /// Renews sessions and TTL checks immediately, and then at half of each TTL until `stopHeartbeats`.
    func startHeartbeats(_ requested: Heartbeats) {
        guard requested.clients != .lapse else { return }
        heartbeats.start(sessionClients(requested) + checkClients(requested))
        for index in heartbeats.clients.indices {
            heartbeat(index)
        }
        settle()
    }

    /// Renews everything once more, so that every client has its full TTL left.
    func stopHeartbeats() {
        for client in heartbeats.stop() {
            if let event = client.next {
                machines.cancel(event)
            }
            renew(client)
        }

        settle()
    }

    private func heartbeat(_ index: Int) {
        renew(heartbeats.clients[index])
        let due = now + heartbeats.clients[index].interval
        heartbeats.setTimer(machines.schedule(at: due) { $0.heartbeat(index) }, ofClient: index)
    }

    private func renew(_ client: HeartbeatClient) {
        // A client cannot renew while its agent is unresponsive.
        guard links[client.agent.machine] == .running else { return }

        switch client.target {
        case .check(let id):
            withLocal(of: client.agent) { $0.renew(check: id, at: now) }
        case .session(let id):
            write(from: client.agent, as: "", "Session.Renew") { view in
                if let session = view.store.sessions[id] {
                    view.renewedSessions.append(session)
                }
                return .reply(.empty)
            } completed: { _, _ in
            }
        }
    }

    private func sessionClients(_ requested: Heartbeats) -> [HeartbeatClient] {
        let datacenters = Set(agents.map(\.identity.datacenter)).sorted()
        let sessions = datacenters.flatMap { datacenter in
            (leader(of: datacenter)?.server?.store.sessions.all ?? []).map { (datacenter, $0) }
        }
        return sessions.compactMap { datacenter, session in
            guard let ttl = session.ttlDuration,
                ttl > .zero,
                !requested.dead.contains(session.id),
                !requested.dead.contains(session.name)
            else {
                return nil
            }

            if let agent = heartbeats.agent(renewing: session.id) {
                return HeartbeatClient(
                    target: .session(session.id),
                    agent: agents[agent],
                    interval: ttl / 2
                )
            }

            let local = agents.first {
                $0.identity.datacenter == datacenter && $0.identity.nodeName == session.node
            }
            guard requested.clients == .all, let agent = local ?? leader(of: datacenter) else { return nil }
            return HeartbeatClient(target: .session(session.id), agent: agent, interval: ttl / 2)
        }
    }

    private func checkClients(_ requested: Heartbeats) -> [HeartbeatClient] {
        agents.flatMap { agent in
            agent.local.runners.all.compactMap { runner in
                let id = runner.run.checkID
                guard runner.kind == .ttl,
                    runner.type.ttl > .zero,
                    !requested.dead.contains(id),
                    runner.hasClient || requested.clients == .all
                else {
                    return nil
                }

                return HeartbeatClient(target: .check(id), agent: agent, interval: runner.type.ttl / 2)
            }
        }
    }
}
