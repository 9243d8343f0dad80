// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Handles the requests of an `HTTPServer`. Each request is completed exactly once, immediately or later: with
/// `respond`, as a stream, or as a hang-up.
protocol HTTPService: AnyObject {
    func bodyLimit(for head: RequestHead, at listener: ListenerID) -> Int

    /// Returns the timeouts for a new connection, or nil for none.
    func readTimeouts(at listener: ListenerID) -> ReadTimeouts?

    func received(_ request: Request, id: RequestID, at listener: ListenerID)

    /// Reports that the client has half-closed its connection or is gone. Returns true if the request will still get a
    /// response. Otherwise, the connection is closed.
    func clientHungUp(_ id: RequestID) -> Bool

    /// Returns the time for the `Date` header.
    func date(wallClock: Instant) -> Instant

    func handshakeFailed(with client: String, _ reason: String, at listener: ListenerID)
}

extension HTTPService {
    func readTimeouts(at listener: ListenerID) -> ReadTimeouts? {
        nil
    }

    func handshakeFailed(with client: String, _ reason: String, at listener: ListenerID) {}
}

/// Manages HTTP listeners and their connections on one event loop.
///
/// The loop, the listeners and the connections all keep the server alive until `closeAll` is called.
package final class HTTPServer {
    let loop: EventLoop
    /// The service owns the server, and must call `closeAll` before it is deallocated.
    unowned let service: any HTTPService
    /// True if clients may run in this process.
    var hasLocalClients = false

    private var listeners: [ListenerID: Listener] = [:]
    private var connections: [Connection?] = []
    private var freeSlots: [Int32] = []
    private var lastSerial: UInt64 = 0
    /// Connections with requests to dispatch or output to send in this loop iteration.
    private var active: [Connection] = []
    private var dateSecond = Int64.min
    private var dateText: [UInt8] = []

    init(loop: EventLoop, service: any HTTPService) {
        self.loop = loop
        self.service = service
        loop.add(self)
    }

    // MARK: Listeners

    struct ListenOptions {
        /// Shared by the listeners of one agent.
        var limiter = ConnectionLimiter()
        /// Consul's `http_config.max_header_bytes`; zero is Go's default.
        var maxHeadBytes = 0
        var tls: TLSAcceptor?
        /// If set, receives the accepted connections instead of the server.
        var onAccept: ((_ accepted: Int32, _ client: SocketAddress) -> Void)?
    }

    /// Opens a listener. Returns its port, which the system chooses if the address has port 0.
    @discardableResult
    func listen(
        to address: ListenAddress,
        as id: ListenerID,
        _ options: ListenOptions = ListenOptions()
    ) throws(IOError) -> UInt16 {
        let onAccept = options.onAccept ?? { [self] in accept($0, from: $1, at: id, options) }
        let listener = try Listener(address, on: loop, onAccept)
        listeners[id] = listener
        return listener.port
    }

    func isListening(_ id: ListenerID) -> Bool {
        listeners[id] != nil
    }

    func setReachable(_ isReachable: Bool, _ id: ListenerID) {
        listeners[id]?.isReachable = isReachable
    }

    /// Closes a listener. Its connections stay open unless `resettingConnections` is true. The core is not notified of
    /// resets, because it requested them.
    func close(_ id: ListenerID, resettingConnections: Bool) {
        listeners.removeValue(forKey: id)?.close()
        guard resettingConnections else { return }
        for case let connection? in connections where connection.listener == id && !connection.isEnding {
            connection.reset()
        }
    }

    /// Resets the connections for which the closure returns true. The listeners stay open.
    func resetConnections(where predicate: (Connection) -> Bool = { _ in true }) {
        for case let connection? in connections where predicate(connection) {
            connection.reset()
        }
    }

    /// The requests to agents that are waiting for a response, oldest first.
    package var pendingRequests: [(request: Request, id: RequestID, listener: ListenerID)] {
        connections
            .compactMap { connection in
                guard let connection,
                    connection.listener != .control,
                    let request = connection.request
                else {
                    return nil
                }

                return (request, connection.id, connection.listener)
            }
            .sorted { $0.id.serial < $1.id.serial }
    }

    /// True if a request has only arrived in part, or a connection is about to be reset.
    var hasTransfer: Bool { connections.contains { $0?.hasTransfer == true } }

    /// Returns the number of a listener's connections that have no request.
    func idleCount(at listener: ListenerID) -> Int {
        connections.count { $0?.listener == listener && $0?.outstanding == 0 }
    }

    func closeAll() {
        for listener in listeners.values {
            listener.close()
        }
        listeners = [:]
        resetConnections()
        active = []
        loop.remove(self)
    }

    // MARK: Responses

    /// The connection of a pending request, or nil if the client is gone.
    subscript(id: RequestID) -> Connection? {
        guard connections.indices.contains(Int(id.slot)),
            let connection = connections[Int(id.slot)]
        else {
            return nil
        }
        return connection.outstanding == id.serial ? connection : nil
    }

    /// Returns a request that has no response yet.
    package func pendingRequest(_ id: RequestID) -> Request? {
        self[id]?.request
    }

    /// Returns a pending request to an agent, if it may change the servers' state. An agent changes its own services
    /// and checks without a server.
    package func pendingWrite(_ id: RequestID) -> Request? {
        guard let connection = self[id],
            connection.listener != .control,
            let request = connection.request,
            request.method != .get,
            request.method != .head,
            !request.path.starts(with: "/v1/agent/".utf8)
        else {
            return nil
        }

        return request
    }

    // MARK: Connections

    var connectionCount: Int { connections.count - freeSlots.count }

    private func accept(
        _ descriptor: Int32,
        from address: SocketAddress,
        at listener: ListenerID,
        _ options: ListenOptions
    ) {
        let isAdmitted = options.limiter.acquire(address.host)
        // Over TLS, the client can only receive the error after the handshake.
        guard isAdmitted || options.tls != nil else {
            _ = try? Sockets.send(descriptor, ConnectionLimiter.limitExceededResponse)
            return closeDescriptor(descriptor)
        }

        let slot = freeSlots.popLast() ?? Int32(connections.count)
        let connection = Connection(
            descriptor,
            slot,
            address,
            listener,
            options,
            isAdmitted: isAdmitted,
            server: self
        )

        if Int(slot) == connections.count {
            connections.append(nil)
        }

        connections[Int(slot)] = connection
        if !loop.watch(descriptor, connection) {
            connection.reset()
        }
    }

    func remove(_ connection: Connection) {
        connections[Int(connection.slot)] = nil
        freeSlots.append(connection.slot)
    }

    func nextSerial() -> UInt64 {
        lastSerial += 1
        return lastSerial
    }

    /// Schedules a connection for processing at the end of this loop iteration.
    func activate(_ connection: Connection) {
        if connection.isActive {
            return
        }
        connection.isActive = true
        active.append(connection)
    }

    /// The value of the `Date` header, cached for a second.
    var date: [UInt8] {
        let second = service.date(wallClock: loop.now).seconds
        if second != dateSecond {
            dateSecond = second
            dateText = Array(Timestamp.httpDate(CivilTime(seconds: second)).utf8)
        }
        return dateText
    }
}

extension HTTPServer: EventLoop.Participant {
    package func dispatchRequests() -> Bool {
        let before = lastSerial
        // `proceed` may activate further connections. They are appended, so this loop reaches them too.
        var index = 0
        while index < active.count {
            active[index].proceed()
            index += 1
        }

        return lastSerial != before
    }

    package func flush() {
        for connection in active.takeAll() {
            connection.isActive = false
            connection.flush()
        }
    }
}
