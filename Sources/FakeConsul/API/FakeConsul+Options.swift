// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The settings of a simulation.
    ///
    /// ```swift
    /// let consul = try await FakeConsul.start(.init(servers: 3, instances: ["web": 2], acl: .denyByDefault))
    /// ```
    ///
    /// The servers of a cluster are named `s1`, `s2` and so on, and its client agents `c1`, `c2` and so on. Outside the
    /// first datacenter, names end with the datacenter: `s1.dc2`.
    public struct Options: Sendable {
        /// The number of servers. Nil for one, unless ``configuration`` or ``datacenters`` says otherwise.
        public var servers: Int?
        /// The number of client agents, all in the first datacenter.
        public var clients: Int?
        /// The name of the first datacenter. Nil for `dc1`, unless another option names it.
        public var datacenter: String?
        /// The numbers of servers and client agents in each datacenter, instead of ``servers`` and ``clients``.
        public var datacenters: [(name: String, size: Datacenter)]
        /// The path of a Consul snapshot or a topology file, instead of ``servers`` and ``clients``. The simulation is
        /// then a copy of that datacenter, with its nodes, services and data.
        ///
        /// If the source has ACLs, so does the copy, and ``FakeConsul/managementToken`` has all permissions. The
        /// source's tokens get new secrets, and agents serve only requests for `localhost` or a loopback address. To
        /// change that, set `keep_tokens` or `allow_remote` in the `simulation` stanza of ``configuration``.
        public var copyOf: String?
        /// The number of simulated instances to run for each service, such as `["web": 5, "db": 2]`. They serve
        /// requests and can fail. A name such as `"web@dc2"` places them in another datacenter than the first.
        public var instances: KeyValuePairs<String, Int>
        /// The ACL mode: disabled, or enabled with a default policy.
        public var acl: ACLMode
        /// True if every agent also serves HTTPS, on a free port, with a certificate for `localhost` and `127.0.0.1`.
        /// Give your client ``FakeConsul/httpsAddress`` and ``FakeConsul/caCertificate``. This needs OpenSSL.
        ///
        /// To use your own certificate instead, set `ports.https` and `tls` in ``configuration``.
        public var https: Bool
        /// Consul agent configuration in HCL or JSON, applied on top of the `-dev` defaults.
        ///
        /// Settings apply to every agent, but services and checks only to the first one. A cluster of several agents
        /// uses production timings, including Consul's default `raft_multiplier` of 5.
        ///
        /// This can be the file of a production server or client agent. It then sets the size of the cluster, and its
        /// paths, addresses and certificates are replaced, as a line on standard error reports.
        public var configuration: String
        /// The path of a folder with service definitions, configuration files and the output of `consul kv export`.
        /// The cluster starts with that data, and ``FakeConsul/reset()`` returns to it.
        public var seedData: String?
        /// The port of ``FakeConsul/address``, for a client whose port is fixed; 0 for any free port. The other agents
        /// always get free ports.
        public var port: Int
        /// The random seed. Nil for the environment variable `FAKE_CONSUL_SEED` if it is set, or else a new seed.
        public var seed: UInt64?
        /// The Consul release to simulate; nil for the default, or for that of the datacenter to copy.
        public var consulVersion: ConsulRelease?
        /// True to start before the agents have found each other and elected a leader.
        public var startsCold: Bool
        /// How the clock moves at first. With a manual clock, the same seed and the same calls give the same trace.
        public var clock: ClockMode
        /// The path of a file to record the run to, for `fake-consul replay`. A reset truncates the file.
        public var recordingFile: String?
        /// A directory in which `withFakeConsul` and the test integrations record each run to a new file. Nil for the
        /// environment variable `FAKE_CONSUL_RECORDINGS`. If neither is set, nothing is recorded.
        public var recordingDirectory: String?
        /// True if agents collect logs and metrics inside `simulate`, which takes time. Otherwise, a request for them
        /// fails the run. Outside `simulate`, agents always collect them.
        public var simulatesTelemetry: Bool

        /// Creates options. The defaults describe a single agent, like `consul agent -dev`.
        public init(
            servers: Int? = nil,
            clients: Int? = nil,
            datacenter: String? = nil,
            datacenters: KeyValuePairs<String, FakeConsul.Datacenter> = [:],
            copyOf: String? = nil,
            instances: KeyValuePairs<String, Int> = [:],
            acl: FakeConsul.ACLMode = .disabled,
            https: Bool = false,
            configuration: String = "",
            seedData: String? = nil,
            port: Int = 0,
            seed: UInt64? = nil,
            consulVersion: ConsulRelease? = nil,
            startsCold: Bool = false,
            clock: FakeConsul.ClockMode = .running(),
            recordingFile: String? = nil,
            recordingDirectory: String? = nil,
            simulatesTelemetry: Bool = false
        ) {
            self.servers = servers
            self.clients = clients
            self.datacenter = datacenter
            self.datacenters = datacenters.map { (name: $0.key, size: $0.value) }
            self.copyOf = copyOf
            self.instances = instances
            self.acl = acl
            self.https = https
            self.configuration = configuration
            self.seedData = seedData
            self.port = port
            self.seed = seed
            self.consulVersion = consulVersion
            self.startsCold = startsCold
            self.clock = clock
            self.recordingFile = recordingFile
            self.recordingDirectory = recordingDirectory
            self.simulatesTelemetry = simulatesTelemetry
        }
    }

    /// The size of a datacenter. An integer literal is a number of servers.
    public struct Datacenter: Sendable, Equatable, ExpressibleByIntegerLiteral {
        /// The number of servers.
        package var servers: Int
        /// The number of client agents.
        package var clients: Int

        /// Creates a datacenter with the given numbers of servers and client agents.
        public init(servers: Int, clients: Int = 0) {
            self.servers = servers
            self.clients = clients
        }

        /// Creates a datacenter that has only servers.
        public init(integerLiteral servers: Int) {
            self.init(servers: servers)
        }
    }

    /// A cluster's ACL mode. If ACLs are enabled, ``FakeConsul/managementToken`` has all permissions.
    ///
    /// The first of ``Options/datacenters`` is the primary, and the others replicate its policies and tokens.
    public enum ACLMode: Hashable, Sendable {
        /// ACLs are off, unless the configuration enables them.
        case disabled
        /// ACLs are on, and permit everything that no rule denies.
        case allowByDefault
        /// ACLs are on, and deny everything that no rule permits, as Consul recommends for production.
        case denyByDefault
    }

    /// The secret of the management token if ``Options/acl`` enables ACLs. The agents use it for their own requests
    /// and for DNS.
    public static let managementToken = ACLToken.simulationSecret

    /// How virtual time passes.
    public enum ClockMode: Hashable, Sendable {
        /// The clock follows real time, at a rate of 0.001 to 1,000,000 virtual seconds per real second.
        case running(rate: Double = 1)
        /// The clock moves only when the test advances it or waits for a condition. Agents still respond to requests,
        /// except those that wait for time to pass, such as blocking queries.
        case manual
        /// A manual clock that the test's tasks follow without a change to their code: `Task.sleep`, `Date()`,
        /// `ContinuousClock` and `SuspendingClock` use virtual time. A sleep of the test's own task advances the clock.
        ///
        /// It needs Linux, the product `FakeConsulSystemClocks`, and `withFakeConsul` or the trait. Detached tasks,
        /// and the timers of Dispatch, SwiftNIO and `URLSession`, stay in real time.
        case virtual
    }
}

