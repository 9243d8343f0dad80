// SPDX-License-Identifier: MIT

/// A request that an agent received, and its outcome.
public struct JournalEntry: Sendable, Hashable {
    /// The request's number in the simulation, from 1.
    package let number: UInt64
    /// The virtual time at which the request arrived.
    public let at: VirtualInstant
    /// The name of the agent that received the request.
    public let agent: String
    /// The client's address: `ip:port`, or only the IP address for a DNS query.
    public let client: String
    /// The client's `User-Agent`; empty if it sent none, and `DNS` for a DNS query.
    public let userAgent: String
    /// The name of the process that sent the request, if a simulation test has declared it.
    public let process: String?
    /// The HTTP method, or `DNS` for a DNS query.
    public let method: String
    /// The path as the client sent it, not percent-decoded, without a token. For a DNS query, the name.
    public let path: String
    /// The query as the client sent it, without the token. For a DNS query, the record type: `type=SRV`.
    package let rawQuery: String
    /// The decoded query parameters, each with its first value, and without the token's. `?stale` has an empty value.
    public var query: [String: String] {
        Dictionary(QueryParameters.parse(rawQuery).pairs.map { ($0.name, $0.value) }) { first, _ in first }
    }
    /// The headers, by their names in lowercase. Secrets are replaced, and repeated headers are joined with commas.
    public internal(set) var headers: [String: String] = [:]
    /// The body, with its secrets replaced. It is nil for a DNS query, a snapshot and malformed JSON.
    /// The journal keeps the headers and bodies of the newest requests, up to 32 MiB in all.
    public internal(set) var body: [UInt8]?
    /// The body as a string. Invalid UTF-8 is replaced.
    public var text: String? { body.map { String(decoding: $0, as: UTF8.self) } }
    /// The request's consistency mode and blocking parameters.
    package let options: Options
    /// A fingerprint that distinguishes tokens without revealing them; nil if the request had no token.
    public let token: String?
    /// See `JournalRecord.tokenName`.
    let tokenName: TokenName?
    /// How long the request waited for a leader.
    package let heldFor: Duration
    /// How long the request waited as a blocking query; nil if it did not wait.
    package let blockedFor: Duration?
    /// The event that ended the wait of a blocking query.
    package let wakeReason: JournalWakeReason
    /// How long the returned data had been outdated; zero if it was current.
    package let outdatedFor: Duration
    /// Why the request failed or was slow; empty if there is nothing to explain.
    package let explanation: String
    /// True if the request failed. A missing key or name is not a failure, and neither is a client that disconnects.
    public let isError: Bool
    /// True if the request has ended without a result. A client that disconnects is assumed to have timed out.
    package let hasFailed: Bool
    /// See `JournalRecord.isShownAsFailed`.
    package let isShownAsFailed: Bool
    /// The response status; nil if there is no response (yet), and for DNS queries.
    public let status: Int?
    /// The response code of a DNS response, such as `NXDOMAIN`.
    public let dnsStatus: String?
    /// The response's `X-Consul-Index`.
    package let responseIndex: UInt64?
    /// The size of the response body in bytes.
    package let bytes: Int
    /// The time until the response, or until the client disconnected; nil if the request is still in flight.
    public let duration: Duration?
    /// The ID of the wire rule that applied to the request.
    package let rule: String?
    /// True if `Exposure` counts the request as affected by a fault.
    package let isAffected: Bool
    /// The meaning of the request; nil for a call to an instance, and unless rules or a search observe the run.
    package let access: RequestAccess?

