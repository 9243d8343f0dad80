// SPDX-License-Identifier: MIT

import FakeConsulLibC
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

    /// Runs on the simulation's thread, so that a busy machine slows down the client and an advance alike.
    private struct Client: Sendable {
        let consul: FakeConsul
        let route: Route
        /// The status of each request, or nil if it has timed out.
        let statuses = Locked<[Int?]>([])

        func start(_ body: @escaping @Sendable () async throws -> Void) -> Task<Void, any Error> {
            let executor = ClosureExecutor { [loop = consul.clock.loop] in loop.perform($0) }
            return Task(executorPreference: executor) { try await body() }
        }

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
            // A real client needs some time before its request is on the way.
            try await yield(times: 10)
            guard route == .socket else { return try await consul.servers[0].send(method, target).status }

            let socket = try TestClient(port: TestClient.port(of: consul.address))
            try socket.sendRequest("\(method) \(target)")
            while !TestClient.wait(socket.descriptor, Int32(POLLIN), 1) {
                try await yield(times: 1)
            }

            try await yield(times: 10)
            let head = String(decoding: socket.readSome() ?? [], as: UTF8.self)
            return Int(head.dropFirst("HTTP/1.1 ".count).prefix(3))
        }

        private func yield(times: Int) async throws {
            for _ in 0..<times {
                await Task.yield()
                try Task.checkCancellation()
            }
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
            let task = client.start {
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
                try await $0.inject(WireRule(name: "slow", .all, .delay(.seconds(seconds))))
            }
            expectEqual(found, [status])
        }
    }

    /// The client retries at once, so each timeout looks like a repetition of the previous one.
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
            let task = client.start {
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

    // MARK: Clients without timeouts

    /// Returns the statuses that a poller and a watch have got within a minute, which passes in equal steps.
    private func history(over route: Route, with fault: Fault, seed: UInt64, steps: Int) async throws -> [[Int?]] {
        try await withFakeConsul(.init(servers: 3, seed: seed, clock: .manual)) { consul in
            try await consul.inject(fault, for: .seconds(35))
            let (poller, watch) = (Client(consul: consul, route: route), Client(consul: consul, route: route))
            let loops = [(poller, "/v1/kv/a", 3), (watch, "/v1/kv/b?index=999&wait=8s&stale", 0)]
            var tasks: [Task<Void, any Error>] = []
            defer { tasks.forEach { $0.cancel() } }

            for (client, target, seconds) in loops {
                let task = client.start {
                    try await consul.clock.sleep(for: .seconds(seconds + 1))
                    while true {
                        let status = try await client.send("GET", target)
                        client.statuses { $0.append(status) }
                        try await consul.clock.sleep(for: .seconds(seconds))
                    }
                }
                tasks.append(task)
            }

            try await consul.wait(for: .sleepers(2), within: .unlimited)
            for _ in 0..<steps {
                try await consul.advance(by: .seconds(60) / steps)
            }
            return [poller, watch].map { client in client.statuses { $0 } }
        }
    }

    private static let delayingFaults: [Fault] = [
        .crash(["s2", "s3"]), .pause("s1"), .slow("s1", latency: .milliseconds(400)),
        .wire(WireRule(.all, .delay(.milliseconds(50)))),
    ]

    @Test(arguments: Route.allCases, delayingFaults)
    func longAdvance_equalsManyShortOnes(route: Route, fault: Fault) async throws {
        for (seed, steps) in [(1, 60), (2, 7)] as [(UInt64, Int)] {
            let long = try await history(over: route, with: fault, seed: seed, steps: 1)
            try await expectEqual(history(over: route, with: fault, seed: seed, steps: steps), long)
            expectAtLeast(long[0].count, 5)
            expectAtLeast(long[1].count, 2)
        }
    }

    @Test func advance_saysThatItHasLeftALoopBehind() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let task = Client(consul: consul, route: .transport).start {
                try await consul.clock.sleep(for: .seconds(1))
                try await consul.clock.sleep(for: .seconds(1))
                try await Task.sleep(for: .unlimited)
            }
            defer { task.cancel() }

            try await consul.wait(for: .sleepers(1), within: .unlimited)
            try await consul.advance(by: .seconds(5))
            await expectEqual(consul.run { $0.host.clock.missedClient?.isLoop }, true)
            await expect(consul.diagnostics ?? "", contains: "after 2.000s, the clock went on without a client")
        }
    }

    // MARK: Waits in real time

    /// Returns how often the clock has to wait in real time while a client wakes up 3,600 times.
    private func waits(_ sleep: (Int) -> Sleepers.Sleep) -> Int {
        var sleepers = Sleepers()
        var count = 0
        for number in 0..<3_600 {
            _ = sleepers.add(sleep(number), until: Instant(nanoseconds: Int64(number))) { _ in }
            if !sleepers.areSettled {
                count += 1
                sleepers.giveUpWaiting()
            }
            _ = sleepers.takeNext(upTo: .latest)
        }
        return count
    }

    @Test func sleepLoop_needsNoWaits_onceItIsRecognized() {
        expectEqual(waits { _ in Sleepers.Sleep(task: 1, duration: .seconds(1)) }, 1)
        expectEqual(waits { _ in Sleepers.Sleep(task: nil, duration: .seconds(1)) }, 1)
        expectEqual(waits { Sleepers.Sleep(task: 1, duration: .seconds(1 + $0 % 3)) }, 4)
        expectEqual(waits { Sleepers.Sleep(task: $0, duration: .seconds(1)) }, 4)
    }

    @Test func timeout_isWaitedFor_whenItsTaskHasTheIdentityOfTheWokenOne() {
        // In another process, there is no identity at all.
        for task in [1, nil] {
            var sleepers = Sleepers()
            let period = Sleepers.Sleep(task: task, duration: .seconds(5))
            _ = sleepers.add(period, until: .latest) { _ in }
            _ = sleepers.takeNext(upTo: .latest)

            let timeout = sleepers.add(Sleepers.Sleep(task: task, duration: .seconds(2)), until: .latest) { _ in }
            expect(!sleepers.areSettled)
            sleepers.remove(timeout)
            expect(!sleepers.areSettled)
            _ = sleepers.add(period, until: .latest) { _ in }
            expect(sleepers.areSettled)
        }
    }

    @Test(arguments: [1, 2])
    func client_isMissing_onlyAfterItsLastResponse(requestCount: Int) {
        var sleepers = Sleepers()
        _ = sleepers.add(Sleepers.Sleep(task: 1, duration: .seconds(5)), until: .latest) { _ in }
        _ = sleepers.takeNext(upTo: .latest)
        let requests = (1...requestCount).map { RequestID(.driver, serial: UInt64($0)) }
        for id in requests {
            sleepers.requestDidBegin(id, isEarlyQuery: false)
        }

        for id in requests {
            sleepers.giveUpWaiting()
            _ = sleepers.requestDidEnd(id, hasResponse: true)
            expect(!sleepers.areSettled)
            expectEqual(sleepers.isClientMissing, id == requests.last)
        }
    }

    @Test func sleepLoop_wakesUpEverySecondOfAnHour() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let count = Locked(0)
            let task = Client(consul: consul, route: .transport).start {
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
