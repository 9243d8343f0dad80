// SPDX-License-Identifier: MIT

/// The simulated instances of a service: `simulation { instances "web" { count = 5 } }`.
package struct InstanceSettings: Sendable, Equatable {
    package var service = ""
    /// The datacenter in which the instances run; empty for the first one.
    package var datacenter = ""
    var count = 1
    /// The names of the agents on whose machines the instances run; empty for the client agents in turn.
    var agents: [String] = []
    /// The default is a rare port, so that the instances don't compete with the program under test.
    var port = 7380
    /// The address that all instances share, each with its own port. Nil if each has its own address.
    var address: IPAddress?
    /// True if the instances register without an address, and listen at that of their node.
    var usesNodeAddress = false
    /// The keys that the user has set. No variation changes them.
    var specifiedKeys: [String] = []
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

    static let maxInstances = AgentDirectory.maxInstances

    /// The selector for these instances: `web`, or `web@dc2` outside the first datacenter.
    package var label: String { datacenter.isEmpty ? service : service + "@" + datacenter }

    /// Returns the size of the port range for instances that share an address, with headroom for deployments.
    static func portCount(for instances: Int) -> Int {
        instances * 2 + 100
    }

    /// Returns why this many instances can't share the configured address, or nil if they can.
    func portShortage(for instances: Int) -> String? {
        guard let address, port + Self.portCount(for: instances) > 65_535 else { return nil }
        return "there are not enough ports above \(port) for \(counted(instances, "instance")) at \(address)"
    }

    static let stanza = Stanza {
        [
            Stanza.service.fields.filter { !["name", "id"].contains($0.name) },
            .ints("count", "status"),
            .strings("datacenter", "agent", "forward", "starts_in", "body", "delay"),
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
    /// Reads the `instances` stanzas, and the counts in `instance_counts`, such as `web=5:9090,db=2,db@dc2=1`.
    mutating func readInstances(
        _ root: StanzaReader,
        _ definitions: inout DefinitionReader
    ) throws(FormatError) {
        let stanza = root.tree.table("simulation")
        let first = root.tree.string("datacenter")?.lowercased() ?? AgentConfiguration.Identity().datacenter
        var groups: [InstanceSettings] = []
        // The position of each group, by its label and by the name of its stanza.
        var positions: [String: Int] = [:]

        for (name, tree) in stanza.recordMap("instances") {
            let group = try InstanceSettings(name, tree, firstDatacenter: first, root.report, &definitions)
            try reject(if: positions[group.label] != nil, "instances: \(group.label) is defined twice")
            positions[name] = groups.count
            positions[group.label] = groups.count
            groups.append(group)
        }

        let configured = groups
        var counted: Set<Int> = []
        for part in stanza.string("instance_counts")?.split(separator: ",") ?? [] {
            let (name, count, port) = try Self.instanceCount(part)
            var group = try InstanceSettings(
                name,
                ConfigurationTree(),
                firstDatacenter: first,
                root.report,
                &definitions
            )

            let position = positions[name] ?? positions[group.label] ?? groups.count
            try reject(if: !counted.insert(position).inserted, "instances: duplicate count for \(name)")

            if position == groups.count {
                // `web@dc2=2` has the settings of the stanza `web`.
                if let known = positions[group.service], known < configured.count {
                    let datacenter = group.datacenter
                    group = configured[known]
                    group.datacenter = datacenter
                }

                positions[group.label] = position
                groups.append(group)
            }

            groups[position].count = count
            groups[position].port = port ?? groups[position].port
            groups[position].specifiedKeys += port == nil ? [] : ["port"]
        }

        let maximum = InstanceSettings.maxInstances
        for group in groups {
            let name = "instances \(GoQuote.quote(group.label)): "
            try reject(
                if: !(1...maximum).contains(group.count),
                name + "count must be from 1 to \(maximum), not \(group.count)"
            )

            try reject(
                if: !(1...65_535).contains(group.port),
                name + "port must be from 1 to 65535, not \(group.port)"
            )

            if let shortage = group.portShortage(for: group.count) {
                throw FormatError(name + shortage)
            }
        }

        let total = groups.reduce(0) { $0 + $1.count }
        try reject(if: total > maximum, "instances: the total must be at most \(maximum), not \(total)")
        instances = groups
    }

    /// Parses `web=5` or `web=5:9090`.
    package static func instanceCount(_ text: Substring) throws(FormatError) -> (name: String, count: Int, port: Int?) {
        let sides = text.split(separator: "=", omittingEmptySubsequences: false)
        let parts = sides.last?.split(separator: ":", omittingEmptySubsequences: false) ?? []
        let numbers = parts.compactMap { Int($0) }
        guard sides.count == 2, numbers.count == parts.count, (1...2).contains(numbers.count) else {
            throw FormatError(
                "instances: expected service=count or service=count:port, such as web=5:9090,db=2, not \(text)"
            )
        }

        return (String(sides[0]), numbers[0], numbers.dropFirst().first)
    }
}

extension AgentConfiguration {
    /// Rejects unknown datacenters. Also rejects services that have the name of an agent or an instance, because faults
    /// select all of these by name.
    func checkInstances() throws(FormatError) {
        let shape = simulation.isCluster ? simulation.shape : nil
        let datacenters = shape?.datacenters.map(\.name) ?? [identity.datacenter]
        let services = Set(simulation.instances.map(\.service))

        for group in simulation.instances {
            let name = "instances \(GoQuote.quote(group.service)): "
            try reject(
                if: !group.datacenter.isEmpty && !datacenters.contains(group.datacenter),
                name + "unknown datacenter \(GoQuote.quote(group.datacenter)); the datacenters are "
                    + datacenters.joined(separator: ", ")
            )

            try reject(
                if: !group.agents.isEmpty && !simulation.source.isEmpty,
                name + "agent is not available in a copy"
            )
            let hasAgent = { (name: String) in
                (name.cut(at: ".")?.1 ?? "") == group.datacenter && shape?.hasAgent(name) ?? (name == identity.nodeName)
            }
            if let unknown = group.agents.first(where: { !hasAgent($0) }) {
                let example = group.datacenter.isEmpty ? "c1,c2" : "c1.\(group.datacenter)"
                throw FormatError(
                    name + "its datacenter has no agent \(GoQuote.quote(unknown)); use names such as \(example)"
                )
            }

            let isAgent = shape?.hasAgent(group.service) ?? (group.service == identity.nodeName)
            let isInstance = RequestMatch.service(of: group.service).map { services.contains(String($0)) } ?? false
            try reject(if: isAgent, name + "the name is already used by an agent")
            try reject(if: isInstance, name + "the name is already used by an instance")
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

    /// - Parameter label: the name of the service, optionally with a datacenter: `web@dc2`.
    fileprivate init(
        _ label: String,
        _ tree: ConfigurationTree,
        firstDatacenter: String,
        _ report: ConfigurationReport,
        _ definitions: inout DefinitionReader
    ) throws(FormatError) {
        let name = "instances \(GoQuote.quote(label)): "
        let parts = label.split(separator: "@", omittingEmptySubsequences: false).map { String($0) }
        try reject(if: parts.count > 2 || parts.contains(""), name + "expected a name such as web or web@dc2")
        try reject(
            if: parts.count == 2 && tree.has("datacenter"),
            name + "datacenter cannot be combined with a datacenter in the name"
        )

        service = parts[0]
        let chosen = (parts.dropFirst().first ?? tree.string("datacenter") ?? "").lowercased()
        datacenter = chosen == firstDatacenter ? "" : chosen

        agents = (tree.string("agent") ?? "").split { ", ".contains($0) }.map(String.init)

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
        try reject(
            if: !(200...599).contains(status),
            name + "status must be from 200 to 599, not \(status)"
        )

        try reject(
            if: startsIn < .zero || delay < .zero,
            name + "starts_in and delay must not be negative"
        )

        specifiedKeys = Self.stanza.fields.map(\.name).filter(tree.has)
        usesNodeAddress = tree.string("address") == ""
        if let text = tree.string("address"), !usesNodeAddress {
            address = IPAddress(text)
            try reject(
                if: address == nil,
                name + "address must be an IP address, not \(GoQuote.quote(text))"
            )
        }

        if !forward.isEmpty {
            let (host, digits) = HostPort.splitAtLastColon(forward) ?? (forward, "")
            let forwardPort = UInt16(digits) ?? 0
            let isValid = !host.contains(":") && forwardPort > 0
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
        for key in [
            "count", "datacenter", "agent", "status", "forward", "body", "starts_in", "delay", "address", "port",
        ] {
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
