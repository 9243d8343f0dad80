// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@_spi(Benchmarks) @testable import FakeConsul
@testable import FakeConsulHarness

/// The behaviours of real clients that `RuleMatrixTests` has no switch for, each with its twin.
@Suite(.liveOverlapping)
struct ClientBehaviourTests {
    typealias Simulation = FakeConsul.Simulation

    /// Returns the rules in the report of a search, with `warning:` in front of those that don't fail it.
    func findings(
        runs: Int = 3,
        disabling disabled: Set<ClientRule> = [.noTimeout],
        _ body: @escaping @Sendable (Simulation) async throws -> Void
    ) async -> String {
        do {
            let summary = try await FakeConsul.search(.init(servers: 1, clients: 2), seeds: 1...runs, parallel: false) {
                try await $0.simulate(disabledRules: disabled, body)
            }
            return Self.rules(in: summary).map { "warning: " + $0 }.joined(separator: ", ")
        } catch {
            let rules = Self.rules(in: "\(error)")
            return rules.isEmpty ? "\(error)" : rules.joined(separator: ", ")
        }
    }

    private static func rules(in report: String) -> [String] {
        ClientRule.all.map(\.name).filter { report.contains("\"\($0)\"") }
    }

    static func watchAllKeys(with transport: FakeConsul.Transport) {
        _ = Task {
            var index: UInt64 = 0
            while true {
                index = try await transport.send("GET", "/v1/kv/?recurse&index=\(index)").index ?? 0
            }
        }
    }

    // MARK: Lost updates

    enum Value: CaseIterable {
        case invoiceNumber, counterInJSON, upAndDown, list, fieldsOfARecord, ownCounters, balance
        case unixTime, timeOfDay, ownName, ownSequence, copiedVersion, copiedList, randomLoad

        var finding: String {
            switch self {
            case .invoiceNumber, .counterInJSON, .upAndDown, .list, .fieldsOfARecord, .ownCounters: "loses updates"
            case .balance, .randomLoad: "warning: loses updates"
            case .unixTime, .timeOfDay, .ownName, .ownSequence, .copiedVersion, .copiedList: ""
            }
        }

        func next(after old: String, by replica: Int, round: Int, at time: Int64) -> String {
            let numbers = old.split { !$0.isNumber }.compactMap { Int($0) } + [100, 100]
            let noise = (round * round * 37 + replica * 11) % 89
            return switch self {
            case .invoiceNumber: "INV-00\(numbers[0] + 1)"
            case .counterInJSON: #"{"next": \#(numbers[0] + 10), "by": "app\#(replica)", "at": \#(time)}"#
            case .upAndDown: "\(numbers[0] + (round % 3 == 2 ? -1 : 1))"
            case .list: old + ",job-\(replica)-\(round)"
            case .fieldsOfARecord: replica == 0 ? "a=\(time) b=\(numbers[1])" : "a=\(numbers[0]) b=\(time)"
            case .ownCounters: "a=\(numbers[0] + replica) b=\(numbers[1] + 1 - replica) updated=\(time)"
            case .balance: "\(numbers[0] + noise)"
            case .unixTime: "\(time)000"
            case .timeOfDay: "2026-01-01T00:\(time / 60 % 60):\(time % 60)Z"
            case .ownName: "node-\(replica)"
            case .ownSequence: "node-\(replica) \(replica * 500 + round)"
            case .copiedVersion: "v\(time / 20 % 100)"
            case .copiedList: (0...round / 5).map { "item\($0)" }.joined(separator: ",")
            case .randomLoad: "node-\(replica) \(noise) \(time)"
            }
        }
    }

    @Test func heartbeat_getsNoWarning_ifFaultsLeaveOnlyItsFirstWrites() async {
        let found = await findings { sim in
            for agent in sim.clients {
                sim.process("app-" + agent.name, on: agent) { process in
                    while true {
                        if (try? await process.send("GET", "/v1/kv/a")) != nil {
                            try await process.clock.sleep(for: .seconds(1))
                            _ = try? await process.send("PUT", "/v1/kv/a", body: Array(agent.name.utf8))
                        }
                        try await process.clock.sleep(for: .seconds(20))
                    }
                }
            }
            try await sim.randomFaults([.fault(.crash(.clients))], for: .seconds(50))
        }
        expectEqual(found, "")
    }

    @Test(arguments: [("lock", false, ""), ("lock", true, "loses updates"), ("", false, "loses updates")])
    func lock_protectsACounter_ifItIsSharedAndCoversTheRead(lock: String, readsFirst: Bool, finding: String) async {
        let found = await findings(runs: 1) { sim in
            for agent in sim.clients {
                sim.process("app-" + agent.name, on: agent) { process in
                    let key = "/v1/kv/" + (lock.isEmpty ? agent.name : lock)
                    let session = try await process.send("PUT", "/v1/session/create").json.text("ID")
                    for _ in 0...9 {
                        var old = try await process.send("GET", "/v1/kv/a?raw").text
                        while try await process.send("PUT", key + "?acquire=" + session).text.hasPrefix("false") {
                            try await process.clock.sleep(for: .milliseconds(300))
                        }
                        old = readsFirst ? old : try await process.send("GET", "/v1/kv/a?raw").text
                        try await process.clock.sleep(for: .seconds(1))
                        _ = try await process.send("PUT", "/v1/kv/a", body: Array("\((Int(old) ?? 0) + 1)".utf8))
                        _ = try await process.send("PUT", key + "?release=" + session)
                        try await process.clock.sleep(for: .milliseconds(500))
                    }
                }
            }
            try await sim.clock.sleep(for: .seconds(60))
        }
        expectEqual(found, finding)
    }

