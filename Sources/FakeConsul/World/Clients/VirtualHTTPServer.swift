// SPDX-License-Identifier: MIT

/// The HTTP ports of agents and service instances, for virtual sockets.
final class VirtualHTTPServer {
    private final class Connection {
        let socket: VirtualSocket
        let http: HTTPServerConnection
        let client: String
        /// The number of the agent or the service instance.
        let receiver: Int
        /// The ID of the latest request.
        var id: RequestID
        var readTimer: EventID?

        init(_ socket: VirtualSocket, _ http: HTTPServerConnection, from client: String, at receiver: Int, slot: Int32)
        {
            self.socket = socket
            self.http = http
            self.client = client
            self.receiver = receiver
            id = RequestID(slot: slot, serial: 0)
        }
    }

    /// Called before the world gets a request.
    var onRequest: ((Request) -> Void)?

    private let driver: any WorldDriver
    private var connections: [Int32: Connection] = [:]
    private var limiters: [Int: ConnectionLimiter] = [:]
    private var lastSlot: Int32 = 0
    private var lastSerial: UInt64 = 0

    private var world: World { driver.world }
    private var now: Instant { world.cluster.now }
    /// The value of the `Date` header.
    var date: [UInt8] { Array(Timestamp.httpDate(CivilTime(seconds: now.seconds)).utf8) }

    /// Virtual sockets have no flow control, so a connection is reset if its unread input exceeds this.
    private static let maxBufferedBytes = 64 << 20

    init(on driver: any WorldDriver) {
        self.driver = driver
    }

    private func agent(_ receiver: Int) -> Agent? {
        receiver < Instance.first ? world.cluster.agents[receiver] : nil
    }

    // MARK: Requests

    func accept(_ socket: VirtualSocket, from client: VirtualAddress, at receiver: Int) {
        let limiter = limiters[receiver] ?? ConnectionLimiter()
        limiters[receiver] = limiter
        limiter.maxPerClient = agent(receiver)?.configuration.limits.httpMaxConnectionsPerClient ?? 0
        limiter.watchCount = agent(receiver)?.configuration.watches.count ?? 0
        guard limiter.acquire(client.host) else {
            socket.send(.data(ConnectionLimiter.limitExceededResponse))
            return socket.close()
        }

        lastSlot += 1
        let maxHeadBytes = agent(receiver)?.configuration.http.maxHeaderBytes ?? 0
        let http = HTTPServerConnection(client: client.text, maxHeadBytes: maxHeadBytes, now: now)
        let connection = Connection(socket, http, from: client.host, at: receiver, slot: lastSlot)
        connections[lastSlot] = connection
        socket.onEvent = { [self] in handle($0, on: connection) }
        flush(connection)
    }

    private func handle(_ event: VirtualSocket.Event, on connection: Connection) {
        guard !connection.http.hasInputEnded else { return }

        switch event {
        case .data(let bytes) where connection.http.bufferedCount < Self.maxBufferedBytes:
            bytes.withUnsafeBytes { connection.http.receive($0, now: now) }
        case .data:
            connection.socket.close(with: .failed(.reset))
            connection.http.endInput()
        default:
            connection.http.endInput()
        }
        proceed(connection)
    }

    /// Passes the next request to the world, and reports a hang-up.
    private func proceed(_ connection: Connection) {
        let agent = agent(connection.receiver)
        let bodyLimit = { [world] (head: RequestHead) in
            let path = head.request.path
            return agent.map { world.api.bodyLimit(for: head, at: $0) } ?? SimAPI.bodyLimit(path: path)
        }

        while let request = connection.http.nextRequest(bodyLimit: bodyLimit) {
            reportUse(of: connection, by: request)
            lastSerial += 1
            connection.id = RequestID(slot: connection.id.slot, serial: lastSerial)
            if let response = request.asteriskFormResponse {
                connection.http.respond(response, date: date, now: now)
            } else {
                onRequest?(request)
                connection.socket.connection.deliver(request, id: connection.id, to: connection.receiver)
            }
        }

        if connection.http.hasInputEnded {
            driver.perform()
            connection.http.clientHungUp { world.clientHungUp(connection.id) }
        }
        flush(connection)
    }

