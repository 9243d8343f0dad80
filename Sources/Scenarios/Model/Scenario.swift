// SPDX-License-Identifier: MIT

import FakeConsul

/// A chaos test: a cluster's initial state, the faults and other events that it goes through, and the expectations that
/// it must meet.
///
/// ```swift
/// let scenario = Scenario("The leader dies under load. Writes resume, and none is lost.", servers: 3, clients: 2) {
///     Load("orders", .writers(5, keys: "orders/", rate: .perSecond(2)))
///     Step(at: .seconds(5), .fault(.crash(.leader)), for: .seconds(30))
///     Expect("leader elected", within: .seconds(20))
///     Expect("outage of orders < 40s")
/// }
/// let run = try scenario.run(seed: 1)
/// #expect(run.passed, "\(run)")
/// ```
///
/// `text` returns the same scenario as a file for `fake-consul scenario run`.
public struct Scenario: Sendable {
    /// A description of the scenario in a sentence or two.
    public var summary: String
    /// The seed for runs that are not given one; nil for 1. A shrunk scenario has the seed with which it fails.
    public var seed: UInt64?
    /// The date and time at which the cluster starts; nil for `Instant.simulationStart`.
    package var startTime: Instant?
    /// The number of servers, if there is one datacenter.
    public var servers: Int
    /// The number of client agents, if there is one datacenter.
    public var clients: Int
    /// Several datacenters, with their servers and client agents: `dc1=3+2,dc2=3`. Empty for one.
    public var datacenters: String
    /// The path of a Consul snapshot or a topology file. The scenario then runs on a copy of that datacenter, and
    /// `servers` and `clients` are ignored. Empty for a generated cluster.
    public var copyOf = ""
    /// The Consul release that the agents simulate; nil for the default.
    public var consulVersion: ConsulRelease?
    /// Settings of the agents, as in Consul's configuration files, in HCL or JSON.
    public var configuration: String
    /// The path of a folder with the data to start from, as in `FakeConsul.Options.seedData`; empty for none.
    public var seedData = ""
    /// The simulated service instances of a scenario file, as in the configuration's `simulation` stanza.
    package var instances = JSONValue.null
    /// The ACL token of the steps, and of loads without their own.
    public var token: String
    /// The time at which the scenario ends. The default is a minute after the last step, plus the longest time limit
    /// of an expectation or the longest TTL. An expectation on a percentage needs it, unless it is limited to a step.
    public var duration: Duration?
    /// The time within which the cluster must converge after all faults are healed.
    public var convergenceTimeout: Duration

    /// The actions that set up the cluster's initial state, in order.
    public var given: [Given] = []
    /// The simulated clients.
    public var loads: [Load] = []
    /// The steps of the scenario.
    public var steps: [Step] = []
    /// The expectations.
    public var expectations: [Expect] = []
    /// The webhook receivers.
    public var receivers: [Receiver] = []
    package var prometheus: PrometheusSettings?
    /// The rules for conditions on alerts, once the command has loaded them.
    package var alertRules: (any AlertRules)?
    /// The counterpart of `alertRules` for a Prometheus among the programs.
    package var prometheusInspector: (any PrometheusInspector)?
    /// The rise per second of each counter in the time before the scenario, by the name of its series.
    package var counterSlopes: [String: Double] = [:]
    /// What its programs are still doing at the end of a run without faults; nil if there was no such run.
    var activitiesWithoutFaults: Set<ClientActivity>?
    /// True if only its pages, its counters and its programs' activities matter. See `ControlRuns`.
    var isControlRun = false
    /// True in `alerts test`, where all programs are part of a monitor. Its jobs are then its setup, and the steps wait
    /// for them.
    var isOutageTest = false
    /// The user's programs. Only a file can have them, because only the command can run them.
    package var programs: [Program] = []
    var probes: [Probe] = []
    /// The folder in which commands run. It is absolute once a file with commands or rules has been parsed.
    package var directory = ""
    /// The folders that all machines share with the user, relative to `directory`.
    var sharedFolders: [String] = []
    package var source = Source()

    /// Creates a scenario.
    public init(
        _ summary: String,
        servers: Int = 3,
        clients: Int = 0,
        datacenters: String = "",
        consulVersion: ConsulRelease? = nil,
        configuration: String = "",
        token: String = "",
        duration: Duration? = nil,
        convergenceTimeout: Duration = .seconds(120),
        @ScenarioBuilder parts: () -> [any ScenarioPart]
    ) {
        self.summary = summary
        self.servers = servers
        self.clients = clients
        self.datacenters = datacenters
        self.consulVersion = consulVersion
        self.configuration = configuration
        self.token = token
        self.duration = duration
        self.convergenceTimeout = convergenceTimeout

        for part in parts() {
            part.add(to: &self)
        }
    }
}

