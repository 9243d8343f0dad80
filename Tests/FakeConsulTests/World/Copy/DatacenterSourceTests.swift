// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import Scenarios

/// Tests how snapshots and topology files are read, and where a copy can be used.
struct DatacenterSourceTests {
    let snapshot = DatacenterCopyTests.snapshot()

    private func errorMessage(reading file: [UInt8]) -> String {
        do {
            _ = try DatacenterCopy(file: file)
            return "no error"
        } catch {
            return error.message
        }
    }

    // MARK: Snapshots

    @Test func truncatedSnapshot_isRejected() throws {
        let file = try require(Files.read(snapshot))
        for count in [2, 100, file.count / 2, file.count - 1] {
            expect(errorMessage(reading: Array(file.prefix(count))), hasPrefix: "the snapshot is incomplete or corrupt")
        }

        expectEqual(errorMessage(reading: []), "the file is empty")
        expectEqual(errorMessage(reading: Array("servers = 3".utf8)), "neither a Consul snapshot nor a topology file")
    }

    @Test func enterpriseSnapshot_isRejected() throws {
        var archive = try SnapshotArchive.read(require(Files.read(snapshot)))
        archive.state += [65, 0xc0]
        expect(errorMessage(reading: archive.bytes(modified: 0)), contains: "is a Consul Enterprise log entry")
    }

    // MARK: Topology files

    @Test func topology_hasNoSecrets_andDescribesTheSameDatacenter() throws {
        let text = try DatacenterSource.read(snapshot).topology.prettyJSON
        for secret in ["aaaaaaaa-", "greeting", "http://", "Output", "local_connect_timeout_ms"] {
            expect(!text.contains(secret), secret)
        }

        let copy = try DatacenterCopy(file: Array(text.utf8))
        expectEqual(copy.topology.prettyJSON, text)

        let original = TestWorld(try DatacenterCopyTests.plan())
        let world = TestWorld(try DatacenterCopyTests.plan(copy))
        for service in ["web", "api", "api-sidecar-proxy", "billing", "cache", "cron", "db", "egress"] {
            let name = service + ".service.consul"
            let answers = [original, world].map { $0.queryDNS(name, .srv, at: "app-1")?.answers.sorted() }
            expectEqual(answers[0], answers[1], service)
        }
    }

    @Test func failedServer_ofATopology_staysInTheRaftGroup() throws {
        let copy = try DatacenterCopy(file: Self.topologyWithFailedServer)
        let world = TestWorld(try DatacenterCopyTests.plan(copy))
        expectEqual(world.world.startError, nil)

        world.advance(by: .seconds(300))
        expectEqual(try world.json("GET", "/v1/status/peers", at: "a").elements.count, 3)
    }

    @Test func failedServer_thatAutopilotRemoves_doesNotPreventTheStart() throws {
        let copy = try DatacenterCopy(file: Self.topologyWithFailedServer)
        let world = TestWorld(try DatacenterCopyTests.plan(copy, "autopilot { cleanup_dead_servers = true }"))
        expectEqual(world.world.startError, nil)
        expectEqual(try world.json("GET", "/v1/status/peers", at: "a").elements.count, 2)
    }

    private static let topologyWithFailedServer = Array(
        """
        {"Nodes": [
          {"Node": "a", "Role": "server"},
          {"Node": "b", "Role": "server"},
          {"Node": "c", "Role": "server", "Failed": true, "Services": [{"Service": "cron"}]}
        ]}
        """.utf8
    )

