// SPDX-License-Identifier: MIT

extension Fault {
    /// A kind of request that a trigger waits for. Requests of test helpers and to service instances don't count.
    public enum Moment: String, Hashable, Sendable, CaseIterable {
        /// Any request.
        case request
        /// Any read, including a blocking query.
        case read
        /// Any write except a renewal.
        case write
        /// The acquisition of a lock with `?acquire`.
        case lock
        /// The release of a lock, or the removal of a key, a session or a registration.
        case release
        /// The renewal of a session, or the update of a TTL check.
        case renewal

        func matches(_ request: Request) -> Bool {
            let path = request.rawPath
            return switch self {
            case .request: true
            case .read: request.method == .get
            case .write: request.method != .get && !Moment.renewal.matches(request)
            case .lock: request.method == .put && request.query.has("acquire")
            case .release:
                request.method == .delete || request.query.has("release")
                    || Self.removalPaths.contains(where: path.hasPrefix)
            case .renewal: Self.isRenewal(path)
            }
        }

        static func isRenewal(_ path: String) -> Bool {
            renewalPaths.contains(where: path.hasPrefix)
        }

        private static let renewalPaths =
            ["/v1/session/renew/"] + ["pass", "warn", "fail", "update"].map { "/v1/agent/check/\($0)/" }
        private static let removalPaths =
            ["/v1/session/destroy/"] + ["agent/service", "agent/check", "catalog"].map { "/v1/\($0)/deregister" }
    }

    /// The effect of a trigger on a request or its client.
    ///
    /// `reject`, `lateWrite`, `halfOpen`, `lag` and `reload` act when the request arrives. The others wait for a
    /// request that succeeds, and act before its response is sent.
    public enum TriggerAction: String, Hashable, Sendable, CaseIterable {
        /// Responds with 500 without executing the request.
        case reject
        /// Responds to a KV write or a transaction with 500, and executes it after the duration.
        case lateWrite = "late_write"
        /// Silently breaks the connection of a new or parked blocking query, which is only reset after 15 minutes.
        /// Outside of simulation tests, it skips queries whose wait time outlasts the trigger.
        case halfOpen = "half_open"
        /// Makes the followers lag for the duration, so that stale reads miss the write. Client agents then pick a
        /// server for each call, so a read can return older data than the one before.
        case lag
        /// Reloads the agent's configuration, so that a request to `/v1/agent/` finds its services and checks missing.
        case reload
        /// Resets the connection.
        case loseResponse = "lose_response"
        /// Replaces the response with a 500.
        case failResponse = "fail_response"
        /// Delays the response for the duration.
        case delayResponse = "delay_response"
        /// Freezes the client's process for the duration, or its agent if it is not a declared process.
        case pause
        /// Kills the client's process for the duration, or its agent if it is not a declared process.
        case crash
        /// Cuts the client's agent off from all others for the duration.
        case partition

        var actsOnArrival: Bool {
            self == .reject || self == .lateWrite || self == .halfOpen || self == .lag || self == .reload
        }
        var takesTime: Bool { ![.reject, .halfOpen, .reload, .loseResponse, .failResponse].contains(self) }
    }

    static let triggerCodec = Codec<Fault>(
        "trigger",
        "Waits for a request, and breaks it or its client",
        Field<TriggerAction>.choice("action", "What happens to the request or to its client."),
        Field<Moment>.choice("on", "The kind of request to wait for."),
        .integer("skip", in: 0...1_000_000_000, else: 0, "The number of matching requests to let through first."),
        .duration(
            "lasting",
            in: Duration.nanoseconds(1)...WireDelay.maximum,
            else: .seconds(30),
            "The duration of an action that takes time. Default: 30s."
        ),
        Field.optional(
            .text("matching", "Only wait for requests that match a pattern, such as PUT /v1/kv/jobs/*?acquire.")
        ),
        Field.optional(.text("agent", "The agent that must receive the request. Default: any.")),
        make: { action, moment, skip, lasting, request, agent in
            guard action.takesTime || lasting == .seconds(30) else {
                throw FakeConsulError("cannot be used with \(action.rawValue), which takes no time", field: "lasting")
            }

            _ = try request.map { try RequestClass($0) }
            return .trigger(action, on: moment, skip: skip, lasting: lasting, matching: request, agent: agent)
        }
    ) {
        if case .trigger(let action, let moment, let skip, let lasting, let request, let agent) = $0 {
            (action, moment, skip, lasting, request, agent)
        } else {
            nil
        }
    }
}
