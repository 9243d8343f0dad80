// SPDX-License-Identifier: MIT

/// An instance of a service, and the place where it is registered.
struct RegisteredInstance {
    let id: String
    let service: String
    let node: String
    let datacenter: String
    /// The agent that has the registration; nil if only the catalog has it.
    let agent: (number: Int, name: String)?

    var document: JSONValue {
        .object(merging: ["id": id, "service": service, "node": node, "agent": agent?.name, "datacenter": datacenter])
    }
}

extension RegisteredInstance {
    init(id: String, service: String, at agent: Agent) {
        let identity = agent.identity
        self.init(
            id: id,
            service: service,
            node: identity.nodeName,
            datacenter: identity.datacenter,
            agent: (agent.number, agent.name)
        )
    }
}

/// Finds the instances and sessions that a test or a developer names, without a request.
extension Cluster {
    /// Returns the only instance with an address, whoever has registered it.
    func registeredInstance(at address: InstanceAddress) throws -> RegisteredInstance {
        let datacenters = try address.datacenter.map { [try datacenter(named: $0)] } ?? datacenterNames
        let all = datacenters.flatMap(registeredInstances).filter { instance in
            address.node.map { $0 == instance.node || $0 == instance.agent?.name } ?? true
        }

        var found = all.filter { $0.id == address.id }
        if found.isEmpty, let simulated = instances.named(address.id) {
            found = all.filter { $0.id == simulated.serviceID && $0.agent?.number == simulated.agent }
        }

        let name = GoQuote.quote(address.id)
        guard found.count <= 1 else {
            let places = abbreviated(found) { "\($0.node) in \($0.datacenter)" }
            throw FakeConsulError("several nodes have the instance \(name): \(places). Name its agent or its node")
        }
        guard let instance = found.first else {
            let ofService = all.filter { $0.service == address.id }.map(\.id)
            let hint =
                ofService.isEmpty
                ? SpellingSuggestion.hint(for: address.id, among: all.map(\.id)) ?? ""
                : "; the instances of that service are " + abbreviated(ofService) { $0 }
            let place = address.node.map { " on \(GoQuote.quote($0))" } ?? ""
            throw ConsulError.notFound("no instance\(place) has the ID \(name)\(hint)")
        }
        return instance
    }

    /// Returns the instances that the agents of a datacenter have, followed by those that only its catalog has.
    private func registeredInstances(in datacenter: String) -> [RegisteredInstance] {
        let own = agents.filter { $0.identity.datacenter == datacenter }
        let agentsByNode = Dictionary(own.map { ($0.identity.nodeName, $0) }) { first, _ in first }
        var found = own.filter { links[$0.machine] != .dead }.flatMap { agent in
            agent.local.state.allServices.map { RegisteredInstance(id: $0.id, service: $0.name, at: agent) }
        }

        for stored in newestStore(of: datacenter)?.catalog.services.map({ $0.value.value }) ?? [] {
            let (node, id, name) = (stored.node, stored.service.id, stored.service.name)
            let agent = agentsByNode[node]
            if let agent, links[agent.machine] == .dead {
                found.append(RegisteredInstance(id: id, service: name, at: agent))
            } else if agent?.local.state.services[id]?.service == nil {
                found.append(RegisteredInstance(id: id, service: name, node: node, datacenter: datacenter, agent: nil))
            }
        }
        return found
    }

    /// Returns the agent at which a test registers an instance.
    func agent(for setup: ServiceSetup, id: String) throws -> Agent {
        let datacenter = try datacenter(named: setup.datacenter)
        let own = agents.filter { $0.identity.datacenter == datacenter }
        if let name = setup.agent {
            // Outside the first datacenter, `s1` is short for `s1.dc2`.
            let agent = try own.first { $0.name == "\(name).\(datacenter)" } ?? agents(named: [name], in: "agent")[0]
            guard setup.datacenter == nil || agent.identity.datacenter == datacenter else {
                throw FakeConsulError(
                    "\(name) is in \(agent.identity.datacenter), not in \(datacenter)",
                    field: "agent"
                )
            }
            return agent
        }

        let running = own.filter { links[$0.machine] == .running }
        let owners = own.filter { links[$0.machine] != .dead && $0.local.state.service(id) != nil }
        guard owners.count <= 1 else {
            let names = abbreviated(owners) { $0.name }
            throw FakeConsulError("several agents have the instance \(GoQuote.quote(id)): \(names). Name one")
        }
        return owners.first ?? running.first { !$0.identity.isServer } ?? running.first ?? own[0]
    }

    /// Returns the sessions of a datacenter with the keys that they hold, oldest first.
    func sessionSummaries(in datacenter: String) -> [JSONValue] {
        guard let store = newestStore(of: datacenter) else { return [] }

        let locked = store.kv.pairs.entries(withPrefix: KVKey("")).map { $0.value }.filter { !$0.session.isEmpty }
        let keys = Dictionary(grouping: locked, by: \.session)
        return store.tables.sessions.all.sorted { $0.createIndex < $1.createIndex }.map { session in
            let ttl: String? = session.ttl.isEmpty ? nil : session.ttl
            let held: [String] = keys[session.id]?.map(\.key.text) ?? []
            return .object(merging: [
                "id": session.id,
                "name": session.name,
                "node": session.node,
                "datacenter": datacenter,
                "ttl": ttl,
                "behavior": session.behavior.rawValue,
                "lock_delay": session.lockDelay,
                "keys": held,
            ])
        }
    }
}
