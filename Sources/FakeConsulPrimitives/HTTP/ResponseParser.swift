// SPDX-License-Identifier: MIT

package struct ResponseHead: Sendable {
    package let code: Int
    /// The code and reason phrase as sent: `200 OK`.
    package let status: String
    package let headers: HTTPHeaders
}

/// Parses the single response on a client connection, like Go's HTTP client. The body is delivered incrementally.
package struct ResponseParser {
    package enum Output {
        case needsMore
        case head(ResponseHead)
        case body([UInt8])
        case finished
        /// The associated value is Go's error message.
        case failed(String)
    }

    private enum Phase {
        case head
        case fixedBody(left: Int)
        case chunkedBody(ChunkedDecoder)
        case bodyUntilClose, finished
    }

    private static let maxHeadLength = 1 << 20
    private let isHead: Bool
    private var phase = Phase.head
    /// The bytes that have not been parsed yet.
    package private(set) var buffer: [UInt8] = []
    private var scanned = 0
    private var inputHasEnded = false
    private var sawByte = false

    /// - Parameter isHead: true for a HEAD request, whose response has no body.
    package init(isHead: Bool) {
        self.isHead = isHead
    }

    package mutating func feed(_ bytes: some Sequence<UInt8>) {
        buffer.append(contentsOf: bytes)
        sawByte = sawByte || !buffer.isEmpty
    }

    package mutating func end() {
        inputHasEnded = true
    }

    package mutating func next() -> Output {
        switch phase {
        case .head:
            return readHead()
        case .fixedBody(let left):
            return readFixedBody(left)
        case .chunkedBody(let decoder):
            return readChunks(decoder)
        case .bodyUntilClose:
            if !buffer.isEmpty {
                return takeBody(buffer.count)
            }
            if inputHasEnded {
                phase = .finished
            }
            return inputHasEnded ? .finished : .needsMore
        case .finished:
            return .finished
        }
    }

    private mutating func readHead() -> Output {
        guard let end = headEnd() else {
            if buffer.count > Self.maxHeadLength {
                return .failed("server response headers exceeded limit; aborted")
            }
            guard inputHasEnded else { return .needsMore }
            return .failed(sawByte ? "unexpected EOF" : "EOF")
        }

        let bytes = Array(buffer[..<end])
        buffer.removeSubrange(..<end)
        scanned = 0

        do throws(FormatError) {
            let (head, fields) = try Self.parse(bytes)
            // An interim response. The final one follows.
            if head.code >= 100 && head.code < 200 && head.code != 101 {
                return readHead()
            }

            phase = body(of: head, fields)
            return .head(head)
        } catch {
            return .failed(error.message)
        }
    }

    private mutating func headEnd() -> Int? {
        let start = max(0, scanned - 3)
        scanned = buffer.count
        var index = start
        while index + 1 < buffer.count {
            if buffer[index] == 0x0a {
                if buffer[index + 1] == 0x0a {
                    return index + 2
                }
                if index + 2 < buffer.count, buffer[index + 1] == 0x0d, buffer[index + 2] == 0x0a {
                    return index + 3
                }
            }

            index += 1
        }

        return nil
    }

    private static func parse(_ bytes: [UInt8]) throws(FormatError) -> (ResponseHead, FieldSection) {
        let lineEnd = bytes.firstIndex(of: 0x0a) ?? bytes.count
        var line = String(decoding: bytes[..<lineEnd], as: UTF8.self)
        if line.utf8.last == 0x0d {
            line = String(decoding: line.utf8.dropLast(), as: UTF8.self)
        }

        let parts = line.split(separator: " ", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2 else { throw FormatError("malformed HTTP response \"\(line)\"") }

        let status = String(parts[1].drop { $0 == " " })
        let code = status.prefix { $0 != " " }
        guard code.utf8.count == 3, let number = Int(code), number >= 0 else {
            throw FormatError("malformed HTTP status code \"\(code)\"")
        }
        guard Array(parts[0].utf8).withUnsafeBufferPointer({ RequestLine.version($0) != nil }) else {
            throw FormatError("malformed HTTP version \"\(parts[0])\"")
        }

        let fields = bytes.withUnsafeBufferPointer { all in
            try? FieldSection(all.part(min(lineEnd + 1, all.count)..<all.count))
        }
        guard let fields else { throw FormatError("malformed MIME header line") }
        return (ResponseHead(code: number, status: status, headers: fields.headers), fields)
    }

    private func body(of head: ResponseHead, _ fields: FieldSection) -> Phase {
        if isHead || head.code == 204 || head.code == 304 || head.code < 200 {
            return .finished
        }
        if fields.isChunked {
            return .chunkedBody(ChunkedDecoder())
        }
        if let length = fields.length {
            return length == 0 ? .finished : .fixedBody(left: length)
        }

        return .bodyUntilClose
    }

    private mutating func readFixedBody(_ left: Int) -> Output {
        if buffer.isEmpty {
            return inputHasEnded ? .failed("unexpected EOF") : .needsMore
        }
        let taken = min(left, buffer.count)
        phase = taken == left ? .finished : .fixedBody(left: left - taken)
        return takeBody(taken)
    }

    private mutating func readChunks(_ decoder: ChunkedDecoder) -> Output {
        var decoder = decoder
        var position = 0
        var body: [UInt8] = []
        let progress = decoder.read(buffer, from: &position, into: &body)
        buffer.removeSubrange(..<position)

        switch progress {
        case .finished: phase = .finished
        case .needsMore: phase = .chunkedBody(decoder)
        case .failed(let failure): return .failed(failure.rawValue)
        }

        if !body.isEmpty {
            return .body(body)
        }
        if progress == .finished {
            return .finished
        }

        return inputHasEnded ? .failed("unexpected EOF") : .needsMore
    }

    private mutating func takeBody(_ count: Int) -> Output {
        let body = Array(buffer.prefix(count))
        buffer.removeSubrange(..<count)
        return .body(body)
    }
}
