// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// An in-process connection to an agent, which needs no socket. Give it to your code in place of an HTTP client.
    ///
    /// ```swift
    /// let transport = try consul.agent("c1").transport
    /// let response = try await transport.send("PUT", "/v1/kv/config/color", body: Array("blue".utf8))
    /// ```
    ///
    /// Faults and wire rules apply to its requests, and the journal lists them, just like requests over a socket.
    /// A process of a simulation sends from its own machine, so partitions can separate it from other agents.
    public struct Transport: Sendable {
        let consul: FakeConsul
        /// The agent's number; nil for any agent that is alive.
        var agent: Int?
        /// The ACL token for requests that don't set their own. If nil, a test's helper has all permissions.
        var token: String?
        /// The process that was given this transport, if any.
        var process: ProcessIncarnation?
        /// True if the helpers' requests count as those of the code under test.
        var isClient = false

        func send(_ request: ClientRequest, at callSite: CallSite?) async throws -> ConsulResponse {
            var request = request
            request.agent = agent
            request.token = token

            let origin = consul.loop.isCurrent ? consul.loop.simulation?.scheduler.currentOrigin : nil
            let role = origin?.role ?? .body
            request.sender = (origin?.process ?? process)?.sender
            request.isOwn = role == .invariant || role == .body && request.isOwn

            if !request.isOwn, origin == nil {
                consul.presence.recordClient()
            }

            let line = "\(request.method) \(request.target)"
            return try await consul.loop.suspend(for: line, at: callSite, in: process) { [request] host, resume in
                if request.isOwn, role == .body {
                    host.loop.simulation?.evidence.countHelperRequest()
                }
                let exchange = ClientExchange(request, on: host) {
                    host.loop.simulation?.log.recordDelivery()
                    resume($0)
                }
                return try exchange.start()
            }
        }

        /// True if the caller is the test, and not a task of the code under test.
        var isUsedByTest: Bool {
            let role = consul.loop.isCurrent ? consul.loop.simulation?.scheduler.currentOrigin?.role : nil
            return !isClient && (role == nil || role == .body) || role == .invariant
        }

        /// Sends a request for a typed helper. A manual clock advances for as long as the request needs.
        ///
        /// If the test's own read fails with a server error, it is retried while the datacenter has a leader, because
        /// the agent may not have learned of an election yet. The code under test gets every error.
        ///
        /// - Parameter isOptional: true if the status 404 is a result rather than an error.
        /// - Throws: `FakeConsulError` for any other status than 2xx.
        @discardableResult
        func perform(
            _ method: String,
            _ target: String,
            headers: [String: String] = [:],
            body: [UInt8] = [],
            isOptional: Bool = false
        ) async throws -> ConsulResponse {
            // In the default mode, a new leader responds before it has applied the last writes of its predecessor.
            let separator = target.contains("?") ? "&" : "?"
            let query = QueryParameters.parse(target.cut(at: "?").map { String($0.1) } ?? "")
            let hasMode = ["stale", "max_stale", "cached", "consistent"].contains { query.has($0) }
            let mode = method == "GET" && !hasMode ? separator + "consistent" : ""
            var request = ClientRequest(method, target + mode, headers: headers, body: body)
            request.advancesClock = true
            request.isOwn = !isClient
            let mayRetry = method == "GET" && isUsedByTest
            var response = try await send(request, at: nil)

            let deadline = consul.ownClock.now + Self.retryPeriod
            while mayRetry, response.status >= 500, consul.ownClock.now < deadline, await hasLeader {
                try await consul.letTimePass(Self.retryInterval)
                response = try await send(request, at: nil)
            }

            guard (200..<300).contains(response.status) || isOptional && response.status == 404 else {
                let message = response.body.isEmpty ? "\(method) \(target.prefix { $0 != "?" })" : response.text
                throw FakeConsulError(.errorResponse, message.trimmingASCIISpaces(), status: response.status)
            }
            return response
        }

        private var hasLeader: Bool {
            get async { await consul.leader(of: consul.agentInfos[agent ?? 0].datacenter) != nil }
        }

        private static let retryPeriod = Duration.seconds(15)
        private static let retryInterval = Duration.milliseconds(250)
    }
}

