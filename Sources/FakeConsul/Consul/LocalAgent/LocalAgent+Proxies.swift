// SPDX-License-Identifier: MIT

/// A local proxy or gateway that watches the configuration entries for its settings.
struct CentralConfigWatch: Sendable {
    /// Identifies this registration, so that a late response for an earlier one is ignored.
    let run: CheckRun
    /// The service as it was registered, without settings from the entries.
    let service: NodeService
    let token: String
    let isLocallyDefined: Bool
    let isSidecar: Bool
    var config: CentralConfig?
}

struct CentralConfigRequest: Hashable, Sendable {
    let query: ServiceConfig.Query
    let token: String
}

struct CentralConfig: Sendable {
    var config: ServiceConfig
    var index: UInt64
}

/// Proxies and gateways take their defaults from the configuration entries (`consul agent/service_manager.go`).
extension LocalAgent {
    private static let centralRetryDelay = Duration.seconds(3)

    /// Returns the service to store: the registration, merged with the settings from the entries if they are known.
    func configured(_ registration: ServiceRegistration) throws(ConsulError) -> NodeService {
        guard let central = registration.centralConfig, registration.service.takesCentralConfig else {
            return registration.service
        }
        return try attempt(registration.service.merged(with: central.config))
    }

    mutating func watchCentralConfig(_ registration: ServiceRegistration) {
        let service = registration.service
        guard settings.usesCentralConfig,
            service.takesCentralConfig
        else {
            centralConfigWatches[service.id] = nil
            return
        }

        let watch = CentralConfigWatch(
            run: CheckRun(checkID: service.id, number: nextRunNumber()),
            service: service,
            token: registration.token,
            isLocallyDefined: registration.isLocallyDefined,
            isSidecar: registration.isSidecar,
            config: registration.centralConfig
        )

        centralConfigWatches[service.id] = watch
        requestServiceConfig(for: watch)
    }

    /// Returns the request for a service's central configuration, or nil if it has none.
    func centralConfigRequest(for service: NodeService, token: String) -> CentralConfigRequest? {
        guard settings.usesCentralConfig, service.takesCentralConfig else { return nil }
        return CentralConfigRequest(
            query: ServiceConfig.Query(for: service),
            token: token.isEmpty ? tokens.agentOrUser : token
        )
    }

    private mutating func requestServiceConfig(for watch: CentralConfigWatch) {
        guard let request = centralConfigRequest(for: watch.service, token: watch.token) else { return }
        emit(.readServiceConfig(watch.run, request, minIndex: watch.config.map { max(1, $0.index) } ?? 0))
    }

    mutating func readServiceConfig(
        _ run: CheckRun,
        _ result: Result<CentralConfig, ConsulError>,
        at now: Instant
    ) {
        guard var watch = centralConfigWatches[run.checkID], watch.run == run else { return }

        switch result {
        case .success(let central):
            let didChange = central.config != watch.config?.config
            watch.config = central
            centralConfigWatches[run.checkID] = watch
            if didChange {
                apply(central.config, to: watch)
            }
            requestServiceConfig(for: watch)
        case .failure:
            emit(.schedule(.serviceConfig(run), at: now + Self.centralRetryDelay))
        }
    }

    mutating func retryServiceConfig(_ run: CheckRun) {
        guard let watch = centralConfigWatches[run.checkID], watch.run == run else { return }
        requestServiceConfig(for: watch)
    }

    private mutating func apply(_ config: ServiceConfig, to watch: CentralConfigWatch) {
        guard let merged = try? watch.service.merged(with: config),
            let stored = state.service(watch.service.id),
            !stored.isSame(as: merged)
        else {
            return
        }

        state.add(
            merged,
            token: watch.token,
            isLocallyDefined: watch.isLocallyDefined,
            isSidecar: watch.isSidecar
        )

        reroute(checksBehind: merged)
    }
}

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
        for var runner in runners.all where runner.serviceID.hasSameBytes(as: id) {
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

/// Replaces a check's address with that of a proxy's listener. Invalid targets are left unchanged.
enum ProxyTarget {
    /// Returns the target of an HTTP check: `http://10.0.0.1:21500/health`.
    static func url(_ url: String, at address: String, port: Int) -> String {
        guard let scheme = ["http://", "https://"].first(where: { url.hasPrefix($0) }) else { return url }

        var rest = url.utf8.dropFirst(scheme.utf8.count)
        let start = rest.startIndex
        if rest.first == UInt8(ascii: "["), let end = rest.firstIndex(of: UInt8(ascii: "]")) {
            rest = rest[rest.index(after: end)...]
        } else {
            rest = rest.drop { $0.isASCIILetter || $0.isASCIIDigit || [0x2d, 0x2e, 0x5f].contains($0) }
        }

        if rest.startIndex == start {
            return url
        }

        let afterPort = rest.dropFirst().drop(while: \.isASCIIDigit)
        if rest.first == UInt8(ascii: ":"), rest.dropFirst().first?.isASCIIDigit == true {
            rest = afterPort
        }

        let isIPv6 = address.utf8.count { $0 == UInt8(ascii: ":") } > 1 && !address.hasPrefix("[")
        return "\(scheme)\(isIPv6 ? "[\(address)]" : address):\(port)\(Substring(rest))"
    }

    /// Returns the target of a gRPC check: `10.0.0.1:21500/service`.
    static func grpc(_ target: String, at address: String, port: Int) -> String {
        let text = target.utf8
        let colon = text.indices.last {
            text[$0] == UInt8(ascii: ":") && text[$0...].dropFirst().first?.isASCIIDigit == true
        }
        guard let colon else { return target }
        return "\(address):\(port)\(Substring(text[colon...].dropFirst().drop(while: \.isASCIIDigit)))"
    }
}
