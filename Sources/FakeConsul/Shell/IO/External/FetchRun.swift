// SPDX-License-Identifier: MIT

/// Fetches a document or calls a watch's handler like Go's HTTP client, which follows redirects and decompresses.
final class FetchRun<Run: TaskContext<FetchResult>>: ExternalTask {
    let run: Run
    private let fetch: HTTPProbe
    private let keepsAlive: Bool
    private lazy var exchange: HTTPExchange = HTTPExchange(
        run,
        tls: fetch.tls,
        followsRedirects: true
    ) { [weak self] in self?.handle($0) }
    private var body: [UInt8] = []

    /// The maximum size of a body. Go has no limit, but real key sets have a few kilobytes.
    static var maxBodySize: Int { 1 << 20 }

    init(_ fetch: HTTPProbe, keepsAlive: Bool, _ run: Run) {
        self.fetch = fetch
        self.keepsAlive = keepsAlive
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
        var request = HTTPProbeRequest(url: url, method: fetch.method, headers: fetch.headers, body: [])
        request.body = Array(fetch.body.utf8)
        request.keepsAlive = keepsAlive
        exchange.send(request)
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
        if let head = exchange.head {
            return run.finish(FetchResult(bodyError: message, status: head.status))
        }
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
