// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Testing

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// Tests from the guide, for clients that take no clock. Each passes without a warning, and fails for a client with a
/// bug.
@Suite(.liveOverlapping.last, .enabled(if: TestSystem.isLinux))
struct UnchangedClientTests {
    enum Subject: CaseIterable {
        case doesNotPageWithoutALeader, pagesAfterAMinute, backsOff, expiresItsCache, timesOut
        case keepsItsCheckPassing, keepsItsSession, limitsItsWatch, retriesAnAwaitedCall, pollsEveryService
    }

    @Test(arguments: Subject.allCases)
    func test_passesQuietly_forACorrectClient(subject: Subject) async throws {
        let consul = try await run(subject, hasBug: false)
        expectEqual(consul.warnings { $0 }, [])
    }

    @Test(arguments: Subject.allCases)
    func test_fails_forABrokenClient(subject: Subject) async throws {
        let error = await #expect(throws: (any Error).self) { try await run(subject, hasBug: true) }
        expect(error is WrongResult || (error as? FakeConsulError)?.code == .verificationFailed, "\(error as Any)")
    }

    private func run(_ subject: Subject, hasBug: Bool) async throws -> FakeConsul {
        try await withFakeConsul(servers: 3, clients: 1, seed: 1, clock: .virtual) { consul in
            let app = App(url: consul.url, hasBug: hasBug)
            switch subject {
            case .doesNotPageWithoutALeader, .pagesAfterAMinute:
                try await testAlerts(of: app, consul, hasOutage: subject == .doesNotPageWithoutALeader)
            case .backsOff, .expiresItsCache, .timesOut, .retriesAnAwaitedCall:
                try await testCalls(of: app, consul, subject)
            case .keepsItsCheckPassing, .keepsItsSession, .limitsItsWatch, .pollsEveryService:
                try await testLoops(of: app, consul, subject)
            }
            return consul
        }
    }

    private func testAlerts(of app: App, _ consul: FakeConsul, hasOutage: Bool) async throws {
        try await consul.register(.init("web", id: "web-1", port: 8001))
        consul.spawn { try await app.monitor(countsErrors: hasOutage && app.hasBug, isHasty: !hasOutage && app.hasBug) }
        try await consul.wait(for: .request(.all))

        if hasOutage {
            try await consul.inject(.crash(.majority), for: .seconds(120))
            try await consul.advance(by: .seconds(180), always: "no page") { await app.events.isEmpty }
        } else {
            try await consul.setCheck("service:web-1", .critical)
            try await consul.advance(by: .seconds(55), always: "no early page") { await app.events.isEmpty }
            try await consul.wait(until: "a page") { await app.events.first == "page" }
        }
    }

    private func testCalls(of app: App, _ consul: FakeConsul, _ subject: Subject) async throws {
        try await consul.kv.put("color", "blue")
        switch subject {
        case .backsOff:
            try await consul.inject(.wire(.all, .respond(status: 500)))
            consul.spawn { _ = try await app.readWithBackOff() }
            try await consul.advance(by: .seconds(60))
            try await consul.verify(.all, .between(5...7))
        case .expiresItsCache:
            try await check(app.cachedColor() == "blue")
            try await consul.kv.put("color", "red")
            try await consul.advance(by: .seconds(29))
            try await check(app.cachedColor() == "blue")
            try await consul.advance(by: .seconds(2))
            try await check(app.cachedColor() == "red")
            try await consul.verify(.all, .exactly(2))
        case .timesOut:
            try await consul.inject(.wire(.all, .delay(.seconds(20))))
            async let color = app.readWithDeadline()
            try await consul.advance(by: .seconds(30))
            try await check(color == nil)
        default:
            try await consul.inject(.wire(.all, .respond(status: 500), count: 3))
            try await check(app.readWithRetries() == "blue")
        }
    }

    private func testLoops(of app: App, _ consul: FakeConsul, _ subject: Subject) async throws {
        switch subject {
        case .keepsItsCheckPassing:
            consul.spawn { try await app.sendHeartbeats() }
            try await consul.wait(for: .healthy("shop"))
            try await consul.advance(by: .seconds(60), always: "the check passes") {
                try await consul.health.checks().allSatisfy { $0.status == .passing }
            }
        case .keepsItsSession:
            consul.spawn { try await app.holdLock() }
            try await consul.advance(by: .seconds(120))
            try await check(consul.kv.get("lock") != nil)
        case .limitsItsWatch:
            try await consul.kv.put("color", "blue")
            consul.spawn { try await app.watch() }
            try await consul.wait(for: .blockedQueries(1))
            for number in 1...20 {
                try await consul.kv.put("color", "\(number)")
                try await consul.advance(by: .milliseconds(250))
            }
            try await consul.wait(until: "the last value") { await app.events.last == "20" }
            try await consul.verify(.all, .atMost(10))
        default:
            consul.spawn { try await app.poll(["web", "db"]) }
            try await consul.advance(by: .seconds(95))
            try await consul.verify(.get("/v1/health/service/web"), .exactly(10))
            try await consul.verify(.get("/v1/health/service/db"), .exactly(10))
        }
    }
}

