// SPDX-License-Identifier: MIT

/// The simulated instances of a service: `simulation { instances "web" { count = 5 } }`.
package struct InstanceSettings: Sendable, Equatable {
    package var service = ""
    var count = 1
    var port = 8080
    /// The address that all instances share, each with its own port. Nil if each has its own address.
    var address: IPAddress?
    /// The `host:port` that the instances forward connections to; empty if they respond themselves.
    var forward = ""
    /// The time that an instance takes to start before it responds to requests.
    var startsIn = Duration.seconds(2)
    /// The response to every request. If `body` is empty, the response identifies the instance.
    var status = 200
    var body = ""
    var delay = Duration.zero
    /// The service definition that is registered with agents. `{address}` is a placeholder for the instance's address.
    var definition = JSONValue.null

    static let maxInstances = 4_000
    /// The size of the port range for instances that share an address, with headroom for a deployment's new instances.
    var portRangeSize: Int { count * 2 + 100 }

    static let stanza = Stanza {
        [
            Stanza.service.fields.filter { !["name", "id"].contains($0.name) },
            .ints("count", "status"),
            .strings("forward", "starts_in", "body", "delay"),
        ]
    }

    /// Returns the registration of one instance.
    func registration(
        id: String,
        address: IPAddress,
        port: Int,
        tags: [String]?
    ) throws(JSONError) -> ServiceDefinition {
        let text = definition.orderedJSON.replacing("{address}", with: address.description(port: port))
        var service = try ServiceDefinition(configured: JSONValue.reading(Array(text.utf8)) ?? .null)
        service.service.id = id
        service.service.address = address.description
        service.service.port = port

        if let tags {
            service.service.tags = tags
        }

        return service
    }
}

extension AgentConfiguration.Simulation {
    /// Reads the `instances` stanzas, and the counts in `instance_counts`, such as `web=5,db=2`.
    mutating func readInstances(
        _ root: StanzaReader,
        _ definitions: inout DefinitionReader
    ) throws(FormatError) {
        let stanza = root.tree.table("simulation")
        var groups: [InstanceSettings] = []
        for (name, tree) in stanza.recordMap("instances") {
            groups.append(try InstanceSettings(name, tree, root.report, &definitions))
        }

        var counted: Set<String> = []
        for part in stanza.string("instance_counts")?.split(separator: ",") ?? [] {
            let sides = part.split(separator: "=", omittingEmptySubsequences: false).map { String($0) }
            guard sides.count == 2, !sides[0].isEmpty, let count = Int(sides[1]) else {
                throw FormatError("instances: expected service=count pairs, such as web=5,db=2, not \(part)")
            }

            try reject(
                if: !counted.insert(sides[0]).inserted,
                "instances: duplicate count for \(sides[0])"
            )

            if !groups.contains(where: { $0.service == sides[0] }) {
                groups.append(
                    try InstanceSettings(
                        sides[0],
                        ConfigurationTree(),
                        root.report,
                        &definitions
                    )
                )
            }

            for index in groups.indices where groups[index].service == sides[0] {
                groups[index].count = count
            }
        }

        for group in groups {
            let maximum = InstanceSettings.maxInstances
            try reject(
                if: !(1...maximum).contains(group.count),
                "instances \(GoQuote.quote(group.service)): count must be from 1 to \(maximum), not \(group.count)"
            )
        }

        let total = groups.reduce(0) { $0 + $1.count }
        for group in groups where group.address != nil {
            try reject(
                if: group.port + group.portRangeSize > 65_535,
                "instances \(GoQuote.quote(group.service)): there are not enough ports above \(group.port)"
            )
        }

        try reject(
            if: total > InstanceSettings.maxInstances,
            "instances: the total must be at most 4000, not \(total)"
        )

        instances = groups
    }
}

extension AgentConfiguration {
    /// Rejects services that have the name of an agent or an instance, because faults select all of these by name.
    func checkInstances() throws(FormatError) {
        let datacenter = simulation.isCluster ? simulation.shape?.datacenters.first : nil
        let agents =
            datacenter.map { own in (0..<own.servers).map { "s\($0 + 1)" } + (0..<own.clients).map { "c\($0 + 1)" } }
            ?? [identity.nodeName]

        for group in simulation.instances {
            let parts = group.service.split(separator: "-")
            let isInstance = simulation.instances.contains {
                $0.service == parts.dropLast().joined(separator: "-")
            }
            let owner =
                agents.contains(group.service)
                ? "an agent" : isInstance && Int(parts.last ?? "") != nil ? "an instance" : nil

            if let owner {
                let name = GoQuote.quote(group.service)
                throw FormatError("instances \(name): the name is already used by \(owner)")
            }
        }
    }
}

extension InstanceSettings {
    /// Creates the default settings for a service that is not in the configuration.
    init(_ service: String) {
        var definitions = DefinitionReader(report: ConfigurationReport(), release: .defaultRelease)
        self.service = service
        definition = definitions.service(completed(ConfigurationTree()))
    }

    fileprivate init(
        _ service: String,
        _ tree: ConfigurationTree,
        _ report: ConfigurationReport,
        _ definitions: inout DefinitionReader
    ) throws(FormatError) {
        self.service = service
        let name = "instances \(GoQuote.quote(service)): "
        let reader = StanzaReader(tree, prefix: name, report: report)
        reader.read("count", into: &count)
        reader.read("port", into: &port)
        reader.read("status", into: &status)
        reader.read("forward", into: &forward)
        reader.read("body", into: &body)
        reader.read("starts_in", into: &startsIn)
        reader.read("delay", into: &delay)
        let isTaken = AgentSelector.keywords.contains { $0.word == service }
        try reject(if: isTaken, name + "the name is a reserved selector")
        try reject(if: !(1...65_535).contains(port), name + "port must be from 1 to 65535, not \(port)")
        try reject(
            if: !(200...599).contains(status),
            name + "status must be from 200 to 599, not \(status)"
        )

        try reject(
            if: startsIn < .zero || delay < .zero,
            name + "starts_in and delay must not be negative"
        )

        if let text = tree.string("address") {
            address = IPAddress(text)
            try reject(
                if: address == nil,
                name + "address must be an IP address, not \(GoQuote.quote(text))"
            )
        }

        if !forward.isEmpty {
            let parts = forward.split(separator: ":", omittingEmptySubsequences: false)
            let isValid = parts.count == 2 && UInt16(parts[1]) ?? 0 > 0
            try reject(
                if: !isValid,
                name + "forward must be host:port, such as 127.0.0.1:9000, not \(forward)"
            )
        }

        definition = definitions.service(completed(tree))
    }

    /// Adds the service name, and a default check target and interval unless the stanza sets them.
    private func completed(_ tree: ConfigurationTree) -> ConfigurationTree {
        var service = tree
        for key in ["count", "status", "forward", "body", "starts_in", "delay", "address", "port"] {
            service[key] = nil
        }

        service["name"] = .string(self.service)
        if !tree.records("checks").isEmpty {
            return service
        }

        var check = tree.record("check") ?? ConfigurationTree()
        let kinds = [
            "http", "tcp", "udp", "grpc", "h2ping", "ttl", "args", "alias_service", "alias_node", "os_service",
        ]

        if !kinds.contains(where: check.has) {
            check[forward.isEmpty ? "http" : "tcp"] = .string(forward.isEmpty ? "http://{address}/health" : "{address}")
        }
        if !check.has("interval"), !check.has("ttl") {
            check["interval"] = .string("10s")
        }

        service["check"] = .record(check)
        return service
    }
}
