// SPDX-License-Identifier: MIT

/// An HTTP request with its whole body, or with the reason why the body is incomplete.
package struct Request: Sendable {
    package var method: HTTPMethod
    /// The path as sent, with percent escapes but without the query.
    package var rawPath: String
    /// The decoded path. It consists of bytes, because KV keys need not be UTF-8.
    package var path: [UInt8]
    /// The query as sent, without the `?`.
    package var rawQuery: String
    package var query: QueryParameters
    package var headers: HTTPHeaders
    package var body: [UInt8]
    /// The client's address as `ip:port`, or `@` for a Unix socket.
    package var remoteAddress: String
    /// The `User-Agent` of the first request on the connection.
    package var userAgent = ""
    /// The body length that the client declared, or -1 for a chunked body. Nil means the length of `body`.
    package var declaredLength: Int?
    /// The reason why `body` is incomplete; nil if it is complete.
    package var bodyError: BodyError?
    /// True if a wire rule hides nodes, services, keys and so on from the request's token.
    package var hidesData = false
    /// True if the request has come over the simulated network, which has applied the faults of its link.
    package var isRouted = false
    /// The application process that has sent the request; nil for all other clients.
    package var sender: Sender?
    /// True if one of a scenario's simulated clients has sent the request.
    package var isSimulated = false

    /// An application process, from one start until its death.
    package struct Sender: Equatable, Sendable {
        package let process: String
        package let incarnation: Int

        package init(process: String, incarnation: Int) {
            self.process = process
            self.incarnation = incarnation
        }
    }

    package init(
        method: HTTPMethod,
        rawPath: String,
        path: [UInt8],
        rawQuery: String,
        query: QueryParameters,
        headers: HTTPHeaders,
        body: [UInt8],
        remoteAddress: String,
        declaredLength: Int? = nil,
        bodyError: BodyError? = nil
    ) {
        self.method = method
        self.rawPath = rawPath
        self.path = path
        self.rawQuery = rawQuery
        self.query = query
        self.headers = headers
        self.body = body
        self.remoteAddress = remoteAddress
        self.declaredLength = declaredLength
        self.bodyError = bodyError
    }

    package var target: String { rawQuery.isEmpty ? rawPath : rawPath + "?" + rawQuery }

    /// The value of Go's `ContentLength`: the declared length of the body, -1 for a chunked body.
    package var contentLength: Int { declaredLength ?? body.count }
}

/// The reason why a body is incomplete. `goMessage` is the error that Go's handlers get when they read it.
package enum BodyError: Equatable, Sendable {
    /// The declared length is above the limit, so the body was not read.
    case declaredTooLong
    /// A chunked body exceeded the limit.
    case tooLong
    /// The client stopped sending before the end.
    case endedEarly
    case malformedChunks(ChunkedDecoder.Failure)

    package var goMessage: String {
        switch self {
        case .declaredTooLong, .tooLong: "http: request body too large"
        case .endedEarly: "unexpected EOF"
        case .malformedChunks(let failure): failure.rawValue
        }
    }
}

extension Request {
    /// Returns a client's address without its port and the brackets of IPv6. An address without a port stays the same.
    package static func host(of client: String) -> Substring {
        guard let colon = client.lastIndex(of: ":") else { return client[...] }
        let host = client[..<colon]
        if host.contains(":"), !host.hasPrefix("[") {
            return client[...]
        }
        return host.hasPrefix("[") && host.hasSuffix("]") ? host.dropFirst().dropLast() : host
    }

    /// Go's own response to the target `*`: an empty 200 for `OPTIONS`, 400 for other methods. Nil for other targets.
    package var asteriskFormResponse: Response? {
        guard rawPath == "*" else { return nil }
        if method == .options {
            return Response()
        }
        return Response(status: .badRequest, headers: HTTPHeaders([(.connection, "close")]))
    }

    /// True if the client waits for `100 Continue` before it sends its body. The parser rejects other expectations.
    package var expectsContinue: Bool { contentLength != 0 && headers[.expect]?.isEmpty == false }

