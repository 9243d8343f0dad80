// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTesting
import Testing

// The fragments of docs/guides/swift.md about rivals and retries, each in a test.

/// Stands for the reader's own code.
private struct Counter {
    let client: FakeConsul.Transport
    let clock: FakeConsul.Clock

    func increment() async throws -> Int {
        var pause = Duration.seconds(1)
        while true {
            do {
                let old = try await client.kv.get("counter")
                let new = (old.flatMap { Int($0.text) } ?? 0) + 1
                if try await client.kv.put("counter", "\(new)", ifModifyIndex: old?.modifyIndex ?? 0) {
                    return new
                }
            } catch is FakeConsulError {
                try await clock.sleep(for: pause)
                pause *= 2
            }
        }
    }
}

@Test(.fakeConsul(datacenters: ["dc1": .init(servers: 1, clients: 2), "dc2": 1]))
func setupChangesInstancesAndLocks() async throws {
    let consul = try FakeConsul.current
    try await consul.agent("c2").register(.init("web", id: "web-1", port: 8001))
    try await consul.register(.init("web", id: "web-2", port: 8002), datacenter: "dc2")
    try await consul.setHealth("web-1", .critical)
    try await consul.deregister(instance: "web-2")

    let rival = try await consul.holdLock("service/leader")
    try await consul.endSession(rival)

    #expect(try await consul.health.instances(of: "web").map(\.status) == [.critical])
    #expect(try await consul.kv.holder(of: "service/leader") == nil)
}

@Test(.fakeConsul(clock: .manual))
func counterSurvivesARivalsWrite() async throws {
    let consul = try FakeConsul.current
    let counter = Counter(client: consul.asClient, clock: consul.clock)

    let hold = try await consul.inject(.wire(.put("/v1/kv/counter"), .hold(), count: 1))
    async let result = counter.increment()  // your code, which reads the key and then writes it
    try await consul.wait(for: .held(by: hold))

    try await consul.kv.put("counter", "7")
    await hold.undo()
    #expect(try await result == 8)
}

@Test(.fakeConsul(clock: .manual))
func counterBacksOff() async throws {
    let consul = try FakeConsul.current
    let counter = Counter(client: consul.asClient, clock: consul.clock)

    try await consul.inject(.wire(.all, .respond(status: 500), count: 3))
    async let result = counter.increment()  // your code, which backs off on consul.clock
    try await consul.advance(by: .seconds(30))
    #expect(try await result == 1)

    try await consul.verify(.get("/v1/kv/counter"), backOff: [.seconds(1), .seconds(2), .seconds(4)])
}
