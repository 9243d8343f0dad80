// SPDX-License-Identifier: MIT

/// The HTTP ports of agents and service instances, for virtual sockets. It sends the same bytes as `HTTPServer`.
final class VirtualHTTPServer {
    private final class Connection {
        let socket: VirtualSocket
        let client: VirtualAddress
        let sender: Request.Sender?
        /// The number of the agent or the service instance.
        let receiver: Int
        let slot: Int32
        var parser: RequestParser
        var framing = MessageFraming()
        /// The request that the world is handling.
        var outstanding: RequestID?
        var stream: (hasLength: Bool, keepsAlive: Bool)?
        var hasInputEnded = false
        var readTimer: EventID?

        init(_ socket: VirtualSocket, from client: VirtualAddress, at receiver: Int, slot: Int32, maxHeadBytes: Int) {
            self.socket = socket
            self.client = client
            self.receiver = receiver
            self.slot = slot
            sender = socket.peer?.owner.sender
            parser = RequestParser(remoteAddress: client.text, maxHeadBytes: maxHeadBytes)
        }
    }

    private let driver: EmbeddedWorld
    private let evidence: SimulationEvidence
    private var connections: [Int32: Connection] = [:]
    private var limiters: [Int: ConnectionLimiter] = [:]
    private var stoppedAgents: Set<Int> = []
    private var lastSlot: Int32 = 0
    private var lastSerial: UInt64 = 0

    private var world: World { driver.world }

    /// Virtual sockets have no flow control, so a connection is reset if its unread input exceeds this.
    private static let maxBufferedBytes = 64 << 20

    init(on driver: EmbeddedWorld, evidence: SimulationEvidence) {
        self.driver = driver
        self.evidence = evidence
    }

    func isListening(_ agent: Int) -> Bool {
        !stoppedAgents.contains(agent) && !world.refusingAgents.contains(agent)
    }

    private func agent(_ receiver: Int) -> Agent? {
        receiver < Instance.first ? world.cluster.agents[receiver] : nil
    }

    // MARK: Requests

    func accept(_ socket: VirtualSocket, from client: VirtualAddress, at receiver: Int) {
        let limiter = limiters[receiver] ?? ConnectionLimiter()
        limiters[receiver] = limiter
        limiter.maxPerClient = agent(receiver)?.configuration.limits.httpMaxConnectionsPerClient ?? 0
        guard limiter.acquire(client.host) else {
            socket.send(.data(ConnectionLimiter.limitExceededResponse))
            return socket.close()
        }

        lastSlot += 1
        let maxHeadBytes = agent(receiver)?.configuration.http.maxHeaderBytes ?? 0
        let connection = Connection(socket, from: client, at: receiver, slot: lastSlot, maxHeadBytes: maxHeadBytes)
        connections[lastSlot] = connection
        socket.onEvent = { [self] in handle($0, on: connection) }
        limitWait(of: connection) { $0.head }
    }

    private func handle(_ event: VirtualSocket.Event, on connection: Connection) {
        guard !connection.hasInputEnded else { return }

        if case .data(let bytes) = event, connection.parser.bufferedCount < Self.maxBufferedBytes {
            bytes.withUnsafeBytes { connection.parser.feed($0) }
            return dispatch(connection)
        }

        connection.hasInputEnded = true
        connection.parser.end()
        if case .data = event {
            connection.socket.close(with: .reset)
        }

        if connection.outstanding == nil {
            dispatch(connection)
        } else {
            reportHangUp(of: connection)
        }
    }

