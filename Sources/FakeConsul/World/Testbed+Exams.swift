// SPDX-License-Identifier: MIT

/// The observations that exams make of a program: its requests, locks, services, and calls to service instances.
extension Testbed {
    package func setJournalCapacity(_ count: Int) {
        cluster.journal.resize(to: count)
    }

    package var newestRequest: UInt64 { cluster.journal.total }

    /// Returns the requests to agents after this number that the journal still has, without those of the scenario
    /// itself.
    package func requests(after number: UInt64) -> [JournalEntry] {
        entries(after: number) {
            $0.agent < Instance.first
                && ($0.client != Request.inProcessAddress || !$0.userAgent.isEmpty || $0.method == .dns)
        }
    }

    /// Returns the calls to service instances after this number that the journal still has.
    package func calls(after number: UInt64) -> [JournalEntry] {
        entries(after: number) { $0.agent >= Instance.first }
    }

    private func entries(after number: UInt64, where isIncluded: (JournalRecord) -> Bool) -> [JournalEntry] {
        let reader = driver.world.journalReader
        return cluster.journal.after(number).filter(isIncluded).map {
            JournalEntry($0, agent: reader.name(of: $0.agent))
        }
    }

    /// Calls the closure before an agent handles a request or DNS query. While it returns false, the request waits.
    package func holdRequests(until isReady: @escaping (_ method: String, _ path: String, _ query: String) -> Bool) {
        driver.world.isReadyForRequest = isReady
    }

    /// The token that programs get in `CONSUL_HTTP_TOKEN`; empty without ACLs.
    package var managementToken: String {
        let acl = cluster.agents[0].configuration.acl
        return acl.isEnabled ? acl.tokens.initialManagement : ""
    }

    /// Returns the keys that sessions hold, in order.
    package func lockedKeys(in datacenter: String) -> [String] {
        cluster.newestStore(of: datacenter)?.kv.pairs.filter { !$0.value.session.isEmpty }.map(\.key.text) ?? []
    }

    /// Returns the services that are registered with an agent.
    package func localServices(of agent: Int) -> [(id: String, name: String)] {
        cluster.agents[agent].local.state.services.pairs.compactMap { pair in
            pair.value.isDeleted ? nil : pair.value.service.map { ($0.id, $0.name) }
        }
    }

    package var instanceCount: Int { cluster.instances.all.count }

    /// Starts running instances of a service. They register with the leader, because few of an exam's faults affect it.
    package func startInstances(_ count: Int, of service: String, tags: [String], in datacenter: String) {
        let settings = InstanceSettings(service)
        let agent = leader(of: datacenter) ?? 0
        for _ in 0..<count {
            let instance = cluster.addInstance(of: settings, at: agent, isRunning: true)
            if !tags.isEmpty {
                instance.tags = tags
                cluster.register(instance, status: "passing")
            }
        }

        // An agent that has just started delays its syncs by up to three seconds.
        cluster.withLocal(of: cluster.agents[agent]) { $0.restartSync(after: .zero, at: now) }
        driver.perform()
    }

    /// Returns true if the catalog has an instance of the service, whatever its health.
    package func isInCatalog(_ service: String, in datacenter: String) -> Bool {
        cluster.newestStore(of: datacenter)?.catalog.hasInstances(of: service) ?? false
    }

    /// Returns true if every running server has this many passing instances, so that even a stale read finds them.
    package func allServersList(_ count: Int, of service: String, in datacenter: String) -> Bool {
        cluster.serverAgents
            .filter { $0.identity.datacenter == datacenter && cluster.links[$0.machine] == .running }
            .allSatisfy { $0.server?.store.passingIDs(ofService: service).count ?? 0 >= count }
    }

    /// Returns the names of a service's simulated instances whose checks all pass.
    package func passingInstances(of service: String, in datacenter: String) -> [String] {
        let catalog = cluster.newestStore(of: datacenter)?.catalog
        return cluster.members(of: Instances.Group(service: service, datacenter: datacenter))
            .filter { cluster.health(of: $0, in: catalog).status == .passing }
            .map(\.name)
    }
}
