// SPDX-License-Identifier: MIT

import FakeConsul

/// The routes of a proxy. It watches all health checks, and after each response looks up the services that pass.
struct RouteTable {
    enum Bug: CaseIterable {
        /// A service whose lookup fails has no routes until the watch returns again. From fabio 1.7.3.
        case dropsServiceAfterError
    }

    private struct Check: Decodable {
        let ServiceID: String
        let ServiceName: String
        let Status: String
    }

    private struct Instance: Decodable {
        let ServiceID: String
    }

    let consul: Consul
    let bug: Bug?

    /// - Parameter onUpdate: receives the IDs of the healthy instances of each service.
    func run(onUpdate: ([String: [String]]) -> Void) async throws {
        var index: UInt64 = 0

        try await consul.repeating(every: .seconds(1)) {
            let target = "/v1/health/state/any?consistent&index=\(index)"
            let response = try await consul.send("GET", target, timeout: .seconds(index == 0 ? 10 : 330))
            let passing = try response.decode([Check].self).filter { $0.Status == "passing" && !$0.ServiceID.isEmpty }

            var routes: [String: [String]] = [:]
            for service in Set(passing.map(\.ServiceName)).sorted() {
                routes[service] = try await instances(of: service).filter(passing.map(\.ServiceID).contains)
            }
            onUpdate(routes)
            index = response.index ?? 0
        }
    }

    private func instances(of service: String) async throws -> [String] {
        do {
            let response = try await consul.send("GET", "/v1/catalog/service/\(service)?consistent")
            return try response.decode([Instance].self).map(\.ServiceID)
        } catch _ where bug == .dropsServiceAfterError {
            return []
        }
    }
}

extension RouteTable: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2, instances: ["web": 2])

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var hasRoute = false
        sim.process("proxy", on: sim.clients[0]) { process in
            try await RouteTable(consul: Consul(process.transport, process.clock), bug: bug).run { routes in
                hasRoute = routes["web"]?.isEmpty == false
            }
        }

        // From here on, the proxy looks up a service only in its recovery from another fault.
        try await sim.eventually("a route", within: .seconds(10)) { hasRoute }
        try await sim.randomFaults(for: .seconds(120))
        try await sim.eventually("a route after the faults", within: .seconds(150)) { hasRoute }
    }
}
