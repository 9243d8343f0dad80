// SPDX-License-Identifier: MIT

/// The untidy registrations of service instances.
extension Cluster {
    /// Returns true if a variation would change nothing that the user has specified, and keep the instance reachable.
    func canVary(_ instance: Instance, with variation: DataVariation) -> Bool {
        func isOpen(_ keys: String...) -> Bool {
            !keys.contains(where: instance.settings.specifiedKeys.contains)
        }

        guard instance.source == nil else { return false }

        let agent = agents[instance.agent]
        switch variation {
        case .noAddress, .hostName:
            // Other servers on the machine may have the port that the user has chosen.
            let isPortFree =
                isOpen("port")
                || !applications.all.contains { $0.agent == agent.number }
                    && ![8500, agent.configuration.ports.http].contains(instance.port)
                    && instances.all.first { $0.agent == agent.number && $0.port == instance.port } === instance
            return isOpen("address") && isPortFree
        case .ipv6: return isOpen("address", "tagged_addresses")
        case .dynamicPort: return isOpen("port")
        case .noPort: return isOpen("port", "connect", "kind")
        case .taggedAddresses: return isOpen("tagged_addresses")
        case .oddTags: return isOpen("tags") && instance.tags == nil
        case .oddMeta, .emptyMeta: return isOpen("meta")
        case .weights: return isOpen("weights")
        case .severalChecks, .longOutput: return isOpen("check", "checks")
        case .noChecks: return isOpen("check", "checks", "status", "delay", "forward")
        case .oddID: return isOpen("connect")
        case .sharedID:
            return isOpen("connect")
                && (twin(of: instance) ?? externalTwin(of: instance, with: instance.variations)) != nil
        case .externalNode, .sharedNode, .failedNode:
            return isOpen("address", "check", "checks", "status", "delay", "forward", "token", "connect", "kind")
                && agent.identity.nodeMeta.allSatisfy { $0.key.hasPrefix("consul-") }
                && !agent.configuration.acl.isEnabled
        default: return true
        }
    }

    /// Returns the instance whose ID this one can share. Of the instances on one node, only the first has one.
    private func twin(of instance: Instance) -> Instance? {
        let members = members(of: group(of: instance))
        let isFirstOnNode = members.first { $0.agent == instance.agent } === instance
        return isFirstOnNode && members.first !== instance ? members.first : nil
    }

    /// On an external node of its own, an instance can also share the ID of one with the same agent.
    private func externalTwin(of instance: Instance, with variations: [DataVariation]) -> Instance? {
        let first = members(of: group(of: instance)).first
        return variations.contains(.externalNode) && first !== instance ? first : nil
    }

    /// Returns the ID under which the catalog lists an instance.
    func listedID(of instance: Instance, with variations: [DataVariation]) -> String {
        let twin = variations.contains(.sharedID) ? externalTwin(of: instance, with: variations) : nil
        return twin?.tidyServiceID ?? serviceID(of: instance, with: variations)
    }

    func serviceID(of instance: Instance, with variations: [DataVariation]) -> String {
        if variations.contains(.oddID) {
            return "\(agents[instance.agent].name):App_\(instance.name):\(instance.settings.port)"
        }
        return (variations.contains(.sharedID) ? twin(of: instance) ?? instance : instance).tidyServiceID
    }

    /// Changes a tidy registration, and makes the instance reachable at the location that it then advertises.
    func applyVariations(of instance: Instance, to registration: inout ServiceRegistration) {
        let variations = instance.variations
        instance.advertised = variations.contains { $0.changesLocation } ? reserveLocation(for: instance) : nil
        guard !variations.isEmpty else { return }

        if let (host, port) = instance.advertised {
            let isEmpty = variations.contains(.noAddress) || registration.service.address.isEmpty
            registration.service.address = isEmpty && instance.externalNode == nil ? "" : host
            registration.service.port = port
        }
        if variations.contains(.taggedAddresses) {
            let own = ServiceAddress(address: instance.address.description, port: instance.port)
            let side = instance.number.isMultiple(of: 2) ? "wan" : "lan"
            registration.service.taggedAddresses = [side: own, "admin-net": own]
        }
        if variations.contains(.ipv6), let (host, port) = instance.advertised, host.contains(":") {
            // The instance has both protocols, so that DNS still has an A record for it.
            var tagged = registration.service.taggedAddresses ?? [:]
            tagged["lan_ipv4"] = ServiceAddress(address: instance.address.description, port: port)
            tagged["lan_ipv6"] = ServiceAddress(address: host, port: port)
            registration.service.taggedAddresses = tagged
        }
        if variations.contains(.noPort) {
            registration.service.port = 0
            instance.hasBeenListedWithoutPort = true
        }
        if variations.contains(.emptyMeta) {
            registration.service.meta = [:]
        }
        if variations.contains(.noChecks) {
            registration.checks = []
            registration.replacesExistingChecks = true
        }

        let weights = registration.service.weights
        registration.service.vary(with: variations)
        if !variations.contains(.weights) {
            registration.service.weights = weights
        }
    }

