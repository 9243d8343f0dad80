// SPDX-License-Identifier: MIT

/// Sends an HTTP request: 2xx is passing, 429 is a warning, anything else is critical (Consul's `CheckHTTP`).
final class HTTPProbeRun<Run: TaskContext<ProbeResult>>: ExternalTask {
    let run: Run
    private let probe: HTTPProbe
    private let method: String
    private lazy var exchange: HTTPExchange = HTTPExchange(
        run,
        tls: probe.tls,
        followsRedirects: !probe.disablesRedirects
    ) { [weak self] in self?.handle($0) }
    private(set) var body: OutputBuffer
    /// The beginning of a compressed body.
    private var compressed: [UInt8] = []

    /// The number of bytes to read of a compressed body, and to decompress from it.
    private static var maxCompressedSize: Int { 1 << 20 }

    init(_ probe: HTTPProbe, _ outputMaxSize: Int, _ run: Run) {
        self.probe = probe
        self.run = run
        method = probe.method.isEmpty ? "GET" : probe.method
        body = OutputBuffer(capacity: outputMaxSize)
    }

    func start() {
        guard method.utf8.allSatisfy(\.isTokenByte) else {
            return run.finish(.critical, "net/http: invalid method \(GoQuote.quote(method))")
        }

        do throws(FormatError) {
            let url = try ClientURL(parsing: probe.url)
            run.startTimeout { [self] in
                fail("context deadline exceeded (Client.Timeout exceeded while awaiting headers)")
            }

            exchange.send(
                HTTPProbeRequest(
                    url: url,
                    method: method,
                    headers: probe.headers.adding(defaults: [
                        ("User-Agent", Request.healthCheckUserAgent),
                        ("Accept", "text/plain, text/*, */*"),
                    ]),
                    body: Array(probe.body.utf8),
                    keepsServerOfHost: probe.keepsPage
                )
            )
        } catch {
            run.finish(.critical, "parse \(GoQuote.quote(probe.url)): \(error.message)")
        }
    }

    private func handle(_ event: HTTPExchange.Event) {
        switch event {
        case .body(let bytes) where exchange.isCompressed:
            let room = Self.maxCompressedSize - compressed.count
            compressed += bytes.prefix(room)
        case .body(let bytes):
            body.append(bytes)
        case .finished(let head):
            finish(head)
        case .failed(let message):
            fail(message)
        }
    }

    private func fail(_ message: String) {
        // If the body is cut short, the output is the part that arrived. Consul only logs the error.
        if let head = exchange.head, !probe.keepsPage {
            return finish(head)
        }
        run.finish(.critical, exchange.requestError(message))
    }

    private func finish(_ head: ResponseHead) {
        if exchange.isCompressed {
            body.append(Gzip.decompressPart(of: compressed, limit: Self.maxCompressedSize))
        }
        let status: HealthStatus =
            switch head.code {
            case 200...299: .passing
            case 429: .warning
            default: .critical
            }
        let output = "HTTP \(method) \(probe.url): \(head.status) Output: \(body.text)"
        run.finish(
            ProbeResult(
                status: status,
                output: output,
                isErrorResponse: status == .critical,
                page: probe.keepsPage ? body.text : nil,
                statusCode: probe.keepsPage ? head.code : nil
            )
        )
    }
}

/// An agent's outgoing request, in the form that Go's client sends.
struct HTTPProbeRequest {
    var url: ClientURL
    var method: String
    var headers: [HTTPProbeHeader]
    var body: [UInt8]
    /// The URL that redirected to this request.
    var referrer: ClientURL?
    /// True if Consul's client pools its connections, and therefore sends no `Connection: close`.
    var keepsAlive = false
    /// True if a redirect to the name in its `Host` header leads to the same server, as with `curl --resolve`.
    var keepsServerOfHost = false

    /// Go's error message if it would not send the request, or nil.
    var validationError: String? {
        if !method.utf8.allSatisfy(\.isTokenByte) {
            return "net/http: invalid method \(GoQuote.quote(method))"
        }

        for header in headers {
            if header.name.isEmpty || !header.name.utf8.allSatisfy(\.isTokenByte) {
                return "net/http: invalid header field name \(GoQuote.quote(header.name))"
            }
            for value in header.values where !value.utf8.allSatisfy(\.isHeaderValueByte) {
                return "net/http: invalid header field value for \(GoQuote.quote(header.name))"
            }
        }

        if url.scheme != "http" && url.scheme != "https" {
            return "unsupported protocol scheme \(GoQuote.quote(url.scheme))"
        }

        return url.host.isEmpty ? "http: no Host in request URL" : nil
    }

