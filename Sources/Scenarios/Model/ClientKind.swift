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

/// Runs one task of a simulated client that imitates a well-known client.
final class TaskRunner {
    private let client: Client
    private let task: ClientKind.Task
    private let service: String

    /// The remaining requests of the current round.
    private var requests: [String] = []
    private var roundStart = Duration.zero
    /// The time of the first failure since the last success; nil if the last request succeeded.
    private var failingSince: Duration?
    /// The number of failures that determine the current back-off, and the time of the first one.
    private var failures = (count: 0, since: Duration.zero)
    private var index: UInt64 = 0
    private var now: Duration { client.run.clientTime }

    /// The timeout for clients that have none of their own.
    private static let defaultTimeout = Duration.seconds(3_600)
    /// The minimum interval between two blocking queries.
    private static let minInterval = Duration.milliseconds(10)

    init(_ task: ClientKind.Task, of client: Client, service: String) {
        self.task = task
        self.client = client
        self.service = service
    }

    func startRound() {
        requests = task.requests
        roundStart = now

        if !task.lock.isEmpty, !client.holdsLock, !client.session.id.isEmpty {
            acquireLock()
        } else {
            next()
        }
    }

    private func next() {
        guard let request = requests.first else { return endRound() }

        if request.contains("{session}"), client.session.id.isEmpty {
            return createSession()
        }

        let filled = ClientKind.substitute(request, service, client.number).replacing(
            "{session}",
            with: client.session.id
        )
        let words = filled.split(separator: " ").map(String.init)
        if words[0] == "DNS" {
            return client.resolve(words[2], words[1]) { [self] found, code in
                guard let found, !found.isEmpty else { return fail(code) }
                client.lastResult = .addresses(found.count)
                if words[2].contains(service) {
                    client.targets = found
                }
                succeed()
            }
        }

        let blocks = requests.count == 1 && task.blocks != nil
        client.send(
            words[0],
            blocks ? blocking(words[1]) : words[1],
            within: task.timeout ?? Self.defaultTimeout,
            expectedStatuses: [200, 404]
        ) { [self] response, isSuccess in
            if response.status == 404, words[1].contains("/session/renew/") {
                client.session.id = ""
                client.holdsLock = false
                return next()
            }

            guard isSuccess, !response.isTruncated else { return fail("\(response.status)") }
            // Clients treat a response with an unchanged index as an expired wait.
            let hasChanged = !blocks || index == 0 || response.indexOrZero != index
            if blocks {
                index = response.indexOrZero < index ? 0 : response.indexOrZero
            }
            if hasChanged {
                update(response, of: words[1])
            }

            succeed(response)
        }
    }

    private func endRound() {
        failures.count = 0
        client.wait(max(Self.minInterval, roundStart + task.every - now)) { [self] in startRound() }
    }

    private func blocking(_ target: String) -> String {
        guard index > 0, let wait = task.blocks else { return target }
        let limit = wait > .zero ? "&wait=\(wait.milliseconds)ms" : ""
        return target + (target.contains("?") ? "&" : "?") + "index=\(index)" + limit
    }

    private func update(_ response: ConsulResponse, of target: String) {
        guard target.hasPrefix("/v1/health/service/" + service) else { return }
        let healthy = response.json.elements.filter { instance in
            instance["Checks"]?.elements.allSatisfy { $0["Status"]?.text == "passing" } ?? true
        }
        client.lastResult = .instances(healthy.compactMap { $0["Service"]?["ID"]?.text }.sorted())
        client.targets = healthy.map(\.target)
    }

    private func succeed(_ response: ConsulResponse? = nil) {
        failingSince = nil
        requests.removeFirst()

        if let next = requests.first, next.contains("{name}") {
            // A catalog response is an object with a key for each name.
            let names = response?.json.members.map(\.name) ?? []
            if !names.contains(service), client.lastResult != .nothing {
                client.lastResult = .instances([])
            }
            requests =
                names.map { next.replacing("{name}", with: PercentEncoding.encodePath($0)) } + requests.dropFirst()
        }

        next()
    }

    private func fail(_ status: String) {
        if failures.count == 0 || task.backoffResetAfter.map({ now - failures.since >= $0 }) ?? false {
            failures = (0, now)
        }

        failures.count += 1
        if !task.keepsIndex {
            index = 0
        }

        let since = failingSince ?? now
        failingSince = since

        if task.discardStatuses.contains(status) || task.discardAfter.map({ now - since >= $0 }) ?? false {
            discardResults()
        }

        let range =
            task.backoff.isEmpty ? task.every...task.every : task.backoff[min(failures.count, task.backoff.count) - 1]
        let pause =
            range.lowerBound + client.random.duration(upTo: range.upperBound - range.lowerBound + .nanoseconds(1))
        let isRoundOver =
            task.abortStatuses.contains(status) || task.abortAfter.map { now + pause - roundStart >= $0 } ?? false

        if isRoundOver {
            return endRound()
        }

        client.wait(max(Self.minInterval, pause)) { [self] in
            if task.retriesRequest {
                next()
            } else {
                startRound()
            }
        }
    }

    private func discardResults() {
        client.holdsLock = false
        client.targets = []

        switch client.lastResult {
        case .instances: client.lastResult = .instances([])
        case .addresses: client.lastResult = .addresses(0)
        case .nothing, .value: break
        }
    }

    /// Creates a session and acquires the lock with it.
    private func createSession() {
        let body: JSONValue = ["TTL": .string(GoDuration.format(task.ttl))]
        client.send("PUT", "/v1/session/create", body.compact, within: task.timeout ?? Self.defaultTimeout) {
            [self] response, isSuccess in
            guard isSuccess, let id = response.json["ID"]?.text else { return fail("\(response.status)") }
            client.session = (id, now)
            acquireLock()
        }
    }

    private func acquireLock() {
        if task.lock.isEmpty {
            return next()
        }

        let path = Client.path(of: ClientKind.substitute(task.lock, service, client.number))
        client.send(
            "PUT",
            path + "?acquire=" + client.session.id,
            "x",
            within: task.timeout ?? Self.defaultTimeout
        ) { [self] response, isSuccess in
            guard isSuccess, !client.session.id.isEmpty else {
                // The session has expired in the meantime.
                if response.text.contains("invalid session") {
                    client.session.id = ""
                }
                return fail("\(response.status)")
            }

            client.holdsLock = response.text.hasPrefix("true")
            next()
        }
    }
}

extension ConsulResponse {
    /// True if the JSON body is truncated.
    fileprivate var isTruncated: Bool {
        let last = body.last { $0 > UInt8(ascii: " ") }
        return body.first == UInt8(ascii: "[") && last != UInt8(ascii: "]")
            || body.first == UInt8(ascii: "{") && last != UInt8(ascii: "}")
    }
}
