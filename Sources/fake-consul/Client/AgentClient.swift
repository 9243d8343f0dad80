// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// A blocking HTTP client for the agent's API.
struct AgentClient {
    struct TLS {
        var caFile = ""
        var caPath = ""
        var certFile = ""
        var keyFile = ""
        /// The name to expect in the agent's certificate. If empty, the host of its address.
        var serverName = ""
        var verifies = true

        init() {}
    }

    /// `host:port`, or the path of a Unix socket.
    private let address: String
    private let isUnix: Bool
    /// The path prefix for every request, for an agent behind a reverse proxy.
    private var prefix: String
    private let headers: [(name: String, value: String)]
    private let tls: (context: TLSContext, serverName: String)?
    private let proxy: HTTPProxy?

    /// - Parameters:
    ///   - address: `host:port`, optionally with an `http://` or `https://` scheme and a path, or `unix://` and a
    ///     socket path. As in Consul's own client, the path is prepended to every request target unchanged.
    ///   - usesTLS: true to use HTTPS even if the address does not say so.
    ///   - tls: the certificates for HTTPS. Unreadable files are an error even if the address does not need them.
    ///   - variable: looks up the proxy environment variables. If nil, no proxy is used.
    init(
        address: String,
        headers: [(name: String, value: String)] = [],
        usesTLS: Bool = false,
        tls: TLS = TLS(),
        proxiesFrom variable: ((String) -> String?)? = nil
    ) throws(IOError) {
        let parts = address.cut(at: "://")
        let (scheme, rest) = parts ?? ("http", address)
        guard ["http", "https", "unix"].contains(scheme) else {
            throw IOError("Unknown protocol scheme: \(scheme)")
        }

        isUnix = scheme == "unix"
        let hostAndPath = isUnix || parts == nil ? nil : rest.cut(at: "/")
        let host = hostAndPath?.0 ?? rest
        self.address = host
        prefix = hostAndPath.map { "/" + $0.1 } ?? ""
        self.headers = headers
        let isSecure = usesTLS || scheme == "https"
        var files = AgentConfiguration.TLS.Listener()
        files.caFile = tls.caFile
        files.caPath = tls.caPath
        files.certFile = tls.certFile
        files.keyFile = tls.keyFile
        let material = try TLSMaterial(ofClient: files)
        let name = tls.serverName.isEmpty ? host : tls.serverName
        let context = isSecure ? try TLSContext.client(files, material, verifies: tls.verifies) : nil
        self.tls = context.map { ($0, (try? HostPort(name, network: "tcp"))?.host ?? name) }
        guard let variable, !isUnix else {
            proxy = nil
            return
        }

        proxy = try .configured(for: Self.withPort(host, isSecure: isSecure), usesTLS: isSecure, variable)
    }

    /// A copy of this client without the path prefix, for following redirects.
    var redirected: AgentClient {
        var client = self
        client.prefix = ""
        return client
    }

    private var host: String { isUnix ? "localhost" : address }

    func url(of target: String) -> String {
        let host = host.split(separator: "/", omittingEmptySubsequences: false).joined(separator: "%2F")
        return (tls == nil ? "http://" : "https://") + host + prefix + target
    }

    static func withPort(_ address: String, isSecure: Bool) -> String {
        let hasPort = address.last { ":]".contains($0) } == ":"
        let defaultPort = isSecure ? ":443" : ":80"
        return hasPort ? address : address + defaultPort
    }

    /// Sends a request over a new connection.
    ///
    /// - Parameters:
    ///   - timeout: the maximum time to wait for more data from the agent.
    ///   - limit: the maximum size of the response body in bytes.
    ///   - onChunk: receives each chunk of the body as it arrives, and returns false to hang up. If nil, the response
    ///     contains the body.
    func send(
        _ method: String,
        _ target: String,
        _ body: [UInt8] = [],
        timeout: Duration = .seconds(600),
        limit: Int = .max,
        onChunk: ((ArraySlice<UInt8>) -> Bool)? = nil
    ) throws(IOError) -> ConsulResponse {
        let descriptor = try connect()
        defer { close(descriptor) }
        let isForwarded = proxy != nil && tls == nil
        if let proxy, !isForwarded {
            try openTunnel(through: proxy, descriptor, timeout)
        }

        let requestTarget = isForwarded ? url(of: target) : prefix + target
        var head = "\(method) \(requestTarget) HTTP/1.1\r\nHost: \(host)\r\nConnection: close\r\n"
        if let proxy, isForwarded {
            head += proxy.authorizationLine
        }

        for (name, value) in headers {
            head += "\(name): \(value)\r\n"
        }

        if !body.isEmpty {
            head += "Content-Type: application/json\r\n"
        }

        head += "Content-Length: \(body.count)\r\n\r\n"
        let exchange = try AgentExchange(
            address,
            ResponseParser(isHead: method == "HEAD"),
            limit: limit,
            timeout,
            onChunk
        )

        return try exchange.run(Array(head.utf8) + body, over: descriptor, tls)
    }

    private func openTunnel(through proxy: HTTPProxy, _ descriptor: Int32, _ timeout: Duration) throws(IOError) {
        let target = Self.withPort(address, isSecure: true)
        let exchange = try AgentExchange(address, ResponseParser(isHead: true), limit: 0, timeout, nil)
        let response = try exchange.run(proxy.connectRequest(to: target), over: descriptor, nil)

        if response.status != 200 {
            throw IOError("proxy CONNECT failed with status \(response.status)")
        }
    }

