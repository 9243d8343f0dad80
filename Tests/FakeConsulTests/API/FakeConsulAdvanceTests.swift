// SPDX-License-Identifier: MIT

import Dispatch
import FakeConsulLibC
import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A manual clock only moves while no code of the test can run, and no request, response or probe is on its way.
@Suite(.liveOverlapping.last)
struct FakeConsulAdvanceTests {
    /// The ways in which a client gets from its timer to its request.
    enum Shape: CaseIterable {
        case loop, stream, taskForEachTick, childTasks, actor, mainActor, dispatchQueue, ownThread, splitRequest, watch
    }

    private actor Sender {
        func send(_ request: () async -> Void) async {
            await request()
        }
    }

    /// Sends a request every ten seconds, until the task is cancelled.
    private static func run(_ shape: Shape, in consul: FakeConsul) async throws {
        let (clock, address) = (consul.clock, consul.address)
        let line = "PUT /v1/kv/beat"
        let send: @Sendable () async -> Void = { _ = try? await TestClient.status(of: line, at: address) }
        let sendBlocking: @Sendable () -> Void = {
            compute()
            _ = try? TestClient.exchange(line, at: TestClient.port(of: address))
        }

        func everyTick(_ work: () async throws -> Void) async throws {
            while true {
                try await clock.sleep(for: .seconds(10))
                try await work()
            }
        }

        switch shape {
        case .loop:
            try await everyTick(send)
        case .stream:
            let (ticks, ticker) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
            async let _ = { for await _ in ticks { await send() } }()
            try await everyTick { ticker.yield() }
        case .taskForEachTick:
            try await everyTick { Task.detached(priority: .low, operation: send) }
        case .childTasks:
            try await everyTick {
                await withTaskGroup(of: Void.self) { group in
                    group.addTask { try? await clock.sleep(for: .seconds(10)) }
                    group.addTask(operation: send)
                    await group.next()
                    group.cancelAll()
                }
            }
        case .actor:
            let sender = Sender()
            try await everyTick { Task { await sender.send(send) } }
        case .mainActor:
            try await everyTick { Task { @MainActor in await send() } }
        case .dispatchQueue:
            let queue = DispatchQueue(label: "heartbeats")
            try await everyTick { queue.async(execute: sendBlocking) }
        case .ownThread:
            try await everyTick { Threads.start(sendBlocking) }
        case .splitRequest:
            try await everyTick { Threads.start { try? sendInTwoParts(line, to: address) } }
        case .watch:
            try await clock.sleep(for: .seconds(10))
            while !Task.isCancelled {
                await send()
                if (try? await TestClient.status(of: "GET /v1/kv/b?index=9999&wait=9s", at: address)) != 404 {
                    try await clock.sleep(for: .seconds(1))
                }
            }
        }
    }

    private static func compute() {
        var value: UInt64 = 1
        for _ in 0..<5_000 {
            value = value &* 6_364_136_223_846_793_005 &+ 1
        }
    }

    private static func sendInTwoParts(_ line: String, to address: String) throws {
        let client = try TestClient(port: TestClient.port(of: address))
        try client.send("\(line) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 1\r\n\r\n")
        usleep(2_000)
        try client.send("1")
        _ = client.readToEnd()
    }

    /// Returns the time, the duration and the status of each request within a minute, which passes in equal steps.
    private func history(of shape: Shape, with fault: Fault?, steps: Int) async throws -> [String] {
        try await withFakeConsul(.init(servers: fault == nil ? 1 : 3, seed: 1, clock: .manual)) { consul in
            await consul.run { $0.loop.timeouts.partialRequest = .unlimited }
            if let fault {
                try await consul.inject(fault, for: .seconds(35))
            }

            let start = consul.now
            let client = Task { try await Self.run(shape, in: consul) }
            defer { client.cancel() }
            for _ in 0..<steps {
                try await consul.advance(by: .seconds(60) / steps)
            }

            return await consul.journal.entries(matching: .put("/v1/kv/beat")).map {
                "\(GoDuration.format($0.at - start)) \($0.duration.map(GoDuration.format) ?? "open") \($0.status ?? 0)"
            }
        }
    }

    @Test(arguments: Shape.allCases.filter { $0 != .watch })
    func everyHeartbeat_isOnTime(shape: Shape) async throws {
        let times = try await history(of: shape, with: nil, steps: 1).map { $0.prefix { $0 != " " } }
        expectEqual(times, ["10s", "20s", "30s", "40s", "50s", "1m0s"])
    }

