// SPDX-License-Identifier: MIT

/// The definition of every action. Its JSON coding and schema are derived from its `Codec`; `WirePlan` has its effect.
extension WireAction: CodecRepresentable {
    package static let codecs = timeCodecs + responseCodecs + queryCodecs + rewriteCodecs + connectionCodecs

    private static let statuses = 200...599
    private static let delays = Duration.zero...WireDelay.maximum

    private static let timeCodecs: [Codec<WireAction>] = [
        Codec(
            "delay",
            "Delays the response",
            .duration("fixed", in: delays, "A constant delay."),
            make: { .delay($0) }
        ) {
            if case .delay(let time) = $0, case .fixed(let delay) = time.kind {
                delay
            } else {
                nil
            }
        },
        Codec(
            "delay",
            "Delays the response",
            .duration("from", in: delays, "The shortest random delay."),
            .duration("to", in: delays, "The longest random delay."),
            make: { from, to in
                guard from <= to else { throw FakeConsulError("must not be less than from", field: "to") }
                return .delay(.uniform(from..<to))
            }
        ) {
            if case .delay(let time) = $0, case .uniform(let range) = time.kind {
                (range.lowerBound, range.upperBound)
            } else {
                nil
            }
        },
        Codec(
            "delay",
            "Delays the response",
            .duration("mean", in: delays, "The mean of a normal distribution."),
            .duration("deviation", in: delays, "Its standard deviation."),
            make: { .delay(.normal(mean: $0, deviation: $1)) }
        ) {
            if case .delay(let time) = $0, case .normal(let mean, let deviation) = time.kind {
                (mean, deviation)
            } else {
                nil
            }
        },
        Codec(
            "hold",
            "Holds the request before Consul executes it, until the rule ends",
            Field.optional(.duration("at_most", in: delays, "The time after which the request continues anyway.")),
            make: { .hold(atMost: $0) }
        ) {
            if case .hold(let limit) = $0 {
                .some(limit)
            } else {
                nil
            }
        },
        Codec(
            "drip",
            "Sends the body slowly",
            .integer("bytes", in: 1...1 << 20, "The number of bytes per chunk."),
            .duration(
                "every",
                in: Duration.microseconds(1)...WireDelay.maximum,
                "The time between chunks."
            ),
            make: { .drip(bytes: $0, every: $1) }
        ) {
            if case .drip(let bytes, let every) = $0 {
                (bytes, every)
            } else {
                nil
            }
        },
    ]

    private static let responseCodecs: [Codec<WireAction>] = [
        Codec(
            "respond",
            "Sends this response, with Consul's usual headers",
            .integer("status", in: statuses, ""),
            .text("body", upTo: WirePlan.maxBodySize, else: "", ""),
            .headers(else: []),
            make: { .respond(status: $0, body: $1, headers: $2) }
        ) {
            if case .respond(let status, let body, let headers) = $0 {
                (status, body, headers)
            } else {
                nil
            }
        },
        Codec(
            "html_page",
            "Sends an HTML error page, like a proxy",
            .integer("status", in: statuses, else: 502, ""),
            make: { .htmlPage(status: $0) }
        ) {
            if case .htmlPage(let status) = $0 {
                status
            } else {
                nil
            }
        },
        plain("acl_not_found", "Sends 403 ACL not found", .aclNotFound),
        Codec(
            "rate_limit",
            "Rejects requests above a rate, per client address",
            .integer("per_second", in: 0...1_000_000, else: 0, "The number of requests to allow."),
            .choice("kind", else: .server, "Which of Consul's rate limits to imitate."),
            make: { .rateLimit(perSecond: $0, $1) }
        ) {
            if case .rateLimit(let rate, let kind) = $0 {
                (rate, kind)
            } else {
                nil
            }
        },
    ]

    private static let queryCodecs: [Codec<WireAction>] = [
        Codec(
            "respond_early",
            "Ends blocking queries, even if nothing has changed",
            .duration("after", in: delays, else: .milliseconds(1), ""),
            make: { .respondEarly(after: $0) }
        ) {
            if case .respondEarly(let after) = $0 {
                after
            } else {
                nil
            }
        },
        Codec(
            "invalidate_token",
            "Invalidates the token of a blocking query",
            .duration("after", in: delays, else: .zero, ""),
            .choice("as", else: .forbidden, "What the client sees."),
            make: { .invalidateToken(after: $0, $1) }
        ) {
            if case .invalidateToken(let after, let invalidTokenResponse) = $0 {
                (after, invalidTokenResponse)
            } else {
                nil
            }
        },
    ]

    private static let rewriteCodecs: [Codec<WireAction>] = [
        plain("acl_filter", "Responds to reads as if the token could read nothing", .aclFilter),
        plain("stale_response", "Repeats the first response to the same request", .staleResponse),
        plain("empty_list", "Empties lists", .emptyList),
        plain("index_zero", "Sets X-Consul-Index to 0", .indexZero),
        Codec(
            "index_back",
            "Lowers X-Consul-Index",
            .integer("by", in: 1...Int.max, else: 1, ""),
            make: { .indexBack(by: UInt64($0)) }
        ) {
            if case .indexBack(let by) = $0 {
                Int(clamping: by)
            } else {
                nil
            }
        },
        Codec("drop_headers", "Removes headers", .headerNames, make: { .dropHeaders($0) }) {
            if case .dropHeaders(let names) = $0 {
                names
            } else {
                nil
            }
        },
        Codec("set_headers", "Adds or replaces headers", .headers(else: nil), make: { .setHeaders($0) }) {
            if case .setHeaders(let headers) = $0 {
                headers
            } else {
                nil
            }
        },
        Codec(
            "truncate_body",
            "Truncates the body",
            Field.optional(.integer("after_bytes", in: 0...Int.max, "")),
            make: { .truncateBody(afterBytes: $0) }
        ) {
            if case .truncateBody(let bytes) = $0 {
                .some(bytes)
            } else {
                nil
            }
        },
        plain("cut_gzip", "Truncates compressed bodies, if the client accepts gzip", .cutGzip),
    ]

    private static let connectionCodecs: [Codec<WireAction>] = [
        Codec(
            "wrong_length",
            "Sends a wrong Content-Length, then closes the connection",
            .integer("by", in: -(1 << 30)...1 << 30, ""),
            make: { by in
                if by == 0 {
                    throw FakeConsulError("must not be 0", field: "by")
                }
                return .wrongLength(by: by)
            }
        ) {
            if case .wrongLength(let by) = $0 {
                by
            } else {
                nil
            }
        },
        Codec(
            "reset",
            "Resets the connection",
            Field.optional(.integer("after_bytes", in: 0...Int.max, "")),
            make: { .reset(afterBytes: $0) }
        ) {
            if case .reset(let bytes) = $0 {
                .some(bytes)
            } else {
                nil
            }
        },
        plain("empty_reply", "Closes the connection without a response", .emptyReply),
        Codec(
            "garbage",
            "Sends random bytes instead of HTTP",
            .integer("bytes", in: 1...65_536, else: 64, ""),
            make: { .garbage(bytes: $0) }
        ) {
            if case .garbage(let bytes) = $0 {
                bytes
            } else {
                nil
            }
        },
        plain("hang", "Never responds", .hang),
        plain("refuse", "Refuses all connections to the agent", .refuse),
    ]

    private static func plain(
        _ name: String,
        _ summary: String,
        _ action: WireAction
    ) -> Codec<WireAction> {
        Codec(name, summary, make: { action }, parts: { $0 == action ? () : nil })
    }
}
