// SPDX-License-Identifier: MIT

import FakeConsul

/// Replays the requests of a recording against agents of another release.
///
/// The run follows a reference run, which is the recorded run or another rerun. Its clients wait for the same responses
/// before they continue, and use the IDs and indexes that this run gives them. If an agent rejects a write that the
/// reference run accepted, the write is executed anyway. Each request therefore sees the same data in both runs, and
/// any difference in the response is caused by the request itself.
final class Rerun {
    private struct OpenRequest {
        let number: Int
        let agent: Int
    }

    private let replay: Replay
    /// The release of the agents that get the requests, and that of the servers' state behind them.
    private let release, servers: ConsulRelease
    /// The run to compare with; nil if this is the recorded one.
    private let reference: Rerun?
    /// The requests to agents, as the clients of this run sent them; nil for DNS.
    private(set) var requests: [Request?] = []
    /// The numbers of the requests that went to service instances, which are the same in every release.
    private(set) var instanceCalls: Set<Int> = []
    /// The response to each request to an agent, in request order; nil if there was none.
    private(set) var responses: [RerunResponse?] = []
    /// The completed requests in response order, each with the number of requests sent before its response.
    private var history: [(request: Int, sent: Int)] = []
    /// The number of responses in the reference run's history that the clients have waited for.
    private var awaited = 0
    private var open: [RequestID: OpenRequest] = [:]
    private var rejectedWrites: [OpenRequest] = []
    private var ids = IssuedIDs()
    private var probes = RecordedProbes()
    /// The results of the recorded run's fetches, in order. Another run may have another leader, and fetch more often.
    private var fetchResults: [FetchRequest: [FetchResult]] = [:]
    private var fetchCounts: [FetchRequest: Int] = [:]

    /// How long clients wait for a response that they already had at this point of the recording.
    private static let responseTimeout = Duration.seconds(1)
    /// The ID of a write that is executed although it was rejected.
    private static let forcedID = RequestID(.rerun, serial: 1)

    /// Runs a recording.
    ///
    /// - Parameters:
    ///   - release: the release of all agents.
    ///   - agents: a different release for handling requests. The servers' state stays at `release`.
    ///   - reference: the run to follow; nil to replay the recording as it is.
    ///   - wanted: stop once these requests have responses; nil for all.
    /// - Throws: `FakeConsulError` if the recording is damaged.
    init(
        _ recording: Recording,
        as release: ConsulRelease,
        agents: ConsulRelease? = nil,
        following reference: Rerun? = nil,
        until wanted: Set<Int>? = nil
    ) throws(FakeConsulError) {
        var recording = recording
        self.release = agents ?? release
        servers = release
        recording.start(as: self.release)
        replay = try Replay(recording)
        self.reference = reference
        replay.prepare = { [weak self] in self?.prepare($0) ?? $0 }
        replay.onEffect = { [weak self] in self?.record($0) }

        while try replay.step() {
            if reference != nil {
                performEffects()
            }
            if let wanted, wanted.allSatisfy({ $0 < responses.count && responses[$0] != nil }) {
                return
            }
        }

        waitForResponses(beforeRequest: .max)
    }

    private var cluster: Cluster { replay.world.cluster }
    private var recorded: Rerun { reference?.recorded ?? self }

    // MARK: Clients

    private func prepare(_ input: Input) -> Input {
        // A server may have restarted.
        if servers != release {
            cluster.storeData(as: servers)
        }

        switch input {
        case .request(let request, let id, let agent):
            waitForResponses(beforeRequest: responses.count)
            let own = ids.translated(reference?.requests[responses.count] ?? request)
            begin(id, own, at: agent)
            return .request(own, id, agent: agent)
        case .dns(_, let id, let agent, _, _):
            waitForResponses(beforeRequest: responses.count)
            begin(id, nil, at: agent)
        case .probe(let id, let result):
            if reference != nil {
                return probes.report(id, result, recorded.probes)
            }
            probes.cancel(id)
        case .fetched(_, let request, let result):
            if reference != nil {
                return .effectsTaken
            }
            fetchResults[request, default: []].append(result)
        default:
            return input.running(release)
        }

        return input
    }

    private func begin(_ id: RequestID, _ request: Request?, at agent: Int) {
        if !replay.isAgent(agent) {
            instanceCalls.insert(responses.count)
        }

        open[id] = OpenRequest(number: responses.count, agent: agent)
        requests.append(request)
        responses.append(nil)
    }

    /// Advances the clock until the clients have the responses that they had when they sent this request.
    private func waitForResponses(beforeRequest number: Int) {
        guard let reference else { return }
        while awaited < reference.history.count, reference.history[awaited].sent <= number {
            let request = reference.history[awaited].request
            wait { responses[request] != nil }
            awaited += 1
        }
    }

    private func wait(until condition: () -> Bool) {
        let end = replay.world.now + Self.responseTimeout
        performEffects()
        while !condition(), let event = replay.world.nextDeadline, event <= end {
            cluster.advance(to: event)
            performEffects()
        }
    }

    // MARK: Responses

    private func performEffects() {
        while replay.hasEffects {
            replay.takeEffects()
        }
        while open[Self.forcedID] == nil, !rejectedWrites.isEmpty {
            force(rejectedWrites.removeFirst())
        }
    }

