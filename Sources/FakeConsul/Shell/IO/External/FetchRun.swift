// SPDX-License-Identifier: MIT

/// Fetches a document like Go's HTTP client: it follows redirects, and decompresses the body.
final class FetchRun: ExternalTask {
    let run: TaskRun<FetchResult>
    private let fetch: FetchRequest
    private var request: HTTPProbeRequest?
    private var parser = ResponseParser(isHead: false)
    private var head: ResponseHead?
    private var body: [UInt8] = []
    private var redirects = 0

    /// The maximum size of a body. Go has no limit, but real key sets have a few kilobytes.
    static let maxBodySize = 1 << 20
    /// Go's client gives up at the tenth redirect.
    private static let maxRedirects = 10

    init(_ fetch: FetchRequest, _ run: TaskRun<FetchResult>) {
        self.fetch = fetch
        self.run = run
    }

    func start() {
        let url: ClientURL
        do throws(FormatError) {
            url = try ClientURL(parsing: fetch.url)
        } catch {
            return run.finish(FetchResult(requestError: "parse \(GoQuote.quote(fetch.url)): \(error.message)"))
        }

        run.startTimeout { [self] in fail("context deadline exceeded") }
        let headers = [
            HTTPProbeHeader(name: "User-Agent", values: ["Go-http-client/1.1"]),
            HTTPProbeHeader(name: "Accept", values: ["*/*"]),
        ]

        send(HTTPProbeRequest(url: url, method: "GET", headers: headers, body: []))
    }

    private func send(_ request: HTTPProbeRequest) {
        self.request = request
        if let errorMessage = request.validationError {
            return fail(errorMessage)
        }

        parser = ResponseParser(isHead: false)
        let tls = request.url.scheme == "https" ? ProbeTLS(caCertificates: fetch.caCertificates) : nil
        run.connect(
            to: request.url.dialAddress,
            tls,
            sending: request.bytes,
            failed: fail
        ) { [weak self] in
            self?.handle($0)
        }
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
            return fail(run.stream?.gotPlainHTTP == true ? "http: server gave HTTP response to HTTPS client" : message)
        }

        while run.stream != nil {
            switch parser.next() {
            case .needsMore:
                return
            case .head(let head):
                receive(head)
            case .body(let bytes):
                body += bytes
                if body.count > Self.maxBodySize {
                    fail("http: response body too large")
                }
            case .finished:
                finish()
            case .failed(let message):
                let isBrokenHead = head == nil && message != "EOF"
                fail(isBrokenHead ? "net/http: HTTP/1.x transport connection broken: \(message)" : message)
            }
        }
    }

    private func receive(_ head: ResponseHead) {
        do throws(FormatError) {
            guard let next = try request?.redirected(by: head) else {
                self.head = head
                return
            }

            run.closeConnection()
            redirects += 1
            request = next

            if redirects >= Self.maxRedirects {
                return fail("stopped after \(Self.maxRedirects) redirects")
            }

            send(next)
        } catch {
            let location = GoQuote.quote(head.headers[.location] ?? "")
            fail("failed to parse Location header \(location): parse \(location): \(error.message)")
        }
    }

    private func fail(_ message: String) {
        guard head == nil else { return run.finish(FetchResult(bodyError: message)) }
        run.finish(FetchResult(requestError: "Get \(GoQuote.quote(request?.url.text ?? fetch.url)): \(message)"))
    }

    private func finish() {
        guard let head else { return fail("EOF") }

        if head.headers[.contentEncoding]?.equalsIgnoringASCIICase("gzip") == true {
            do throws(FormatError) {
                body = try Gzip.decompress(body, limit: Self.maxBodySize)
            } catch {
                return fail(error.message)
            }
        }

        run.finish(
            FetchResult(
                status: head.status,
                contentType: head.headers[.contentType] ?? "",
                body: body
            )
        )
    }
}