/// The blocks and fields of a scenario file.
extension Scenario: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "scenario",
            "A scenario",
            .text("summary", else: "", "A description in a sentence or two."),
            Field.optional(.seed("The seed for scenario run without -seed or -seeds. Default: 1.")),
            startTimeField,
            .integer("servers", in: serverRange, else: 3, "The number of servers."),
            .integer("clients", in: clientRange, else: 0, "The number of client agents."),
            .text(
                "datacenters",
                else: "",
                "Several datacenters with servers and client agents: dc1=3+2,dc2=3."
            ),
            .text("from", else: "", "A snapshot or topology file to copy, instead of servers and clients."),
            Field.optional(
                .stringEncoded(
                    "consul_version",
                    as: ConsulRelease.expectedFormat,
                    "The Consul release that the agents simulate."
                )
            ),
            .configuration("config", "Settings of the agents, as in Consul's configuration files."),
            Field<String>.text("seed_data", else: "", "A folder with the data to start from, relative to the file."),
            .value(
                "instances",
                else: .null,
                "Simulated service instances, as in the configuration's simulation { instances }."
            ),
            .text("token", else: "", "The ACL token of the steps, and of loads without their own."),
            Field.optional(.duration("duration", in: Self.durationRange, "The time at which the scenario ends.")),
            .duration(
                "convergence_timeout",
                in: Self.durationRange,
                else: .seconds(120),
                "The time within which the cluster must converge after all faults are healed."
            ),
            Field<String>.text("directory", else: "", "The folder in which commands run. Default: that of the file."),
            Field<[String]>.oneOrMore("shared_folders", "The folders that all machines share, and that stay."),
            Field.list("given", upTo: 1_000, "Setup actions, in order."),
            Field<[Program]>.list("program", upTo: Program.maxReplicas, "Your own programs."),
            Field<[Probe]>.list("probe", upTo: 100, "The probes that read their state."),
            Field<[Receiver]>.list("receiver", upTo: 100, "Webhook receivers, whose calls conditions can count."),
            PrometheusSettings.field,
            Field.list("load", upTo: 100, "Simulated clients."),
            Field.list("step", upTo: 10_000, "The steps."),
            Field.list("expect", upTo: 100, "The expectations."),
            make: {
                summary,
                seed,
                startTime,
                servers,
                clients,
                datacenters,
                copyOf,
                release,
                config,
                seedData,
                instances,
                token,
                duration,
                convergenceTimeout,
                directory,
                sharedFolders,
                given,
                programs,
                probes,
                receivers,
                prometheus,
                loads,
                steps,
                assertions in
                var scenario = Scenario(
                    summary,
                    servers: servers,
                    clients: clients,
                    datacenters: datacenters,
                    consulVersion: release,
                    configuration: config,
                    token: token,
                    duration: duration,
                    convergenceTimeout: convergenceTimeout
                ) {}

                scenario.seed = seed
                scenario.startTime = startTime
                scenario.copyOf = copyOf
                scenario.seedData = seedData

                if instances != .null, !config.isEmpty, JSONValue.reading(Array(config.utf8)) == nil {
                    throw FakeConsulError("must be a block if the scenario has instances", field: "config")
                }

                scenario.instances = instances
                var names: Set<String> = []
                if let index = scenario.instanceGroups.firstIndex(where: { !names.insert($0.name).inserted }) {
                    throw FakeConsulError("duplicate name in this datacenter", field: "instances[\(index)]")
                }

                scenario.directory = directory
                scenario.sharedFolders = sharedFolders
                scenario.given = given
                scenario.programs = programs
                scenario.probes = probes
                scenario.receivers = receivers
                scenario.prometheus = prometheus
                scenario.loads = loads
                scenario.steps = steps
                scenario.expectations = assertions
                return scenario
            }
        ) {
            (
                $0.summary,
                $0.seed,
                $0.startTime,
                $0.servers,
                $0.clients,
                $0.datacenters,
                $0.copyOf,
                $0.consulVersion,
                $0.configuration,
                $0.seedData,
                $0.instances,
                $0.token,
                $0.duration,
                $0.convergenceTimeout,
                $0.directory,
                $0.sharedFolders,
                $0.given,
                $0.programs,
                $0.probes,
                $0.receivers,
                $0.prometheus,
                $0.loads,
                $0.steps,
                $0.expectations
            )
        }
    ]

    private static let startTimeField: Field<Instant?> = .optional(
        Field<String>.text("start_time", "The date and time at which a run starts. Default with programs: the present.")
            .converted(parseStartTime, back: { Timestamp.rfc3339(nanoseconds: $0.nanoseconds) })
    )

    /// The years 2000 to 2089.
    package static let startTimes =
        Instant(nanoseconds: 946_684_800_000_000_000)..<Instant(nanoseconds: 3_786_912_000_000_000_000)

    @Sendable package static func parseStartTime(_ text: String) throws -> Instant {
        guard let time = (try? Timestamp.parseRFC3339(text)).map(Instant.init(nanoseconds:)), startTimes.contains(time)
        else {
            throw FakeConsulError(
                "must be a time such as 2030-12-31T23:59:00Z, in the years 2000 to 2089",
                field: "start_time"
            )
        }
        return time
    }

    /// The `instances` blocks. Those of one service in several datacenters get names such as `web@dc2`.
    var instanceGroups: [(name: String, value: JSONValue)] {
        let blocks = instances.elements.isEmpty ? [instances] : instances.elements
        let blocksByName = Dictionary(grouping: blocks) { $0.text("name") }
        return blocks.map { block in
            let isQualified = blocksByName[block.text("name")]?.count != 1 && block["datacenter"] != nil
            let keys = isQualified ? ["name", "datacenter"] : ["name"]
            return (
                keys.map(block.text).joined(separator: "@"), .object(block.members.filter { !keys.contains($0.name) })
            )
        }
    }

    /// The settings of the agents, with the instances.
    package var settings: String {
        if instances == .null {
            return configuration
        }

        let machines = ownMachinesOfInstances
        let groups = instanceGroups.map { name, block in
            let agents = machines[name]?.map { "c\($0)" }.joined(separator: ",")
            return (
                name: name, value: agents.map { JSONValue.object(block.members + [("agent", .string($0))]) } ?? block
            )
        }
        let config = JSONValue.reading(Array(configuration.utf8)) ?? .object([])
        return config.changing(["simulation", "instances"]) { configured in
            .object(groups.filter { configured[$0.name] == nil } + configured.members)
        }.compact
    }

    package static let serverRange = 1...9
    package static let clientRange = 0...10_000
    /// The least time for which a scenario without a `duration` goes on after its last step.
    static let timeAfterSteps = Duration.seconds(60)
    package static let durationRange = Duration.seconds(1)...Duration.seconds(604_800)
}

