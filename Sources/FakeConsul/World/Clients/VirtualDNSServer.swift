// SPDX-License-Identifier: MIT

/// The DNS ports of agents, for virtual sockets.
final class VirtualDNSServer {
    /// A message to an agent, from the moment at which it is sent.
    struct Query {
        fileprivate let message: [UInt8]
        fileprivate let id: RequestID
        fileprivate let agent: Int
        fileprivate let client: String
        /// The number of its record in the journal; nil if the message is invalid.
        fileprivate var record: UInt64?
    }

    /// A TCP connection, on which each message has a two-byte length prefix. The agent handles one at a time.
    private final class Connection {
        let socket: VirtualSocket
        let client: String
        let agent: Int
        var input: [UInt8] = []
        var messageCount = 0
        var isHandlingQuery = false
        var hasInputEnded = false
        var timer: EventID?

        init(_ socket: VirtualSocket, from client: String, at agent: Int) {
            self.socket = socket
            self.client = client
            self.agent = agent
        }
    }

    /// The port of all agents; nil if the configuration disables DNS.
    let port: Int?

    private let driver: any WorldDriver
    private var pending: [RequestID: (agent: Int, completion: ([UInt8]?) -> Void)] = [:]
    private var connections: [Connection] = []
    private var lastSerial: UInt64 = 0

    private var cluster: Cluster { driver.world.cluster }

    /// Each machine forwards the standard port to its agent.
    private static let standardPort = 53
    private static let maxBufferedBytes = 16 << 20

    init(on driver: any WorldDriver) {
        self.driver = driver
        let configured = driver.world.cluster.agents[0].configuration.ports.dns
        let enabledPort = configured == 0 ? 8600 : configured
        port = configured < 0 ? nil : enabledPort
    }

    func owns(port: Int) -> Bool {
        port == self.port || port == Self.standardPort
    }

    func isListening(_ agent: Int) -> Bool {
        port != nil && cluster.links[MachineID(agent)] != .dead && !driver.world.stoppedAgents.contains(agent)
    }

    // MARK: Queries

    /// Adds a message to the journal, which must also have those that never arrive.
    func begin(_ message: [UInt8], from client: String, of owner: VirtualSocket.Owner, to agent: Int) -> Query {
        lastSerial += 1
        var query = Query(message: message, id: RequestID(.dns, serial: lastSerial), agent: agent, client: client)
        query.record = cluster.journal.continuing(nil) {
            let verdict = DNSRouter.receive(message)
            driver.world.dns.record(verdict, id: query.id, at: agent, client: client, process: owner.sender?.process)
        }
        return query
    }

    /// Passes a message to its agent. The completion gets nil if the agent doesn't respond.
    func deliver(_ query: Query, isTCP: Bool, completion: @escaping ([UInt8]?) -> Void) {
        pending[query.id] = (query.agent, completion)
        _ = cluster.journal.continuing(query.record) {
            driver.world.report(.dns(query.message, query.id, agent: query.agent, isTCP: isTCP, client: query.client))
        }
    }

    /// Records why the client gets no response, or with nil, that the response has arrived late.
    func recordNetworkError(_ error: String?, of query: Query) {
        if let record = query.record {
            cluster.journal.recordNetworkError(error, of: record, endedAt: cluster.now)
        }
    }

    func recordRefusal(of query: Query) {
        cluster.journal.recordRefusal(query.id, rule: nil, now: cluster.now)
    }

    /// Performs an effect if it concerns a port or a query.
    func perform(_ effect: Effect) {
        guard !pending.isEmpty || !connections.isEmpty else { return }

        switch effect {
        case .respondDNS(let id, let response):
            pending.removeValue(forKey: id)?.completion(response)
        case .drop(let id):
            pending.removeValue(forKey: id)?.completion(nil)
        case .stop(let agent, _):
            // The agent still sends the responses of this instant.
            driver.after(.zero) { [self] in perform(.refuseConnections(agent: agent)) }
        case .refuseConnections(let agent):
            for id in pending.filter({ $0.value.agent == agent }).keys.inOrder {
                pending[id] = nil
                cluster.journal.recordEnd(id, .none, now: cluster.now)
            }
            for connection in connections where connection.agent == agent {
                close(connection, with: .failed(.reset))
            }
        default:
            break
        }
    }

    func closeAll() {
        pending = [:]
        for connection in connections.takeAll() {
            close(connection)
        }
    }

    // MARK: TCP

    func accept(_ socket: VirtualSocket, from client: VirtualAddress, at agent: Int) {
        let connection = Connection(socket, from: client.host, at: agent)
        connections.append(connection)
        socket.onEvent = { [self] event in
            if case .data(let bytes) = event, connection.input.count < Self.maxBufferedBytes {
                connection.input += bytes
            } else {
                connection.hasInputEnded = true
            }
            proceed(connection)
        }
        close(connection, after: DNSOverTCP.readTimeout)
    }

    private func proceed(_ connection: Connection) {
        guard !connection.isHandlingQuery, connection.socket.onEvent != nil else { return }
        guard connection.messageCount < DNSOverTCP.maxMessages else { return close(connection) }
        guard let message = DNSOverTCP.takeMessage(from: &connection.input) else {
            if connection.hasInputEnded {
                close(connection)
            }
            return
        }

        connection.messageCount += 1
        connection.isHandlingQuery = true
        connection.timer.take().map(driver.cancel)

        let owner = connection.socket.connection.owner
        let query = begin(message, from: connection.client, of: owner, to: connection.agent)
        deliver(query, isTCP: true) { [self] response in
            if let response {
                connection.socket.send(.data(DNSOverTCP.frame(response)))
            }
            connection.isHandlingQuery = false
            close(connection, after: DNSOverTCP.idleTimeout)

            // The world must not get the next message while its effects are being performed.
            driver.after(.zero) { [self] in proceed(connection) }
        }
    }

    private func close(_ connection: Connection, after timeout: Duration) {
        connection.timer = driver.after(timeout) { [self] in
            connection.timer = nil
            if cluster.links[MachineID(connection.agent)] == .frozen {
                close(connection, after: timeout)
            } else {
                close(connection)
            }
        }
    }

    private func close(_ connection: Connection, with last: VirtualSocket.Event = .eof) {
        connection.timer.take().map(driver.cancel)
        connection.socket.close(with: last)
        connections.removeAll { $0 === connection }
    }
}