    /// Returns true if Go's server closes the connection after a handler that has read only `count` bytes of the body.
    package func closesConnection(afterReading count: Int) -> Bool {
        let unread = max(contentLength, body.count) - count
        guard unread > 0 else { return false }

        // Without a declared length, Go has to read one byte beyond its limit to notice.
        return expectsContinue || unread >= RequestParser.discardLimit + (contentLength < 0 ? 1 : 0)
    }

    /// The client's token, or an empty string. The precedence is `?token`, `X-Consul-Token`, then `Authorization:
    /// Bearer` (`consul agent/http.go parseToken`).
    package var sentToken: String {
        if let token = query["token"], !token.isEmpty {
            return token
        }
        if let token = headers[.consulToken], !token.isEmpty {
            return token
        }

        return bearerToken ?? ""
    }

    package var bearerToken: String? {
        guard let header = headers[.authorization] else { return nil }
        let parts = header.split(separator: " ", omittingEmptySubsequences: false)
        guard parts.count > 1, parts[0].lowercased() == "bearer" else { return nil }
        return parts.dropFirst().first { !$0.isEmpty }.map(String.init)
    }

    /// The remote address of in-process clients.
    package static let inProcessAddress = "127.0.0.1:0"

    /// Creates a request without a connection, with the same parser as for received bytes. Returns nil if it is
    /// invalid.
    ///
    /// - Parameter target: path and query as in the request line.
    package init?(method: String, target: String, headers: [(name: String, value: String)], body: [UInt8]) {
        var head = "\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n"
        for (name, value) in headers {
            head += "\(name): \(value)\r\n"
        }

        if !body.isEmpty {
            head += "Content-Length: \(body.count)\r\n"
        }

        head += "\r\n"
        var parser = RequestParser(remoteAddress: Self.inProcessAddress)
        (Array(head.utf8) + body).withUnsafeBytes { parser.feed($0) }
        guard case .request(let request, _) = parser.next(bodyLimit: { _ in .max }),
            parser.bufferedCount == 0
        else {
            return nil
        }

        self = request
    }
}

/// Identifies a request from its arrival until its response. A process never reuses an ID.
package struct RequestID: FastHashable, Sendable {
    /// The index of the request's connection in the shell, or the raw value of its `Source`.
    package let slot: Int32
    package let serial: UInt64

    package init(slot: Int32, serial: UInt64) {
        self.slot = slot
        self.serial = serial
    }

    package var digest: UInt64 { UInt64(truncatingIfNeeded: slot) << 40 ^ serial }

    /// The slots of requests without an HTTP connection. Each source counts its own serials, so it needs its own slot.
    package enum Source: Int32, Sendable {
        /// Clients in the same process.
        case driver = -1
        /// The agents' own work.
        case agent = -2
        case dns = -3
        /// Connections that service instances tunnel to external programs.
        case tunnel = -4
        /// Requests that produce or end a failure mode. Their responses are ignored.
        case failureMode = -5
        /// The queries of the watches in the agents' configuration.
        case watch = -6
    }

    package init(_ source: Source, serial: UInt64) {
        self.init(slot: source.rawValue, serial: serial)
    }

    package func isFrom(_ source: Source) -> Bool {
        slot == source.rawValue
    }
}

/// Identifies an address that the shell listens on.
package struct ListenerID: Hashable, Sendable {
    package let number: Int

    package init(_ number: Int) {
        self.number = number
    }

    /// The simulation's control address.
    package static let control = ListenerID(-1)
}

/// The method of a request. Not an enum, because a client may send any token.
package struct HTTPMethod: Equatable, Sendable {
    package let name: String

    package init(_ name: String) {
        self.name = name
    }

    package static let get = HTTPMethod("GET")
    package static let put = HTTPMethod("PUT")
    package static let post = HTTPMethod("POST")
    package static let delete = HTTPMethod("DELETE")
    package static let head = HTTPMethod("HEAD")
    package static let options = HTTPMethod("OPTIONS")
    static let connect = HTTPMethod("CONNECT")
}
