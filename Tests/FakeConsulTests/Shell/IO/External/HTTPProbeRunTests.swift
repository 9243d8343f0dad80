// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// The messages are those of the recorded case agent/http-check and of Go 1.20's HTTP client.
@Suite(.live)
struct HTTPProbeRunTests {
    @Test(arguments: [
        (200, HealthStatus.passing, "200 OK"),
        (204, .passing, "204 No Content"),
        (299, .passing, "299 status code 299"),
        (429, .warning, "429 Too Many Requests"),
        (503, .critical, "503 Service Unavailable"),
        (302, .critical, "302 Found"),
        (404, .critical, "404 Not Found"),
    ])
    func status_followsTheCode(_ code: Int, _ status: HealthStatus, _ message: String) throws {
        let bench = try ProbeBench()
        let result = try require(bench.result(of: bench.http("/status/\(code)")))
        expectEqual(result.status, status)

        let body = code == 204 ? "" : "status \(code)"
        expectEqual(
            result.output,
            "HTTP GET http://127.0.0.1:\(bench.port)/status/\(code): \(message) Output: \(body)"
        )
    }

    @Test func request_isWhatConsulSends() throws {
        let bench = try ProbeBench()
        _ = bench.result(
            of: bench.http("/status/200?x=1") {
                $0.method = "PUT"
                $0.body = "hello"
                $0.headers = [
                    HTTPProbeHeader(name: "X-Two", values: ["b", "c"]),
                    HTTPProbeHeader(name: "Host", values: ["web"]),
                ]
            }
        )

        let request = try require(bench.asked.first)
        expectEqual(request.method, .put)
        expectEqual(request.rawQuery, "x=1")
        expectEqual(request.body, Array("hello".utf8))
        expectEqual(request.headers[.host], "web")
        expectEqual(request.headers.all(HTTPHeader("X-Two")), ["b", "c"])
        expectEqual(request.headers[.userAgent], "Consul Health Check")
        expectEqual(request.headers[.accept], "text/plain, text/*, */*")
        expectEqual(request.headers[.connection], "close")
        expectEqual(request.headers[.acceptEncoding], "gzip")
    }

    @Test(arguments: [0, 9])
    func compressedBody_isReadAsFarAsItCame(missingBytes: Int) throws {
        let bench = try ProbeBench()
        let result = try require(bench.result(of: bench.http("/gzip/\(missingBytes)")))
        expectEqual(result.status, .passing, result.output)
        expect(result.output, hasSuffix: ": 200 OK Output: hello", result.output)

        // Go leaves compression to a check that asks for it itself.
        let own = try ProbeBench()
        let raw = own.result(
            of: own.http("/gzip/0") {
                $0.headers = [HTTPProbeHeader(name: "Accept-Encoding", values: ["gzip"])]
            }
        )
        expectEqual(raw?.output.hasSuffix("hello"), false)
    }

    @Test func output_isTheEndOfALargeBody() throws {
        let bench = try ProbeBench()
        let result = try require(bench.result(of: bench.http("/large")))
        expect(result.output, hasSuffix: " Output: " + String(repeating: "x", count: 4093) + "end")
    }

    @Test func redirect_isFollowed_unlessDisabled() throws {
        let bench = try ProbeBench()
        let followed = try require(bench.result(of: bench.http("/to/status/429")))
        expectEqual(followed.status, .warning)
        expect(followed.output, contains: "/to/status/429: 429 Too Many Requests Output: status 429")

        let other = try ProbeBench()
        let kept = try require(other.result(of: other.http("/to/status/200") { $0.disablesRedirects = true }))
        expectEqual(kept.status, .critical)
        expect(kept.output, contains: ": 302 Found Output: ")
    }

    @Test func redirects_end_atTheTenth() throws {
        let bench = try ProbeBench()
        let result = try require(bench.result(of: bench.http("/loop")))
        expectEqual(bench.asked.count, 10)
        expectEqual(
            result,
            ProbeResult(
                status: .critical,
                output: "Get \"/loop\": stopped after 10 redirects"
            )
        )
    }

    @Test func silence_isCritical_onTimeout() throws {
        let bench = try ProbeBench()
        var request = bench.http("/silent")
        request.timeout = .milliseconds(1)
        let message = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"
        expectEqual(
            bench.result(of: request)?.output,
            "Get \"http://127.0.0.1:\(bench.port)/silent\": \(message)"
        )
    }

    @Test func unfinishedBody_isReportedAsReceived() throws {
        let bench = try ProbeBench()
        bench.timesOutWhen = { ($0 as? HTTPProbeRun<TaskRun<ProbeResult>>)?.body.text == "begun" }
        let result = try require(bench.result(of: bench.http("/stream")))
        expectEqual(result.status, .passing)
        expect(result.output, hasSuffix: ": 200 OK Output: begun")
    }

    @Test func closedConnection_isCritical() throws {
        let bench = try ProbeBench()
        expectEqual(
            bench.result(of: bench.http("/empty"))?.output,
            "Get \"http://127.0.0.1:\(bench.port)/empty\": EOF"
        )
    }

    @Test(arguments: [
        ("http://127.0.0.1:1/", "", "Get \"http://127.0.0.1:1/\": dial tcp 127.0.0.1:1: connect: connection refused"),
        ("ftp://x/", "HEAD", "Head \"ftp://x/\": unsupported protocol scheme \"ftp\""),
        ("localhost:80/", "", "Get \"localhost:80/\": unsupported protocol scheme \"localhost\""),
        ("127.0.0.1:80/", "", "parse \"127.0.0.1:80/\": first path segment in URL cannot contain colon"),
        ("http:///x", "", "Get \"http:///x\": http: no Host in request URL"),
        ("http://h:x/", "", "parse \"http://h:x/\": invalid port \":x\" after host"),
        ("http://h/%zz", "", "parse \"http://h/%zz\": invalid URL escape \"%zz\""),
        ("http://h/", "G T", "net/http: invalid method \"G T\""),
    ])
    func failure_hasGosMessage(_ url: String, _ method: String, _ message: String) throws {
        let bench = try ProbeBench()
        let result = bench.result(of: ProbeRequest(kind: .http(HTTPProbe(url: url, method: method))))
        expectEqual(result, ProbeResult(status: .critical, output: message))
    }
}
