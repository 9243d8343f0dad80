// SPDX-License-Identifier: MIT

import Synchronization

/// One candidate in a leader election, which uses a Consul session and a lock on a key.
///
/// A leader can lose its lock without noticing, for example during a network partition. Consul then keeps the key
/// locked for the session's lock-delay. So the leader treats each confirmation of its lock as a lease that is shorter
/// than the lock-delay, and has stepped down before another candidate can take over.
///
/// A process can still be suspended right after it has read ``isLeader``. If two leaders must never write to a
/// resource, that resource also has to check a fencing token, such as the key's `LockIndex`.
public final class LeaderElection<ClockType: Clock<Duration>>: Sendable {
    private let key: String
    private let consul: ConsulClient<ClockType>
    private let lease = Mutex(Lease.none)

    private enum Lease {
        case none
        case until(ClockType.Instant)
    }

    /// Creates a candidate. All candidates of an election use the same key.
    public init(key: String, transport: any ConsulTransport, clock: ClockType) {
        self.key = key
        consul = ConsulClient(transport: transport, clock: clock)
    }

    /// True while this candidate is the leader. Check it before each piece of work.
    public var isLeader: Bool {
        guard case .until(let end) = lease.withLock({ $0 }) else { return false }
        return consul.clock.now < end
    }

    /// Takes part in the election until the task is cancelled. Call it only once at a time.
    ///
    /// Afterwards the session expires, and another candidate takes over after the lock-delay.
    ///
    /// - Throws: `CancellationError`, or a ``ConsulError`` that retrying can't fix.
    public func run() async throws {
        defer { lease.withLock { $0 = .none } }
        var session: String?

        while true {
            do {
                if let current = session, try await !renew(current) {
                    lease.withLock { $0 = .none }
                    session = nil
                }

                let current = if let session { session } else { try await createSession() }
                session = current
                try await updateLease(of: current)
            } catch let error as ConsulError where error.isTransient {
                // Log the error here. The lease runs out by itself, unless a later attempt succeeds in time.
            }

            try await consul.clock.sleep(for: Timing.interval)
        }
    }

    private func updateLease(of session: String) async throws {
        // The lease counts from before the request, because the response may be delayed.
        var end = consul.clock.now.advanced(by: Timing.lease)

        if PlantedBug.current == .keepsLostLock {
            end = end.advanced(by: .seconds(86_400))
        }

        let holdsLock =
            if let holder = try await lockHolder() { holder == session } else { try await acquire(with: session) }
        lease.withLock { [end] in $0 = holdsLock ? .until(end) : .none }
    }

    // MARK: Requests

    private func createSession() async throws -> String {
        let body = #"{"TTL": "\#(Timing.ttlSeconds)s", "LockDelay": "\#(Timing.lockDelaySeconds)s"}"#
        return try await send("PUT", "/v1/session/create", body: body).decode(NewSession.self).ID
    }

    /// Returns false if the session no longer exists.
    private func renew(_ session: String) async throws -> Bool {
        let response = try await send("PUT", "/v1/session/renew/\(session)")
        guard response.status != 404 else { return false }

        try response.checkStatus()
        return true
    }

    /// Returns the session that holds the lock, or nil.
    private func lockHolder() async throws -> String? {
        // Without `consistent`, a server that has just lost its leadership could confirm a lock that is gone.
        let response = try await send("GET", "/v1/kv/\(key.pathEncoded)?consistent")
        return response.status == 404 ? nil : try response.decode([KVEntry].self).first?.Session
    }

    /// Returns false if another candidate was faster, or if the lock-delay hasn't ended yet.
    private func acquire(with session: String) async throws -> Bool {
        try await send("PUT", "/v1/kv/\(key.pathEncoded)?acquire=\(session)").decode(Bool.self)
    }

    private func send(_ method: String, _ target: String, body: String = "") async throws -> HTTPResponse {
        try await consul.send(method, target, body: body, timeout: Timing.requestTimeout)
    }
}

private enum Timing {
    static let ttlSeconds = 15
    static let lockDelaySeconds = 15
    /// Shorter than the lock-delay, in case this machine's clock is slower than the servers' clocks.
    static let lease = Duration.seconds(lockDelaySeconds - 1)
    /// The time between attempts. The lease and the session both outlast one failed attempt.
    static let interval = Duration.seconds(4)
    static let requestTimeout = Duration.seconds(4)
}

private struct NewSession: Decodable {
    let ID: String
}

private struct KVEntry: Decodable {
    let Session: String?
}
