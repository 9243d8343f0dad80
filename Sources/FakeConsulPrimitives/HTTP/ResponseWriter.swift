// SPDX-License-Identifier: MIT

/// Writes responses as bytes, and decides like Go whether the connection can serve another request.
package struct ResponseWriter {
    let framing: MessageFraming
    /// The value of the `Date` header.
    let date: [UInt8]

    package init(framing: MessageFraming, date: [UInt8]) {
        self.framing = framing
        self.date = date
    }

    /// Appends a whole response to `output`. Returns whether the connection stays open.
    ///
    /// - Parameter limit: the number of body bytes after which the response is cut off.
    package func write(_ response: Response, cutAfter limit: Int = .max, into output: inout [UInt8]) -> Bool {
        let length = response.body.count
        // Reserve only for an empty buffer: reserving the exact size each time would copy the queued responses.
        if output.isEmpty {
            output.reserveCapacity(length + 512)
        }

        if !response.hasKnownLength && allowsBody(response.status) {
            let keepsAlive = begin(response, into: &output)
            writePiece(response.body, cutAfter: limit, into: &output)
            if limit >= length {
                end(into: &output)
            }
            return keepsAlive
        }

        let keepsAlive = writeHead(response, isDelimited: true, into: &output)
        if allowsBody(response.status) && response.headers[.contentLength] == nil && (!isHead || length > 0) {
            output.append("Content-Length: ")
            output.append(decimal: length)
            output.append("\r\n")
        }

        output.append("\r\n")
        if !isHead && allowsBody(response.status) {
            output.append(contentsOf: response.body.prefix(limit))
        }

        return keepsAlive
    }

    /// Appends the head of a streamed response. The body is chunked, unless the head has a `Content-Length` or the
    /// client speaks HTTP/1.0. Returns whether the connection stays open after the body.
    package func begin(_ response: Response, into output: inout [UInt8]) -> Bool {
        let hasLength = response.headers[.contentLength] != nil
        var head = response
        head.headers[.transferEncoding] = nil
        let keepsAlive = writeHead(head, isDelimited: hasLength, into: &output)
        if isChunked && !hasLength && !isHead {
            output.append("Transfer-Encoding: chunked\r\n")
        }

        output.append("\r\n")
        return keepsAlive
    }

    package func writePiece(
        _ bytes: [UInt8],
        hasLength: Bool = false,
        cutAfter limit: Int = .max,
        into output: inout [UInt8]
    ) {
        guard !bytes.isEmpty, !isHead else { return }

        if isChunked && !hasLength {
            output.append(contentsOf: String(bytes.count, radix: 16).utf8)
            output.append("\r\n")
        }

        output.append(contentsOf: bytes.prefix(limit))
        if isChunked && !hasLength && limit >= bytes.count {
            output.append("\r\n")
        }
    }

    package func end(hasLength: Bool = false, into output: inout [UInt8]) {
        if isChunked && !hasLength && !isHead {
            output.append("0\r\n\r\n")
        }
    }

    private var isHead: Bool { framing.method == .head }

    /// False for HTTP/1.0, which has no chunked encoding. There, closing the connection ends a body of unknown length.
    private var isChunked: Bool { framing.isHTTP11 }

    private func allowsBody(_ status: HTTPStatus) -> Bool {
        status.code >= 200 && status.code != 204 && status.code != 304
    }

    private func writeHead(_ response: Response, isDelimited: Bool, into output: inout [UInt8]) -> Bool {
        writeStatusLine(response.status, into: &output)
        var handlerCloses = false
        var handlerSetsDate = false
        response.headers.forEach { name, value in
            if name == "Connection" {
                handlerCloses = handlerCloses || value.equalsIgnoringASCIICase("close")
            }
            if name == "Date" {
                handlerSetsDate = true
            }

            Self.writeField(name, value, into: &output)
        }

        if !handlerSetsDate {
            output.append("Date: ")
            output.append(contentsOf: date)
            output.append("\r\n")
        }

        let keeps10 = framing.wantsHTTP10KeepAlive && (isDelimited || isHead)
        let closes = framing.mustClose || framing.wantsClose || handlerCloses || (!framing.isHTTP11 && !keeps10)
        if closes {
            if !handlerCloses && (framing.isHTTP11 || framing.mustClose) {
                output.append("Connection: close\r\n")
            }
        } else if keeps10 {
            output.append("Connection: keep-alive\r\n")
        }

        return !closes
    }

    private func writeStatusLine(_ status: HTTPStatus, into output: inout [UInt8]) {
        if status == .ok && framing.isHTTP11 {
            output.append("HTTP/1.1 200 OK\r\n")
            return
        }

        output.append(framing.isHTTP11 ? "HTTP/1.1 " : "HTTP/1.0 ")
        output.append(decimal: status.code)
        output.append(" ")

        if let reason = status.reason {
            output.append(reason)
        } else {
            output.append("status code ")
            output.append(decimal: status.code)
        }

        output.append("\r\n")
    }

    /// Writes a header field. Like Go, it replaces line breaks with spaces, which prevents header injection.
    private static func writeField(_ name: String, _ value: String, into output: inout [UInt8]) {
        output.append(contentsOf: name.utf8)
        output.append(": ")
        let start = output.count
        output.append(contentsOf: value.utf8)

        for index in start..<output.count where output[index] == 0x0d || output[index] == 0x0a {
            output[index] = 0x20
        }

        output.append("\r\n")
    }
}
