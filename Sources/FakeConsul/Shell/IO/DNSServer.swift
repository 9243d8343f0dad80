// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Manages DNS listeners, their connections and their pending queries on one event loop.
///
/// The loop, the listeners and the connections all keep the server alive until `closeAll` is called.
final class DNSServer {
    /// Handles a packet. The handler must call `respond` exactly once, immediately or later.
    typealias Handler = (_ packet: [UInt8], RequestID, ListenerID, _ isTCP: Bool, _ client: String) -> Void

    typealias Datagram = (bytes: [UInt8], address: SocketAddress)

    let loop: EventLoop
    private let handle: Handler
    private var random: SeededRandom
    private var listeners: [ListenerID: (datagrams: DNSDatagrams, streams: Listener)] = [:]
    private var connections: [ObjectIdentifier: DNSConnection] = [:]
    /// The clients that are waiting for a response, keyed by the serial number of their query.
    private var waiting: [UInt64: ReplyTarget] = [:]
    private var lastSerial: UInt64 = 0
    /// UDP responses to send at the end of the loop iteration, after the data directories have been flushed.
    private var outgoing: [(socket: DNSDatagrams, bytes: [UInt8], address: SocketAddress)] = []
    private var active: [DNSConnection] = []

    private enum ReplyTarget {
        case datagram(DNSDatagrams, SocketAddress)
        case stream(DNSConnection)
    }

    /// The maximum number of pending queries. Further ones over UDP are dropped.
    private static let maxWaiting = 32_768
    private static let maxConnections = 2_048
    /// The chance that a datagram overtakes the one before it (97 of 400 pairs with Consul 1.7.3).
    private static let overtakingChance = Ratio(1, in: 4)

    init(loop: EventLoop, random: SeededRandom, _ handle: @escaping Handler) {
        self.loop = loop
        self.random = random
        self.handle = handle
        loop.add(self)
    }

    // MARK: Listeners

    /// Opens listeners for UDP and TCP on the same port. Returns the port, which the system chooses if `port` is 0.
    func listen(ip: String, port: UInt16, as id: ListenerID) throws(IOError) -> UInt16 {
        var failure = IOError("listen udp \(ip): no free port")
        // The port that the system chooses for TCP may be in use for UDP.
        for _ in 0..<(port == 0 ? Self.portAttempts : 1) {
            let streams = try Listener(.tcp(ip: ip, port: port), on: loop) { [self] in
                accept($0, from: $1, at: id)
            }
            let chosen = streams.port

            do throws(IOError) {
                listeners[id] = (try DNSDatagrams(ip: ip, port: chosen, id, self), streams)
                return chosen
            } catch {
                streams.close()
                failure = error
            }
        }

        throw failure
    }

    private static let portAttempts = 16

    private func accept(_ descriptor: Int32, from client: SocketAddress, at id: ListenerID) {
        guard connections.count < Self.maxConnections else { return closeDescriptor(descriptor) }
        let connection = DNSConnection(descriptor, client: client.host, id, self)
        connections[ObjectIdentifier(connection)] = connection
        connection.start()
    }

    func remove(_ connection: DNSConnection) {
        connections[ObjectIdentifier(connection)] = nil
    }

    func isListening(_ id: ListenerID) -> Bool {
        listeners[id] != nil
    }

    /// Closes a listener, resets its connections and drops its pending queries, as if its process had died.
    func close(_ id: ListenerID) {
        guard let (datagrams, streams) = listeners.removeValue(forKey: id) else { return }

        datagrams.close()
        streams.close()

        for connection in Array(connections.values) where connection.listener == id {
            connection.reset()
        }

        outgoing.removeAll { $0.socket === datagrams }
        waiting = waiting.filter { _, replyTarget in
            switch replyTarget {
            case .datagram(let socket, _): socket !== datagrams
            case .stream(let connection): connection.listener != id
            }
        }
    }

    /// Drops all pending queries and resets all TCP connections.
    func dropAll() {
        waiting = [:]
        for connection in Array(connections.values) {
            connection.reset()
        }
    }

    func closeAll() {
        for id in listeners.keys.sorted(by: { $0.number < $1.number }) {
            close(id)
        }
        active = []
        loop.remove(self)
    }

    // MARK: Queries

