// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Reads a running datacenter for a copy. It only sends GET requests that allow stale results, one at a time.
struct LiveDatacenter {
    /// The pause before each request. It allows at most 20 requests a second.
    private static let pause = Duration.milliseconds(50)
    /// The pauses before the retries of a request that has exceeded a rate limit.
    private static let retryPauses: [Duration] = [250, 500, 1_000, 2_000, 4_000, 8_000, 16_000].map {
        .milliseconds($0)
    }
    /// The longest `Retry-After` that is obeyed, in seconds.
    private static let maxRetryAfter: Int = 30
    private static let timeout = Duration.seconds(60)

    /// The secret that requests carry; nil if they are anonymous.
    let token: String?
    /// Sends a GET request.
    let send: (_ path: String, _ query: ConsulClient.Query) throws -> ConsulResponse
    let wait: (Duration) -> Void

    /// Returns a function that reads the datacenter of the agent at a URL, with the token and the TLS settings of the
    /// environment. The URL must be on the command line, so that somebody else's file can't send the token elsewhere.
    static func reader(ofURLsIn arguments: [String]) -> DatacenterCopy.Reader {
        { (url) throws(FormatError) in
            guard arguments.contains(where: { $0 == url || $0.hasSuffix("from=" + url) }) else {
                throw FormatError("a URL is only accepted as the value of -from or -sim-from")
            }

            do {
                return try LiveDatacenter(ConsulClient(address: url)).read()
            } catch {
                throw FormatError(AgentCommand.describe(error))
            }
        }
    }

    func read() throws -> DatacenterCopy {
        let snapshot = try get("/v1/snapshot", accepting: [200, 403])
        if snapshot.status == 200 {
            return try DatacenterCopy(file: snapshot.body)
        }

        // Consul doesn't tell an anonymous client when it hides data.
        guard let token else { throw CommandError("ACLs are enabled; set CONSUL_HTTP_TOKEN") }
        return try readEndpoints(hiding: token)
    }

    /// Reads what a token sees that may not save a snapshot.
    private func readEndpoints(hiding token: String) throws -> DatacenterCopy {
        var responses = DatacenterCopy.Responses()
        responses.nodes = try catalog("/v1/catalog/nodes").elements
        responses.checks = try catalog("/v1/health/state/any").elements
        responses.peers = try raftPeers()

        var unreadable: [String] = []
        let services = try catalog("/v1/catalog/services").members
        try ProgressReporter.show(Progress(total: services.count, unit: "service")) { progress in
            for (number, service) in services.enumerated() {
                // Consul redirects the path of a name such as `a//b` to that of another service.
                let path = "/v1/health/service/" + service.name.escaped
                let instances = try catalog(path, accepting: [200, 301, 307, 400, 404]).elements
                if !instances.contains(where: { $0["Service"]?.text("Service") == service.name }) {
                    unreadable.append(service.name)
                }

                responses.instances += instances
                progress.record(completed: number + 1)
            }
        }

        var incomplete: [String] = []
        func list(_ what: String, _ path: String, _ query: ConsulClient.Query = []) throws -> [JSONValue] {
            let response = try get(path, query, accepting: [200, 403, 404])
            if response.status == 403 || response.isFiltered, !incomplete.contains(what) {
                incomplete.append(what)
            }
            return response.status == 200 ? try JSONValue(parsing: response.body).elements : []
        }

        responses.keys = try list("keys", "/v1/kv/", [("recurse", "")])
        responses.preparedQueries = try list("prepared queries", "/v1/query")
        for kind in DatacenterCopy.Responses.configKinds {
            do {
                responses.configEntries += try list("config entries", "/v1/config/" + kind)
            } catch let error as ConsulClient.StatusError where error.text.contains("invalid config entry kind") {
                // The source's release doesn't have this kind.
            }
        }

        var copy = try DatacenterCopy(responses)
        try copy.hide(secret: token)
        copy.notes.append("ACLs are not copied, because that needs a token with acl = \"write\".")
        if !incomplete.isEmpty {
            copy.notes.append("The token may not read all \(incomplete.joined(separator: ", ")), so some are missing.")
        }
        if !unreadable.isEmpty {
            let names = abbreviated(unreadable, to: 5) { GoQuote.quote($0) }
            copy.addNote("Services that can't be read by name are only copied from a snapshot: \(names).", isGap: true)
        }

        return copy
    }

    /// Reads the Raft configuration, or only its addresses if the token may not see more.
    private func raftPeers() throws -> [JSONValue] {
        let response = try get("/v1/operator/raft/configuration", accepting: [200, 403])
        if response.status == 200 {
            return try JSONValue(parsing: response.body).list("Servers")
        }
        return try JSONValue(parsing: get("/v1/status/peers", accepting: [200]).body).elements
    }

    /// Reads a part of the catalog. Throws if the token can't see all of it.
    private func catalog(_ path: String, accepting: [Int] = [200]) throws -> JSONValue {
        let response = try get(path, accepting: accepting)
        guard !response.isFiltered else {
            throw CommandError(
                "the token sees only part of the catalog (\(path)); it needs read access to "
                    + #"node_prefix "" and service_prefix """#
            )
        }
        return response.status == 200 ? try JSONValue(parsing: response.body) : .null
    }

    private func get(_ path: String, _ query: ConsulClient.Query = [], accepting: [Int]) throws -> ConsulResponse {
        let query = query + [("stale", "")]
        wait(Self.pause)
        var response = try send(path, query)
        for pause in Self.retryPauses where response.isRetryable {
            let requested = response.header("Retry-After").flatMap { Int($0) } ?? 0
            wait(max(pause, .seconds(min(requested, Self.maxRetryAfter))))
            response = try send(path, query)
        }

        guard !response.isRetryable else {
            let error = ConsulClient.StatusError(status: response.status, text: response.text)
            throw CommandError("\(path) still fails after \(Self.retryPauses.count) retries: \(error)")
        }
        guard accepting.contains(response.status) else {
            throw ConsulClient.StatusError(status: response.status, text: response.text)
        }
        return response
    }
}

extension LiveDatacenter {
    fileprivate init(_ consul: ConsulClient) {
        token = consul.isAnonymous ? nil : consul.token
        send = { try consul.exchange("GET", $0, $1, [], timeout: Self.timeout, limit: DatacenterSource.maxSize) }
        wait = { usleep(useconds_t($0.milliseconds * 1_000)) }
    }
}

extension ConsulResponse {
    /// Consul's rate limits use both statuses for requests that may be repeated.
    fileprivate var isRetryable: Bool { status == 429 || status == 503 }
    fileprivate var isFiltered: Bool { header("X-Consul-Results-Filtered-By-ACLs") == "true" }
}
