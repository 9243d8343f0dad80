// SPDX-License-Identifier: MIT

import FakeConsul
import Foundation

/// The small Consul library that all clients use. It has no bugs, and never retries.
struct Consul: Sendable {
    let transport: FakeConsul.Transport
    let clock: FakeConsul.Clock

    enum Failure: Error {
        case status(Int)
        case timedOut
    }

    struct Entry: Decodable {
        let Key: String
        let Value: Data?
        let Session: String?
        let ModifyIndex: UInt64
        let LockIndex: UInt64

        func value<Content: Decodable>(as type: Content.Type) throws -> Content {
            try JSONDecoder().decode(type, from: Value ?? Data())
        }
    }

    private struct Session: Decodable {
        let ID: String
    }

    /// The ACL token of all clients; nil for that of their transport.
    @TaskLocal static var token: String?

    init(_ transport: FakeConsul.Transport, _ clock: FakeConsul.Clock) {
        self.transport = Self.token.map(transport.withToken) ?? transport
        self.clock = clock
    }

    /// Returns a response with the status 200 or 404, or else throws. A write that throws may still take effect.
    @discardableResult
    func send(
        _ method: String,
        _ target: String,
        body: String = "",
        timeout: Duration? = .seconds(5)
    ) async throws -> ConsulResponse {
        try await withThrowingTaskGroup(of: ConsulResponse.self) { group in
            group.addTask { try await transport.send(method, target, body: Array(body.utf8)) }
            if let timeout {
                group.addTask {
                    try await clock.sleep(for: timeout)
                    throw Failure.timedOut
                }
            }

            defer { group.cancelAll() }
            guard let response = try await group.next() else { throw CancellationError() }
            guard response.status == 200 || response.status == 404 else { throw Failure.status(response.status) }
            return response
        }
    }

    /// Repeats a step until the task is cancelled, with a pause after each success or error.
    func repeating(every pause: Duration, _ step: () async throws -> Void) async throws {
        while true {
            try? await step()
            try await clock.sleep(for: pause)
        }
    }

    // MARK: Keys

    func get(_ key: String) async throws -> Entry? {
        try await send("GET", "/v1/kv/\(key)?consistent").entries.first
    }

    func list(_ prefix: String) async throws -> [Entry] {
        try await send("GET", "/v1/kv/\(prefix)?recurse&consistent").entries
    }

    /// Writes a value as JSON if the key is still as it was read, where nil means that it didn't exist.
    func put(_ key: String, _ value: some Encodable, replacing entry: Entry?) async throws -> Bool {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        let body = String(decoding: try encoder.encode(value), as: UTF8.self)
        return try await send("PUT", "/v1/kv/\(key)?cas=\(entry?.ModifyIndex ?? 0)", body: body).decode(Bool.self)
    }

    func acquire(_ key: String, session: String) async throws -> Bool {
        try await send("PUT", "/v1/kv/\(key)?acquire=\(session)").decode(Bool.self)
    }

    func release(_ key: String, session: String) async throws {
        try await send("PUT", "/v1/kv/\(key)?release=\(session)")
    }

    // MARK: Sessions

    /// Renews a session and returns it. If it is nil or no longer exists, returns a new one.
    func renewOrCreate(_ session: String?, settings: String = #"{"TTL": "15s"}"#) async throws -> String {
        if let session, try await send("PUT", "/v1/session/renew/\(session)").status == 200 {
            return session
        }
        return try await send("PUT", "/v1/session/create", body: settings).decode(Session.self).ID
    }

    func sessionExists(_ session: String) async throws -> Bool {
        try await !send("GET", "/v1/session/info/\(session)?consistent").decode([Session].self).isEmpty
    }
}

extension ConsulResponse {
    /// The keys in the response to a KV read.
    var entries: [Consul.Entry] {
        get throws { status == 404 ? [] : try decode([Consul.Entry].self) }
    }

    func decode<Content: Decodable>(_ type: Content.Type) throws -> Content {
        guard status == 200 else { throw Consul.Failure.status(status) }
        return try JSONDecoder().decode(type, from: Data(body))
    }
}
