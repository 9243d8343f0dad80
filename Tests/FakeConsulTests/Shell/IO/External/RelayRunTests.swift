// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

@Suite(.live)
struct RelayRunTests {
    @Test func response_isTheServersOwn() throws {
        let bench = try ProbeBench()
        let answer = try require(bench.answer(to: "/status/404?x=1"))
        expectEqual(answer.status, .notFound)
        expectEqual(String(decoding: answer.body, as: UTF8.self), "status 404")

        let asked = try require(bench.asked.first)
        expectEqual(asked.headers[.host], "metrics")
        expectEqual(asked.rawQuery, "x=1")
        expectEqual(asked.headers[.accept], "*/*")
    }

    @Test func redirect_isNotFollowed() throws {
        let bench = try ProbeBench()
        let answer = try require(bench.answer(to: "/to/status/200"))
        expect(answer.status.code, isIn: 300...399)
        expectEqual(bench.asked.count, 1)
    }

    @Test func largeBody_comesWhole() throws {
        let bench = try ProbeBench()
        let answer = try require(bench.answer(to: "/large"))
        expectGreaterThan(answer.body.count, 4096)
        expectEqual(String(decoding: answer.body.suffix(3), as: UTF8.self), "end")
    }

    @Test func closedPort_givesNoResponse() throws {
        let bench = try ProbeBench()
        try expectNil(bench.answer(to: "/", of: 1))
    }
}
