// SPDX-License-Identifier: MIT

import Scenarios

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// Clients that concurrently read and write a few keys, each through its own agent, and the history of their responses.
final class KVClients {
    private let lab: ClusterLab
    private var random: SeededRandom
    private let start: Instant
    private var history = KVHistory()
    private(set) var responses = 0
    private var isRunning = true
    private var written = 0
    private var underWay = 0
    private var events = 0
    /// The last ModifyIndex that each client has received for each key.
    private var told: [String: UInt64] = [:]
    /// The index of each key's last change that any server has applied.
    private var latestChanges: [KVKey: UInt64] = [:]
    /// The pending default reads by `Question.asked`, with the versions of their key that an outdated leader has had
    /// since. A version is a ModifyIndex, or 0 for a missing key.
    private var excuses: [Int: (key: KVKey, versions: Set<UInt64>)] = [:]
    /// The writes without a definite response, which may or may not have taken effect.
    private var failedWrites: [Question] = []
    /// The values in the committed entries, and the indexes of each key's committed deletions.
    private var committedValues: Set<String> = []
    private var committedDeletions: [KVKey: Set<LogIndex>] = [:]
    private var acknowledgedDeletions: [KVKey: Int] = [:]
    /// The highest term that has had a leader.
    private var newestTerm: Term = 0

    static let keys = ["chaos/a", "chaos/b"]
    private static let lock = "/v1/kv/chaos/lock"
    /// The session of each client that has one.
    private var sessions: [Int: String] = [:]
    /// An injected bug: these kinds of reads are less consistent than requested.
    private let staleReads: Set<ReadKind>

    enum ReadKind: Hashable {
        case plain, consistent
    }

    /// - Parameter staleReads: the kinds of reads that are wrongly served stale.
    init(_ lab: ClusterLab, count: Int, staleReads: Set<ReadKind> = []) {
        self.lab = lab
        self.staleReads = staleReads
        random = lab.random.fork("clients")
        start = lab.now
        lab.onObservation.append { [unowned self] in follow($0) }

        for client in 0..<count {
            think(client)
        }
    }

    /// Stops the clients. Pending requests still get their responses.
    func stop() {
        isRunning = false
    }

    var isIdle: Bool { underWay == 0 }

    /// Writes through every agent, and reads each key, so that the history ends with the final state. Call it once the
    /// clients have stopped.
    ///
    /// - Returns: a description of the failure, or nil on success.
    func checkProgress() -> String? {
        for agent in lab.agents {
            // An agent may first use up a connection that a fault has broken.
            let isWritten = lab.wait(.seconds(60), every: .seconds(1)) {
                lab.request("PUT", "/v1/kv/chaos/progress", at: agent).status == 200
            }
            guard isWritten != nil else { return "agent \(agent) accepts no writes after the last fault" }
        }

        for (client, key) in Self.keys.enumerated() {
            ask(client, client, key, .get, "GET", "/v1/kv/\(key)?consistent", isConsistent: true)
        }
        lab.wait(.seconds(15)) { isIdle }
        return nil
    }

    /// The history without the failed writes that were never committed. The checker would try each of them at every
    /// point, and reach its limit. Leaving them out can't hide a violation.
    var effectiveHistory: KVHistory {
        var history = history
        var explainedDeletions = acknowledgedDeletions
        for write in failedWrites.sorted(by: { $0.asked < $1.asked }) {
            let isCommitted: Bool
            switch write.action {
            case .put(let value), .cas(let value, _):
                isCommitted = committedValues.contains(value)
            case .delete, .get:
                // Deletions look alike, and an earlier one can explain whatever a later one can.
                let key = KVKey(write.key)
                explainedDeletions[key, default: 0] += 1
                isCommitted = explainedDeletions[key, default: 0] <= committedDeletions[key, default: []].count
            }

            if !isCommitted {
                history.drop(write.ticket)
            }
        }

        return history
    }

