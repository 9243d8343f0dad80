// SPDX-License-Identifier: MIT

/// Work outside the simulation, such as a health probe.
protocol ExternalTask: AnyObject {
    associatedtype Run: TaskContext
    var run: Run { get }

    func start()

    /// Stops without a result and releases all resources.
    func cancel()
}

extension ExternalTask {
    func cancel() {
        run.end()
    }
}

/// Runs work outside the simulation concurrently on the event loop. Results are reported there.
package final class ExternalTasks {
    enum ID: Hashable {
        case probe(ProbeID)
        case relay(RequestID)
        case fetch(agent: Int, FetchRequest)
        case query(UInt64)
        case command(CommandID)
    }

    private let loop: EventLoop
    private let resolver: Resolver
    private let tls: ProbeTLSContexts
    /// Returns the value of an environment variable. Tests replace it.
    var environment: (String) -> String? = { Environment[$0] }
    /// Returns the environment of a script, as `NAME=value`.
    var scriptVariables: () -> [String] = { Environment.all }
    /// Called when a probe's time is up. Its closure takes true to end the probe, and false to restart the timeout.
    var confirmTimeout: (ProbeID, _ decide: @escaping (Bool) -> Void) -> Void = { $1(true) }
    private(set) var running: [ID: any ExternalTask] = [:]

    package init(loop: EventLoop, tls: ProbeTLSContexts = ProbeTLSContexts()) {
        self.loop = loop
        self.tls = tls
        resolver = Resolver(loop: loop)
    }

    private func start<Result>(
        _ id: ID,
        timeout: Duration = .zero,
        _ make: (TaskRun<Result>) -> any ExternalTask,
        _ completion: @escaping (Result) -> Void
    ) {
        running[id]?.cancel()
        let dialer = Dialer(loop: loop, resolver: resolver)
        let run = TaskRun<Result>(loop: loop, timeout: timeout, dialer: dialer, tls: tls, environment: environment) {
            [weak self] result, isLast in
            // A task may end during `start`. Report its result later, because the core may still be busy.
            self?.loop.later { [weak self] in
                guard let self, running[id] != nil else { return }
                if isLast {
                    running[id] = nil
                }
                completion(result)
            }
        }

        if case .probe(let probe) = id {
            run.confirmTimeout = { [confirmTimeout] in confirmTimeout(probe, $0) }
        }
        let task = make(run)
        running[id] = task
        task.start()
    }

    /// Cancels a task. Its result will not be reported.
    func cancel(_ id: ID) {
        running.removeValue(forKey: id)?.cancel()
    }

    /// Ends a probe as if its timeout had expired.
    func expire(_ id: ID) {
        (running[id]?.run as? TaskRun<ProbeResult>)?.expire()
    }

    package func cancelAll() {
        for task in running.values {
            task.cancel()
        }
        running = [:]
    }

    package func start(_ request: ProbeRequest, as id: ProbeID, _ completion: @escaping (ProbeResult) -> Void) {
        start(.probe(id), timeout: request.effectiveTimeout, { probe(request, $0) }, completion)
    }

    private func probe(_ request: ProbeRequest, _ run: TaskRun<ProbeResult>) -> any ExternalTask {
        switch request.kind {
        case .http(let probe): HTTPProbeRun(probe, request.outputMaxSize, run)
        case .tcp(let address, let tls): TCPProbe(address, tls, run)
        case .udp(let address): UDPProbe(address, run)
        case .script(let arguments): ScriptProbe(arguments, request.outputMaxSize, variables: scriptVariables(), run)
        case .h2Ping(let address, let tls): H2PingProbe(address, tls, run)
        case .grpc(let target, let tls): GRPCProbe(target, tls, run)
        }
    }

    /// Forwards a request. The result is nil if there is no response. Consul waits as long as its client does, but here
    /// there is a timeout.
    func start(
        _ request: RelayRequest,
        as id: RequestID,
        timeout: Duration = .seconds(60),
        _ completion: @escaping (Response?) -> Void
    ) {
        start(.relay(id), timeout: timeout, { RelayRun(request, $0) }, completion)
    }

    /// Fetches a document for an agent. Consul has no time limit for the response. Ours is longer than the minute for
    /// which a client agent waits for its server.
    func start(
        _ request: FetchRequest,
        for agent: Int,
        timeout: Duration = .seconds(90),
        _ completion: @escaping (FetchResult) -> Void
    ) {
        let get = HTTPProbe(url: request.url, method: "GET", tls: ProbeTLS(caCertificates: request.caCertificates))
        start(.fetch(agent: agent, request), timeout: timeout, { FetchRun(get, keepsAlive: true, $0) }, completion)
    }

    /// Queries a DNS resolver. The result is nil if there is no response.
    func start(_ call: ResolverCall, _ completion: @escaping ([UInt8]?) -> Void) {
        start(.query(call.number), timeout: call.timeout, { ResolverExchange(call, $0) }, completion)
    }

    /// Starts, resumes or kills a command of `consul exec`.
    func perform(_ order: RemoteCommandAction, of id: CommandID, _ completion: @escaping (RemoteCommandEvent) -> Void) {
        switch order {
        case .run(let command):
            start(.command(id), { CommandTask(command, variables: scriptVariables(), $0) }, completion)
        case .readMore: (running[.command(id)] as? CommandTask)?.resume()
        case .kill: cancel(.command(id))
        }
    }
}

