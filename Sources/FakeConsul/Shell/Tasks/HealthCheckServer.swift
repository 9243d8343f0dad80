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
    private var server: VirtualHandlerServer?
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
        let server = VirtualHandlerServer(on: network, handler: serve)
        self.server = server
        network.add(server.listener(id: id, at: address, as: owner))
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
        server.take()?.closeAll()
    }

    private func serve(_ request: Request, completion: @escaping (Response?) -> Void) {
        guard completions.count < Self.maxCalls else { return completion(nil) }

        lastID += 1
        completions[lastID] = completion
        backlog.append(Call(id: lastID, path: request.rawPath))
        onCall.take().map(nextCall)
    }
}