    private func dispatch(_ connection: Connection) {
        let agent = agent(connection.receiver)
        let bodyLimit = { [world] (head: RequestHead) in
            let path = head.request.path
            return agent.map { world.api.bodyLimit(path: path, at: $0) } ?? SimAPI.bodyLimit(path: path)
        }

        while connection.outstanding == nil, connections[connection.slot] != nil {
            switch connection.parser.next(bodyLimit: bodyLimit) {
            case .needsMore where connection.hasInputEnded:
                close(connection)
            case .needsMore:
                let parser = connection.parser
                return limitWait(of: connection) {
                    parser.isIdle ? $0.idle : parser.isReadingHead ? $0.head : $0.request
                }
            case .sendContinue:
                connection.socket.send(.data(Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)))
            case .rejected(let error):
                connection.socket.send(.data(error.bytes))
                close(connection)
            case .request(let request, let framing):
                connection.framing = framing
                begin(request, on: connection)
            }
        }
    }

    private func begin(_ request: Request, on connection: Connection) {
        connection.readTimer.take().map(driver.cancel)
        lastSerial += 1
        let id = RequestID(slot: connection.slot, serial: lastSerial)
        connection.outstanding = id

        if let response = request.asteriskFormResponse {
            return perform(.respond(id, response))
        }
        if world.lacksTelemetry(for: request) {
            evidence.openGap("\(request.rawPath) has no data without the option simulates_telemetry")
        }

        var request = request
        request.sender = connection.sender
        world.received(request, id: id, at: connection.receiver)
        if connection.hasInputEnded {
            driver.perform()
            reportHangUp(of: connection)
        }
    }

    private func reportHangUp(of connection: Connection) {
        if let id = connection.outstanding, !world.clientHungUp(id) {
            close(connection)
        }
    }

    /// Closes the connection unless the client sends something within one of the agent's read timeouts.
    private func limitWait(of connection: Connection, to limit: (ReadTimeouts) -> Duration) {
        connection.readTimer.take().map(driver.cancel)
        if let timeouts = agent(connection.receiver)?.configuration.readTimeouts {
            connection.readTimer = driver.after(limit(timeouts)) { [self] in close(connection) }
        }
    }

    // MARK: Responses

    /// Performs an effect if it concerns a port or a request.
    func perform(_ effect: Effect) {
        switch effect {
        case .respond(let id, let response):
            guard let connection = self[id] else { return }
            finish(connection, keepsAlive: write(to: connection) { $0.write(response, into: &$1) })
        case .begin(let id, let head):
            guard let connection = self[id], connection.stream == nil else { return }
            let keepsAlive = write(to: connection) { $0.begin(head, into: &$1) }
            connection.stream = (head.headers[.contentLength] != nil, keepsAlive)
        case .send(let id, let chunk):
            guard let connection = self[id], let stream = connection.stream else { return }
            write(to: connection) { $0.writePiece(chunk, hasLength: stream.hasLength, into: &$1) }
        case .end(let id):
            guard let connection = self[id], let stream = connection.stream.take() else { return }
            write(to: connection) { $0.end(hasLength: stream.hasLength, into: &$1) }
            finish(connection, keepsAlive: stream.keepsAlive)
        case .hangUp(let id, let mode, let response):
            guard let connection = self[id] else { return }
            write(to: connection) { $0.write(response, before: mode, into: &$1) }
            switch mode {
            case .reset, .resetWithin: close(connection, with: .reset)
            default: close(connection)
            }
        case .drop(let id):
            self[id].map { close($0, with: .reset) }
        case .stop(let agent, _):
            // The agent still sends the responses of this instant.
            driver.after(.zero) { [self] in perform(.refuseConnections(agent: agent)) }
        case .refuseConnections(let receiver):
            stoppedAgents.insert(receiver)
            resetConnections(to: receiver)
        case .closePort(let receiver):
            resetConnections(to: receiver)
        case .acceptConnections(let receiver):
            stoppedAgents.remove(receiver)
        default:
            break
        }
    }

    private subscript(id: RequestID) -> Connection? {
        connections[id.slot].flatMap { $0.outstanding == id ? $0 : nil }
    }

    private func write<Result>(to connection: Connection, _ body: (ResponseWriter, inout [UInt8]) -> Result) -> Result {
        let date = Array(Timestamp.httpDate(CivilTime(seconds: driver.now.seconds)).utf8)
        var output: [UInt8] = []
        let result = body(ResponseWriter(framing: connection.framing, date: date), &output)
        if !output.isEmpty {
            connection.socket.send(.data(output))
        }
        return result
    }

    private func finish(_ connection: Connection, keepsAlive: Bool) {
        guard keepsAlive else { return close(connection) }

        // The world must not get the next request while its effects are being performed.
        connection.outstanding = nil
        driver.after(.zero) { [self] in dispatch(connection) }
    }

    // MARK: Closing

    /// Resets the connections to one agent or service instance, or to all.
    func resetConnections(to receiver: Int? = nil) {
        let affected = connections.values.filter { receiver == nil || $0.receiver == receiver }
        for connection in affected.sorted(by: { $0.slot < $1.slot }) {
            close(connection, with: .reset)
        }
    }

    private func close(_ connection: Connection, with last: VirtualSocket.Event = .eof) {
        guard connections.removeValue(forKey: connection.slot) != nil else { return }

        connection.outstanding = nil
        connection.readTimer.take().map(driver.cancel)
        connection.socket.close(with: last)
        limiters[connection.receiver]?.release(connection.client.host)
    }
}
