// SPDX-License-Identifier: MIT

/// Handles a request outside Consul. The completion gets nil to close the connection without a response.
package typealias RequestHandler = (Request, _ completion: @escaping (Response?) -> Void) -> Void

/// An HTTP server for virtual sockets that passes each request to a closure.
final class VirtualHandlerServer {
    private struct Connection {
        let socket: VirtualSocket
        let http: HTTPServerConnection
    }

    static let maxBodyBytes = 16 << 20

    private weak var network: ClientNetwork?
    private let handler: RequestHandler
    private var connections: [Int: Connection] = [:]
    private var lastID = 0

    init(on network: ClientNetwork, handler: @escaping RequestHandler) {
        self.network = network
        self.handler = handler
    }

    /// - Parameter id: the ID for `ClientNetwork.removeListener`.
    func listener(id: Int = .min, at address: VirtualAddress, as owner: VirtualSocket.Owner) -> ClientNetwork.Listener {
        ClientNetwork.Listener(id: id, address: address, owner: owner, handler: .tcp(accept), serve: handler)
    }

    func closeAll() {
        connections.keys.sorted().forEach(close)
    }

    private func accept(_ socket: VirtualSocket, from client: VirtualAddress) {
        guard let network else { return }

        lastID += 1
        let http = HTTPServerConnection(client: client.text, maxHeadBytes: 0, now: network.cluster.now)
        connections[lastID] = Connection(socket: socket, http: http)
        socket.onEvent = { [weak self, lastID] in self?.handle($0, on: lastID) }
    }

    private func handle(_ event: VirtualSocket.Event, on id: Int) {
        guard case .data(let bytes) = event, let network, let http = connections[id]?.http,
            http.bufferedCount <= Self.maxBodyBytes
        else { return close(id) }

        bytes.withUnsafeBytes { http.receive($0, now: network.cluster.now) }
        proceed(id)
    }

    private func proceed(_ id: Int) {
        if let request = connections[id]?.http.nextRequest(bodyLimit: { _ in Self.maxBodyBytes }) {
            handler(request) { [weak self] in self?.respond(with: $0, on: id) }
        }
        flush(id)
    }

    private func respond(with response: Response?, on id: Int) {
        guard let response, let network, let http = connections[id]?.http else { return close(id) }

        http.respond(response, date: network.http.date, now: network.cluster.now)
        flush(id)
        if http.bufferedCount > 0 {
            network.driver.after(.zero) { [weak self] in self?.proceed(id) }
        }
    }

    private func flush(_ id: Int) {
        guard let connection = connections[id] else { return }

        if !connection.http.output.isEmpty {
            connection.socket.send(.data(connection.http.output.takeAll()))
        }
        if connection.http.closeMode != .none {
            close(id)
        }
    }

    private func close(_ id: Int) {
        connections.removeValue(forKey: id)?.socket.close()
    }
}
