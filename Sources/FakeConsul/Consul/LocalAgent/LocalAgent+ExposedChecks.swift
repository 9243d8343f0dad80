// SPDX-License-Identifier: MIT

/// The checks that proxies expose to the agent (`Proxy.Expose.Checks`).
struct ExposedChecks: Sendable {
    /// The addresses of the exposing proxies, by the ID of their service.
    var proxies = StringMap()
    var ports = SortedMap<Int>()
}

/// Checks that a proxy exposes run against its listener (`consul agent/agent.go rerouteExposedChecks`).
extension LocalAgent {
    mutating func reroute(checksBehind proxy: NodeService) {
        let id = proxy.proxy.destinationServiceID
        guard proxy.proxy.expose.checks else { return restoreRoutes(ofChecksBehind: proxy) }

        exposed.proxies[id] = proxy.address

        // Consul assigns the ports from its map of HTTP checks, and then from that of gRPC checks.
        var ordered: [CheckRunner] = []
        for kind in [CheckType.Kind.http, .grpc] {
            ordered += mapOrders.inMapOrder(
                runners.all.filter { $0.kind == kind },
                insertedBy: { $0.run.number },
                where: { $0.serviceID.hasSameBytes(as: id) }
            )
        }

        for var runner in ordered {
            guard (try? expose(&runner)) != nil else {
                return log(.warn, "failed to reroute L7 checks to exposed proxy listener")
            }
            runners[runner.run] = runner
        }
    }

    /// Makes the agent probe a service directly again, because its proxy was removed or no longer exposes its checks.
    mutating func restoreRoutes(ofChecksBehind proxy: NodeService) {
        let id = proxy.proxy.destinationServiceID
        guard exposed.proxies[id] != nil else { return }

        exposed.proxies[id] = nil
        for var runner in runners.all where runner.serviceID.hasSameBytes(as: id) && runner.canBeExposed {
            runner.proxyTarget = nil
            runners[runner.run] = runner
            setPort(nil, ofCheck: runner.run.checkID)
        }
    }

    /// Reroutes a new check if a proxy exposes the checks of its service. Returns the proxy's port, or 0.
    mutating func expose(_ runner: inout CheckRunner) throws(ConsulError) -> Int {
        guard runner.canBeExposed, let address = exposed.proxies[runner.serviceID] else { return 0 }

        let id = runner.run.checkID
        guard let port = exposed.ports[id] ?? freePort else {
            let error = "no ports available to expose '\(id)'"
            log(.error, "error exposing check", ["check": id, "error": error])
            throw .internal(error)
        }

        runner.proxyTarget =
            runner.kind == .http
            ? ProxyTarget.url(runner.type.http, at: address, port: port)
            : ProxyTarget.grpc(runner.type.grpc, at: address, port: port)

        setPort(port, ofCheck: id)
        return port
    }

    private mutating func setPort(_ port: Int?, ofCheck id: String) {
        exposed.ports[id] = port
        state.checks[id]?.check?.exposedPort = port ?? 0
    }

    /// The lowest free port; nil if the range is empty. Consul never uses the last port of the range. If there are too
    /// many checks, it reuses the second to last.
    private var freePort: Int? {
        let used = Set(exposed.ports.pairs.map(\.value))
        let range = settings.exposedPorts
        let offered = range.lowerBound..<range.upperBound
        return offered.first { !used.contains($0) } ?? offered.last
    }
}