    private func think(_ client: Int) {
        lab.after(random.duration(in: .milliseconds(20)..<(.milliseconds(400)))) { [self] in
            if isRunning {
                act(client)
            }
        }
    }

    // MARK: Requests

    private struct Question {
        let client: Int
        let key: String
        let agent: Int
        let action: KVHistory.Action
        let isConsistent: Bool
        let ticket: KVHistory.OperationID
        let asked: Int
        let latestChange: UInt64

        var isRead: Bool { action == .get }
    }

    private func act(_ client: Int) {
        let key = Self.keys[Int(random.below(UInt64(Self.keys.count)))]
        let agent = client % lab.agents.count
        written += 1
        let value = "v\(written)"
        let target = "/v1/kv/" + key

        switch random.below(12) {
        case 0, 1, 2:
            ask(client, agent, key, .get, "GET", target + (staleReads.contains(.plain) ? "?stale" : ""))
        case 3, 4:
            let mode = staleReads.contains(.consistent) ? "?stale" : "?consistent"
            ask(client, agent, key, .get, "GET", target + mode, isConsistent: true)
        case 5, 6, 7:
            ask(client, agent, key, .put(value), "PUT", target, value)
        case 8:
            let index = told["\(client) \(key)"] ?? 0
            ask(client, agent, key, .cas(value, index: index), "PUT", target + "?cas=\(index)", value)
        case 9:
            ask(client, agent, key, .delete, "DELETE", target)
        default:
            lock(client, agent)
        }
    }

    /// Acquires or releases the lock. Creates a session if the client has none.
    private func lock(_ client: Int, _ agent: Int) {
        guard let session = sessions[client] else {
            return order(
                client,
                "PUT",
                "/v1/session/create",
                #"{"Node":"s1","LockDelay":"0s"}"#,
                at: agent
            ) { [self] in
                let parts = $0.split(separator: "\"", omittingEmptySubsequences: false)
                if parts.count > 3, parts[1] == "ID" {
                    sessions[client] = String(parts[3])
                }
            }
        }

        let word = random.below(3) == 0 ? "release" : "acquire"
        order(client, "PUT", "\(Self.lock)?\(word)=\(session)", "by \(client)", at: agent) { [self] in
            if $0.contains("invalid session") {
                sessions[client] = nil
            }
        }
    }

    /// Sends a request that is not recorded in the history.
    private func order(
        _ client: Int,
        _ method: String,
        _ target: String,
        _ body: String,
        at agent: Int,
        then: @escaping (String) -> Void
    ) {
        underWay += 1
        var isOver = false
        func end(_ text: String) {
            isOver = true
            underWay -= 1
            think(client)
            then(text)
        }

        let id = lab.world.send(method, target, body, at: agent) { response in
            end(response.map { $0.text } ?? "")
        }
        lab.after(.seconds(10)) { [lab] in
            guard !isOver else { return }
            lab.world.hangUp(id)
            end("")
        }
    }

    private func ask(
        _ client: Int,
        _ agent: Int,
        _ key: String,
        _ action: KVHistory.Action,
        _ method: String,
        _ target: String,
        _ body: String = "",
        isConsistent: Bool = false
    ) {
        events += 1
        underWay += 1
        let question = Question(
            client: client,
            key: key,
            agent: agent,
            action: action,
            isConsistent: isConsistent,
            ticket: history.invoke(action, key, by: client, at: lab.now - start),
            asked: events,
            latestChange: latestChanges[KVKey(key)] ?? 0
        )

        if question.isRead, !isConsistent {
            excuses[question.asked] = (KVKey(key), [])
            followLeaders()
        }

        var isOver = false
        let id = lab.world.send(method, target, body, at: agent) { [self] response in
            isOver = true
            answered(question, response)
        }

        lab.after(random.duration(in: .seconds(2)..<(.seconds(12)))) { [self] in
            guard !isOver else { return }
            lab.world.hangUp(id)
            answered(question, nil)
        }
    }