    private static let faults: [Fault] = [
        .crash(["s2", "s3"]), .slow("s1", latency: .milliseconds(400)), .wire(WireRule(.all, .delay(.seconds(1)))),
    ]

    @Test(arguments: Shape.allCases, faults)
    func longAdvance_equalsManyShortOnes(shape: Shape, fault: Fault) async throws {
        let long = try await history(of: shape, with: fault, steps: 1)
        try await expectEqual(history(of: shape, with: fault, steps: 48), long)
        expectAtLeast(long.count, 3)
    }

    @Test(arguments: [Shape.stream, .taskForEachTick])
    func clients_act_whileOtherTestsBlockTheThreadPool(shape: Shape) async throws {
        let blockers = (0..<2 * Threads.processors).map { _ in
            Task.detached(priority: shape == .stream ? Task.currentPriority : .low) {
                for _ in 0..<10 {
                    usleep(10_000)
                    await Task.yield()
                }
            }
        }

        let times = try await history(of: shape, with: nil, steps: 1).map { $0.prefix(3) }
        expectEqual(times, ["10s", "20s", "30s", "40s", "50s", "1m0"])
        for blocker in blockers {
            await blocker.value
        }
    }

    @Test func client_acts_whileAnotherTestBlocksTheMainActor() async throws {
        let blocker = Task { @MainActor in
            for _ in 0..<10 {
                usleep(20_000)
                await Task.yield()
            }
        }

        let times = try await history(of: .mainActor, with: nil, steps: 1).map { $0.prefix(3) }
        expectEqual(times, ["10s", "20s", "30s", "40s", "50s", "1m0"])
        await blocker.value
    }

    @Test func sleeper_wakesOnTime_whileAHelperWaitsForALeader() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            try await consul.inject(.crash(["s2", "s3"]))
            try await consul.advance(by: .seconds(20))
            let (clock, start) = (consul.clock, consul.now)
            let sleeper = Task {
                try await clock.sleep(for: .seconds(1))
                return clock.now - start
            }

