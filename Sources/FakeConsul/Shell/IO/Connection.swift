// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The real socket of an `HTTPServerConnection`, with its TLS session and back-pressure.
final class Connection: ReadinessHandler {
    private enum State {
        case open, lingering
        /// The socket is broken and closed, but the request continues. The connection still counts toward the client's
        /// limit.
        case abandoned
        case closed
    }

    let slot: Int32
    let listener: ListenerID
    /// True if the server flushes this connection at the end of the loop iteration.
    var isActive = false
    private(set) var requestCount = 0

    /// The serial number of the request that the core is handling, or 0.
    var outstanding: UInt64 { http.isHandlingRequest ? serial : 0 }
    var request: Request? { http.request }

    private let http: HTTPServerConnection
    private var serial: UInt64 = 0
    private let descriptor: Int32
    private let client: String
    /// Nil if the client is over the limit, so that this connection is not counted.
    private let limiter: ConnectionLimiter?
    private let tlsSession: TLSSession?
    /// The timeout for the TLS handshake and the first request.
    private var handshakeTimer: EventID?
    private var hasReceivedBytes = false
    /// The next check of the read timeouts.
    private var readTimer: EventID?
    private let server: HTTPServer
    private var sent = 0
    private var canRead = false
    /// True once the system has reported the end of the input. There may still be data to read before it.
    private var isEOFReported = false
    /// True while requests wait for the output to drain.
    private var isBackpressured = false
    private var state = State.open
    private var spinningClient = SpinningClient()
    private var pauseTimer: EventID?

    /// No new request starts while this much output is unsent.
    private static let outputHighWater = 256 << 10
    /// A stream is cut off if its client reads so slowly that this much output is unsent.
    private static let streamHighWater = 4 << 20
    /// The number of bytes to read ahead while a request is being handled.
    private static let readAhead = 64 << 10
    /// The number of bytes that one connection may read per loop iteration.
    private static let readBudget = 512 << 10
    /// A reset discards data that the client's system has not received yet, so it comes a little after the output.
    private static let resetDelay = Duration.milliseconds(10)
    /// The handshake timeout for a client over the connection limit. Without a handshake, it cannot get the error
    /// (Consul's 10 ms).
    private static let overLimitTimeout = Duration.milliseconds(10)

    /// - Parameter isAdmitted: false if the client has too many connections. It then gets an error after the TLS
    ///   handshake.
    init(
        _ descriptor: Int32,
        _ slot: Int32,
        _ address: SocketAddress,
        _ listener: ListenerID,
        _ options: HTTPServer.ListenOptions,
        isAdmitted: Bool,
        server: HTTPServer
    ) {
        self.descriptor = descriptor
        self.slot = slot
        self.server = server
        self.listener = listener
        client = address.host
        limiter = isAdmitted ? options.limiter : nil
        tlsSession = options.tls?.accept()
        http = HTTPServerConnection(client: address.text, maxHeadBytes: options.maxHeadBytes, now: server.loop.now)

        if let timeouts = server.service.readTimeouts(at: listener) {
            enforce(timeouts)
        }

        guard let tls = options.tls else { return }

        let limit = isAdmitted ? tls.timeout : Self.overLimitTimeout
        handshakeTimer = server.loop.schedule(after: limit) { [weak self] in self?.handshakeTimedOut() }
    }

    var id: RequestID { RequestID(slot: slot, serial: outstanding) }

    var hasResponseStarted: Bool { http.isStreaming }

    /// True if the connection only has to send the rest of its last response.
    var isEnding: Bool { state == .open && outstanding == 0 && http.closeMode != .none && unsent > 0 }

    /// True if a request has just begun to arrive, or the connection is about to be reset.
    var hasTransfer: Bool {
        let isArriving = http.readingSince.map { server.loop.now - $0 < server.loop.timeouts.partialRequest } ?? false
        return state == .open && (isArriving || http.closeMode == .reset && unsent == 0)
    }

    private var unsent: Int { http.output.count - sent + (tlsSession?.unsent ?? 0) }

    // MARK: Reading

    func ready(_ readiness: Readiness) {
        if state == .closed || state == .abandoned {
            return
        }
        if readiness.hasFailed {
            return handleBrokenSocket()
        }
        if readiness.isWritable && unsent > 0 {
            server.activate(self)
        }

        guard readiness.isReadable || readiness.hasInputEnded else { return }

        canRead = !http.hasInputEnded
        isEOFReported = isEOFReported || readiness.hasInputEnded
        read()

        if state == .open {
            server.activate(self)
        }
    }

