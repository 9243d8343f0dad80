// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// A TCP socket. A connection within a machine bypasses the simulated network, and takes no time.
final class StreamSocket: InternetSocket {
    enum State {
        case unconnected, listening, connecting, connected, broken
    }

    private(set) var state = State.unconnected
    /// The connections that the program has not accepted yet. The channel has one byte for each.
    var backlog: [StreamSocket] = []
    /// True while the program's send buffer is filled, so that it isn't writable before the connection exists.
    var hasPadding = false
    /// True until a call of `connect` has reported the outcome.
    var isConnectPending = false
    /// Wakes the thread that waits in `connect`.
    var onConnect: (() -> Void)?
    var busyWait = BusyWait()

    private var simulated: VirtualSocket?
    private var localPeer: StreamSocket?
    private var tls: TLSSession?
    /// The host of the scenario's receiver that it is connected to, which speaks HTTP, HTTPS and SMTP at every port.
    private var receiver: String?
    /// Nil unless the receiver has greeted the program as a mail server.
    private var mail: MailSession?
    private var hasSentData = false
    private var mayStartTLS = false
    /// The bytes sent since the last pause. The simulated network has no flow control.
    private var sentCount = 0

    private static let window = 4 << 20
    /// The first byte that a TLS client sends.
    private static let tlsHandshake: UInt8 = 22
    /// An HTTP client speaks first. A client that has been silent for this long waits for a mail server's greeting.
    private static let greetingDelay = Duration.seconds(1)

    override var isStream: Bool { true }
    override var wantsInput: Bool {
        let bufferedCount = localPeer?.unsentCount ?? sentCount
        return state == .connected && bufferedCount < Self.window
    }

    // MARK: Listening

    func listen() throws {
        guard state != .listening else { return }
        guard state == .unconnected else { throw SystemError(EINVAL) }
        try bindIfNeeded()

        network.recordServer(at: simulatedAddress, of: agent)
        let id = network.nextListenerID()
        listenerID = id
        state = .listening
        network.simulated.listen(id: id, at: simulatedAddress, as: program.owner) { [self] simulated, client in
            guard backlog.count < SOMAXCONN else { return simulated.close(with: .failed(.reset)) }

            let isLocal = client.host == VirtualAddress.localhost
            let socket = admit(client, at: isLocal ? client.host : network.simulated.machine(of: agent).address)
            socket.simulated = simulated
            simulated.onEvent = socket.receive
            socket.applyTimeouts()
        }
    }

    private func admit(_ client: VirtualAddress?, at host: String) -> StreamSocket {
        let socket = StreamSocket(family: family, of: program)
        socket.state = .connected
        socket.local = VirtualAddress(host: host, port: simulatedAddress.port)
        socket.peer = client
        socket.options = options

        backlog.append(socket)
        program.whenRunning { self.deliver([0]) }
        return socket
    }

    // MARK: Connecting

    override func connect(to address: VirtualAddress) throws {
        try super.connect(to: address)
        state = .connecting
        error = nil

        let original = network.destination(for: address)
        var destination = original
        if let server = network.server(standingInFor: original, for: agent), localListener(at: original) == nil {
            destination = server
            mayStartTLS = server.port == network.simulated.agentPort
        }

        if let listener = localListener(at: destination) {
            localPeer = listener.admit(local, at: address.host)
            localPeer?.localPeer = self
            state = .connected
            return
        }

        if destination.port == ProgramNetwork.httpsPort, network.simulated.isMachine(destination.host) {
            tls = network.acceptTLS()
            destination = VirtualAddress(host: destination.host, port: network.simulated.agentPort)
        }

        if tracer.simulation.servedHost(at: destination.host) != nil {
            receiver = network.name(of: original.host)
            mayStartTLS = true
            destination = VirtualAddress(host: destination.host, port: 80)
            tracer.testbed.after(Self.greetingDelay) { [weak self] in self?.greetIfSilent() }
        }

        simulated = network.simulated.connect(to: destination, as: program.owner) { [self] event in
            if case .failed(.refused) = event, program.launch.role != .state {
                network.recordRefusal(at: destination)
            }
            receive(event)
        }
        applyTimeouts()
        limitHandshake()
    }

    private func localListener(at destination: VirtualAddress) -> StreamSocket? {
        let isOwnAddress = destination.host == network.simulated.machine(of: agent).address
        return network.sockets(at: destination.port, beside: self).compactMap { $0 as? StreamSocket }.first {
            $0.state == .listening && $0.backlog.count < SOMAXCONN
                && ([VirtualAddress.localhost, $0.local?.host].contains(destination.host)
                    || isOwnAddress && $0.simulatedAddress.host == VirtualAddress.anyHost)
        }
    }

    func applyTimeouts() {
        var settings = VirtualSocket.KeepAlive.standard
        settings.idle = option(IPPROTO_TCP, TCP_KEEPIDLE).map { .seconds(max(1, $0)) } ?? settings.idle
        settings.interval = option(IPPROTO_TCP, TCP_KEEPINTVL).map { .seconds(max(1, $0)) } ?? settings.interval
        settings.count = option(IPPROTO_TCP, TCP_KEEPCNT) ?? settings.count
        let keepAlive = option(SOL_SOCKET, SO_KEEPALIVE) ?? 0
        simulated?.keepAlive = keepAlive == 0 ? nil : settings
        simulated?.userTimeout = option(IPPROTO_TCP, TCP_USER_TIMEOUT).flatMap { $0 > 0 ? .milliseconds($0) : nil }
    }

