// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Testing

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// Tests as a team would write them from the guide. Each passes without a warning, and fails for a client with a bug.
@Suite(.liveOverlapping.last)
struct OrdinaryTests {
    @Test(arguments: Subject.allCases)
    func test_passesQuietly_forACorrectClient(subject: Subject) async throws {
        let consul = try await run(subject, hasBug: false)
        expectEqual(consul.warnings { $0 }, [])
    }

    @Test(arguments: Subject.allCases)
    func test_fails_forABrokenClient(subject: Subject) async throws {
        let error = await #expect(throws: (any Error).self) { try await run(subject, hasBug: true) }
        let code = (error as? FakeConsulError)?.code
        expect(error is WrongResult || code == .verificationFailed || code == .timedOut, "\(error as Any)")
    }

    private func run(_ subject: Subject, hasBug: Bool) async throws -> FakeConsul {
        let acl: FakeConsul.ACLMode = subject == .sendsItsToken ? .denyByDefault : .disabled
        return try await withFakeConsul(servers: 3, clients: 1, acl: acl, seed: 1, clock: .manual) { consul in
            try await subject.test(consul, Client(url: consul.url, clock: consul.clock), hasBug: hasBug)
            return consul
        }
    }
}

private struct WrongResult: Error {}

private func check(_ condition: Bool) throws {
    guard condition else { throw WrongResult() }
}

private struct Client {
    let url: URL
    let clock: FakeConsul.Clock

    /// Returns the status 0 if there is no response.
    @discardableResult
    func send(
        _ method: String,
        _ target: String,
        _ body: String = "",
        token: String? = nil
    ) async -> (
        status: Int, text: String, index: String
    ) {
        var request = URLRequest(url: URL(string: target, relativeTo: url) ?? url, timeoutInterval: 3_600)
        request.httpMethod = method
        request.httpBody = body.isEmpty ? nil : Data(body.utf8)
        request.setValue(token, forHTTPHeaderField: "X-Consul-Token")

        guard case (let data, let response as HTTPURLResponse)? = try? await URLSession.shared.data(for: request) else {
            return (0, "", "0")
        }
        let index = response.value(forHTTPHeaderField: "X-Consul-Index") ?? "0"
        return (response.statusCode, String(decoding: data, as: UTF8.self), index)
    }

    /// Calls `step` again and again, until it returns false.
    func loop(every interval: Duration, _ step: @escaping @Sendable () async -> Bool) -> Task<Void, any Error> {
        Task {
            while await step() {
                try await clock.sleep(for: interval)
            }
        }
    }
}

extension OrdinaryTests {
    enum Subject: CaseIterable {
        case findsHealthyInstances, retriesAnError, sendsItsToken, registersItsTags
        case doesNotRetryADenial, backsOff, cachesAValue, timesOut
        case keepsItsCheckPassing, survivesAFailedHeartbeat, keepsItsLock, watchesAfterALeaderCrash

        fileprivate func test(_ consul: FakeConsul, _ client: Client, hasBug: Bool) async throws {
            switch self {
            case .findsHealthyInstances, .retriesAnError, .sendsItsToken, .registersItsTags:
                try await testCall(consul, client, hasBug: hasBug)
            case .doesNotRetryADenial, .backsOff, .cachesAValue, .timesOut:
                try await testTiming(consul, client, hasBug: hasBug)
            case .keepsItsCheckPassing, .survivesAFailedHeartbeat, .keepsItsLock, .watchesAfterALeaderCrash:
                try await testLoop(consul, client, hasBug: hasBug)
            }
        }

