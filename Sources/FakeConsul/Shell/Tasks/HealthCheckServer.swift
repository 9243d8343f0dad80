// SPDX-License-Identifier: MIT

/// The port at which a process of Swift tasks answers its health checks. Only accessed on the event loop.
///
/// Like a kernel, it accepts connections even while the process is frozen.
final class HealthCheckServer: @unchecked Sendable {
    /// A request that waits for its status.
    struct Call: Sendable {
        let id: Int
        let path: String
    }

    private let id: Int
    private let network: ClientNetwork
    private var lastID = 0
    private var sockets: [Int: VirtualSocket] = [:]
    private var completions: [Int: (Response?) -> Void] = [:]
    private var backlog: [Call] = []
    private var onCall: ((Call) -> Void)?

    /// Linux's default for `somaxconn`.
    private static let maxCalls = 4_096

    /// - Throws: `FakeConsulError` if the port is invalid, or in use on the owner's machine.
    init(id: Int, port: Int, of owner: VirtualSocket.Owner, on network: ClientNetwork) throws(FakeConsulError) {
        let address = VirtualAddress(host: VirtualAddress.anyHost, port: port)
        guard (1...65_535).contains(port) else { throw FakeConsulError("the port must be from 1 to 65535") }
        guard case .port(_, nil) = network.resolve(.address(address.asDestination), from: owner).kind else {
            throw FakeConsulError("the port \(port) is already in use on the process's machine")
        }

        self.id = id
        self.network = network
        network.add(.init(id: id, address: address, owner: owner, handler: .tcp(accept), serve: serve))
    }

    /// Passes the next request to the closure, as soon as there is one.
    func nextCall(_ receive: @escaping (Call) -> Void) {
        if backlog.isEmpty {
            onCall = receive
        } else {
            receive(backlog.removeFirst())
        }
    }

    func respond(to call: Call, with response: Response) {
        completions.removeValue(forKey: call.id)?(response)
    }

    func close() {
        network.removeListener(id)
        onCall = nil
        for id in completions.keys.sorted() {
            completions.removeValue(forKey: id)?(nil)
        }
        sockets.keys.sorted().forEach(closeSocket)
    }

    private func serve(_ request: Request, completion: @escaping (Response?) -> Void) {
        guard completions.count < Self.maxCalls else { return completion(nil) }

        lastID += 1
        completions[lastID] = completion
        backlog.append(Call(id: lastID, path: request.rawPath))
        onCall.take().map(nextCall)
    }

    /// Consul's checks send one request on each connection, or none for TCP.
    private func accept(_ socket: VirtualSocket, from client: VirtualAddress) {
        lastID += 1
        let id = lastID
        let http = HTTPServerConnection(client: client.text, maxHeadBytes: 0, now: network.cluster.now)
        sockets[id] = socket
        socket.onEvent = { [self] event in
            guard case .data(let bytes) = event else { return closeSocket(id) }

            bytes.withUnsafeBytes { http.receive($0, now: network.cluster.now) }
            guard let request = http.nextRequest(bodyLimit: { _ in 1 << 20 }) else { return }

            serve(request) { [self] response in
                if let response {
                    http.respond(response, date: network.http.date, now: network.cluster.now)
                    sockets[id]?.send(.data(http.output))
                }
                closeSocket(id)
            }
        }
    }

    private func closeSocket(_ id: Int) {
        sockets.removeValue(forKey: id)?.close()
    }
}