    @Test func topology_mayHaveOneServer_andMixedReleases() throws {
        let file = #"{"Datacenter": "East", "Nodes": [{"Node": "only", "Role": "server", "Version": "1.9.3"}]}"#
        let copy = try DatacenterCopy(file: Array(file.utf8))
        expectEqual(copy.notes, ["Consul 1.9.3 is not supported, so 1.16.4 runs."])

        let nodes = try TestWorld(DatacenterCopyTests.plan(copy)).json("GET", "/v1/catalog/nodes", at: "only").elements
        expectEqual(nodes.map { $0.text("Node") + "." + $0.text("Datacenter") }, ["only.east"])

        let mixed = #"""
            {"Nodes": [{"Node": "a", "Role": "server", "Version": "2.0.1"}, {"Node": "b", "Version": "1.20.6-dev"}]}
            """#
        let plan = try DatacenterCopyTests.plan(DatacenterCopy(file: Array(mixed.utf8)))
        expectEqual(plan.agents.map(\.identity.release.description), ["2.0.1", "1.20.6"])
    }

    @Test(arguments: [
        (#""Role": "leader""#, #"Role must be server, client or external, not "leader""#),
        (#""Rack": "r1""#, #"json: unknown field "Rack""#),
        (#""ID": "7""#, "Bad node ID: uuid string is wrong length"),
        (#""Version": "new""#, #"Version must be like 1.22.0, not "new""#),
        (#""Version": "1.22.0+ent""#, "it runs Consul Enterprise, which can't be simulated"),
        (#""Services": {}"#, "Services must be a list"),
        (#""Services": [{"Service": "a", "Tgas": []}]"#, #"json: unknown field "Tgas""#),
        (#""Services": [{"Service": "a"}, {"Service": "A"}]"#, #"service "A": duplicate or reserved ID"#),
        (#""Services": [{"Service": "a", "Port": 70000}]"#, #"service "a": invalid port"#),
        (#""Checks": [{"CheckID": "c", "Interval": "often"}]"#, #"check "c": time: invalid duration "often""#),
        (#""Checks": [{"Name": "disk"}]"#, #"check "": missing, duplicate or reserved ID"#),
        (#""Checks": [{"CheckID": "c", "Status": "ok"}]"#, #"check "c": status must be passing, warning or critical"#),
    ])
    func invalidNode_isRejectedByName(fields: String, message: String) {
        let file = #"{"Nodes": [{"Node": "s", "Role": "server"}, {"Node": "n", \#(fields)}]}"#
        expectEqual(errorMessage(reading: Array(file.utf8)), #"node "n": "# + message)
    }

    @Test func topology_needsAQuorum_andUniqueNames() {
        expectEqual(errorMessage(reading: Array(#"{"Nodes": [{"Node": "a"}]}"#.utf8)), "it has no servers")
        let half = #"{"Nodes": [{"Node": "a", "Role": "server"}, {"Node": "b", "Role": "server", "Failed": true}]}"#
        expectEqual(errorMessage(reading: Array(half.utf8)), "too many of its servers have failed")
        expectEqual(
            errorMessage(reading: Array(#"{"Nodes": [{"Node": "a", "Role": "server"}, {"Node": "A"}]}"#.utf8)),
            #"node "A": duplicate name"#
        )
    }

    // MARK: Uses

    @Test func scenario_runsOnACopy_withACLsAndAFailedAgent() throws {
        var scenario = try Scenario(named: "leader-loss")
        scenario.copyOf = snapshot
        let run = try scenario.run(seed: 1)
        expect(run.passed, "\(run)")
        expectEqual(try Scenario(parsing: scenario.text).copyOf, snapshot)
        for report in [run.json, run.html, run.junit] {
            expect(report, contains: DatacenterCopy.reportWarning)
        }
    }

    /// The instances have different ports, and no addresses of their own.
    @Test(arguments: ["dns", "dns once", "blocking query", "traefik"])
    func callers_reachTheInstancesOfACopy(discovery: String) throws {
        let topology = """
            {"Nodes": [
              {"Node": "a", "Role": "server", "Services": [{"Service": "web", "Port": 29100}]},
              {"Node": "b", "Services": [{"Service": "web", "Port": 29101}]}
            ]}
            """
        let directory = TemporaryDirectory()
        directory.write(Array(topology.utf8), to: "topology.json")

        var scenario = try Scenario(
            parsing: """
                duration = "20s"
                load "shop" { callers = 2  service = "web"  rate = "2/s"  discovery = "\(discovery)" }
                expect { that = "errors of shop = 0" }
                """
        )
        scenario.copyOf = directory.path + "/topology.json"
        let run = try withExtendedLifetime(directory) { try scenario.run(seed: 1) }
        expect(run.passed, "\(run)")
    }

    @Test(arguments: ["Node", "node"])
    func request_namesANodeOfTheCopy_byItsAlias(key: String) throws {
        var scenario = try Scenario(
            parsing: """
                step { at = "1s"  request = "PUT /v1/catalog/deregister"  body = { \(key) = "c1" } }
                expect { always = "instances of web >= 1" }
                """
        )
        scenario.copyOf = snapshot
        let run = try scenario.run(seed: 1)
        expect(run.verdict.isFailure, "\(run)")
    }

    @Test func memoryEstimate_countsTheAgentsAndInstancesOfTheCopy() throws {
        let expected = Memory.minimumBytes(agents: 8, instancesAndClients: 15)
        let source: JSONValue = ["from": .string(snapshot)]
        let configuration = try EmbeddedTestbed.configuration(
            "",
            simulation: source,
            readDatacenter: DatacenterSource.read
        )
        expectEqual(Memory.minimumBytes(for: configuration.simulation), expected)

        var scenario = try Scenario(parsing: #"step { crash = "leader" }"#)
        scenario.copyOf = snapshot
        expectEqual(scenario.minimumMemory, expected)
    }

    @Test(.live) func swiftAPI_startsACopy() async throws {
        try await withFakeConsul(.init(copyOf: snapshot, clock: .manual)) { consul in
            expectEqual(consul.servers.map(\.name), ["server-1", "server-2", "server-3"])
            expectEqual(await consul.instances.count, 15)
        }
    }

    @Test func missingSource_isNamedInTheError() async {
        do {
            await (try FakeConsul.start(.init(copyOf: "no-such.snap"))).stop()
            Issue.record("the simulation started")
        } catch {
            expectEqual(error.description, "cannot copy no-such.snap: no such file")
        }
    }
}
