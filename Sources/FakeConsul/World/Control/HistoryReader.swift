// SPDX-License-Identifier: MIT

/// Writes the history of a cluster for a diagram, followed by incremental updates.
struct HistoryReader {
    /// The instant to which all times are relative. They are written in seconds.
    private let origin: Instant
    private var seenStates = 0
    private var seenFaults = 0
    private var seenLocks = 0
    private var seenLinks: Instant?
    private var loads: LoadReader
    private var isFirst = true
    /// The number of entries that each datacenter had committed at the last call.
    private var committed: [String: UInt64] = [:]
    /// The release of each agent at the last call.
    private var releases: [Int: ConsulRelease] = [:]

    init(from origin: Instant) {
        self.origin = origin
        loads = LoadReader(from: origin)
    }

    /// Writes everything that is new since the last call.
    mutating func write(_ history: ClusterHistory, of cluster: Cluster, to json: inout JSONWriter) {
        history.updateLinks(of: cluster)
        history.updateClients(of: cluster)
        json.object { json in
            json.member("seconds", seconds(cluster.now))
            if isFirst {
                json.member("start", origin.document.text)
                json.array("agents") { json in
                    for agent in cluster.agents {
                        json.members(Self.members(of: agent))
                    }
                }
            }

            writeStates(history, of: cluster, to: &json)
            write(history.faults.after(seenFaults), as: "faults", to: &json)
            write(history.locks.after(seenLocks), as: "locks", to: &json)
            write(positionsIn: cluster, to: &json)
            json.member("voters", cluster.serverAgents.filter(cluster.hasVote).map(\.number))
            write(releasesIn: cluster, to: &json)
            writeLinks(history, to: &json)
            json.array("loads") { json in loads.write(cluster.journal, to: &json) }
        }

        isFirst = false
        seenFaults = history.faults.changes
        seenLocks = history.locks.changes
    }

    /// Clamps to zero, because the agents start before the diagram's first second.
    private func seconds(_ time: Instant) -> Double {
        max(.zero, time - origin).inSeconds
    }

    private static func members(of agent: Agent) -> JSONMembers {
        [
            "name": agent.name,
            "node": agent.identity.nodeName,
            "datacenter": agent.identity.datacenter,
            "role": agent.identity.isServer ? "server" : "client",
            "http": agent.identity.httpAddress,
        ]
    }

    /// Writes each state as `[agent, since, state, term]`, followed by the preferred server for a client agent. The
    /// service instances among them are written first, because they may be new or have new addresses.
    private mutating func writeStates(
        _ history: ClusterHistory,
        of cluster: Cluster,
        to json: inout JSONWriter
    ) {
        let updates = history.states.dropFirst(max(0, seenStates - history.droppedStates))
        json.array("instances") { json in
            for number in Set(updates.map(\.agent)).sorted() {
                guard let instance = cluster.instances[number] else { continue }

                json.members([
                    "number": number,
                    "name": instance.name,
                    "service": instance.settings.service,
                    "at": cluster.agents[instance.agent].name,
                    "http": instance.location,
                ])
            }
        }

        json.array("states") { json in
            for state in updates {
                let start = seconds(state.since)
                let phase = state.phase.rawValue
                if let server = state.server {
                    json.list(state.agent, start, phase, state.term, server)
                } else {
                    json.list(state.agent, start, phase, state.term)
                }
            }
        }

        seenStates = history.droppedStates + history.states.count
    }

    private func write(_ intervals: [IntervalLog.Interval], as name: StaticString, to json: inout JSONWriter) {
        json.array(name) { json in
            for interval in intervals where (interval.to ?? .latest) >= origin {
                json.object { json in
                    json.member("id", interval.id)
                    json.member("what", interval.kind)
                    json.member("detail", interval.detail)
                    json.member("names", interval.names)

                    if let summary = interval.summary {
                        json.member("summary", summary)
                    }

                    json.member("from", seconds(interval.from))
                    json.key("to")

                    if let end = interval.to {
                        json.double(seconds(end))
                    } else {
                        json.null()
                    }

                    if let end = interval.until {
                        json.member("until", seconds(end))
                    }
                }
            }
        }
    }

    /// Writes `[agent, release]` for each agent that is new or has another release.
    private mutating func write(releasesIn cluster: Cluster, to json: inout JSONWriter) {
        let changed = cluster.agents.filter { releases[$0.number] != $0.identity.release }
        json.array("releases") { json in
            for agent in changed {
                json.list(agent.number, agent.identity.release.description)
            }
        }

        for agent in changed {
            releases[agent.number] = agent.identity.release
        }
    }

    /// Writes the changes of the links as `[since, [[from, to, change]]]`.
    private mutating func writeLinks(_ history: ClusterHistory, to json: inout JSONWriter) {
        json.array("links") { json in
            for (since, changed) in history.links where seenLinks.map({ since > $0 }) ?? true {
                json.list(seconds(since), changed)
            }
        }
        seenLinks = history.links.last?.since ?? seenLinks
    }

    /// Writes `[agent, leader, behind]` for each running server: the agent that it follows, or -1, and the number of
    /// entries that it lacks out of those committed at the previous call. Newer entries are ignored, because some are
    /// always in flight.
    private mutating func write(positionsIn cluster: Cluster, to json: inout JSONWriter) {
        var newest: [String: UInt64] = [:]
        for agent in cluster.serverAgents {
            newest[agent.identity.datacenter, default: 0] = max(
                newest[agent.identity.datacenter, default: 0],
                agent.server?.raft.commitIndex ?? 0
            )
        }

        json.array("servers") { json in
            for agent in cluster.serverAgents {
                guard let server = agent.server,
                    cluster.links[agent.machine] == .running
                else {
                    continue
                }

                let leader = server.raft.leader.flatMap { cluster.agentsByServerID[$0] } ?? -1
                let datacenter = agent.identity.datacenter
                let known = committed[datacenter] ?? newest[datacenter] ?? 0
                json.list(agent.number, leader, known - min(known, server.lastApplied))
            }
        }

        committed = newest
    }
}