    /// Handles datagrams that have arrived together. Consul does that concurrently, so their order can change.
    func received(_ datagrams: [Datagram], at socket: DNSDatagrams) {
        var datagrams = datagrams
        for index in datagrams.indices.dropFirst() where random.chance(Self.overtakingChance) {
            datagrams.swapAt(index - 1, index)
        }

        for (bytes, address) in datagrams where waiting.count < Self.maxWaiting && !socket.isClosed {
            let id = register(.datagram(socket, address))
            handle(bytes, id, socket.listener, false, address.host)
        }
    }

    func received(_ bytes: [UInt8], over connection: DNSConnection) {
        let id = register(.stream(connection))
        handle(bytes, id, connection.listener, true, connection.client)
    }

    private func register(_ replyTarget: ReplyTarget) -> RequestID {
        lastSerial += 1
        waiting[lastSerial] = replyTarget
        return RequestID(.dns, serial: lastSerial)
    }

    /// Responds to a query. With nil, sends nothing.
    func respond(_ id: RequestID, _ bytes: [UInt8]?) {
        switch waiting.removeValue(forKey: id.serial) {
        case .datagram(let socket, let address)?:
            if let bytes {
                outgoing.append((socket, bytes, address))
            }
        case .stream(let connection)?:
            connection.respond(bytes)
        case nil:
            break
        }
    }

    func activate(_ connection: DNSConnection) {
        if connection.isActive {
            return
        }
        connection.isActive = true
        active.append(connection)
    }
}

extension DNSServer: EventLoop.Participant {
    func dispatchRequests() -> Bool {
        let before = lastSerial
        var index = 0
        while index < active.count {
            active[index].proceed()
            index += 1
        }

        return lastSerial != before
    }

    func flush() {
        for item in outgoing {
            item.socket.send(item.bytes, to: item.address)
        }

        outgoing.removeAll(keepingCapacity: outgoing.count < 256)
        for connection in active.takeAll() {
            connection.isActive = false
            connection.flush()
        }
    }
}

/// A UDP socket for DNS queries.
final class DNSDatagrams: ReadinessHandler {
    let listener: ListenerID
    private let descriptor: Int32
    private let server: DNSServer
    private(set) var isClosed = false

    /// The maximum number of packets to read per loop iteration, so that a flood does not starve other work.
    private static let maxPacketsPerIteration = 256
    /// The size of the socket's receive buffer, enough for a burst of a few thousand queries.
    private static let receiveBufferSize: Int32 = 1 << 20

    init(ip: String, port: UInt16, _ listener: ListenerID, _ server: DNSServer) throws(IOError) {
        guard let address = SocketAddress(ip: ip, port: port) else {
            throw IOError("listen udp: lookup \(ip): no such host")
        }

        self.listener = listener
        self.server = server
        descriptor = try ListenAddress.bind(.datagram, to: address, as: "udp \(address.text)") {
            if address.family == AF_INET6 {
                Sockets.set($0, Int32(IPPROTO_IPV6), IPV6_V6ONLY, ip == "::" ? 0 : 1)
            }
            Sockets.set($0, SOL_SOCKET, SO_RCVBUF, Self.receiveBufferSize)
        }

        if server.loop.watch(descriptor, self) {
            return
        }

        let message = SystemError.last.message
        close()
        throw IOError("epoll_ctl: \(message)")
    }

    func ready(_ readiness: Readiness) {
        readAll()
    }

    private func readAll() {
        var datagrams: [DNSServer.Datagram] = []
        defer { server.received(datagrams, at: self) }

        var address = SocketAddress()
        for _ in 0..<Self.maxPacketsPerIteration {
            if isClosed {
                return
            }

            do throws(SystemError) {
                let count = try Sockets.receive(descriptor, into: server.loop.scratch, from: &address)
                let bytes = Array(server.loop.scratch[..<count])
                datagrams.append((bytes, address))
            } catch {
                if error.isWouldBlock || error.code == EBADF {
                    return
                }
                // Other errors only mean that a client did not accept an earlier response. Continue.
            }
        }

        server.loop.later { [weak self] in self?.readAll() }
    }

    func send(_ bytes: [UInt8], to address: SocketAddress) {
        if !isClosed {
            Sockets.send(descriptor, bytes, to: address)
        }
    }

    func close() {
        if isClosed {
            return
        }
        isClosed = true
        server.loop.unwatch(descriptor)
        closeBoundSocket(descriptor)
    }
}
