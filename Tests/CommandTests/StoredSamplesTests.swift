// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import Scenarios
@testable import fake_consul

/// The files that a build of each version has written. `expected.json` has that build's own responses.
private struct StoredSample {
    let path: String
    let expected: JSONValue

    init(_ version: BinaryVersion) throws {
        let name = "fixtures/stored/\(version.rawValue)"
        path = SourceFile.root + "/" + name
        expected = try require(
            JSONValue.reading(Array(SourceFile.text(at: name + "/expected.json").utf8)),
            "write the samples with Tests/Contract/record_stored_data.py BINARY \(name)"
        )
    }

    func bytes(of name: String) throws -> [UInt8] {
        try require(Files.read(path + "/" + name))
    }

    func configuration(of name: String) throws -> AgentConfiguration {
        try load(json: [require(expected.at("/configurations/" + name)).orderedJSON]).configuration
    }

    /// The time at which the sample was written. Its certificates and checks are valid then.
    func time() throws -> Instant {
        try Recording(bytes(of: "copy.simrec")).origin.now + .seconds(4 * 3600)
    }

    func token() throws -> String {
        try require(expected.at("/configurations/server/acl/tokens/initial_management")).text
    }

    /// Compares an agent's responses with a group of the expected ones.
    func expectResponses(_ group: String, of world: TestWorld, at agent: String? = nil) throws {
        let responses = try require(expected[group]).members
        expect(!responses.isEmpty)
        for (target, body) in responses {
            let actual = try read(target, of: world, at: agent)
            expectEqual(actual?.canonicalText, body.canonicalText, target)
        }
    }

    func read(_ target: String, of world: TestWorld, at agent: String? = nil) throws -> JSONValue? {
        let name = agent ?? world.cluster.agents[0].name
        return try world.send("GET", target, at: name, as: token()).response.flatMap { JSONValue.reading($0.body) }
    }
}

/// Every release opens the data of all earlier ones.
struct StoredSamplesTests {
    private let folder: TemporaryDirectory = TemporaryDirectory()

    private func copy(_ name: String, of sample: StoredSample) throws {
        try FileManager.default.copyItem(atPath: sample.path + "/" + name, toPath: folder.path + "/" + name)
    }

    private func directories(_ name: String) throws -> [DataDirectory] {
        let members: [String] = name == "cluster" ? ["/s1", "/s2", "/s3", "/c1"] : [""]
        return try DataDirectory.open(members.map { folder.path + "/" + name + $0 })
    }

    private func start(_ name: String, of sample: StoredSample) throws -> TestWorld {
        let directories = try directories(name)
        defer { directories.forEach { $0.close() } }

        let ids = try directories.map { try $0.nodeID { "" } }
        var plan = WorldPlan(try sample.configuration(of: name), seed: 1, nodeIDs: ids)
        for (index, directory) in directories.enumerated() {
            plan.agents[index].registrations = try directory.registrations()
            if plan.agents[index].identity.isServer {
                plan.agents[index].durable = try directory.openRaft()
                expectEqual(directory.droppedLogBytes, 0)
            }
        }

        let world = TestWorld(plan, now: try sample.time())
        world.advance(by: .seconds(30))
        return world
    }

    private func contents() -> [String: [UInt8]] {
        let names = FileManager.default.subpaths(atPath: folder.path) ?? []
        return Dictionary(uniqueKeysWithValues: names.map { ($0, folder.content($0)) })
    }

    @Test(arguments: BinaryVersion.allCases)
    func serverDirectory_hasAllItsData_beforeAndAfterItsConversion(version: BinaryVersion) throws {
        let sample = try StoredSample(version)
        try copy("server", of: sample)
        try expectEqual(RaftFiles.version(of: folder.path + "/server/raft"), version)

        for round in 0..<3 {
            // A conversion can be interrupted between the snapshot and the log.
            if round == 2 {
                folder.write(try sample.bytes(of: "server/raft/log"), to: "server/raft/log")
            }

            let world = try start("server", of: sample)
            try sample.expectResponses("servers", of: world)
            try sample.expectResponses("agent", of: world)
            try expectEqual(RaftFiles.version(of: folder.path + "/server/raft"), .current)
        }
    }

    @Test(arguments: BinaryVersion.allCases)
    func clusterDirectory_hasAllItsData(version: BinaryVersion) throws {
        let sample = try StoredSample(version)
        try copy("cluster", of: sample)
        let world = try start("cluster", of: sample)
        try sample.expectResponses("cluster", of: world, at: "c1")

        // A write can be in flight.
        expect(world.wait { Set(world.cluster.digests).count == 1 })
    }

    @Test(arguments: BinaryVersion.allCases)
    func wipe_deletesTheStoredServices_butNoOtherFile(version: BinaryVersion) throws {
        try copy("cluster", of: StoredSample(version))
        folder.write([1], to: "cluster/c1/services/notes")
        try directories("cluster").forEach { try $0.wipe() }
        try expectEqual(Files.names(in: folder.path + "/cluster/c1/services"), ["notes"])
    }

