// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// A key or a service.
struct DataSource: Hashable, Sendable {
    let name: String
    let datacenter: String
    var isService = false

    func isRead(by request: JournalEntry) -> Bool {
        guard let access = request.access, access.datacenter == datacenter else { return false }
        guard isService else { return access.has { $0.readsKeys && $0.covers(KVKey(name)) } }
        return access.has { $0.service?.lowercased() == name.lowercased() }
    }
}

/// A reversible change of the data that a program reads. While all are off, Consul has the user's data.
struct DataChange: Hashable, Sendable {
    enum Kind: Hashable {
        /// Nil stands for a missing key.
        case value(from: String?, to: String?)
        case addition
        case removal(instance: String)
        /// The instance is critical.
        case failure(instance: String)
        /// The instance has `otherPort`, but the same ID and address. Traefik misses such a change.
        case port(of: String, from: Int)
    }

    static let otherPort = 29_517

    let source: DataSource
    var kind: Kind

    /// The instance that the change takes out of service.
    var instance: String? {
        switch kind {
        case .removal(let name), .failure(let name): name
        case .value, .addition, .port: nil
        }
    }

    /// The data that a state follows if it follows this change.
    var subject: String {
        switch kind {
        case .value(nil, _): "a new key, \(source.name)"
        case .value: "the value of \(source.name)"
        case .addition, .removal: "the instances of \(source.name)"
        case .failure: "the health of \(source.name)"
        case .port: "the ports of \(source.name)"
        }
    }

    /// True for an empty or a deleted key, which may have any effect on a state.
    var isUnusual: Bool { [.emptyValue, .deletion].contains(scheduled().kind) }

    /// - Parameter time: nil to follow the recovery.
    func scheduled(at time: Duration? = nil) -> ScheduledChange {
        let (kind, target): (ScheduledChange.Kind, String) =
            switch kind {
            case .value(_, nil): (.deletion, source.name)
            case .value(_, ""): (.emptyValue, source.name)
            case .value: (.newValue, source.name)
            case .addition: (.newInstance, source.name)
            case .removal(let name): (.deregistration, name)
            case .failure(let name): (.maintenance, name)
            case .port(let name, _): (.newPort, name)
            }
        return ScheduledChange(kind, of: target, in: source.datacenter, at: time)
    }

    /// Returns a clause about Consul's data, such as `web-1 is critical`.
    func fact(isOn: Bool) -> String {
        switch kind {
        case .value(let original, let other):
            guard let value = isOn ? other : original else { return "\(source.name) is deleted" }
            guard !value.isEmpty else { return "\(source.name) is empty" }
            // The values of a real datacenter don't belong in a report.
            return "\(source.name) has " + (isOn ? "a new value" : "its original value")
        case .addition: return "\(source.name) has " + (isOn ? "a further instance" : "its original instances")
        case .removal(let name): return name + (isOn ? " is deregistered" : " is registered and healthy")
        case .failure(let name): return name + (isOn ? " is critical" : " is healthy")
        case .port(let name, let original): return "\(name) has the port \(isOn ? Self.otherPort : original)"
        }
    }
}

/// Switches changes on and off in one cluster, and knows which are on. Faults can have the same effects.
final class DataSwitch {
    typealias Instance = ClusterInspector.CatalogInstance

    /// For the ID and the address of each instance, a marker that is the same in all runs.
    private(set) var aliases: [String: String] = [:] {
        didSet { parsed = aliases == oldValue ? parsed : [:] }
    }
    /// The change that the exam itself has switched on.
    private(set) var current: DataChange?
    private(set) var instances: [DataSource: [Instance]] = [:]
    private(set) var addedInstances: [DataSource: String] = [:]

    private let testbed: Testbed
    private let usage: ProgramUsage
    private var original: [DataSource: [Instance]] = [:]
    /// The latest form of each instance. It keeps the simulated ones that are gone.
    private var known: [String: Instance] = [:]
    /// The Raft index of each datacenter at the latest update.
    private(set) var indexes: [UInt64] = []
    /// The latest state of each replica, because parsing is expensive.
    private var parsed: [String: (text: String, state: ProgramState)] = [:]

    init(on testbed: Testbed, for usage: ProgramUsage) {
        self.testbed = testbed
        self.usage = usage
        update()
        original = instances
    }

    /// Takes the instances' current addresses for the user's. Returns false if the data differs in another way.
    func acceptMoves() -> Bool {
        update()
        let summary = { (instance: Instance) in [instance.name, instance.id, "\(instance.port) \(instance.isPassing)"] }
        guard instances.allSatisfy({ $1.map(summary) == original[$0]?.map(summary) }) else { return false }

        original = instances
        return changedSources.isEmpty
    }

    static func markers(of instance: String) -> [String] {
        [instance, addressMarker(of: instance)]
    }

