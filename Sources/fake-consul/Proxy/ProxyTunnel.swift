// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// One connection through the proxy: an application on one side, another proxy on the other.
///
/// When one side closes, so does the other. Consul's proxy does not support half-closed connections either.
final class ProxyTunnel {
    private let proxy: ConnectProxy
    private let dialer: Dialer
    /// The listener's name in the log: `inbound` or `upstream`.
    private let component: String
    private var application: SocketStream?
    private var peer: SocketStream?
    private var isOpen = false
    private var hasEnded = false
    /// Bytes from the other proxy that arrived before the application was connected.
    private var earlyBytes: [UInt8] = []
    private var timer: EventID?

    /// The number of bytes that may be queued for one side before reading from the other side stops.
    private static let maxQueuedBytes = 256 << 10

    init(_ proxy: ConnectProxy, _ component: String, _ resolver: Resolver) {
        self.proxy = proxy
        self.component = component
        dialer = Dialer(loop: proxy.loop, resolver: resolver)
    }

    /// Accepts a connection from another proxy. If an intention allows it, connects to the application.
    func accept(_ descriptor: Int32, _ session: TLSSession, for settings: ConnectProxy.Settings) {
        setTimeout(settings.handshakeTimeout)
        peer = SocketStream(descriptor, loop: proxy.loop, tls: session) { [self] event in
            switch event {
            case .ready:
                peer?.isPaused = true
                authorize(session, settings)
            case .failed(let reason) where !isOpen:
                reject("failed TLS verification", "error", reason, settings)
            default:
                forward(event, from: peer, to: application)
            }
        }

        peer?.start()
    }

    private func authorize(_ session: TLSSession, _ settings: ConnectProxy.Settings) {
        let certificate = session.peerCertificate.flatMap { try? Certificate(der: $0) }
        let body = JSONValue.object([
            ("Target", .string(settings.service)),
            ("ClientCertURI", .string(certificate?.alternativeNames.uris.first ?? "")),
            ("ClientCertSerial", .string(CARoot.colonHex(certificate?.serialNumber ?? []))),
        ])

        proxy.request("POST", "/v1/agent/connect/authorize", [], body) { [self] response in
            if hasEnded {
                return
            }

            switch response {
            case .failure(let error):
                reject("authz call failed", "error", "\(error)", settings)
            case .success(let response) where response["Authorized"] != .bool(true):
                reject("authz call denied", "reason", response.text("Reason"), settings)
            case .success:
                setTimeout(settings.connectTimeout)
                dial(settings.application) { [self] in
                    application = plainStream($0)
                    open()
                }
            }
        }
    }

    private func reject(
        _ message: String,
        _ name: String,
        _ reason: String,
        _ settings: ConnectProxy.Settings
    ) {
        end(message, ["service": settings.service, name: reason], component: "connect")
    }

    /// Accepts a connection from an application, and connects it to an instance of the upstream.
    func open(_ descriptor: Int32, to upstream: ConnectProxy.Upstream) {
        application = plainStream(descriptor)
        guard let context = proxy.tls?.client else { return fail("tls: no certificates configured") }

        setTimeout(upstream.connectTimeout)
        proxy.resolve(upstream) { [self] result in
            if hasEnded {
                return
            }

            switch result {
            case .failure(let error):
                fail("\(error)")
            case .success(let instance):
                dial(instance.address) { [self] in startTLS($0, context, instance) }
            }
        }
    }

    private func startTLS(_ descriptor: Int32, _ context: TLSContext, _ instance: ConnectProxy.Instance) {
        // If there is no memory for a session, the timeout ends the tunnel.
        guard let session = TLSSession.connecting(context, to: "") else {
            return closeDescriptor(descriptor)
        }

        peer = SocketStream(descriptor, loop: proxy.loop, tls: session) { [self] event in
            switch event {
            case .ready:
                if let reason = Self.mismatch(session, instance) {
                    fail(reason)
                } else {
                    open()
                }
            case .failed(let reason) where !isOpen:
                fail(reason)
            case .ended where !isOpen:
                fail("EOF")
            default:
                forward(event, from: peer, to: application)
            }
        }

        peer?.start()
    }

    /// Returns an error if the other proxy's certificate is not the instance's, or nil. The trust domain does not
    /// matter, because a trusted root has signed the certificate.
    private static func mismatch(_ session: TLSSession, _ instance: ConnectProxy.Instance) -> String? {
        let certificate = session.peerCertificate.flatMap { try? Certificate(der: $0) }
        guard let uri = certificate?.alternativeNames.uris.first else {
            return "peer certificate mismatch"
        }

        let identity = {
            SpiffeID.service(instance.service, datacenter: instance.datacenter, host: $0).uri
        }
        if uri.equalsIgnoringASCIICase(identity((try? SpiffeID(uri: uri))?.host ?? "")) {
            return nil
        }

        return "peer certificate mismatch got \(uri), want \(identity(""))"
    }

    private func plainStream(_ descriptor: Int32) -> SocketStream {
        SocketStream(descriptor, loop: proxy.loop) { [self] in forward($0, from: application, to: peer) }
    }

    private func dial(_ address: String, _ completion: @escaping (Int32) -> Void) {
        let connected = { (descriptor: Int32) in
            Sockets.set(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY)
            completion(descriptor)
        }
        dialer.dial(.stream, address, connected, failed: fail)
    }

    private func setTimeout(_ time: Duration) {
        if let timer {
            proxy.loop.cancel(timer)
        }
        timer = proxy.loop.schedule(after: time) { [weak self] in self?.fail("i/o timeout") }
    }

    /// Starts forwarding bytes in both directions.
    private func open() {
        if let timer {
            proxy.loop.cancel(timer)
        }

        isOpen = true
        application?.start()
        application?.send(earlyBytes)
        peer?.isPaused = false
    }

    private func forward(_ event: SocketStream.Event, from source: SocketStream?, to target: SocketStream?) {
        switch event {
        case .ready:
            break
        case .received(let bytes):
            guard isOpen, let target else {
                earlyBytes += bytes
                return
            }
            target.send(bytes)
            guard target.unsent > Self.maxQueuedBytes else { return }
            source?.isPaused = true
            target.onDrained = { [weak source] in source?.isPaused = false }
        // Like Consul, the proxy only reports failures of connections that it opened itself.
        case .failed(let reason) where (source === peer) == (component == "upstream"):
            end("connection failed", ["error": reason], component: component)
        case .ended, .failed:
            end()
        }
    }

    private func fail(_ reason: String) {
        end("failed to dial", ["error": reason], component: component)
    }

    private func end(_ message: String, _ values: AgentLog.Values, component: String) {
        if !hasEnded {
            proxy.log(.error, message, values, component: component)
        }
        end()
    }

    /// Closes both sides, after each has received its remaining bytes.
    private func end() {
        hasEnded = true
        if let timer {
            proxy.loop.cancel(timer)
        }

        dialer.cancel()
        application.take()?.finish()
        peer.take()?.finish()
    }
}
