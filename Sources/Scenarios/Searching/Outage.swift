// SPDX-License-Identifier: MIT

import FakeConsul

/// One of the built-in events that `alerts test` puts a monitor through.
package struct Outage: Sendable {
    /// The parts of the monitor's cluster that an outage can hit.
    struct Targets: Sendable {
        /// `@dc1` if there are several datacenters, and otherwise empty.
        let datacenter: String
        let service: String
        /// A client agent that the monitor doesn't need; nil if there is none.
        let spareClient: String?
        let clients: [String]

        var text: String {
            let place = datacenter.isEmpty ? "" : ", in " + datacenter.dropFirst()
            return "the service \(service)" + (spareClient.map { " and the client agent " + $0 } ?? "") + place
        }
    }

    private enum Event: Sendable {
        /// Steps in file syntax. The first one lacks its time.
        case steps(@Sendable (Targets) -> [String])
        /// A request about each token of the monitor.
        case token(method: String, body: String)
        case nothing
    }

    /// The name in flags.
    package let name: String
    /// False for routine work, which must be silent.
    package let isPageDue: Bool
    package let summary: String
    private let event: Event

    private init(_ name: String, pages: Bool, _ summary: String, _ event: Event) {
        self.name = name
        isPageDue = pages
        self.summary = summary
        self.event = event
    }

    private static let rolling = #"graceful = true  down = "15s"  rolling = "30s""#

    /// The control run of the others, which is also a test of its own.
    package static let healthy = Outage("healthy cluster", pages: false, "Nothing happens.", .nothing)

    package static let all = [
        Outage(
            "critical-service",
            pages: true,
            "All instances of a service fail their checks.",
            .steps { [#"crash = "\#($0.service)""#] }
        ),
        Outage(
            "dead-client",
            pages: true,
            "A client node dies. Its services' own checks stay passing.",
            .steps { $0.spareClient.map { [#"crash = "machine:\#($0)""#] } ?? [] }
        ),
        Outage(
            "dead-server",
            pages: true,
            "A server dies. Autopilot removes it, and calls the cluster healthy again.",
            .steps { [#"crash = "follower\#($0.datacenter)""#] }
        ),
        Outage(
            "lost-quorum",
            pages: true,
            "Most servers die, so there is no leader.",
            .steps { [#"crash = "majority\#($0.datacenter)""#] }
        ),
        Outage(
            "all-servers-dead",
            pages: true,
            "All servers die, and their metrics end.",
            .steps { [#"crash = "servers\#($0.datacenter)""#] }
        ),
        Outage(
            "token-without-rights",
            pages: true,
            "The monitor's token loses node:read and service:read, so it gets empty lists and no error.",
            .token(method: "PUT", body: #"{"Policies": [{"Name": "monitor-agents"}]}"#)
        ),
        Outage("deleted-token", pages: true, "The monitor's token is deleted.", .token(method: "DELETE", body: "")),
        Outage(
            "election",
            pages: false,
            "The leader freezes for 20 seconds, and another server is elected.",
            .steps { [#"pause = "leader\#($0.datacenter)"  for = "20s""#] }
        ),
        Outage(
            "rolling-restart",
            pages: false,
            "The servers restart one at a time, and then three client agents do. Each is down for 15 seconds.",
            .steps { targets in
                let clients = targets.clients.prefix(3).joined(separator: ",")
                return ["servers" + targets.datacenter, clients].filter { !$0.isEmpty }.map {
                    #"restart = "\#($0)"  \#(rolling)"#
                }
            }
        ),
        Outage(
            "deployment",
            pages: false,
            "A service's instances are replaced one at a time. Each new one is critical for 20 seconds.",
            .steps { [#"deploy = "\#($0.service)"  drain = "5s""#, #"advance = "2m""#] }
        ),
    ]

    var changesTokens: Bool { if case .token = event { true } else { false } }

    package var isHealthy: Bool { if case .nothing = event { true } else { false } }

    /// Returns the scenario in which the outage hits a monitor.
    ///
    /// - Parameter monitor: the result of `Scenario.preparedForOutages`.
    func scenario(
        for monitor: Scenario,
        hitting targets: Targets,
        at start: Duration,
        deadline: Duration
    ) throws(FakeConsulError) -> Scenario {
        var scenario = monitor
        switch event {
        case .steps(let lines):
            scenario.steps = try Self.steps(lines(targets))
        case .token(let method, let body):
            scenario.steps = scenario.provideMonitorTokens().map {
                Step(.request("\(method) /v1/acl/token/\($0)", body: body))
            }
        case .nothing:
            scenario.steps = [Step(.advance(deadline))]
        }
        guard !scenario.steps.isEmpty else {
            throw FakeConsulError("there is no client agent on which the monitor doesn't run")
        }

        scenario.summary = summary
        scenario.source.name = name
        scenario.source.arguments = monitor.source.arguments.map { $0 + ["-only=" + name] }
        scenario.steps[0].name = isHealthy ? "" : name
        scenario.steps[0].at = start
        scenario.duration = isPageDue ? start + deadline + .seconds(1) : nil
        let silence = Expect(never: "pages > 0", at: isHealthy ? nil : start)
        scenario.expectations = [isPageDue ? Expect("pages >= 1", within: deadline, at: start) : silence]
        return scenario
    }

    /// Returns the monitor of its control run, whose cluster must have the same setup.
    func monitorOfControlRun(_ monitor: Scenario) -> Scenario {
        var monitor = monitor
        if changesTokens {
            _ = monitor.provideMonitorTokens()
        }
        return monitor
    }

    /// Returns a step that gives a monitor something to find, even if it only asks for failing checks.
    static func failingService(in targets: Targets) throws(FakeConsulError) -> [Step] {
        try steps([#"crash = "\#(targets.service)""#])
    }

    private static func steps(_ lines: [String]) throws(FakeConsulError) -> [Step] {
        try Scenario(parsing: lines.map { "step { \($0) }\n" }.joined()).steps
    }

    static func targets(in monitor: Scenario) throws(FakeConsulError) -> Targets {
        let testbed = try monitor.makeTestbed(seed: 1, isObserved: false)
        defer { testbed.cancelTimers() }

        let datacenter = testbed.agents[0].datacenter
        let clients = testbed.agents.indices.filter {
            !testbed.agents[$0].isServer && testbed.agents[$0].datacenter == datacenter
        }
        // The first one serves the simulated exporter and the discovery.
        let used = monitor.placeReplicas(on: testbed) + clients.prefix(1)
        let services = testbed.state.instances(since: testbed.now).filter { $0.datacenter == datacenter }.map(\.service)
        return Targets(
            datacenter: testbed.datacenters.count > 1 ? "@" + datacenter : "",
            service: services.first { monitor.alertRules?.mentions(service: $0) == true } ?? services.first ?? "web",
            spareClient: clients.first { !used.contains($0) }.map { testbed.agents[$0].name },
            clients: clients.map { testbed.agents[$0].name }
        )
    }
}

extension Scenario {
    /// Returns a monitor with the client agents, the service and the traffic that the outages need.
    ///
    /// - Throws: `FakeConsulError` if the scenario is more than a monitor, or less.
    package func preparedForOutages() throws(FakeConsulError) -> Scenario {
        guard steps.isEmpty, expectations.isEmpty, duration == nil else {
            let advice = "remove them, or use: fake-consul scenario run \(source.name)"
            throw FakeConsulError(
                "\(source.name): the outages have their own steps, duration and expectations; " + advice
            )
        }
        guard hasRuleFiles || receivers.contains(where: \.pages) else {
            let advice = #"add receiver "pager" {}, or prometheus { rules = ["FILE"] }"#
            throw FakeConsulError("\(source.name): the monitor can't page anyone; " + advice)
        }

        var monitor = self
        monitor.isOutageTest = true
        monitor.configuration = configuration.isEmpty ? "" : parsedConfiguration.prettyJSON
        monitor.clients = max(clients, 3, replicaNames.count + 2)
        monitor.datacenters = datacenters(withAtLeast: max(3, replicaNames.count + 2))

        let testbed = try monitor.makeTestbed(seed: 1, isObserved: false)
        defer { testbed.cancelTimers() }
        if !testbed.state.instances(since: testbed.now).contains(where: {
            $0.datacenter == testbed.agents[0].datacenter
        }) {
            let taken = registeredServices + programs.map(\.name) + receivers.map(\.name)
            let name = ["web", "shop"].first { !taken.contains($0) } ?? "simulated-service"
            let own: JSONValue = ["name": .string(name), "count": .number(3)]
            monitor.instances = .array(instances.elements + [own])
        }

        monitor.slowDownStarts()
        monitor.keepClientAgents()
        monitor.loads = loads.isEmpty ? defaultTraffic : loads
        return monitor
    }

    /// Describes the loads of a monitor.
    var trafficText: String {
        guard loads.map(\.name) == defaultTraffic.map(\.name) else {
            return "The cluster's traffic came from your loads: \(loads.map(\.name).joined(separator: ", "))."
        }
        return "The cluster had a little traffic: 10 reads, 10 writes and 10 DNS queries a minute, and a lock. "
            + "To replace it, add load blocks to a monitor's file."
    }

    /// Many metrics only change with requests, so a cluster without any would hide wrong rules. A summary's quantiles
    /// need a request in every ten seconds.
    private var defaultTraffic: [Load] {
        let (keys, rate) = ("fake-consul/traffic/", Rate.perMinute(10))
        let clients: [(String, Clients)] = [
            ("writes", .writers(1, keys: keys, rate: rate)),
            ("reads", .readers(1, keys: keys, rate: rate)),
            ("lock", .lockers(1, lock: "fake-consul/lock", holdTime: .seconds(30), ttl: .seconds(30))),
            ("dns", .resolvers(1, service: "consul", rate: rate)),
        ]
        let management = parsedConfiguration["acl"]?["tokens"]?["initial_management"]?.text
        let ownToken = enablesACLs && token.isEmpty ? management ?? FakeConsul.managementToken : nil
        return clients.map { Load("traffic-" + $0, $1, token: ownToken) }
    }

    /// Spreads the instances over the existing client agents, because the monitor's own files wouldn't know others.
    private mutating func keepClientAgents() {
        guard !ownMachinesOfInstances.isEmpty else { return }

        let agents = JSONValue.string((1...declaredClients).map { "c\($0)" }.joined(separator: ","))
        instances = .array(
            instances.elements.map { block in
                guard isInFirstDatacenter(block, named: block.text("name")) else { return block }
                return block.changing(["agent"]) { $0 == .null ? agents : $0 }
            }
        )
    }

    /// A deployment only tests a monitor if its new instances are critical for a while.
    private mutating func slowDownStarts() {
        let slowStart = { (group: JSONValue) in group.changing(["starts_in"]) { $0 == .null ? "20s" : $0 } }
        let blocks = instances.elements
        instances = blocks.isEmpty ? instances : .array(blocks.map(slowStart))
        let names = configuredInstances.map(\.name)
        guard !names.isEmpty else { return }

        var settings = parsedConfiguration
        for name in names where !blocks.contains(where: { $0.text("name") == name }) {
            settings = settings.changing(["simulation", "instances", name]) {
                slowStart($0 == .null ? .object([]) : $0)
            }
        }
        configuration = settings.prettyJSON
    }

    /// True if the file enables ACLs, but doesn't say which token the monitor has. It may be in a program's own files.
    var hidesMonitorToken: Bool { enablesACLs && declaresPrograms && monitorTokens.isEmpty }

    private var enablesACLs: Bool { parsedConfiguration["acl"]?["enabled"] == .bool(true) }

    /// The secrets of the tokens that the file gives its monitor.
    private var monitorTokens: [String] {
        let tokens = parsedConfiguration["acl"]?["tokens"]
        let all =
            programs.map(\.token) + [prometheus?.token, tokens?["default"]?.text] + watches.map { $0["token"]?.text }
        return all.compactMap { $0 }.filter { !["", token, tokens?.text("initial_management")].contains($0) }.unique
    }

    /// Enables ACLs, gives each part of the monitor a token, and returns the accessor IDs of those.
    fileprivate mutating func provideMonitorTokens() -> [String] {
        let ownSecret = "22222222-2222-2222-2222-222222222222"
        let secrets = (monitorTokens + [ownSecret]).unique

        var settings = configuration.isEmpty ? .object([]) : parsedConfiguration
        func set(_ path: String..., to value: JSONValue) {
            settings = settings.changing((["acl"] + path)[...]) { $0 == .null ? value : $0 }
        }

        let management =
            settings["acl"]?["tokens"]?["initial_management"]
            ?? .string(token.isEmpty ? FakeConsul.managementToken : token)
        if !enablesACLs {
            settings = settings.changing(["acl", "enabled"]) { _ in .bool(true) }
            set("default_policy", to: "deny")
            if let first = Self.sizes(in: datacenters).first {
                settings = settings.changing(["primary_datacenter"]) { $0 == .null ? .string(first.name) : $0 }
            }
            // A monitor that was written for a cluster without ACLs sends no token.
            set("tokens", "default", to: .string(ownSecret))
        }
        if settings["acl"]?["tokens"]?["default"] == management {
            settings = settings.changing(["acl", "tokens", "default"]) { _ in .string(ownSecret) }
        }
        set("tokens", "initial_management", to: management)
        set("tokens", "agent", to: management)
        configuration = settings.prettyJSON
        token = token.isEmpty ? management.text : token

        for index in programs.indices {
            programs[index].token = programs[index].token ?? ownSecret
        }
        prometheus = prometheus ?? PrometheusSettings()
        let exporterToken = prometheus?.token ?? ownSecret
        prometheus?.token = exporterToken

        let policies = [
            "monitor-agents": ["agent", "key", "session"].map { #"\#($0)_prefix "" { policy = "write" }"# }
                + [#"operator = "read""#],
            "monitor-catalog": ["node", "service", "query", "event"].map { #"\#($0)_prefix "" { policy = "read" }"# },
        ].sorted { $0.key < $1.key }
        var setup: [JSONValue] = policies.map { ["Name": .string($0), "Rules": .string($1.joined(separator: "\n"))] }
        let names = JSONValue.array(policies.map { ["Name": .string($0.key)] })

        let accessors = secrets.enumerated().map { number, secret in
            let accessor = "11111111-1111-1111-1111-\(111_111_111_111 + number)"
            if let known = nameAccessor(ofToken: secret, as: accessor) {
                return known
            }
            setup.append(["AccessorID": .string(accessor), "SecretID": .string(secret), "Policies": names])
            return accessor
        }
        given =
            setup.map {
                Given(.request("PUT /v1/acl/" + ($0["Rules"] == nil ? "token" : "policy"), body: $0.compact))
            } + given
        return accessors
    }

    /// Returns the accessor ID of a token that `given` creates; nil if there is none. It gets this ID if it has none.
    private mutating func nameAccessor(ofToken secret: String, as accessor: String) -> String? {
        for index in given.indices {
            guard case .request(let line, let text, let agent, let token) = given[index].action,
                let body = JSONValue.reading(Array(text.utf8)), body.text("SecretID") == secret
            else { continue }

            let named = body.changing(["AccessorID"]) { $0 == .null ? .string(accessor) : $0 }
            given[index].action = .request(line, body: named.compact, to: agent, token: token)
            return named.text("AccessorID")
        }
        return nil
    }
}
