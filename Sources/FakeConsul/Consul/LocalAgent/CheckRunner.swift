// SPDX-License-Identifier: MIT

struct CheckRunner: Sendable {
    static let minInterval = Duration.seconds(1)
    static let defaultOutputMaxSize = 4096

    let run: CheckRun
    let type: CheckType
    let kind: CheckType.Kind
    let serviceID: String
    /// The token that an alias check uses to read other nodes; empty for the agent's own.
    let token: String
    let outputMaxSize: Int
    /// The time that the check may be critical before its service is removed; nil for no limit.
    let reapAfter: Duration?
    var threshold: CheckThreshold
    var hasClient = false
    var lastOutput = ""
    var failedReads = 0
    /// True if the last read of an alias check found its service on the other node.
    var foundAliasedService = false
    /// The proxy's listener to probe instead of the service; nil if no proxy exposes the check.
    var proxyTarget: String?
    /// The time by which the running probe must have a result; nil if none is running.
    var probeDeadline: Instant?
    /// True if the change that has stopped the runner overwrites the result of its last probe.
    var discardsResult = false

    var isProbed: Bool { kind != .ttl && kind != .alias }
    /// True if a change that stops the runner waits for its probe.
    var isAwaited: Bool { kind == .http || kind == .h2Ping }
    var canBeExposed: Bool { kind == .http || kind == .grpc }

    var timeout: Duration {
        type.timeout > .zero ? type.timeout : ProbeRequest.defaultTimeout(isScript: kind == .script)
    }

    var probedType: CheckType {
        guard let proxyTarget else { return type }

        var type = type
        if kind == .http {
            type.http = proxyTarget
        } else {
            type.grpc = proxyTarget
        }

        return type
    }

    func hasExpired(_ check: HealthCheck) -> Bool {
        check.output.hasPrefix("TTL expired")
    }

    var expiredOutput: String {
        lastOutput.isEmpty ? "TTL expired" : "TTL expired (last output before timeout follows): \(lastOutput)"
    }

    func truncate(_ output: String) -> String {
        let bytes = Array(output.utf8)
        guard bytes.count > outputMaxSize else { return output }
        return
            "\(GoText.string(Array(bytes[..<outputMaxSize]))) ... (captured \(outputMaxSize) of \(bytes.count) bytes)"
    }

    var aliasRetryDelay: Duration {
        guard failedReads > 3 else { return .zero }
        return min(.seconds(1 << min(failedReads - 3, 6)), .seconds(60))
    }
}

/// An agent's running checks. If a check is registered again as another kind, Consul keeps the old runner, and both
/// update the status.
struct CheckRunners: Sendable {
    /// By check ID, in the order of registration.
    private var byID = SortedMap<[CheckRunner]>()
    /// The runners that were stopped during a probe, until that probe ends.
    private var stopped: [CheckRunner] = []

    var isEmpty: Bool { byID.isEmpty }
    var all: [CheckRunner] { byID.pairs.flatMap(\.value) }

    /// The runner of a check's latest registration.
    subscript(_ id: String) -> CheckRunner? { byID[id]?.last }

    subscript(_ id: String, _ kind: CheckType.Kind) -> CheckRunner? {
        byID[id]?.first { $0.kind == kind }
    }

    /// The runner for this run; nil if it has been stopped. Setting a stopped runner has no effect.
    subscript(_ run: CheckRun) -> CheckRunner? {
        get { byID[run.checkID]?.first { $0.run == run } }
        set {
            guard let newValue,
                let position = byID[run.checkID]?.firstIndex(where: { $0.run == run })
            else {
                return
            }
            byID[run.checkID]?[position] = newValue
        }
    }

    mutating func add(_ runner: CheckRunner) {
        byID[runner.run.checkID] = (byID[runner.run.checkID] ?? []) + [runner]
    }

    mutating func remove(_ id: String, _ kind: CheckType.Kind? = nil) -> [CheckRunner] {
        guard let known = byID[id] else { return [] }
        let rest = known.filter { kind != nil && $0.kind != kind }
        byID[id] = rest.isEmpty ? nil : rest

        let removed = known.filter { kind == nil || $0.kind == kind }
        stopped += removed.filter { $0.probeDeadline != nil }
        return removed
    }

    /// True while a change waits for the probe of a runner that it has stopped.
    var isAwaitingProbe: Bool { !stopped.isEmpty && stopped.contains(where: \.isAwaited) }

    /// Returns true if a runner can't start yet, because its predecessor is still probing.
    func isBlocked(_ runner: CheckRunner) -> Bool {
        runner.isAwaited
            && stopped.contains { $0.kind == runner.kind && $0.run.checkID.hasSameBytes(as: runner.run.checkID) }
    }

    /// Call this for a change that Consul makes only after it has waited for the check's probe.
    mutating func discardAwaitedResults(of id: String) {
        for index in stopped.indices where stopped[index].isAwaited && stopped[index].run.checkID.hasSameBytes(as: id) {
            stopped[index].discardsResult = true
        }
    }

    mutating func takeStopped(_ run: CheckRun) -> CheckRunner? {
        guard let index = stopped.firstIndex(where: { $0.run == run }) else { return nil }
        return stopped.remove(at: index)
    }
}

