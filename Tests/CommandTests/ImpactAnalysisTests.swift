// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios
@testable import fake_consul

struct ImpactAnalysisTests {
    /// The instances are placed on c1, c2 and c3 in turn: api on c1 and c2, broken on c3, db on c1, and web on all.
    private static let configuration = """
        simulation {
          servers = 3
          clients = 3
          instances "api" { count = 2 }
          instances "broken" { status = 500 }
          instances "db" { count = 1 }
          instances "web" { count = 3 }
        }
        """

    /// - Parameter racks: the racks of s1, s2, s3, c1, c2 and c3.
    private static func analysis(
        by keys: [String]? = nil,
        allowing allowed: [String] = [],
        racks: [String] = ["r1", "r2", "r3", "r1", "r1", "r3"],
        configuration: String = configuration,
        prepare: @escaping @Sendable (EmbeddedTestbed) -> Void = { _ in }
    ) throws -> ImpactAnalysis {
        let loaded = try EmbeddedTestbed.configuration(configuration, simulation: .null)
        return try ImpactAnalysis(by: keys, allowing: allowed) {
            let testbed = EmbeddedTestbed(loaded, seed: 1, isObserved: false)
            for (agent, rack) in zip(testbed.cluster.agents, racks) {
                agent.identity.nodeMeta = ["rack": rack]
            }
            prepare(testbed)
            return testbed
        }
    }

    private static func errorMessage(_ analyze: () throws -> ImpactAnalysis) -> String {
        do {
            return "\(try analyze().notes)"
        } catch {
            return "\(error)"
        }
    }

    @Test func table_listsTheWorstFailuresFirst_andSummarizesTheHarmlessOnes() throws {
        let analysis = try Self.analysis()
        expectEqual(
            analysis.table.dropFirst().map { $0.joined(separator: " | ") },
            [
                "rack=r1 | kept | 5 | - | api, db",
                "node=c1 | kept | 3 | - | db",
                "node (5 of 6 harmless) | kept | up to 2 | - | -",
                "rack (2 of 3 harmless) | kept | up to 1 | - | -",
            ]
        )
        expectEqual(analysis.unhealthyServices, ["broken"])
        expect(analysis.verdict.isFailure)
    }

    @Test func measuredTime_isWhenAHealthQueryStopsReturningTheInstances() throws {
        var analysis = try Self.analysis(by: ["rack"])
        analysis.measure()
        let measured = analysis.failures.filter { $0.listedFor != nil }
        expectEqual(measured.map(\.value), ["r1", "r3"])
        expect(analysis.failures.allSatisfy(\.keepsQuorum))

        // The same failure as a fault, observed through the HTTP API.
        let testbed = try EmbeddedTestbed(
            simulation: .null,
            configuration: Self.configuration,
            seed: 1,
            isObserved: false
        )
        testbed.advance(by: .seconds(15))
        try testbed.perform(.inject(Injection(.crash("machine:s1,machine:c1,machine:c2"))))
        let listed = {
            var count: Int?
            testbed.send("GET", "/v1/health/service/api?passing&stale", to: 1, within: .seconds(1)) {
                count = JSONValue.reading($0.body)?.elements.count
            }
            testbed.advance(by: .milliseconds(300))
            return count
        }

        testbed.advance(by: try require(measured.first?.listedFor) - .milliseconds(300))
        expectGreaterThan(listed() ?? 0, 0)
        testbed.advance(by: .milliseconds(200))
        expectEqual(listed(), 0)
    }

    @Test func singleClientAgents_shareOneSimulation() throws {
        var analysis = try Self.analysis(by: ["node"])
        expectEqual(analysis.simulationCount, 4)

        analysis.measure()
        expectEqual(analysis.failures.filter { $0.listedFor != nil }.map(\.value), ["c1", "c2", "c3"])
    }

    @Test func lostQuorum_isWorst_andLeavesInstancesListed() throws {
        let racks = ["r1", "r3", "r3", "r1", "r1", "r3"]
        let analysis = try Self.analysis(by: ["rack"], racks: racks)
        expectEqual(analysis.table[1], ["rack=r3", "lost", "1", "until quorum returns", "-"])
        try expect(Self.analysis(allowing: ["api", "db"], racks: racks).verdict.isFailure)
        try expect(Self.analysis(allowing: ["API", "db", "consul", "broken"], racks: racks).verdict.isPass)
    }

    @Test func externalNode_failsWithItsRack_andStaysListed() throws {
        var analysis = try Self.analysis(by: ["rack"], allowing: ["api", "db"]) { testbed in
            let node = #"{"Node":"rds","Address":"10.0.0.1","NodeMeta":{"rack":"r3"},"Service":{"Service":"pg\u001b"}}"#
            testbed.send("PUT", "/v1/catalog/register", Array(node.utf8), to: 0, within: .seconds(1)) { _ in }
        }
        analysis.measure()

        let failure = analysis.failures[0]
        expectEqual(failure.nodes.map(\.name), ["s3", "c3", "rds"])
        let time = GoDuration.format(try require(failure.listedFor))
        expectEqual(analysis.table[1], ["rack=r3", "kept", "2", "\(time), 1 forever", "pg?"])
    }