        private func testCall(_ consul: FakeConsul, _ client: Client, hasBug: Bool) async throws {
            switch self {
            case .findsHealthyInstances:
                try await consul.register(.init("web", id: "web-1", port: 8001))
                try await consul.register(.init("web", id: "web-2", port: 8002, health: .critical))
                let text = await client.send("GET", "/v1/health/service/web" + (hasBug ? "" : "?passing")).text
                try check(text.contains("web-1") && !text.contains("web-2"))
            case .retriesAnError:
                try await consul.inject(.wire(.get("/v1/kv/*"), .respond(status: 500), count: 1))
                if await client.send("GET", "/v1/kv/a").status == 500, !hasBug {
                    await client.send("GET", "/v1/kv/a")
                }
                try await consul.verify(.get("/v1/kv/a"), .exactly(2))
            case .sendsItsToken:
                let token = try await consul.createToken(rules: #"key_prefix "" { policy = "read" }"#)
                try await consul.kv.put("a", "1")
                try await check(client.send("GET", "/v1/kv/a?raw", token: hasBug ? nil : token).text == "1")
            default:
                await client.send(
                    "PUT",
                    "/v1/agent/service/register",
                    #"{"Name":"web","Tags":[\#(hasBug ? "" : #""v2""#)]}"#
                )
                try await consul.verify(.put("/v1/agent/service/register", body: #""v2""#), .exactly(1))
            }
        }

        private func testTiming(_ consul: FakeConsul, _ client: Client, hasBug: Bool) async throws {
            let task: Task<Void, any Error>
            let expectation: JournalExpectation
            switch self {
            case .doesNotRetryADenial:
                try await consul.inject(.wire(.all, .respond(status: 403)))
                task = client.loop(every: .seconds(5)) { await client.send("PUT", "/v1/kv/a").status == 403 && hasBug }
                expectation = .exactly(1)
            case .backsOff:
                try await consul.inject(.wire(.all, .respond(status: 503)))
                task = client.loop(every: .milliseconds(hasBug ? 250 : 5_000)) {
                    await client.send("GET", "/v1/kv/a").status == 503
                }
                expectation = .between(3...10)
            case .cachesAValue:
                let expiry = Locked(client.clock.now)
                task = client.loop(every: .seconds(5)) {
                    if client.clock.now >= expiry({ $0 }) {
                        expiry { $0 = client.clock.now.advanced(by: .seconds(hasBug ? 0 : 60)) }
                        await client.send("GET", "/v1/kv/a")
                    }
                    return true
                }
                expectation = .exactly(1)
            default:
                try await consul.inject(.wire(.all, .hang))
                task = client.loop(every: .seconds(5)) {
                    await withTaskGroup(of: Void.self) { group in
                        group.addTask { await client.send("GET", "/v1/kv/a") }
                        group.addTask { try? await client.clock.sleep(for: .seconds(hasBug ? 600 : 3)) }
                        await group.next()
                        group.cancelAll()
                    }
                    return true
                }
                expectation = .atLeast(3)
            }
            defer { task.cancel() }

            try await consul.advance(by: .seconds(30))
            try await consul.verify(.all, expectation)
        }

        private func testLoop(_ consul: FakeConsul, _ client: Client, hasBug: Bool) async throws {
            switch self {
            case .keepsItsCheckPassing:
                try await consul.call("PUT", "/v1/agent/check/register", json: ["Name": "beat", "TTL": "10s"])
                let task = client.loop(every: .seconds(hasBug ? 11 : 5)) {
                    await client.send("PUT", "/v1/agent/check/pass/beat").status == 200
                }
                defer { task.cancel() }

                try await consul.wait(for: .request(.all))
                try await consul.advance(by: .seconds(30), always: "the check passes") {
                    try await !consul.call("GET", "/v1/agent/checks").text.contains("critical")
                }
            case .survivesAFailedHeartbeat:
                try await consul.inject(.wire(.all, .respond(status: 500), after: 2, count: 1))
                let task = client.loop(every: .seconds(5)) {
                    await client.send("PUT", "/v1/kv/beat").status == 200 || !hasBug
                }
                defer { task.cancel() }

                try await consul.advance(by: .seconds(58))
                try await consul.verify(.put("/v1/kv/beat"), .exactly(12))
            case .keepsItsLock:
                let session = try await consul.sessions.create(ttl: .seconds(10))
                await client.send("PUT", "/v1/kv/lock?acquire=" + session)
                let task = client.loop(every: .seconds(hasBug ? 30 : 5)) {
                    await client.send("PUT", "/v1/session/renew/" + session).status == 200
                }
                defer { task.cancel() }

                try await consul.advance(by: .seconds(60))
                try await check(consul.kv.holder(of: "lock")?.id == session)
            default:
                let last = Locked((status: 0, text: "", index: "0"))
                let task = client.loop(every: .seconds(1)) {
                    let response = await client.send("GET", "/v1/kv/a?raw&index=" + last { $0.index })
                    last { $0 = response }
                    return response.status != 500 || !hasBug
                }
                defer { task.cancel() }

                try await consul.advance(by: .seconds(5))
                try await consul.inject(.crash(.majority), for: .seconds(30))
                try await consul.advance(by: .seconds(90))
                try await consul.kv.put("a", "new")
                try await consul.wait(until: "the watch sees the value", within: .seconds(5)) {
                    last { $0.text == "new" }
                }
            }
        }
    }
}