/// Access to Consul's API without a socket: raw requests, and typed helpers to set up and inspect data.
///
/// An ``FakeConsul/Agent`` sends its requests to that agent. ``FakeConsul`` itself prefers the first running client
/// agent, so that services and sessions survive a leader's crash, and its other helpers ask the leader. Inside
/// `simulate`, requests go to the first agent that is alive.
///
/// Wire rules and the journal ignore your test's helpers, unless you use ``asClient``. Outside `simulate`, a helper's
/// write is visible at every server that no fault holds back, even to a stale read.
///
/// The helpers never hide an error: nil means that Consul reported that the record doesn't exist. Every failure throws
/// a ``FakeConsulError``: `errorResponse` with Consul's status and message, `invalidResponse` for a malformed body, or
/// `connectionRefused` or `connectionReset`.
///
/// With ACLs, your test's helpers have all permissions, unless you choose a token with ``withToken(_:)``.
/// Consul removes the elements that a token may not read from a list, and reports success. The helpers throw the status
/// 403 instead of returning such a list. Anonymous helpers also do so if they may read nothing at all.
///
/// Reads use Consul's `consistent` mode, so they see every acknowledged write, even right after an election. The
/// helpers don't wait for you to advance a manual clock. If there is no leader, the clock advances until one is
/// elected, or until Consul gives up after seven seconds.
public protocol ConsulAPI: Sendable {
    /// The connection that requests use.
    var transport: FakeConsul.Transport { get }
}

extension ConsulAPI {
    /// A connection whose helpers count as the code under test: wire rules apply to them, the journal lists them, and
    /// they need a token. Each call throws at the first error, without a retry.
    public var asClient: FakeConsul.Transport {
        var transport = transport
        transport.isClient = true
        return transport
    }

    /// Returns a connection that sends an ACL token with every request to an agent. An empty one is anonymous.
    ///
    /// ```swift
    /// let token = try await consul.createToken(rules: #"key_prefix "config/" { policy = "write" }"#)
    /// try await consul.withToken(token).kv.put("config/color", "blue")
    /// ```
    public func withToken(_ token: String) -> FakeConsul.Transport {
        var transport = transport
        transport.token = token
        return transport
    }

    /// Calls any endpoint of Consul's API as a helper: with all permissions, and unaffected by wire rules.
    ///
    /// ```swift
    /// try await consul.call("POST", "/v1/query", json: #"{"Name": "web", "Service": {"Service": "web"}}"#)
    /// ```
    ///
    /// With `FakeConsulTesting`, the body can also be a dictionary or an `Encodable` value.
    ///
    /// - Throws: ``FakeConsulError`` with Consul's status and message unless the status is 2xx.
    @discardableResult
    public func call(
        _ method: String,
        _ target: String,
        json: String = "",
        headers: [String: String] = [:],
        filePath: String = #filePath,
        line: Int = #line
    ) async throws -> ConsulResponse {
        try await called(at: filePath, line) {
            try await transport.perform(method, target, headers: headers, body: Array(json.utf8))
        }
    }

    /// Sends a request as the code under test, and waits for as long as the response takes. To give up earlier, cancel
    /// the task. For your test's setup, use ``call(_:_:json:headers:filePath:line:)``.
    ///
    /// - Parameters:
    ///   - method: the HTTP method, such as `GET`.
    ///   - target: the percent-encoded path and query, such as `/v1/kv/color?raw`. To call a service instance, pass
    ///     a URL with the address and port that Consul lists for it, such as `http://127.64.0.1:7380/orders`.
    ///     `http://localhost:8500` and `http://127.0.0.1:8500` stand for the transport's agent.
    ///   - headers: the request's headers. Join the values of a repeated header with commas.
    ///   - body: the request's body.
    ///   - fileID: the caller's file, for error messages.
    ///   - line: the caller's line, for error messages.
    /// - Returns: the response, whatever its status. For an endless stream, such as the agent's log, only its head.
    /// - Throws: ``FakeConsulError`` with the code `connectionRefused`, `connectionReset` or `timedOut` if there is no
    ///   complete response, or `CancellationError`.
    @discardableResult
    public func send(
        _ method: String,
        _ target: String,
        headers: [String: String] = [:],
        body: [UInt8] = [],
        fileID: StaticString = #fileID,
        line: UInt = #line
    ) async throws -> ConsulResponse {
        try await transport.send(
            ClientRequest(method, target, headers: headers, body: body),
            at: CallSite(fileID, line)
        )
    }
}

extension FakeConsul.Transport: ConsulAPI {
    /// The transport itself.
    public var transport: FakeConsul.Transport { self }
}

extension FakeConsul: ConsulAPI {
    /// A connection to a running agent of the first datacenter. ``ConsulAPI`` says which.
    public nonisolated var transport: Transport { Transport(consul: self) }
}
