// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Compares the metrics of a simulated cluster with those of a real one (`fixtures/facts/metrics.txt`).
struct MetricsFamiliesTests {
    private struct Recorded {
        let type: String
        let agents: String
        let labels: Set<String>
    }

    private static let recorded: [String: Recorded] = {
        var all: [String: Recorded] = [:]
        let lines = SourceFile.text(at: "fixtures/facts/metrics.txt").split(separator: "\n")
        for line in lines where !line.hasPrefix("#") {
            let fields = line.split(separator: " ").map(String.init)
            let labels = fields.count > 3 ? fields[3].split(separator: ",").map(String.init) : []
            all[fields[0]] = Recorded(type: fields[1], agents: fields[2], labels: Set(labels))
        }

        return all
    }()

    /// Sends the requests that the real cluster got before its metrics were read.
    static func work(_ lab: ClusterLab) {
        for agent in lab.agents {
            for path in [
                "agent/services", "catalog/nodes", "catalog/services", "health/service/web", "kv/a", "session/list",
                "status/leader",
            ] {
                _ = lab.request("GET", "/v1/" + path, at: agent)
            }

            _ = lab.request("PUT", "/v1/kv/a", "x", at: agent)
            _ = lab.request("PUT", "/v1/session/create", "{}", at: agent)
            _ = lab.request("PUT", "/v1/txn", #"[{"KV": {"Verb": "get", "Key": "a"}}]"#, at: agent)
        }
    }

    @Test(arguments: ["l", "f", "c"])
    func agent_showsTheFamiliesOfARealOne(_ part: String) throws {
        let lab = ClusterLab(clients: 1, seed: 3, release: .v1_16, json: ClusterLab.telemetry)
        lab.settle()
        Self.work(lab)
        lab.run(for: .seconds(20))
        let leader = try require(lab.leader)
        let follower = try require(lab.servers.first { $0 != leader })
        let scrape = lab.scrape(["l": leader, "f": follower][part] ?? lab.clients.lowerBound)

        for (name, family) in Self.recorded.sorted(by: { $0.key < $1.key }) where family.agents.contains(part) {
            expectEqual(scrape.families[name]?.type, family.type, "\(name)")
            // An agent shows a zero without labels for each metric that it has not used yet. Servers use all gauges.
            let isUsed = scrape.families[name]?.isZero == false || family.type == "gauge" && part != "c"
            expectEqual(scrape.families[name]?.labels, isUsed ? family.labels : [], "\(name)")
        }

        // A leader has some metrics for each follower, with its ID in their names.
        let followers = part == "l" ? lab.servers.filter { $0 != leader } : []
        let ownNames = followers.flatMap { follower in
            let id = lab.cluster.agents[follower].identity.nodeID.replacing("-", with: "_")
            return ["appendEntries_logs", "appendEntries_rpc", "heartbeat"].map {
                "consul_raft_replication_\($0)_\(id)"
            }
        }
        expectEqual(scrape.families.keys.filter { Self.recorded[$0] == nil }.sorted(), ownNames.sorted())
    }

    @Test func table_knowsEveryRecordedName() {
        let known = Dictionary(
            Metric.all.flatMap { metric in metric.prometheusNames().map { ($0, metric) } },
            uniquingKeysWith: { $1 }
        )

        let open = Metric.all.filter { $0.name.contains("*") }
        for (name, family) in Self.recorded {
            let metric =
                known[name]
                ?? open.first { name.hasPrefix(MetricsPrometheus.flat("consul." + $0.name).prefix { $0 != "*" }) }
            expectEqual(metric?.kind.rawValue, family.type, "\(name)")
            expectEqual(metric.map { family.labels.isSubset(of: $0.labels) }, true, "\(name)")
        }
    }
}
