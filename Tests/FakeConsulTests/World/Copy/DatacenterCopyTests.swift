// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Compares copies of real datacenters with their sources (`fixtures/datacenters`), and injects faults into them.
struct DatacenterCopyTests {
    static let releases = ["1.16.4", "1.22.7"]
    /// The secrets of two tokens of the source.
    static let managementToken = "aaaaaaaa-0000-0000-0000-000000000001"
    static let webToken = "aaaaaaaa-0000-0000-0000-000000000002"

    static func snapshot(_ release: String = "1.22.7") -> String {
        SourceFile.path(of: "fixtures/datacenters/\(release)/state.snap")
    }

    static func plan(_ copy: DatacenterCopy? = nil, _ settings: String = "") throws -> WorldPlan {
        let copy = try copy ?? DatacenterSource.read(snapshot())
        // The recorded responses contain the source's secrets.
        let simulation: [String: ConfigurationTree.Value] = ["from": .string("source"), "keep_tokens": .bool(true)]
        let configuration = try AgentConfiguration.development(settings, simulation: simulation) { _ in copy }
        return WorldPlan(configuration, seed: 1)
    }

    // MARK: Equality with the source

    /// `Tests/EndToEnd/cluster/datacenter_copy.py` repeats this after a whole day.
    @Test(arguments: releases)
    func responses_equalThoseOfTheSource_atOnceAndLater(release: String) throws {
        let world = TestWorld(try Self.plan(DatacenterSource.read(Self.snapshot(release))))
        try expectResponses(of: release, from: world)

        world.advance(by: .seconds(200))
        try expectResponses(of: release, from: world)
    }

    @Test func responses_equalThoseOfTheSourceAgain_afterAgentsHaveRestarted() throws {
        let world = TestWorld(try Self.plan())
        try world.inject(.crash("server-3,app-1,app-2,app-3,billing"), for: .seconds(1))
        world.advance(by: .seconds(150))
        try expectResponses(of: "1.22.7", from: world)
    }

    private func expectResponses(of release: String, from world: TestWorld) throws {
        let text = SourceFile.text(at: "fixtures/datacenters/\(release)/responses.json")
        let pairs = try JSONValue(parsing: Array(text.utf8)).elements
        expectGreaterThan(pairs.count, 50)

        for pair in pairs {
            let request = try require(pair["request"])
            let recorded = try require(pair["response"])
            let path = request.text("path")
            if path.isEmpty {
                let type: DNSType = request.text("type") == "SRV" ? .srv : .a
                let answers = try require(world.queryDNS(request.text("name"), type, at: "app-1")).answers
                let expected = recorded.list("answer").map(\.shown)
                expectEqual(Self.withoutAddresses(answers), Self.withoutAddresses(expected), request.text("name"))
            } else if path != "/v1/session/list" {
                let actual = try world.json("GET", path.withToken(Self.managementToken), at: "app-1")
                expectEqual(Self.comparable(actual).orderedJSON, Self.comparable(recorded).orderedJSON, path)
            }
        }
    }

    private static func withoutAddresses(_ answers: [String]) -> [String] {
        answers.map { answer in
            let words = answer.split(separator: " ")
            return words.filter { IPAddress(String($0)) == nil && !$0.contains(".addr.") }.joined(separator: " ")
        }.sorted()
    }

    /// Removes what differs on purpose: addresses, indexes, locks, the gRPC ports and the simulation's own token.
    private static func comparable(_ value: JSONValue) -> JSONValue {
        switch value {
        case .array(let elements):
            let own = elements.filter { $0.text("SecretID") != FakeConsul.managementToken }
            return .array(own.map(comparable).sorted { $0.orderedJSON < $1.orderedJSON })
        case .object(let members):
            let ignored = ["CreateIndex", "ModifyIndex", "Session", "grpc_port", "grpc_tls_port"]
            let kept = members.filter { !ignored.contains($0.name) }.sorted { $0.name < $1.name }
            return .object(kept.map { ($0.name, comparable($0.value)) })
        case .string(let text) where IPAddress(text) != nil:
            return .string("address")
        default:
            return value
        }
    }

    @Test func summary_countsTheSource_andNamesTheDifferences() throws {
        expectEqual(
            try DatacenterSource.read(Self.snapshot()).summary,
            [
                "dc1: 3 servers, 5 client agents, 1 external node, 9 services, 16 instances, 4 keys. Consul 1.22.7",
                "1 agent down, as in the source: app-4.",
                "Sessions and locks are not copied. The source has 1 session.",
                "External nodes keep their real addresses, so a client can reach the real service.",
            ]
        )
    }

