// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Fetches of documents over real sockets.
@Suite(.live)
struct FetchRunTests {
    private func fetch(_ path: String, timeout: Duration = .unlimited) throws -> FetchResult {
        let bench = try ProbeBench()
        return bench.fetch(FetchRequest(url: "http://127.0.0.1:\(bench.port)\(path)"), timeout: timeout)
    }

    @Test func fetch_followsRedirects_andDecompresses() throws {
        let result = try fetch("/to/gzip/0")
        expectEqual([result.status, result.text], ["200 OK", "hello"])
    }

    @Test func watchHandler_getsTheHeadersOfAPlainGoClient() throws {
        let bench = try ProbeBench()
        let settings = """
            {"type": "nodes", "handler_type": "http", "http_handler_config":
              {"path": "http://127.0.0.1:\(bench.port)/status/500", "header": {"host": ["other"]}, "timeout": "24h"}}
            """
        let watch = try ConfiguredWatch(JSONValue(parsing: Array(settings.utf8)))
        let call = HandlerCall(agent: 0, handler: watch.handler, index: 7, input: "[]")
        let result = bench.handlerResult { bench.tasks.start(call, as: ProbeID(1), $0) }

        expectEqual([result.status, result.output], ["500 Internal Server Error", "status 500"])
        let headers = try require(bench.asked.first).headers
        expectEqual(headers[.userAgent], "Go-http-client/1.1")
        expectEqual(headers[.host], "127.0.0.1:\(bench.port)")
        expectNil(headers[.accept])
    }

    @Test func watchCommand_reportsItsExitStatus() throws {
        let bench = try ProbeBench()
        let handler = WatchHandler.program(["/bin/sh", "-c", "cat; echo $CONSUL_INDEX; exit 3"])
        let call = HandlerCall(agent: 0, handler: handler, index: 7, input: "[]")
        let result = bench.handlerResult { bench.tasks.start(call, as: ProbeID(1), $0) }
        expectEqual([result.error, result.output], ["exit status 3", "[]7\n"])
    }

    @Test func fetch_hasLimits() throws {
        expectEqual(try fetch("/huge").bodyError, "http: response body too large")
        try expectEqual(fetch("/loop").requestError?.hasSuffix("stopped after 10 redirects"), true)
        try expect(require(fetch("/silent", timeout: .milliseconds(1)).requestError), hasSuffix: "deadline exceeded")
    }

    @Test func closedPort_givesGosError() throws {
        let request = FetchRequest(url: "http://127.0.0.1:1/x")
        expectEqual(try ProbeBench().fetch(request), .connectionRefused(request))
    }

    @Test(.enabled(if: TestSystem.hasOpenSSL))
    func https_needsTheCACertificate() throws {
        let settings = TLSFixtures.settings()
        let fetch = { (ca: String) in
            let bench = try ProbeBench(tls: TLSAcceptor(settings, timeout: .unlimited))
            return bench.fetch(
                FetchRequest(
                    url: "https://127.0.0.1:\(bench.port)/status/200",
                    caCertificates: ca
                )
            )
        }
        expectEqual(try fetch(String(contentsOfFile: settings.caFile, encoding: .utf8)).status, "200 OK")
        try expectEqual(
            fetch("").requestError?.hasSuffix("x509: certificate signed by unknown authority"),
            true
        )
    }
}