    // MARK: Responses

    private func answered(_ question: Question, _ response: Response?) {
        events += 1
        underWay -= 1
        responses += 1
        think(question.client)
        let staleVersions = excuses.removeValue(forKey: question.asked)?.versions ?? []
        guard let response, response.status == .ok || response.status == .notFound else {
            if question.isRead {
                history.drop(question.ticket)
            } else {
                failedWrites.append(question)
            }
            return
        }

        if question.action == .delete {
            acknowledgedDeletions[KVKey(question.key), default: 0] += 1
        }

        // Leaders serve default reads from their local state (Consul's documented window). Only a response that an
        // outdated leader could have given is not checked.
        if staleVersions.contains(Self.version(in: response)) {
            return history.drop(question.ticket)
        }

        history.complete(question.ticket, outcome(of: question, response), at: lab.now - start)
    }

    private static func version(in response: Response) -> UInt64 {
        UInt64((try? JSONParser.parse(response.body))?.elements.first?["ModifyIndex"]?.integer ?? 0)
    }

    private func outcome(of question: Question, _ response: Response) -> KVHistory.Outcome {
        let text = response.text
        guard question.isRead else { return .done(text.hasPrefix("true")) }

        let index = response.headers[HTTPHeader(canonicalizing: "X-Consul-Index".utf8)].flatMap { UInt64($0) } ?? 0
        lab.invariants.answered(
            Exchange(
                agent: question.agent,
                key: question.key,
                isConsistent: question.isConsistent,
                asked: question.asked,
                answered: events,
                index: index,
                latestChange: question.latestChange
            )
        )

        guard response.status == .ok,
            let pair = (try? JSONParser.parse(response.body))?.elements.first
        else {
            told["\(question.client) \(question.key)"] = 0
            return .notFound
        }

        let modifyIndex = UInt64(pair["ModifyIndex"]?.integer ?? 0)
        told["\(question.client) \(question.key)"] = modifyIndex
        let value = (pair["Value"]?.text).flatMap { try? Base64.standard.decode($0) } ?? []
        return .found(String(decoding: value, as: UTF8.self), modifyIndex: modifyIndex)
    }

    // MARK: Cluster events

    private func follow(_ observation: Observation) {
        switch observation {
        case .applied(let agent, let index, _):
            followLeaders()
            guard let server = lab.cluster.agents[agent].server,
                case .command(let command)? = server.raft.log[index]?.kind
            else {
                return
            }
            for key in command.keys {
                latestChanges[key] = max(latestChanges[key] ?? 0, changeIndex(of: key, server))
            }
            if case .kv(.delete, let pair) = command {
                committedDeletions[pair.key, default: []].insert(index)
            } else if case .kv(_, let pair) = command {
                committedValues.insert(String(decoding: pair.value, as: UTF8.self))
            }
        case .became, .process, .restored:
            followLeaders()
        default:
            break
        }
    }

    /// Records the data of outdated leaders: those that don't know of their successor, and those that have not yet
    /// applied the entries of earlier terms. `FormerLeadersStepDown` limits how long the first kind may serve reads.
    private func followLeaders() {
        let leaders = lab.servers
            .compactMap { server in
                lab.cluster.links[MachineID(server)] == .dead ? nil : lab.cluster.agents[server].server
            }
            .filter(\.isLeader)

        newestTerm = leaders.map(\.raft.term).reduce(newestTerm, max)
        for leader in leaders where leader.raft.term < newestTerm || leader.lastApplied < leader.raft.firstOwnIndex {
            for (asked, excuse) in excuses {
                excuses[asked]?.versions.insert(changeIndex(of: excuse.key, leader))
            }
        }
    }

    /// Returns the key's ModifyIndex in a server's state, or 0 if the key is missing.
    private func changeIndex(of key: KVKey, _ server: Server) -> UInt64 {
        server.store.kv.pairs[key]?.modifyIndex ?? 0
    }
}
