// SPDX-License-Identifier: MIT

/// Sends an HTTP request on a task's connection and reads the response, with the errors of Go's client.
///
/// Probes, relays and fetches use it. The task owns the exchange, and must finish its run when the exchange has ended.
final class HTTPExchange {
    enum Event {
        /// A part of the final response's body.
        case body([UInt8])
        case finished(ResponseHead)
        /// The exchange has ended with an error. If there is a `head`, only the body is incomplete.
        case failed(String)
    }

    /// The latest request, after any redirects; nil for a relayed request.
    private(set) var request: HTTPProbeRequest?
    /// The head of the final response, once it has arrived.
    private(set) var head: ResponseHead?

    private let run: any TaskContext
    private let tls: ProbeTLS?
    private let followsRedirects: Bool
    private let onEvent: (Event) -> Void
    private var parser = ResponseParser(isHead: false)
    private var redirects = 0
    /// The `Location` of a redirect that exceeded the limit. Go reports it instead of the URL.
    private var rejectedLocation: String?

    /// Go's client gives up at the tenth redirect.
    private static var maxRedirects: Int { 10 }
    /// The timeout of the dialer in Go's default transport.
    private static var dialTimeout: Duration { .seconds(30) }

    /// - Parameter tls: the settings for `https` URLs.
    init(_ run: any TaskContext, tls: ProbeTLS?, followsRedirects: Bool, onEvent: @escaping (Event) -> Void) {
        self.run = run
        self.tls = tls
        self.followsRedirects = followsRedirects
        self.onEvent = onEvent
    }

    /// True if Go's client would decompress the body.
    var isCompressed: Bool {
        request?.requestsGzip == true && head?.headers[.contentEncoding]?.equalsIgnoringASCIICase("gzip") == true
    }

    /// Returns an error message with the method and the URL in front, as in Go's `url.Error`.
    func requestError(_ message: String) -> String {
        guard let request else { return message }
        return "\(request.verb) \(GoQuote.quote(rejectedLocation ?? request.url.text)): \(message)"
    }

    func send(_ request: HTTPProbeRequest) {
        self.request = request
        if let message = request.validationError {
            return fail(message)
        }

        send(request.bytes, to: request.url, host: request.host, isHead: request.method == "HEAD")
    }

    func send(_ request: RelayRequest) {
        send(request.bytes, to: request.url, host: request.host, isHead: request.method == .head)
    }

    /// - Parameter bytes: returns the request with a prefix for its target, and with further header lines.
    private func send(_ bytes: (String, String) -> [UInt8], to url: ClientURL, host: String, isHead: Bool) {
        parser = ResponseParser(isHead: isHead)
        let usesTLS = url.scheme == "https"
        let handshake: ProxyHandshake?
        do throws(IOError) {
            let proxy = try HTTPProxy.configured(for: url.dialAddress, usesTLS: usesTLS, run.environment)
            handshake = proxy.map { ProxyHandshake($0, as: .http) }
        } catch {
            return fail(error.message)
        }

        // Plain HTTP needs no tunnel: the proxy gets the request itself, with the whole URL.
        if let handshake, !usesTLS {
            let request = bytes("http://" + host, handshake.proxy.authorizationLine)
            return run.connect(
                Dial(address: handshake.proxy.address, timeout: Self.dialTimeout, firstBytes: request),
                failed: { [self] in fail(handshake.dialError($0)) }
            ) { [weak self] in self?.handle($0) }
        }

        let dial = Dial(
            address: url.dialAddress,
            timeout: Self.dialTimeout,
            tls: usesTLS ? tls : nil,
            proxy: handshake,
            firstBytes: bytes("", "")
        )
        run.connect(dial, failed: fail) { [weak self] in self?.handle($0) }
    }

    private func handle(_ event: SocketStream.Event) {
        switch event {
        case .ready:
            return
        case .received(let bytes):
            parser.feed(bytes)
        case .ended:
            parser.end()
        case .failed(let message):
            return fail(run.gotPlainHTTP ? "http: server gave HTTP response to HTTPS client" : message)
        }

        while run.hasConnection {
            switch parser.next() {
            case .needsMore:
                return
            case .head(let head):
                receive(head)
            case .body(let bytes):
                onEvent(.body(bytes))
            case .finished:
                guard let head else { return fail("EOF") }
                return onEvent(.finished(head))
            case .failed(let message):
                let isBrokenHead = head == nil && message != "EOF"
                return fail(isBrokenHead ? "net/http: HTTP/1.x transport connection broken: \(message)" : message)
            }
        }
    }

    private func receive(_ head: ResponseHead) {
        do throws(FormatError) {
            guard followsRedirects, let next = try request?.redirected(by: head) else {
                self.head = head
                return
            }

            run.closeConnection()
            redirects += 1
            guard redirects < Self.maxRedirects else {
                rejectedLocation = head.headers[.location]
                return fail("stopped after \(Self.maxRedirects) redirects")
            }

            send(next)
        } catch {
            let location = GoQuote.quote(head.headers[.location] ?? "")
            fail("failed to parse Location header \(location): parse \(location): \(error.message)")
        }
    }

    private func fail(_ message: String) {
        onEvent(.failed(message))
    }
}
