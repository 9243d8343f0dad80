// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// One HTTP client connection. The core gets one request at a time, so responses to pipelined requests are in order.
final class Connection: ReadinessHandler {
    /// The way to close the connection once all output has been sent.
    private enum CloseMode {
        case none
        case close
        /// Half-close, and close a little later. If the client is still sending, closing immediately would cause a
        /// reset, and the client could lose the response (Go's `closeWriteAndWait`).
        case linger
        /// Reset after a short delay. A reset discards data that the client's system has not received yet.
        case reset
    }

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

    /// The serial number of the request that the core is handling, or 0.
    private(set) var outstanding: UInt64 = 0 {
        didSet {
            if outstanding == 0 {
                request = nil
            }
        }
    }

    private(set) var request: Request?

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
    /// The time since which the server has been waiting for the rest of a request, or for the next request.
    private var waitingSince: Instant
    private var isBetweenRequests = false
    private let server: HTTPServer
    private var parser: RequestParser
    private var framing = MessageFraming()
    private var output: [UInt8] = []
    private var sent = 0
    private var canRead = false
    /// True once the system has reported the end of the input. There may still be data to read before it.
    private var isEOFReported = false
    private var inputHasEnded = false
    /// True while requests wait for the output to drain.
    private var isBackpressured = false
    /// True if the core knows that the client has hung up, and will still respond.
    private var respondsAfterHangUp = false
    private var streamIsOpen = false
    private var streamHasLength = false
    private var keepsAliveAfterStream = false
    private var closeMode = CloseMode.none
    private var state = State.open

    /// No new request starts while this much output is unsent.
    private static let outputHighWater = 256 << 10
    /// A stream is cut off if its client reads so slowly that this much output is unsent.
    private static let streamHighWater = 4 << 20
    /// The number of bytes to read ahead while a request is being handled.
    private static let readAhead = 64 << 10
    /// The number of bytes that one connection may read per loop iteration.
    private static let readBudget = 512 << 10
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
        parser = RequestParser(remoteAddress: address.text, maxHeadBytes: options.maxHeadBytes)
        waitingSince = server.loop.now

        if let timeouts = server.service.readTimeouts(at: listener) {
            enforce(timeouts)
        }

        guard let tls = options.tls else { return }

