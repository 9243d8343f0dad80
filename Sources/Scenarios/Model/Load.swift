// SPDX-License-Identifier: MIT

import FakeConsul

/// Simulated clients that use Consul while the scenario runs.
///
/// They are well behaved: they back off exponentially after errors, reset their index when Consul's goes backwards,
/// keep the last known instances of a service, and give up a lock in time. A `Misbehavior` changes one of these.
public struct Load: Sendable {
    /// The load's name in conditions and reports.
    public var name: String
    /// The kind and number of clients.
    public var clients: Clients
    /// The clients' start time, relative to the start of the scenario. Without `at` and `after`, they start before it.
    public var at: Duration?
    /// The clients' start trigger: the name of a step that has to finish, or a condition that has to become true.
    public var after: String
    /// The agents that the clients are distributed across. Default: the client agents, or the servers if there are
    /// none.
    public var via: AgentSelector?
    /// The datacenter that the clients query. Default: their agent's.
    public var datacenter: String?
    /// The clients' ACL token. Default: the scenario's.
    public var token: String?
    /// The clients' bug; nil for well-behaved clients.
    public var misbehavior: Misbehavior?

    /// Creates a load.
    public init(
        _ name: String,
        _ clients: Clients,
        at: Duration? = nil,
        after: String = "",
        via: AgentSelector? = nil,
        datacenter: String? = nil,
        token: String? = nil,
        misbehavior: Misbehavior? = nil
    ) {
        self.name = name
        self.clients = clients
        self.at = at
        self.after = after
        self.via = via
        self.datacenter = datacenter
        self.token = token
        self.misbehavior = misbehavior
    }

    /// A common client bug.
    public enum Misbehavior: String, Sendable, CaseIterable {
        /// Retries immediately after an error.
        case noBackOff = "no back-off"
        /// Keeps its old index when Consul's goes backwards, and therefore misses changes.
        case ignoresIndex = "ignores an index that goes back"
        /// Discards all known instances when Consul returns an empty list.
        case trustsEmptyList = "trusts an empty list"
        /// Keeps working although its session may have expired.
        case keepsLostLock = "keeps a lost lock"
        /// Never registers again after its agent has lost the registration.
        case registersOnce = "registers once"
    }
}

/// The kind and number of simulated clients.
public enum Clients: Sendable {
    /// Write to keys under a prefix.
    case writers(Int, keys: String, rate: Rate = .perSecond(1))
    /// Read the keys that writers write.
    case readers(Int, keys: String, rate: Rate = .perSecond(1), Consistency = .default)
    /// Watch the instances of a service with blocking queries. The rate limits how soon they query again.
    case watchers(Int, service: String, rate: Rate = .perSecond(10))
    /// Watch a key with blocking queries. The rate limits how soon they query again.
    case keyWatchers(Int, key: String, rate: Rate = .perSecond(10))
    /// Acquire a lock, hold it for a while, release it, and repeat.
    case lockers(Int, lock: String, holdTime: Duration = .seconds(10), ttl: Duration = .seconds(15))
    /// Register an instance each and send its heartbeats.
    ///
    /// Consul deregisters an instance whose check has been critical for `deregistersAfter`.
    case registrars(Int, service: String, ttl: Duration = .seconds(15), deregistersAfter: Duration? = nil)
    /// Look up a service in DNS.
    case resolvers(Int, service: String, rate: Rate = .perSecond(1))

    /// Call the instances of a service. Each caller keeps the given rate, regardless of its previous call's outcome.
    ///
    /// A call fails if the caller knows no instance, times out, or gets a status of 500 or above.
    case callers(
        Int,
        service: String,
        discovery: Discovery = .dns,
        rate: Rate = .perSecond(1),
        timeout: Duration = .seconds(1)
    )

    /// Behave as a well-known client does: `try .like(ClientKind(named: "traefik"), 300, service: "web")`.
    case like(ClientKind, Int = 1, service: String)

    /// The way callers discover the instances of a service.
    public enum Discovery: Sendable {
        /// Queries DNS before each call.
        case dns
        /// Queries DNS only at startup.
        case dnsOnce
        /// Watches the healthy instances with blocking queries.
        case blockingQuery
        /// Discovers instances as a well-known client does.
        case like(ClientKind)
    }

    /// The consistency mode of a read.
    public enum Consistency: String, Sendable, CaseIterable {
        /// The leader responds without confirming its leadership.
        case `default`
        /// The leader confirms its leadership with a quorum before it responds.
        case consistent
        /// Any server responds, even if its data is out of date.
        case stale
    }
}

/// A client's request rate: `2/s`, `10/m` or `1/h`.
public struct Rate: Sendable, Equatable {
    /// The time from one request to the next.
    public let interval: Duration

    /// Clamps the count, so that the interval is neither infinite nor zero.
    private init(_ count: Int, per period: Duration) {
        interval = period / min(max(1, count), 1_000_000_000)
    }

    /// Returns a rate of this many requests per second.
    public static func perSecond(_ count: Int) -> Rate {
        Rate(count, per: .seconds(1))
    }

