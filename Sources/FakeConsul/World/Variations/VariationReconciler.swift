// SPDX-License-Identifier: MIT

/// Applies and reverts the faults of the kind `untidy`, with ordinary registrations and writes.
///
/// Other faults can delay or undo any of these. So, like anti-entropy, it compares the data with the active variations
/// at intervals, and stops some time after the last one has been reverted.
final class VariationReconciler {
    private struct Active {
        let id: FaultID
        let variation: DataVariation
        var instances: [Instance] = []
        var services: [Fixtures.Service] = []
        var keys: [String] = []
    }

    /// How soon the next comparison is needed.
    private enum Progress: Comparable {
        case changing, waiting, settled

        var interval: Duration {
            switch self {
            case .changing: .milliseconds(50)
            case .waiting: .seconds(1)
            case .settled: .seconds(5)
            }
        }
    }

    private weak var world: World?
    private let cluster: Cluster
    private var active: [Active] = []
    /// The instances and services that have been varied, including those that are to be reverted.
    private var instances: [Instance] = []
    private var services: [Fixtures.Service] = []
    /// The instances that have left the catalog, to return with another ID or node. Each service has at most one.
    private var moving: [String: Instance] = [:]
    private var lastArrival: Instant?
    private var records: [String: ExternalRecords] = [:]
    private var timer: EventID?
    private var progress = Progress.settled
    private var lastActivity: Instant
    private var consecutiveChanges = 0

    /// The time for which a write that has failed may still take effect.
    private static let lingerTime = Duration.seconds(120)
    /// The most instances that one fault varies, because each comparison visits them all.
    private static let maxInstances = 100
    private static let largeIndex: UInt64 = 7_000_000_000
    private static let flags = UInt64.max - 41

    private var datacenter: String { cluster.agents[0].identity.datacenter }
    private var isUndisturbed: Bool { !cluster.faults.active.contains { $0.fault.isAppliedByCluster } }

    init(_ world: World) {
        self.world = world
        cluster = world.cluster
        lastActivity = cluster.now
    }

    /// - Throws: `FakeConsulError` if there is nothing to vary. Then nothing has changed.
    func start(_ variation: DataVariation, as fault: ActiveFault) throws(FakeConsulError) {
        guard !cluster.isMultiProcess || cluster.agents.count == 1 else {
            throw FakeConsulError("not supported in a multi-process cluster", field: "untidy")
        }
        guard !variation.changesLocation || cluster.faults.isPartOfRun || cluster.faults.hasOnlyVirtualClients else {
            throw FakeConsulError(
                "\(variation.rawValue) only works in a simulation test, or with programs in virtual time; "
                    + "with real sockets, use external_node, or set the address or port of the instances"
            )
        }

        var new = Active(id: fault.id, variation: variation)
        switch variation.subject {
        case .indexes:
            return try raiseIndexes()
        case .keys:
            new.keys = keys(for: fault)
            guard variation != .keyFlags else { return try setFlags(of: new.keys) }
        case .instances, .services:
            try selectTargets(of: &new, fault.fault)
        case .catalog:
            break
        }

        active.append(new)
        instances += new.instances.filter { instance in !instances.contains { $0 === instance } }
        services = (services + new.services).unique
        reconcile(after: .zero)
    }

    func end(_ id: FaultID) {
        if let index = active.firstIndex(where: { $0.id == id }) {
            active.remove(at: index)
            reconcile(after: .zero)
        }
    }

    /// Also ends those that have outlasted their schedule.
    func endAll() {
        active.map(\.id).forEach(end)
    }

    private func selectTargets(of new: inout Active, _ fault: Fault) throws(FakeConsulError) {
        let variation = new.variation
        var resolver = SelectorResolver(at: cluster.directory, random: cluster.random.faults)
        let selected = try fault.target(&resolver).agents.compactMap { cluster.instances[$0] }
        let candidates = selected.isEmpty ? cluster.instances.all.filter(\.exists) : selected

        new.instances = candidates.prefix(Self.maxInstances).filter {
            cluster.canVary($0, with: variation) && !variations(of: $0).contains(where: variation.excludes)
        }
        if new.id.hasOwner, variation.span == .schedule || variation == .failedNode {
            // These variations replace the checks, which would heal an instance that the test has made unhealthy.
            new.instances.removeAll { instance in
                cluster.agents[instance.agent].local.state.checks(ofService: instance.serviceID)
                    .contains { $0.status != .passing }
            }
        }
        if selected.isEmpty, variation.subject == .services {
            new.services = Array(cluster.faults.fixtures.services.prefix(Self.maxInstances))
        }

        guard !new.instances.isEmpty || !new.services.isEmpty else {
            throw FakeConsulError(
                "\(variation.rawValue) applies to no instance: there is none, or its settings, its node "
                    + "or another variation rule it out"
            )
        }
    }

