// SPDX-License-Identifier: MIT

/// Opens a tunnel through an HTTP proxy with `CONNECT`.
struct ProxyHandshake {
    /// The Go library whose request and error messages to use.
    enum Client {
        case http, grpc
    }

    enum Outcome: Equatable {
        /// The associated value is what the target has already sent.
        case established([UInt8])
        case failed(String)
    }

    let proxy: HTTPProxy
    private let client: Client
    private var parser = ResponseParser(isHead: false)
    /// The proxy's error response so far, which gRPC quotes.
    private var rejection: [UInt8] = []

    private static let maxRejectionSize = 64 << 10

    init(_ proxy: HTTPProxy, as client: Client) {
        self.proxy = proxy
        self.client = client
    }

    func request(to target: String) -> [UInt8] {
        switch client {
        case .http: proxy.connectRequest(to: target)
        case .grpc: proxy.connectRequest(to: target, userAgent: GRPCHealth.userAgent)
        }
    }

    /// Returns the error message for a proxy that is unreachable.
    func dialError(_ message: String) -> String {
        client == .http ? "proxyconnect tcp: " + message : message
    }

    /// Returns nil while the proxy's response is incomplete.
    mutating func handle(_ event: SocketStream.Event) -> Outcome? {
        switch event {
        case .ready: return nil
        case .received(let bytes): parser.feed(bytes)
        case .ended: parser.end()
        case .failed(let message): return readFailure(message)
        }

        while true {
            switch parser.next() {
            case .needsMore:
                return nil
            case .head(let head) where head.code == 200:
                return .established(parser.buffer)
            case .head(let head) where client == .http:
                let reason = head.status.split(separator: " ", maxSplits: 1).dropFirst().first
                return .failed(String(reason ?? "unknown status code"))
            case .head(let head):
                let fields = head.headers.fields.map { "\($0.name.name): \($0.value)\r\n" }.sorted().joined()
                rejection = Array("HTTP/1.1 \(head.status)\r\n\(fields)\r\n".utf8)
            case .body(let bytes) where rejection.count < Self.maxRejectionSize:
                rejection += bytes
            case .body, .finished:
                let response = GoQuote.quote(String(decoding: rejection, as: UTF8.self))
                return .failed("failed to do connect handshake, response: " + response)
            case .failed(let message):
                return readFailure(message == "EOF" ? "unexpected EOF" : message)
            }
        }
    }

    private func readFailure(_ message: String) -> Outcome {
        .failed(client == .grpc ? "reading server HTTP response: " + message : message)
    }
}
