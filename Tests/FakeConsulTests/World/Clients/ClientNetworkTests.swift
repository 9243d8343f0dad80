// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

/// A process on c1 calls agents and instances. web-1 is on the same machine, and web-2 on that of c2.
struct ClientNetworkTests {
    static let path = "/v1/agent/services"
    private static let keepAlive = JSONValue.object(merging: ["idle": 30, "interval": 15])

    static let ok = "200 after 0s"
    private static let refused = "connection refused after 0s"
    static let timeout = "connection timed out after 131s"

    /// The outcomes for the own agent, the remote agent, the local instance and the remote instance.
    static let table: [(fault: Fault, outcomes: [String])] = [
        (.partition([["machine:c1"]]), [ok, timeout, ok, timeout]),
        (.partition([["machine:c2"]]), [ok, timeout, ok, timeout]),
        (.partition([["machine:c1"]], reject: true), [ok, refused, ok, refused]),
        (.crash("machine:c2"), [ok, timeout, ok, timeout]),
        (.restart("c2", wipingData: true, atNewAddress: true), [ok, timeout, ok, ok]),
        (.deploy("web"), [ok, ok, refused, refused]),
        (.crash("c2"), [ok, refused, ok, ok]),
        (.partition([["c1"]], only: .rpc), [ok, ok, ok, ok]),
        (.partition([["c1", "web-2"]]), [ok, timeout, ok, ok]),
        (.partition([["web-1"]]), [ok, ok, timeout, ok]),
        (.oneWay(from: ["c2"], to: ["c1"]), [ok, timeout, ok, timeout]),
    ]

    // MARK: Swift

    @Test func process_sendsFromItsMachine_withAnyTransport() async throws {
        try await inSwift { sim in
            try await sim.consul.inject(.partition([["machine:c1"]]), for: .seconds(10))
            sim.process("p", on: sim.clients[0]) { _ in try await sim.servers[0].send("PUT", "/v1/kv/a") }
            try await sim.clock.sleep(for: .seconds(9))
            expectNil(try await sim.kv.get("a"))

            try await sim.clock.sleep(for: .seconds(3))
            let writes = await sim.consul.journal.entries().filter { $0.method == "PUT" }
            expectEqual(writes.map { "\($0.status ?? 0) \($0.duration?.components.seconds ?? 0)" }, ["200 11"])
        }
    }

    @Test func journal_hasAFailure_whenTheClientGivesUpOnAResponse() async throws {
        try await inSwift { sim in
            sim.process("p", on: sim.clients[0]) { _ in
                let query = Task { try await sim.servers[0].send("GET", "/v1/kv/a?index=999&wait=2s") }
                try await sim.clock.sleep(for: .seconds(5))
                query.cancel()
            }
            try await sim.clock.sleep(for: .seconds(1))
            try await sim.consul.inject(.partition([["machine:c1"]]))
            try await sim.clock.sleep(for: .seconds(5))

            let entry = try require(await sim.consul.journal.entries().first)
            expect(entry.isError)
            expectNil(entry.status)
            expect(entry.explanation, contains: "until the client gave up")
        }
    }

