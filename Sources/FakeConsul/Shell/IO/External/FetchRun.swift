// SPDX-License-Identifier: MIT

/// Fetches a document like Go's HTTP client: it follows redirects, and decompresses the body.
final class FetchRun: ExternalTask {
    let run: TaskRun<FetchResult>
    private let fetch: FetchRequest
    private lazy var exchange: HTTPExchange = HTTPExchange(
        run,
        tls: ProbeTLS(caCertificates: fetch.caCertificates),
        followsRedirects: true
    ) { [weak self] in self?.handle($0) }
    private var body: [UInt8] = []

    /// The maximum size of a body. Go has no limit, but real key sets have a few kilobytes.
    static let maxBodySize = 1 << 20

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

        exchange.send(HTTPProbeRequest(url: url, method: "GET", headers: headers, body: []))
    }

    private func handle(_ event: HTTPExchange.Event) {
        switch event {
        case .body(let bytes):
            body += bytes
            if body.count > Self.maxBodySize {
                fail("http: response body too large")
            }
        case .finished(let head):
            finish(head)
        case .failed(let message):
            fail(message)
        }
    }

    private func fail(_ message: String) {
        guard exchange.head == nil else { return run.finish(FetchResult(bodyError: message)) }
        run.finish(FetchResult(requestError: exchange.requestError(message)))
    }

    private func finish(_ head: ResponseHead) {
        if exchange.isCompressed {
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
