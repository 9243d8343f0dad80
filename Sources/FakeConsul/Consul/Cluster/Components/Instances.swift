// SPDX-License-Identifier: MIT

/// A simulated instance of a service, such as `web-2`.
///
/// For faults, requests and the network, an instance is just another machine, so instances and agents share one number
/// space.
final class Instance {
    /// The number of the first instance, above those of all agents.
    static let first = 1 << 20

    let number: Int
    /// The name in selectors, which is unique in the simulation.
    let name: String
    /// The ID of the instance's registration, which is only unique at its agent.
    fileprivate(set) var serviceID: String
    /// The ID in the catalog. On an external node, it can be that of another instance with the same agent.
    fileprivate(set) var listedID: String
    /// The ID without variations.
    let tidyServiceID: String
    let settings: InstanceSettings
    /// The number of the agent that has the instance's registration.
    fileprivate(set) var agent: Int
    /// The real instance that this one stands in for, if the simulation is a copy. It replaces the service definition
    /// of `settings`.
    var source: SourceService?
    /// The further registrations of the copied process, such as one for its metrics, with their names in selectors.
    fileprivate(set) var otherSources: [(name: String, source: SourceService)] = []
    var tags: [String]?
    /// The address on which the current process listens. A deployment changes it.
    var address: IPAddress
    var port: Int
    /// The variations that the instance's registration has now.
    var variations: [DataVariation] = []
    /// The host and port that a variation advertises instead of the instance's own; nil if there is none.
    var advertised: (host: String, port: Int)?
    /// The further locations at which the current process is reached, because it has advertised them.
    fileprivate(set) var aliases: [String] = []
    /// True if callers may have had to guess its port.
    var hasBeenListedWithoutPort = false
    var faults = AgentFaults()
    /// False while the instance is removed by scaling down.
    var exists = true
    /// False once the instance has started to deregister, even if its agent hasn't responded yet.
    var isRegistered = false
    /// The reason why the last process exited without listening; nil if it did not, or another one has started since.
    var listenError: String?
    /// The reason why the agent or the servers rejected the last registration; nil if they accepted it.
    var registrationError: String?
    /// True if the servers rejected the last registration because of its token.
    var isRegistrationDenied = false
    /// The instance that a deployment is waiting for, and the reason; nil if no deployment is waiting.
    var deploymentBlocker: String?
    /// The event at which the starting process becomes ready; nil if no process is starting.
    var start: EventID?
    /// The shortest TTL of the instance's checks, and the event for the next TTL update.
    var ttl: Duration?
    var nextReport: EventID?
    /// The time at which the instance last came up or went down, and the calls that it has received since then.
    var since: Instant
    var calls = CallCount()
    /// The calls to the instance's former addresses.
    var staleCalls = CallCount()

    var machine: MachineID { MachineID(number) }
    /// False for the copy of a service that has no port, and so doesn't listen.
    var hasPort: Bool { port != 0 }
    var location: String { address.description(port: port) }
    var advertisedLocation: String { advertised.map { $0.host.withPort($0.port) } ?? location }
    /// The node without an agent on which a variation lists the instance; nil if it is on its agent's node.
    var externalNode: String? { externalNode(with: variations) }

    func externalNode(with variations: [DataVariation]) -> String? {
        if variations.contains(.failedNode) {
            return "vm-of-" + name
        }
        if variations.contains(.sharedNode) {
            return "k8s-sync"
        }
        return variations.contains(.externalNode) ? "External_\(name).vm" : nil
    }

    /// All registrations of a copied process.
    var sources: [SourceService] { source.map { [$0] + otherSources.map(\.source) } ?? [] }

    /// Makes the checks pass that failed in the source, as after a deployment.
    func healSources() {
        source = source?.healthy
        otherSources = otherSources.map { ($0.name, $0.source.healthy) }
    }

    func isReached(at location: String) -> Bool {
        location == self.location || aliases.contains(location)
    }

