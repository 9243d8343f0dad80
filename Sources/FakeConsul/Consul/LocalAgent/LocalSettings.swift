// SPDX-License-Identifier: MIT

struct LocalSettings: Sendable {
    var release = ConsulRelease.defaultRelease
    var checks = AgentConfiguration.Checks()
    var antiEntropyInterval = Duration.seconds(60)
    /// The ports for sidecars that are registered without one. They start at 0 if the agent assigns none.
    var sidecarPorts = 21000...21255
    var exposedPorts = 21500...21755
    /// The folder for saved registrations; empty without one (`-dev`).
    var dataDirectory = ""
    /// True for the agents of a simulated cluster. They represent production agents, so they keep their files in memory
    /// if they have no data directory.
    var isInSimulatedCluster = false
    /// True if registrations from the API survive a reload.
    var persists: Bool { !dataDirectory.isEmpty || isInSimulatedCluster }
    /// True if proxies take settings from configuration entries (`enable_central_service_config`).
    var usesCentralConfig = true
    /// See `AgentConfiguration.isObserved`.
    var isObserved = true
}

extension LocalSettings {
    init(_ configuration: AgentConfiguration) {
        release = configuration.simulation.release
        checks = configuration.checks
        isObserved = configuration.isObserved
        antiEntropyInterval = configuration.agent.antiEntropyInterval
        sidecarPorts = configuration.ports.sidecar
        exposedPorts = configuration.ports.expose
        usesCentralConfig = configuration.agent.enableCentralServiceConfig
        dataDirectory = configuration.isDevMode ? "" : configuration.identity.dataDirectory
        isInSimulatedCluster = configuration.simulation.isCluster || configuration.isSite
    }
}

/// A service or a check that an agent loads when it starts or reloads.
enum LocalDefinition: Sendable {
    case service(JSONValue)
    case storedService(name: String, [UInt8])
    case check(JSONValue)
    /// A copied node's check. It never runs, so it keeps the status that it has in the source.
    indirect case copiedCheck(HealthCheck)
    case storedCheck(name: String, [UInt8])

    /// Returns the definitions in the order in which Consul loads them.
    static func all(of configuration: AgentConfiguration?, and files: LocalFiles) -> [LocalDefinition] {
        var all = configuration?.services.map(service) ?? []
        all += files[.services].pairs.map { storedService(name: $0.key, $0.value) }
        all += configuration?.nodeChecks.map(check) ?? []
        all += configuration?.sourceNode?.checks.filter { !$0.isMaintenance }.map(copiedCheck) ?? []
        return all + files[.checks].pairs.map { storedCheck(name: $0.key, $0.value) }
    }
}

extension LocalAgent {
    /// Registers the configured and the stored services and checks. The first error is recorded in `definitionError`.
    mutating func registerDefinitions(
        of configuration: AgentConfiguration?,
        and files: LocalFiles = LocalFiles(),
        at now: Instant
    ) {
        loadCheckStates(files)
        for definition in LocalDefinition.all(of: configuration, and: files) {
            load(definition, at: now)
        }
    }

    mutating func load(_ definition: LocalDefinition, at now: Instant) {
        var subject = ""
        do throws(ConsulError) {
            switch definition {
            case .service(let document):
                subject = "service \(GoQuote.quote(document.text("name")))"
                try register(service: document, at: now)
            case .check(let document):
                subject = "check '\(document.text("name"))'"
                try register(check: document, at: now)
            case .copiedCheck(let check):
                subject = "check '\(check.name)'"
                try add(CheckRegistration(check: check, isLocallyDefined: true, isPersistent: false), at: now)
            case .storedService(let name, let file):
                loadService(file, named: name, at: now)
            case .storedCheck(let name, let file):
                loadCheck(file, named: name, at: now)
            }
        } catch {
            recordDefinitionError("Failed to register \(subject): \(error.message)")
        }
    }

    private mutating func recordDefinitionError(_ reason: String) {
        log(.error, reason)
        definitionError = definitionError ?? reason
    }

    /// Returns the token for a definition. Seed data must reach the catalog whatever its tokens and the agent's allow.
    private func token(_ own: String, for document: JSONValue) -> String {
        document.isFromSeedData && !seedToken.isEmpty ? seedToken : own
    }

    private mutating func register(service document: JSONValue, at now: Instant) throws(ConsulError) {
        let definition = try attempt(ServiceDefinition(configured: document))
        var main = ServiceRegistration(
            service: definition.nodeService,
            checks: definition.checks,
            token: token(definition.token, for: document),
            isLocallyDefined: true,
            isPersistent: false
        )

        main.service.connect.sidecarService = nil
        try add(main, at: now)
        guard let parts = try definition.sidecarRegistration(token: definition.token, settings.release) else {
            return
        }

        let sidecar = ServiceRegistration(
            service: parts.service,
            checks: parts.checks,
            token: token(parts.token, for: document),
            isLocallyDefined: true,
            isSidecar: true,
            isPersistent: false
        )

        try add(sidecar, at: now)
    }

    private mutating func register(check document: JSONValue, at now: Instant) throws(ConsulError) {
        let definition = try attempt(CheckDefinition(configured: document))
        // Unlike service checks and checks registered over the API, this check has an empty type.
        let check = definition.healthCheck(onNode: node.name)
        let registration = CheckRegistration(
            check: check,
            type: definition.type,
            token: token(definition.token, for: document),
            isLocallyDefined: true,
            isPersistent: false
        )

        try add(registration, at: now)
    }
}
