// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct StatsdTests {
    /// A cluster, and the bytes that each of its agents has sent.
    private final class Collector {
        let world: TestWorld
        var received: [Int: [UInt8]] = [:]

        init(servers: Int = 3, _ settings: String = #""disable_hostname": true"#) throws {
            let sinks = #""statsd_address": "127.0.0.1:8125", "prometheus_retention_time": "1h""#
            world = try TestWorld(servers: servers, json: #"{"telemetry": {\#(sinks), \#(settings)}}"#)
            world.onEffect = { [weak self] in
                if case .sendMetrics(let agent, _, let packets) = $0 {
                    self?.received[agent, default: []] += packets.flatMap { $0 }
                }
            }
        }

        /// Advances the clock, and returns what an agent has sent in that time.
        func text(of agent: Agent, during seconds: Int) -> String {
            received = [:]
            world.advance(by: .seconds(seconds))
            return String(decoding: received[agent.number] ?? [], as: UTF8.self)
        }
    }

    @Test(arguments: [Fault.crash("s1"), .pause("s1")])
    func agent_sendsNothing_untilItRunsAgain(_ fault: Fault) throws {
        let collector = try Collector()
        let agent = collector.world["s1"]
        let id = try collector.world.inject(fault)
        expectEqual(collector.text(of: agent, during: 30), "")

        collector.world.undo(id)
        collector.world.advance(by: .seconds(5))
        let lines = collector.text(of: agent, during: 20).split(separator: "\n")
        expectEqual(lines.count { $0.hasPrefix("consul.autopilot.healthy:") }, 2)
    }

    @Test func outage_sendsTheSameLines_forAnyClockStep() throws {
        let runs = try [1, 60].map { step in
            let collector = try Collector()
            try collector.world.inject(.crash(.majority), for: .seconds(30))
            for _ in 0..<60 / step {
                collector.world.change { $0.cluster.advance(to: $0.cluster.now + .seconds(step)) }
            }
            return collector.received
        }

        expectEqual(runs[0].count, 3)
        expect(runs[0] == runs[1])
    }

    @Test func longAdvance_countsReportsTowardsItsLimit() throws {
        let world = try Collector(servers: 1).world
        let start = world.now
        expectNil(try? world.world.advance(to: start + .seconds(600), atMost: 1_000, flush: world.embedded.perform))
        expectLessThan(world.now - start, .seconds(120))
    }

    @Test func leader_sendsEveryMetricOfTheHTTPAPI() throws {
        let collector = try Collector()
        collector.world.advance(by: .seconds(40))
        let leader = try require(collector.world.leader)
        var text = collector.text(of: leader, during: 20)
        let summary = collector.world.cluster.metricsSummary(of: leader)
        text += collector.text(of: leader, during: 11)

        let sent = Set(text.split(separator: "\n").map { String($0.prefix { $0 != ":" }) })
        let keys = summary.gauges.map(\.key) + summary.series.map(\.key)
        let shown = Set(keys.map { (["consul", $0.name] + $0.labelValues).joined(separator: ".") })
        expectEqual(shown.subtracting(sent), [])
        expect(sent.isSuperset(of: ["consul.raft.leader.lastContact", "consul.raft.commitTime"]))
        // Consul sets this gauge only when it changes.
        expect(!sent.contains("consul.raft.peers"))
    }

    @Test func dogstatsd_renamesTheGauges_ofTheHTTPAPIOnly() throws {
        let collector = try Collector(servers: 1, #""dogstatsd_addr": "127.0.0.1:8126""#)
        let world = collector.world
        let agent = world.cluster.agents[0]
        let text = collector.text(of: agent, during: 30)
        expect(text, contains: "consul.\(agent.hostName).autopilot.healthy:1.000000|g")
        expect(text, contains: "consul.autopilot.healthy:1|g")

        let scrape = world.scrape
        expectEqual(scrape["consul_autopilot_healthy_healthy"], 1)
        expectEqual(scrape["consul_autopilot_healthy"], 0)
        expect(world.send("GET", "/v1/agent/metrics").text, contains: "consul.server.isLeader.isLeader")
    }

    @Test(arguments: ["statsd_address", "dogstatsd_addr", "statsite_address"])
    func listenerInVirtualTime_getsTheMetrics(_ setting: String) throws {
        let settings = #"telemetry { \#(setting) = "127.0.0.1:8125" }"#
        let testbed = try EmbeddedTestbed(simulation: .null, configuration: settings, seed: 1, isObserved: false)
        let address = VirtualAddress(host: "127.0.0.1", port: 8125)
        var received: [UInt8] = []
        var sockets: [VirtualSocket] = []
        defer { sockets.takeAll().forEach { $0.close() } }

        let network = testbed.socketNetwork
        network.add(.init(id: 1, address: address, owner: .init(), handler: .udp { bytes, _ in received += bytes }))
        network.listen(id: 2, at: address, as: .init()) { socket, _ in
            sockets.append(socket)
            socket.onEvent = {
                if case .data(let bytes) = $0 {
                    received += bytes
                }
            }
        }

        try require(testbed.driver as? EmbeddedWorld).advance(by: .seconds(25))
        expect(String(decoding: received, as: UTF8.self), contains: "server.isLeader:1")
    }
}
