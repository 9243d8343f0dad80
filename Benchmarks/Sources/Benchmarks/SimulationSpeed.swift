// SPDX-License-Identifier: MIT

import FakeConsul
import Foundation

/// Compares a write through a leader crash inside `simulate` with the same test over a socket in real time.
///
/// Run it in a debug build, as a user's tests are. Both times include starting and stopping the cluster.
enum SimulationSpeed {
    private struct Cost {
        var elapsed = 0.0
        var cpu = 0.0
    }

    /// Sends a PUT request, and returns true if its status is 200.
    private typealias Put = (_ target: String) async throws -> Bool

    static func run() async throws {
        var total = (simulated: Cost(), withPorts: Cost(), real: Cost())
        for seed in 1...UInt64(5) {
            let options = FakeConsul.Options(servers: 3, clients: 1, seed: seed)
            try await measure(addingTo: &total.simulated) { try await FakeConsul.simulate(options, writeInSimulation) }
            try await measure(addingTo: &total.withPorts) {
                _ = try await withFakeConsul(options) { try await $0.simulate(writeInSimulation) }
            }
            try await measure(addingTo: &total.real) { try await runOverSocket(options) }
        }

        printRow("five seeds", "elapsed (CPU)", "ratio")
        printRow("over a socket", total.real, total.real)
        printRow("FakeConsul.simulate", total.simulated, total.real)
        printRow("start, then simulate", total.withPorts, total.real)
        print("target: at most 1/100")
    }

    /// The test: write, crash the leader, and retry a second write until it succeeds.
    private static func writeThroughCrash(of consul: FakeConsul, clock: some Clock<Duration>, put: Put) async throws {
        func write(_ key: String) async throws {
            while try await !put("/v1/kv/\(key)") {
                try await clock.sleep(for: .milliseconds(250))
            }
        }

        try await write("before")
        try await consul.inject(.crash(.leader))
        try await write("after")
    }

    @Sendable private static func writeInSimulation(_ sim: FakeConsul.Simulation) async throws {
        try await writeThroughCrash(of: sim.consul, clock: sim.clock) {
            try await sim.clients[0].send("PUT", $0).status == 200
        }
    }

    private static func runOverSocket(_ options: FakeConsul.Options) async throws {
        try await withFakeConsul(options) { consul in
            let port = consul.clients[0].address.split(separator: ":").last.flatMap { Int($0) } ?? 0
            try await writeThroughCrash(of: consul, clock: ContinuousClock()) { put($0, port: port) }
        }
    }

    /// Blocks until the response arrives, which is harmless because the simulator has its own thread.
    private static func put(_ target: String, port: Int) -> Bool {
        let socket = Load.connect(to: port)
        defer { close(socket) }
        Load.send(Array("PUT \(target) HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 0\r\n\r\n".utf8), to: socket)

        var response = [UInt8](repeating: 0, count: 4096)
        precondition(read(socket, &response, response.count) > 0, "the agent closed the connection")
        return response.starts(with: "HTTP/1.1 200".utf8)
    }

    private static func measure(addingTo total: inout Cost, _ body: () async throws -> Void) async rethrows {
        let start = Cost(elapsed: Load.now, cpu: cpuTime)
        try await body()

        total.elapsed += Load.now - start.elapsed
        total.cpu += cpuTime - start.cpu
    }

    private static var cpuTime: Double {
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    private static func printRow(_ name: String, _ cost: Cost, _ real: Cost) {
        let times = "\(Int(cost.elapsed * 1000)) ms (\(Int(cost.cpu * 1000)) ms)"
        printRow(name, times, "1/\(Int(real.elapsed / cost.elapsed))")
    }

    private static func printRow(_ name: String, _ times: String, _ ratio: String) {
        print(Benchmarks.padded(name, 24) + Benchmarks.padded(times, 22) + ratio)
    }
}
