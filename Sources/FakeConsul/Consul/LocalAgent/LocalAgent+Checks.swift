// SPDX-License-Identifier: MIT

struct CheckRegistration: Sendable {
    var check: HealthCheck
    /// Nil for a maintenance check, which is never probed.
    var type: CheckType?
    var token = ""
    var isLocallyDefined = false
    var isPersistent = true
}

/// Registering, removing and updating checks (`consul agent/agent.go AddCheck, RemoveCheck, updateTTLCheck`).
extension LocalAgent {
    /// A part of a change, after which a sync can run.
    typealias Step = (inout LocalAgent, _ now: Instant) -> Void

    /// Registers a check for a request, and returns the remaining steps.
    ///
    /// Consul replaces an existing check, writes its file, and only then restores its status and output. The sync is
    /// faster than the disk, so the catalog gets the initial status (`addCheckLocked`).
    mutating func beginAdding(_ registration: CheckRegistration, at now: Instant) throws(ConsulError) -> [Step] {
        let known = state.check(registration.check.id)
        let initial = try add(registration, at: now)
        guard settings.persists, let known else { return [] }

        return [initial, known].map { check -> Step in
            { local, now in local.state.update(check: check.id, status: check.status, output: check.output, at: now) }
        }
    }

    /// Registers a check. An existing check keeps its status and output.
    ///
    /// - Returns: the check with the status and output that it would have if it were new.
    @discardableResult
    mutating func add(_ registration: CheckRegistration, at now: Instant) throws(ConsulError) -> HealthCheck {
        var check = registration.check
        if !check.serviceID.isEmpty && state.service(check.serviceID) == nil {
            throw .internal("ServiceID \(GoQuote.quote(check.serviceID)) does not exist")
        }

        if let old = reload?.checks[check.id] {
            check.status = old.status
            check.output = old.output
        }

        let known = state.check(check.id)
        defer {
            if let known {
                runners.discardAwaitedResults(of: check.id)
                state.update(check: check.id, status: known.status, output: known.output, at: now)
            }
        }

        do throws(ConsulError) {
            try startRunner(for: &check, registration, at: now)
        } catch {
            state.removeCheck(check.id)
            throw error
        }

        let message = state.add(
            check,
            token: registration.token,
            isLocallyDefined: registration.isLocallyDefined
        )

        if let message {
            throw .internal(message)
        }

        // As in Consul, a check that cannot be saved stays registered.
        try persist(registration, as: check)
        return check
    }

    mutating func remove(check id: String, keepingFiles: Bool = false) {
        if let serviceID = state.check(id)?.serviceID, !serviceID.isEmpty {
            state.record(.touched(service: serviceID))
        }

        stopRunners(of: id)
        state.removeCheck(id)

        if !keepingFiles {
            removeFile(.checks, id: id)
            removeFile(.checkState, id: id)
        }

        log(.debug, "removed check", ["check": id])
    }

    /// Restarts the TTL of a check without changing its status.
    mutating func renew(check id: String, at now: Instant) {
        guard let runner = runners[id, .ttl] else { return }
        emit(.schedule(.check(runner.run), at: now + runner.type.ttl))
    }

    mutating func updateTTL(
        check id: String,
        status: HealthStatus,
        output: String,
        at now: Instant
    ) throws(ConsulError) {
        guard var runner = runners[id, .ttl] else {
            throw .internal("CheckID \(GoQuote.quote(id)) does not have associated TTL")
        }

        log(.debug, "Check status updated", ["check": id, "status": status.name])
        runner.hasClient = true
        runner.lastOutput = runner.truncate(output)
        runners[runner.run] = runner
        state.update(check: id, status: status, output: runner.lastOutput, at: now)
        emit(.schedule(.check(runner.run), at: now + runner.type.ttl))
        try persist(
            PersistedCheckState(
                checkID: id,
                status: status,
                output: runner.lastOutput,
                expires: (now + runner.type.ttl).seconds
            )
        )
    }