    static func addressMarker(of instance: String) -> String {
        "address of " + instance
    }

    func state(of replica: Replica) -> ProgramState? {
        guard let text = replica.state else { return nil }

        if parsed[replica.name]?.text != text {
            parsed[replica.name] = (text, ProgramState(text, aliases: aliases))
        }
        return parsed[replica.name]?.state
    }

    /// Returns false if that is impossible now, as without a leader.
    @discardableResult
    func set(_ change: DataChange, isOn: Bool) -> Bool {
        guard let edit = edit(for: change, isOn: isOn), let result = try? testbed.perform(.edit(edit)) else {
            return false
        }

        current = isOn ? change : nil
        if let name = result.instance {
            addedInstances[change.source] = name
        }
        testbed.note(change.fact(isOn: isOn), from: "exam", isEvidence: true)
        return true
    }

    private func edit(for change: DataChange, isOn: Bool) -> DataEdit? {
        let source = change.source
        switch change.kind {
        case .value(let original, let other):
            let flags = usage.keys.first { $0.source == source }?.flags ?? 0
            return .key(source.name, datacenter: source.datacenter, value: isOn ? other : original, flags: flags)
        case .addition:
            if let name = addedInstances[source] {
                return .registration(isOn, instance: name)
            }
            return isOn ? .newInstance(service: source.name, datacenter: source.datacenter) : nil
        case .removal(let name):
            return .registration(!isOn, instance: name)
        case .failure(let name):
            return .maintenance(isOn, instance: name)
        case .port(let name, let original):
            return .port(isOn ? DataChange.otherPort : original, instance: name)
        }
    }

    /// Restores the data of the setup, and the instances that were registered with the servers' own agents.
    func restoreLostData() {
        let lost = changedSources
        usage.backup.restore(on: testbed)
        // The backup has a limit, and only one datacenter.
        for key in usage.keys where lost.contains(key.source) {
            set(DataChange(source: key.source, kind: .value(from: key.value, to: nil)), isOn: false)
        }
        for service in usage.services {
            let listed = instances[service.source]?.map(\.name) ?? []
            for name in service.instances where !listed.contains(name) {
                for isRegistered in [false, true] {
                    _ = try? testbed.perform(.edit(.registration(isRegistered, instance: name)))
                }
            }
        }
    }

    /// Reads the catalog again.
    func update() {
        let latest = testbed.datacenters.map(testbed.state.index)
        guard latest != indexes else { return }

        indexes = latest
        // While an instance changes its ID, its old entry looks like another instance with the same address.
        known = known.filter(\.value.isSimulated)
        for service in usage.services.map(\.source) {
            let found = testbed.state.health(of: service.name, in: service.datacenter)
            instances[service] = found.sorted { $0.name < $1.name }
            known.merge(found.map { ($0.name, $0) }) { $1 }
        }

        // Only a single word that belongs to a single instance can be recognized.
        let pairs = known.values.flatMap { zip([$0.id, $0.address], Self.markers(of: $0.name)) }
        aliases = Dictionary(grouping: pairs, by: \.0)
            .filter { $1.count == 1 && Token.all(in: $0.utf8).count == 1 }
            .mapValues { $0[0].1 }
    }

    var hasEmptyService: Bool {
        usage.services.contains { !$0.instances.isEmpty && lacksInstances($0.source) }
    }

    func lacksInstances(_ service: DataSource) -> Bool {
        update()
        return instances[service]?.contains(where: \.isPassing) == false
    }

    /// The sources that differ from the user's data.
    var changedSources: [DataSource] {
        let keys = usage.keys.filter { testbed.state.value(of: $0.source.name, in: $0.source.datacenter) != $0.value }
        let services = usage.services.map(\.source).filter { instances[$0] != original[$0] }
        return (keys.map(\.source) + services + [current?.source].compactMap { $0 }).unique
    }

    /// Returns nil if the data is in a third form, or if a program may treat it either way.
    func isOn(_ change: DataChange) -> Bool? {
        let all = instances[change.source] ?? []
        let instance = all.first { $0.name == change.instance ?? addedInstances[change.source] }
        switch change.kind {
        case .value(let original, let other):
            let value = testbed.state.value(of: change.source.name, in: change.source.datacenter)
            return [original, other].contains(value) ? value == other : nil
        case .addition:
            return instance?.isPassing == false ? nil : instance != nil
        case .removal:
            return instance?.isPassing == false ? nil : instance == nil
        case .failure:
            // A load balancer may use unhealthy instances if there are no others.
            guard let instance, instance.isPassing || instance.isCritical, all.contains(where: \.isPassing) else {
                return nil
            }
            return instance.isCritical
        case .port(let name, _):
            return all.first { $0.name == name && $0.isPassing }.map { $0.port == DataChange.otherPort }
        }
    }
}