    // MARK: Connecting

    private func connect() throws(IOError) -> Int32 {
        var failure = IOError("dial tcp: lookup \(address): no such host")
        for candidate in try candidates() {
            do throws(SystemError) {
                return try connect(to: candidate)
            } catch {
                let target = candidate.isIP ? candidate.text : address
                let errorPrefix = proxy == nil ? "" : "proxyconnect tcp: "
                failure = IOError("\(errorPrefix)dial \(isUnix ? "unix" : "tcp") \(target): connect: \(error.message)")
            }
        }

        throw failure
    }

    private func candidates() throws(IOError) -> [SocketAddress] {
        if isUnix {
            guard let socket = SocketAddress(unixPath: address) else {
                throw IOError("\(address): the path is too long")
            }
            return [socket]
        }

        do throws(IOError) {
            let target = try HostPort(
                proxy?.address ?? Self.withPort(address, isSecure: tls != nil),
                network: "tcp"
            )

            if let address = SocketAddress(ip: target.host.isEmpty ? "127.0.0.1" : target.host, port: target.port) {
                return [address]
            }

            return try Resolver.lookUp(target.host, target.port).get()
        } catch {
            throw IOError("dial tcp: \(error.message)")
        }
    }

    private func connect(to address: SocketAddress) throws(SystemError) -> Int32 {
        let descriptor = try Sockets.open(address.family, .stream)
        do throws(SystemError) {
            if try Sockets.connect(descriptor, to: address) {
                return descriptor
            }

            var socket = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
            guard try Sockets.uninterrupted({ Int(poll(&socket, 1, 10_000)) }) > 0 else {
                throw SystemError(ETIMEDOUT)
            }

            if let error = Sockets.pendingError(descriptor) {
                throw error
            }

            return descriptor
        } catch {
            close(descriptor)
            throw error
        }
    }
}

/// Sends a request over a connection and waits for the response, on a private event loop.
private final class AgentExchange {
    private let loop: EventLoop
    private let address: String
    private let limit: Int
    private let timeout: Duration
    private let onChunk: ((ArraySlice<UInt8>) -> Bool)?
    private var parser: ResponseParser
    private var head: ResponseHead?
    private var body: [UInt8] = []
    private var result: Result<ConsulResponse, IOError>?
    private var timer: EventID?

    init(
        _ address: String,
        _ parser: ResponseParser,
        limit: Int,
        _ timeout: Duration,
        _ onChunk: ((ArraySlice<UInt8>) -> Bool)?
    ) throws(IOError) {
        loop = try EventLoop()
        self.address = address
        self.parser = parser
        self.limit = limit
        self.timeout = timeout
        self.onChunk = onChunk
    }

    func run(
        _ request: [UInt8],
        over descriptor: Int32,
        _ tls: (context: TLSContext, serverName: String)?
    ) throws(IOError) -> ConsulResponse {
        let session = tls.flatMap { TLSSession.connecting($0.context, to: $0.serverName) }
        if tls != nil && session == nil {
            throw IOError("tls: out of memory")
        }

        var stream: SocketStream?
        stream = SocketStream(descriptor, loop: loop, tls: session) { [weak self] event in
            self?.handleEvent(event, gotPlainHTTP: stream?.gotPlainHTTP ?? false)
        }
        restartTimeout()
        stream?.start()
        stream?.send(request)
        loop.run()
        loop.unwatch(descriptor)
        stream = nil
        return try result?.get() ?? ConsulResponse(head: nil, body: [])
    }

    /// Restarts the inactivity timeout.
    private func restartTimeout() {
        if let timer {
            loop.cancel(timer)
        }

        timer = loop.schedule(after: timeout) { [weak self] in
            guard let self else { return }
            var error = IOError("\(address): timed out waiting for a response")
            error.isTimeout = true
            end(.failure(error))
        }
    }

    private func end(_ result: Result<ConsulResponse, IOError>) {
        if self.result == nil {
            self.result = result
        }
        loop.stop()
    }

    private func handleEvent(_ event: SocketStream.Event, gotPlainHTTP: Bool) {
        restartTimeout()
        switch event {
        case .ready:
            return
        case .received(let bytes):
            parser.feed(bytes)
        case .ended:
            parser.end()
        case .failed(let message):
            return end(.failure(IOError(gotPlainHTTP ? "http: server gave HTTP response to HTTPS client" : message)))
        }

        while result == nil {
            switch parser.next() {
            case .head(let responseHead):
                head = responseHead
            case .body(let bytes):
                // The closure gets the body of a successful response, but never an error message.
                if let onChunk, head?.code == 200 {
                    if !onChunk(bytes[...]) {
                        end(.success(response))
                    }
                } else {
                    body += bytes
                    if body.count > limit {
                        end(.failure(IOError("\(address): response too large")))
                    }
                }
            case .finished:
                end(.success(response))
            case .failed(let message):
                end(.failure(IOError(message)))
            case .needsMore:
                return
            }
        }
    }

    private var response: ConsulResponse {
        ConsulResponse(head: head, body: body)
    }
}
