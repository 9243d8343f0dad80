// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTesting
import Foundation
import Testing

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

// The examples of docs/guides/swift.md.

@Test(.fakeConsul())
func skipsFailingInstances() async throws {
    let consul = try FakeConsul.current
    try await consul.register(.init("web", id: "web-1", port: 8001))
    try await consul.register(.init("web", id: "web-2", port: 8002))
    try await consul.setCheck("service:web-2", .critical, output: "disk full")

    let client = DiscoveryClient(url: consul.url)  // your code
    #expect(try await client.ports(of: "web") == [8001])
}

@Test(.fakeConsul())
func retriesAfterErrors() async throws {
    let consul = try FakeConsul.current
    try await consul.inject(.wire(.get("/v1/health/*"), .respond(status: 500), count: 2))
    try await consul.register(.init("web", port: 8001))

    #expect(try await DiscoveryClient(url: consul.url).ports(of: "web") == [8001])
    try await consul.verify(.get("/v1/health/service/web"), .exactly(3))
}

@Test(.fakeConsul())
func givesUpOnASlowAgent() async throws {
    let consul = try FakeConsul.current
    try await consul.inject(.wire(.all, .delay(.seconds(600))))

    let client = DiscoveryClient(url: consul.url, timeout: 2)
    await #expect(throws: URLError.self) { try await client.ports(of: "web") }
}

@Test(.fakeConsul(servers: 3, clients: 1, clock: .manual))
func watchSurvivesALeaderCrash() async throws {
    let consul = try FakeConsul.current
    let client = DiscoveryClient(url: consul.url)
    consul.spawn { try await client.watch("web", clock: consul.clock) }
    try await consul.wait(for: .blockedQueries(1))

    try await consul.inject(.crash(.leader))
    try await consul.advance(by: .seconds(60))
    try await consul.register(.init("web", port: 8001))

    try await consul.wait(until: "the watch sees web") { await client.watchedPorts == [8001] }
}

@Test(.fakeConsul(servers: 3, clients: 1))
func watchWithRealTimersSurvivesARestart() async throws {
    let consul = try FakeConsul.current
    let client = DiscoveryClient(url: consul.url)
    consul.spawn { try await client.watch("web", clock: ContinuousClock()) }
    try await consul.wait(for: .blockedQueries(1))

    try await consul.inject(.restart("c1"))
    try await consul.advance(by: .seconds(60))
    try await consul.register(.init("web", port: 8001))

    try await consul.wait(until: "the watch sees web") { await client.watchedPorts == [8001] }
}

/// An ordinary client, which knows nothing about fake-consul.
private actor DiscoveryClient {
    private(set) var watchedPorts: [Int] = []
    private let url: URL
    private let timeout: TimeInterval

    init(url: URL, timeout: TimeInterval = 600) {
        self.url = url
        self.timeout = timeout
    }

    /// Returns the ports of the healthy instances. It retries an error response twice.
    func ports(of service: String) async throws -> [Int] {
        for _ in 0..<3 {
            if let result = try await query(service, after: "0") {
                return result.ports
            }
        }
        throw URLError(.badServerResponse)
    }

    func watch(_ service: String, clock: some Clock<Duration>) async throws {
        var index = "0"
        while true {
            if let result = try? await query(service, after: index) {
                (watchedPorts, index) = result
            } else {
                try await clock.sleep(for: .seconds(1))
            }
        }
    }

    private func query(_ service: String, after index: String) async throws -> (ports: [Int], index: String)? {
        let parameters = [URLQueryItem(name: "passing", value: "true"), URLQueryItem(name: "index", value: index)]
        var request = URLRequest(
            url: url.appending(path: "v1/health/service/" + service).appending(queryItems: parameters)
        )
        request.timeoutInterval = timeout

        let (body, response) = try await URLSession.shared.data(for: request)
        guard let response = response as? HTTPURLResponse, response.statusCode == 200 else { return nil }

        let entries = try JSONSerialization.jsonObject(with: body) as? [[String: Any]] ?? []
        let ports = entries.compactMap { ($0["Service"] as? [String: Any])?["Port"] as? Int }
        return (ports, response.value(forHTTPHeaderField: "X-Consul-Index") ?? "0")
    }
}
