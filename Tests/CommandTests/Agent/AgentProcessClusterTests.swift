// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Whole clusters as the command line starts them.
@Suite(.live)
struct AgentProcessClusterTests {
    private let folder = TemporaryDirectory()

    private func start(_ flags: [String] = []) throws -> AgentProcess {
        let all = [
            "-data-dir=\(folder.path)/data",
            "-http-port=0",
            "-dns-port=0",
            "-bind=127.0.0.1",
            "-sim-seed=7",
            "-sim-paused",
            "-sim-ready-file=\(folder.path)/ready",
        ]

        let configuration = try load(all + flags).configuration
        return try AgentProcess(configuration) { configuration }
    }

    private var ready: String { String(decoding: folder.content("ready"), as: UTF8.self) }

    private func send(
        _ method: String,
        _ target: String,
        _ body: String = "",
        to agent: Int,
        _ host: Host
    ) -> String? {
        var text: String?
        guard let request = Request(method: method, target: target, headers: [], body: Array(body.utf8)) else {
            return nil
        }

        host.send(request, to: agent) { response in
            text = response.map { String(decoding: $0.body.filter { $0 != 0x0a }, as: UTF8.self) }
        }

        // Time for the calls between agents.
        if text == nil {
            host.clock.advance(.by(.seconds(1))) { _ in }
        }

        return text
    }

    @Test func agents_keepTheirDataApart() throws {
        let first = try start(["-sim-datacenters=dc1=1,dc2=1"])
        expectEqual(send("PUT", "/v1/kv/k", "one", to: 0, first.host), "true")
        expectEqual(send("PUT", "/v1/kv/k", "two", to: 1, first.host), "true")

        let ids = first.host.plan.agents.map(\.identity.nodeID)
        first.host.close()
        expectEqual(String(decoding: folder.content("data/s1/node-id"), as: UTF8.self), ids[0])
        expectEqual(String(decoding: folder.content("data/s1.dc2/node-id"), as: UTF8.self), ids[1])

        // A different seed does not change the stored data.
        let second = try start(["-sim-datacenters=dc1=1,dc2=1", "-sim-seed=8"])
        expectEqual(second.host.plan.agents.map(\.identity.nodeID), ids)
        expectEqual(send("GET", "/v1/kv/k?raw", to: 0, second.host), "one")
        expectEqual(send("GET", "/v1/kv/k?raw", to: 1, second.host), "two")

        second.host.close()
    }

    @Test func severalServers_resumeFromStoredData() throws {
        let flags = ["-sim-servers=3", "-hcl=performance { raft_multiplier = 1 }"]
        let first = try start(flags)
        first.host.pause()
        expectEqual(send("PUT", "/v1/kv/k", "v", to: 1, first.host), "true")

        first.host.close()
        let second = try start(flags)
        expect(!second.host.hasLeaders)

        second.host.pause()
        second.host.clock.advance(.by(.seconds(20))) { _ in }
        expect(second.host.hasLeaders)
        expectEqual(send("GET", "/v1/kv/k?raw", to: 2, second.host), "v")

        second.host.close()
    }

    @Test func loneAgent_keepsItsDataInTheDirectoryItself() throws {
        let process = try start(["-server", "-bootstrap"])
        process.host.close()
        expect(!folder.content("data/node-id").isEmpty)
        expect(!folder.content("data/raft/log").isEmpty)
    }

    @Test func wrongDefinition_endsTheAgent() throws {
        let service = #"service { name = "a" check { args = ["true"] interval = "1s" } }"#
        let process = try start(["-server", "-bootstrap", "-hcl", service])
        expectEqual(process.startBackgroundWork()?.hasPrefix(#"Failed to register service "a": "#), true)
        process.host.close()
    }

    /// `server_rejoin_age_max`
    @Test func serverThatWasOfflineTooLong_isRejected() throws {
        let first = try start(["-server", "-bootstrap"])
        try first.startFileHandling()
        first.host.close()
        try start(["-server", "-bootstrap"]).host.close()
        let path = folder.path + "/data/server_metadata.json"
        try Files.replace(path, with: Array(#"{"last_seen_unix":1700000000}"#.utf8), syncs: false)
        #expect(throws: FakeConsulError.self) { _ = try start(["-server", "-bootstrap"]) }
    }

    @Test func hostNodeID_isTheSameEachTime() throws {
        let flags = ["-disable-host-node-id=false", "-sim-seed=1"]
        let first = try start(flags)
        first.host.close()
        try Files.remove(folder.path + "/data/node-id")
        let second = try start(flags + ["-sim-seed=2"])
        expectEqual(first.host.plan.agents[0].identity.nodeID, second.host.plan.agents[0].identity.nodeID)

        second.host.close()
    }

    @Test func readyFile_isWrittenOnceThereAreLeaders() throws {
        let process = try start(["-sim-clients=1"])
        process.writeReadyFile()
        expect(ready, hasSuffix: #""leaders":{"dc1":"127.0.0.1:8300"}}"# + "\n")
        process.host.close()
    }

    @Test(arguments: [
        ("-ui", false),
        (#"-hcl=simulation { consul_version = "2.0" }"#, false),
        ("-dev", true),
        ("-sim-consul-version=2.0", true),
        ("-sim-cold-start=false", true),
        ("-hcl=simulation { seed = 1 }", true),
    ])
    func firstResponse_hasALeader_unlessTheCommandLineIsForProduction(flag: String, hasLeader: Bool) throws {
        var flags = try AgentFlags(parsing: ["-server", "-bootstrap", "-data-dir=/d", "-bind=127.0.0.1", flag])
        flags.prefersColdStart = flags.isProductionCommandLine
        let inputs = AgentConfiguration.Inputs(flags: flags, files: [], environment: TestMachine.environment)
        let world = TestWorld(WorldPlan(try AgentConfiguration.load(inputs).configuration, seed: 1))
        try expectEqual(world.json("/v1/status/leader").text.isEmpty, !hasLeader)

        world.advance(by: .seconds(15))
        try expectEqual(world.json("/v1/status/leader").text, "127.0.0.1:8300")
    }

    @Test func readyFile_ofAColdStart_isWrittenImmediately() throws {
        let process = try start(["-sim-servers=3", "-sim-cold-start"])
        process.writeReadyFile()
        expect(ready, hasSuffix: #""leaders":{"dc1":""}}"# + "\n")
        process.host.close()
    }

    @Test func readyFile_thatCannotBeWritten_isRejectedImmediately() throws {
        let path = "\(folder.path)/none/ready"
        var errorMessage = ""
        do {
            _ = try start(["-sim-ready-file=\(path)"])
        } catch let error as FakeConsulError {
            errorMessage = error.description
        }

        expectEqual(errorMessage, "Failed to write the ready file: open \(path): no such file or directory")
        // Nothing was started.
        try expect(Files.names(in: folder.path).isEmpty)
    }

    @Test func readyFile_thatCannotBeWrittenAnyMore_endsTheProcess() throws {
        let process = try start()
        try Files.makeDirectories(folder.path + "/ready", mode: 0o755)
        process.writeReadyFile()
        expectEqual(process.exitStatus, 1)
        process.host.close()
    }

    @Test func definitions_areRegistered_andDoNotAgeInThePast() throws {
        let service = #"service { name = "web" check { ttl = "10s" status = "passing" } }"#
        let process = try start(["-sim-clients=1", "-hcl", service])
        let response = send("GET", "/v1/health/service/web?passing", to: 0, process.host)
        expectEqual(response?.contains(#""Service":"web""#), true, "\(response ?? "none")")
        process.host.close()
    }
}
