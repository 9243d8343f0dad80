// SPDX-License-Identifier: MIT

/// The rate limits of a process: for calls to a server (`limits.request_limits`; `consul agent/consul/rate`), and for
/// calls that an agent makes (`limits.rpc_rate`).
struct RequestLimits: Sendable {
    enum Mode: String, Sendable {
        case disabled, permissive, enforcing
    }

    private(set) var mode = Mode.disabled
    private var reads = TokenBucket(rate: .unlimited, burst: 0)
    private var writes = TokenBucket(rate: .unlimited, burst: 0)
    private var calls = TokenBucket(rate: .unlimited, burst: 0)

    /// The burst size, in seconds' worth of requests.
    private static let burstFactor = 10

    init(_ limits: AgentConfiguration.Limits) {
        adopt(limits)
    }

    /// Applies new settings. A limit that has not changed keeps its remaining tokens.
    mutating func adopt(_ limits: AgentConfiguration.Limits) {
        mode = Mode(rawValue: limits.requests.mode) ?? .permissive
        Self.adopt(limits.requests.readRate, Self.burst(of: limits.requests.readRate), by: &reads)
        Self.adopt(limits.requests.writeRate, Self.burst(of: limits.requests.writeRate), by: &writes)
        Self.adopt(limits.rpcRate, limits.rpcMaxBurst, by: &calls)
    }

    /// Allows a full burst of calls again.
    mutating func refillCalls() {
        calls = TokenBucket(rate: calls.rate, burst: calls.burst)
    }

    private static func adopt(_ rate: RateLimit, _ burst: Int, by bucket: inout TokenBucket) {
        if bucket.rate != rate || bucket.burst != burst {
            bucket = TokenBucket(rate: rate, burst: burst)
        }
    }

    /// Consul rounds down to whole requests, so a rate below one per second allows none.
    private static func burst(of rate: RateLimit) -> Int {
        guard case .perSecond(let rate) = rate, rate >= 1 else { return 0 }
        return Int(min(rate, 1e12)) * burstFactor
    }

    /// True if a server has to count each read.
    var limitsReads: Bool { mode != .disabled && reads.rate != .unlimited }

    /// Counts a call to a server. Returns false if it exceeds the limit, even if the mode is permissive.
    mutating func allows(_ kind: RPCSpec.Kind, at now: Instant) -> Bool {
        if mode == .disabled {
            return true
        }

        switch kind {
        case .read: return reads.allows(at: now)
        case .write: return writes.allows(at: now)
        case .exempt: return true
        }
    }

    /// Counts a call that the agent is about to make. Returns false if it exceeds the limit.
    mutating func allowsCall(at now: Instant) -> Bool {
        calls.allows(at: now)
    }
}

/// The name and kind of the RPC that Consul would use for a request
/// (`consul agent/rpc/middleware/rate_limit_mappings.go`).
struct RPCSpec: Equatable {
    enum Kind {
        case read, write, exempt
    }

    /// Such as `KVS.Get`.
    let name: String
    let kind: Kind

    init(_ operation: Operation, for caller: Caller) {
        if case .read(let read) = operation, read.isStreamed {
            name = "/subscribe.StateChangeSubscription/Subscribe"
            kind = .read
            return
        }

        let isRead: Bool
        if case .read = operation {
            isRead = true
        } else {
            isRead = false
        }

        let path = caller.path
        guard path.hasPrefix("/v1/") else {
            // The purpose of an agent's own call begins with the name.
            name = String(path.prefix { $0 != " " })
            kind = isRead ? .read : .write
            return
        }

        name = Self.name(String(path.dropFirst(4)), caller.query, isRead: isRead)
        let isExempt = name.hasPrefix("Operator.") || name.hasPrefix("Status.") || operation.transport == .ownConnection
        let limitedKind: Kind = isRead ? .read : .write
        kind = isExempt ? .exempt : limitedKind
    }

    private static func name(_ path: String, _ query: String, isRead: Bool) -> String {
        if path.hasPrefix("kv/"), isRead {
            let parameters = query.split(separator: "&").map { $0.prefix { $0 != "=" } }
            if parameters.contains("keys") {
                return "KVS.ListKeys"
            }
            return parameters.contains("recurse") ? "KVS.List" : "KVS.Get"
        }

        for entry in table where path.hasPrefix(entry.path) {
            let result = isRead ? entry.read : entry.write
            if !result.isEmpty {
                return result
            }
        }

        let part = path.prefix { $0 != "/" }
        return "\(part.prefix(1).uppercased())\(part.dropFirst()).\(isRead ? "Get" : "Apply")"
    }

    /// The names for reads and writes, by the prefix of the path after `/v1/`. The first match applies.
    private static let table = BuiltInFile.lines(of: "rpc-names.txt").map { path, names in
        let names = names.split(separator: " ").map { $0 == "-" ? "" : String($0) }
        return (path: path, read: names[0], write: names[1])
    }
}