private struct WrongResult: Error {}

private func check(_ condition: Bool) throws {
    guard condition else { throw WrongResult() }
}

/// An application that knows nothing about fake-consul.
private actor App {
    let url: URL
    let hasBug: Bool
    private(set) var events: [String] = []
    private var cache: (color: String?, expiry: ContinuousClock.Instant)?

    init(url: URL, hasBug: Bool) {
        self.url = url
        self.hasBug = hasBug
    }

    /// Returns nil unless the status is 200.
    @discardableResult
    private func send(_ target: String, body: String? = nil) async -> (text: String, index: String)? {
        var request = URLRequest(url: URL(string: target, relativeTo: url) ?? url, timeoutInterval: 3_600)
        request.httpMethod = body == nil ? "GET" : "PUT"
        request.httpBody = body.map { Data($0.utf8) }

        guard case (let data, let response as HTTPURLResponse)? = try? await URLSession.shared.data(for: request),
            response.statusCode == 200
        else { return nil }
        return (String(decoding: data, as: UTF8.self), response.value(forHTTPHeaderField: "X-Consul-Index") ?? "0")
    }

    private func readColor() async -> String? {
        await send("/v1/kv/color?raw")?.text
    }

    func monitor(countsErrors: Bool, isHasty: Bool) async throws {
        var downSince: Date?
        while true {
            let instances = await send("/v1/health/service/web?passing")?.text
            let isDown = instances.map { !$0.contains("web-1") } ?? countsErrors
            downSince = isDown ? downSince ?? Date() : nil
            if let downSince, Date().timeIntervalSince(downSince) >= (isHasty ? 6 : 60) {
                events.append("page")
            }
            try await Task.sleep(for: .seconds(5))
        }
    }

    func readWithBackOff() async throws -> String {
        var delay = Duration.seconds(1)
        while true {
            if let color = await readColor() {
                return color
            }
            try await Task.sleep(for: delay)
            delay *= hasBug ? 1 : 2
        }
    }

    func cachedColor() async -> String? {
        if cache.map({ $0.expiry <= .now }) ?? true {
            cache = (await readColor(), .now + .seconds(hasBug ? 30_000 : 30))
        }
        return cache?.color
    }

    func readWithDeadline() async -> String? {
        await withTaskGroup(of: String?.self) { group in
            group.addTask { await self.readColor() }
            group.addTask { [hasBug] in
                try? await Task.sleep(for: .seconds(hasBug ? 3_000 : 3))
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }

    func readWithRetries() async throws -> String? {
        let deadline = Date() + (hasBug ? 6 : 60)
        while Date() < deadline {
            if let color = await readColor() {
                return color
            }
            try await Task.sleep(for: .seconds(5))
        }
        return nil
    }

    func sendHeartbeats() async throws {
        await send("/v1/agent/service/register", body: #"{"Name":"shop","Check":{"TTL":"15s"}}"#)
        var next = ContinuousClock.now
        while true {
            await send("/v1/agent/check/pass/service:shop", body: "")
            next += .seconds(hasBug ? 20 : 5)
            try await Task.sleep(until: next)
        }
    }

    func holdLock() async throws {
        let created = await send("/v1/session/create", body: #"{"TTL":"15s","Behavior":"delete"}"#)?.text ?? ""
        let id = try JSONDecoder().decode([String: String].self, from: Data(created.utf8))["ID"] ?? ""
        await send("/v1/kv/lock?acquire=" + id, body: "")
        while true {
            try await Task.sleep(nanoseconds: hasBug ? 50_000_000_000 : 5_000_000_000)
            await send("/v1/session/renew/" + id, body: "")
        }
    }

    func watch() async throws {
        var index = "0"
        while true {
            if let response = await send("/v1/kv/color?raw&index=" + index) {
                events.append(response.text)
                index = response.index
            }
            try await SuspendingClock().sleep(for: .milliseconds(hasBug ? 1 : 1_000))
        }
    }

    func poll(_ services: [String]) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for service in services {
                group.addTask { [hasBug] in
                    repeat {
                        await self.send("/v1/health/service/" + service)
                        try await Task.sleep(for: .seconds(10), tolerance: .seconds(1))
                    } while !hasBug || service == "web"
                }
            }
        }
    }
}
