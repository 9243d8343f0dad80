// SPDX-License-Identifier: MIT

/// The requests and locks of the code under test in one run.
struct ProgramProfile: Sendable {
    /// The requests of one client in one class.
    struct Requests: Sendable {
        let kind: RequestClass
        /// The meaning of the first few that differ. All transactions are in one class, for example.
        var accesses: [RequestAccess] = []
        /// The arrival times of those that Consul has served or parked.
        var times: [Instant] = []
        /// The same, without writes that got `false`.
        var successes: [Instant] = []
        /// The arrival time of the first request that timed out, and how long the client waited.
        var timeout: (request: Instant, after: Duration)?

        var isRecurring: Bool { times.count > 2 || kind.isBlocking }
        var isRead: Bool { accesses.allSatisfy(\.isRead) }
        var writesKeys: Bool { has(\.writesKeys) }
        var isRenewal: Bool { has(\.isRenewal) }
        var keys: [KVKey] { accesses.flatMap(\.operations).compactMap(\.key) }

        /// Returns true if any of their operations meets the condition.
        func has(_ condition: (DataOperation) -> Bool) -> Bool {
            accesses.contains { $0.has(condition) }
        }
    }

    /// A time in which a session held a lock, or a slot of a semaphore.
    struct Holding: Sendable {
        let key: KVKey
        let session: String
        let isSlot: Bool
        let start: Instant
        var end = Instant.latest
    }

    /// A declared process, or all other code, as the user of one agent.
    struct Client: Sendable {
        let process: String?
        let agent: String
        let firstRequest: Instant
        var requests: [Requests] = []
        var holdings: [Holding] = []
        /// The longest time that Consul needs to hand over the client's locks or to remove its services.
        var expiryTime = Duration.zero
        var longestWait = Duration.zero
        /// The server that answers the stale reads of its agent.
        var server: String?
        /// The services that it looks up, in any way. Their names are in lower case.
        var services: [Instances.Group] = []
        var usesDNS = false
        var allowsStaleReads = false
        /// The times from which its reads have seen changed data.
        var changes: [Instant] = []

        var name: String { "\(process ?? "")@\(agent)" }
        var usesSessions: Bool { requests.contains { $0.has { $0 == .createSession } } }
    }

    /// In the order of their first responses.
    var clients: [Client] = []
    /// The most requests that have followed each other without a delay.
    var longestBatch = 0

    /// Keeps one of the reads that differ only by their key or name, and that come about equally often.
    mutating func removeSimilarReads() {
        for (index, client) in clients.enumerated() where !client.requests.contains(where: \.writesKeys) {
            clients[index].requests = client.requests.enumerated().filter { position, read in
                !client.requests.prefix(position).contains {
                    read.isRead && $0.kind.generalized == read.kind.generalized
                        && abs($0.times.count - read.times.count) <= 1
                        && $0.accesses.first?.wait == read.accesses.first?.wait
                }
            }.map(\.element)
        }
    }

    /// Returns a client's holdings, without the key that every contender of Consul's semaphore recipe locks.
    func holdings(of client: Client) -> [Holding] {
        let semaphores = Set(clients.flatMap(\.holdings).filter(\.isSlot).map(\.key.folder))
        return client.holdings.filter { $0.isSlot || !semaphores.contains($0.key.folder) }
    }

    func isHolder(_ client: Client, at time: Instant) -> Bool {
        holdings(of: client).contains { $0.start <= time && time < $0.end }
    }
}

/// Builds a profile from the requests of a run. It only observes, so the run has the same trace without it.
final class ProfileRecorder {
    private(set) var profile = ProgramProfile()
    /// The latest index that each client has got for each target.
    private var indexes: [String: UInt64] = [:]
    private var batch: (count: Int, end: Instant)?

