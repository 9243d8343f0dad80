// SPDX-License-Identifier: MIT

/// One run of a health check's script.
package struct CheckScript {
    /// Starts a script, and returns a closure that kills it. The script must also be killed at its timeout.
    package typealias Starter =
        (CheckScript, _ onExit: @escaping (_ status: Int32, _ output: String) -> Void) -> () -> Void

    package let arguments: [String]
    /// The agent on whose machine it runs.
    package let agent: Int
    package let timeout: Duration
}

/// Runs the agents' HTTP and TCP checks and HTTP watch handlers on the `ClientNetwork`, and sends their metrics.
final class VirtualProbes {
    fileprivate let network: ClientNetwork
    private let evidence: SimulationEvidence?
    private let metrics: VirtualMetricsSender
    /// The advice for a check whose target is not in the simulation.
    var advice: String
    private var running: [ProbeID: any ExternalTask] = [:]
    /// For each script check that is running, the closure that kills its script.
    private var killScripts: [ProbeID: () -> Void] = [:]
    /// The targets that have refused a check.
    private var refusedTargets: Set<VirtualAddress> = []
    /// The first check that could not run, with its agent.
    private var skipped: String?
    /// True to run gRPC and HTTP/2 checks. Only real programs can have a server for them.
    var runsHTTP2Checks = false
    /// Nil if nothing can start a process in virtual time.
    var startScript: CheckScript.Starter?
    /// The completions of the probes that belong to no check. Their IDs count down, to differ from the core's.
    private var fetches: [ProbeID: (ProbeResult) -> Void] = [:]
    private var lastFetch = UInt64.max
    /// The addresses that handlers have dialed.
    private var handlerTargets: Set<VirtualAddress> = []
    /// The first handler that could not run, with its agent.
    private var skippedHandler: String?
    private var isClosed = false
    private lazy var tlsContexts = ProbeTLSContexts()

    private static let limits =
        "checks with UDP or TLS are not simulated, and a script only runs beside programs: pass -real-time"
    private static let handlerLimits =
        "it is a script or uses HTTPS: use a plain HTTP handler, or a scenario with a receiver for that host"

    fileprivate var driver: any WorldDriver { network.driver }

    init(on network: ClientNetwork, evidence: SimulationEvidence?, advice: String) {
        self.network = network
        self.evidence = evidence
        self.advice = advice
        metrics = VirtualMetricsSender(on: network)
    }

    /// Performs an effect if it concerns a probe. Otherwise returns false.
    func perform(_ effect: Effect) -> Bool {
        metrics.observe(effect)
        switch effect {
        case .probe(let id, let request): start(request, as: id, by: driver.world.cluster.probes.purpose(of: id)?.agent)
        // The first calls may be due before the test has set up its receivers.
        case .callHandler(let id, let call): driver.after(.zero) { [weak self] in self?.start(call, as: id) }
        case .cancelProbe(let id): cancel(id)
        default: return false
        }
        return true
    }