            try await consul.wait(for: .sleepers(1), within: .unlimited)
            await expectError(.errorResponse) { try await consul.kv.put("k", "v") }
            try await expectEqual(sleeper.value, .seconds(1))
        }
    }

    /// Like `URLSession` on Linux, the client polls for as long as its socket is writable.
    @Test(.enabled(if: TestSystem.isLinux)) func client_thatSpinsOnItsSocket_getsItsResponses() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            try await consul.inject(.wire(.all, .delay(.seconds(5))))
            let responses = Locked<[String]>([])
            nonisolated(unsafe) let client = try TestClient(port: TestClient.port(of: consul.address))
            Threads.start {
                for _ in 0..<2 {
                    try? client.send(
                        "PUT /v1/kv/a HTTP/1.1\r\nHost: a\r\nUser-Agent: a curl/8\r\nContent-Length: 1\r\n\r\n1"
                    )
                    var events = pollfd(fd: client.descriptor, events: Int16(POLLIN | POLLOUT), revents: 0)
                    while poll(&events, 1, -1) < 0 || events.revents == Int16(POLLOUT) {}

                    let response = String(decoding: client.readSome() ?? [], as: UTF8.self)
                    responses { $0.append(String(response.prefix(12))) }
                }
            }

            try await consul.advance(by: .seconds(10))
            expectEqual(responses { $0 }, ["HTTP/1.1 200", "HTTP/1.1 200"])
        }
    }

    @Test(.enabled(if: TestSystem.isLinux)) func clock_waitsForAChildProcess_thatATickHasStarted() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let (clock, start) = (consul.clock, consul.now)
            let ends = Locked<[Duration]>([])
            let client = Task {
                while true {
                    try await clock.sleep(for: .seconds(10))
                    Threads.start {
                        let script = "(i=0; while [ $i -lt 3000 ]; do i=$((i + 1)); done); true"
                        let arguments = ["sh", "-c", script].map { $0.withCString(strdup) } + [nil]
                        defer { arguments.forEach { free($0) } }

                        var child: pid_t = 0
                        posix_spawn(&child, "/bin/sh", nil, nil, arguments, [nil])
                        while waitpid(child, nil, 0) < 0, errno == EINTR {}
                        ends { $0.append(clock.now - start) }
                    }
                }
            }
            defer { client.cancel() }

            try await consul.advance(by: .seconds(35))
            expectEqual(ends { $0 }, [.seconds(10), .seconds(20), .seconds(30)])
        }
    }

    // MARK: Code that never waits

    @Test func advance_explainsALoopOfRequests() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            try await consul.inject(.wire(.all, .respond(status: 500)))
            let client = Task { [clock = consul.clock] in
                try await clock.sleep(for: .seconds(1))
                while try await consul.send("GET", "/v1/kv/a").status == 500 {}
            }
            defer { client.cancel() }

            let error = await expectError(.timedOut) { try await consul.advance(by: .seconds(10)) }
            expect(error?.reason ?? "", contains: "has sent GET /v1/kv/a 1000 times without waiting")
        }
    }

    @Test(arguments: [1, 3], [5, 25])
    func advance_checksAConditionAfterEachEvent(servers: Int, interval: Int) async throws {
        try await withFakeConsul(.init(servers: servers, seed: 1, clock: .manual)) { consul in
            let check = #"{"Name": "beat", "TTL": "24500ms", "Status": "passing"}"#
            try await consul.call("PUT", "/v1/agent/check/register", json: check)
            let client = Task { [clock = consul.clock] in
                while true {
                    try await clock.sleep(for: .seconds(interval))
                    try await consul.send("PUT", "/v1/agent/check/pass/beat")
                }
            }
            defer { client.cancel() }

            let start = consul.now
            let advance = {
                try await consul.advance(by: .seconds(60), always: "it passes") {
                    try await !consul.call("GET", "/v1/agent/checks").text.contains("critical")
                }
            }
            if interval == 5 {
                try await advance()
                expect(consul.now - start, isIn: .seconds(60) ... .milliseconds(60_100))
            } else {
                let error = await expectError(.verificationFailed, advance)
                expect(error?.reason ?? "", hasPrefix: #""it passes" was false after 24."#)
            }
        }
    }

    @Test(arguments: [true, false])
    func advance_explainsAThreadThatNeverSleeps(isTask: Bool) async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await consul.run { $0.loop.timeouts.busyProcess = .milliseconds(50) }
            let (clock, isOver) = (consul.clock, Locked(false))
            let start = clock.now
            defer { isOver { $0 = true } }
            if isTask {
                Task { while !isOver({ $0 }) { await Task.yield() } }
            } else {
                Threads.start { while !isOver({ $0 }) {} }
            }

            let error = await #expect(throws: FakeConsulError.self) { try await consul.advance(by: .seconds(10)) }
            expect(error?.reason ?? "", hasPrefix: "the clock only moves while all code in this process waits")
            expectEqual(clock.now, start)
        }
    }

    @Test func advance_doesNotWaitForThreads_withoutAClient() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            let isOver = Locked(false)
            defer { isOver { $0 = true } }
            Threads.start { while !isOver({ $0 }) {} }

            let start = consul.now
            try await consul.advance(by: .seconds(10))
            expectEqual(consul.now, start + .seconds(10))
            try await consul.inject(.crash(.leader))
            try await consul.wait(for: .leader)
        }
    }

    // MARK: Probes

    /// Registers an HTTP check, and answers its probes with the status that a closure returns.
    private func withCheckedServer(
        servers: Int = 3,
        timeout: String = "1h",
        _ respond: @escaping @Sendable (FakeConsul) async throws -> Int,
        _ body: (FakeConsul) async throws -> Void
    ) async throws {
        let listener = try ListenAddress.tcp(ip: "127.0.0.1", port: 0).open()
        let port = try require(SocketAddress(boundTo: listener)).port
        let isOver = Locked(false)
        defer {
            isOver { $0 = true }
            _ = try? TestClient(port: port)
        }

        try await withFakeConsul(.init(servers: servers, seed: 1, clock: .manual)) { consul in
            Threads.start {
                while let accepted = try? TestClient(acceptedBy: listener), !isOver({ $0 }) {
                    nonisolated(unsafe) let client = accepted
                    _ = client.readSome()
                    Task { @Sendable in
                        try await client.send("HTTP/1.1 \(respond(consul)) X\r\nContent-Length: 0\r\n\r\n")
                    }
                }
                closeDescriptor(listener)
            }

            let timing = #""Interval": "10s", "Timeout": "\#(timeout)""#
            let check = #"{"HTTP": "http://127.0.0.1:\#(port)/", \#(timing), "Status": "warning"}"#
            try await consul.call("PUT", "/v1/agent/service/register", json: #"{"Name": "web", "Check": \#(check)}"#)
            try await body(consul)
        }
    }

    private func check(in consul: FakeConsul) async throws -> FakeConsul.Check {
        try await require(consul.health.checks().first { $0.id == "service:web" })
    }

    @Test func advance_waitsForEveryProbe() async throws {
        let (status, count) = (Locked(200), Locked(0))
        try await withCheckedServer { _ in
            try await Task.sleep(for: .milliseconds(2))
            count { $0 += 1 }
            return status { $0 }
        } _: { consul in
            try await consul.advance(by: .seconds(100))
            expectEqual(count { $0 }, 10)
            try await expectEqual(check(in: consul).status, .passing)

            status { $0 = 503 }
            try await consul.advance(by: .seconds(11))
            try await expectEqual(check(in: consul).status, .critical)
        }
    }

    @Test(arguments: [(4, FakeConsul.CheckStatus.passing), (6, .critical)])
    func probe_timesOutInVirtualTime_ifItsServerSleepsOnTheClock(
        seconds: Int,
        status: FakeConsul.CheckStatus
    ) async throws {
        try await withCheckedServer(timeout: "5s") { consul in
            try await consul.clock.sleep(for: .seconds(seconds))
            return 200
        } _: { consul in
            try await consul.advance(by: .seconds(30))
            try await expectEqual(check(in: consul).status, status)
            try await expectEqual(check(in: consul).output.contains("deadline exceeded"), status == .critical)
        }
    }

    /// The wait ends at the time of a probe, or during it. So each later probe coincides with a tick.
    @Test func probe_isNotConfused_byAnotherClientsSleep() async throws {
        let count = Locked(0)
        try await withCheckedServer(servers: 1) { _ in
            count { $0 += 1 }
            try await Task.sleep(for: .milliseconds(30))
            return 200
        } _: { consul in
            try await consul.wait(within: .unlimited) { count { $0 > 0 } }
            let ticker = Task { [clock = consul.clock] in
                while true {
                    try await clock.sleep(for: .seconds(1))
                }
            }
            defer { ticker.cancel() }

            for _ in 0..<3 {
                try await consul.advance(by: .seconds(9))
                try await expectEqual(check(in: consul).status, .passing)
            }
        }
    }

    @Test func probe_ignoresRealTime_whileItsServerSleepsOnTheClock() async throws {
        try await withCheckedServer(timeout: "5s") { consul in
            try await consul.clock.sleep(for: .seconds(4))
            return 200
        } _: { consul in
            try await consul.wait(within: .unlimited) { await consul.run { $0.host.clock.sleepingClientCount > 0 } }
            await consul.run { $0.loop.expireTimeouts() }
            try await consul.advance(by: .seconds(5))
            try await expectEqual(check(in: consul).status, .passing)
        }
    }

    @Test func probe_succeeds_ifItsServerAsksConsul() async throws {
        try await withCheckedServer { consul in
            try await consul.send("PUT", "/v1/kv/a").status
        } _: { consul in
            try await consul.advance(by: .seconds(11))
            try await expectEqual(check(in: consul).status, .passing)
        }
    }
}