    /// Sets any kind of check for a test, and syncs its output at once. Only a TTL check can change by itself again.
    ///
    /// - Parameter pinsTTL: true if a TTL check must ignore its heartbeats and its TTL too.
    mutating func force(
        check id: String,
        status: HealthStatus,
        output: String,
        pinsTTL: Bool = false,
        at now: Instant
    ) throws(ConsulError) {
        let isTTL = runners[id, .ttl] != nil
        state.checks[id]?.isPinned = false
        if isTTL {
            try updateTTL(check: id, status: status, output: output, at: now)
        }
        if !isTTL || pinsTTL {
            state.pin(check: id, status: status, output: output, at: now)
        }
        state.deferredSyncDue(check: id)
    }

    /// Lets the next probe or heartbeat set a check's status again. A TTL starts anew.
    mutating func unpin(check id: String, at now: Instant) {
        guard state.checks[id]?.isPinned == true else { return }

        state.checks[id]?.isPinned = false
        renew(check: id, at: now)
    }

    // MARK: Running

    /// Starts a check. It replaces a running check with the same ID and kind.
    mutating func startRunner(
        for check: inout HealthCheck,
        _ registration: CheckRegistration,
        at now: Instant
    ) throws(ConsulError) {
        if check.id.isEmpty {
            throw .internal("CheckID missing")
        }

        if let service = state.service(check.serviceID) {
            check.serviceName = service.name
            check.serviceTags = service.tags
        }

        guard var type = registration.type else { return }

        try validate(type, isLocallyDefined: registration.isLocallyDefined)
        guard let kind = type.kind else { throw .internal("Check type is not valid") }

        stopRunners(of: check.id, kind)
        if kind != .ttl && kind != .alias && type.interval < CheckRunner.minInterval {
            log(
                .warn,
                "check has interval below minimum",
                ["check": check.id, "minimum_interval": Duration.seconds(1)]
            )
            type.interval = CheckRunner.minInterval
        }

        var runner = makeRunner(check, type, kind, token: registration.token)
        check.exposedPort = try expose(&runner)
        runners.add(runner)

        if kind == .ttl {
            restore(&check, at: now)
        }

        emit(.schedule(.check(runner.run), at: now + firstDelay(of: runner)))
        if !check.serviceID.isEmpty {
            state.record(.touched(service: check.serviceID))
        }
    }

    /// Stops a check. As in Consul, a running probe continues.
    mutating func stopRunners(of id: String, _ kind: CheckType.Kind? = nil) {
        for runner in runners.remove(id, kind) {
            if let deadline = runner.probeDeadline {
                emit(.schedule(.check(runner.run), at: deadline))
            } else {
                emit(.cancel(.check(runner.run)))
            }
        }

        if kind == nil {
            exposed.ports[id] = nil
            runners.discardAwaitedResults(of: id)
        }
    }

    /// Ends the last probe of a stopped runner. Its result applies to whichever check has that ID now.
    ///
    /// - Parameter result: nil if the shell has reported none by the deadline.
    private mutating func finishStopped(_ run: CheckRun, with result: ProbeResult?, at now: Instant) {
        guard var runner = runners.takeStopped(run) else { return }

        emit(result == nil ? .cancelProbe(run) : .cancel(.check(run)))
        if let result, let new = status(after: result, of: &runner), !runner.discardsResult {
            state.update(check: run.checkID, status: new, output: result.output, at: now)
        }
        if runner.isAwaited, let successor = runners[run.checkID, runner.kind] {
            emit(.schedule(.check(successor.run), at: now + firstDelay(of: successor)))
        }
    }

