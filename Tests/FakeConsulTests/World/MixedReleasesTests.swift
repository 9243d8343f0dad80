// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A cluster with two releases. The rows were measured with real ones (`docs/reference/cluster-behaviour.md`).
struct MixedReleasesTests {
    static let all = ["s1", "s2", "s3", "c1", "c2"]
    private static let defaults = #"{"Kind":"service-defaults","Name":"web","MaxRequestHeadersKB":96}"#
    private static let ports = #"{"Name":"web","Ports":[{"Name":"http","Port":8080,"Default":true}]}"#

    /// Starts three servers and two client agents with 1.16, except for some with 1.22.
    func start(
        new: String = "",
        leader: String = "s2",
        seed: UInt64 = 1,
        _ settings: String = ""
    ) throws -> TestWorld {
        let versions = new.split(separator: " ").map { "\($0)=1.22" }.joined(separator: ",")
        let json = #"{\#(settings)"simulation":{"consul_version":"1.16","agent_versions":"\#(versions)"}}"#
        let world = try TestWorld(servers: 3, clients: 2, json: json, seed: seed)
        try world.lead(leader)
        return world
    }

    private func headerSize(at name: String, _ query: String = "", in world: TestWorld) throws -> Int? {
        try world.json(
            "GET",
            "/v1/config/service-defaults/web" + query,
            at: name
        )["MaxRequestHeadersKB"]?.integer
    }

    /// The client agent `c1` uses `s1`, which forwards to the leader `s2`, but responds to DNS lookups itself.
    @Test(arguments: [("c1", 2, 2), ("c1 s1", 2, 1), ("c1 s2", 2, 2), ("c1 s1 s2", 1, 1), ("s1", 1, 1)])
    func healthFilter_ofANewAgent_isIgnoredByAnOldServer(new: String, overHTTP: Int, overDNS: Int) throws {
        let world = try start(new: new)
        for (number, status) in ["passing", "critical"].enumerated() {
            let node = #""Node":"n\#(number)","Address":"10.0.0.\#(number)""#
            let body = #"{\#(node),"Service":{"Service":"web"},"Check":{"Name":"c","Status":"\#(status)"}}"#
            try world.json("PUT", "/v1/catalog/register", body, at: "s2")
        }
        world.advance(by: .seconds(1))
        world.use("s1", at: "c1")

        let target = "/v1/health/service/web?passing"
        try expectEqual(world.json("GET", target, at: "c1").elements.count, overHTTP)
        try expectEqual(world.json("GET", target + "&index=1", at: "c1").elements.count, 1)
        expectEqual(world.queryDNS("web.service.consul.", at: "c1")?.answers.count, overDNS)
    }

    @Test func tokenFilter_isLost_atAnOldServerOnTheWay() throws {
        let json = #"{"simulation":{"acl":"deny","agent_versions":"s3=1.16.1"}}"#
        let world = try TestWorld(servers: 3, clients: 1, json: json)
        try world.lead("s1")
        for server in ["s2", "s3"] {
            world.use(server, at: "c1")
            let tokens = world.send("GET", "/v1/acl/tokens?servicename=x", at: "c1", as: ACLToken.simulationSecret)
            expectEqual(tokens.text.contains("Anonymous Token"), server == "s3")
        }
    }

    @Test func setting_isLostPermanently_underAnOldLeader() throws {
        let world = try start(new: "s1")
        expectEqual(world.send("PUT", "/v1/config", Self.defaults, at: "s1")?.text, "true")
        expectEqual(try headerSize(at: "s1", in: world), nil)

        try world.upgrade("all", to: .v1_22)
        for name in Self.all {
            expectEqual(try headerSize(at: name, "?stale", in: world), nil, name)
        }
    }

    @Test func setting_isLost_atAnOldServerOnTheWay() throws {
        let world = try start(new: "s1 c1", leader: "s1")
        world.use("s2", at: "c1")
        try world.json("PUT", "/v1/config", Self.defaults, at: "c1")
        expectEqual(try headerSize(at: "s1", in: world), nil)

        try world.json("PUT", "/v1/config", Self.defaults, at: "s1")
        expectEqual(try headerSize(at: "c1", in: world), nil)

        world.use("s1", at: "c1")
        expectEqual(try headerSize(at: "c1", in: world), 96)
    }

    @Test(arguments: [true, false])
    func setting_isGone_ifAnOldFollowerTookASnapshot(takesSnapshot: Bool) throws {
        let world = try start(new: "s1", leader: "s1")
        try world.json("PUT", "/v1/config", Self.defaults, at: "s1")
        world.advance(by: .seconds(1))

        if takesSnapshot {
            expectEqual(world.send("GET", "/v1/snapshot?stale", at: "s2")?.status, 200)
        }

        try world.upgrade("all", to: .v1_22)
        expectEqual(try headerSize(at: "s3", "?stale", in: world), 96)

        try world.lead("s2")
        expectEqual(try headerSize(at: "s3", in: world), takesSnapshot ? nil : 96)
    }