    init(
        number: Int,
        of settings: InstanceSettings,
        name: String,
        serviceID: String,
        agent: Int,
        at location: (IPAddress, Int),
        now: Instant
    ) {
        self.number = number
        self.settings = settings
        self.name = name
        self.serviceID = serviceID
        listedID = serviceID
        tidyServiceID = serviceID
        self.agent = agent
        (address, port) = location
        since = now
    }

    /// The response to every request: the configured body, or JSON that identifies the instance.
    var response: Response {
        var response = Response(status: HTTPStatus(settings.status), body: Array(settings.body.utf8))
        if settings.body.isEmpty {
            let own: JSONMembers = ["instance": name, "service": settings.service, "address": advertisedLocation]
            response.body = Array((own.document.orderedJSON + "\n").utf8)
        }

        let isJSON = response.body.first == UInt8(ascii: "{")
        response.headers.add(.contentType, isJSON ? "application/json" : "text/plain; charset=utf-8")
        return response
    }
}

/// A number of calls, and the time of the last one.
struct CallCount {
    private(set) var count = 0
    private(set) var last: Instant?

    mutating func add(at now: Instant) {
        count = count + 1
        last = now
    }
}

/// All instances, and the addresses that they can have.
final class Instances {
    /// The instances of one service in one datacenter, which are scaled together.
    struct Group: Hashable {
        let service: String
        let datacenter: String
    }

    private struct Registration: Hashable {
        let agent: Int
        let serviceID: String
    }

    private(set) var all: [Instance] = []
    private var byName: [String: Instance] = [:]
    private var byService: [String: [Instance]] = [:]
    private var byRegistration: [Registration: Instance] = [:]
    /// The instances by address, as `ip:port`. Former addresses are kept until another instance reuses them.
    private var byLocation: [String: Instance] = [:]
    /// The ports of services whose instances each have their own address.
    private(set) var ports: Set<Int> = []
    /// The number of instances with each configured address. Nil stands for the simulation's own addresses.
    private var counts: [IPAddress?: Int] = [:]
    /// The number of addresses allocated so far: one counter for each configured address and port, and one for all
    /// others.
    private var allocationCounts: [String: Int] = [:]
    /// The tags of each group's latest deployment. Instances that are added later get them, too.
    var deployedTags: [Group: [String]] = [:]
    /// The names of a copy's agents, which new instances must not get.
    var reservedNames: Set<String> = []
    /// The services whose instances simulated clients reach at any port.
    var servicesAtAnyPort: [String] = []
    /// For each of these services, the latest port that a client has used in place of the registered one.
    var substitutedPorts: [String: Int] = [:]
    private(set) var addressRange = InstanceAddressRange()
    /// The agents that are about to sync, because instances have registered or deregistered.
    private var changedAgents: Set<Int> = []

    var isEmpty: Bool { all.isEmpty }
    /// True if callers may know former addresses.
    var haveMoved: Bool { byLocation.count > all.count }

    /// The instance with this number; nil if the number belongs to an agent.
    subscript(number: Int) -> Instance? {
        number < Instance.first || number - Instance.first >= all.count ? nil : all[number - Instance.first]
    }

    /// The instance that listens at an address, or was the last one to do so.
    func instance(at location: String) -> Instance? {
        byLocation[location]
    }

    /// Returns the location that stands for all other ports of a host; nil unless it is of `servicesAtAnyPort`.
    func locationForAnyPort(of host: String) -> String? {
        let candidates = servicesAtAnyPort.flatMap(of)
        let prefix = host.withPort(0).dropLast()
        let current = candidates.filter(\.exists).flatMap { [$0.location] + ($0.advertised == nil ? [] : $0.aliases) }
        return current.first { $0.hasPrefix(prefix) }
            ?? candidates.first { byLocation[host.withPort($0.settings.port)] === $0 }
            .map { host.withPort($0.settings.port) }
    }