    /// Returns a rate of this many requests per minute.
    public static func perMinute(_ count: Int) -> Rate {
        Rate(count, per: .seconds(60))
    }

    /// Returns a rate of this many requests per hour.
    public static func perHour(_ count: Int) -> Rate {
        Rate(count, per: .seconds(3_600))
    }
}

extension Rate: LosslessStringConvertible {
    private static let units: [(name: String, length: Duration)] = [
        ("s", .seconds(1)),
        ("m", .seconds(60)),
        ("h", .seconds(3_600)),
    ]

    static let expectedFormat = "a rate such as \"2/s\" or \"10/m\""

    /// Parses a rate such as `2/s`, `10/m` or `1/h`. Returns nil unless the count is from 1 to 1,000.
    public init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2,
            let count = Int(parts[0]),
            (1...1_000).contains(count),
            let unit = Self.units.first(where: { $0.name == parts[1] })
        else {
            return nil
        }

        interval = unit.length / count
    }

    /// The rate as in a scenario file, such as `2/s`.
    public var description: String {
        // Use the first unit in which the count is a whole number.
        let counts = Self.units.map { ($0.name, ($0.length / interval).rounded(), $0.length) }
        let exact = counts.first { $0.1 >= 1 && $0.2 / Int($0.1) == interval } ?? counts[2]
        return "\(Int(exact.1))/\(exact.0)"
    }
}

extension Load: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "load",
            "Simulated clients",
            .text("name", "A name, for conditions and reports."),
            Field.optional(
                .duration(
                    "at",
                    in: .zero...Scenario.durationRange.upperBound,
                    "The clients' start time, relative to the scenario's. Default: before it starts."
                )
            ),
            .text("after", else: "", "Start once this step finishes or this condition is true."),
            Field.optional(
                .selector(
                    "via",
                    "The agents that the clients are distributed across. Default: the client agents."
                )
            ),
            Field.optional(
                .text(
                    "datacenter",
                    "The datacenter that the clients query. Default: their agent's."
                )
            ),
            Field.optional(.text("token", "The clients' ACL token. Default: the scenario's.")),
            Field.optional(.choice("misbehavior", "A common client bug to simulate. Default: none.")),
            Field<Clients>.inlined,
            make: { name, at, after, via, datacenter, token, misbehavior, clients in
                if at != nil, !after.isEmpty {
                    throw FakeConsulError("cannot be combined with at", field: "after")
                }
                if case .like = clients, misbehavior != nil {
                    throw FakeConsulError("cannot be combined with like", field: "misbehavior")
                }

                return Load(
                    name,
                    clients,
                    at: at,
                    after: after,
                    via: via,
                    datacenter: datacenter,
                    token: token,
                    misbehavior: misbehavior
                )
            },
            parts: { ($0.name, $0.at, $0.after, $0.via, $0.datacenter, $0.token, $0.misbehavior, $0.clients) }
        )
    ]
}

extension Clients: CodecRepresentable {
    private static func count(_ name: String) -> Field<Int> {
        .integer(name, in: 1...100_000, "The number of clients.")
    }

    private static let service = Field<String>.text("service", "The service.")

    private static let rate = Field<Rate>.stringEncoded(
        "rate",
        as: Rate.expectedFormat,
        else: .perSecond(1),
        "The request rate of each client: 2/s, 10/m."
    )

    private static let watchRate = Field<Rate>.stringEncoded(
        "rate",
        as: Rate.expectedFormat,
        else: .perSecond(10),
        "The maximum query rate of each client: 2/s, 10/m."
    )

    package static let codecs = keyCodecs + serviceCodecs

    private static let keyCodecs: [Codec<Clients>] = [
        Codec(
            "writers",
            "Write to keys under a prefix",
            count("writers"),
            .text("keys", "The key prefix: orders/."),
            rate,
            make: { .writers($0, keys: $1, rate: $2) }
        ) {
            if case .writers(let count, let keys, let rate) = $0 {
                (count, keys, rate)
            } else {
                nil
            }
        },
        Codec(
            "readers",
            "Read the keys that writers write",
            count("readers"),
            .text("keys", "The key prefix: orders/."),
            rate,
            .choice("consistency", else: .default, "The consistency mode."),
            make: { .readers($0, keys: $1, rate: $2, $3) }
        ) {
            if case .readers(let count, let keys, let rate, let consistency) = $0 {
                (count, keys, rate, consistency)
            } else {
                nil
            }
        },
        Codec(
            "watchers",
            "Watch a key",
            count("watchers"),
            .text("key", "The key."),
            watchRate,
            make: { .keyWatchers($0, key: $1, rate: $2) }
        ) {
            if case .keyWatchers(let count, let key, let rate) = $0 {
                (count, key, rate)
            } else {
                nil
            }
        },
        Codec(
            "lockers",
            "Acquire a lock, hold it, release it, and repeat",
            count("lockers"),
            .text("lock", "The lock's key."),
            .duration(
                "hold_time",
                in: Field<Duration>.positive,
                else: .seconds(10),
                "How long a client holds the lock."
            ),
            .duration("ttl", in: sessionTTLRange, else: .seconds(15), "The TTL of the session."),
            make: { .lockers($0, lock: $1, holdTime: $2, ttl: $3) }
        ) {
            if case .lockers(let count, let lock, let time, let ttl) = $0 {
                (count, lock, time, ttl)
            } else {
                nil
            }
        },
    ]