    /// Reads the available input and dispatches complete requests. After a short read, the socket is usually empty. But
    /// if the system has reported EOF, another read is needed to receive it.
    private func read() {
        var budget = Self.readBudget
        while canRead && state != .closed && state != .abandoned && wantsInput {
            guard let count = readOnce() else { return }

            if count < server.loop.scratch.count && !isEOFReported {
                canRead = false
            }
            if state == .lingering {
                continue
            }

            dispatchRequests()
            budget -= count

            if budget <= 0 {
                return
            }
        }
    }

    private var wantsInput: Bool {
        if state == .lingering || http.bufferedCount < Self.readAhead {
            return true
        }
        return outstanding == 0 && !isBackpressured
    }

    /// Returns the number of bytes read, or nil if there are none or the connection has ended.
    private func readOnce() -> Int? {
        do throws(SystemError) {
            let count = try Sockets.receive(descriptor, into: server.loop.scratch)
            if count == 0 {
                endInput()
            }
            if count > 0 && state == .open {
                let bytes = UnsafeRawBufferPointer(start: server.loop.scratch.baseAddress, count: count)
                consume(spinningClient.removingPadding(from: bytes))
            }

            return count > 0 ? count : nil
        } catch {
            canRead = false
            if !error.isWouldBlock {
                handleBrokenSocket()
            }
            return nil
        }
    }

    private func consume(_ bytes: UnsafeRawBufferPointer) {
        guard !bytes.isEmpty else { return }
        guard let tlsSession else { return http.receive(bytes, now: server.loop.now) }

        if !hasReceivedBytes, let response = TLSAcceptor.responseToPlainHTTP(bytes) {
            hasReceivedBytes = true
            _ = try? Sockets.send(descriptor, response)
            return fail("client sent an HTTP request to an HTTPS server")
        }

        hasReceivedBytes = true
        switch tlsSession.receive(bytes, { http.receive($0, now: server.loop.now) }) {
        case .inProgress: break
        case .ended: endInput()
        case .failed(let reason): return fail(reason)
        }

        if limiter == nil && tlsSession.isEstablished && http.closeMode == .none {
            http.close(.close, after: ConnectionLimiter.limitExceededResponse)
        }
    }

    /// Ends the connection after a TLS error, once any alert has been sent.
    private func fail(_ reason: String) {
        if tlsSession?.isEstablished == false {
            server.service.handshakeFailed(with: client, reason, at: listener)
        }

        reportHangUp()
        http.close(.linger)
        server.activate(self)
    }

    /// Closes the connection because the first request has not arrived in time.
    private func handshakeTimedOut() {
        handshakeTimer = nil
        if tlsSession?.isEstablished == false && limiter != nil {
            server.service.handshakeFailed(with: client, "i/o timeout", at: listener)
        }
        close()
    }

    /// Closes the connection if a read timeout has expired, or else checks again later. This avoids a timer per
    /// request.
    private func enforce(_ timeouts: ReadTimeouts) {
        var delay = min(timeouts.head, timeouts.request, timeouts.idle)
        if unsent == 0, let deadline = http.readDeadline(timeouts) {
            delay = min(delay, deadline - server.loop.now)
        }

        guard delay > .zero else { return close() }
        readTimer = server.loop.schedule(after: delay) { [weak self] in self?.enforce(timeouts) }
    }

    private func endInput() {
        canRead = false
        http.endInput()

        if state == .lingering {
            return close()
        }

        dispatchRequests()
    }

    // MARK: Dispatching

    /// Passes the next request to the core, and further ones as long as the core responds immediately.
    private func dispatchRequests() {
        isBackpressured = false
        while state == .open, http.acceptsRequest {
            isBackpressured = unsent >= Self.outputHighWater
            guard !isBackpressured,
                let request = http.nextRequest(bodyLimit: { server.service.bodyLimit(for: $0, at: listener) })
            else {
                return
            }
            begin(request)
        }
    }

    private func begin(_ request: Request) {
        if let timer = handshakeTimer.take() {
            server.loop.cancel(timer)
        }

        requestCount += 1
        serial = server.nextSerial()
        if let response = request.asteriskFormResponse {
            return respond(response)
        }

        server.service.received(request, id: id, at: listener)
    }

    /// Handles waiting requests at the end of a loop iteration, and reports hang-ups.
    func proceed() {
        guard state == .open else { return }

        if outstanding == 0 {
            dispatchRequests()
            read()
        }

        // The core has run by now, so a client that half-closes still gets any response that is ready.
        guard http.hasInputEnded || isEOFReported, http.isHandlingRequest else { return }

        reportHangUp()
        if !http.isHandlingRequest {
            close()
        }
    }