/// While Dispatch spins, every manual clock of the process is approximate, so no other live test may run beside these.
@Suite(.live.last)
struct ApproximateClockTests {
    /// Like `URLSession` on Linux, the client keeps a source for its writable socket until it has a response.
    @Test(.enabled(if: TestSystem.isLinux)) func clock_isApproximate_whileDispatchSpinsOnASocket() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let notes = Locked<[String]>([])
            await consul.run { $0.host.clock.clients.printNote = { note in notes { $0.append(note) } } }
            let (clock, start) = (consul.clock, consul.now)

            let server = Task {
                let client = try TestClient(port: TestClient.port(of: consul.address))
                let (ends, end) = AsyncStream<Void>.makeStream()
                let source = DispatchSource.makeWriteSource(fileDescriptor: client.descriptor)
                source.setEventHandler {}
                source.setCancelHandler { end.finish() }
                source.activate()

                try? await clock.sleep(for: .seconds(4))
                let time = clock.now - start
                source.cancel()
                for await _ in ends {}
                return withExtendedLifetime(client) { time }
            }
            defer { server.cancel() }

            try await consul.advance(by: .seconds(10))
            try await expectEqual(server.value, .seconds(4))
            expect(notes { $0 }.joined(), hasPrefix: "the clock is approximate, because Dispatch spins")
        }
    }
}