    private func variations(of instance: Instance) -> [DataVariation] {
        // A test can rely on Consul to notice a dead instance, unless it has removed the check itself.
        active.filter { $0.instances.contains { $0 === instance } }
            .filter { $0.variation != .noChecks || !$0.id.hasOwner || cluster.isReachableByAgent(instance) }
            .map { $0.variation }
    }

    /// A schedule leaves the keys of the code under test alone.
    private func keys(for fault: ActiveFault) -> [String] {
        guard !fault.id.hasOwner, let store = cluster.newestStore(of: datacenter) else {
            return cluster.faults.fixtures.keys
        }
        return store.kv.pairs.entries(withPrefix: KVKey("")).prefix(Fixtures.maxKeys).map { $0.value.key.text }
    }

    // MARK: Changes that are not reverted

    private func raiseIndexes() throws(FakeConsulError) {
        // A restore would discard writes in progress and lock-delays.
        guard let leader = cluster.runningLeader(of: datacenter), let server = leader.server,
            server.lastApplied == server.raft.log.lastIndex, server.store.kv.lockDelays.periods.isEmpty,
            isUndisturbed
        else {
            throw FakeConsulError("large_indexes requires a healthy, idle cluster in which no lock has been lost")
        }

        if server.lastApplied < Self.largeIndex {
            cluster.raiseIndex(to: Self.largeIndex, on: leader, server)
        }
    }

    private func setFlags(of keys: [String]) throws(FakeConsulError) {
        let leader = cluster.runningLeader(of: datacenter)
        let pairs = keys.compactMap { leader?.server?.store.kv.pairs[KVKey($0)] }
            .filter { $0.flags == 0 && $0.lockIndex == 0 }
        guard let leader, !pairs.isEmpty else {
            throw FakeConsulError("key_flags requires a leader, and a key that has no flags and is no lock")
        }

        for pair in pairs {
            let query = "?flags=\(Self.flags)&cas=\(pair.modifyIndex)"
            send(.init("PUT", key: pair.key.text, query, body: pair.value), to: leader)
        }
    }

    private func send(_ write: ExternalRecords.Write, to agent: Agent) {
        if let request = Request(method: write.method, target: write.target, headers: [], body: write.body) {
            world?.sendInternal(request, at: agent.number)
        }
    }

    // MARK: Comparisons

    private func reconcile(after delay: Duration) {
        if let timer {
            cluster.machines.cancel(timer)
        }
        timer = cluster.schedule(after: delay, owner: self) { $0.reconcile() }
    }

    private func reconcile() {
        timer = nil
        progress = .settled
        for number in (instances.map { $0.agent } + services.map { $0.agent }).unique {
            reconcile(cluster.agents[number])
        }
        for datacenter in ([datacenter] + instances.map { cluster.group(of: $0).datacenter }).unique {
            reconcileRecords(of: datacenter)
        }

        // A change that doesn't take effect must not be repeated at a high rate.
        consecutiveChanges = progress == .changing ? consecutiveChanges + 1 : 0
        lastActivity = active.isEmpty && progress == .settled ? lastActivity : cluster.now
        if cluster.now - lastActivity < Self.lingerTime {
            reconcile(after: (consecutiveChanges > 20 ? Progress.waiting : progress).interval)
        } else {
            instances = []
            services = []
            records = [:]
        }
    }

    private func report(_ step: Progress) {
        progress = min(progress, step)
    }

    private func reconcile(_ agent: Agent) {
        guard cluster.links[agent.machine] == .running, !agent.local.isLocked, !agent.faults.isDiskFull else {
            return report(.waiting)
        }

        var checks: [HealthCheck] = []
        for instance in instances where instance.agent == agent.number {
            update(instance, at: agent)
            if let service = agent.local.state.service(instance.serviceID) {
                checks += instance.variations.flatMap { $0.checks(for: service, on: agent.identity.nodeName) }
            }
        }

        var registrations: [ServiceRegistration] = []
        for fixture in services where fixture.agent == agent.number {
            guard let service = agent.local.state.service(fixture.id) else { continue }

            // A service without a check was registered like that on purpose.
            let hasCheck = agent.local.state.checks(ofService: fixture.id).contains {
                $0.notes != DataVariation.checkNotes
            }
            let variations = active.filter { $0.services.contains(fixture) }.map { $0.variation }
            checks += hasCheck ? variations.flatMap { $0.checks(for: service, on: agent.identity.nodeName) } : []
            var varied = service
            varied.vary(with: variations)
            if !varied.isSame(as: service) {
                let token = agent.local.state.services[fixture.id]?.token ?? ""
                registrations.append(ServiceRegistration(service: varied, token: token))
            }
        }

        apply(registrations, checks, at: agent)
    }

