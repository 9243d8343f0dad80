// SPDX-License-Identifier: MIT

import FakeConsul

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
    private var now: Duration { client.run.elapsed }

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
