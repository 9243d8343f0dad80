// SPDX-License-Identifier: MIT

/// The server's side of an HTTP connection, without I/O. Its owner feeds it bytes, sends its `output`, and then closes
/// the socket as `closeMode` says.
///
/// It yields one request at a time, so responses to pipelined requests are in order.
final class HTTPServerConnection {
    /// The way to close the connection once all output has been sent.
    enum CloseMode {
        case none
        case close
        /// Half-close, and close a little later. If the client is still sending, closing immediately would cause a
        /// reset, and the client could lose the response (Go's `closeWriteAndWait`).
        case linger
        case reset
    }

    private enum State {
        /// No byte has arrived since the last response.
        case idle(since: Instant)
        case reading(since: Instant)
        case handling(Exchange)
        case streaming(Exchange, hasLength: Bool, keepsAlive: Bool)
        case closing(CloseMode)
    }

    /// A request that has no complete response yet.
    private final class Exchange {
        let request: Request
        let framing: MessageFraming
        /// True if the handler knows that the client has hung up, and will still respond.
        var respondsAfterHangUp = false

        init(_ request: Request, _ framing: MessageFraming) {
            self.request = request
            self.framing = framing
        }

        func writer(date: [UInt8] = []) -> ResponseWriter {
            ResponseWriter(framing: framing, date: date)
        }
    }

    var output: [UInt8] = []
    /// The client can end its input in any state.
    private(set) var hasInputEnded = false
    private var state: State
    private var parser: RequestParser

    init(client: String, maxHeadBytes: Int, now: Instant) {
        parser = RequestParser(remoteAddress: client, maxHeadBytes: maxHeadBytes)
        state = .reading(since: now)
    }

    var bufferedCount: Int { parser.bufferedCount }
    /// The request that has no complete response yet.
    var request: Request? { exchange?.request }
    var isHandlingRequest: Bool { exchange != nil }

    /// The time at which an incomplete request has begun. For the first request, that is when the client has connected.
    var readingSince: Instant? {
        if case .reading(let since) = state { since } else { nil }
    }

    var isStreaming: Bool {
        if case .streaming = state { true } else { false }
    }

    var closeMode: CloseMode {
        if case .closing(let mode) = state { mode } else { .none }
    }

    var acceptsRequest: Bool {
        switch state {
        case .idle, .reading: true
        case .handling, .streaming, .closing: false
        }
    }

    private var exchange: Exchange? {
        switch state {
        case .handling(let exchange), .streaming(let exchange, _, _): exchange
        case .idle, .reading, .closing: nil
        }
    }

    // MARK: Requests

    func receive(_ bytes: UnsafeRawBufferPointer, now: Instant) {
        if case .idle = state {
            state = .reading(since: now)
        }
        parser.feed(bytes)
    }

    func endInput() {
        hasInputEnded = true
        parser.end()
    }

    /// Returns the next request if it is complete, and the previous one has its response.
    func nextRequest(bodyLimit: (RequestHead) -> Int) -> Request? {
        while acceptsRequest {
            switch parser.next(bodyLimit: bodyLimit) {
            case .needsMore where hasInputEnded:
                close(.close)
            case .needsMore:
                return nil
            case .sendContinue:
                output.append("HTTP/1.1 100 Continue\r\n\r\n")
            case .rejected(let error):
                close(.linger, after: error.bytes)
            case .request(let request, let framing):
                state = .handling(Exchange(request, framing))
                return request
            }
        }
        return nil
    }

    /// Returns the time at which the connection must be closed because the client is too slow; nil unless the server
    /// waits for a request.
    func readDeadline(_ timeouts: ReadTimeouts) -> Instant? {
        switch state {
        case .idle(let since): since + timeouts.idle
        case .reading(let since): since + (parser.isReadingHead ? timeouts.head : timeouts.request)
        case .handling, .streaming, .closing: nil
        }
    }

    /// Handles a client that will send nothing more. The connection closes unless its request still gets a response.
    ///
    /// - Parameter notify: called at most once for each request. Returns true if the handler will respond.
    func clientHungUp(notify: () -> Bool) {
        guard let exchange, !exchange.respondsAfterHangUp else { return }

        exchange.respondsAfterHangUp = notify()
        if !exchange.respondsAfterHangUp {
            close(.close)
        }
    }

    // MARK: Responses

    /// - Parameter date: the value of the `Date` header.
    func respond(_ response: Response, date: [UInt8], now: Instant) {
        guard let exchange else { return assertionFailure("a response in the state \(state)") }
        // A second head would corrupt the stream's body.
        guard !isStreaming else { return close(.close) }

        finish(exchange, keepsAlive: exchange.writer(date: date).write(response, into: &output), now: now)
    }

    /// Sends the head of a streamed response, unless one has been sent. The body follows in chunks.
    func beginStream(_ head: Response, date: [UInt8]) {
        assert(isHandlingRequest, "a stream in the state \(state)")
        guard case .handling(let exchange) = state else { return }

        let keepsAlive = exchange.writer(date: date).begin(head, into: &output)
        state = .streaming(exchange, hasLength: head.headers[.contentLength] != nil, keepsAlive: keepsAlive)
    }

    func sendChunk(_ bytes: [UInt8]) {
        if case .streaming(let exchange, let hasLength, _) = state {
            exchange.writer().writePiece(bytes, hasLength: hasLength, into: &output)
        }
    }

    func endStream(now: Instant) {
        if case .streaming(let exchange, let hasLength, let keepsAlive) = state {
            exchange.writer().end(hasLength: hasLength, into: &output)
            finish(exchange, keepsAlive: keepsAlive, now: now)
        }
    }

    /// Ends a request with a hang-up instead of a normal response. Some modes still send all or part of the response.
    func hangUp(_ mode: HangUp, _ response: Response, date: [UInt8], now: Instant) {
        guard let exchange else { return assertionFailure("a hang-up in the state \(state)") }

        switch mode {
        case .reset, .emptyReply:
            break
        case .respondAndClose:
            _ = exchange.writer(date: date).write(response, into: &output)
        case .garbage(let bytes):
            output += bytes
        case .truncated(let count), .resetWithin(let count):
            _ = exchange.writer(date: date).write(response, cutAfter: max(0, count), into: &output)
        }

        switch mode {
        case .reset, .resetWithin: close(.reset)
        default: finish(exchange, keepsAlive: false, now: now)
        }
    }

    /// Drops the current request, and accepts no more.
    func close(_ mode: CloseMode, after lastBytes: [UInt8] = []) {
        assert(mode != .none)
        output += lastBytes
        state = .closing(mode)
    }

    private func finish(_ exchange: Exchange, keepsAlive: Bool, now: Instant) {
        if keepsAlive {
            state = parser.isIdle ? .idle(since: now) : .reading(since: now)
        } else {
            close(exchange.framing.mustClose ? .linger : .close)
        }
    }
}