    func instance(withServiceID id: String, at agent: Int) -> Instance? {
        byRegistration.isEmpty ? nil : byRegistration[Registration(agent: agent, serviceID: id)]
    }

    func named(_ name: String) -> Instance? {
        byName[name]
    }

    /// Returns a service's instances in all datacenters, including those that were removed by scaling down.
    func of(_ service: String) -> [Instance] {
        byService[service] ?? []
    }

    /// Returns why there is no capacity for more instances with these settings, or nil if there is.
    func shortage(adding count: Int, like settings: InstanceSettings) -> String? {
        let total = all.count + count
        if total > InstanceSettings.maxInstances {
            let removed = all.contains { !$0.exists } ? ", including those that were removed" : ""
            return "a simulation can have at most \(InstanceSettings.maxInstances) instances, not \(total)\(removed)"
        }

        let sharing = counts[settings.address, default: 0] + count
        return settings.address == nil ? addressRange.shortage(for: sharing) : settings.portShortage(for: sharing)
    }

    /// Sets the addresses for the instances that are added from now on.
    func useAddresses(_ range: InstanceAddressRange) {
        addressRange = range
    }

    /// Records that an instance's agent needs a sync. Returns false if one is already scheduled.
    func requestSync(for instance: Instance) -> Bool {
        changedAgents.insert(instance.agent).inserted
    }

    func syncStarted(for instance: Instance) {
        changedAgents.remove(instance.agent)
    }

    /// Adds an instance, which has no process yet.
    ///
    /// - Parameter address: the address to use if its port is free there; nil for an address of its own.
    func add(
        _ settings: InstanceSettings,
        name: String,
        serviceID: String,
        agent: Int,
        preferring address: IPAddress? = nil,
        now: Instant
    ) -> Instance {
        let preferred = address.flatMap { byLocation[$0.description(port: settings.port)] == nil ? $0 : nil }
        counts[settings.address, default: 0] += 1
        let instance = Instance(
            number: Instance.first + all.count,
            of: settings,
            name: name,
            serviceID: serviceID,
            agent: agent,
            at: preferred.map { ($0, settings.port) } ?? allocateAddress(for: settings),
            now: now
        )

        all.append(instance)
        byName[name] = instance
        byService[settings.service, default: []].append(instance)
        byRegistration[Registration(agent: agent, serviceID: serviceID)] = instance

        if settings.address == nil {
            ports.insert(settings.port)
        }

        byLocation[instance.location] = instance
        return instance
    }

    /// Adds a further registration to a copied instance.
    func add(_ source: SourceService, named name: String, to instance: Instance) {
        if !instance.sources.contains(where: { $0.service.name == source.service.name }) {
            byService[source.service.name, default: []].append(instance)
        }

        instance.otherSources.append((name, source))
        byName[name] = instance
        byRegistration[Registration(agent: instance.agent, serviceID: source.service.id)] = instance
    }

    /// Gives an instance a new address.
    func move(_ instance: Instance) {
        let endpoint = allocateAddress(for: instance.settings)
        (instance.address, instance.port) = endpoint
        instance.aliases = []
        byLocation[instance.location] = instance
    }

    /// Lets simulated clients reach an instance at a further location, until it moves.
    func addAlias(_ location: String, of instance: Instance) {
        if !instance.isReached(at: location) {
            instance.aliases.append(location)
            byLocation[location] = instance
        }
    }

    func changeServiceID(of instance: Instance, to id: String, listedAs listedID: String) {
        byRegistration[Registration(agent: instance.agent, serviceID: instance.serviceID)] = nil
        byRegistration[Registration(agent: instance.agent, serviceID: id)] = instance
        instance.serviceID = id
        instance.listedID = listedID
    }