    private func apply(_ registrations: [ServiceRegistration], _ checks: [HealthCheck], at agent: Agent) {
        let missing = checks.filter { agent.local.state.check($0.id) == nil }
        let outdated = agent.local.state.allChecks.filter { old in
            old.notes == DataVariation.checkNotes && !checks.contains { $0.id == old.id }
        }
        guard !registrations.isEmpty || !missing.isEmpty || !outdated.isEmpty else { return }

        // The next comparison repeats whatever fails.
        report(.changing)
        let token = cluster.registrationToken(configured: "", at: agent)
        let now = cluster.now
        cluster.withLocal(of: agent) { local in
            for registration in registrations {
                try? local.add(registration, at: now)
            }
            for check in missing {
                _ = try? local.add(CheckRegistration(check: check, token: token, isPersistent: false), at: now)
            }
            for check in outdated {
                local.remove(check: check.id)
            }
            local.drainSignals(at: now)
        }
    }

    /// Registers an instance again if its variations have changed.
    private func update(_ instance: Instance, at agent: Agent) {
        let wanted = variations(of: instance)
        let service = instance.settings.service
        guard wanted != instance.variations || moving[service] === instance else { return }

        report(.changing)
        let id = cluster.listedID(of: instance, with: wanted)
        let isAtAgent = agent.local.state.service(instance.serviceID) != nil
        // A registration that the test has removed stays removed.
        let isListed = isAtAgent || instance.externalNode != nil || moving[service] === instance

        // The catalog must neither list an instance twice, nor lose all instances of a service at once.
        if isListed, id != instance.listedID || instance.externalNode(with: wanted) != instance.externalNode {
            if moving[service] !== instance, instance.isRegistered, isUndisturbed,
                let leader = cluster.runningLeader(of: agent.identity.datacenter)
            {
                return move(instance, to: wanted, through: leader)
            }

            guard moving[service] === instance || moving[service] == nil && lastArrival != cluster.now else { return }

            moving[service] = instance
            if isAtAgent {
                cluster.withLocal(of: agent) { $0.remove(service: instance.serviceID) }
                return cluster.syncOnce(for: instance)
            }

            let catalog = cluster.newestStore(of: agent.identity.datacenter)?.catalog
            guard cluster.health(of: instance, in: catalog).status == .notRegistered else { return }
        }

        if moving[service] === instance {
            moving[service] = nil
            lastArrival = cluster.now
        }

        assign(wanted, to: instance, registering: isListed && instance.isRegistered)
    }

    private func assign(_ variations: [DataVariation], to instance: Instance, registering: Bool) {
        instance.variations = variations
        cluster.instances.changeServiceID(
            of: instance,
            to: cluster.serviceID(of: instance, with: variations),
            listedAs: cluster.listedID(of: instance, with: variations)
        )
        if registering {
            cluster.register(instance, status: cluster.isReachableByAgent(instance) ? "passing" : "")
        }
    }

    /// Changes an instance's ID or node in one write, ahead of its agent's sync, so that no client misses the instance.
    private func move(_ instance: Instance, to variations: [DataVariation], through leader: Agent) {
        let agent = cluster.agents[instance.agent]
        let (oldID, oldNode) = (instance.listedID, instance.externalNode ?? agent.identity.nodeName)
        cluster.withLocal(of: agent) { $0.remove(service: instance.serviceID) }
        assign(variations, to: instance, registering: true)

        let local = agent.local.state.service(instance.serviceID).map {
            ExternalRecords.Entry(
                node: agent.identity.nodeName,
                address: agent.identity.address,
                service: $0,
                checks: agent.local.state.checks(ofService: $0.id)
            )
        }
        if let entry = local ?? cluster.externalEntry(of: instance) {
            send(.init(moving: oldID, from: oldNode, to: entry, addsNode: local == nil), to: leader)
        }
    }

    private func reconcileRecords(of datacenter: String) {
        var entries: [ExternalRecords.Entry] = []
        var keys: [(key: String, value: String)] = []
        for instance in instances where instance.externalNode != nil && instance.isRegistered {
            if cluster.group(of: instance).datacenter == datacenter, moving[instance.settings.service] !== instance {
                entries += cluster.externalEntry(of: instance).map { [$0] } ?? []
            }
        }
        for fault in active where datacenter == self.datacenter {
            entries += fault.variation == .otherServices ? cluster.unrelatedEntries : []
            keys += fault.variation.keys(besides: fault.keys, among: cluster.faults.fixtures)
        }

        guard !entries.isEmpty || !keys.isEmpty || records[datacenter] != nil else { return }
        guard let leader = cluster.runningLeader(of: datacenter), let store = leader.server?.store else {
            return report(.waiting)
        }

        for write in records[datacenter, default: ExternalRecords()].writes(toGet: entries, keys, in: store) {
            report(.changing)
            send(write, to: leader)
        }
    }
}
