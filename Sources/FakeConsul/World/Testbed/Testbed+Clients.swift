// SPDX-License-Identifier: MIT

/// The operations of simulated clients: HTTP requests, DNS queries, and calls to service instances.
extension Testbed {
    /// Sends a request.
    ///
    /// - Parameters:
    ///   - client: the client's name in the journal; empty for the scenario itself.
    ///   - agent: the agent's number; nil for the simulation's own API, `/sim/v1/`.
    ///   - limit: The client's timeout, after which the response has status 0.
    ///   - completion: called once.
    package func send(
        _ method: String,
        _ target: String,
        _ body: [UInt8] = [],
        token: String = "",
        by client: String = "",
        to agent: Int?,
        within limit: Duration,
        completion: @escaping (ConsulResponse) -> Void
    ) {
        guard var request = request(method, target, body, token) else {
            return completion(ConsulResponse(.text("invalid request \(method) \(target)", .badRequest)))
        }

        if let agent, !client.isEmpty {
            return send(request, by: client, to: .receiver(agent), within: limit, completion: completion)
        }

        request.markAsOwn()
        driver.send(request, to: agent, within: limit, completion: completion)
    }

    /// Sends a write to an agent. It bypasses wire rules, the journal and ACLs, and its response is ignored.
    package func write(_ method: String, _ target: String, _ body: String = "", at agent: Int) {
        if let request = request(method, target, Array(body.utf8), "") {
            driver.world.sendInternal(request, at: agent)
            driver.perform()
        }
    }

    private func send(
        _ request: Request,
        by client: String,
        to target: ClientNetwork.Target,
        within limit: Duration,
        completion: @escaping (ConsulResponse) -> Void
    ) {
        var request = request
        request.headers.add(.userAgent, client)
        request.userAgent = client
        request.isSimulated = true

        driver.perform()
        let exchange = RoutedRequest(request, on: network) { outcome in
            // A client notices that the connection broke before the end of the body.
            let response = try? outcome.get()
            let length = response?.headers[.contentLength].flatMap { Int($0) } ?? 0
            let received = response?.body.count ?? 0
            completion(ConsulResponse(received < length ? nil : response))
        }
        exchange.start(to: target, within: limit)
    }

    private func request(
        _ method: String,
        _ target: String,
        _ body: [UInt8],
        _ token: String
    ) -> Request? {
        let line = method + " " + target
        guard var request = parsed[line] ?? parse(method, target, as: line) else { return nil }

        request.body = body
        request.declaredLength = nil

        if !token.isEmpty {
            request.headers.add(.consulToken, token)
        }

        return request
    }

    private func parse(_ method: String, _ target: String, as line: String) -> Request? {
        let request = Request(method: method, target: target, headers: [], body: [])
        if parsed.count == Self.maxParsedRequests {
            parsed = [:]
        }
        parsed[line] = request
        return request
    }

    private static let maxParsedRequests = 1_000

    /// Calls an instance of a service at an address, such as `127.64.0.1:7380`. Without a port, it takes the service's.
    package func call(
        _ address: String,
        of service: String,
        by client: String,
        within limit: Duration,
        completion: @escaping (ConsulResponse) -> Void
    ) {
        guard let request = request("GET", "/", [], "") else { return completion(ConsulResponse(nil)) }

        let address = VirtualAddress(address, defaultPort: cluster.instances.of(service).first?.port ?? 0)
        send(request, by: client, to: .address(address), within: limit, completion: completion)
    }

    /// Queries an agent's DNS server for the addresses of a name, such as `web.service.consul`.
    ///
    /// - Parameter completion: receives the addresses (with ports for SRV), or nil if the server fails or times out. It
    ///   also receives the response code, such as `SERVFAIL`, or `no response`.
    package func lookUp(
        _ name: String,
        type: String = "A",
        at agent: Int,
        within limit: Duration,
        completion: @escaping ([String]?, _ code: String) -> Void
    ) {
        driver.lookUp(name, type: DNSType(name: type) ?? .a, at: agent, within: limit, completion: completion)
    }
}

extension WorldDriver {
    /// See `Testbed.lookUp`.
    func lookUp(
        _ name: String,
        type: DNSType,
        at agent: Int,
        within limit: Duration,
        completion: @escaping ([String]?, _ code: String) -> Void
    ) {
        let question = DNSMessage(id: 1, querying: DNSName(name), type)
        guard let packet = DNSEncoder.encode(question, compresses: false) else {
            return completion(nil, "invalid name")
        }

        var isDone = false
        let end = { (message: [UInt8]?) in
            guard !isDone else { return }
            isDone = true
            let reply = message.flatMap { try? DNSDecoder.decode($0) }
            let isFailure = reply.map { $0.responseCode != 0 && $0.responseCode != 3 } ?? true
            let code = reply.map { DNSResponseCode.name(of: $0.responseCode) } ?? "no response"
            completion(isFailure ? nil : reply?.addresses, code)
        }

        sendDNS(packet, at: agent, client: Request.inProcessAddress, completion: end)
        if !isDone {
            after(limit) { end(nil) }
        }
    }
}

extension DNSMessage {
    /// The addresses in the answer section, in order. For SRV records, they come from the additional section and
    /// include a port.
    fileprivate var addresses: [String] {
        answers.compactMap { record in
            switch record.data {
            case .address(let address):
                return address.description
            case .service(let service):
                let target = additionals.first { $0.name == service.target }
                guard case .address(let address)? = target?.data else { return nil }
                return address.description(port: Int(service.port))
            default:
                return nil
            }
        }
    }
}
