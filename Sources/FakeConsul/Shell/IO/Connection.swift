// SPDX-License-Identifier: MIT

import LibC

/// One HTTP client connection. The core gets one request at a time, so responses to pipelined requests are in order.
final class Connection: ReadinessHandler {
    /// The way to close the connection once all output has been sent.
    private enum Ending {
        case none
        case close
        /// Half-close, and close a little later. If the client is still sending, closing immediately would cause a
        /// reset, and the client could lose the response (Go's `closeWriteAndWait`).
        case linger
        /// Reset after a short delay. A reset discards data that the client's system has not received yet.
        case reset
    }

    private enum Life {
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
    private let secure: TLSSession?
    /// The timeout for the TLS handshake and the first request.
    private var handshakeTimer: EventID?
    private var hasBegun = false
    /// The next check of the read timeouts.
    private var readTimer: EventID?
    /// The time since which the server has been waiting for the rest of a request, or for the next request.
    private var waitingSince: Instant
    private var isBetweenRequests = false
    private unowned let server: HTTPServer
    private var parser: RequestParser
    private var framing = MessageFraming()
    private var output: [UInt8] = []
    private var sent = 0
    private var canRead = false
    /// True once the system has reported the end of the input. There may still be data to read before it.
    private var endIsAnnounced = false
    private var inputHasEnded = false
    /// True while requests wait for the output to drain.
    private var isHeldBack = false
    /// True if the core knows that the client has hung up, and will still respond.
    private var answersAfterHangUp = false
    private var streamIsOpen = false
    private var streamHasLength = false
    private var staysAfterStream = false
    private var ending = Ending.none
    private var life = Life.open

    /// No new request starts while this much output is unsent.
    private static let outputHighWater = 256 << 10
    /// A stream is cut off if its client reads so slowly that this much output is unsent.
    private static let streamHighWater = 4 << 20
    /// The number of bytes to read ahead while a request is being handled.
    private static let readAhead = 64 << 10
    /// The number of bytes that one connection may read per loop iteration.
    private static let readBudget = 512 << 10
    /// How long a closing connection waits for its client (Go's `rstAvoidanceDelay`).
    private static let lingerTime = Duration.milliseconds(500)
    private static let resetDelay = Duration.milliseconds(10)
    /// The handshake timeout for a client over the connection limit. Without a handshake, it cannot get the error
    /// (Consul's 10 ms).
    private static let refusalTime = Duration.milliseconds(10)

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
        secure = options.tls?.accept()
        parser = RequestParser(remoteAddress: address.text, maxHeadBytes: options.maxHeadBytes)
        waitingSince = server.loop.now

        if let timeouts = server.service.readTimeouts(at: listener) {
            enforce(timeouts)
        }

        guard let tls = options.tls else { return }

        let limit = isAdmitted ? tls.timeout : Self.refusalTime
        handshakeTimer = server.loop.schedule(after: limit) { [weak self] in self?.isLate() }
    }

    var id: RequestID { RequestID(slot: slot, serial: outstanding) }

    var hasAnswerBegun: Bool { streamIsOpen }

    /// True if the connection only has to send the rest of its last response.
    var isEnding: Bool { life == .open && outstanding == 0 && ending != .none && unsent > 0 }

    private var unsent: Int { output.count - sent + (secure?.unsent ?? 0) }

    // MARK: Reading

    func ready(_ readiness: Readiness) {
        if life == .closed || life == .abandoned {
            return
        }
        if readiness.contains(.failed) {
            return die()
        }
        if readiness.contains(.writable) && unsent > 0 {
            server.activate(self)
        }

        guard !readiness.isDisjoint(with: [.readable, .inputEnded]) else { return }

        canRead = !inputHasEnded
        endIsAnnounced = endIsAnnounced || readiness.contains(.inputEnded)
        read()

        if life == .open {
            server.activate(self)
        }
    }

    /// Reads the available input and dispatches complete requests. After a short read, the socket is usually empty. But
    /// if the system has reported EOF, another read is needed to receive it.
    private func read() {
        var budget = Self.readBudget
        while canRead && life != .closed && life != .abandoned && wantsInput {
            guard let count = readOnce() else { return }

            if count < server.loop.scratch.count && !endIsAnnounced {
                canRead = false
            }
            if life == .lingering {
                continue
            }

            handOver()
            budget -= count

            if budget <= 0 {
                return
            }
        }
    }

