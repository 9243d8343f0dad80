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

    var output: [UInt8] = []
    private(set) var closeMode = CloseMode.none
    /// The request that has no complete response yet.
    private(set) var request: Request?
    private(set) var isHandlingRequest = false
    private(set) var hasInputEnded = false

    private var parser: RequestParser
    private var framing = MessageFraming()
    private var stream: (hasLength: Bool, keepsAlive: Bool)?
    /// True if the handler knows that the client has hung up, and will still respond.
    private var respondsAfterHangUp = false
    /// The time since which the server has been waiting for the rest of a request, or for the next request.
    private var waitingSince: Instant
    private var isBetweenRequests = false

    init(client: String, maxHeadBytes: Int, now: Instant) {
        parser = RequestParser(remoteAddress: client, maxHeadBytes: maxHeadBytes)
        waitingSince = now
    }

    var bufferedCount: Int { parser.bufferedCount }
    var isStreaming: Bool { stream != nil }
    var acceptsRequest: Bool { !isHandlingRequest && closeMode == .none }

    // MARK: Requests

    func receive(_ bytes: UnsafeRawBufferPointer, now: Instant) {
        if isBetweenRequests {
            isBetweenRequests = false
            waitingSince = now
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
            case .needsMore:
                closeMode = hasInputEnded ? .close : .none
                return nil
            case .sendContinue:
                output.append("HTTP/1.1 100 Continue\r\n\r\n")
            case .rejected(let error):
                close(.linger, after: error.bytes)
            case .request(let request, let framing):
                self.request = request
                self.framing = framing
                isHandlingRequest = true
                respondsAfterHangUp = false
                return request
            }
        }

        return nil
    }

    /// Returns the time at which the connection must be closed because the client is too slow; nil during a request.
    func readDeadline(_ timeouts: ReadTimeouts) -> Instant? {
        guard !isHandlingRequest else { return nil }
        let limit = isBetweenRequests ? timeouts.idle : parser.isReadingHead ? timeouts.head : timeouts.request
        return waitingSince + limit
    }

    /// Handles a client that will send nothing more. The connection closes unless its request still gets a response.
    ///
    /// - Parameter notify: called at most once for each request. Returns true if the handler will respond.
    func clientHungUp(notify: () -> Bool) {
        guard isHandlingRequest, !respondsAfterHangUp else { return }

        respondsAfterHangUp = notify()
        if !respondsAfterHangUp {
            close(.close)
        }
    }

    // MARK: Responses

    /// - Parameter date: the value of the `Date` header.
    func respond(_ response: Response, date: [UInt8], now: Instant) {
        finish(keepsAlive: writer(date).write(response, into: &output), now: now)
    }

    /// Sends the head of a streamed response. The body follows in chunks.
    func beginStream(_ head: Response, date: [UInt8]) {
        if stream == nil {
            stream = (head.headers[.contentLength] != nil, writer(date).begin(head, into: &output))
        }
    }

    func sendChunk(_ bytes: [UInt8]) {
        if let stream {
            writer().writePiece(bytes, hasLength: stream.hasLength, into: &output)
        }
    }

    func endStream(now: Instant) {
        if let stream = stream.take() {
            writer().end(hasLength: stream.hasLength, into: &output)
            finish(keepsAlive: stream.keepsAlive, now: now)
        }
    }

    /// Ends a request with a hang-up instead of a normal response. Some modes still send all or part of the response.
    func hangUp(_ mode: HangUp, _ response: Response, date: [UInt8], now: Instant) {
        switch mode {
        case .reset, .emptyReply:
            break
        case .respondAndClose:
            _ = writer(date).write(response, into: &output)
        case .garbage(let bytes):
            output += bytes
        case .truncated(let count), .resetWithin(let count):
            _ = writer(date).write(response, cutAfter: max(0, count), into: &output)
        }

        finish(keepsAlive: false, now: now)
        switch mode {
        case .reset, .resetWithin: closeMode = .reset
        default: break
        }
    }

    /// Drops the current request, and accepts no more.
    func close(_ mode: CloseMode, after lastBytes: [UInt8] = []) {
        output += lastBytes
        endRequest()
        closeMode = mode
    }

    private func writer(_ date: [UInt8] = []) -> ResponseWriter {
        ResponseWriter(framing: framing, date: date)
    }

    private func endRequest() {
        request = nil
        isHandlingRequest = false
    }

    private func finish(keepsAlive: Bool, now: Instant) {
        endRequest()
        isBetweenRequests = parser.isIdle
        waitingSince = now

        if !keepsAlive {
            closeMode = framing.mustClose ? .linger : .close
        }
    }
}