/// Counts consecutive results, so that a check changes its status only after enough of them (`success_before_passing`,
/// `failures_before_warning`, `failures_before_critical`; `consul agent/checks StatusHandler`).
struct CheckThreshold: Equatable, Sendable {
    let successBeforePassing: Int
    let failuresBeforeWarning: Int
    let failuresBeforeCritical: Int
    var successes: Int
    var failures: Int

    /// Both counters start at their thresholds, so that the first result takes effect immediately.
    init(_ type: CheckType) {
        successBeforePassing = type.successBeforePassing
        failuresBeforeWarning =
            type.failuresBeforeWarning == 0
            ? type.failuresBeforeCritical
            : type.failuresBeforeWarning

        failuresBeforeCritical = type.failuresBeforeCritical
        successes = successBeforePassing
        failures = failuresBeforeCritical
    }

    /// Returns the check's new status, or nil if the threshold is not reached yet. In that case, the check keeps its
    /// status and output.
    mutating func receive(_ status: HealthStatus) -> HealthStatus? {
        guard status == .critical else {
            successes &+= 1
            failures = 0
            return successes >= successBeforePassing ? status : nil
        }

        failures &+= 1
        successes = 0

        if failures >= failuresBeforeCritical {
            return .critical
        }

        return failures >= failuresBeforeWarning ? .warning : nil
    }
}

extension ProbeRequest {
    /// Creates the probe for a check, or returns nil for checks that the shell does not probe.
    ///
    /// - Parameters:
    ///   - usesAgentTLS: true if checks use the agent's TLS settings.
    ///   - defaultServerName: the server name for a check that sets none; empty for the target's host.
    init?(
        _ type: CheckType,
        kind: CheckType.Kind,
        outputMaxSize: Int,
        usesAgentTLS: Bool = false,
        defaultServerName: String = ""
    ) {
        let tls = ProbeTLS(
            skipsVerification: type.tlsSkipsVerify,
            serverName: type.tlsServerName.isEmpty ? defaultServerName : type.tlsServerName,
            usesAgentTLS: usesAgentTLS
        )

        switch kind {
        case .ttl, .alias, .osService, .docker: return nil
        case .http: self.init(kind: .http(HTTPProbe(type, tls)))
        case .tcp: self.init(kind: .tcp(address: type.tcp, tls: type.tcpUsesTLS ? tls : nil))
        case .udp: self.init(kind: .udp(address: type.udp))
        case .script: self.init(kind: .script(arguments: type.scriptArguments))
        case .h2Ping: self.init(kind: .h2Ping(address: type.h2Ping, tls: type.h2PingUsesTLS ? tls : nil))
        case .grpc: self.init(kind: .grpc(target: type.grpc, tls: type.grpcUsesTLS ? tls : nil))
        }

        timeout = type.timeout
        self.outputMaxSize = outputMaxSize
    }
}

extension HTTPProbe {
    fileprivate init(_ type: CheckType, _ tls: ProbeTLS) {
        self.init(
            url: type.http,
            method: type.method,
            headers: type.header.pairs.map { HTTPProbeHeader(name: $0.key, values: $0.value) },
            body: type.body,
            disablesRedirects: type.disablesRedirects,
            tls: tls
        )
    }
}

extension CheckType {
    /// The output of a Docker check. There is no Docker in the simulation, so it always fails.
    var dockerFailure: String {
        let socket = "/var/run/docker.sock"
        let url = "http://%2Fvar%2Frun%2Fdocker.sock/containers/\(probe.dockerContainerID)/exec"
        return "Post \(GoQuote.quote(url)): dial unix \(socket): connect: no such file or directory"
    }
}

/// An alias check, which takes its status from another service or node (`consul agent/checks/alias.go`).
struct CheckAlias: Sendable {
    /// The maximum size of the output in bytes. Consul has no limit, so the output of circular aliases grows forever.
    static let outputMaxSize = 4096

    /// Empty for the agent's own node.
    let node: String
    /// Empty for the node's own checks.
    let serviceID: String

    /// Returns the worst status of the node's own checks and those of the service; other services do not count. A
    /// service without checks must at least exist, otherwise the alias is critical.
    func evaluate(
        _ checks: [HealthCheck],
        serviceExists: Bool
    ) -> (status: HealthStatus, output: String) {
        var status = HealthStatus.passing
        var output = "No checks found."
        var isServiceFound = false
        for check in checks {
            if !node.isEmpty && !node.isSameName(as: check.node) {
                continue
            }

            let isOfService = check.serviceID.hasSameBytes(as: serviceID)
            if !check.serviceID.isEmpty && !isOfService {
                continue
            }
            if isOfService {
                isServiceFound = true
            }

            if check.status == .critical || check.status == .warning {
                status = check.status
                output = "Aliased check \(GoQuote.quote(check.name)) failing: \(check.output)"
                if status == .critical {
                    break
                }
            } else if status == .passing {
                output = "All checks passing."
            }
        }

        if !isServiceFound && !serviceExists {
            return (.critical, "Service \(serviceID) could not be found on node \(node)")
        }

        return (status, Self.truncate(output))
    }

    private static func truncate(_ output: String) -> String {
        output.utf8.count <= outputMaxSize ? output : GoText.string(Array(output.utf8.prefix(outputMaxSize)))
    }
}