extension FakeConsul.Options {
    /// Returns the configuration that all agents start from.
    ///
    /// - Parameter defaults: settings in HCL or JSON that `configuration` overrides.
    func agentConfiguration(defaults: String = "") throws(FakeConsulError) -> AgentConfiguration {
        let datacenterSizes = datacenters.map { (name: $0, value: JSONValue.string("\($1.servers)+\($1.clients)")) }
        let instanceCounts = instances.map { "\($0)=\($1)" }.joined(separator: ",")

        var simulation: [String: ConfigurationTree.Value] = [:]
        simulation["servers"] = servers.map { .int($0) }
        simulation["clients"] = clients.map { .int($0) }
        simulation["datacenters"] = datacenters.isEmpty ? nil : .value(.object(datacenterSizes))
        simulation["from"] = copyOf.map { .string($0) }
        simulation["seed_data"] = seedData.map { .string($0) }
        simulation["instance_counts"] = instances.isEmpty ? nil : .string(instanceCounts)
        simulation["consul_version"] = consulVersion.map { .string($0.description) }
        let defaultPolicy = acl == .denyByDefault ? "deny" : "allow"
        simulation["acl"] = acl == .disabled ? nil : .string(defaultPolicy)
        simulation["cold_start"] = startsCold ? .bool(true) : nil
        simulation["paused"] = clock.isPaused ? .bool(true) : nil
        simulation["record"] = recordingFile.map { .string($0) }

        let name = datacenter.map { JSONValue.object([("datacenter", .string($0))]).orderedJSON }
        do throws(FormatError) {
            return try .development(
                configuration,
                defaults: [defaults, https ? "ports { https = 0 }" : "", name ?? ""],
                simulation: simulation,
                readDatacenter: DatacenterSource.readPrintingNotes,
                readSeedData: ConfigurationLoader.seedData,
                onSite: { ConfigurationLoader.printOnce($0.summary) }
            )
        } catch {
            throw FakeConsulError(error.message)
        }
    }

    /// Returns new certificates if the options ask for HTTPS.
    func makeCertificates(for plan: WorldPlan) throws(IOError) -> LoopbackCertificates? {
        guard https else { return nil }

        do throws(CryptoError) {
            // Apple's platforms reject a certificate that is valid for more than 825 days.
            let datacenters = plan.agents.map(\.identity.datacenter).unique
            return try LoopbackCertificates(datacenters: datacenters, now: WallClock().now, days: 365)
        } catch {
            throw IOError(error.message)
        }
    }

    /// Returns the options for a test, with a new file in the recording directory if there is one.
    func recording(_ test: TestName) -> Self {
        guard recordingFile == nil, let directory = recordingDirectory ?? Environment["FAKE_CONSUL_RECORDINGS"] else {
            return self
        }

        let name = String(test.baseName.prefix(60).map { $0.isLetter || $0.isNumber ? $0 : "_" })
        var options = self
        options.recordingFile =
            "\(directory)/\(name)-\(hexadecimal(SystemRandomNumberGenerator.seed()).prefix(8)).simrec"
        return options
    }
}
