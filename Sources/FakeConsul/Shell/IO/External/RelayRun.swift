// SPDX-License-Identifier: MIT

/// A request to a server outside the simulation.
final class RelayRun: ExternalTask {
    let run: TaskRun<Response?>
    private let request: RelayRequest
    private lazy var exchange: HTTPExchange = HTTPExchange(
        run,
        tls: ProbeTLS(),
        followsRedirects: false
    ) { [weak self] in self?.handle($0) }
    private var body: [UInt8] = []

    private static let maxBodySize = 64 << 20

    init(_ request: RelayRequest, _ run: TaskRun<Response?>) {
        self.request = request
        self.run = run
    }

    func start() {
        run.startTimeout { [run] in run.finish(nil) }
        exchange.send(request)
    }

    private func handle(_ event: HTTPExchange.Event) {
        switch event {
        case .body(let bytes):
            body += bytes
            if body.count > Self.maxBodySize {
                run.finish(nil)
            }
        case .finished(let head):
            run.finish(Response(status: HTTPStatus(head.code), headers: head.headers, body: body))
        case .failed:
            run.finish(nil)
        }
    }
}
