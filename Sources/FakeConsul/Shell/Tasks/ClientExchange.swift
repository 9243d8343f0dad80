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
    /// The ACL token for agents, unless the headers have one; empty for none.
    var token = ""
    /// True if a manual clock advances while the request waits for a retry or a timeout.
    var advancesClock = false
    /// True if the request sets up or inspects data for the test, and doesn't come from the code under test.
    var isOwn = false
    var sender: Request.Sender?

    init(_ method: String, _ target: String, headers: [(name: String, value: String)], body: [UInt8]) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
    }
}

/// Delivers a `ClientRequest`, and reports its outcome as an HTTP client would.
final class ClientExchange {
    private let request: ClientRequest
    private let host: Host
    private var completion: ((Result<ConsulResponse, any Error>) -> Void)?
    private var timer: EventID?
    private var sent: RequestID?

    init(_ request: ClientRequest, on host: Host, completion: @escaping (Result<ConsulResponse, any Error>) -> Void) {
        self.request = request
        self.host = host
        self.completion = completion
    }

    /// Sends the request, and returns the closure that closes its connection.
    func start() throws(FakeConsulError) -> () -> Void {
        let (address, path) = splitTarget()
        var headers = request.headers
        let tokenHeader = HTTPHeader.consulToken.name
        if address == nil, !request.token.isEmpty,
            !headers.contains(where: { $0.name.equalsIgnoringASCIICase(tokenHeader) })
        {
            headers.append((tokenHeader, request.token))
        }

        guard var parsed = Request(method: request.method, target: path, headers: headers, body: request.body) else {
            throw FakeConsulError(
                "invalid request \(GoQuote.quote("\(request.method) \(request.target)")): "
                    + "check the method and the headers, and percent-encode the target"
            )
        }

        parsed.sender = request.sender
        if address == nil {
            try checkTelemetry(for: parsed)
        }
        if request.isOwn {
            parsed.markAsOwn()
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
        afterLatency { self.connect(to: address, parsed) }
        return cancel
    }

    /// Rejects a request for logs or metrics that the agents have not collected. It also fails the run, because the
    /// code under test may ignore the error.
    private func checkTelemetry(for parsed: Request) throws(FakeConsulError) {
        guard host.world.lacksTelemetry(for: parsed) else { return }

        let message = "to read \(parsed.rawPath) from the cluster of simulate, set the option simulatesTelemetry"
        host.loop.simulation?.fail(.check(message, at: "FakeConsul.Options"))
        throw FakeConsulError(message)
    }

    /// Returns the `host:port` of the target unless it is the client's agent, and the path with the query.
    private func splitTarget() -> (address: String?, path: String) {
        guard !request.target.hasPrefix("/"),
            let scheme = ["http://", "https://"].first(where: request.target.hasPrefix)
        else {
            return (nil, request.target)
        }

        let rest = request.target.dropFirst(scheme.count)
        let address = String(rest.prefix { $0 != "/" && $0 != "?" })
        let path = rest.dropFirst(address.count)
        let agentAddresses = ["localhost:8500", "127.0.0.1:8500"] + host.listeners.addresses(of: request.agent ?? 0)
        return (agentAddresses.contains(address) ? nil : address, path.hasPrefix("/") ? String(path) : "/" + path)
    }

    /// Inside a simulation, every exchange takes some time. Otherwise a client that retries without a delay would keep
    /// the clock from moving, and concurrent responses would never overtake each other.
    private func afterLatency(_ work: @escaping () -> Void) {
        guard let run = host.loop.simulation else { return work() }
        timer = host.clock.schedule(at: host.now + run.nextLatency(), work)
    }

    private func connect(to address: String?, _ parsed: Request) {
        guard let number = acceptor(at: address) else {
            if let address {
                host.world.recordMissedCall(address, by: Request.inProcessAddress, request: parsed)
            } else {
                host.world.recordRefusal(of: parsed, at: request.agent ?? 0)
            }

            let name = address ?? request.agent.map { host.plan.agents[$0].name } ?? "any agent"
            return respond(
                .failure(FakeConsulError(.connectionRefused, "cannot connect to \(name): connection refused"))
            )
        }

        let name = host.world.cluster.name(of: number)
        sent = host.deliver(parsed, to: number) { self.received($0, from: name) }
    }

    /// Returns the number of the agent or instance that accepts the connection, if any.
    private func acceptor(at address: String?) -> Int? {
        let cluster = host.world.cluster
        if let address {
            guard let instance = cluster.instances.instance(at: address), instance.location == address else {
                return nil
            }
            return host.acceptsConnections(to: instance.number) ? instance.number : nil
        }

        if let agent = request.agent {
            return host.acceptsConnections(to: agent) ? agent : nil
        }

        let datacenter = cluster.agents[0].identity.datacenter
        return cluster.agents.first {
            $0.identity.datacenter == datacenter && host.acceptsConnections(to: $0.number)
                && cluster.links[$0.machine] == .running
        }?.number
    }

    private func received(_ response: Response?, from name: String) {
        guard host.loop.core != nil else { return finish(.failure(FakeConsulError.stopped)) }
        guard var response else {
            return respond(
                .failure(FakeConsulError(.connectionReset, "\(name) closed the connection without a response"))
            )
        }

        if request.method != "HEAD", let length = response.headers[.contentLength].flatMap({ Int($0) }), length >= 0 {
            guard response.body.count >= length else {
                let reason = "\(name) closed the connection after \(response.body.count) of \(length) bytes"
                return respond(.failure(FakeConsulError(.connectionReset, reason)))
            }
            response.body.removeLast(response.body.count - length)
        }

        respond(.success(ConsulResponse(response)))
    }

    private func respond(_ result: Result<ConsulResponse, any Error>) {
        afterLatency { self.finish(result) }
    }

    private func finish(_ result: Result<ConsulResponse, any Error>) {
        guard let completion = completion.take() else { return }
        host.autoAdvanceCount -= request.advancesClock ? 1 : 0
        completion(result)
    }

    private func cancel() {
        finish(.failure(CancellationError()))
        if let timer {
            host.clock.cancel(timer)
        }
        if let sent {
            host.clock.requestDidEnd(sent, hasResponse: false)
            host.hangUp(sent)
            host.run()
        }
    }
}