    func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void) {
        lastFetch -= 1
        fetches[ProbeID(lastFetch)] = completion
        start(request, as: ProbeID(lastFetch), by: agent)
    }

    private func start(_ request: ProbeRequest, as id: ProbeID, by agent: Int?) {
        guard let agent else { return }
        if case .script(let arguments) = request.kind, startScript != nil {
            return start(
                CheckScript(arguments: arguments, agent: agent, timeout: request.effectiveTimeout),
                request,
                id
            )
        }

        let context = Context<ProbeResult>(by: agent, timeout: request.effectiveTimeout, in: self) { probes, event in
            switch event {
            case .needsTLS: probes.skip(id)
            case .refused(let address) where probes.fetches[id] == nil: probes.refusedTargets.insert(address)
            case .finished(let result): probes.report(result, of: id)
            case .dialing, .refused: break
            }
        }

        // OpenSSL would verify the certificate of a check in real time. A fetch doesn't verify it.
        context.tlsContexts = fetches[id] == nil ? nil : tlsContexts

        switch request.kind {
        case .http(let probe): running[id] = HTTPProbeRun(probe, request.outputMaxSize, context)
        case .tcp(let address, let tls): running[id] = TCPProbe(address, tls, context)
        case .grpc(let target, let tls) where runsHTTP2Checks: running[id] = GRPCProbe(target, tls, context)
        case .h2Ping(let address, let tls) where runsHTTP2Checks: running[id] = H2PingProbe(address, tls, context)
        case .udp, .script, .h2Ping, .grpc: skip(id)
        }

        let task = running[id]
        task?.start()
    }

    private func start(_ script: CheckScript, _ request: ProbeRequest, _ id: ProbeID) {
        let deadline = driver.world.cluster.now + script.timeout
        killScripts[id] = startScript?(script) { [weak self] status, text in
            guard let self, killScripts.removeValue(forKey: id) != nil else { return }

            var output = OutputBuffer(capacity: request.outputMaxSize)
            output.append(text.utf8)
            let result =
                driver.world.cluster.now < deadline
                ? ProbeResult(ofScriptWithStatus: status, output) : ProbeResult(ofScriptAfter: script.timeout, output)
            report(result, of: id)
        }
    }

    private func cancel(_ id: ProbeID) {
        killScripts.removeValue(forKey: id)?()
        let task = running.removeValue(forKey: id)
        task?.cancel()
    }

    var skippedCheck: String? { skipped.map { "a health check did not run (\($0)), because \(Self.limits)" } }

    /// The reasons why the status of some check may not be the real one.
    var gaps: [String] {
        let unknown = refusedTargets.filter { !network.hasHadServer(at: $0) }.map(\.text).sorted()
        return (skippedCheck.map { [$0] } ?? [])
            + unknown.map {
                "a health check failed because nothing in the simulation ever listened at \($0): \(advice)"
            }
    }

    /// Cancels all probes. Any gap makes the run inconclusive.
    func close() {
        metrics.close()
        isClosed = true
        killScripts = [:]
        for gap in gaps + watchGaps {
            evidence?.recordLimitation(gap)
        }

        running.keys.sorted { $0.number < $1.number }.forEach(cancel)
    }

    /// Ends a probe that can't run. Its check keeps its status, and its output says why.
    private func skip(_ id: ProbeID) {
        cancel(id)
        guard let purpose = driver.world.cluster.probes.purpose(of: id) else { return }

        let agent = driver.world.cluster.agents[purpose.agent]
        let output = "fake-consul cannot run this check, because " + Self.limits
        skipped = skipped ?? "\(purpose.run.checkID) on \(agent.name)"
        if let check = agent.local.state.check(purpose.run.checkID), check.output != output {
            report(ProbeResult(status: check.status, output: output), of: id)
        } else {
            report(ProbeResult(status: .critical, output: output, interruption: .unsupported), of: id)
        }
    }

    private func report(_ result: ProbeResult, of id: ProbeID) {
        // A probe may end during `start`, while the world's effects are being performed.
        driver.after(.zero) { [self] in
            running[id] = nil
            if let completion = fetches.removeValue(forKey: id) {
                completion(result)
            } else {
                driver.world.report(.probe(id, result))
            }
        }
    }
}

/// The handlers of watches. Those from production files leave no gap, because no mode lets them reach their targets.
extension VirtualProbes {
    /// The reasons why some watch's calls have not arrived.
    var watchGaps: [String] {
        let invalid = driver.world.watches.configurationError.map { "a watch is invalid: \($0)" }
        let skipped = skippedHandler.map { "a watch's handler did not run (\($0)), because \(Self.handlerLimits)" }
        let unknown = handlerTargets.filter { !network.hasHadServer(at: $0) }.map(\.text).sorted().map {
            "a watch's handler failed because nothing in the simulation ever listened at \($0): "
                + "use the address of a server in the test, or the name of a scenario's receiver"
        }
        return [invalid, skipped].compactMap { $0 } + unknown
    }

    private func start(_ call: HandlerCall, as id: ProbeID) {
        guard !isClosed, running[id] == nil, driver.world.watches.agent(awaiting: id) != nil else { return }
        guard !driver.world.intercept(call, as: id) else { return }
        guard case .http(let request, let timeout) = call.handler else { return skip(call, as: id) }

        let context = Context<FetchResult>(by: call.agent, timeout: timeout, in: self) { probes, event in
            switch event {
            case .needsTLS: probes.skip(call, as: id)
            case .dialing(let address) where !call.isFromProduction: probes.handlerTargets.insert(address)
            case .finished(let result): probes.report(HandlerResult(result), of: id)
            case .dialing, .refused: break
            }
        }

        let task = FetchRun(call.completing(request), keepsAlive: false, context)
        running[id] = task
        task.start()
    }

    private func skip(_ call: HandlerCall, as id: ProbeID) {
        cancel(id)
        if skippedHandler == nil, !call.isFromProduction {
            skippedHandler = "\(call.handler.name) on \(driver.world.cluster.name(of: call.agent))"
        }
        report(HandlerResult(error: Self.handlerLimits), of: id)
    }

    private func report(_ result: HandlerResult, of id: ProbeID) {
        driver.after(.zero) { [self] in
            running[id] = nil
            driver.world.report(.handlerEnded(id, result))
        }
    }
}

private final class Context<Result>: TaskContext {
    enum Event {
        case needsTLS
        case dialing(VirtualAddress)
        case refused(VirtualAddress)
        case finished(Result)
    }

    let timeout: Duration
    let environment: (String) -> String? = { _ in nil }
    let gotPlainHTTP = false
    /// Nil if the task may not use TLS.
    var tlsContexts: ProbeTLSContexts?