    private func reportUse(of connection: Connection, by request: Request) {
        let owner = connection.socket.connection.owner
        guard let report = world.onConnectionUse, connection.receiver < Instance.first, !owner.isOwn else { return }
        guard connection.id.serial == 0 else { return report(owner.sender?.process, request.remoteAddress, nil) }

        let idleCount = connections.values.count {
            $0.receiver == connection.receiver && !$0.http.isHandlingRequest
                && $0.socket.connection.owner.sender == owner.sender
        }
        report(owner.sender?.process, request.remoteAddress, idleCount)
    }

    // MARK: Responses

    /// Performs an effect if it concerns a port or a request. Returns true if it concerns only this server.
    @discardableResult
    func perform(_ effect: Effect) -> Bool {
        guard !connections.isEmpty else { return false }

        switch effect {
        case .respond(let id, let response):
            return write(to: id) { $0.respond(response, date: date, now: now) }
        case .begin(let id, let head):
            return write(to: id) { $0.beginStream(head, date: date) }
        case .send(let id, let chunk):
            return write(to: id) { $0.sendChunk(chunk) }
        case .end(let id):
            return write(to: id) { $0.endStream(now: now) }
        case .hangUp(let id, let mode, let response):
            return write(to: id) { $0.hangUp(mode, response, date: date, now: now) }
        case .drop(let id):
            return write(to: id) { $0.close(.reset) }
        case .stop(let agent, _):
            // The agent still sends the responses of this instant.
            driver.after(.zero) { [self] in perform(.refuseConnections(agent: agent)) }
        case .refuseConnections(let receiver):
            resetConnections { $0.receiver == receiver }
        case .closePort(let receiver) where world.isPortClosedByRule(receiver):
            resetConnections { $0.receiver == receiver }
        case .closePort(let receiver):
            // Like real sockets, the clients outside the cluster notice an instance's firewall at once.
            resetConnections { $0.receiver == receiver && $0.socket.connection.owner.agent == nil }
        default:
            break
        }

        return false
    }

    private func write(to id: RequestID, _ body: (HTTPServerConnection) -> Void) -> Bool {
        guard let connection = connections[id.slot], connection.id == id, connection.http.isHandlingRequest else {
            return false
        }

        let http = connection.http
        body(http)
        flush(connection)

        // The world must not get the next request while its effects are being performed.
        if http.acceptsRequest, http.bufferedCount > 0 || http.hasInputEnded {
            driver.after(.zero) { [self] in proceed(connection) }
        }
        return true
    }

    /// Sends the output. Then closes the connection, or waits for the client within the agent's read timeouts.
    private func flush(_ connection: Connection) {
        let http = connection.http
        connection.readTimer.take().map(driver.cancel)
        if !http.output.isEmpty {
            connection.socket.send(.data(http.output.takeAll()))
        }

        if http.closeMode != .none {
            guard connections.removeValue(forKey: connection.id.slot) != nil else { return }
            connection.socket.close(with: http.closeMode == .reset ? .failed(.reset) : .eof)
            limiters[connection.receiver]?.release(connection.client)
        } else if let deadline = agent(connection.receiver)?.configuration.readTimeouts.flatMap(http.readDeadline) {
            connection.readTimer = driver.after(max(.zero, deadline - now)) { [self] in
                http.close(.close)
                flush(connection)
            }
        }
    }

    // MARK: Closing

    func closeAll() {
        resetConnections { _ in true }
    }

    private func resetConnections(where predicate: (Connection) -> Bool) {
        for connection in connections.values.filter(predicate).sorted(by: { $0.id.slot < $1.id.slot }) {
            connection.http.close(.reset)
            flush(connection)
        }
    }
}