    private static let maxClients = 32
    private static let maxClasses = 40
    /// Further keys or names of one endpoint share a class.
    private static let maxClassesPerEndpoint = 4
    private static let maxAccessesPerClass = 8
    /// The limit for all other lists.
    private static let maxCount = 1_000
    private static let maxSessions = 100
    /// A longer TTL is meant for cleaning up, not for a failover.
    private static let maxExpiryTime = Duration.seconds(3_600)

    /// Continues with the locks and TTLs that an earlier schedule has seen.
    func inherit(from earlier: ProfileRecorder) {
        profile = earlier.profile
        for index in profile.clients.indices {
            profile.clients[index].requests = []
        }
    }

    /// Records a request that has ended, or that still waits at the end of the run.
    func record(_ record: JournalRecord, in cluster: Cluster) {
        let earlier = batch.map { cluster.now - $0.end <= RetryStormDetector.maxInterval ? $0.count : 0 } ?? 0
        batch = (earlier + 1, cluster.now)
        profile.longestBatch = max(profile.longestBatch, earlier + 1)

        guard let access = record.access, record.method != .tcp, let index = client(of: record, in: cluster) else {
            return
        }
        for case .readService(let name, _) in access.operations {
            let group = Instances.Group(service: name.lowercased(), datacenter: access.datacenter)
            if profile.clients[index].services.count < Self.maxClasses, !profile.clients[index].services.contains(group)
            {
                profile.clients[index].services.append(group)
            }
        }
        guard record.method != .dns else {
            profile.clients[index].usesDNS = true
            return
        }

        // A write can be parked too, until its agent has synced.
        let hasWaited = record.parkedAt != nil && access.isRead
        guard
            record.hasSucceeded || hasWaited || record.status == 404 || record.status == 409
                || record.wakeReason == .hangUp
        else { return }

        add(record, access, to: &profile.clients[index].requests)
        recordIndex(of: record, access, by: index)
        if access.allowsStale {
            profile.clients[index].allowsStaleReads = true
            profile.clients[index].server =
                profile.clients[index].server ?? cluster.agents[record.agent].preferredServer.map(cluster.name)
        }
        if hasWaited {
            profile.clients[index].longestWait = max(profile.clients[index].longestWait, access.wait)
        }
        if !access.isRead, !access.has({ $0.isRenewal }), !record.isDeclined {
            recordWrite(record, access, by: index, in: cluster)
        }
    }

    private func client(of record: JournalRecord, in cluster: Cluster) -> Int? {
        let agent = cluster.name(of: record.agent)
        if let index = profile.clients.firstIndex(where: { $0.process == record.process && $0.agent == agent }) {
            return index
        }

        guard profile.clients.count < Self.maxClients else { return nil }
        profile.clients.append(.init(process: record.process, agent: agent, firstRequest: record.at))
        return profile.clients.count - 1
    }

    private func add(_ record: JournalRecord, _ access: RequestAccess, to all: inout [ProgramProfile.Requests]) {
        let kind = access.requestClass
        var position = all.firstIndex { $0.kind == kind }
        if position == nil {
            let general = kind.generalized
            position = all.firstIndex { $0.kind == general }
            if position == nil, all.count < Self.maxClasses {
                let siblings = all.count { $0.kind.generalized == general }
                all.append(.init(kind: siblings < Self.maxClassesPerEndpoint ? kind : general))
                position = all.count - 1
            }
        }
        guard let position else { return }

        if all[position].accesses.count < Self.maxAccessesPerClass, !all[position].accesses.contains(access) {
            all[position].accesses.append(access)
        }
        if record.wakeReason == .hangUp, record.parkedAt == nil, let end = record.endedAt {
            all[position].timeout = all[position].timeout ?? (record.at, end - record.at)
            return
        }

        Self.append(record.at, to: &all[position].times)
        if record.hasSucceeded, !record.isDeclined {
            Self.append(record.at, to: &all[position].successes)
        }
    }

