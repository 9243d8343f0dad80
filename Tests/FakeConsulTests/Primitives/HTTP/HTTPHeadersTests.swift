// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct HTTPHeadersTests {
    private let token = HTTPHeader("X-Consul-Token")

    private var received: HTTPHeaders {
        let text = "GET / HTTP/1.1\r\nHost: h\r\nx-consul-token: a\r\nX-Consul-Token: b\r\n\r\n"
        return ParserHarness().requests(in: text).first?.request.headers ?? HTTPHeaders()
    }

    @Test func value_isFound_whateverTheCase() {
        expectEqual(received[HTTPHeader("X-CONSUL-TOKEN")], "a")
        expectEqual(received.all(token), ["a", "b"])
        expectNil(received[.accept])
    }

    @Test func setting_replacesReceivedFields() {
        var headers = received
        headers[token] = "c"
        headers.add(token, "d")
        expectEqual(headers.all(token), ["c", "d"])
        expectEqual(headers.fields.map(\.name.name), ["Host", "X-Consul-Token", "X-Consul-Token"])

        headers[.host] = nil
        expectNil(headers[.host])
    }

    @Test func canonicalName_matchesGo() {
        expectEqual(HTTPHeader(canonicalizing: "x-CONSUL-index".utf8).name, "X-Consul-Index")
    }
}
