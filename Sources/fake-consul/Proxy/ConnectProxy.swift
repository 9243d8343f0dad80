// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Consul's built-in proxy for the service mesh: it speaks TLS with other proxies, and plain TCP with applications
/// (`consul connect/proxy`).
///
/// Runs on its own event loop. Only requests to the agent block, each on its own thread.
final class ConnectProxy: @unchecked Sendable {
    /// Sends a request to the agent and waits for the response. Any status other than 200 is an error.
    typealias SendRequest =
        @Sendable (_ method: String, _ path: String, _ query: [(name: String, value: String)], _ body: [UInt8]) throws
        -> ConsulResponse

    let loop: EventLoop
    let sendRequest: SendRequest
    private let level: LogLevel
    private let logsJSON: Bool
    private lazy var resolver = Resolver(loop: loop)

    private var settings: Settings?
    /// The service's certificate and the roots of the mesh.
    private var material = TLSMaterial()
    /// For connections from and to other proxies; nil until the agent has sent certificates.
    private(set) var tls: (server: TLSContext, client: TLSContext)?
    private var upstreams: Set<String> = []

    /// - Parameter logLevel: the name of a level.
    init(logLevel: String, logsJSON: Bool, sendRequest: @escaping SendRequest) throws(IOError) {
        guard let level = LogLevel(name: logLevel) else {
            throw IOError("Invalid log level: \(logLevel). Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]")
        }
        loop = try EventLoop()
        self.level = level
        self.logsJSON = logsJSON
        self.sendRequest = sendRequest
    }

    /// Runs until SIGINT or SIGTERM, with settings in the form of a registered proxy.
    func run(_ settings: JSONValue) {
        loop.later { [self] in configure(Settings(settings)) }
        run()
    }

    /// Runs until SIGINT or SIGTERM, with the settings of a proxy that the agent knows.
    func run(proxyID: String) {
        watch(
            "agent_service",
            "/v1/agent/service/" + PercentEncoding.encodePath(proxyID),
            by: "hash"
        ) { [self] in
            if $0.text("Kind") == "connect-proxy" {
                return configure(Settings($0))
            }
            log(.error, "service is not a valid connect proxy", ["service_id": proxyID])
        }

        run()
    }

    private func run() {
        let signals = SignalSource([SIGINT, SIGTERM], on: loop) { [loop] _ in loop.stop() }
        loop.run()
        signals.close()
    }

    /// Writes a line to the log, optionally with the name of a component of the proxy.
    func log(
        _ level: LogLevel,
        _ message: String,
        _ values: AgentLog.Values = [:],
        component: String = ""
    ) {
        guard level >= self.level else { return }
        let line = AgentLog.Line(component.isEmpty ? "proxy" : "proxy." + component, message, values)
        let entry = AgentLog.Entry(time: loop.clock.now, level: level, line: line)
        let bytes = Array("    ".utf8) + (logsJSON ? entry.json : entry.bytes) + [UInt8(ascii: "\n")]
        _ = try? Files.write(STDOUT_FILENO, bytes, "stdout")
    }

    /// Applies settings. The service and its listener cannot change later, and upstreams can only be added.
    private func configure(_ settings: Settings) {
        log(.debug, "got new config")
        if self.settings == nil {
            self.settings = settings
            watch("connect_roots", "/v1/agent/connect/ca/roots") { [self] in
                material.authorities = $0.list("Roots").flatMap { Self.chain(in: $0.text("RootCert")) }
                applyCertificates()
            }

            let service = PercentEncoding.encodePath(settings.service)
            watch("connect_leaf", "/v1/agent/connect/ca/leaf/" + service) { [self] in
                material.chain = Self.chain(in: $0.text("CertPEM"))
                material.key = PEMBlock.first(in: $0.text("PrivateKeyPEM"))?.bytes ?? []
                applyCertificates()
            }
        }

        for upstream in settings.upstreams {
            let kind = upstream.isQuery ? "prepared_query" : "service"
            let name = "\(upstream.host):\(upstream.port)->\(kind):default/default/\(upstream.name)"
            guard upstreams.insert(name).inserted else { continue }

            if upstream.port == 0 {
                log(.error, "upstream has no local_bind_port. Can't start upstream.", ["upstream": name])
                continue
            }

            listen(as: name, upstream.host, upstream.port) { [self] in
                ProxyTunnel(self, "upstream", resolver).open($0, to: upstream)
            }
        }
    }

    private static func chain(in pem: String) -> [[UInt8]] {
        PEMBlock.blocks(in: pem).filter { $0.type == "CERTIFICATE" }.map(\.bytes)
    }

    /// Uses new certificates for all new connections. The first certificates also open the listener.
    private func applyCertificates() {
        guard let settings, !material.chain.isEmpty, !material.authorities.isEmpty else { return }

        let isFirst = tls == nil
        do throws(IOError) {
            tls = (try .mesh(material, isServer: true), try .mesh(material, isServer: false))
        } catch {
            return log(.error, "failed to parse new leaf cert", ["error": error.message], component: "connect")
        }

        guard isFirst else { return }

        log(.info, "Proxy loaded config and ready to serve")
        let uri = (try? Certificate(der: material.chain[0]))?.alternativeNames.uris.first ?? ""
        let roots = material.authorities.compactMap {
            try? GoQuote.quote(Certificate(der: $0).subject.commonName)
        }

        // The list is a part of the message, because values with quotation marks are quoted again.
        log(.info, "Parsed TLS identity: uri=\(uri) roots=[\(roots.joined(separator: ", "))]")
        guard settings.port > 0 else { return }

        listen(as: "public listener", settings.host, settings.port) { [self] in
            guard let session = tls.flatMap({ TLSSession.accepting($0.server) }) else {
                return closeDescriptor($0)
            }
            ProxyTunnel(self, "inbound", resolver).accept($0, session, for: settings)
        }
    }

    private func listen(
        as name: String,
        _ host: String,
        _ port: UInt16,
        _ onAccept: @escaping (Int32) -> Void
    ) {
        let address = host.withPort(port)
        log(.info, "Starting listener", ["listener": name, "bind_addr": address])
        var ip = host
        if let first = try? Resolver.lookUp(host, port).get().first {
            ip = first.host
        }

        do throws(IOError) {
            _ = try Listener(.tcp(ip: ip, port: port), on: loop) { accepted, _ in onAccept(accepted) }
        } catch {
            log(.error, "listener stopped with error", ["listener": name, "error": error.message])
        }
    }
}
