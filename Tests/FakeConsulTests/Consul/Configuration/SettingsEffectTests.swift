// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulPrimitives

/// Settings whose effect is easily overlooked, because they are rarely changed.
struct SettingsEffectTests {
    private func text(_ world: TestWorld, _ target: String) -> String {
        String(decoding: world.send("GET", target).body, as: UTF8.self)
    }

    @Test func queryTimes_boundTheWait() throws {
        let world = try TestWorld(json: #"{"default_query_time":"2s","max_query_time":"4s"}"#)
        let index = world.send("GET", "/v1/catalog/nodes").headers[.consulIndex] ?? ""
        for (wait, seconds) in [("", 2), ("&wait=1s", 1), ("&wait=1h", 4)] as [(String, Int64)] {
            let id = world.submit("GET", "/v1/catalog/nodes?index=\(index)\(wait)")
            world.advance(by: .seconds(seconds) - .milliseconds(1))
            expectNil(world.responses[id], "wait\(wait) has ended early")
            // The jitter is a sixteenth at most.
            world.advance(by: .seconds(seconds) / 16 + .milliseconds(1))
            expect(world.responses[id] != nil, "wait\(wait) goes on")
        }
    }

    @Test func rateLimitedCache_returnsStaleResponses() throws {
        let world = try TestWorld(json: #"{"cache":{"entry_fetch_rate":0.5,"entry_fetch_max_burst":1}}"#)
        func register(_ service: String) {
            let body = #"{"Node":"n","Address":"1.1.1.1","Service":{"Service":"web","ID":"\#(service)"}}"#
            _ = world.send("PUT", "/v1/catalog/register", body: Array(body.utf8))
        }

        func count() -> Int {
            JSONValue.reading(world.send("GET", "/v1/catalog/service/web?cached").body)?.elements.count ?? -1
        }

        for (service, late) in [("a", 0), ("b", 1)] {
            expectEqual(count(), late)
            register(service)
            expectEqual(count(), late)
            world.advance(by: .seconds(2))
            expectEqual(count(), late + 1)
        }
    }

    @Test func hostMetrics_areShown_whenEnabled() throws {
        expect(!text(try TestWorld(), "/v1/agent/metrics").contains("consul.host."))
        let world = try TestWorld(json: #"{"telemetry":{"enable_host_metrics":true,"disable_hostname":true}}"#)
        expect(text(world, "/v1/agent/metrics"), contains: "consul.host.memory.used_percent")
    }

    @Test func locality_isInTheCatalog() throws {
        let world = try TestWorld(json: #"{"locality":{"region":"eu","zone":"b"}}"#)
        world.advance(by: .seconds(5))
        expect(text(world, "/v1/catalog/nodes"), contains: #""Region": "eu""#)
    }

    @Test func gossipSettings_reachThePool() throws {
        let slow = try load(
            ["-data-dir=/d"],
            json: [#"{"gossip_lan":{"gossip_interval":"2s","gossip_nodes":1}}"#]
        )
        expectEqual(GossipTimings(slow.configuration, wan: false).gossipInterval, .seconds(2))
        expectEqual(GossipTimings(AgentConfiguration(), wan: false), .lan)
    }

    @Test func settingsWithoutEffect_produceWarnings() throws {
        let tls = #"{"internal_rpc":{"verify_server_hostname":true}}"#
        let json = #"{"disable_update_check":true,"ports":{"grpc":8502},"tls":\#(tls)}"#
        let warnings = try load(["-data-dir=/d"], json: [json]).warnings
        expectEqual(
            warnings.filter { $0.hasPrefix("No effect") },
            [
                "No effect on a simulated agent, see docs/reference/compatibility.md: ports.grpc, "
                    + "tls.internal_rpc.verify_server_hostname"
            ]
        )
    }
}
