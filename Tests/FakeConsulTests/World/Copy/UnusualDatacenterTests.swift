// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Copies a real datacenter whose catalog has unusual records (`fixtures/unusual-datacenter`).
struct UnusualDatacenterTests {
    private static let sources = ["snapshot", "responses", "topology"]

    private func copy(from source: String) throws -> DatacenterCopy {
        if source == "responses" {
            let text = SourceFile.text(at: "fixtures/unusual-datacenter/responses.json")
            let recorded = try JSONValue(parsing: Array(text.utf8))
            var responses = DatacenterCopy.Responses()
            responses.peers = recorded.list("status/peers")
            responses.preparedQueries = recorded.list("query")
            responses.nodes = recorded.list("catalog/nodes")
            responses.checks = recorded.list("health/state/any")
            responses.instances = recorded.members.filter { $0.name.hasPrefix("health/service/") }
                .flatMap(\.value.elements)
            return try DatacenterCopy(responses)
        }

        let copy = try DatacenterSource.read(SourceFile.path(of: "fixtures/unusual-datacenter/state.snap"))
        return source == "snapshot" ? copy : try DatacenterCopy(file: Array(copy.topology.prettyJSON.utf8))
    }

    @Test(arguments: sources)
    func copy_hasEveryRecord_andOnlyTheRaftPeerAsAServer(source: String) throws {
        let world = TestWorld(try DatacenterCopyTests.plan(copy(from: source)))
        expectEqual(world.world.startError, nil)
        world.advance(by: .seconds(200))

        func nodes(_ path: String) throws -> [String] {
            try world.json("GET", "/v1/" + path, at: "server-1").elements.map { $0.text("Node") }
        }
        expectEqual(try nodes("status/peers").count, 1)
        expectEqual(try nodes("catalog/nodes").count, 13)
        expectEqual(try nodes("catalog/service/consul"), ["app-1", "app-2", "monitor", "server-1"])
        expectEqual(try nodes("catalog/service/db"), ["label", "odd name/é", "weights"])
        expectEqual(try nodes("catalog/service/big-port"), ["app-1"])
        expectEqual(try nodes("catalog/nodes?node-meta=example.test/zone:a"), ["label"])
        expectEqual(try nodes("catalog/nodes?node-meta=example.test/zone:b"), ["app-2"])
    }

    @Test func servicesAtOneEndpoint_areOneProcess() throws {
        let services = ["shop", "stats"].map {
            #"{"Service": "\#($0)", "Port": 80, "Checks": [{"CheckID": "\#($0)", "Status": "passing"}]}"#
        }
        let file = #"{"Nodes": [{"Node": "a", "Role": "server", "Services": [\#(services.joined(separator: ","))]}]}"#
        let world = TestWorld(try DatacenterCopyTests.plan(DatacenterCopy(file: Array(file.utf8))))
        func addresses() throws -> [String?] {
            world.advance(by: .seconds(40))
            let lists = try ["shop", "stats"].map { name in
                try world.json("GET", "/v1/health/service/\(name)?passing", at: "a").elements
                    .map { $0["Service"]?.text("Address") }
            }
            expectEqual(lists[0], lists[1])
            return lists[0]
        }

        try expectEqual(addresses(), [""])
        let crash = try world.inject(.crash("stats/a"))
        try expectEqual(addresses(), [])
        world.undo(crash)
        try world.inject(.deploy("shop"))
        try expectEqual(addresses().map { $0?.isEmpty }, [false])
        for count in [2, 0] {
            try world.inject(.scale("stats", to: count))
            try expectEqual(addresses().count, count)
        }
    }

    @Test(arguments: ["snapshot", "responses"])
    func notes_listEveryChange(source: String) throws {
        expectEqual(
            try copy(from: source).notes,
            [
                "External nodes keep their real addresses, so a client can reach the real service.",
                "Kubernetes pods can't be failed, and keep their real addresses. "
                    + #"Their nodes: "k8s-sync", "pool-1-virtual"."#,
                #"Instances with a port outside 0 to 65535 have no port: "app-1/big-port"."#,
                #"Checks with an unknown status have the status warning: "app-1/odd"."#,
                "Prepared queries that fake-consul can't read are not copied. The source has 1.",
            ]
        )
    }

    @Test(arguments: [
        (#"{"kind":"crash","selector":"cart"}"#, "Kubernetes pods"),
        (#"{"kind":"crash","selector":"machine:pool-1-virtual"}"#, "Kubernetes pods"),
        (#"{"kind":"scale","service":"shop","count":0}"#, "Kubernetes pods"),
        (#"{"kind":"crash","selector":"db"}"#, "external nodes"),
    ])
    func fault_saysWhatCannotBeFailed(fault: String, subject: String) throws {
        let world = RecordedWorld(try DatacenterCopyTests.plan(copy(from: "snapshot")))
        let response = try require(world.send("POST", "/sim/v1/faults", fault))
        expect(String(decoding: response.body, as: UTF8.self), contains: subject + " can't be failed")
    }

    @Test func notes_areReported_whenASourceIsLoaded() throws {
        let folder = TemporaryDirectory()
        folder.write(try copy(from: "snapshot").topology.json, to: "a.json")
        var output = ""
        _ = try DatacenterSource.load(folder.path + "/a.json") { output += $0 }
        expect(output, contains: folder.path + "/a.json: Kubernetes pods can't be failed")
    }

    // MARK: A Raft configuration that differs from the catalog

    /// Copies the snapshot of a datacenter with three servers, after changing its Raft configuration.
    private func copy(changingPeers change: (inout [SnapshotMetadata.Server]) -> Void) throws -> DatacenterCopy {
        var archive = try SnapshotArchive.read(require(Files.read(DatacenterCopyTests.snapshot())))
        archive.metadata.servers.sort { $0.id < $1.id }
        change(&archive.metadata.servers)
        return try DatacenterCopy(file: archive.bytes(modified: 0))
    }

    @Test func serversWithoutAVote_doNotCountTowardsTheQuorum() throws {
        let copy = try copy { peers in
            peers[1].suffrage = 1
            peers.removeLast()
        }
        expect(copy.notes.last ?? "", contains: #"run as client agents: "server-2", "server-3"."#)
        expectEqual(copy.servers.map(\.node.name), ["server-1"])
    }

    @Test func voterThatIsNotInTheCatalog_countsTowardsTheQuorum() throws {
        let copy = try copy { $0.append(.init(suffrage: 0, id: "gone", address: "127.0.1.9:8300")) }
        expect(copy.notes.last ?? "", contains: #"copied as failed servers: "127.0.1.9:8300"."#)
        expectEqual(copy.servers.count, 4)
    }

    @Test func sourceWithoutAQuorum_isCopied_andItsTopologyKeepsTheNote() throws {
        let copy = try copy { $0 = [$0[0], .init(suffrage: 0, id: "gone", address: "127.0.1.9:8300")] }
        expect(try require(copy.gaps.first), hasPrefix: "Servers that have failed")

        let topology = try DatacenterCopy(file: Array(copy.topology.prettyJSON.utf8))
        expect(topology.notes.contains(copy.gaps[0]))
    }
}