    private func validate(_ type: CheckType, isLocallyDefined: Bool) throws(ConsulError) {
        if let message = type.validationError {
            throw .internal("Check is not valid: \(message)")
        }

        if type.isScript && isLocallyDefined && !settings.checks.enableLocalScripts {
            throw .internal(
                "Scripts are disabled on this agent; to enable, configure"
                    + " 'enable_script_checks' or 'enable_local_script_checks' to true"
            )
        }

        if type.isScript && !isLocallyDefined && !settings.checks.enableScripts {
            throw .internal(
                "Scripts are disabled on this agent from remote calls; to enable, configure"
                    + " 'enable_script_checks' to true"
            )
        }

        // Consul implements checks of operating system services only on Windows.
        if type.kind == .osService {
            throw .internal("not implemented")
        }
    }

    private mutating func makeRunner(
        _ check: HealthCheck,
        _ type: CheckType,
        _ kind: CheckType.Kind,
        token: String
    ) -> CheckRunner {
        let size = settings.checks.outputMaxSize
        let limit = size == 0 ? CheckRunner.defaultOutputMaxSize : size
        return CheckRunner(
            run: CheckRun(checkID: check.id, number: nextRunNumber()),
            type: type,
            kind: kind,
            serviceID: check.serviceID,
            token: token,
            outputMaxSize: type.outputMaxSize > 0 ? min(limit, type.outputMaxSize) : limit,
            reapAfter: reapAfter(type, check.id),
            threshold: CheckThreshold(type)
        )
    }

    private mutating func reapAfter(_ type: CheckType, _ id: String) -> Duration? {
        let requested = type.deregisterCriticalServiceAfter
        let minimum = settings.checks.deregisterIntervalMin
        guard requested > .zero else { return nil }

        if requested >= minimum {
            return requested
        }

        log(
            .warn,
            "check has deregister interval below minimum",
            ["check": id, "minimum_interval": minimum]
        )

        return minimum
    }

    /// Returns the delay before a check first runs. It is random for probes, so that they do not all run at the same
    /// time.
    private mutating func firstDelay(of runner: CheckRunner) -> Duration {
        switch runner.kind {
        case .ttl: return runner.type.ttl
        case .alias: return .zero
        default: return random.duration(upTo: runner.type.interval)
        }
    }

    mutating func checkDue(_ run: CheckRun, at now: Instant) {
        guard let runner = runners[run] else { return finishStopped(run, with: nil, at: now) }
        guard !runners.isBlocked(runner) else { return }

        switch runner.kind {
        case .ttl:
            log(.warn, "Check missed TTL, is now critical", ["check": run.checkID])
            state.update(check: run.checkID, status: .critical, output: runner.expiredOutput, at: now)
        case .alias:
            runAliasCheck(runner, at: now)
        default:
            // The extra second lets the shell report the probe's own timeout.
            runners[run]?.probeDeadline = now + runner.timeout + .seconds(1)
            emit(.probe(run, runner.probedType))
        }
    }

    mutating func probed(_ run: CheckRun, _ result: ProbeResult, at now: Instant) {
        guard var runner = runners[run] else { return finishStopped(run, with: result, at: now) }

        let new = status(after: result, of: &runner)
        runner.probeDeadline = nil
        runners[run] = runner

        if let new {
            state.update(check: run.checkID, status: new, output: result.output, at: now)
        }

        if result.interruption != .unsupported {
            emit(.schedule(.check(run), at: now + runner.type.interval))
        }
    }

    /// Counts and logs a probe's result. Returns nil if the check keeps its status and output.
    private mutating func status(after result: ProbeResult, of runner: inout CheckRunner) -> HealthStatus? {
        let id = runner.run.checkID
        switch result.interruption {
        case .unsupported?:
            return nil
        case .scriptTimedOut?:
            log(.warn, "Timed out running check", ["check": id, "timeout": GoDuration.format(runner.timeout)])
            return .critical
        case .scriptNotStarted?:
            log(.error, "Check failed to invoke", ["check": id, "error": result.output])
            return .critical
        case nil:
            if runner.kind == .tcp, result.status == .critical {
                log(.warn, "Check TCP connection failed", ["check": id, "error": result.output])
            }

            let new = runner.threshold.receive(result.status)
            report(new, of: runner, result.status)
            return new
        }
    }