    @Test func agentsThatAreDownAlready_provideNoRedundancy() throws {
        var analysis = try Self.analysis(by: ["node"]) { testbed in
            _ = try? testbed.perform(.destroyMachines([2, 4]))
            testbed.advance(by: .seconds(30))
        }
        analysis.measure()

        let report = try require(JSONValue.reading(Array(analysis.json.utf8)))
        let failed = report.list("failures").filter { $0.text("verdict") == "failed" }
        expectEqual(failed.map { $0.text("value") }, ["s1", "s2", "c1"])
        expectEqual(failed.map { $0["keeps_quorum"] }, [.bool(false), .bool(false), .bool(true)])
        expectEqual(failed.last?.list("services_down").map(\.text), ["api", "db"])
    }

    @Test func datacenters_failSeparately() throws {
        let configuration = #"simulation { datacenters = "dc1=3+2,dc2=1+0"  instance_counts = "web=2" }"#
        let analysis = try Self.analysis(racks: [], configuration: configuration)
        expectEqual(analysis.table.map { $0[0] }, ["Failure", "node=s1@dc2", "node (5 of 6 harmless)"])
    }

    @Test func notes_nameWhatWasLeftOut() throws {
        let analysis = try Self.analysis(allowing: ["db", "wbe", "broken"], racks: ["r1", "r2", "r3", "r1"])
        expectEqual(
            analysis.notes,
            [
                "No healthy instance to begin with: broken.",
                "Nodes without the key rack, which no rack failure includes: c2, c3.",
                "Allowed to go down, and not shown: db.",
                "Allowed to go down, but no failure takes them down: wbe.",
                "Times were measured with raft_multiplier 5.",
                "INCONCLUSIVE: after rack=r1, api, web depend on nodes without the key rack: add the key, or use -allow",
            ]
        )
    }

    /// Each node is `ROLE RACK SERVICE`, with `-` for none. A service that ends with `!` has a warning.
    @Test(arguments: [
        ("server a web, server b web, server c -", "PASS: 6 failures, 1 service stays up"),
        ("server a web, server b web, server c -, client - web, pod - web", "PASS: 7 failures"),
        ("server a web, server b -, server c -", "FAIL: 2 of 6"),
        ("server a -, client b web, client c web", "FAIL: 2 of 6"),
        ("server a -", "FAIL: 2 of 2"),
        ("server a -, server b -, server c -", "INCONCLUSIVE: no service has a healthy instance"),
        ("server a web, server b web, server c db!", "INCONCLUSIVE: no failure tests db"),
        ("server - -, server - -, server - -, client a web, client b web", "INCONCLUSIVE: the quorum depends on nodes"),
        ("server a web, server b web, server - -", "INCONCLUSIVE: after rack=a, the quorum depends on nodes"),
        ("server a -, server b -, server c -, client - web, client - web", "INCONCLUSIVE: web depends on nodes"),
        ("server a web, server b -, server c -, client - web", "INCONCLUSIVE: after rack=a, web depends on nodes"),
        ("server a web, server b web, server c -, pod a cart", "INCONCLUSIVE: cart depends on Kubernetes pods"),
        ("server a web, server b -, server c -, pod b web", "INCONCLUSIVE: after node=n0, web depends on Kubernetes"),
    ])
    func verdict_passesOnlyIfTheFailuresCoverEverything(nodes: String, verdict: String) throws {
        let documents = nodes.split(separator: ",").enumerated().map { number, node -> String in
            let words = node.split(separator: " ").map { $0 == "-" ? "" : String($0) }
            let isPod = words[0] == "pod"
            let check = #"{"CheckID": "c", "Status": "\#(words[2].hasSuffix("!") ? "warning" : "passing")"}"#
            let service = #"{"Service": "\#(words[2].prefix { $0 != "!" })", "Checks": [\#(check)]}"#
            return """
                {"Node": "n\(number)", "Role": "\(isPod ? "external" : words[0])",
                 "Meta": {"rack": "\(words[1])", "synthetic-node": "\(isPod)"},
                 "Services": [\(words[2].isEmpty ? "" : service)]}
                """
        }

        let copy = try DatacenterCopy(file: Array(#"{"Nodes": [\#(documents.joined(separator: ","))]}"#.utf8))
        let loaded = try EmbeddedTestbed.configuration("", simulation: ["from": .string("source")]) { _ in copy }
        let analysis = try ImpactAnalysis(by: nil) { EmbeddedTestbed(loaded, seed: 1, isObserved: false) }
        expect(analysis.verdict.description, hasPrefix: verdict)
        expectEqual(analysis.junit.contains(#"failures="0" errors="0""#), analysis.verdict.isPass)
    }

    @Test func analysis_isAnError_whenItWouldTestNothing() {
        expect(
            Self.errorMessage { try Self.analysis(by: ["zone"]) },
            hasPrefix: #"no node has the metadata key "zone""#
        )
        expect(Self.errorMessage { try Self.analysis(by: []) }, hasPrefix: "no node has the metadata key")
        expect(
            Self.errorMessage { try Self.analysis { _ = try? $0.perform(.destroyMachines([0, 1])) } },
            hasPrefix: "dc1 has no leader"
        )
    }
}