extension Field<String> {
    /// An object, stored as JSON, or a string of HCL or JSON.
    fileprivate static func configuration(_ name: String, _ summary: String) -> Self {
        let value = Field<JSONValue>.value(name, else: .null, summary)
        return value.converted { json in
            switch json {
            case .null: ""
            case .string(let text): text
            default: json.prettyJSON
            }
        } back: { text in
            if text.isEmpty {
                return .null
            }
            if case .object(let members)? = JSONValue.reading(Array(text.utf8)) {
                return .object(members)
            }

            return .string(text)
        }
    }
}

// MARK: Swift

/// A part of a scenario: a `Given`, `Load`, `Receiver`, `Step` or `Expect`.
public protocol ScenarioPart: Sendable {
    /// Adds the part to a scenario.
    func add(to scenario: inout Scenario)
}

extension Given: ScenarioPart {
    /// Appends the setup action to the scenario.
    public func add(to scenario: inout Scenario) {
        scenario.given.append(self)
    }
}

extension Load: ScenarioPart {
    /// Appends the load to the scenario.
    public func add(to scenario: inout Scenario) {
        scenario.loads.append(self)
    }
}

extension Step: ScenarioPart {
    /// Appends the step to the scenario.
    public func add(to scenario: inout Scenario) {
        scenario.steps.append(self)
    }
}

extension Expect: ScenarioPart {
    /// Appends the expectation to the scenario.
    public func add(to scenario: inout Scenario) {
        scenario.expectations.append(self)
    }
}

/// Collects the parts of a scenario.
@resultBuilder public enum ScenarioBuilder {
    /// Accepts a single part.
    public static func buildExpression(_ part: any ScenarioPart) -> [any ScenarioPart] {
        [part]
    }

    /// Combines the parts of a block, in order.
    public static func buildBlock(_ parts: [any ScenarioPart]...) -> [any ScenarioPart] {
        parts.flatMap { $0 }
    }

    /// Supports `for` loops.
    public static func buildArray(_ parts: [[any ScenarioPart]]) -> [any ScenarioPart] {
        parts.flatMap { $0 }
    }

    /// Supports `if` without `else`.
    public static func buildOptional(_ parts: [any ScenarioPart]?) -> [any ScenarioPart] {
        parts ?? []
    }

    /// Supports the first branch of `if` and `switch`.
    public static func buildEither(first: [any ScenarioPart]) -> [any ScenarioPart] {
        first
    }

    /// Supports the other branches of `if` and `switch`.
    public static func buildEither(second: [any ScenarioPart]) -> [any ScenarioPart] {
        second
    }
}
