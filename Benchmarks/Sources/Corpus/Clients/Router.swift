// SPDX-License-Identifier: MIT

import FakeConsul

/// A load balancer that polls for healthy backends. If Consul names none, it keeps the last ones that it knew.
final class Router {
    enum Bug: CaseIterable {
        /// Healthy backends are dropped after 30 seconds without an answer. From HAProxy 2.6.12's default timers.
        case expiresBackends
        /// An empty list removes the route, even if only the backend's agent has failed. From Traefik 3.7.15, and
        /// hashicorp/consul#1212.
        case trustsEmptyList
    }

    private struct Instance: Decodable {
        struct Details: Decodable {
            let Port: Int
        }

        let Service: Details
    }

    private let consul: Consul
    private let bug: Bug?
    /// Nil until the first backend is known.
    private(set) var ports: [Int]?

    init(_ consul: Consul, bug: Bug?) {
        self.consul = consul
        self.bug = bug
    }

    func run() async throws {
        var answeredAt = consul.clock.now

        try await consul.repeating(every: .seconds(5)) {
            do {
                let response = try await consul.send("GET", "/v1/health/service/web?passing&stale")
                let healthy = try response.decode([Instance].self).map(\.Service.Port)
                answeredAt = consul.clock.now
                if !healthy.isEmpty {
                    ports = healthy
                } else if bug == .trustsEmptyList {
                    ports?.removeAll()
                }
            } catch _ where bug == .expiresBackends && answeredAt.duration(to: consul.clock.now) > .seconds(30) {
                ports?.removeAll()
            }
        }
    }
}

extension Router: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var port = 8001
        sim.spawn {
            let consul = Consul(sim.clients[1].transport, sim.clock)
            try await consul.repeating(every: .seconds(20)) {
                try await consul.send("PUT", "/v1/agent/service/register", body: #"{"Name": "web", "Port": \#(port)}"#)
            }
        }

        var router: Router?
        sim.process("router", on: sim.clients[0]) { process in
            router = Router(Consul(process.transport, process.clock), bug: bug)
            try await router?.run()
        }

        sim.always("the route never loses its last backend") { router?.ports != [] }
        try await sim.randomFaults(for: .seconds(120))

        port = 8002
        try await sim.eventually("the route has the new port", within: .seconds(180)) { router?.ports == [8002] }
    }
}