/// Aggregates the requests of each client, and the calls to each service instance, since the previous call.
struct LoadReader {
    /// The start of the first second.
    let origin: Instant
    private var seen: UInt64 = 0
    /// The numbers of counted requests that had not ended yet.
    private var open: [UInt64] = []

    fileprivate struct Client {
        let name: String
        /// The number of the instance that was called; nil for a client.
        var instance: Int?
        /// The seconds with requests, in order.
        var seconds: [Second] = []
        var failures: [JournalRecord] = []
    }

    fileprivate struct Second {
        let number: Int64
        var requests = 0
        var errors = 0
        var slowest = Duration.zero
        var outdated = 0
    }

    /// The maximum number of failures to report for each client and second.
    fileprivate static let maxFailures = 5
    /// The maximum number of clients. All others count as one.
    private static let maxClients = 200

    init(from origin: Instant) {
        self.origin = origin
    }

    /// Writes for each client `[second, requests, errors, slowest, outdated]`, and some failures as `[time, request,
    /// status, reason, duration]`.
    mutating func write(_ journal: Journal, to json: inout JSONWriter) {
        for client in takeNew(from: journal).sorted(by: { $0.name.precedesInBytes($1.name) }) {
            json.object { json in
                json.member("name", client.name)
                if let instance = client.instance {
                    json.member("instance", instance)
                }

                json.array("slots") { json in
                    for second in client.seconds {
                        write(second, to: &json)
                    }
                }

                json.array("failures") { json in
                    for record in client.failures {
                        write(record, to: &json)
                    }
                }
            }
        }
    }

    private func write(_ second: Second, to json: inout JSONWriter) {
        json.list(
            second.number,
            second.requests,
            second.errors,
            second.slowest.inSeconds,
            second.outdated
        )
    }

    private func write(_ record: JournalRecord, to json: inout JSONWriter) {
        json.list(
            (record.failureTime - origin).inSeconds,
            "\(record.method.name) \(Redaction.path(record.path))",
            record.status,
            record.explanation,
            ((record.endedAt ?? record.at) - record.at).inSeconds
        )
    }

    /// Returns the clients with requests that are new or have ended since the last call.
    ///
    /// There can be tens of thousands between two calls, so this must be quick.
    private mutating func takeNew(from journal: Journal) -> [Client] {
        var clients: [Client] = []
        var indexes: [String: Int] = [:]

        /// Looking up a connection's address is faster than building its client's name.
        var indexesByAddress: [String: Int] = [:]
        var indexesByInstance: [Int: Int] = [:]

        func index(of record: JournalRecord) -> Int {
            if record.agent >= Instance.first {
                let index = indexesByInstance[record.agent] ?? clients.count
                if index == clients.count {
                    clients.append(Client(name: "", instance: record.agent))
                }
                indexesByInstance[record.agent] = index
                return index
            }

            if let index = indexesByAddress[record.process ?? record.client] {
                return index
            }

            var name = record.process ?? record.clientName
            if indexes[name] == nil, indexes.count >= Self.maxClients {
                name = "others"
            }

            let index = indexes[name] ?? clients.count
            if index == clients.count {
                clients.append(Client(name: name))
            }

            indexes[name] = index
            indexesByAddress[record.process ?? record.client] = index
            return index
        }

        func count(_ record: JournalRecord, isNew: Bool) {
            if record.userAgent == Request.forwardedUserAgent {
                return
            }
            if record.endedAt == nil {
                open.append(record.number)
            }

            clients[index(of: record)].count(record, isNew: isNew, from: origin)
        }

        let older = open.compactMap { journal.record($0) }
        open = []

        for record in older {
            count(record, isNew: false)
        }

        for record in journal.after(seen) where record.at >= origin {
            count(record, isNew: true)
        }

        seen = journal.total
        return clients
    }
}

extension LoadReader.Client {
    /// Adds a request. Requests come in the order of their times.
    fileprivate mutating func count(_ record: JournalRecord, isNew: Bool, from origin: Instant) {
        let last = position(of: record.at - origin)
        if isNew {
            seconds[last].requests += 1
        }

        guard let end = record.endedAt else { return }
        // Time spent blocking doesn't count as latency.
        seconds[last].slowest = max(seconds[last].slowest, end - record.at - record.blockedFor)

        if record.isOutdated {
            seconds[last].outdated += 1
        }

        guard record.isShownAsFailed else { return }

        // The request moves to the time of its failure. An update can thus have a negative number.
        seconds[last].requests -= 1
        let failed = position(of: record.failureTime - origin)
        seconds[failed].requests += 1
        seconds[failed].errors += 1
        if seconds[failed].errors <= LoadReader.maxFailures {
            failures.append(record)
        }
    }

    /// Returns the position of a time's second, which it adds if necessary.
    private mutating func position(of time: Duration) -> Int {
        let number = time.nanoseconds / 1_000_000_000
        let previous = seconds.lastIndex { $0.number <= number } ?? -1
        guard previous < 0 || seconds[previous].number != number else { return previous }

        seconds.insert(LoadReader.Second(number: number), at: previous + 1)
        return previous + 1
    }
}

extension JournalRecord {
    /// The time at which a diagram shows a failure. A blocking query can begin long before the fault that ends it.
    fileprivate var failureTime: Instant { parkedAt == nil ? at : endedAt ?? at }
}