    // MARK: Locks

    @Test(
        arguments: [
            "DELETE /v1/kv/locks/a", "DELETE /v1/kv/locks?recurse", "PUT /v1/kv/locks/a?release=",
            "PUT /v1/session/destroy/",
        ],
        [true, false]
    )
    func lock_mayOnlyBeTaken_fromAHolderThatHasEnded(request: String, hasEnded: Bool) async throws {
        let (method, target) = try require(request.cut(at: " "))
        let found = await findings(runs: 1) { sim in
            var holder = ""
            sim.process("old", on: sim.clients[0]) { process in
                holder = try await process.send("PUT", "/v1/session/create").json.text("ID")
                _ = try await process.send("PUT", "/v1/kv/locks/a?acquire=" + holder)
                try await process.clock.sleep(for: .seconds(hasEnded ? 1 : 99))
            }
            sim.process("new", on: sim.clients[1]) { process in
                try await process.clock.sleep(for: .seconds(5))
                _ = try await process.send(method, method == "PUT" ? target + holder : target)
                let session = try await process.send("PUT", "/v1/session/create").json.text("ID")
                _ = try await process.send("PUT", "/v1/kv/locks/a?acquire=" + session)
            }
            try await sim.clock.sleep(for: .seconds(10))
        }
        expectEqual(found, hasEnded ? "" : "breaks a lock")
    }

    @Test func recordThatNamesASession_isNoSemaphore() async {
        let found = await findings { sim in
            sim.process("app", on: sim.clients[0]) { process in
                let session = try await process.send("PUT", "/v1/session/create").json.text("ID")
                _ = try await process.send("PUT", "/v1/kv/jobs/a?cas=0", body: Array("done by \(session)".utf8))
                Self.watchAllKeys(with: process.transport)
                while true {
                    _ = try await process.send("GET", "/v1/session/info/" + session)
                    try await process.clock.sleep(for: .seconds(5))
                }
            }
            try await sim.randomFaults([.sessionLoss], for: .seconds(60))
        }
        expectEqual(found, "")
    }

    // MARK: Timeouts

    @Test(arguments: [true, false])
    func stuckRequest_violatesOnlyNoTimeout(isAccepted: Bool) async {
        let found = await findings(disabling: isAccepted ? [.noTimeout] : []) { sim in
            sim.process("app", on: sim.clients[0]) { process in
                while true {
                    let ttl = Array(#"{"TTL": "15s"}"#.utf8)
                    let session = try await process.send("PUT", "/v1/session/create", body: ttl).json.text("ID")
                    _ = try await process.send("PUT", "/v1/kv/lock?acquire=" + session)
                    _ = try await process.send("PUT", "/v1/kv/lock?release=" + session)
                    _ = try? await process.send("GET", "/v1/kv/jobs?index=999999&wait=5s")
                }
            }
            try await sim.randomFaults([.halfOpen], for: .seconds(120))
        }
        expectEqual(found, isAccepted ? "" : "no timeout")
    }

    /// The test's own load may wait for as long as it likes.
    @Test(arguments: [("GET", "no timeout"), ("PUT", "")])
    func pollOutsideOfAProcess_needsATimeout(method: String, finding: String) async {
        let found = await findings(disabling: []) { sim in
            sim.spawn {
                while true {
                    _ = try? await sim.clients[0].transport.send(method, "/v1/kv/a")
                    try await sim.clock.sleep(for: .seconds(10))
                }
            }
            try await sim.randomFaults([.slowResponse], for: .seconds(120))
        }
        expectEqual(found, finding)
    }

    // MARK: Requests

    @Test(arguments: [true, false])
    func redirect_mustBeFollowed(follows: Bool) async {
        let found = await findings(runs: 1) { sim in
            sim.process("app", on: sim.clients[0]) { process in
                _ = try await process.send("GET", "/v1/kv/a")
                while true {
                    let location = try await process.send("GET", "/v1/kv//a").header("Location") ?? ""
                    _ = follows ? try await process.send("GET", location) : nil
                    try await process.clock.sleep(for: .seconds(2))
                }
            }
            try await sim.clock.sleep(for: .seconds(20))
        }
        expectEqual(found, follows ? "" : "sends failing requests")
    }

    @Test(arguments: [("999999", ""), ("undefined", "sends failing requests")])
    func firstRead_vouchesForNoIndex(index: String, finding: String) async {
        let found = await findings(runs: 1) { sim in
            sim.process("app", on: sim.clients[0]) { process in
                for index in ["0", index] {
                    _ = try await process.send("GET", "/v1/kv/a?wait=5s&index=" + index)
                }
            }
            try await sim.clock.sleep(for: .seconds(20))
        }
        expectEqual(found, finding)
    }

    @Test func batchOfManyKeys_isNoRetry() async {
        let found = await findings(runs: 1) { sim in
            try await sim.consul.inject(.fail(.rpcLimit), for: .seconds(5))
            sim.process("app", on: sim.clients[0]) { process in
                for number in 0..<200 {
                    _ = try await process.send("GET", "/v1/kv/settings/\(number)")
                }
                try await process.clock.sleep(for: .seconds(6))
                _ = try await process.send("GET", "/v1/kv/a")
            }
            try await sim.clock.sleep(for: .seconds(10))
        }
        expectEqual(found, "")
    }
}
