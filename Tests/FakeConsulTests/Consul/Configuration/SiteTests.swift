// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The cluster that the files of production agents describe.
struct SiteTests {
    private static let samples = [
        "server": #"server = true  bootstrap_expect = 3  data_dir = "/d""#,
        "role": "server = true  bootstrap_expect = 5",
        "single": "server = true  bootstrap = true",
        "joining": "server = true",
        "client": #"server = false  data_dir = "/d""#,
        "plain": #"data_dir = "/d""#,
        "extra": "",
        "far": #"server = true  bootstrap_expect = 1  datacenter = "far"  primary_datacenter = "far""#,
        "near": #"server = true  bootstrap_expect = 1  datacenter = "near"  primary_datacenter = "far""#,
    ]

    private func load(
        _ files: [(String, String)],
        hcl: String = "",
        flags: AgentFlags = .development()
    ) throws -> (plan: WorldPlan, summary: String?) {
        var inputs = AgentConfiguration.Inputs(
            flags: flags,
            files: files.map { ConfigurationSource(name: $0, format: .init(guessing: $1), text: Array($1.utf8)) },
            environment: ConfigurationEnvironment(hostName: "s1", interfaces: NetworkInterfaces(addresses: []))
        )
        inputs.flags.fragments = [hcl]
        let site = try inputs.translateSite(after: 0)
        return (WorldPlan(try AgentConfiguration.load(inputs).configuration, seed: 1), site?.summary)
    }

    private func guide(hcl: String = "") throws -> (plan: WorldPlan, summary: String?) {
        try load([("consul.hcl", ProductionFiles.consulHCL), ("app.hcl", ProductionFiles.client)], hcl: hcl)
    }

    /// The result lists each agent with the numbers of its files.
    @Test(arguments: [
        ("a=server", "s1:0 s2:0 s3:0"),
        ("a=single", "s1:0"),
        ("a=client", "s1:0 s2:0 s3:0 c1:0"),
        ("a=plain", "s1:0 s2:0 s3:0 c1:0"),
        ("a=client b=server c=extra", "s1:12 s2:12 s3:12 c1:02"),
        ("a=server agent=plain", "s1:0 s2:0 s3:0 c1:1"),
        ("consul=plain server=server", "s1:01 s2:01 s3:01"),
        ("a=plain b=role client=extra", "s1:01 s2:01 s3:01 s4:01 s5:01 c1:02"),
        ("a=single b=joining c=joining server-acl=extra d=client e=client", "s1:03 s2:13 s3:23 c1:4 c2:5"),
        ("x/consul=plain x/b=single y/consul=plain y/b=extra z/a=extra", "s1:014 c1:234"),
        ("a=server b=joining", "s1:01 s2:01 s3:01"),
        ("a=near b=far", "s1:1 s1.near:0"),
    ])
    func files_applyToTheirAgents(layout: String, expected: String) throws {
        let files = layout.split(separator: " ").enumerated().map { number, pair -> (String, String) in
            let sides = pair.split(separator: "=").map(String.init)
            let marker = #"  http_config { block_endpoints = ["\#(number)"] }"#
            return (sides[0] + ".hcl", Self.samples[sides[1], default: ""] + marker)
        }

        let agents = try load(files).plan.agents.map { $0.name + ":" + $0.configuration.http.blockEndpoints.joined() }
        expectEqual(agents.joined(separator: " "), expected)
    }

    @Test func agents_registerAndEnforceACLs_withoutContactingAnything() throws {
        let (plan, summary) = try guide(hcl: "simulation { clients = 2 }")
        let world = TestWorld(plan)
        let token = plan.agents[0].configuration.acl.tokens.initialManagement
        for service in ["exporter", "exporter-sidecar-proxy"] {
            let health = try require(
                world.send("GET", "/v1/health/service/\(service)?passing&token=\(token)", at: "c2")
            )
            let instances = try JSONValue(parsing: Array(health.text.utf8)).elements
            expectEqual(instances.map { $0["Node"]?.text("Node") }, ["c1", "c2"])
        }

        expectEqual(world.send("PUT", "/v1/kv/a", at: "c1")?.status, 403)
        let settings = ConfigurationRecord(plan.agents[0].configuration).settings.compact
        expectEqual(["127.0.0.9", "touch", "/opt/", "unknown", "{{"].filter { settings.contains($0) }, [])
        expect(summary ?? "", contains: "servers use consul.hcl; client agents use app.hcl. Replaced")
    }

