// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct HTTPProbeRequestTests {
    private func request(_ url: String, _ headers: [HTTPProbeHeader] = []) throws -> HTTPProbeRequest {
        HTTPProbeRequest(
            url: try ClientURL(parsing: url),
            method: "POST",
            headers: headers,
            body: Array("b".utf8)
        )
    }

    private func redirected(
        _ request: HTTPProbeRequest,
        _ code: Int,
        to location: String
    ) throws -> HTTPProbeRequest? {
        let headers = HTTPHeaders([(.location, location)])
        return try request.redirected(by: ResponseHead(code: code, status: "", headers: headers))
    }

    @Test func bytes_areGos() throws {
        let text = String(decoding: try request("http://u:p@web:81/x?y").bytes(), as: UTF8.self)
        expect(
            text,
            hasPrefix: "POST /x?y HTTP/1.1\r\nHost: web:81\r\nUser-Agent: Go-http-client/1.1\r\n"
        )
        expect(text, contains: "\r\nAuthorization: Basic dTpw\r\n")
        expect(text, hasSuffix: "\r\n\r\nb")
    }

    @Test func headers_cannotForgeARequest() throws {
        let value = try request("http://web", [HTTPProbeHeader(name: "A", values: ["b\r\nC: d"])])
        expectEqual(value.validationError, "net/http: invalid header field value for \"A\"")
        let name = try request("http://web", [HTTPProbeHeader(name: "A b", values: [""])])
        expectEqual(name.validationError, "net/http: invalid header field name \"A b\"")
    }

    @Test func redirect_changesTheMethod_orKeepsIt() throws {
        let found = try require(redirected(request("http://web/a"), 302, to: "/b"))
        expectEqual(found.method, "GET")
        expectEqual(found.body, [])
        expectEqual(found.url.text, "http://web/b")

        let temporary = try require(redirected(request("http://web/a"), 307, to: "/b"))
        expectEqual(temporary.method, "POST")
        expectEqual(temporary.body, Array("b".utf8))
        try expectNil(redirected(request("http://web/a"), 304, to: "/b"))
        try expectNil(redirected(request("http://web/a"), 302, to: ""))
    }

    @Test func secrets_stayWithTheirHost() throws {
        let secret = [HTTPProbeHeader(name: "authorization", values: ["x"])]
        let away = try require(redirected(request("http://web/", secret), 302, to: "http://other/"))
        expectEqual(away.headers.map(\.name), [])
        let below = try require(redirected(request("http://web/", secret), 302, to: "http://a.web/"))
        expectEqual(below.headers.map(\.name), ["authorization"])
    }

    @Test func redirect_keepsTheHostHeader_onlyIfItIsRelative() throws {
        let first = try request("https://u:p@web/a", [HTTPProbeHeader(name: "Host", values: ["site"])])
        let relative = try require(redirected(first, 302, to: "/b"))
        expectEqual(relative.host, "site")
        expect(String(decoding: relative.bytes(), as: UTF8.self), contains: "Referer: https://web/a\r\n")

        let insecure = try require(redirected(first, 302, to: "http://other/"))
        expectEqual(insecure.host, "other")
        expectNil(insecure.referrer)
    }

    @Test func headerNames_areCaseSensitive() throws {
        let bytes = try request("http://u@web:/", [HTTPProbeHeader(name: "host", values: [" site "])]).bytes()
        let text = String(decoding: bytes, as: UTF8.self)
        expect(text, contains: "\r\nHost: web\r\n")
        expect(text, contains: "\r\nAuthorization: Basic dTo=\r\nhost: site\r\n")
    }
}