    private func recordIndex(of record: JournalRecord, _ access: RequestAccess, by client: Int) {
        guard record.responseIndex > 0, let end = record.endedAt, indexes.count < Self.maxCount else { return }

        let previous = indexes.updateValue(record.responseIndex, forKey: "\(client) \(access.target)")
        if let previous, previous < record.responseIndex {
            Self.append(record.parkedAt == nil ? record.at : end, to: &profile.clients[client].changes)
        }
    }

    /// Thins a full list out, so that it still covers the whole run.
    private static func append(_ time: Instant, to times: inout [Instant]) {
        if times.count == maxCount {
            times = stride(from: 0, to: maxCount, by: 2).map { times[$0] }
        }
        times.append(time)
    }

    // MARK: Sessions, locks and checks

    private func recordWrite(_ record: JournalRecord, _ access: RequestAccess, by index: Int, in cluster: Cluster) {
        guard let state = cluster.newestStore(of: access.datacenter)?.tables else { return }

        let agent = cluster.agents[record.agent]
        var sessions = state.sessions.all.prefix(Self.maxSessions).filter { $0.node == agent.identity.nodeName }
        for case .acquire(_, let id, _) in access.operations {
            sessions += state.sessions[id].map { [$0] } ?? []
        }

        // Consul waits for up to twice a session's TTL, and looks for services to remove every 30 seconds.
        var times = sessions.map { ($0.ttlDuration ?? .zero) * 2 + $0.lockDelay }
        if access.has({ $0.registersWithAgent }) {
            times += agent.local.runners.all.map { $0.type.ttl + ($0.reapAfter.map { $0 + .seconds(30) } ?? .zero) }
        }
        profile.clients[index].expiryTime =
            times.filter { $0 <= Self.maxExpiryTime }.reduce(profile.clients[index].expiryTime, max)

        endHoldings(in: state, at: cluster.now)
        for operation in access.operations {
            if case .acquire(let key, let id, _) = operation {
                add(.init(key: key, session: id, isSlot: false, start: cluster.now), to: index, in: state)
            } else if case .setKey(let key, isConditional: true) = operation {
                for id in sessions.map(\.id) where state.kv.pairs[key]?.session != id {
                    add(.init(key: key, session: id, isSlot: true, start: cluster.now), to: index, in: state)
                }
            }
        }
    }

    private func add(_ new: ProgramProfile.Holding, to index: Int, in state: StateSnapshot) {
        // No other client contends for a key that is named after a session.
        guard Self.isValid(new, in: state), new.key.text.cut(at: new.session) == nil,
            profile.clients[index].holdings.count < Self.maxSessions
        else { return }

        let isKnown = profile.clients.contains { client in
            client.holdings.contains { $0.end == .latest && $0.session == new.session && $0.key == new.key }
        }
        if !isKnown {
            profile.clients[index].holdings.append(new)
        }
    }

    private func endHoldings(in state: StateSnapshot, at now: Instant) {
        for (index, client) in profile.clients.enumerated() {
            for (position, holding) in client.holdings.enumerated()
            where holding.end == .latest && !Self.isValid(holding, in: state) {
                profile.clients[index].holdings[position].end = now
            }
        }
    }

    private static func isValid(_ holding: ProgramProfile.Holding, in state: StateSnapshot) -> Bool {
        guard let pair = state.kv.pairs[holding.key] else { return false }
        return holding.isSlot ? pair.lists(holding.session) : pair.session == holding.session
    }
}

extension KVKey {
    /// The part before the last slash.
    var folder: ArraySlice<UInt8> { bytes[..<(bytes.lastIndex(of: UInt8(ascii: "/")) ?? 0)] }
}

extension KVPair {
    /// Returns true if the value contains a session's ID, as that of a semaphore does for each holder.
    func lists(_ session: String) -> Bool {
        ByteSearch(Array(session.utf8)).end(in: value[...]) != nil
    }
}
