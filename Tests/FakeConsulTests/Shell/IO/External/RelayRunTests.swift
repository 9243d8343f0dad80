// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

@Suite(.live)
struct RelayRunTests {
    @Test func response_isTheServersOwn() throws {
        let bench = try ProbeBench()
        let response = try require(bench.response(to: "/status/404?x=1"))
        expectEqual(response.status, .notFound)
        expectEqual(String(decoding: response.body, as: UTF8.self), "status 404")

        let asked = try require(bench.asked.first)
        expectEqual(asked.headers[.host], "metrics")
        expectEqual(asked.rawQuery, "x=1")
        expectEqual(asked.headers[.accept], "*/*")
    }

    @Test func redirect_isNotFollowed() throws {
        let bench = try ProbeBench()
        let response = try require(bench.response(to: "/to/status/200"))
        expect(response.status.code, isIn: 300...399)
        expectEqual(bench.asked.count, 1)
    }

    @Test func largeBody_comesWhole() throws {
        let bench = try ProbeBench()
        let response = try require(bench.response(to: "/large"))
        expectGreaterThan(response.body.count, 4096)
        expectEqual(String(decoding: response.body.suffix(3), as: UTF8.self), "end")
    }

    @Test func closedPort_givesNoResponse() throws {
        let bench = try ProbeBench()
        try expectNil(bench.response(to: "/", of: 1))
    }
}