    private mutating func report(_ new: HealthStatus?, of runner: CheckRunner, _ status: HealthStatus) {
        let id = runner.run.checkID
        switch new {
        case .critical?:
            log(.warn, "Check is now critical", ["check": id])
        case .warning? where status == .critical:
            log(.warn, "Check is now warning", ["check": id])
        case let status?:
            log(.debug, "Check status updated", ["check": id, "status": status.name])
        case nil where status == .critical:
            log(
                .warn,
                "Check failed but has not reached warning/failure threshold",
                [
                    "check": id,
                    "status": status.name,
                    "failure_count": runner.threshold.failures,
                    "warning_threshold": runner.threshold.failuresBeforeWarning,
                    "failure_threshold": runner.threshold.failuresBeforeCritical,
                ]
            )
        case nil:
            log(
                .warn,
                "Check passed but has not reached success threshold",
                [
                    "check": id,
                    "status": status.name,
                    "success_count": runner.threshold.successes,
                    "success_threshold": runner.threshold.successBeforePassing,
                ]
            )
        }
    }

    // MARK: Aliases

    private static let refreshInterval = Duration.seconds(60)

    mutating func evaluateAliases(of serviceID: String, at now: Instant) {
        let aliases = runners.all.filter { runner in
            runner.kind == .alias && runner.type.aliasNode.isEmpty
                && runner.type.aliasService.hasSameBytes(as: serviceID)
        }

        for alias in aliases {
            evaluate(alias, at: now)
        }
    }

    mutating func runAliasCheck(_ runner: CheckRunner, at now: Instant) {
        if runner.type.aliasNode.isEmpty {
            return evaluate(runner, at: now)
        }

        emit(
            .readAlias(
                check: runner.run,
                node: runner.type.aliasNode,
                token: aliasToken(of: runner),
                minIndex: 0
            )
        )
    }

    /// Handles the result of reading an aliased node. The next read blocks until something changes.
    mutating func readAlias(
        _ run: CheckRun,
        _ result: Result<AliasedNode, ConsulError>,
        at now: Instant
    ) {
        guard var runner = runners[run] else { return }

        switch result {
        case .success(let node):
            runner.failedReads = 0
            runner.foundAliasedService = node.hasService
            runners[run] = runner
            let alias = CheckAlias(node: runner.type.aliasNode, serviceID: runner.type.aliasService)
            let (status, output) = alias.evaluate(node.checks, serviceExists: node.hasService)
            state.update(check: run.checkID, status: status, output: output, at: now)
            emit(
                .readAlias(
                    check: run,
                    node: runner.type.aliasNode,
                    token: aliasToken(of: runner),
                    minIndex: max(1, node.index)
                )
            )
        case .failure(let error):
            runner.failedReads += 1
            runners[run] = runner
            if runner.failedReads > 1 {
                let output = "Failure checking aliased node or service: \(error.message)"
                state.update(check: run.checkID, status: .critical, output: output, at: now)
            }
            emit(.schedule(.check(run), at: now + max(.milliseconds(100), runner.aliasRetryDelay)))
        }
    }

    private func aliasToken(of runner: CheckRunner) -> String {
        runner.token.isEmpty ? tokens.user : runner.token
    }

    private mutating func evaluate(_ runner: CheckRunner, at now: Instant) {
        let serviceID = runner.type.aliasService
        // The order decides which of several failing checks the output names.
        let ids = state.idsOfChecks(inMapOrder: &mapOrders) { entry in
            entry.check.map { $0.serviceID.isEmpty || $0.serviceID.hasSameBytes(as: serviceID) } ?? false
        }
        let (status, output) = CheckAlias(node: "", serviceID: serviceID).evaluate(
            ids.compactMap { state.check($0) },
            serviceExists: state.services[serviceID] != nil
        )

        state.update(check: runner.run.checkID, status: status, output: output, at: now)
        emit(.schedule(.check(runner.run), at: now + Self.refreshInterval))
    }
}
