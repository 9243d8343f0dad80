// SPDX-License-Identifier: MIT

/// A request of a Swift client that uses no socket.
struct ClientRequest: Sendable {
    let method: String
    /// A path and query, or a URL.
    let target: String
    let headers: [(name: String, value: String)]
    let body: [UInt8]
    /// The agent that the client is connected to; nil for any that is alive.
    var agent: Int?
    /// The ACL token for agents, unless the headers have one; empty for none. If it is nil, the test's own requests
    /// have all permissions.
    var token: String?
    /// True if a manual clock advances while the request waits for a retry or a timeout.
    var advancesClock = false
    /// True if the request sets up or inspects data for the test, and doesn't come from the code under test.
    var isOwn = false
    var sender: Request.Sender?

    init(_ method: String, _ target: String, headers: [String: String], body: [UInt8]) {
        self.method = method
        self.target = target
        self.headers = headers.sorted { $0.key < $1.key }.map { (name: $0.key, value: $0.value) }
        self.body = body
    }
}

/// Sends a `ClientRequest` over the `ClientNetwork`, and reports its outcome as an HTTP client would.
final class ClientExchange {
    private let request: ClientRequest
    private let host: Host
    private var completion: ((Result<ConsulResponse, any Error>) -> Void)?
    private var routed: RoutedRequest?
    private var sent: RequestID?

    init(_ request: ClientRequest, on host: Host, completion: @escaping (Result<ConsulResponse, any Error>) -> Void) {
        self.request = request
        self.host = host
        self.completion = completion
    }

    /// Sends the request, and returns the closure that closes its connection.
    func start() throws(FakeConsulError) -> () -> Void {
        let network = host.loop.simulation?.network ?? ClientNetwork(on: host, hasLatency: false)
        var (target, path) = splitTarget()
        let isForAgent = network.isAgent(target)
        var headers = request.headers
        let tokenHeader = HTTPHeader.consulToken.name
        let cluster = host.world.cluster
        let token =
            request.token ?? (request.isOwn && cluster.agents[0].requests.acl.isEnabled ? cluster.simulationToken : "")
        if isForAgent, !token.isEmpty,
            !headers.contains(where: { $0.name.equalsIgnoringASCIICase(tokenHeader) })
        {
            headers.append((tokenHeader, token))
        }

        guard var parsed = Request(method: request.method, target: path, headers: headers, body: request.body) else {
            throw FakeConsulError(
                "invalid request \(GoQuote.quote("\(request.method) \(request.target)")): "
                    + "check the method and the headers, and percent-encode the target"
            )
        }

        parsed.sender = request.sender
        if isForAgent {
            try checkTelemetry(for: parsed)
        }
        if request.isOwn {
            parsed.markAsOwn(isFromHelper: true)
        }

        if let run = host.loop.simulation {
            // Clients often build their headers from a dictionary, whose order differs between processes.
            let fields =
                headers.isEmpty ? "" : headers.map { "\($0.name): \($0.value)" }.sorted().joined(separator: "\n")
            run.log.recordRequest(
                "\(request.agent ?? -1) \(request.method) \(request.target) \(fields)",
                body: request.body
            )
        }

        host.autoAdvanceCount += request.advancesClock ? 1 : 0
        runHost()

        if case .anyAgent = target, host.loop.simulation == nil, let agent = network.preferredAgent(for: parsed) {
            target = .receiver(agent)
        }

        let routed = RoutedRequest(parsed, on: network) { [target] in self.received($0, from: target) }
        self.routed = routed
        routed.onArrival = { id in
            self.sent = id
            self.host.clock.inputDidArrive()
        }

        routed.start(to: target)
        runHost()
        return cancel
    }

    /// Brings the world up to date, unless a simulation does that.
    private func runHost() {
        if host.loop.simulation == nil {
            host.run()
        }
    }

    /// Rejects a request for logs or metrics that the agents have not collected.
    private func checkTelemetry(for parsed: Request) throws(FakeConsulError) {
        if host.world.lacksTelemetry(for: parsed) {
            throw host.failForMissingTelemetry(reading: parsed.rawPath)
        }
    }

    /// Returns where the request goes, and its path with the query.
    private func splitTarget() -> (target: ClientNetwork.Target, path: String) {
        guard !request.target.hasPrefix("/"),
            let scheme = ["http://", "https://"].first(where: request.target.hasPrefix)
        else {
            return (request.agent.map { .receiver($0) } ?? .anyAgent, request.target)
        }

        let rest = request.target.dropFirst(scheme.count)
        let address = String(rest.prefix { $0 != "/" && $0 != "?" })
        let suffix = rest.dropFirst(address.count)
        let path = suffix.hasPrefix("/") ? String(suffix) : "/" + suffix
        let agentAddresses =
            ["localhost:8500", "127.0.0.1:8500"] + host.listeners.addresses(of: request.agent ?? host.plan.defaultAgent)
        guard agentAddresses.contains(address) else {
            return (.address(VirtualAddress(address, defaultPort: scheme == "http://" ? 80 : 443).asDestination), path)
        }

        let agent = request.agent ?? request.sender.flatMap { host.world.cluster.applications.named($0.process)?.agent }
        return (agent.map { .receiver($0) } ?? .anyAgent, path)
    }

    private var name: String { routed?.receiver.map(host.world.cluster.name) ?? "any agent" }

    private func received(_ outcome: RoutedRequest.Outcome, from target: ClientNetwork.Target) {
        guard host.loop.core != nil else { return finish(.failure(FakeConsulError.stopped)) }

        switch outcome {
        case .success(let response):
            received(response)
        case .failure(.reset):
            finish(.failure(FakeConsulError(.connectionReset, "\(name) closed the connection without a response")))
        case .failure(let failure):
            let name = if case .address(let address) = target { address.text } else { name }
            let reason = "cannot connect to \(name): \(failure.rawValue)"
            finish(.failure(FakeConsulError(failure == .refused ? .connectionRefused : .timedOut, reason)))
        }
    }

    private func received(_ response: Response) {
        var response = response
        if request.method != "HEAD", let length = response.headers[.contentLength].flatMap({ Int($0) }), length >= 0 {
            guard response.body.count >= length else {
                let reason = "\(name) closed the connection after \(response.body.count) of \(length) bytes"
                return finish(.failure(FakeConsulError(.connectionReset, reason)))
            }
            response.body.removeLast(response.body.count - length)
        }

        finish(.success(ConsulResponse(response)))
    }

    private func finish(_ result: Result<ConsulResponse, any Error>) {
        guard let completion = completion.take() else { return }
        host.autoAdvanceCount -= request.advancesClock ? 1 : 0
        host.clock.clients.recordActivity()
        routed = nil
        completion(result)
    }

    private func cancel() {
        sent.map(host.clock.clients.clientDidHangUp)
        routed?.cancel()
        finish(.failure(CancellationError()))
        if sent != nil {
            host.run()
        }
    }
}

extension Host {
    /// Returns the error for logs or metrics that the agents have not collected. It also fails the run, because the
    /// code under test may ignore the error.
    func failForMissingTelemetry(reading subject: String) -> FakeConsulError {
        let message = "to read \(subject) from the cluster of simulate, set the option simulatesTelemetry"
        loop.simulation?.fail(.check(message, at: "FakeConsul.Options"))
        return FakeConsulError(message)
    }
}