    /// The method as it appears in Go's error messages: `Get`.
    var verb: String {
        method.prefix(1) + String(decoding: method.utf8.dropFirst().map(\.lowercasedASCII), as: UTF8.self)
    }

    /// True if Go's client requests compression by itself. Only then does it decompress the response.
    var requestsGzip: Bool {
        headers.value("Accept-Encoding") == nil && headers.value("Range") == nil && method != "HEAD"
    }

    /// The value of the `Host` header.
    var host: String { headers.value("Host") ?? (url.host.hasSuffix(":") ? String(url.host.dropLast()) : url.host) }

    /// Returns the request as HTTP/1.1.
    ///
    /// - Parameters:
    ///   - origin: the scheme and host, if the request goes to a proxy.
    ///   - proxyLines: the header lines for that proxy.
    func bytes(origin: String = "", proxyLines: String = "") -> [UInt8] {
        var lines = ["\(method) \(origin)\(url.requestTarget) HTTP/1.1", "Host: \(host)"]
        lines.append("User-Agent: \(headers.value("User-Agent") ?? "Go-http-client/1.1")")

        if !body.isEmpty || ["POST", "PUT", "PATCH"].contains(method) {
            lines.append("Content-Length: \(body.count)")
        }

        for header in allHeaders.sorted(by: { $0.name < $1.name }) where !Self.separateNames.contains(header.name) {
            for value in header.values {
                lines.append("\(header.name): \(value.trimmingASCIISpaces())")
            }
        }

        if requestsGzip {
            lines.append("Accept-Encoding: gzip")
        }

        if !keepsAlive, headers.value("Connection")?.equalsIgnoringASCIICase("close") != true {
            lines.append("Connection: close")
        }

        return Array((lines.joined(separator: "\r\n") + "\r\n\(proxyLines)\r\n").utf8) + body
    }

    /// Returns the request that follows a redirect, or nil if Go would not follow it.
    func redirected(by head: ResponseHead) throws(FormatError) -> HTTPProbeRequest? {
        let keepsMethod = head.code == 307 || head.code == 308
        guard keepsMethod || (301...303).contains(head.code) else { return nil }
        guard let location = head.headers[.location], !location.isEmpty else { return nil }

        var next = self
        next.url = try url.resolving(location)

        if !keepsMethod {
            next.method = method == "HEAD" ? "HEAD" : "GET"
            next.body = []
        }

        if keepsServerOfHost, headers.value("Host") != nil, next.url.hostName == (host.cut(at: ":")?.0 ?? host) {
            let port = next.url.host.dropFirst(next.url.hostName.count)
            let server = port.isEmpty && next.url.scheme == url.scheme ? url.host : url.hostName + port
            next.url = try ClientURL(parsing: "\(next.url.scheme)://\(server)\(next.url.requestTarget)")
            return next
        }

        if next.url.hostName != url.hostName && !next.url.hostName.hasSuffix("." + url.hostName) {
            next.headers.removeAll { Self.isSecret($0.name) }
        }

        if try !ClientURL(parsing: location).scheme.isEmpty {
            next.headers.removeAll { $0.name == "Host" }
        }

        next.referrer = url.scheme == "https" && next.url.scheme == "http" ? nil : url
        return next
    }

    /// The request's headers, and those that Go's client adds.
    private var allHeaders: [HTTPProbeHeader] {
        headers.adding(defaults: [
            ("Authorization", url.basicAuthorization),
            ("Referer", referrer.map { "\($0.scheme)://\($0.host)\($0.requestTarget)" }),
        ])
    }

    /// The headers that Go derives from other parts of the request.
    private static let separateNames = ["Host", "User-Agent", "Content-Length", "Transfer-Encoding", "Trailer"]

    /// Returns true if Go does not send the header to another host after a redirect.
    private static func isSecret(_ name: String) -> Bool {
        ["Authorization", "Www-Authenticate", "Cookie", "Cookie2", "Proxy-Authorization", "Proxy-Authenticate"].contains
        {
            $0.equalsIgnoringASCIICase(name)
        }
    }
}