    private let notify: (VirtualProbes, Event) -> Void
    private let agent: Int
    /// Nil once the probe has ended.
    private var probes: VirtualProbes?
    private var timer: EventID?
    private var socket: VirtualSocket?
    private var session: TLSSession?
    private var source: VirtualAddress?
    private var target = ""

    init(by agent: Int, timeout: Duration, in probes: VirtualProbes, notify: @escaping (VirtualProbes, Event) -> Void) {
        self.notify = notify
        self.agent = agent
        self.timeout = timeout
        self.probes = probes
    }

    var hasConnection: Bool { source != nil }
    var timeoutMessage: String { hasConnection ? "context deadline exceeded" : "dial tcp \(target): i/o timeout" }

    func startTimeout(_ action: @escaping () -> Void) {
        timer = probes?.driver.after(timeout, action)
    }

    func connect(_ dial: Dial, failed: @escaping (String) -> Void, _ onEvent: @escaping (SocketStream.Event) -> Void) {
        guard let probes else { return }
        guard dial.tls == nil || tlsContexts != nil else { return notify(probes, .needsTLS) }

        let parsed: HostPort
        do {
            parsed = try HostPort(dial.address, network: "tcp")
        } catch {
            return failed("dial tcp: " + error.message)
        }
        do {
            if let tls = dial.tls {
                session = try tlsContexts?.session(tls, to: parsed.host, protocols: dial.protocols)
            }
        } catch {
            return failed(error.message)
        }

        let address = probes.network.lookUp(VirtualAddress(host: parsed.host, port: Int(parsed.port))).asDestination
        target = address.text
        guard probes.network.dns != nil, probes.network.isOfConsul(address.host) else {
            return connect(dial, to: address, failed: failed, onEvent)
        }

        // The world must not get the query while its effects are being performed.
        probes.driver.after(.zero) { [self] in
            probes.driver.lookUp(address.host, type: .a, at: agent, within: timeout) { [self] hosts, _ in
                guard self.probes != nil else { return }
                guard let host = hosts?.first else {
                    return failed(
                        "dial tcp: lookup \(address.host): " + (hosts == nil ? "server misbehaving" : "no such host")
                    )
                }
                connect(dial, to: VirtualAddress(host: host, port: address.port), failed: failed, onEvent)
            }
        }
    }

    private func connect(
        _ dial: Dial,
        to address: VirtualAddress,
        failed: @escaping (String) -> Void,
        _ onEvent: @escaping (SocketStream.Event) -> Void
    ) {
        guard let probes else { return }

        let ready = { [self] in
            dial.firstBytes.map(send)
            onEvent(.ready)
        }
        target = address.text
        notify(probes, .dialing(address))
        socket = probes.network.connect(to: address, as: .init(agent: agent, isOwn: true)) { [self] event in
            switch event {
            case .connected(let from):
                source = from
                session == nil ? ready() : flushSession()
            case .failed(let failure) where source == nil:
                if failure == .refused {
                    notify(probes, .refused(address))
                }
                failed("dial tcp \(target): connect: \(failure.rawValue)")
            case .data(let bytes):
                receive(bytes, onHandshake: ready, onEvent)
            case .eof:
                onEvent(.ended)
            case .failed(let failure):
                let reason = failure.rawValue + (failure == .reset ? " by peer" : "")
                onEvent(.failed("read tcp \(source?.text ?? "")->\(target): read: \(reason)"))
            }
        }
    }

    private func receive(_ bytes: [UInt8], onHandshake: () -> Void, _ onEvent: (SocketStream.Event) -> Void) {
        guard let session else { return onEvent(.received(bytes)) }

        let wasEstablished = session.isEstablished
        var plaintext: [UInt8] = []
        let progress = bytes.withUnsafeBytes { session.receive($0) { plaintext += $0 } }
        flushSession()
        if session.isEstablished, !wasEstablished {
            onHandshake()
        }
        if !plaintext.isEmpty {
            onEvent(.received(plaintext))
        }

        // The response may have ended the task, or redirected it to another connection.
        guard self.session === session else { return }
        switch progress {
        case .inProgress: break
        case .ended: onEvent(.ended)
        case .failed(let reason): onEvent(.failed(TLSErrorMessages.failure(reason, session)))
        }
    }

    private func flushSession() {
        if let bytes = session?.takeOutput(), !bytes.isEmpty {
            socket?.send(.data(bytes))
        }
    }

    func send(_ bytes: [UInt8]) {
        if let session {
            session.send(bytes)
            flushSession()
        } else {
            socket?.send(.data(bytes))
        }
    }

    func closeConnection() {
        socket.take()?.close()
        session = nil
        source = nil
    }

    func finish(_ result: Result) {
        if let probes {
            notify(probes, .finished(result))
        }
        end()
    }

    func end() {
        if let timer = timer.take() {
            probes?.driver.cancel(timer)
        }
        probes = nil
        closeConnection()
    }
}
