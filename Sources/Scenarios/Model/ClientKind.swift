// SPDX-License-Identifier: MIT

import FakeConsul

/// The measured behavior of a well-known client: its requests, their frequency, and how it handles errors.
///
/// To add one, put a file in `Clients` and list it in `CFakeConsulFiles.c`.
public struct ClientKind: Sendable {
    /// The name in scenarios: `traefik`.
    public fileprivate(set) var name = ""
    /// A description of the client, and of the component in it that queries Consul.
    public let summary: String
    /// The version that was measured.
    public let version: String
    /// The date of the measurement: `2026-12-21`.
    public let measurementDate: String
    let tasks: [Task]

    /// A sequence of requests that the client sends in a loop.
    struct Task: Sendable {
        /// The requests of one round, such as `GET /v1/kv/a` or `DNS SRV web.service.consul`. `{service}` and
        /// `{number}` stand for the client's service and number, `{session}` for its session, and `{name}` for each
        /// name in the previous response.
        let requests: [String]
        /// The interval between the starts of two rounds; zero if blocking queries set the pace.
        let every: Duration
        /// The `wait` parameter of the last request, a blocking query; zero to omit it. Nil if the request does not
        /// block.
        let blocks: Duration?
        /// The request timeout; nil if the client has none.
        let timeout: Duration?
        /// The range of the back-off delay after each consecutive error. The last range applies to all further errors.
        let backoff: [ClosedRange<Duration>]
        /// The time after which the back-off resets, even if the errors continue.
        let backoffResetAfter: Duration?
        /// True if the client keeps its index after an error. Otherwise its next query does not block.
        let keepsIndex: Bool
        /// True if the client retries only the failed request, not the whole round.
        let retriesRequest: Bool
        /// The statuses that make the client abandon the round, and the time after which it does so regardless.
        let abortStatuses: [String]
        let abortAfter: Duration?
        /// The statuses that make the client discard its cached results, and the time without a success after which it
        /// does so regardless.
        let discardStatuses: [String]
        let discardAfter: Duration?
        /// The key of the lock that the client holds, and the TTL of its session.
        let lock: String
        let ttl: Duration
    }

    /// Returns the key of the lock that a client holds, or an empty string.
    func lock(of client: Int, for service: String) -> String {
        tasks.first { !$0.lock.isEmpty }.map { Self.substitute($0.lock, service, client) } ?? ""
    }

    /// Substitutes `{service}` and `{number}`, the client's 1-based number.
    static func substitute(_ text: String, _ service: String, _ client: Int) -> String {
        text.replacing("{service}", with: service).replacing("{number}", with: "\(client + 1)")
    }
}

extension ClientKind {
    /// The names of the clients that scenarios can use.
    public static var names: [String] { BuiltInFile.names(in: "Clients") }

    /// Finds a client by its name: `traefik`.
    public init(named name: String) throws(FakeConsulError) {
        guard let file = BuiltInFile.named("Clients/\(name).hcl")?.content else {
            let suggestion =
                SpellingSuggestion.hint(for: name, among: Self.names)
                ?? "; the clients are \(Self.names.joined(separator: ", "))"
            throw FakeConsulError("unknown client \(GoQuote.quote(name))\(suggestion)")
        }

        let document: LocatedDocument
        do throws(LocatedDocument.Failure) {
            document = try LocatedDocument(parsing: file, lists: ["task"])
        } catch {
            throw FakeConsulError("\(name).hcl:\(error)")
        }

        do throws(FakeConsulError) {
            try self.init(document.value, at: "")
        } catch {
            throw FakeConsulError("\(name).hcl:\(document.locate(error))")
        }

        self.name = name
    }
}

extension ClientKind: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "client",
            "A well-known client",
            .text("summary", "A description of the client."),
            .text("version", "The measured version."),
            .text("measured", "The date of the measurement."),
            Field.list("task", upTo: 10, "The client's request loops."),
            make: { ClientKind(summary: $0, version: $1, measurementDate: $2, tasks: $3) }
        )
    ]
}

extension ClientKind.Task: CodecRepresentable {
    private static func time(_ name: String, _ summary: String) -> Field<Duration?> {
        .optional(.duration(name, in: .zero...Scenario.durationRange.upperBound, summary))
    }

    private static func backoff(_ texts: [String]) throws -> [ClosedRange<Duration>] {
        try texts.map { text in
            let times = try text.split(separator: " ")
                .filter { $0 != "to" }
                .map { try GoDuration.parse(String($0)) }
            guard let first = times.first, let last = times.last, times.count < 3, first <= last else {
                throw FakeConsulError("must be a duration, or a range such as 1s to 3s", field: "backoff")
            }

            return first...last
        }
    }

    static let codecs: [Codec<Self>] = [
        Codec(
            "task",
            "A sequence of requests that the client sends in a loop",
            .texts("requests", upTo: 10, "The requests of a round."),
            .duration("every", else: .zero, "The time from one round to the next."),
            time("blocks", "The wait of its last request, a blocking query."),
            time("timeout", "The request timeout."),
            Field<[String]>.texts(
                "backoff",
                upTo: 20,
                "The delay after each consecutive error: 1s, or 1s to 3s."
            ).converted(Self.backoff),
            time("backoff_reset_after", "The time after which the back-off resets."),
            .flag("keeps_index", "Keeps its index after an error."),
            .flag("retries_request", "Retries only the failed request."),
            .texts("abort_statuses", upTo: 10, "Statuses that abort a round."),
            time("abort_after", "The maximum duration of a round."),
            .texts("discard_statuses", upTo: 10, "Statuses that discard the cached results."),
            time("discard_after", "The time without a success that discards the cached results."),
            .text("lock", else: "", "The lock that it holds."),
            .duration("ttl", else: .seconds(15), "The TTL of its session."),
            make: {
                ClientKind.Task(
                    requests: $0,
                    every: $1,
                    blocks: $2,
                    timeout: $3,
                    backoff: $4,
                    backoffResetAfter: $5,
                    keepsIndex: $6,
                    retriesRequest: $7,
                    abortStatuses: $8,
                    abortAfter: $9,
                    discardStatuses: $10,
                    discardAfter: $11,
                    lock: $12,
                    ttl: $13
                )
            }
        )
    ]
}
