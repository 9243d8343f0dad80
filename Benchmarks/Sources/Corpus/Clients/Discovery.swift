// SPDX-License-Identifier: MIT

import FakeConsul

/// Follows the healthy instances of a service with blocking queries.
struct Discovery {
    enum Bug: CaseIterable {
        /// The query has no timeout, so the watch waits for ever on a dead connection. From traefik/traefik#11688.
        case noTimeout
        /// After a status such as 429, the query is repeated without a pause. From the replicas of Patroni 4.1.5.
        case noPauseAfterClientError
    }

    private struct Instance: Decodable {
        struct Details: Decodable {
            let Port: Int
        }

        let Service: Details
    }

    let consul: Consul
    let bug: Bug?

    func run(onPorts: ([Int]) -> Void, onError: (any Error) -> Void) async throws {
        var index: UInt64 = 0

        while true {
            do {
                let target = "/v1/health/service/web?passing&index=\(index)&wait=30s"
                let response = try await consul.send("GET", target, timeout: bug == .noTimeout ? nil : .seconds(35))
                onPorts(try response.decode([Instance].self).map(\.Service.Port))
                index = response.index ?? 0
            } catch {
                onError(error)
                index = 0
                if bug == .noPauseAfterClientError, case Consul.Failure.status(400..<500) = error {
                    continue
                }
            }

            try await consul.clock.sleep(for: .seconds(2))
        }
    }
}

extension Discovery: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 1)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        func deploy(port: Int) async throws {
            try await sim.catalog.register(.init("web-host", address: "127.0.0.9"), service: .init("web", port: port))
        }

        var ports: [Int] = []
        var recentErrors: [FakeConsul.Clock.Instant] = []
        try await deploy(port: 8001)

        sim.process("proxy", on: sim.clients[0]) { process in
            try await Discovery(consul: Consul(process.transport, process.clock), bug: bug).run {
                ports = $0
            } onError: { _ in
                let now = sim.clock.now
                recentErrors = recentErrors.filter { $0.duration(to: now) < .seconds(1) } + [now]
            }
        }

        sim.always("at most ten errors per second") { recentErrors.count <= 10 }
        try await sim.randomFaults(for: .seconds(120))

        try await sim.eventually("Consul accepts writes", within: .seconds(180)) {
            (try? await deploy(port: 8002)) != nil
        }
        try await sim.eventually("the proxy has the new port", within: .seconds(180)) { ports == [8002] }
    }
}
