// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Copies a simulated datacenter through its HTTP API.
struct LiveDatacenterTests {
    private final class Source {
        let world: TestWorld
        let token: String
        var waits: [Duration] = []
        /// Changes the response to the request with this number.
        var change: (_ number: Int, _ response: inout Response) -> Void = { _, _ in }
        private var requestCount: Int = 0

        init() throws {
            world = try TestWorld.withACLs("dc1=1")
            try world.manage("/v1/agent/service/register", #"{"Name": "db"}"#, at: "node1")
            let body = #"{"Policies": [{"Name": "builtin/global-read-only"}]}"#
            token = try world.manage("/v1/acl/token", body, at: "node1").text("SecretID")
        }

        func copy() throws -> DatacenterCopy {
            try LiveDatacenter(token: token, send: respond) { [self] in waits.append($0) }.read()
        }

        private func respond(_ path: String, _ query: ConsulClient.Query) throws -> ConsulResponse {
            let id = world.submit("GET", ConsulClient.target(path, query), headers: [("X-Consul-Token", token)])
            var response = try require(world.takeResponse(to: id, within: .seconds(60))).response
            requestCount += 1
            change(requestCount, &response)
            return ConsulResponse(response)
        }
    }

    @Test(arguments: [HTTPStatus.tooManyRequests, .serviceUnavailable])
    func everyRequest_isRetried_afterARateLimit(status: HTTPStatus) throws {
        let source = try Source()
        source.change = { number, response in
            if number % 3 != 0 {
                response = .text("rate limit exceeded", status)
            }
        }

        let copy = try source.copy()
        expectEqual(copy.instanceCount, 1)
        expectEqual(Array(source.waits.prefix(4)).map(\.milliseconds), [50, 250, 500, 50])
    }

    @Test func lastingRateLimit_endsTheCopy() throws {
        let source = try Source()
        source.change = { _, response in
            response = .text("slow down", .tooManyRequests)
            response.headers.add(HTTPHeader("Retry-After"), "3")
        }

        let error = #expect(throws: CommandError.self) { try source.copy() }
        expect(error?.message ?? "", contains: "/v1/snapshot still fails after 7 retries")
        expectEqual(source.waits.dropFirst().map(\.components.seconds), [3, 3, 3, 3, 4, 8, 16])
    }

    @Test(arguments: [("1.7.3", true), ("1.10.12", true), ("", true), ("1.11.0", false), ("2.0.0", false)])
    func copy_mayBeIncomplete_ifItsSourceHidesDataInSilence(version: String, hasGap: Bool) throws {
        let source = try Source()
        let own = ConsulRelease.defaultRelease.description
        source.change = { _, response in
            response.body = Array(String(decoding: response.body, as: UTF8.self).replacing(own, with: version).utf8)
        }

        try expectEqual(source.copy().gaps.contains { $0.hasPrefix("The copy may be incomplete") }, hasGap)
    }
}