    private func record(_ effect: Effect) {
        switch effect {
        case .respond(let id, let response), .begin(let id, let response):
            recordResponse(id, RerunResponse(response))
        case .hangUp(let id, let mode, let response):
            recordResponse(id, RerunResponse(mode.deliveredPart(of: response)))
        case .drop(let id):
            recordResponse(id, RerunResponse(nil))
        case .respondDNS(let id, let message):
            recordResponse(id, RerunResponse(dns: message))
        case .probe(let id, let request):
            if let result = probes.begin(id, request) {
                replay.world.report(.probe(id, result))
            }
        case .cancelProbe(let id):
            probes.cancel(id)
        case .fetch(let agent, let request) where reference != nil:
            let results = recorded.fetchResults[request] ?? []
            let result =
                results.dropFirst(fetchCounts[request] ?? 0).first ?? results.last ?? .connectionRefused(request)
            fetchCounts[request, default: 0] += 1
            replay.world.report(.fetched(agent: agent, request, result))
        default:
            break
        }
    }

    private func recordResponse(_ id: RequestID, _ response: RerunResponse) {
        guard let item = open.removeValue(forKey: id) else { return }

        let isForced = id == Self.forcedID
        if !isForced {
            responses[item.number] = response
            history.append((item.number, responses.count))
        }

        guard let before = reference?.responses[item.number] else { return }

        let isWrite = requests[item.number].map { $0.method != .get && $0.method != .head } ?? false
        if response.isError, !before.isError, isWrite, !isForced {
            return rejectedWrites.append(item)
        }

        ids.learn(before, response)
    }

    /// Executes a rejected write as the reference run's release would, bypassing wire rules.
    private func force(_ item: OpenRequest) {
        guard let request = requests[item.number], let reference else { return }

        cluster.behave(as: reference.release, servers: reference.servers)
        open[Self.forcedID] = item
        replay.world.dispatch(request, id: Self.forcedID, at: item.agent)
        cluster.settle()
        wait { open[Self.forcedID] == nil }
        open[Self.forcedID] = nil
        cluster.behave(as: release, servers: servers)
    }
}

/// The results of health checks in the recorded run. Another run can send its probes in another order.
private struct RecordedProbes {
    private var open: [(id: ProbeID, request: ProbeRequest)] = []
    /// All probes of the recorded run.
    private var requests: [ProbeID: ProbeRequest] = [:]
    /// The results that came before this run's probes.
    private var early: [ProbeRequest: ProbeResult] = [:]

    /// Returns the result if it is already known.
    mutating func begin(_ id: ProbeID, _ request: ProbeRequest) -> ProbeResult? {
        requests[id] = request
        if let result = early.removeValue(forKey: request) {
            return result
        }
        open.append((id, request))
        return nil
    }

    mutating func cancel(_ id: ProbeID) {
        open.removeAll { $0.id == id }
    }

    /// Returns the input that delivers the result of a recorded probe to the same probe in this run.
    mutating func report(_ id: ProbeID, _ result: ProbeResult, _ recorded: RecordedProbes) -> Input {
        guard let request = recorded.requests[id] else { return .probe(id, result) }
        guard let index = open.firstIndex(where: { $0.request == request }) else {
            early[request] = result
            return .effectsTaken
        }
        return .probe(open.remove(at: index).id, result)
    }
}

/// The IDs and indexes that a run has given to clients in place of those in the recording.
///
/// Clients send back what they were given: a session ID, a token, the index of a blocking query. If a rerun generates a
/// different ID, its requests must use that one.
struct IssuedIDs {
    private var replacements: [String: String] = [:]

    /// Learns replacements by comparing two responses to the same request.
    mutating func learn(_ recorded: RerunResponse, _ response: RerunResponse) {
        for header in [HTTPHeader.consulIndex, .consulContentHash] {
            if let old = recorded.headers[header], let new = response.headers[header] {
                record(old, new)
            }
        }

        if recorded.body == response.body {
            return
        }

        var values: [String: ArraySlice<String>] = [:]
        for field in response.fields {
            values[field.path, default: []].append(field.value)
        }

        for (path, old) in recorded.fields {
            guard let new = values[path]?.popFirst() else { continue }
            if RerunResponse.isIndex(path) || UUIDText.isValid(old) && UUIDText.isValid(new) && replacements[old] == nil
            {
                record(old, new)
            }
        }
    }

    private mutating func record(_ old: String, _ new: String) {
        if old != new || replacements[old] != nil {
            replacements[old] = new
        }
    }

    /// Returns the request as this run's client would send it.
    func translated(_ request: Request) -> Request {
        if replacements.isEmpty {
            return request
        }

        var request = request
        request.rawPath = translated(request.rawPath)
        request.path = translated(request.path)
        request.rawQuery = translated(request.rawQuery)
        request.query = .parse(request.rawQuery)

        for header in [HTTPHeader.consulToken, .authorization] {
            if let value = request.headers[header] {
                request.headers[header] = translated(value)
            }
        }

        let length = request.body.count
        request.body = translated(request.body)

        if request.declaredLength == length {
            request.declaredLength = request.body.count
        }

        return request
    }

    private func translated(_ text: String) -> String {
        String(decoding: translated(Array(text.utf8)), as: UTF8.self)
    }

    /// IDs and hashes are replaced anywhere, but numbers only after `index` or `cas`: `?index=12`, `"Index": 12`.
    private func translated(_ text: [UInt8]) -> [UInt8] {
        text.replacingWords { before, word in
            guard let new = replacements[word] else { return nil }

            if UInt64(word) == nil {
                return new
            }

            let name = before.suffix(12).split { #"=": "#.utf8.contains($0) }.last ?? []
            let text = String(decoding: name, as: UTF8.self)
            return RerunResponse.isIndex(text) || text.hasSuffix("cas") ? new : nil
        }
    }
}
