// SPDX-License-Identifier: MIT

import FakeConsul

/// A client-side load balancer. It polls all instances of a service, and uses those that are not critical.
struct Balancer {
    enum Bug: CaseIterable {
        /// An empty address isn't replaced with the node's. From mbobakov/grpc-consul-resolver#21.
        case ignoresNodeAddress
        /// An IPv6 address gets no brackets. From dapr/components-contrib#3074.
        case joinsHostAndPort
        /// The status `warning` is unknown. Modelled on hashicorp/consul-template#91.
        case knowsTwoStatuses
        /// Indexes are read into 32 bits. From weibocom/nginx-upsync-module#139.
        case hasSmallIndex
    }

    private struct Instance: Decodable {
        struct Host: Decodable {
            let Address: String
            let Port: Int?
        }

        struct Check: Decodable {
            let Status: String
        }

        let Node: Host
        let Service: Host
        let Checks: [Check]
    }

    let consul: Consul
    let bug: Bug?

    /// - Parameter onResponse: receives the backends, or nil if the response could not be read.
    func run(onResponse: (Set<String>?) -> Void) async throws {
        try await consul.repeating(every: .seconds(5)) {
            let response = try await consul.send("GET", "/v1/health/service/web")
            let instances = try response.decode([Instance].self)
            let statuses = Set(instances.flatMap(\.Checks).map(\.Status))
            if bug == .knowsTwoStatuses, !statuses.isSubset(of: ["passing", "critical"]) {
                return onResponse(nil)
            }
            if bug == .hasSmallIndex, Int32(exactly: response.index ?? 0) == nil {
                return onResponse(nil)
            }

            onResponse(Set(instances.filter { $0.Checks.allSatisfy { $0.Status != "critical" } }.map(backend)))
        }
    }

    private func backend(of instance: Instance) -> String {
        let usesNode = instance.Service.Address.isEmpty && bug != .ignoresNodeAddress
        let host = usesNode ? instance.Node.Address : instance.Service.Address
        return (host.contains(":") && bug != .joinsHostAndPort ? "[\(host)]" : host) + ":\(instance.Service.Port ?? 0)"
    }
}

extension Balancer: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2, instances: ["web": 3])

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var backends: Set<String>? = []
        sim.process("balancer", on: sim.clients[0]) { process in
            try await Balancer(consul: Consul(process.transport, process.clock), bug: bug).run { backends = $0 }
        }

        sim.always("every response is understood") { backends != nil }
        sim.always("no instance is listed twice") { (backends ?? []).count <= 3 }
        try await sim.randomFaults(for: .seconds(120))
        try await sim.eventually("the balancer has all instances", within: .seconds(180)) {
            await Set(sim.consul.instances.map(\.address)) == backends
        }
    }
}
