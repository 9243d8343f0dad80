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

    /// The keys that sessions hold, in order.
    package var lockedKeys: [String] {
        cluster.newestStore(of: agents[0].datacenter)?.kv.pairs.filter { !$0.value.session.isEmpty }.map(\.key.text)
            ?? []
    }

    /// The names of the services that agents have, in order, without those of simulated instances.
    package var registeredServices: [String] {
        let own = cluster.agents.flatMap { agent in
            agent.local.state.services.pairs.filter {
                !$0.value.isDeleted && cluster.instances.instance(withServiceID: $0.key, at: agent.number) == nil
            }
        }
        return Set(own.compactMap { $0.value.service?.name }).sorted()
    }

    /// Starts three running instances of a service. They register with the leader, because few of an exam's faults
    /// affect it.
    package func startInstances(of service: String) {
        let settings = InstanceSettings(service)
        let agent = leader(of: agents[0].datacenter) ?? 0
        for _ in 1...3 {
            cluster.addInstance(of: settings, at: agent, isRunning: true)
        }
        driver.perform()
    }

    /// The names of the simulated instances of these services whose checks all pass.
    package func healthyInstances(of services: [String]) -> Set<String> {
        let datacenter = agents[0].datacenter
        let catalog = cluster.newestStore(of: datacenter)?.catalog
        let all = services.flatMap { cluster.members(of: Instances.Group(service: $0, datacenter: datacenter)) }
        return Set(all.filter { cluster.health(of: $0, in: catalog).status == .passing }.map(\.name))
    }
}