    private func reserveLocation(for instance: Instance) -> (host: String, port: Int) {
        let node = agents[instance.agent].identity
        var hosts = [instance.address.description]
        if instance.variations.contains(.noAddress) {
            hosts = [node.address]
        } else if instance.variations.contains(.hostName) {
            // Every driver resolves the names of agents.
            hosts = [agents[instance.agent].name, node.address]
        } else if instance.variations.contains(.ipv6) {
            let bytes: [UInt8] = [0xfd] + [UInt8](repeating: 0, count: 11) + instance.address.bytes.suffix(4)
            hosts = [(IPAddress(bytes: bytes) ?? instance.address).description] + hosts
        }

        var port = instance.variations.contains(.dynamicPort) ? 49_152 + instance.number % 10_000 : instance.port
        while hosts.compactMap({ instances.instance(at: $0.withPort(port)) }).contains(where: { $0 !== instance }) {
            port = port % 65_535 + 1
        }

        for host in hosts {
            instances.addAlias(host.withPort(port), of: instance)
        }
        return (hosts[0], port)
    }
}

extension NodeService {
    private static let oddTags = [
        "", "legacy", "legacy", "Legacy", "v1.2.3", "owner=", "query=a=b", "team a, team b", "path:/api/*", "zürich",
        #"note="<a&b>\""#,
    ]
    private static let oddMeta: StringMap = [
        "Build_ID": "0123", "description": String(repeating: "x", count: 512), "owner": "",
        "site-name": "Zürich, \"B\"",
    ]
    private static let oddWeights = Weights(passing: 3, warning: 0)

    /// Fills the tags, metadata and weights that are not set, and resets those whose variation has ended.
    mutating func vary(with variations: [DataVariation]) {
        if variations.contains(.oddTags) ? tags?.isEmpty != false : tags == Self.oddTags {
            tags = variations.contains(.oddTags) ? Self.oddTags : []
        }
        if variations.contains(.oddMeta) ? meta?.isEmpty != false : meta == Self.oddMeta {
            meta = variations.contains(.oddMeta) ? Self.oddMeta : [:]
        }
        let currentWeights = weights ?? Weights()
        if currentWeights == (variations.contains(.weights) ? Weights() : Self.oddWeights) {
            weights = variations.contains(.weights) ? Self.oddWeights : Weights()
        }
    }
}

extension DataVariation {
    /// The notes by which the checks of variations are recognized.
    static let checkNotes = "Added by a data variation."

    private static let longText = String(repeating: "<td>\"disk\"\t\u{1b}[32m✓\u{1b}[0m</td>\r\n", count: 120)

    /// Returns the checks that the variation adds to a service or to its node.
    func checks(for service: NodeService, on node: String) -> [HealthCheck] {
        func check(_ id: String, _ status: HealthStatus, _ output: String = "", isOfNode: Bool = false) -> HealthCheck {
            var check = HealthCheck(node: node, id: id)
            check.name = self == .serviceMaintenance ? "Service Maintenance Mode" : id
            check.type = self == .serviceMaintenance ? "maintenance" : "script"
            check.status = status
            check.output = output
            check.notes = Self.checkNotes
            check.serviceID = isOfNode ? "" : service.id
            check.serviceName = isOfNode ? "" : service.name
            return check
        }

        // The IDs sort before and after those of the usual checks.
        return switch self {
        case .severalChecks: [check("_nomad-check-\(service.id)", .passing), check("tls/\(service.id)", .passing)]
        case .longOutput: [check("status page of \(service.id)", .passing, Self.longText)]
        case .warning: [check("service:\(service.id):load", .warning, "load average: 9.12")]
        case .serviceMaintenance: [check(HealthCheck.serviceMaintenancePrefix + service.id, .critical)]
        case .nodeCheck: [check("ntp", .passing, "offset 0.002s", isOfNode: true)]
        case .nodeWarning: [check("disk", .warning, "85% used", isOfNode: true)]
        case .failedNode: [check("externalNodeHealth", .critical, "Node not live or unreachable", isOfNode: true)]
        default: []
        }
    }
}