    func changeAgent(of instance: Instance, to agent: Int) {
        byRegistration[Registration(agent: instance.agent, serviceID: instance.serviceID)] = nil
        byRegistration[Registration(agent: agent, serviceID: instance.serviceID)] = instance
        instance.agent = agent
    }

    private func allocateAddress(for settings: InstanceSettings) -> (IPAddress, Int) {
        let counter = settings.address?.description(port: settings.port) ?? ""
        let count = counts[settings.address, default: 0]
        var attempt = 0
        while true {
            let number = allocationCounts[counter, default: 0]
            let endpoint = addressRange.endpoint(number, of: count, attempt: attempt, for: settings)
            allocationCounts[counter] = number + 1
            attempt += 1
            let location = endpoint.0.description(port: endpoint.1)

            if byLocation[location].map({ !$0.exists || $0.location != location }) ?? true {
                return endpoint
            }
        }
    }
}

/// The range of addresses reserved for one simulation.
struct InstanceAddressRange: Equatable, Sendable {
    /// The first address of a block of `size` addresses, or the address that all instances share, as an integer.
    var block: UInt64 = 0x7f40_0000
    /// The first port, if they share an address. Otherwise zero.
    var port = 0
    /// The ports that a copy's instances use instead of real ones that are not available on this machine.
    var replacedPorts: [Int: Int] = [:]

    static let size = 1 << 16
    /// The number of ports if all instances share an address. The last one is the next simulation's lock.
    static let portCount = 4_000
    /// The number of these ports that stay free for the new instances of deployments.
    private static let sparePorts = 100

    /// Returns true for an address in 127.64.0.0/10, from which simulations take their blocks.
    static func isReserved(_ address: String) -> Bool {
        let bytes = address.split(separator: ".").compactMap { UInt8($0) }
        return bytes.count == 4 && bytes[0] == 127 && (64..<128).contains(bytes[1])
    }

    /// False if no simulation can have these addresses, which can happen in a corrupt recording.
    var isValid: Bool {
        block <= UInt64(UInt32.max) - UInt64(Self.size)
            && ([port] + replacedPorts.values).allSatisfy((0...65_535).contains)
    }

    /// Returns the address of one of a copy's nodes, at which its instances can listen. Nil if instances share an
    /// address. Nodes take addresses from the end of the block, and other instances from its start.
    func address(ofNode number: Int) -> IPAddress? {
        guard port == 0 else { return nil }
        return IPAddress(v4: UInt32(block) + UInt32((255 - number / 254) << 8 + number % 254 + 1))
    }

    /// Returns why this many instances don't fit, or nil if they do.
    fileprivate func shortage(for count: Int) -> String? {
        let limit = Self.portCount - Self.sparePorts
        guard port > 0, count > limit else { return nil }
        return "all instances share the address \(IPAddress(v4: UInt32(block))), where a simulation has ports for "
            + "\(limit) instances, not \(count)"
    }

    /// - Parameters:
    ///   - count: the number of instances that take their addresses from the same range.
    ///   - attempt: the number of consecutive addresses that were already taken.
    fileprivate func endpoint(
        _ number: Int,
        of count: Int,
        attempt: Int,
        for settings: InstanceSettings
    ) -> (IPAddress, Int) {
        // Once all ports in the range are taken, continue with the ports above it.
        let shared = { (address: IPAddress, first: Int, range: Int) in
            (address, (first - 1 + (attempt < range ? number % range : attempt)) % 65_535 + 1)
        }
        if let address = settings.address {
            return shared(address, settings.port, InstanceSettings.portCount(for: count))
        }

        if port > 0 {
            return shared(IPAddress(v4: UInt32(block)), port, max(Self.portCount, count + Self.sparePorts) - 1)
        }

        // Skip addresses that end in .0 or .255.
        let endpoint = number % (Self.size / 256 * 254)
        return (IPAddress(v4: UInt32(block) + UInt32((endpoint / 254) << 8 + endpoint % 254 + 1)), settings.port)
    }
}