    private var wantsInput: Bool {
        if life == .lingering || parser.bufferedCount < Self.readAhead {
            return true
        }
        return outstanding == 0 && !isHeldBack
    }

    /// Returns the number of bytes read, or nil if there are none or the connection has ended.
    private func readOnce() -> Int? {
        do throws(SystemError) {
            let count = try Sockets.receive(descriptor, into: server.loop.scratch)
            if count == 0 {
                endInput()
            }
            if count > 0 && life == .open {
                take(UnsafeRawBufferPointer(rebasing: server.loop.scratch[..<count]))
            }

            return count > 0 ? count : nil
        } catch {
            canRead = false
            if !error.isWouldBlock {
                die()
            }
            return nil
        }
    }

    private func take(_ bytes: UnsafeRawBufferPointer) {
        if isBetweenRequests {
            isBetweenRequests = false
            waitingSince = server.loop.now
        }

        guard let secure else { return parser.feed(bytes) }

        if !hasBegun, let answer = TLSAcceptor.answerToPlainHTTP(bytes) {
            hasBegun = true
            _ = try? Sockets.send(descriptor, answer)
            return fail("client sent an HTTP request to an HTTPS server")
        }

        hasBegun = true
        switch secure.receive(bytes, { parser.feed($0) }) {
        case .goesOn: break
        case .ended: endInput()
        case .failed(let reason): return fail(reason)
        }

        if limiter == nil && secure.isEstablished && ending == .none {
            output += ConnectionLimiter.refusal
            ending = .close
        }
    }

    /// Ends the connection after a TLS error, once any alert has been sent.
    private func fail(_ reason: String) {
        if secure?.isEstablished == false {
            server.service.handshakeFailed(with: client, reason, at: listener)
        }
        if outstanding != 0 {
            _ = server.service.clientHungUp(id)
        }

        outstanding = 0
        ending = .linger
        server.activate(self)
    }

