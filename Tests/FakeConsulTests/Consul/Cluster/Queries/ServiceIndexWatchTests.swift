// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A server's blocking query for a service's health watches the service's index. A stream follows its instances.
struct ServiceIndexWatchTests {
    private func world(streams: Bool) throws -> TestWorld {
        try TestWorld(json: #"{"use_streaming_backend":\#(streams)}"#)
    }

    private func register(_ id: String, as name: String, in world: TestWorld, with fields: String = "") {
        let service = #"{"ID":"\#(id)","Service":"\#(name)","Port":1,"Connect":{"Native":true}}"#
        world.write("/v1/catalog/register", #"{"Node":"n","Address":"10.0.0.9","Service":\#(service)\#(fields)}"#)
    }

    private func block(_ path: String, in world: TestWorld) throws -> RequestID {
        // A stream can have a higher index than a plain read, so the index comes from the same backend.
        let index = try require(world.index(path + "?index=1"))
        let query = world.submit(TestWorld.request("GET", "\(path)?index=\(index)"))
        world.advance(by: .seconds(1))
        expect(world.isWaiting(query))
        return query
    }

    private func instanceCount(of query: RequestID, in world: TestWorld) throws -> Int {
        let response = try require(world.takeResponse(to: query, within: .seconds(1))).response
        return try JSONParser.parse(response.body).elements.count
    }

    private func worldWithTwoInstances(streams: Bool) throws -> TestWorld {
        let world = try world(streams: streams)
        register("1", as: "web", in: world)
        register("2", as: "web", in: world, with: #","Check":{"CheckID":"c","Name":"c","ServiceID":"2"}"#)
        return world
    }

    @Test func query_sleepsThroughARename_andWakes_whenTheOldCheckIsRemoved() throws {
        let world = try worldWithTwoInstances(streams: false)
        let query = try block("/v1/health/service/web", in: world)

        register("2", as: "db", in: world)
        expect(world.isWaiting(query))

        world.write("/v1/catalog/deregister", #"{"Node":"n","CheckID":"c"}"#)
        try expectEqual(instanceCount(of: query, in: world), 1)
    }

    @Test func stream_wakesAtARename_andSleeps_whenTheOldCheckIsRemoved() throws {
        let world = try worldWithTwoInstances(streams: true)
        let first = try block("/v1/health/service/web", in: world)
        register("2", as: "db", in: world)
        try expectEqual(instanceCount(of: first, in: world), 1)

        let second = try block("/v1/health/service/web", in: world)
        world.write("/v1/catalog/deregister", #"{"Node":"n","CheckID":"c"}"#)
        world.advance(by: .seconds(1))
        expect(world.isWaiting(second))
    }

    @Test func query_sleeps_whenTheLastInstanceIsRenamed() throws {
        let world = try world(streams: false)
        register("1", as: "web", in: world)
        register("2", as: "gone", in: world)
        world.write("/v1/catalog/deregister", #"{"Node":"n","ServiceID":"2"}"#)
        let query = try block("/v1/health/service/web", in: world)

        register("1", as: "db", in: world)
        world.advance(by: .seconds(1))
        expect(world.isWaiting(query))
    }

    @Test(arguments: ["/v1/health/service/", "/v1/health/connect/", "/v1/catalog/service/", "/v1/catalog/connect/"])
    func queryForAMissingService_wakes_whenAServiceWithASimilarNameIsRemoved(_ path: String) throws {
        let world = try world(streams: false)
        register("1", as: "web1", in: world)
        let query = try block(path + "web2", in: world)

        world.write("/v1/catalog/deregister", #"{"Node":"n","ServiceID":"1"}"#)
        try expectEqual(instanceCount(of: query, in: world), 0)
    }

    @Test func streamForAMissingService_sleeps_whenAServiceWithASimilarNameIsRemoved() throws {
        let world = try world(streams: true)
        register("1", as: "web1", in: world)
        let query = try block("/v1/health/service/web2", in: world)

        world.write("/v1/catalog/deregister", #"{"Node":"n","ServiceID":"1"}"#)
        world.advance(by: .seconds(1))
        expect(world.isWaiting(query))
    }
}