    /// The consistency mode and blocking parameters of a request.
    package struct Options: Sendable, Hashable {
        /// The consistency mode: `default`, `consistent` or `stale`.
        package let consistency: String
        /// True if the client accepts a cached response.
        package let isCached: Bool
        /// The parameter `index`.
        package let index: UInt64?
        /// The parameter `wait`.
        package let wait: String?
        /// The parameter `hash`.
        package let hash: String?

        init(_ query: QueryParameters) {
            let isStale = query.has("stale") || query["max_stale"].map { !$0.isEmpty } ?? false
            consistency =
                if query.has("consistent") {
                    "consistent"
                } else if isStale {
                    "stale"
                } else {
                    "default"
                }
            isCached = query.has("cached")
            index = query["index"].flatMap { UInt64($0) }
            wait = query["wait"]
            hash = query["hash"]
        }
    }

    init(_ record: JournalRecord, agent: String) {
        number = record.number
        at = record.at
        self.agent = agent
        client = record.client
        userAgent = record.userAgent
        process = record.process
        method = record.method.name
        path = Redaction.path(record.path)
        rawQuery = Redaction.query(record.query)
        options = Options(QueryParameters.parse(record.query))
        token = record.token.isNone ? nil : record.token.text
        tokenName = record.tokenName
        heldFor = record.heldFor
        blockedFor = record.parkedAt == nil ? nil : record.blockedFor
        wakeReason = record.wakeReason
        outdatedFor = record.outdatedFor
        explanation = record.explanation
        isError = record.isError
        hasFailed = record.isErrorOrHangUp && (record.networkError != nil || !record.hasResultInStatus)
        isShownAsFailed = record.isShownAsFailed
        status = record.status == 0 || record.networkError != nil ? nil : record.status
        dnsStatus = record.dnsCode.map(DNSResponseCode.name)
        responseIndex = record.responseIndex == 0 ? nil : record.responseIndex
        bytes = record.bytes
        duration = record.endedAt.map { $0 - record.at }
        rule = record.rule.isEmpty ? nil : record.rule
        isAffected = record.isAffected
        access = record.access
    }
}

extension JournalEntry: CustomStringConvertible {
    /// Returns the value of a header, or nil. The name is case-insensitive.
    public func header(_ name: String) -> String? {
        headers[name.lowercased()]
    }

    /// The request and its outcome: `GET /v1/kv/a?raw at c1: 500, No cluster leader`.
    public var description: String {
        let target = rawQuery.isEmpty ? path : path + "?" + rawQuery
        let outcome = [status.map(String.init) ?? dnsStatus ?? "no response", explanation].filter { !$0.isEmpty }
        return "\(method) \(target.shortened(to: 200)) at \(agent): \(outcome.joined(separator: ", "))"
    }
}

extension JournalEntry: JSONWritable {
    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("number", number)
            json.member("at", at)
            json.member("agent", agent)
            json.member("client", client)
            json.member("user_agent", userAgent)
            json.member("method", method)
            json.member("path", path)
            json.member("query", rawQuery)
            json.member("consistency", options.consistency)
            json.member("cached", options.isCached)

            if let process {
                json.member("process", process)
            }
            if let index = options.index {
                json.member("request_index", index)
            }
            if let wait = options.wait {
                json.member("wait", wait)
            }
            if let hash = options.hash {
                json.member("hash", hash)
            }
            if let token {
                json.member("token", token)
            }
            if let tokenName {
                json.member("token_accessor", tokenName.accessorID)
                json.member("token_description", tokenName.description)
            }

            if let text, !text.isEmpty {
                json.member("body", text)
            }

            json.member("held_for", heldFor)
            if let blockedFor {
                json.member("blocked_for", blockedFor)
            }

            json.member("wake_reason", wakeReason.rawValue)
            json.member("outdated_for", outdatedFor)
            json.member("explanation", explanation)

            if let status {
                json.member("status", status)
            }
            if let dnsStatus {
                json.member("dns_status", dnsStatus)
            }
            if let responseIndex {
                json.member("response_index", responseIndex)
            }

            json.member("bytes", bytes)
            if let duration {
                json.member("duration", duration)
            }
            if let rule {
                json.member("rule", rule)
            }
        }
    }
}
