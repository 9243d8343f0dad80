// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Metrics of servers with a data directory, as recorded from real ones (`fixtures/facts/raft-metrics.txt`).
struct RaftMetricsTests {
    /// The lines for a release: the name, type and labels of each metric.
    private static func recorded(_ release: String) -> [String] {
        SourceFile.text(at: "fixtures/facts/raft-metrics.txt")
            .split(separator: "\n")
            .filter { !$0.hasPrefix("#") }
            .compactMap { line in
                let message = line.split(separator: " ").map(String.init)
                guard message[2].split(separator: ",").contains(Substring(release)) else { return nil }
                return ([message[0], message[1]] + message.dropFirst(3)).joined(separator: " ")
            }
    }

    private static func families(in scrapes: [Scrape]) -> [String] {
        var all: [String: (type: String, labels: Set<String>)] = [:]
        for (name, family) in scrapes.flatMap(\.families) where name.hasPrefix("consul_raft_") {
            // Some names end with a server's ID, in which underscores replace the hyphens.
            let parts = name.split(separator: "_")
            let isOfPeer = parts.count > 5 && parts.suffix(5).map(\.count) == [8, 4, 4, 4, 12]
            let key = isOfPeer ? parts.dropLast(5).joined(separator: "_") + "_*" : name
            all[key, default: (family.type, [])].labels.formUnion(family.labels)
        }

        return
            all
            .map { name, family in
                ([name, family.type] + (family.labels.isEmpty ? [] : [family.labels.sorted().joined(separator: ",")]))
                    .joined(separator: " ")
            }
            .sorted()
    }

    @Test(arguments: ["1.16", "1.22", "2.0"])
    func serversWithADisk_haveTheMetricsOfRealOnes(_ name: String) throws {
        let release = try require(ConsulRelease(name))
        let lab = ClusterLab(clients: 1, seed: 3, release: release, json: ClusterLab.telemetry)
        lab.settle()
        MetricsFamiliesTests.work(lab)
        lab.run(for: .seconds(80))
        var scrapes = lab.agents.map { lab.scrape($0) }
        let follower = try require(lab.servers.first { $0 != lab.leader })
        lab.crash(follower)
        lab.restart(follower)
        lab.run(for: .seconds(20))
        scrapes.append(lab.scrape(follower))
        expectEqual(Self.families(in: scrapes), Self.recorded(name).sorted())
    }

    @Test func writeAheadLog_countsEntries_andItsChecksReadThem() {
        let lab = ClusterLab(clients: 0, seed: 3, json: ClusterLab.telemetry)
        lab.settle()

        func count(_ name: String) -> Double {
            lab.scrape(0)["consul_raft_" + name] ?? 0
        }

        let before = count("wal_log_entries_written")
        for number in 0..<10 {
            _ = lab.request("PUT", "/v1/kv/\(number)", "x", at: 0)
        }

        let written = count("wal_log_entries_written")
        expect(written, isIn: before + 10...before + 12, "\(before) and \(written)")
        expectEqual(count("wal_log_appends"), written)

        lab.run(for: .seconds(120))
        expectAtLeast(count("wal_log_entries_read"), written)
        expectAtLeast(count("logstore_verifier_ranges_verified"), 2)
        expectEqual(count("boltdb_storeLogs_count"), 0)
    }
}

/// Consul's metrics as JSON fail while they would show a certificate's expiry as NaN.
struct UnreadableMetricsTests {
    private static let disk = #"""
        {"server": true, "bootstrap": true, "data_dir": "/nowhere", "bind_addr": "127.0.0.1",
        "telemetry": {"prometheus_retention_time": "1h", "disable_hostname": true},
        """#

    /// Starts a lone server some seconds after the beginning of an interval.
    func server(_ release: String, dev: Bool = false, at second: Int) throws -> TestWorld {
        let settings = #""simulation": {"consul_version": "\#(release)"}}"#
        return try TestWorld(
            flags: dev ? ["-dev"] : [],
            json: (dev ? "{" : Self.disk) + settings,
            now: TestWorld.startTime + .seconds(second)
        )
    }

    @Test(arguments: ["1.16", "1.22"], 0..<10)
    func metricsOfADevAgent_areReadableImmediately(_ release: String, _ second: Int) throws {
        let world = try server(release, dev: true, at: second)
        expectEqual(world.send("GET", "/v1/agent/metrics").status, .ok)
    }

    /// Recorded from a leader that transferred its leadership.
    @Test func metricsOfAnOldLeader_failForTheNextInterval() throws {
        let lab = ClusterLab(clients: 0, seed: 3, json: ClusterLab.telemetry)
        lab.settle()
        lab.run(for: .seconds(30))
        lab.run(until: Metrics.start(of: Metrics.number(of: lab.now) + 1) + .seconds(4))
        let old = try require(lab.leader)
        lab.act { $0.withRaft($0.agents[old]) { _ = try? $0.transferLeadership(to: nil) } }
        lab.run(for: .seconds(2))
        expectNotEqual(lab.leader, old)

        func status() -> Int {
            lab.request("GET", "/v1/agent/metrics", at: old).status
        }

        expectEqual(status(), 200)
        lab.run(for: .seconds(5))
        expectEqual(status(), 500)

        lab.run(for: .seconds(8))
        expectEqual(status(), 500)

        lab.run(for: .seconds(2))
        expectEqual(status(), 200)
    }
}