/// The handlers of watches (`consul agent/watch_handler.go`).
extension ExternalTasks {
    func start(_ call: HandlerCall, as id: ProbeID, _ completion: @escaping (HandlerResult) -> Void) {
        switch call.handler {
        case .program(let arguments):
            run(arguments, for: call, as: .probe(id), completion)
        case .shell(let line):
            run([environment("SHELL") ?? "/bin/sh", "-c", line], for: call, as: .probe(id), completion)
        case .http(let request, let timeout):
            start(.probe(id), timeout: timeout, { FetchRun(call.completing(request), keepsAlive: false, $0) }) {
                (result: FetchResult) in completion(HandlerResult(result))
            }
        }
    }

    /// Runs a command without a time limit.
    private func run(
        _ arguments: [String],
        for call: HandlerCall,
        as id: ID,
        _ completion: @escaping (HandlerResult) -> Void
    ) {
        let command = RemoteCommand.program(["/usr/bin/env", "CONSUL_INDEX=\(call.index)"] + arguments)
        var output = OutputBuffer(capacity: ProbeRequest.defaultOutputSize)
        start(id, { CommandTask(command, input: Array(call.input.utf8), variables: scriptVariables(), $0) }) {
            [weak self] (event: RemoteCommandEvent) in
            switch event {
            case .output(let bytes):
                output.append(bytes)
                (self?.running[id] as? CommandTask)?.resume()
            case .exit(let status):
                let error = status < 0 ? "signal: killed" : "exit status \(status)"
                completion(HandlerResult(error: status == 0 ? nil : error, output: output.summary))
            case .failed(let error):
                completion(HandlerResult(error: error))
            }
        }
    }
}

extension HandlerResult {
    init(_ result: FetchResult) {
        var output = OutputBuffer(capacity: ProbeRequest.defaultOutputSize)
        output.append(result.body)
        self.init(error: result.requestError, status: result.status, output: output.summary)
    }
}

extension ProbeRequest {
    var effectiveTimeout: Duration {
        if timeout > .zero {
            return timeout
        }
        if case .script = kind {
            return Self.defaultTimeout(isScript: true)
        }

        return Self.defaultTimeout(isScript: false)
    }
}

/// The parts that all tasks share: event loop, connection, timeout and reporting of the result.
final class TaskRun<Result>: TaskContext {
    let loop: EventLoop
    let timeout: Duration
    let dialer: Dialer
    let environment: (String) -> String?
    private(set) var stream: SocketStream?
    private let tls: ProbeTLSContexts
    private var completion: ((_ result: Result, _ isLast: Bool) -> Void)?
    private var timer: EventID?
    private var onTimeout: (() -> Void)?
    /// See `ExternalTasks.confirmTimeout`.
    var confirmTimeout: (_ decide: @escaping (Bool) -> Void) -> Void = { $0(true) }

