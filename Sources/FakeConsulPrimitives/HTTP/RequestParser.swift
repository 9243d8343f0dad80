// SPDX-License-Identifier: MIT

/// Parses the requests of one connection. Input can arrive in pieces of any size.
///
/// It accepts and rejects the same requests as the server of Go's `net/http` 1.20. It buffers at most one head and one
/// body: the caller sets a limit for each body, and does not feed more input while a response is pending.
package struct RequestParser {
    package enum Output {
        /// Feed more bytes.
        case needsMore
        /// Send `100 Continue`, then call `next` again.
        case sendContinue
        case request(Request, MessageFraming)
        /// Reject the request. The parser returns nothing more for this connection.
        case rejected(HTTPProtocolError)
    }

    /// The maximum size of an unread body that is drained to keep the connection alive (Go's
    /// `maxPostHandlerReadBytes`).
    static let discardLimit = 256 << 10

    private enum Phase {
        case head
        case fixedBody(RequestHead, left: Int)
        case chunkedBody(RequestHead, ChunkedDecoder, limit: Int)
        case closed
    }

    let remoteAddress: String
    private let headLimit: Int
    private var phase = Phase.head
    private var buffer: [UInt8] = []
    /// The start of the unread bytes in `buffer`.
    private var position = 0
    /// The position up to which `buffer` was searched for the end of the head.
    private var scanned = 0
    /// The end of the request line, once the search has passed it.
    private var requestLineEnd: Int?
    private var requestLineIsChecked = false
    private var body: [UInt8] = []
    private var inputHasEnded = false
    private var lastMethodWasPost = false
    /// The `User-Agent` of the connection's first request.
    private var userAgent: String?

    /// - Parameter maxHeadBytes: Consul's `http_config.max_header_bytes`; zero or less for Go's default. Like Go, the
    /// parser allows 4096 bytes more.
    package init(remoteAddress: String = "", maxHeadBytes: Int = 0) {
        self.remoteAddress = remoteAddress
        headLimit = (maxHeadBytes > 0 ? min(maxHeadBytes, 1 << 28) : 1 << 20) + 4096
    }

    package var bufferedCount: Int { buffer.count - position }

    /// True if no byte of the next request has arrived.
    package var isIdle: Bool {
        if case .head = phase {
            bufferedCount == 0
        } else {
            false
        }
    }

    package var isReadingHead: Bool {
        if case .head = phase {
            true
        } else {
            false
        }
    }

    package mutating func feed(_ bytes: UnsafeRawBufferPointer) {
        if case .closed = phase {
            return
        }
        buffer.append(contentsOf: bytes)
    }

    package mutating func end() {
        inputHasEnded = true
    }

    /// Returns the next step for the caller. `bodyLimit` returns the maximum length of a request's body.
    package mutating func next(bodyLimit: (RequestHead) -> Int) -> Output {
        while true {
            switch phase {
            case .head:
                if let output = readHead(bodyLimit) {
                    return output
                }
            case .fixedBody(let head, let left):
                return readFixedBody(head, left)
            case .chunkedBody(let head, let decoder, let limit):
                return readChunks(head, decoder, limit)
            case .closed:
                return .needsMore
            }
        }
    }

    /// Returns nil if a body follows.
    private mutating func readHead(_ bodyLimit: (RequestHead) -> Int) -> Output? {
        skipLeadingLineEnds()
        guard let end = headEnd() else { return rejectUnfinishedHead() }

        if end - position > headLimit {
            return reject(.headTooLarge)
        }

        var head: RequestHead
        do throws(HTTPProtocolError) {
            head = try parsedHead(upTo: end)
        } catch {
            return reject(error)
        }

        let userAgent = userAgent ?? head.request.headers[.userAgent] ?? ""
        self.userAgent = userAgent
        head.request.userAgent = userAgent
        consume(upTo: end)
        lastMethodWasPost = head.request.method == .post
        return begin(head, bodyLimit)
    }

    private func parsedHead(upTo end: Int) throws(HTTPProtocolError) -> RequestHead {
        try buffer.withUnsafeBufferPointer { (bytes) throws(HTTPProtocolError) in
            try RequestHead(bytes.part(position..<end), remoteAddress: remoteAddress)
        }
    }

    /// Skips up to four bytes of line breaks after a POST, which some old clients send (Go's `numLeadingCRorLF`).
    private mutating func skipLeadingLineEnds() {
        guard lastMethodWasPost, scanned == position, bufferedCount > 0 else { return }

        var skipped = 0
        while skipped < 4, position < buffer.count, buffer[position] == 0x0d || buffer[position] == 0x0a {
            position += 1
            skipped += 1
        }

        scanned = position
        if position < buffer.count {
            lastMethodWasPost = false
        }
    }

    /// Returns the offset after the empty line that ends the head, or nil if it has not arrived.
    private mutating func headEnd() -> Int? {
        buffer.withUnsafeBufferPointer { bytes in
            var index = max(scanned, position)
            while index < bytes.count {
                if bytes[index] == 0x0a {
                    if requestLineEnd == nil {
                        requestLineEnd = index
                    }
                    if index + 1 == bytes.count {
                        break
                    }
                    if bytes[index + 1] == 0x0a {
                        return index + 2
                    }

                    if bytes[index + 1] == 0x0d {
                        if index + 2 == bytes.count {
                            break
                        }
                        if bytes[index + 2] == 0x0a {
                            return index + 3
                        }
                    }
                }

                index += 1
            }

            scanned = index
            return nil
        }
    }

    /// Rejects an incomplete head that can no longer become valid.
    private mutating func rejectUnfinishedHead() -> Output {
        if bufferedCount > headLimit {
            return reject(.headTooLarge)
        }

        if inputHasEnded {
            if bufferedCount > 0 {
                return reject(.malformed)
            }
            phase = .closed
            return .needsMore
        }

        if !requestLineIsChecked, let error = requestLineError() {
            return reject(error)
        }

        return .needsMore
    }

    private mutating func requestLineError() -> HTTPProtocolError? {
        guard let end = requestLineEnd else { return nil }

        requestLineIsChecked = true
        return buffer.withUnsafeBufferPointer { bytes in
            do throws(HTTPProtocolError) {
                _ = try RequestLine(bytes.part(position..<end))
            } catch {
                return error
            }
            return nil
        }
    }

    /// Decides how to handle the body. Returns nil to continue with reading it.
    private mutating func begin(_ head: RequestHead, _ bodyLimit: (RequestHead) -> Int) -> Output? {
        var head = head
        switch head.framing.body {
        case .none:
            return .request(head.request, head.framing)
        case .length(let length):
            guard length > bodyLimit(head) else {
                phase = .fixedBody(head, left: length)
                return head.framing.expectsContinue ? .sendContinue : nil
            }
            head.request.bodyError = .declaredTooLong
            if length >= Self.discardLimit || head.framing.expectsContinue {
                return finish(head, closing: true)
            }
            phase = .fixedBody(head, left: length)
            return nil
        case .chunked:
            phase = .chunkedBody(head, ChunkedDecoder(), limit: bodyLimit(head))
            return head.framing.expectsContinue ? .sendContinue : nil
        }
    }

    /// Reads a body of known length. A body that is too long is dropped.
    private mutating func readFixedBody(_ head: RequestHead, _ left: Int) -> Output {
        let isWanted = head.request.bodyError == nil
        if body.isEmpty, isWanted {
            body.reserveCapacity(min(left, 1 << 20))
        }

        let taken = min(left, bufferedCount)
        if isWanted {
            body.append(contentsOf: buffer[position..<position + taken])
        }

        consume(upTo: position + taken)
        if taken == left {
            return finish(head)
        }

        phase = .fixedBody(head, left: left - taken)
        guard inputHasEnded else { return .needsMore }
        return isWanted ? fail(head, .endedEarly) : finish(head, closing: true)
    }

    private mutating func readChunks(
        _ head: RequestHead,
        _ decoder: ChunkedDecoder,
        _ limit: Int
    ) -> Output {
        var decoder = decoder
        var end = position
        let progress = decoder.read(buffer, from: &end, into: &body)
        consume(upTo: end)

        if body.count > limit {
            return fail(head, .tooLong)
        }

        switch progress {
        case .finished:
            return finish(head)
        case .failed(let failure):
            return fail(head, .malformedChunks(failure))
        case .needsMore:
            phase = .chunkedBody(head, decoder, limit: limit)
            return inputHasEnded ? fail(head, .endedEarly) : .needsMore
        }
    }

    private mutating func finish(_ head: RequestHead, closing: Bool = false) -> Output {
        var head = head
        head.request.body = body
        head.framing.mustClose = closing
        body = []
        phase = closing ? .closed : .head

        if closing {
            drop()
        }

        return .request(head.request, head.framing)
    }

    /// Returns the request with its incomplete body. The next request can't be found, so the connection closes.
    private mutating func fail(_ head: RequestHead, _ error: BodyError) -> Output {
        var head = head
        head.request.bodyError = error
        return finish(head, closing: true)
    }

    private mutating func reject(_ error: HTTPProtocolError) -> Output {
        phase = .closed
        drop()
        return .rejected(error)
    }

    private mutating func drop() {
        buffer = []
        position = 0
        scanned = 0
    }

    /// Drops the bytes that were read. It keeps only a small buffer, so that idle connections need little memory.
    private mutating func consume(upTo end: Int) {
        position = end
        requestLineEnd = nil
        requestLineIsChecked = false

        if position == buffer.count {
            if buffer.capacity > 4096 {
                buffer = []
            } else {
                buffer.removeAll(keepingCapacity: true)
            }
            position = 0
        } else if position > 1 << 16 {
            buffer.removeSubrange(0..<position)
            position = 0
        }

        scanned = position
    }
}

/// How long a server waits for a client before it closes the connection, as in Go's `http.Server`.
package struct ReadTimeouts: Sendable, Equatable {
    /// The timeouts for reading a request's head and the whole request. They start at its first byte, or when the
    /// connection opens for the first request.
    package let head, request: Duration
    /// The maximum time between a response and the first byte of the next request.
    package let idle: Duration

    package init(head: Duration, request: Duration, idle: Duration) {
        self.head = head
        self.request = request
        self.idle = idle
    }
}