    @Test(arguments: ["s1", "s2"])
    func templatedPolicies_needANewLeader_andANewAgent(leader: String) throws {
        let acl = #""acl":{"enabled":true,"default_policy":"deny","tokens":{"initial_management":"root"}},"#
        let world = try start(new: "s1", leader: leader, acl)
        let body = #"{"TemplatedPolicies":[{"TemplateName":"builtin/service","TemplateVariables":{"Name":"web"}}]}"#
        let token = try world.json("PUT", "/v1/acl/token?token=root", body, at: "s1")
        let isKept = leader == "s1"
        expectEqual(token["TemplatedPolicies"] != nil, isKept)

        world.advance(by: .seconds(1))
        world.use("s1", at: "c1")
        let target = "/v1/agent/service/register?token=" + token.text("SecretID")
        let statuses = { Self.all.map { world.send("PUT", target, #"{"Name":"web"}"#, at: $0)?.status } }
        expectEqual(statuses(), [isKept ? 200 : 403, 403, 403, 403, 403])

        try world.upgrade("all", to: .v1_22)
        expectEqual(statuses(), Self.all.map { _ in isKept ? 200 : 403 })
    }

    @Test func namedPorts_arePortZero_untilNoOldServerIsOnTheWay() throws {
        let world = try start(new: "s1 c1")
        try world.json("PUT", "/v1/agent/service/register", Self.ports, at: "s1")

        func ports() throws -> [Int?] {
            try Self.all.map {
                try world.json("GET", "/v1/catalog/service/web", at: $0).elements[0]["ServicePort"]?.integer
            }
        }

        expectEqual(try ports(), [0, 0, 0, 0, 0])
        try world.lead("s1")
        world.use("s2", at: "c1")
        world.use("s1", at: "c2")
        expectEqual(try ports(), [8080, 0, 0, 0, 0])

        try world.upgrade("all", to: .v1_22)
        expectEqual(try ports(), [8080, 8080, 8080, 8080, 8080])
    }

    @Test func unknownKindsMethodsAndParameters_meetTheOldServer() throws {
        let world = try start(new: "s1")
        let exports = world.send("GET", "/v1/exported-services", at: "s1")
        expectEqual(exports?.status, 500)
        expectEqual(
            exports?.text,
            "unknown service hashicorp.consul.internal.configentry.ConfigEntryService"
        )
        expectEqual(world.send("GET", "/v1/health/service/web?sg=a", at: "s1")?.text, "[]")

        let entry = #"{"Kind":"file-system-certificate","Name":"a","Certificate":"/c","PrivateKey":"/k"}"#
        expectEqual(
            world.send("PUT", "/v1/config", entry, at: "s1")?.text,
            "rpc error making call: invalid config entry kind: file-system-certificate"
        )

        try world.lead("s1")
        expectEqual(world.send("GET", "/v1/exported-services", at: "s1")?.status, 500)
        expectEqual(world.send("GET", "/v1/health/service/web?sg=a", at: "s1")?.status, 500)
    }

    @Test(arguments: [("1.16", 3), ("1.22", 0)])
    func rollback_keepsOnlyALogThatBeganAsBoltDB(born: String, keys: Int) throws {
        let world = try TestWorld(json: #"{"simulation":{"consul_version":"\#(born)"}}"#)
        let name = world.cluster.agents[0].name
        let all = AgentSelector(stringLiteral: "all")
        if born == "1.16" {
            try world.upgrade(all, to: .v1_22)
        }

        for number in 0..<3 {
            expect(world.put("key\(number)", "x", at: name))
        }

        for release in [ConsulRelease.v1_16, .v1_22] {
            try world.upgrade(all, to: release)
            expectEqual(world.leader?.server?.store.kv.pairs.count, keys)
        }
    }

    @Test func rollback_oneByOne_getsTheDataFromTheLeader_andSaysWhatIsLost() throws {
        let world = try TestWorld(servers: 3, json: #"{"simulation":{"consul_version":"1.22"}}"#)
        expect(world.put("color", "blue", at: "s1"))

        try world.json("PUT", "/v1/config", Self.defaults, at: "s1")
        world.advance(by: .seconds(1))
        let notes = try world.upgrade("all", to: .v1_16, down: .seconds(1))
        expect(
            notes[0],
            hasPrefix: "Consul 1.16.4 cannot read `raft/wal`, so s1, s2, s3 will start",
            notes[0]
        )
        expect(
            notes[1],
            hasPrefix: "Some configuration entries have fields unknown to Consul 1.16.4",
            notes[1]
        )

        for agent in world.cluster.serverAgents {
            expect(agent.server?.store.kv.pairs["color"] != nil, agent.name)
        }
    }

    @Test func blockingQueries_returnUnchanged_whenTheLeaderIsTerminated() throws {
        let world = try start()
        expect(world.put("color", "blue", at: "s2"))

        let index = try require(world.send("GET", "/v1/kv/color", at: "s2")?.header("X-Consul-Index"))
        for name in ["c1", "c2"] {
            world.use("s1", at: name)
        }

        let queries = Self.all.map { world.submit("GET", "/v1/kv/color?index=" + index, at: $0) }
        world.advance(by: .seconds(1))
        try world.inject(.upgrade("s2", to: .v1_22))
        world.advance(by: .milliseconds(10))

        for query in queries {
            expectEqual(world.takeResponse(to: query)?.status, .ok)
            expectEqual(world.takeResponse(to: query)?.headers[.consulIndex], index)
        }
    }

    @Test func blockingQuery_failsAtAFollower_thatIsTerminated() throws {
        let world = try start()
        let query = world.submit("GET", "/v1/kv/color?index=100000", at: "s1")
        world.advance(by: .seconds(1))
        try world.inject(.upgrade("s1", to: .v1_22))
        expectEqual(world.takeResponse(to: query)?.text, "rpc error making call: EOF")
    }

    @Test func staleRead_isFromThePast_rightAfterAStart() throws {
        let world = try start()
        expect(world.put("color", "blue", at: "s2"))

        world.advance(by: .seconds(1))
        try world.inject(.restart("s1"))
        world.advance(by: .milliseconds(90))
        let early = world.send("GET", "/v1/kv/color?stale", at: "s1")
        expectEqual(early?.status, 404)
        expectEqual(early?.header("X-Consul-Index"), "1")
        expectEqual(early?.header("X-Consul-KnownLeader"), "true")

        world.advance(by: .seconds(1))
        expectEqual(world.send("GET", "/v1/kv/color?stale", at: "s1")?.status, 200)
    }

    @Test func loneServer_waitsForItsElection_afterAColdRestart() throws {
        let json = #"{"server":true,"bootstrap_expect":1,"data_dir":"/none","bind_addr":"127.0.0.1","#
        let world = try TestWorld(flags: [], json: json + #""simulation":{"cold_start":true}}"#)
        expect(world.wait { world.leader != nil })
        try world.inject(.restart("all"))
        let time = try require(world.advance(upTo: .seconds(60)) { world.leader != nil })
        expect(time, isIn: .seconds(5) ... .seconds(10), "\(time)")
    }

    @Test func leavingServer_rejectsImmediately_inItsLastSeconds() throws {
        let world = try start()
        try world.inject(.leave("s2"))
        var gap = Duration.zero
        while !world["s2"].isLeaving {
            gap = max(gap, try require(world.send("PUT", "/v1/kv/a", "x", at: "s1")).after)
            world.advance(by: .milliseconds(200))
        }

        expectLessThan(gap, .milliseconds(500), "\(gap)")
        let response = world.send("PUT", "/v1/kv/a", "x", at: "s2")
        expectEqual(response?.text, "No cluster leader")
        expectEqual(response?.after, .zero)
    }

    // MARK: The operator

    @Test func upgradeWithoutWaiting_warns_andLosesTheQuorum() throws {
        let world = try start()
        let id = try world.inject(.upgrade("all", to: .v1_22, waits: false))
        expect(world.wait { world.leader == nil })
        expectEqual(
            world.cluster.faults[id]?.upgrade.advisories,
            [
                "s1 is not a voter yet: check `operator raft list-peers` before upgrading the next server",
                "Without s3, the servers have no quorum",
            ]
        )
    }

    @Test func undoneUpgrade_stops_butItsAgentComesBack() throws {
        let world = try start()
        let id = try world.inject(.upgrade("all", to: .v1_22))
        world.advance(by: .seconds(5))
        world.undo(id)
        world.advance(by: .seconds(1))
        expectEqual(world.cluster.links[world["s1"].machine], .running)

        world.advance(by: .seconds(300))
        expectEqual(Self.all.filter { world[$0].identity.release == .v1_22 }, ["s1"])
    }

    @Test func upgrade_beginsWithADeadServer() throws {
        let world = try start()
        try world.inject(.crash("s3"))
        try world.upgrade("all", to: .v1_22)
        expect(world.cluster.faults.active.isEmpty)
    }

    @Test func crashDuringAnUpgrade_lastsUntilItIsUndone() throws {
        let world = try start()
        let id = try world.inject(.upgrade("c1", to: .v1_22))
        let crash = try world.inject(.crash("c1"))
        world.advance(by: .seconds(60))
        expectEqual(world.cluster.faults[id]?.upgrade.waitsFor, "c1, which is not running")

        world.undo(crash)
        expect(world.wait(.seconds(60)) { world.cluster.faults[id] == nil })
    }

    @Test func concurrentUpgrades_waitForEachOther() throws {
        let world = try start()
        try world.inject(.upgrade("s1", to: .v1_22))
        let id = try world.inject(.upgrade("s3", to: .v1_22))
        expectEqual(world.cluster.faults[id]?.upgrade.waitsFor, "s1, which is not running")
    }

    @Test func rollback_beginsWithTheClientAgents() throws {
        let world = try TestWorld(
            servers: 3,
            clients: 1,
            json: #"{"simulation":{"consul_version":"2.0"}}"#
        )

        let id = try world.inject(.upgrade("all", to: .v1_22))
        expectEqual(world.cluster.faults[id]?.upgrade.waitsFor, "c1, which is restarting as 1.22.0")
    }

    @Test func serverWith122_dropsWhatCameWith20() throws {
        let json = #"{"simulation":{"consul_version":"1.22"}}"#
        let world = try TestWorld(servers: 3, json: json)
        try world.lead("s2")
        try world.upgrade("s1", to: .v2_0)
        let check = #"{"Defaults":{"PassiveHealthCheck":{"MaxFailures":3,"Consecutive5xx":7}}}"#
        let entry = #"{"Kind":"service-defaults","Name":"web","UpstreamConfig":\#(check)}"#
        expectEqual(world.send("PUT", "/v1/config", entry, at: "s1")?.text, "true")

        let found = try world.json("GET", "/v1/config/service-defaults/web", at: "s1").compact
        expect(found, contains: "MaxFailures", found)
        expect(!found.contains("Consecutive5xx"), found)
        expectEqual(world.send("GET", "/v1/imported-services", at: "s1")?.status, 500)
    }

    @Test(arguments: [("1.22.7", 400), ("2.0.0", 400), ("2.0.2", 200), ("2.1.0", 200)])
    func routeOfTheNewestGoClient_needsARecentRelease(release: String, status: Int) throws {
        let world = try TestWorld(servers: 3, json: #"{"simulation":{"consul_version":"\#(release)"}}"#)
        let filters = #""Filters":{"Headers":null,"JWT":null,"ExtAuthz":null,"ExtProc":null}"#
        let rule = #"{\#(filters),"Services":[{"Name":"web",\#(filters)}]}"#
        let route = #"{"Kind":"http-route","Name":"a","Rules":[\#(rule)]}"#
        expectEqual(world.send("PUT", "/v1/config", route, at: "s1")?.status, status)
    }

    @Test func impossibleUpgrades_areRejected() throws {
        let json = #"{"raft_prevote_disabled":true,"simulation":{"consul_version":"1.22"}}"#
        let world = try TestWorld(servers: 3, json: json)
        expectEqual(world.errorMessage(.upgrade("s1", to: .v1_22)), "to: s1 is already on 1.22.0")
        expectEqual(
            world.errorMessage(.upgrade("s1", to: .v1_16))?.contains("invalid config key raft_prevote_disabled"),
            true
        )

        try world.inject(.upgrade("all", to: .v2_1))
        expectEqual(
            world.errorMessage(.upgrade("s1", to: .v2_1)),
            "upgrade f1 of these agents is still in progress: wait for it, or undo it"
        )
        expectNil(try? TestWorld(servers: 3, json: #"{"simulation":{"agent_versions":"s4=1.16"}}"#))
    }
}

extension TestWorld {
    /// Makes a server the leader, and lets the agents sync with it.
    fileprivate func lead(_ name: String) throws {
        if leader?.name != name {
            try inject(.transferLeadership(to: AgentSelector(stringLiteral: name)))
        }
        advance(by: .seconds(10))
        expectEqual(leader?.name, name)
    }

    /// Makes a client agent prefer a server.
    fileprivate func use(_ server: String, at client: String) {
        while let first = cluster.nextServer(of: self[client]), first.name != server {
            self[client].servers.failed(first.number)
        }
    }

    /// Runs an upgrade to completion. Returns its initial advisories.
    @discardableResult
    fileprivate func upgrade(
        _ agents: AgentSelector,
        to release: ConsulRelease,
        down: Duration? = nil
    ) throws -> [String] {
        let id = try inject(.upgrade(agents, to: release, down: down))
        let notes = cluster.faults[id]?.upgrade.advisories ?? []
        expect(wait(.seconds(300)) { cluster.faults[id] == nil }, cluster.faults[id]?.upgrade.waitsFor ?? "")
        advance(by: .seconds(5))
        return notes
    }
}
