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
