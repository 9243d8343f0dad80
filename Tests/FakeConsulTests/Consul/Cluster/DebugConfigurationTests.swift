// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct DebugConfigurationTests {
    @Test func settings_standUnderConsulsNames_withSecretsHidden() throws {
        let plan = try AgentPlan.forTests(
            flags: ["-dev"],
            json: #"{"datacenter":"dc9","acl":{"tokens":{"agent":"secret"}},"encrypt":""}"#
        )

        let members = DebugConfiguration(
            configuration: plan.configuration,
            identity: plan.identity
        ).members

        let value = { (name: String) in members.first { $0.name == name }?.value }
        expectEqual(value("Datacenter"), .string("dc9"))
        expectEqual(value("DevMode"), .bool(true))
        expectEqual(value("CheckReapInterval"), .string("30s"))
        expectEqual(value("ConnectSidecarMinPort"), .number("21000"))
        expect(!JSONValue.object(members).canonicalText.contains("secret"))
        expectEqual(Set(members.map(\.name)).count, members.count)
    }

    private func shown(_ json: String = "{}", release: String = "1.22.7") throws -> JSONValue {
        let world = try TestWorld(flags: ["-dev", "-sim-consul-version=\(release)"], json: json)
        return try require(world.json("/v1/agent/self")["DebugConfig"])
    }

    /// The numbers of fields of `RuntimeConfig` in Consul's sources.
    @Test(arguments: [("1.16.4", 207), ("1.22.7", 217), ("2.0", 217)])
    func keys_areComplete(release: String, count: Int) throws {
        expectEqual(Set(try shown(release: release).members.map(\.name)).count, count)
    }

    @Test func watches_haveNoParameters() throws {
        let config = try shown(#"{"watches":[{"type":"key","key":"a","token":"x","args":["true"]}]}"#)
        expectEqual(config["Watches"], .array([.object([])]))
    }

    @Test func defaults_areConsuls() throws {
        let config = try shown()
        expectEqual(config.list("DNSAddrs").map(\.text), ["tcp://127.0.0.1:8600", "udp://127.0.0.1:8600"])
        expectEqual(config["HTTPSAddrs"], .array([]))
        expectEqual(config.text("SessionTTLMin"), "0s")
        expectEqual(config.text("RPCRateLimit"), "1.7976931348623157e+308")
        expectEqual(try shown(#"{"session_ttl_min":"1s"}"#).text("SessionTTLMin"), "1s")
    }

    @Test func ports_areThoseInUse() throws {
        let world = try TestWorld(json: #"{"ports":{"http":0,"dns":0}}"#)
        world.cluster.agents[0].identity.listeners = ListenerAddresses(
            http: ["/run/c", "[::1]:41"],
            dns: ["127.0.0.1:42"]
        )

        let config = try require(world.json("/v1/agent/self")["DebugConfig"])
        expectEqual(config.list("HTTPAddrs").map(\.text), ["unix:///run/c", "tcp://[::1]:41"])
        expectEqual(["HTTPPort", "DNSPort", "HTTPSPort"].map { config.text($0) }, ["41", "42", "-1"])
    }

    @Test func definitions_areShown_withSecretsHidden() throws {
        let config = try shown(
            """
            {"retry_join":["provider=aws secret_access_key=private"],"node_meta":{"api_key":"private"},
             "services":[{"name":"web","port":80,"token":"private","check":{"ttl":"90s"},
               "connect":{"sidecar_service":{"proxy":{"upstreams":[{"destination_name":"db","local_bind_port":5}]}}}}]}
            """
        )

        let service = try require(config.list("Services").first)
        expectEqual(service.text("Port"), "80")
        expectEqual(service.list("Checks").first?.text("TTL"), "1m30s")
        expectEqual(
            service["Connect"]?["SidecarService"]?["Proxy"]?.list("Upstreams").first?.text("DestinationName"),
            "db"
        )
        expectEqual(config.list("RetryJoinLAN").map(\.text), ["provider=aws secret_access_key=hidden"])
        expect(!config.canonicalText.contains("private"))
    }

    @Test func config_hasConsulsOrder() throws {
        let names = try require(TestWorld().json("/v1/agent/self")["Config"]).members.map(\.name)
        expectEqual(Array(names.prefix(4)), ["Datacenter", "PrimaryDatacenter", "NodeName", "NodeID"])
    }
}
