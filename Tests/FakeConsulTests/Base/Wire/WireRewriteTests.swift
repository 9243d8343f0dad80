// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct WireRewriteTests {
    private func response(_ body: String, index: String? = "40") -> Response {
        var response = Response(body: Array(body.utf8))
        response.headers.add(.vary, "Accept-Encoding")

        if let index {
            response.headers.add(.consulIndex, index)
        }

        response.headers.add(.contentType, "application/json")
        return response
    }

    private func applied(
        _ action: WireAction,
        to response: Response,
        for target: String = "/v1/catalog/nodes",
        _ method: String = "GET",
        accepts encoding: String = "gzip"
    ) -> Response {
        var response = response
        var request = TestWorld.request(method, target)
        request.headers.add(.acceptEncoding, encoding)
        let plan = try? WirePlan(WireRule(.all, action))
        WireRewrite.apply(plan?.rewrites ?? [], to: &response, for: request)
        return response
    }

    @Test func emptyList_emptiesListsAndMaps_andNothingElse() {
        expectEqual(applied(.emptyList, to: response("[{\"a\":1}]\n")).text, "[]\n")
        expectEqual(
            applied(.emptyList, to: response("{\"consul\":[]}"), for: "/v1/catalog/services").text,
            "{}"
        )
        expectEqual(
            applied(.emptyList, to: response("{\"ID\":1}"), for: "/v1/agent/self").text,
            "{\"ID\":1}"
        )
        expectEqual(
            applied(.emptyList, to: response("[1]"), for: "/v1/session/renew/x", "PUT").text,
            "[1]"
        )
        expectEqual(applied(.emptyList, to: response("true")).text, "true")

        var failed = response("[1]")
        failed.status = .internalServerError
        expectEqual(applied(.emptyList, to: failed).text, "[1]")
    }

    @Test(arguments: [
        ("/v1/kv/a", 404, ""),
        ("/v1/kv/a?raw", 404, ""),
        ("/v1/kv/?recurse", 404, ""),
        ("/v1/kv/a/?keys", 404, ""),
        ("/v1/kv/?keys", 200, "[]"),
    ])
    func emptyList_ofKeys_isConsulsResponseForNone(target: String, status: Int, body: String) {
        let empty = applied(.emptyList, to: response("[1]"), for: target)
        expectEqual(empty.status.code, status)
        expectEqual(empty.text, body)
        expectEqual(empty.headers[.consulIndex], "40")
        expectEqual(empty.headers[.contentType], status == 404 ? nil : "application/json")
    }

    @Test func indexes_goBackOrVanish_inTheirPlace() {
        let back = applied(.indexBack(by: 5), to: response("[]"))
        expectEqual(back.headers.fields.map(\.value), ["Accept-Encoding", "35", "application/json"])

        let blocking = applied(.indexBack(by: 5), to: response("[]"), for: "/v1/kv/a?index=20")
        expectEqual(blocking.headers[.consulIndex], "15")
        expectEqual(applied(.indexBack(by: 500), to: response("[]")).headers[.consulIndex], "1")
        expectNil(applied(.indexBack(by: 5), to: response("[]", index: nil)).headers[.consulIndex])
        expectEqual(applied(.indexZero, to: response("[]")).headers[.consulIndex], "0")
    }

    @Test func headers_areSetAndDropped() {
        expectNil(applied(.dropHeaders(["x-consul-index"]), to: response("[]")).headers[.consulIndex])
        let set = applied(.setHeaders([WireHeader("X-Consul-Lastcontact", "99")]), to: response("[]"))
        expectEqual(set.headers[.consulLastContact], "99")
    }

    @Test func bodies_areCut() throws {
        expectEqual(applied(.truncateBody(), to: response("[1,2,3,4]")).text, "[1,2")
        expectEqual(applied(.truncateBody(afterBytes: 1), to: response("[1,2]")).text, "[")

        let cut = applied(.cutGzip, to: response("[1,2,3,4]"))
        expectEqual(cut.headers[.contentEncoding], "gzip")
        #expect(throws: FormatError.self) { try Gzip.decompress(cut.body, limit: 1000) }
        expectEqual(Array(cut.body.prefix(2)), [0x1f, 0x8b])
        expectEqual(applied(.cutGzip, to: response("[1,2,3,4]"), accepts: "identity").text, "[1,2,3,4]")
    }

    @Test func compressedBody_isExpanded_whereItIsChanged() {
        var compressed = response("")
        compressed.body = Gzip.store(Array("[1,2,3,4]".utf8))
        compressed.headers.add(.contentEncoding, "gzip")
        let empty = applied(.emptyList, to: compressed)
        expectEqual(empty.text, "[]")
        expectNil(empty.headers[.contentEncoding])
    }
}