    private static let serviceCodecs: [Codec<Clients>] = [
        Codec(
            "watchers",
            "Watch the instances of a service",
            count("watchers"),
            service,
            watchRate,
            make: { .watchers($0, service: $1, rate: $2) }
        ) {
            if case .watchers(let count, let service, let rate) = $0 {
                (count, service, rate)
            } else {
                nil
            }
        },
        Codec(
            "registrars",
            "Register an instance each and send its heartbeats",
            count("registrars"),
            service,
            .duration(
                "ttl",
                in: Duration.seconds(1)...Scenario.durationRange.upperBound,
                else: .seconds(15),
                "The check's TTL."
            ),
            Action.deregistersAfter,
            make: { .registrars($0, service: $1, ttl: $2, deregistersAfter: $3) }
        ) {
            if case .registrars(let count, let name, let ttl, let time) = $0 {
                (count, name, ttl, time)
            } else {
                nil
            }
        },
        Codec(
            "resolvers",
            "Look up a service in DNS",
            count("resolvers"),
            service,
            rate,
            make: { .resolvers($0, service: $1, rate: $2) }
        ) {
            if case .resolvers(let count, let service, let rate) = $0 {
                (count, service, rate)
            } else {
                nil
            }
        },
        Codec(
            "callers",
            "Call the instances of a service",
            count("callers"),
            service,
            Field<String>.text(
                "discovery",
                else: "dns",
                "How callers discover instances: dns, dns once, blocking query, or a well-known client's name."
            )
            .converted {
                try Discovery($0)
            } back: {
                $0.name
            },
            rate,
            .duration(
                "timeout",
                in: Field<Duration>.positive,
                else: .seconds(1),
                "The timeout of each call."
            ),
            make: { .callers($0, service: $1, discovery: $2, rate: $3, timeout: $4) }
        ) {
            if case .callers(let count, let service, let discovery, let rate, let time) = $0 {
                (count, service, discovery, rate, time)
            } else {
                nil
            }
        },
        Codec(
            "like",
            "Behave as a well-known client",
            Field<String>.text("like", "The client's name: traefik.").converted {
                try ClientKind(named: $0)
            } back: {
                $0.name
            },
            .integer("count", in: 1...10_000, else: 1, "The number of clients."),
            service,
            make: { .like($0, $1, service: $2) }
        ) {
            if case .like(let kind, let count, let service) = $0 {
                (kind, count, service)
            } else {
                nil
            }
        },
    ]

    /// The TTLs that Consul allows.
    private static let sessionTTLRange = Duration.seconds(10)...Duration.seconds(86_400)

    /// The service that the clients look up, or nil.
    var service: String? {
        switch self {
        case .watchers(_, let service, _), .resolvers(_, let service, _), .callers(_, let service, _, _, _),
            .like(_, _, let service):
            service
        case .writers, .readers, .keyWatchers, .lockers, .registrars:
            nil
        }
    }

    /// True if the clients use blocking queries.
    var usesBlockingQueries: Bool {
        switch self {
        case .watchers, .keyWatchers, .lockers: true
        case .like(let kind, _, _): kind.tasks.contains { $0.blocks != nil }
        case .writers, .readers, .registrars, .resolvers, .callers: false
        }
    }

    var count: Int {
        switch self {
        case .writers(let count, _, _), .readers(let count, _, _, _), .watchers(let count, _, _),
            .keyWatchers(let count, _, _), .lockers(let count, _, _, _), .registrars(let count, _, _, _),
            .resolvers(let count, _, _), .callers(let count, _, _, _, _), .like(_, let count, _):
            count
        }
    }
}

extension Clients.Discovery {
    private static let names: [(name: String, discovery: Self)] = [
        ("dns", .dns),
        ("dns once", .dnsOnce),
        ("blocking query", .blockingQuery),
    ]

    fileprivate init(_ name: String) throws(FakeConsulError) {
        if let known = Self.names.first(where: { $0.name == name }) {
            self = known.discovery
            return
        }

        do throws(FakeConsulError) {
            self = .like(try ClientKind(named: name))
        } catch {
            let all = (Self.names.map(\.name) + ClientKind.names).joined(separator: ", ")
            throw FakeConsulError("must be one of \(all), not \(GoQuote.quote(name))", field: "discovery")
        }
    }

    fileprivate var name: String {
        switch self {
        case .dns: "dns"
        case .dnsOnce: "dns once"
        case .blockingQuery: "blocking query"
        case .like(let kind): kind.name
        }
    }
}
