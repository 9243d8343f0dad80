// SPDX-License-Identifier: MIT

/// An HTTP server at a free port of 127.0.0.1 that passes each request to a closure. Its owner must call `close`.
package final class HandlerServer {
    package private(set) var port = 0

    private let loop: EventLoop
    private let handler: RequestHandler
    private lazy var server = HTTPServer(loop: loop, service: self)

    package init(on loop: EventLoop, handler: @escaping RequestHandler) throws(IOError) {
        self.loop = loop
        self.handler = handler
        do {
            port = Int(try server.listen(to: .tcp(ip: "127.0.0.1", port: 0), as: ListenerID(0)))
        } catch {
            close()
            throw error
        }
    }

    package func close() {
        server.closeAll()
    }
}

extension HandlerServer: HTTPService {
    func bodyLimit(for head: RequestHead, at listener: ListenerID) -> Int {
        VirtualHandlerServer.maxBodyBytes
    }

    func received(_ request: Request, id: RequestID, at listener: ListenerID) {
        handler(request) { [weak self] response in
            guard let connection = self?.server[id] else { return }
            guard let response else { return connection.reset() }
            connection.respond(response)
        }
    }

    func clientHungUp(_ id: RequestID) -> Bool {
        false
    }

    func date(wallClock: Instant) -> Instant {
        wallClock
    }
}

/// Responds to every request with the same few bytes, through the same event loop, listeners and connections as an
/// agent. It shows the highest throughput that an agent could reach. For `Benchmarks/` only.
@_spi(Benchmarks) public final class BareResponder: @unchecked Sendable {
    private let loop: EventLoop
    private let server: HandlerServer
    /// The port on 127.0.0.1.
    public var port: Int { server.port }

    /// Starts to listen on a free port.
    public init() throws {
        loop = try EventLoop()
        server = try HandlerServer(on: loop) { _, respond in respond(Response(body: Array("ok".utf8))) }
        try loop.startThread()
    }

    /// Stops the event loop.
    public func stop() {
        loop.stop()
    }
}