    /// Closes the connection because the first request has not arrived in time.
    private func isLate() {
        handshakeTimer = nil
        if secure?.isEstablished == false && limiter != nil {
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

        if life == .lingering {
            return close()
        }

        parser.end()
        handOver()
    }

    // MARK: Dispatching

    /// Passes the next request to the core, and further ones as long as the core responds immediately.
    private func handOver() {
        isHeldBack = false
        while outstanding == 0, life == .open, ending == .none {
            isHeldBack = unsent >= Self.outputHighWater
            if isHeldBack {
                return
            }

            switch parser.next(bodyLimit: { server.service.bodyLimit(for: $0, at: listener) }) {
            case .needsMore:
                if inputHasEnded {
                    ending = .close
                }
                return
            case .sendContinue:
                output.append("HTTP/1.1 100 Continue\r\n\r\n")
            case .refused(let refusal):
                output += refusal.bytes
                ending = .linger
            case .request(let request, let framing):
                begin(request, framing)
            }
        }
    }

    private func begin(_ request: Request, _ framing: MessageFraming) {
        self.framing = framing
        answersAfterHangUp = false

        if let timer = handshakeTimer.take() {
            server.loop.cancel(timer)
        }

        outstanding = server.nextSerial()
        if let answer = request.asteriskFormResponse {
            return respond(answer)
        }

        self.request = request
        server.service.received(request, id: id, at: listener)
    }

    /// Handles waiting requests at the end of a loop iteration, and reports hang-ups.
    func goOn() {
        guard life == .open else { return }

        if outstanding == 0 {
            handOver()
            read()
        }

        if (inputHasEnded || endIsAnnounced) && outstanding != 0 && !answersAfterHangUp {
            reportHangUp()
        }
    }

    /// Reports a hang-up only after the core has run, so a client that half-closes still gets any response that is
    /// ready.
    private func reportHangUp() {
        answersAfterHangUp = server.service.clientHungUp(id)
        if !answersAfterHangUp {
            outstanding = 0
            close()
        }
    }

    // MARK: Responding

    private var writer: ResponseWriter { ResponseWriter(framing: framing, date: server.date) }

    func respond(_ response: Response) {
        finish(stays: writer.write(response, into: &output))
    }

    /// Sends the head of a streamed response. The body follows in chunks.
    func beginStream(_ response: Response) {
        if life == .abandoned {
            return close()
        }

        guard !streamIsOpen else { return }

        streamIsOpen = true
        streamHasLength = response.headers[.contentLength] != nil
        staysAfterStream = writer.begin(response, into: &output)
        server.activate(self)
    }

    /// Returns false if the chunk was dropped because the client reads too slowly.
    @discardableResult
    func sendPiece(_ bytes: [UInt8]) -> Bool {
        guard streamIsOpen, unsent < Self.streamHighWater else { return false }
        writer.writePiece(bytes, hasLength: streamHasLength, into: &output)
        server.activate(self)
        return true
    }

    func endStream() {
        guard streamIsOpen else { return }
        streamIsOpen = false
        writer.end(hasLength: streamHasLength, into: &output)
        finish(stays: staysAfterStream)
    }

    /// Ends a request with a hang-up instead of a normal response. Some modes still send all or part of the response.
    func hangUp(_ manner: HangUp, _ response: Response = Response()) {
        switch manner {
        case .reset:
            reset()
        case .answerAndClose:
            _ = writer.write(response, into: &output)
            finish(stays: false)
        case .garbage(let bytes):
            output += bytes
            finish(stays: false)
        case .emptyReply:
            finish(stays: false)
        case .truncated(let count), .resetWithin(let count):
            _ = writer.write(response, into: &output)
            output.removeLast(min(output.count, max(0, response.body.count - max(0, count))))
            finish(stays: false)
            if case .resetWithin = manner {
                ending = .reset
            }
        }
    }

    private func finish(stays: Bool) {
        outstanding = 0
        if life == .abandoned {
            return close()
        }

        isBetweenRequests = parser.isIdle
        waitingSince = server.loop.now

        if !stays {
            ending = framing.mustClose ? .linger : .close
        }

        server.activate(self)
    }

    // MARK: Sending and closing

    /// Sends as much output as the socket accepts. The rest follows once the client has read.
    func flush() {
        guard life == .open else { return }

        do throws(SystemError) {
            guard try sendOutput() else { return }
        } catch {
            if !error.isWouldBlock {
                die()
            }
            return
        }

        if output.capacity > 2048 {
            output = []
        } else {
            output.removeAll(keepingCapacity: true)
        }

        end()
        if life == .open && outstanding == 0 && (isHeldBack || canRead) {
            server.loop.later { [weak self] in self?.resume() }
        }
    }

    /// Returns true if everything has been sent.
    private func sendOutput() throws(SystemError) -> Bool {
        if let secure {
            secure.send(output)
            output.removeAll(keepingCapacity: true)
            if ending == .close || ending == .linger {
                secure.sendCloseNotify()
            }
            return try secure.flush(to: descriptor)
        }

        while sent < output.count {
            sent += try Sockets.send(descriptor, output, from: sent)
        }

        sent = 0
        return true
    }

    /// Resumes input that was deferred until the output drained, or to let other connections run.
    private func resume() {
        goOn()
        if life == .open {
            server.activate(self)
        }
    }

    private func end() {
        switch ending {
        case .none:
            return
        case .close:
            close()
        case .linger:
            if inputHasEnded {
                return close()
            }
            Sockets.endOutput(descriptor)
            life = .lingering
            server.loop.schedule(after: Self.lingerTime) { [weak self] in self?.close() }
            read()
        case .reset:
            server.loop.schedule(after: Self.resetDelay) { [weak self] in self?.reset() }
        }
    }

    /// Closes a broken connection, and reports the hang-up.
    private func die() {
        if outstanding != 0, answersAfterHangUp || server.service.clientHungUp(id), !streamIsOpen {
            life = .abandoned
            server.loop.close(descriptor)
            return
        }

        outstanding = 0
        close()
    }

    /// Closes the connection immediately, with a RST.
    func reset() {
        if life == .closed {
            return
        }

        outstanding = 0
        if life != .abandoned {
            Sockets.resetOnClose(descriptor)
        }

        close()
    }

    private func close() {
        if life == .closed {
            return
        }
        if life != .abandoned {
            server.loop.close(descriptor)
        }

        life = .closed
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
