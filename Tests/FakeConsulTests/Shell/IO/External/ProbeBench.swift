// SPDX-License-Identifier: MIT

import FakeConsulLibC

@testable import FakeConsul
@testable import FakeConsulHarness

/// A probe runner and a service to probe. Both share one loop, which runs on the test's thread until there is a result.
final class ProbeBench: HTTPService, EventLoop.Participant {
    let loop = makeEventLoop()
    private(set) var port: UInt16 = 0
    /// The requests that the service received, as `METHOD path body` and the headers.
    private(set) var asked: [Request] = []
    private var server: HTTPServer?
    let tasks: ExternalTasks
    private var result: ProbeResult?
    private var response: Response?
    /// The running task times out as soon as this returns true.
    var timesOutWhen: ((any ExternalTask) -> Bool)?

    init(tls: TLSAcceptor? = nil, contexts: ProbeTLSContexts = ProbeTLSContexts()) throws {
        tasks = ExternalTasks(loop: loop, tls: contexts)
        tasks.environment = { _ in nil }
        let server = HTTPServer(loop: loop, service: self)
        let options = HTTPServer.ListenOptions(tls: tls)
        port = try server.listen(to: .tcp(ip: "127.0.0.1", port: 0), as: ListenerID(1), options)
        self.server = server
        loop.add(self)
    }

    func flush() {
        guard let timesOutWhen, tasks.running.values.contains(where: timesOutWhen) else { return }
        self.timesOutWhen = nil
        loop.expireTimeouts()
    }

    /// Returns the result of a probe, or nil if there is none within `limit`. By default, the probe has no timeout.
    func result(of request: ProbeRequest, within limit: Duration = .unlimited * 2) -> ProbeResult? {
        var request = request
        if request.timeout == .zero {
            request.timeout = .unlimited
        }

        result = nil
        let guardian = loop.schedule(after: limit) { [loop] in loop.stop() }
        tasks.start(request, as: ProbeID(1)) { [unowned self] result in
            self.result = result
            loop.stop()
        }

        loop.run()
        loop.cancel(guardian)
        tasks.cancelAll()
        server?.closeAll()
        return result
    }

    /// Returns the service's response to a relayed request, or nil if the service is unreachable.
    func response(to path: String, of port: UInt16? = nil) throws -> Response? {
        let url = try ClientURL(parsing: "http://127.0.0.1:\(port ?? self.port)\(path)")
        let request = RelayRequest(
            url: url,
            method: .get,
            host: "metrics",
            headers: HTTPHeaders([(.accept, "*/*")]),
            body: []
        )

        let guardian = loop.schedule(after: .unlimited) { [loop] in loop.stop() }
        tasks.start(request, as: RequestID(slot: 0, serial: 1), timeout: .unlimited) { [unowned self] response in
            self.response = response
            loop.stop()
        }

        loop.run()
        loop.cancel(guardian)
        tasks.cancelAll()
        server?.closeAll()
        return response
    }

    /// Fetches a document from the service.
    func fetch(_ request: FetchRequest, timeout: Duration = .unlimited) -> FetchResult {
        var fetched = FetchResult()
        tasks.start(request, for: 0, timeout: timeout) { [loop] result in
            fetched = result
            loop.stop()
        }

        loop.run()
        server?.closeAll()
        return fetched
    }

    /// Waits for the handler of a watch, which the closure starts.
    func handlerResult(
        _ start: (@escaping (HandlerResult) -> Void) -> Void
    ) -> HandlerResult {
        var outcome = HandlerResult()
        start { [loop] result in
            outcome = result
            loop.stop()
        }

        loop.run()
        server?.closeAll()
        return outcome
    }

    func http(_ path: String, _ change: (inout HTTPProbe) -> Void = { _ in }) -> ProbeRequest {
        var probe = HTTPProbe(url: "http://127.0.0.1:\(port)\(path)")
        change(&probe)
        return ProbeRequest(kind: .http(probe))
    }

    // MARK: HTTPService

    func bodyLimit(for head: RequestHead, at listener: ListenerID) -> Int {
        1 << 20
    }

    /// `/status/CODE`, `/gzip/MISSING-BYTES`, `/to/PATH` (redirects there), `/loop`, `/large`, `/silent`, `/empty`,
    /// `/stream`, `/huge`.
    func received(_ request: Request, id: RequestID, at listener: ListenerID) {
        asked.append(request)
        let message = request.rawPath.split(separator: "/").map(String.init)
        switch message.first {
        case _ where request.method.name == "CONNECT":
            server?[id]?.respond(Response(status: HTTPStatus(403)))
        case "status":
            let code = Int(message.last ?? "") ?? 0
            server?[id]?.respond(Response(status: HTTPStatus(code), body: Array("status \(code)".utf8)))
        case "gzip":
            let hello = (try? Base64.standard.decode("H4sIAAAAAAAA/8tIzcnJBwCGphA2BQAAAA==")) ?? []
            let body = hello.dropLast(Int(message.last ?? "") ?? 0)
            let headers = HTTPHeaders([(.contentEncoding, "gzip")])
            server?[id]?.respond(Response(status: .ok, headers: headers, body: Array(body)))
        case "to":
            redirect(id, to: "/" + message.dropFirst().joined(separator: "/"))
        case "loop":
            redirect(id, to: "/loop")
        case "large":
            server?[id]?.respond(Response(body: Array((String(repeating: "x", count: 5000) + "end").utf8)))
        case "huge":
            server?[id]?.respond(
                Response(body: [UInt8](repeating: 32, count: FetchRun<TaskRun<FetchResult>>.maxBodySize + 1))
            )
        case "stream":
            server?[id]?.beginStream(Response())
            server?[id]?.sendChunk(Array("begun".utf8))
        case "empty":
            server?[id]?.hangUp(.emptyReply)
        default:
            break
        }
    }

    private func redirect(_ id: RequestID, to location: String) {
        server?[id]?.respond(
            Response(
                status: HTTPStatus(302),
                headers: HTTPHeaders([(.location, location)])
            )
        )
    }

    func clientHungUp(_ id: RequestID) -> Bool {
        false
    }

    func date(wallClock: Instant) -> Instant {
        wallClock
    }
}
