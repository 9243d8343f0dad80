// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Sends a request to an agent in process, without a socket, and returns the response.
    ///
    /// - Parameters:
    ///   - method: the HTTP method, such as `GET`.
    ///   - target: the percent-encoded path and query, such as `/v1/kv/color?raw`.
    ///   - agent: the name of the agent, by default the first one.
    /// - Returns: the response. Its status is 0 if the agent is dead or the connection broke before the response. A
    ///   paused agent responds once it is resumed.
    @discardableResult
    public func send(
        _ method: String,
        _ target: String,
        headers: [(name: String, value: String)] = [],
        body: [UInt8] = [],
        to agent: String? = nil
    ) async -> ConsulResponse {
        let number = agent.map { self.agent($0).number } ?? 0
        return await send(method, target, headers: headers, body: body, toAgent: number)
    }

    func send(
        _ method: String,
        _ target: String,
        headers: [(name: String, value: String)],
        body: [UInt8],
        toAgent number: Int
    ) async -> ConsulResponse {
        guard let host else { return ConsulResponse(nil) }
        guard let request = Request(method: method, target: target, headers: headers, body: body) else {
            return ConsulResponse(Response(status: .badRequest))
        }

        return await withCheckedContinuation { continuation in
            host.send(request, to: number) { continuation.resume(returning: ConsulResponse($0)) }
        }
    }

    /// Runs `body`, and auto-advances a paused clock whenever a request waits for a retry or a timeout.
    func withAutoAdvance<Result>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async rethrows -> Result {
        await adjustAutoAdvanceCount(1)
        return try await withCleanup({ await adjustAutoAdvanceCount(-1) }, body)
    }

    private func adjustAutoAdvanceCount(_ change: Int) {
        host?.autoAdvanceCount += change
    }

    /// The KV store, as the first agent sees it.
    public nonisolated var kv: KV { first.kv }

    /// In-process access to a simulation's KV store. Writes behave like those of any client, so they also wake blocking
    /// queries.
    ///
    /// These calls never wait for you to advance a paused clock. If there is no leader, the clock advances until one is
    /// elected, or until Consul gives up after seven seconds.
    public struct KV: Sendable {
        let agent: Agent

        /// A key with its value and metadata.
        public struct Pair: Sendable, Equatable {
            /// The key.
            public var key: String
            /// The value's bytes.
            public var value: [UInt8]
            /// The opaque flags that the client stored with the value.
            public var flags: UInt64
            /// The ID of the session that holds the lock, or nil.
            public var session: String?
            /// The index at which the key was created.
            public var createIndex: UInt64
            /// The index of the last change.
            public var modifyIndex: UInt64
            /// The number of times that the lock was acquired.
            public var lockIndex: UInt64

            /// The value as a string. Invalid UTF-8 is replaced.
            public var text: String { String(decoding: value, as: UTF8.self) }
        }

        /// Sets a key.
        ///
        /// - Returns: false if Consul rejects the key or the value.
        @discardableResult
        public func put(_ key: String, _ value: String, flags: UInt64 = 0) async -> Bool {
            await put(key, bytes: Array(value.utf8), flags: flags)
        }

        /// Sets a key to a binary value.
        @discardableResult
        public func put(_ key: String, bytes: [UInt8], flags: UInt64 = 0) async -> Bool {
            await agent.sendAutoAdvancing("PUT", target(key, "flags=\(flags)"), body: bytes).text.hasPrefix("true")
        }

        /// Returns the key's value and metadata, or nil if the key does not exist.
        ///
        /// After a leader loss, the call waits until the agent can read again. If that takes too long, it returns nil.
        public func get(_ key: String) async -> Pair? {
            await pairs(target(key)).first
        }

        /// Returns all pairs whose keys begin with the prefix, sorted by key.
        public func list(_ prefix: String = "") async -> [Pair] {
            await pairs(target(prefix, "recurse"))
        }

        /// Deletes a key. Does nothing if it does not exist.
        public func delete(_ key: String) async {
            await agent.sendAutoAdvancing("DELETE", target(key))
        }

        /// Deletes all keys that begin with the prefix.
        public func deleteTree(_ prefix: String) async {
            await agent.sendAutoAdvancing("DELETE", target(prefix, "recurse"))
        }

        private func target(_ key: String, _ query: String = "") -> String {
            "/v1/kv/" + PercentEncoding.encodePath(key) + (query.isEmpty ? "" : "?" + query)
        }

        private func pairs(_ target: String) async -> [Pair] {
            let response = await agent.sendAutoAdvancing("GET", target)
            guard response.status == 200,
                case .array(let elements)? = try? JSONParser.parse(response.body)
            else {
                return []
            }

            return elements.compactMap(Pair.init)
        }
    }

    /// The journal of the requests that agents have received.
    public nonisolated var journal: RequestJournal { RequestJournal(consul: self) }

    /// The most recent requests that agents have received, with their outcomes. It keeps 10,000 by default.
    ///
    /// ```swift
    /// let writes = JournalMatch(RequestMatch(method: "PUT", path: "/v1/kv/*"))
    /// #expect(await consul.journal.verify(writes, .exactly(1)).passed)
    /// #expect(await consul.journal.verify(.all, .atMostPerSecond(5)).passed)
    /// ```
    public struct RequestJournal: Sendable {
        let consul: FakeConsul

        /// Returns the matching entries, oldest first.
        public func entries(matching match: JournalMatch = .all) async -> [JournalEntry] {
            await consul.run { $0.host?.world.journalReader.entries(match) ?? [] }
        }

        /// Returns the matching requests, grouped by client, method, status and path (ignoring numbers in the path).
        ///
        /// Use it to see at a glance which requests a program sends, how often, and how long it backs off after an
        /// error.
        public func summary(matching match: JournalMatch = .all) async -> [JournalGroup] {
            await consul.run { $0.host?.world.journalReader.summary(match) ?? [] }
        }

        /// Checks whether the matching requests meet an expectation.
        public func verify(
            _ match: JournalMatch,
            _ expectation: JournalExpectation
        ) async -> JournalVerdict {
            await consul.run { consul in
                consul.host?.world.journalReader.verify(JournalCheck(match, expectation))
                    ?? JournalVerdict(
                        passed: false,
                        count: 0,
                        reason: "the simulation was stopped",
                        violations: []
                    )
            }
        }

        /// The number of entries that have been dropped from the journal.
        public var dropped: UInt64 {
            get async {
                await consul.run { $0.host?.world.cluster.journal.dropped ?? 0 }
            }
        }

        /// Sets the number of requests that the journal keeps, from 0 to 1,000,000.
        public func setCapacity(_ capacity: Int) async {
            await consul.run { $0.host?.world.cluster.journal.resize(to: capacity) }
        }

        /// Removes all entries. The numbering of entries is not reset.
        public func clear() async {
            await consul.run { consul in
                consul.host?.change(as: .control("DELETE", "/sim/v1/journal")) { $0.cluster.journal.clear() }
            }
        }
    }

    /// Calls the closure on the simulation's thread.
    @discardableResult
    func run<Result: Sendable>(_ body: @Sendable (isolated FakeConsul) -> Result) -> Result {
        body(self)
    }

    /// Makes the first agent send compact JSON and stop logging individual requests, as in production. For
    /// `Benchmarks/` only.
    @_spi(Benchmarks) public func useProductionSettings() {
        host?.world.cluster.agents[0].configuration.isDevMode = false
        host?.world.cluster.agents[0].configuration.log.levelName = "INFO"
    }
}

extension FakeConsul.KV.Pair {
    init?(_ json: JSONValue) {
        let number = { UInt64(json.text($0)) ?? 0 }
        guard case .string(let key)? = json["Key"] else { return nil }

        self.key = key
        value = (try? Base64.standard.decode(json.text("Value"))) ?? []
        flags = number("Flags")
        session = json["Session"]?.text
        createIndex = number("CreateIndex")
        modifyIndex = number("ModifyIndex")
        lockIndex = number("LockIndex")
    }
}