    @Test func locks_areFree() throws {
        let world = TestWorld(try Self.plan())
        let lock = try world.json("GET", "/v1/kv/locks/billing".withToken(Self.managementToken), at: "app-1")
        expectEqual(lock.elements.map { $0.text("Session") }, [""])
        expectEqual(try world.json("GET", "/v1/session/list".withToken(Self.managementToken), at: "app-1"), .array([]))
    }

    @Test func tokens_keepTheirPermissions() throws {
        let world = TestWorld(try Self.plan())
        expectEqual(world.send("GET", "/v1/kv/config/web/greeting".withToken(Self.webToken), at: "app-1")?.status, 200)
        expectEqual(world.send("GET", "/v1/kv/config/binary".withToken(Self.webToken), at: "app-1")?.status, 403)
        expectEqual(world.send("GET", "/v1/kv/config/web/greeting", at: "app-1")?.status, 403)
    }

    @Test func configuredRelease_overridesTheSources() throws {
        let plan = try Self.plan(nil, #"simulation { consul_version = "2.0"  agent_versions = "app-1=1.20" }"#)
        expectEqual(plan.agents.filter { $0.identity.release != .v2_0 }.map(\.name), ["app-1"])
    }

    // MARK: Instances

    @Test func instances_respondWhereTheCatalogListsThem() throws {
        let world = TestWorld(try Self.plan())
        let web = try require(try world.json("GET", "/v1/health/service/web", at: "app-1").elements.first)
        expectEqual(web["Service"]?.text("Address"), "")
        expectEqual(world.address("web/app-1"), (web["Node"]?.text("Address") ?? "") + ":8080")
        expectEqual(world.call("web/app-1")?.status.code, 200)
        expectNil(world.call("web/app-4"))

        let addresses = Dictionary(uniqueKeysWithValues: world.cluster.copiedAddresses.map { ($0.real, $0.simulated) })
        expectEqual(addresses["127.0.1.4"], world["app-1"].identity.address)
        expectEqual(addresses["127.0.1.4:8080"], world.address("web/app-1"))
        expectEqual(addresses["127.0.2.2:9002"], world.address("api/app-1/api-2"))
    }

    @Test func checks_failWithTheirInstance_andThenReturnToTheStatusOfTheSource() throws {
        let world = TestWorld(try Self.plan())
        func statuses() throws -> [String] {
            try ["web", "api-sidecar-proxy"].flatMap {
                try world.json("GET", "/v1/health/checks/" + $0, at: "app-1").elements.map { $0.text("Status") }
            }
        }

        let before = try statuses()
        expectEqual(before, ["passing", "warning", "critical", "passing", "passing", "passing"])

        let fault = try world.inject(.crash("web/app-1,web/app-2,api/app-1/api-1"))
        world.advance(by: .seconds(15))
        expectEqual(try statuses(), ["critical", "critical", "critical", "passing", "passing", "critical"])

        world.undo(fault)
        world.advance(by: .seconds(15))
        expectEqual(try statuses(), before)
    }

    @Test func scale_addsAnInstance_whoseNameIsNotThatOfANode() throws {
        let topology = #"""
            {"Nodes": [
                {"Node": "server", "Role": "server"},
                {"Node": "web-2", "Services": [{"Service": "web", "Port": 80, "Tags": ["v1"]}]}
            ]}
            """#
        let world = TestWorld(try Self.plan(DatacenterCopy(file: Array(topology.utf8))))
        try world.inject(.scale("web", to: 2))
        expect(world.wait { world.healthy("web") == ["web", "web-3"] })

        let instances = try world.json("GET", "/v1/catalog/service/web", at: "server").elements
        expectEqual(instances.map { $0.list("ServiceTags") }, [[.string("v1")], [.string("v1")]])
    }

    @Test func faults_skipTheFailedAgent() throws {
        let world = TestWorld(try Self.plan())
        try world.inject(.crash(.meta("rack", "r3")), for: .seconds(1))
        world.advance(by: .seconds(10))
        expectEqual(world.cluster.agents.filter { world.cluster.links[$0.machine] == .dead }.map(\.name), ["app-4"])

        let deployment = try world.inject(.deploy("web", .init()))
        expect(world.wait { world.cluster.faults[deployment] == nil })
        expectEqual(world.healthy("web").count, 3)
    }

    @Test func scale_doesNotCountInstancesOfTheFailedAgent() throws {
        let world = TestWorld(try Self.plan())
        try world.inject(.scale("web", to: 1))
        expectEqual(
            world.cluster.instanceStates.filter { $0.service == "web" }.map(\.name),
            ["web/app-4", "web/app-1"]
        )
    }

    @Test func instance_getsAnAddress_whenItsAgentMoves() throws {
        let world = TestWorld(try Self.plan())
        expectEqual(world.cluster.instanceStates.first { $0.name == "web/app-1" }?.healthReason, "")

        try world.inject(.restart("app-1", atNewAddress: true, down: .seconds(15)))
        world.advance(by: .seconds(60))
        let web = try require(try world.json("GET", "/v1/catalog/service/web", at: "app-2").elements.first)
        expectEqual(web.text("ServiceAddress") + ":8080", world.address("web/app-1"))
    }

    @Test func settings_thatKeepAgentsFromRegistering_areAnError() throws {
        expectNil(TestWorld(try Self.plan()).world.startError)

        let world = TestWorld(try Self.plan(nil, #"primary_datacenter = "elsewhere""#))
        expect(world.world.startError ?? "", hasSuffix: "the agent server-1 could not register its node")
    }

    @Test func unavailablePort_isReplacedInTheCatalog() throws {
        var plan = try Self.plan()
        plan.instanceAddresses.replacedPorts = [8080: 20_000]
        let instances = try TestWorld(plan).json("GET", "/v1/catalog/service/web", at: "app-1").elements
        expectEqual(Set(instances.map { $0.text("ServicePort") }), ["20000"])
    }

    @Test func selectors_takeAliases_butPreferRealNames() throws {
        let world = TestWorld(try Self.plan())
        var resolver = SelectorResolver(at: world.cluster.directory, random: SeededRandom(seed: 1))
        expectEqual(try resolver.agents("s2,c4").map(world.cluster.name), ["server-2", "billing"])
        expectNotEqual(world.errorMessage(.crash("c5")), nil)

        resolver.includesInstances = true
        expectEqual(try resolver.agents("billing").map(world.cluster.name), ["billing"])
        expectEqual(try resolver.agents("billing/").map(world.cluster.name), ["billing/app-2", "billing/billing"])
        expectEqual(try resolver.agents("cache").map(world.cluster.name), ["cache/server-3", "cache/app-2"])
    }

    // MARK: Isolation from production

    @Test func copy_neverRequestsAnythingOutsideTheSimulation() throws {
        let world = TestWorld(try Self.plan())
        var external: [String] = []
        world.onEffect = { effect in
            switch effect {
            case .probe, .fetch, .relay, .command, .queryResolver: external.append("\(effect)")
            default: break
            }
        }

        try world.inject(.crash("machine:app-1"), for: .seconds(5))
        try world.inject(.deploy("web", .init()))
        world.advance(by: .seconds(60))

        let body = #"{"AuthMethod":"workloads","BearerToken":"eyJhbGciOiJSUzI1NiJ9.e30.c2ln"}"#
        let login = try require(world.send("POST", "/v1/acl/login", body, at: "app-1"))
        expect(login.text, contains: "a copy of a datacenter doesn't contact other hosts")
        expectEqual(external, [])
    }

    @Test func certificateAuthority_isNotThatOfTheSource() throws {
        let archive = try SnapshotArchive.read(require(Files.read(Self.snapshot())))
        let source = try StateSnapshot(records: archive.state, index: archive.metadata.index, at: TestWorld.startTime)
        let roots = try TestWorld(Self.plan()).json("GET", "/v1/connect/ca/roots", at: "app-1").list("Roots")
        expectEqual(source.connect.roots.count, 1)
        expectEqual(roots.count, 1)
        expectNotEqual(roots.first?.text("ID"), source.connect.roots.first?.id)
    }

    @Test func recording_replaysWithoutTheSource_andHasNoTokens() throws {
        let recorded = RecordedWorld(try Self.plan())
        expectEqual(recorded.send("GET", "/v1/kv/config/web/greeting", token: Self.webToken)?.status.code, 200)
        expectEqual(recorded.send("PUT", "/v1/kv/a", "1", token: FakeConsul.managementToken)?.status.code, 200)
        recorded.send("POST", "/sim/v1/faults", #"{"kind":"crash","selector":"leader"}"#)
        recorded.world.advance(by: .seconds(20))
        recorded.send("GET", "/v1/health/service/web")

        let text = String(decoding: recorded.bytes, as: UTF8.self)
        expect(!text.contains(Self.webToken))
        expect(!text.contains(Self.managementToken))

        let recording = try Recording(recorded.bytes)
        expect(recording.isOfCopy)
        let replay = try Replay(recording)
        while try replay.step() {}
        expectNil(replay.difference)
    }
}

extension String {
    fileprivate func withToken(_ token: String) -> String {
        self + (contains("?") ? "&" : "?") + "token=" + token
    }
}