    /// Gives up on the connection when `TCP_USER_TIMEOUT` or `TCP_SYNCNT` says so.
    private func limitHandshake() {
        // Linux doesn't count the first retries, whose pauses don't grow.
        let ofRetries = option(IPPROTO_TCP, TCP_SYNCNT).map { Links.synPauses.prefix(max(1, $0) + 5).reduce(.zero, +) }
        guard let limit = [simulated?.userTimeout, ofRetries].compactMap({ $0 }).min() else { return }

        tracer.testbed.after(limit) { [self, attempt = simulated] in
            if simulated === attempt, attempt?.hasConnected == false {
                receive(.failed(.timedOut))
            }
        }
    }

    // MARK: To the program

    private func receive(_ event: VirtualSocket.Event) {
        program.whenRunning { [self] in
            if !isClosed {
                handle(event)
            }
        }
    }

    private func handle(_ event: VirtualSocket.Event) {
        onConnect.take()?()

        switch event {
        case .connected:
            state = .connected
            while hasPadding, (try? takeInput())?.isEmpty == false {}
            hasPadding = false
        case .data(let bytes):
            reply(with: mail?.reply(toResponse: bytes) ?? bytes)
        case .eof:
            if let tls {
                tls.sendCloseNotify()
                deliver(tls.takeOutput())
            }
            afterDelivery { [self] in shutdown(descriptor, Int32(SHUT_WR)) }
        case .failed(let failure):
            error =
                switch failure {
                case .timedOut: ETIMEDOUT
                case .refused: ECONNREFUSED
                default: ECONNRESET
                }
            disconnect(with: .eof)
            if state == .connected {
                state = .broken
                afterDelivery(close)
            } else {
                state = .unconnected
                publishFailure()
            }
        }
    }

    private func reply(with bytes: [UInt8]) {
        tls?.send(bytes)
        deliver(tls?.takeOutput() ?? bytes)
    }

    private func greetIfSilent() {
        program.whenRunning { [self] in
            guard state == .connected, !isClosed, !hasSentData, let receiver else { return }

            mail = MailSession(of: receiver)
            reply(with: MailSession.greeting(of: receiver))
        }
    }

    /// Lets `poll` report a connection that could not be opened. Without padding, the socket can connect again.
    func publishFailure() {
        if state == .unconnected, hasPadding {
            state = .broken
            closeWithError()
        }
    }

    // MARK: From the program

    override func received(_ bytes: [UInt8]) {
        guard state == .connected else { return }

        if exchange(&mayStartTLS, with: false), bytes.first == Self.tlsHandshake {
            tls = network.acceptTLS()
        }
        guard let tls else { return send(bytes) }

        let progress = bytes.withUnsafeBytes { tls.receive($0) { send(Array($0)) } }
        deliver(tls.takeOutput())
        if case .failed(let reason) = progress, let receiver {
            let advice = "set the receiver's host, and let the program trust the CA in $SSL_CERT_FILE"
            tracer.record(.outsideServer, "an HTTPS connection to \(receiver) has failed (\(reason)): \(advice)")
        } else if case .failed(let reason) = progress {
            tracer.recordNote("a connection to the HTTPS port has failed (\(reason)): trust the CA in $CONSUL_CACERT")
        }
        if progress != .inProgress {
            simulated?.send(.eof)
        }
    }

    private func send(_ bytes: [UInt8]) {
        if let localPeer {
            return localPeer.receive(.data(bytes))
        }
        guard let simulated else { return receive(.failed(.reset)) }

        hasSentData = true
        if let (replies, calls) = mail?.receive(bytes, isEncrypted: tls != nil) {
            mayStartTLS = mail?.awaitsTLS == true
            calls.forEach { simulated.send(.data($0)) }
            // This can be a callback of the TLS session, which must not be entered again.
            return tracer.testbed.after(.zero) { [self] in
                program.whenRunning { [self] in
                    if !isClosed, !replies.isEmpty {
                        reply(with: replies)
                    }
                }
            }
        }

        simulated.send(.data(bytes))
        sentCount += bytes.count
        if sentCount >= Self.window {
            tracer.testbed.after(.milliseconds(40)) { [self] in program.whenRunning { self.sentCount = 0 } }
        }
    }

    override func inputEnded(isReset: Bool) {
        if isReset {
            disconnect(with: .failed(.reset))
        } else if state == .connected {
            simulated?.send(.eof)
            localPeer?.receive(.eof)
        }
    }

    private func disconnect(with last: VirtualSocket.Event) {
        simulated.take()?.close(with: last)
        if let other = localPeer.take() {
            other.localPeer = nil
            other.receive(last)
        }
    }

    override func close() {
        disconnect(with: .eof)
        for socket in backlog.takeAll() {
            socket.disconnect(with: .failed(.reset))
            socket.close()
        }

        tls = nil
        onConnect = nil
        super.close()
    }
}

/// Detects a loop that waits for a socket without sleeping, as `URLSession` does on a new remote connection.
struct BusyWait {
    private var emptyCount = 0
    private var lastCheck = Instant.simulationStart
    private var hasSlept = false

    static let delay = Duration.milliseconds(20)
    private static let maxEmptyChecks = 100

    /// Returns true if the thread must sleep before this check of the socket.
    mutating func needsSleep(at now: Instant) -> Bool {
        if !hasSlept, now > lastCheck {
            emptyCount = 0
        }
        hasSlept = !hasSlept && emptyCount >= Self.maxEmptyChecks
        return hasSlept
    }

    mutating func recordCheck(isEmpty: Bool, at now: Instant) {
        emptyCount = isEmpty ? emptyCount + 1 : 0
        lastCheck = now
    }
}
#endif