    @Test func slowMachine_delaysOnlyRemoteCalls_andItsRecordingReplays() async throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).simrec").path
        defer { try? FileManager.default.removeItem(atPath: file) }

        let results = Locked<[String]>([])
        try await inSwift(recordingFile: file) { sim in
            try await sim.consul.inject(.slow("machine:c1", latency: .seconds(1)))
            sim.process("p", on: sim.clients[0]) { process in
                for host in ["127.64.0.1", "127.64.0.2"] {
                    let outcome = await Self.outcome(on: process, "http://\(host):7380")
                    results { $0.append(outcome) }
                }
            }
            try await sim.clock.sleep(for: .seconds(5))
        }
        expectEqual(results { $0 }, [Self.ok, "200 after 2s"])

        let replay = try Replay(Recording(path: file))
        while try replay.step() {}
        expectNil(replay.difference)
    }

    @Test func healthCheck_runsInSwift_fromItsAgentsMachine() async throws {
        let report = try await inSwift { sim in
            let check = #"{"Name": "up", "HTTP": "http://s1:8500/v1/status/leader", "Interval": "2s", "Timeout": "1s"}"#
            try await sim.clients[0].send("PUT", "/v1/agent/check/register", body: Array(check.utf8))
            try await sim.clock.sleep(for: .seconds(3))
            expect(try await sim.clients[0].send("GET", "/v1/agent/checks").text, contains: "leader: 200 OK")

            try await sim.consul.inject(.partition([["c1"]]))
            try await sim.clock.sleep(for: .seconds(4))
            expect(try await sim.clients[0].send("GET", "/v1/agent/checks").text, contains: "Client.Timeout exceeded")
            await expectEqual(sim.consul.run { $0.world.cluster.journal.exposure.total.requests }, 3)
        }
        expect(!report.verdict.reason.contains("health check"))
    }

    @Test(arguments: ["TCP", "GRPC"])
    func healthCheck_makesASwiftRunInconclusive_whenItCannotSucceed(kind: String) async throws {
        let report = try await inSwift { sim in
            let check = #"{"Name": "up", "\#(kind)": "c1:9000", "Interval": "1s"}"#
            try await sim.clients[0].send("PUT", "/v1/agent/check/register", body: Array(check.utf8))
            try await sim.clock.sleep(for: .seconds(2))
        }
        expect(report.verdict.reason, contains: "a health check")
    }

    // MARK: Sockets

    @Test func data_timesOut_afterTheLastRetransmission() throws {
        let driver = try lockstep()
        let socket = try driver.connect(to: "s1", process: "p")
        try driver.inject(#"{"kind": "partition", "groups": [["machine:c1"]]}"#)
        try driver.request("PUT /v1/kv/k", on: socket)

        expectEqual(try driver.next(within: .seconds(2_000))["timed_out"], .bool(true))
        expectEqual(driver.now.components.seconds / 60, 15)
        expectEqual(try driver.explanations(), ["connection timed out"])
    }

    @Test(arguments: [nil, "p"])
    func powerLoss_isSilent_untilTheClientSendsSomething(client: String?) throws {
        let driver = try lockstep()
        try driver.call("process", ["name": "server", "agent": "c2"])
        try driver.open("listen", "0.0.0.0", port: 8000, process: "server")
        let socket = try driver.open("connect", "c2", port: 8000, process: client)
        try driver.skip(.seconds(1))
        try driver.write("half a bo", to: -1)
        expectEqual(try driver.read(), "half a bo")

        try driver.inject(#"{"kind": "crash", "selector": "machine:c2", "for": "5s"}"#)
        expectEqual(try driver.skip(.seconds(60)), ["process", "process"])
        try driver.write("?", to: socket)
        expectEqual(try driver.read(), "reset")
    }

    @Test(arguments: [
        (#"{"kind": "crash", "selector": "machine:c2"}"#, "reset true after 165s"),
        (#"{"kind": "crash", "selector": "machine:c2", "for": "50s"}"#, "reset false after 60s"),
        (#"{"kind": "partition", "groups": [["c2"]], "reject": true}"#, "reset false after 30s"),
        (#"{"kind": "partition", "groups": [["c2"]], "for": "140s"}"#, "  after 200s"),
        (#"{"kind": "pause", "selector": "c2"}"#, "  after 200s"),
    ])
    func keepAlive_endsOnlyADeadConnection(fault: String, outcome: String) throws {
        let driver = try lockstep()
        _ = try driver.connect(to: "c2", process: "p", keepAlive: Self.keepAlive)
        try driver.inject(fault)

        let event = try driver.next(within: .seconds(200))
        expectEqual(
            "\(event.text("event")) \(event.text("timed_out")) after \(driver.now.components.seconds)s",
            outcome
        )
    }

    @Test func keepAlive_endsAHalfOpenConnection() throws {
        let driver = try lockstep()
        try driver.inject(#"{"kind": "trigger", "action": "half_open", "on": "read"}"#)
        try driver.request("GET /v1/kv/k?index=999", on: driver.connect(process: "p", keepAlive: Self.keepAlive))

        expectEqual(try driver.read(within: .seconds(200)), "reset")
        expectEqual(driver.now.components.seconds, 165)
        expectEqual(try driver.explanations(), ["connection timed out, wire rule half_open"])
    }

    @Test func newAddress_isReportedAndReachable() throws {
        let driver = try lockstep()
        try driver.inject(Injection(.restart("c2", wipingData: true, atNewAddress: true)).json.orderedJSON)
        let host = try driver.next().text("host")
        expectNotEqual(host, driver.host("c2"))
        expectEqual(try outcome(on: driver, VirtualAddress(host: host, port: 8500)), Self.ok)
    }

    @Test func readTimeout_coversTheWholeHead() throws {
        let driver = try LockstepDriver(
            #"http_config { read_header_timeout = "2s" }"#,
            simulation: #"consul_version = "2.0""#
        )
        let socket = try driver.connect()
        try driver.write("GET / HTTP/1.1\r\n", to: socket)
        expectEqual(try driver.read(within: .milliseconds(1_500)), "")
        try driver.write("Host: a\r\n", to: socket)
        expectEqual(try driver.read(within: .seconds(1)), "eof")
    }

    // MARK: Helpers

    @discardableResult
    func inSwift(
        recordingFile: String? = nil,
        _ body: @escaping @Sendable (FakeConsul.Simulation) async throws -> Void
    ) async throws -> SimulationReport {
        var options = FakeConsul.Options(servers: 3, clients: 2, instances: ["web": 2], seed: 1)
        options.recordingFile = recordingFile
        return try await withFakeConsul(options) {
            try await $0.simulate(allowsInconclusive: true, disabledRules: [.noTimeout], body)
        }
    }

    static func outcome(on process: FakeConsul.Simulation.Process, _ url: String) async -> String {
        let start = process.clock.now
        let result: String
        do {
            result = "\(try await process.send("GET", url).status)"
        } catch {
            result = "\(error)".components(separatedBy: ": ").last ?? ""
        }
        return "\(result) after \((process.clock.now - start).components.seconds)s"
    }

    func lockstep() throws -> LockstepDriver {
        let driver = try LockstepDriver(simulation: #"instance_counts = "web=2""#)
        try driver.call("process", ["name": "p", "agent": "c1"])
        expectEqual(try driver.read(), "process")
        return driver
    }

    func outcome(on driver: LockstepDriver, _ target: VirtualAddress) throws -> String {
        let start = driver.now
        let socket = try driver.open("connect", target.host, port: target.port, process: "p")
        let event = try driver.next(within: .seconds(200))
        var result = event["timed_out"] == .bool(true) ? "connection timed out" : "connection " + event.text("event")
        if event.text("event") == "connected" {
            try driver.request("GET " + Self.path, on: socket)
            result = String(try driver.read().dropFirst("HTTP/1.1 ".count).prefix(3))
        }
        return "\(result) after \((driver.now - start).components.seconds)s"
    }
}

extension LockstepDriver {
    /// Lets time pass, and returns the kinds of its events.
    @discardableResult
    func skip(_ duration: Duration) throws -> [String] {
        let end = now + duration
        var kinds: [String] = []
        while now < end {
            kinds.append(try read(within: end - now))
        }
        return kinds.filter { !$0.isEmpty }
    }

    func explanations() throws -> [String] {
        let response = try call("control", ["method": "GET", "target": "/sim/v1/journal"])
        return try JSONValue(parsing: Array(response.text("body").utf8)).elements.map { $0.text("explanation") }
    }
}