        let limit = isAdmitted ? tls.timeout : Self.overLimitTimeout
        handshakeTimer = server.loop.schedule(after: limit) { [weak self] in self?.handshakeTimedOut() }
    }

    var id: RequestID { RequestID(slot: slot, serial: outstanding) }

    var hasResponseStarted: Bool { streamIsOpen }

    /// True if the connection only has to send the rest of its last response.
    var isEnding: Bool { state == .open && outstanding == 0 && closeMode != .none && unsent > 0 }

    private var unsent: Int { output.count - sent + (tlsSession?.unsent ?? 0) }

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

        canRead = !inputHasEnded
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
        if state == .lingering || parser.bufferedCount < Self.readAhead {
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
                consume(UnsafeRawBufferPointer(start: server.loop.scratch.baseAddress, count: count))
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
        if isBetweenRequests {
            isBetweenRequests = false
            waitingSince = server.loop.now
        }

        guard let tlsSession else { return parser.feed(bytes) }

        if !hasReceivedBytes, let response = TLSAcceptor.responseToPlainHTTP(bytes) {
            hasReceivedBytes = true
            _ = try? Sockets.send(descriptor, response)
            return fail("client sent an HTTP request to an HTTPS server")
        }

        hasReceivedBytes = true
        switch tlsSession.receive(bytes, { parser.feed($0) }) {
        case .inProgress: break
        case .ended: endInput()
        case .failed(let reason): return fail(reason)
        }

        if limiter == nil && tlsSession.isEstablished && closeMode == .none {
            output += ConnectionLimiter.limitExceededResponse
            closeMode = .close
        }
    }

    /// Ends the connection after a TLS error, once any alert has been sent.
    private func fail(_ reason: String) {
        if tlsSession?.isEstablished == false {
            server.service.handshakeFailed(with: client, reason, at: listener)
        }
        if outstanding != 0 {
            _ = server.service.clientHungUp(id)
        }

        outstanding = 0
        closeMode = .linger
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
        if outstanding == 0 && unsent == 0 {
            let limit = isBetweenRequests ? timeouts.idle : parser.isReadingHead ? timeouts.head : timeouts.request
            delay = min(delay, limit - (server.loop.now - waitingSince))
        }

        guard delay > .zero else { return close() }
        readTimer = server.loop.schedule(after: delay) { [weak self] in self?.enforce(timeouts) }
    }

    private func endInput() {
        canRead = false
        inputHasEnded = true

        if state == .lingering {
            return close()
        }

        parser.end()
        dispatchRequests()
    }

    // MARK: Dispatching

    /// Passes the next request to the core, and further ones as long as the core responds immediately.
    private func dispatchRequests() {
        isBackpressured = false
        while outstanding == 0, state == .open, closeMode == .none {
            isBackpressured = unsent >= Self.outputHighWater
            if isBackpressured {
                return
            }

            switch parser.next(bodyLimit: { server.service.bodyLimit(for: $0, at: listener) }) {
            case .needsMore:
                if inputHasEnded {
                    closeMode = .close
                }
                return
            case .sendContinue:
                output.append("HTTP/1.1 100 Continue\r\n\r\n")
            case .rejected(let error):
                output += error.bytes
                closeMode = .linger
            case .request(let request, let framing):
                begin(request, framing)
            }
        }
    }

    private func begin(_ request: Request, _ framing: MessageFraming) {
        self.framing = framing
        respondsAfterHangUp = false

        if let timer = handshakeTimer.take() {
            server.loop.cancel(timer)
        }

        outstanding = server.nextSerial()
        if let response = request.asteriskFormResponse {
            return respond(response)
        }

        self.request = request
        server.service.received(request, id: id, at: listener)
    }

    /// Handles waiting requests at the end of a loop iteration, and reports hang-ups.
    func proceed() {
        guard state == .open else { return }

        if outstanding == 0 {
            dispatchRequests()
            read()
        }

        if (inputHasEnded || isEOFReported) && outstanding != 0 && !respondsAfterHangUp {
            reportHangUp()
        }
    }

    /// Reports a hang-up only after the core has run, so a client that half-closes still gets any response that is
    /// ready.
    private func reportHangUp() {
        respondsAfterHangUp = server.service.clientHungUp(id)
        if !respondsAfterHangUp {
            outstanding = 0
            close()
        }
    }

    // MARK: Responding

    private var writer: ResponseWriter { ResponseWriter(framing: framing, date: server.date) }

    func respond(_ response: Response) {
        finish(keepAlive: writer.write(response, into: &output))
    }

    /// Sends the head of a streamed response. The body follows in chunks.
    func beginStream(_ response: Response) {
        if state == .abandoned {
            return close()
        }

        guard !streamIsOpen else { return }

        streamIsOpen = true
        streamHasLength = response.headers[.contentLength] != nil
        keepsAliveAfterStream = writer.begin(response, into: &output)
        server.activate(self)
    }

    /// Returns false if the chunk was dropped because the client reads too slowly.
    @discardableResult
    func sendChunk(_ bytes: [UInt8]) -> Bool {
        guard streamIsOpen, unsent < Self.streamHighWater else { return false }
        writer.writePiece(bytes, hasLength: streamHasLength, into: &output)
        server.activate(self)
        return true
    }

    func endStream() {
        guard streamIsOpen else { return }
        streamIsOpen = false
        writer.end(hasLength: streamHasLength, into: &output)
        finish(keepAlive: keepsAliveAfterStream)
    }

    /// Ends a request with a hang-up instead of a normal response. Some modes still send all or part of the response.
    func hangUp(_ mode: HangUp, _ response: Response = Response()) {
        guard mode != .reset else { return reset() }

        writer.write(response, before: mode, into: &output)
        finish(keepAlive: false)
        if case .resetWithin = mode {
            closeMode = .reset
        }
    }

    private func finish(keepAlive: Bool) {
        outstanding = 0
        if state == .abandoned {
            return close()
        }

        isBetweenRequests = parser.isIdle
        waitingSince = server.loop.now

        if !keepAlive {
            closeMode = framing.mustClose ? .linger : .close
        }

        server.activate(self)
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

        if output.capacity > 2048 {
            output = []
        } else {
            output.removeAll(keepingCapacity: true)
        }

        end()
        if state == .open && outstanding == 0 && (isBackpressured || canRead) {
            server.loop.later { [weak self] in self?.resume() }
        }
    }

    /// Returns true if everything has been sent.
    private func sendOutput() throws(SystemError) -> Bool {
        if let tlsSession {
            tlsSession.send(output)
            output.removeAll(keepingCapacity: true)
            if closeMode == .close || closeMode == .linger {
                tlsSession.sendCloseNotify()
            }
            return try tlsSession.flush(to: descriptor)
        }

        while sent < output.count {
            sent += try Sockets.send(descriptor, output, from: sent)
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
        switch closeMode {
        case .none:
            return
        case .close:
            close()
        case .linger:
            if inputHasEnded {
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
        if outstanding != 0, respondsAfterHangUp || server.service.clientHungUp(id), !streamIsOpen {
            state = .abandoned
            server.loop.close(descriptor)
            return
        }

        outstanding = 0
        close()
    }

    /// Closes the connection immediately, with a RST.
    func reset() {
        if state == .closed {
            return
        }

        outstanding = 0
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

extension ResponseWriter {
    /// Writes the bytes that a client gets before its connection ends.
    func write(_ response: Response, before hangUp: HangUp, into output: inout [UInt8]) {
        switch hangUp {
        case .reset, .emptyReply: break
        case .respondAndClose: _ = write(response, into: &output)
        case .garbage(let bytes): output += bytes
        case .truncated(let count), .resetWithin(let count): _ = write(response, cutAfter: max(0, count), into: &output)
        }
    }
}