    init(
        loop: EventLoop,
        timeout: Duration,
        dialer: Dialer,
        tls: ProbeTLSContexts,
        environment: @escaping (String) -> String?,
        _ completion: @escaping (_ result: Result, _ isLast: Bool) -> Void
    ) {
        self.loop = loop
        self.timeout = timeout
        self.dialer = dialer
        self.tls = tls
        self.environment = environment
        self.completion = completion
    }

    var hasEnded: Bool { completion == nil }
    var hasConnection: Bool { stream != nil }
    var gotPlainHTTP: Bool { stream?.gotPlainHTTP == true }

    var timeoutMessage: String { stream == nil ? dialer.timeoutMessage : "context deadline exceeded" }

    func startTimeout(_ action: @escaping () -> Void) {
        onTimeout = action
        timer = loop.schedule(after: timeout) { [self] in
            confirmTimeout { [self] hasExpired in
                hasExpired ? expire() : onTimeout.map(startTimeout)
            }
        }
    }

    /// Makes the timeout expire now, unless the task has ended.
    func expire() {
        onTimeout.take()?()
    }

    func connect(_ dial: Dial, failed: @escaping (String) -> Void, _ onEvent: @escaping (SocketStream.Event) -> Void) {
        dialer.timeBudget = dial.timeout
        connect(
            to: dial.address,
            dial.tls,
            protocols: dial.protocols,
            through: dial.proxy,
            sending: dial.firstBytes,
            failed: failed,
            onEvent
        )
    }

    func send(_ bytes: [UInt8]) {
        stream?.send(bytes)
    }

    /// Opens a connection to `host:port` and sends the first bytes. Errors of TLS are events, too.
    ///
    /// - Parameters:
    ///   - settings: nil for no TLS.
    ///   - protocols: the protocols to offer (ALPN).
    ///   - handshake: opens a tunnel through a proxy; nil for a direct connection.
    ///   - failed: receives Go's error message if the connection fails.
    func connect(
        _ kind: Sockets.Kind = .stream,
        to address: String,
        _ settings: ProbeTLS? = nil,
        protocols: [String] = [],
        through handshake: ProxyHandshake? = nil,
        sending first: [UInt8]? = nil,
        failed: @escaping (String) -> Void,
        _ onEvent: @escaping (SocketStream.Event) -> Void
    ) {
        let connected = { [self] (descriptor: Int32) in
            var session: TLSSession?
            if let settings {
                let host = (try? HostPort(address, network: "tcp"))?.host ?? address
                do throws(IOError) {
                    session = try tls.session(settings, to: host, protocols: protocols)
                } catch {
                    closeDescriptor(descriptor)
                    return onEvent(.failed(error.message))
                }
            }

            let stream = SocketStream(descriptor, kind, loop: loop, tls: session, onEvent)
            self.stream = stream
            stream.start()

            // The start may have ended the task.
            if let first {
                self.stream?.send(first)
            }
        }

        guard var handshake else { return dialer.dial(kind, address, connected, failed: failed) }

        connect(
            to: handshake.proxy.address,
            sending: handshake.request(to: address),
            failed: { failed(handshake.dialError($0)) }
        ) { [self] event in
            switch handshake.handle(event) {
            case .established(let received)?:
                guard let descriptor = stream.take()?.detach() else { return }
                connected(descriptor)
                if !received.isEmpty {
                    stream?.received(received)
                }
            case .failed(let message)?:
                failed(message)
            case nil:
                break
            }
        }
    }

    func report(_ part: Result) {
        completion?(part, false)
    }

    func finish(_ result: Result) {
        let completion = completion
        end()
        completion?(result, true)
    }

    func end() {
        completion = nil
        onTimeout = nil
        if let timer = timer.take() {
            loop.cancel(timer)
        }
        closeConnection()
    }

    /// Closes the connection.
    func closeConnection() {
        dialer.cancel()
        stream.take()?.close()
    }
}