    @Test(arguments: ["log", "snapshot"])
    func newerFormat_isRejected_andNoDirectoryChanges(name: String) throws {
        try copy("cluster", of: StoredSample(.v4))
        let current = BinaryVersion.current.rawValue
        folder.write(Array("fake-consul raft \(name) \(current + 1)\nfuture".utf8), to: "cluster/s3/raft/" + name)

        let before = contents()
        let error = #expect(throws: IOError.self) { try directories("cluster") }
        expect(
            error?.message ?? "",
            contains: "has format \(current + 1), but this release of fake-consul reads formats 4 to \(current)"
        )
        expect(contents() == before)
    }

    @Test(arguments: BinaryVersion.allCases)
    func snapshot_restoresAllItsData(version: BinaryVersion) throws {
        let sample = try StoredSample(version)
        let configuration = try sample.configuration(of: "server")
        let world = TestWorld(WorldPlan(configuration, seed: 1), now: try sample.time())
        world.advance(by: .seconds(30))

        let headers: [(String, String)] = [("X-Consul-Token", try sample.token())]
        let id = world.submit("PUT", "/v1/snapshot", headers: headers, body: try sample.bytes(of: "state.snap"))
        expectEqual(world.takeResponse(to: id, within: .seconds(10))?.response.status, .ok)
        try sample.expectResponses("servers", of: world)
    }

    @Test(arguments: BinaryVersion.allCases)
    func savedFolder_loadsAllItsRecords(version: BinaryVersion) throws {
        let sample = try StoredSample(version)
        let configuration = try AgentConfiguration.development(
            "",
            simulation: ["seed_data": .string(sample.path + "/saved")],
            readSeedData: ConfigurationLoader.seedData
        )
        let world = TestWorld(WorldPlan(configuration, seed: 1), now: try sample.time())

        let fields: [(target: String, names: [String])] = [
            ("/v1/kv/?recurse", ["Key", "Value", "Flags"]),
            ("/v1/health/node/old", ["CheckID", "Status", "Output"]),
            ("/v1/config/service-defaults", ["Name", "Protocol"]),
            ("/v1/acl/policies", ["ID", "Name"]),
            ("/v1/acl/roles", ["ID", "Policies"]),
            ("/v1/acl/tokens", ["SecretID", "Roles"]),
            ("/v1/agent/services", ["ID", "Port", "Meta"]),
            ("/v1/agent/checks", ["CheckID", "Status"]),
        ]
        for (target, names) in fields {
            func rows(_ response: JSONValue) -> [String] {
                let records: [JSONValue] = response.elements + response.members.map(\.value)
                return records.map { record in names.map { record[$0]?.canonicalText ?? "" }.joined() }.sorted()
            }

            let expected = try require(sample.expected["servers"]?[target] ?? sample.expected["agent"]?[target])
            try expectEqual(rows(require(sample.read(target, of: world))), rows(expected), target)
        }
    }

    @Test(arguments: BinaryVersion.allCases)
    func scenarioAndSchedule_keepTheirFaults(version: BinaryVersion) throws {
        let sample = try StoredSample(version)
        let scenario = String(decoding: try sample.bytes(of: "scenario.hcl"), as: UTF8.self)
        try expectEqual(Scenario(parsing: scenario).text, scenario)

        let schedule = String(decoding: try sample.bytes(of: "schedule.json"), as: UTF8.self)
        try expectEqual(RunSchedule(parsing: schedule, at: "schedule").text, schedule)
    }

    /// The replay may differ from the recorded run, because a release can simulate differently.
    @Test(arguments: BinaryVersion.allCases, ["server", "cluster", "copy", "joined"])
    func recording_hasItsRequests_andReplaysWithItsData(version: BinaryVersion, name: String) throws {
        let sample = try StoredSample(version)
        let recording = try Recording(sample.bytes(of: name + ".simrec"))
        expectEqual(recording.version, version)
        expectNil(recording.truncation)

        var lines = recording.inputLines()[...]
        for request in try require(sample.expected.at("/requests/" + name)).elements {
            let text = SecretFilter().hide(in: request.text)
            lines = lines.drop { !$0.contains(": " + text) }
            expect(lines.popFirst() != nil, "\(text) is missing")
        }

        let replay = try Replay(recording)
        while try replay.step() {}
        // Only the cluster's recording writes its key. The others start with it.
        let key = KVKey(name == "cluster" ? "first" : "old/lock")
        expect(replay.world.cluster.serverAgents[0].server?.store.kv.pairs[key] != nil)
    }

    @Test(.liveOverlapping) func replayOfAnEarlierRelease_listsItsInputs_andTheFirstDifference() async throws {
        let outcome = try await BuiltCommand.run(["replay", StoredSample(.v4).path + "/cluster.simrec"])
        expectEqual(outcome.verdict, .failed, outcome.errors)
        for text in ["Recorded inputs:", "s1: PUT /v1/kv/first (1 byte)", "sim: heal", "query for app.service.consul"] {
            expect(outcome.output, contains: text)
        }
        expect(outcome.output, contains: "after the start, between the cluster's start and input ")
    }
}
