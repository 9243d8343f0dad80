// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Clients outside `simulate` whose sleeps and request timeouts use the simulation's clock.
@Suite(.liveOverlapping.last)
struct FakeConsulTimeoutTests {
    enum Route: CaseIterable {
        case transport, socket
    }

    private struct Client: Sendable {
        let consul: FakeConsul
        let route: Route
        /// The status of each request, or nil if it has timed out.
        let statuses = Locked<[Int?]>([])

        /// Sends a request with a timeout of two seconds.
        func request(_ method: String, _ target: String) async throws {
            let status = try await withThrowingTaskGroup(of: Int?.self) { group in
                group.addTask {
                    try await consul.clock.sleep(for: .seconds(2))
                    return nil
                }
                group.addTask { try await send(method, target) }
                defer { group.cancelAll() }
                return try await group.next() ?? nil
            }
            statuses { $0.append(status) }
        }

        func send(_ method: String, _ target: String) async throws -> Int? {
            guard route == .socket else { return try await consul.servers[0].send(method, target).status }
            return try await TestClient.status(of: "\(method) \(target)", at: consul.address)
        }
    }

    /// Runs a client that sleeps and then sends a request, several times, while the clock advances by a minute.
    private func statuses(
        of target: String = "/v1/status/leader",
        method: String = "GET",
        over route: Route,
        every period: Duration = .seconds(5),
        count: Int,
        servers: Int = 1,
        after prepare: (FakeConsul) async throws -> Void = { _ in }
    ) async throws -> [Int?] {
        try await withFakeConsul(.init(servers: servers, seed: 1, clock: .manual)) { consul in
            try await prepare(consul)
            let client = Client(consul: consul, route: route)
            let task = Task {
                for _ in 0..<count {
                    try await consul.clock.sleep(for: period)
                    try await client.request(method, target)
                }
            }
            defer { task.cancel() }

            try await consul.wait(for: .sleepers(1), within: .unlimited)
            try await consul.advance(by: .seconds(60))
            return client.statuses { $0 }
        }
    }

    @Test(arguments: Route.allCases, [2, 5])
    func requests_doNotTimeOut_whenTheAgentIsHealthy(route: Route, period: Int) async throws {
        try await expectEqual(
            statuses(of: "/v1/kv/a", method: "PUT", over: route, every: .seconds(period), count: 8, servers: 3),
            Array(repeating: 200, count: 8)
        )
    }

    @Test(arguments: Route.allCases)
    func blockingQuery_timesOut_onlyIfItWaitsLongerThanItsTimeout(route: Route) async throws {
        try await expectEqual(statuses(of: "/v1/kv/a?index=999&wait=1s", over: route, count: 2), [404, 404])
        try await expectEqual(statuses(of: "/v1/kv/a?index=999&wait=3s", over: route, count: 2), [nil, nil])
    }

    @Test(arguments: Route.allCases)
    func delayedRequest_timesOut_onlyIfTheDelayIsLongerThanItsTimeout(route: Route) async throws {
        for (seconds, status) in [(1, 200), (3, nil)] {
            let found = try await statuses(over: route, count: 1) {
                try await $0.inject(.wire(name: "slow", .all, .delay(.seconds(seconds))))
            }
            expectEqual(found, [status])
        }
    }

    @Test(arguments: Route.allCases)
    func retries_timeOut_onlyWhileTheAgentIsPaused(route: Route) async throws {
        let found = try await statuses(of: "/v1/agent/services", over: route, every: .zero, count: 7) {
            try await $0.inject(.pause(.leader), for: .seconds(9))
        }
        expectEqual(found, [nil, nil, nil, nil, 200, 200, 200])
    }

    @Test(arguments: Route.allCases)
    func requests_doNotTimeOut_whileAWaitMovesTheClock(route: Route) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let client = Client(consul: consul, route: route)
            let task = Task {
                while true {
                    try await consul.clock.sleep(for: .seconds(5))
                    try await client.request("GET", "/v1/status/leader")
                }
            }
            defer { task.cancel() }

            try await consul.wait(within: .unlimited) { client.statuses { $0.count >= 3 } }
            expectEqual(client.statuses { Array($0.prefix(3)) }, [200, 200, 200])
        }
    }

    @Test func sleepLoop_wakesUpEverySecondOfAnHour() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let count = Locked(0)
            let task = Task {
                while true {
                    try await consul.clock.sleep(for: .seconds(1))
                    count { $0 += 1 }
                }
            }
            defer { task.cancel() }

            try await consul.wait(for: .sleepers(1), within: .unlimited)
            try await consul.advance(by: .seconds(3_600))
            expectEqual(count { $0 }, 3_600)
        }
    }
}