    @Test(arguments: [#"enabled = true  tokens { default = "a" }"#, #"default_policy = "allow""#, "enabled = false"])
    func aclSetting_deniesAnonymousRequests_whateverTheFilesSay(acl: String) throws {
        let file = Self.samples["single", default: ""] + "  acl { \(acl) }"
        let world = TestWorld(try load([("a.hcl", file)], hcl: #"simulation { acl = "deny" }"#).plan)
        expectEqual(world.text("PUT", "/v1/kv/a").status, 403)
    }

    @Test func loneServer_isNoDevAgent() throws {
        let world = TestWorld(try load([("a.hcl", Self.samples["single", default: ""])]).plan)
        world.write("/v1/agent/service/register", #"{"Name":"web"}"#)
        world.change { $0.reload(0, with: nil) }
        world.advance(by: .seconds(1))

        expectEqual(world.text("GET", "/v1/agent/service/web").status, 200)
        expect(world.text("GET", "/v1/agent/self").text, contains: #""DevMode":false,"#)
    }

    @Test func flags_setTheSize_butNoDataDirectory() throws {
        var flags = AgentFlags.development()
        flags.values["bootstrap_expect"] = .int(5)
        flags.values["data_dir"] = .string("/d")

        let agents = try load([("a.hcl", "server = true")], flags: flags).plan.agents
        expectEqual(agents.map(\.configuration.identity.dataDirectory), ["", "", "", "", ""])
    }

    @Test func fragment_overridesBothRoles() throws {
        let own = try guide().plan.agents.suffix(2).map(\.configuration)
        expectEqual(own.map(\.limits.rpcRate), [.unlimited, .perSecond(500)])
        expectEqual(own.map(\.leave.onTerminate), [false, true])

        let plan = try guide(hcl: "limits { rpc_rate = 7 }  simulation { servers = 1 }").plan
        expectEqual(plan.agents.map(\.configuration.limits.rpcRate), [.perSecond(7), .perSecond(7)])
    }

    @Test func recording_keepsTheRoles_throughAReload() throws {
        let plan = try guide().plan
        let recorded = RecordedWorld(plan)
        recorded.world.world.reload(3, with: plan.agents[3].configuration)
        recorded.send("GET", "/v1/status/leader")

        let replay = try Replay(Recording(recorded.bytes))
        while try replay.step() {}
        expectNil(replay.difference)
        expectEqual(replay.world.cluster.agents.map(\.configuration.services.count), [0, 0, 0, 1])
    }

    @Test func secondaryDatacenter_isItsOwnPrimary_whenAlone() throws {
        let (plan, summary) = try load([("a.hcl", Self.samples["near", default: ""])])
        expectEqual(plan.agents[0].configuration.identity.primaryDatacenter, "near")
        expect(summary ?? "", contains: "primary_datacenter")
    }

    @Test(arguments: [("", 4), ("server = true  bootstrap_expect = 5", 6), ("server = true  bootstrap = true", 1)])
    func defaultSize_yieldsToTheFiles(file: String, agents: Int) throws {
        expectEqual(try load([("a.hcl", file)], hcl: "simulation { default_servers = 3 }").plan.agents.count, agents)
    }

    @Test(arguments: [
        ("server = false  bootstrap_expect = 3", "b.hcl: 'bootstrap_expect > 0' requires 'server = true'"),
        (#"server = false  datacenter = "other""#, #"a client agent has datacenter "other""#),
        (#"server = false  dns_config { node_ttl = "soon" }"#, "invalid duration"),
        ("server = false  nonsense = 1", "failed to parse b.hcl"),
    ])
    func mistake_isRejected(file: String, expected: String) throws {
        var message = ""
        do {
            _ = try load([("a.hcl", DeploymentGuideTests.configMap), ("b.hcl", file)])
        } catch let error as FormatError {
            message = error.message
        }
        expect(message, contains: expected)
    }

    @Test func swiftOptions_acceptAServerFile() throws {
        let configuration = try FakeConsul.Options(configuration: DeploymentGuideTests.configMap).agentConfiguration()
        expectEqual(WorldPlan(configuration, seed: 1).agents.map(\.name), ["s1", "s2", "s3"])
    }

    @Test func watches_runOnTheAgentsOfTheirFiles_withoutProductionsToken() throws {
        let client = """
            server = false  data_dir = "/d"  acl { enabled = true  default_policy = "deny" }
            watches = [{ type = "key"  key = "a"  token = "production"  args = ["page"] }]
            """
        let (plan, summary) = try load([("client.hcl", client)], hcl: #"watches = [{ type = "event"  args = ["a"] }]"#)
        let world = TestWorld(plan)
        let log = HandlerLog(world)

        expectEqual(log.inputs(at: "s2"), ["[]\n"])
        expectEqual(log.inputs(at: "c1").sorted(), ["[]\n", "null\n"])
        expectEqual(world["c1"].configuration.watches.map { $0.text("token") }, ["replaced", ""])
        expectEqual(world.cluster.agents.map(\.configuration.productionWatchCount), [0, 0, 0, 1])
        expect(summary ?? "", contains: "they run no scripts")
    }

    @Test func remoteHandler_keepsOnlyItsHost() throws {
        let server = """
            server = true  data_dir = "/d"
            watches = [{ type = "nodes"  handler_type = "http"
              http_handler_config { path = "https://example.com/secret"  header { Authorization = ["secret"] } } }]
            """
        let watches = try load([("server.hcl", server)]).plan.agents[0].configuration.watches
        expectEqual(watches.map { $0["http_handler_config"]?.orderedJSON }, [#"{"path":"https://example.com/"}"#])
    }
}