    private func reportHangUp() {
        http.clientHungUp { server.service.clientHungUp(id) }
    }

    // MARK: Responding

    func respond(_ response: Response) {
        http.respond(response, date: server.date, now: server.loop.now)
        didWrite()
    }

    func beginStream(_ response: Response) {
        http.beginStream(response, date: server.date)
        didWrite()
    }

    /// Returns false if the chunk was dropped because the client reads too slowly.
    @discardableResult
    func sendChunk(_ bytes: [UInt8]) -> Bool {
        guard http.isStreaming, unsent < Self.streamHighWater else { return false }
        http.sendChunk(bytes)
        didWrite()
        return true
    }

    func endStream() {
        http.endStream(now: server.loop.now)
        didWrite()
    }

    func hangUp(_ mode: HangUp, _ response: Response = Response()) {
        guard mode != .reset else { return reset() }

        http.hangUp(mode, response, date: server.date, now: server.loop.now)
        didWrite()
    }

    private func didWrite() {
        if state == .abandoned {
            close()
        } else {
            server.activate(self)
        }
    }

    // MARK: Sending and closing

    /// Sends as much output as the socket accepts. The rest follows once the client has read.
    func flush() {
        guard state == .open else { return }

        do throws(SystemError) {
            guard try sendOutput() else { return }
        } catch {
            if !error.isWouldBlock {
                handleBrokenSocket()
            }
            return
        }

        if http.output.capacity > 2048 {
            http.output = []
        } else {
            http.output.removeAll(keepingCapacity: true)
        }

        end()
        if state == .open && outstanding == 0 && (isBackpressured || canRead) {
            server.loop.later { [weak self] in self?.resume() }
        } else if server.hasLocalClients, !spinningClient.isPaused {
            pauseSpinningClient()
        }
    }

    /// Keeps a client asleep that would spin while it waits for its response.
    private func pauseSpinningClient() {
        guard state == .open, let request, http.bufferedCount == 0, !isEOFReported,
            SpinningClient.mayHaveSent(request, isFirstOnConnection: requestCount == 1)
        else { return }

        spinningClient.pause(connectedTo: descriptor, on: server.loop)
        guard spinningClient.isPaused, pauseTimer == nil else { return }

        pauseTimer = server.loop.schedule(after: SpinningClient.timeUntilRenewal, owner: self) { connection in
            connection.pauseTimer = nil
            connection.pauseSpinningClient()
        }
    }

    /// Returns true if everything has been sent.
    private func sendOutput() throws(SystemError) -> Bool {
        if let tlsSession {
            tlsSession.send(http.output)
            http.output.removeAll(keepingCapacity: true)
            if http.closeMode == .close || http.closeMode == .linger {
                tlsSession.sendCloseNotify()
            }
            return try tlsSession.flush(to: descriptor)
        }

        while sent < http.output.count {
            sent += try Sockets.send(descriptor, http.output, from: sent)
        }

        sent = 0
        return true
    }

    /// Resumes input that was deferred until the output drained, or to let other connections run.
    private func resume() {
        proceed()
        if state == .open {
            server.activate(self)
        }
    }

    private func end() {
        switch http.closeMode {
        case .none:
            return
        case .close:
            close()
        case .linger:
            if http.hasInputEnded {
                return close()
            }
            Sockets.endOutput(descriptor)
            state = .lingering
            server.loop.schedule(after: server.loop.timeouts.linger) { [weak self] in self?.close() }
            read()
        case .reset:
            server.loop.schedule(after: Self.resetDelay) { [weak self] in self?.reset() }
        }
    }

    /// Closes a broken connection, and reports the hang-up.
    private func handleBrokenSocket() {
        reportHangUp()
        if http.isHandlingRequest, !http.isStreaming {
            state = .abandoned
            server.loop.close(descriptor)
            return
        }

        close()
    }

    /// Closes the connection immediately, with a RST.
    func reset() {
        if state == .closed {
            return
        }

        if state != .abandoned {
            Sockets.resetOnClose(descriptor)
        }

        close()
    }

    private func close() {
        if state == .closed {
            return
        }
        if state != .abandoned {
            server.loop.close(descriptor)
        }

        state = .closed
        http.close(.close)
        if let timer = handshakeTimer {
            server.loop.cancel(timer)
        }
        if let timer = readTimer {
            server.loop.cancel(timer)
        }

        limiter?.release(client)
        server.remove(self)
    }
}
