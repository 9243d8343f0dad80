// SPDX-License-Identifier: MIT

import FakeConsulLibC

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// A world whose clients send arbitrary input. It checks that each request gets exactly one response or is still
/// pending.
final class HostileWorld {
    enum RequestState: Equatable {
        case waiting, responded, streaming
    }

    private let world: TestWorld
    /// Descriptions of the problems found.
    private(set) var problems: [String] = []
    /// The number of requests that the parser produced, and the number of inputs that it rejected.
    private(set) var requestCount = 0
    private(set) var rejectionCount = 0
    /// The number of responses by status code.
    private(set) var statuses: [Int: Int] = [:]
    /// The pending requests, in order of arrival.
    private(set) var waiting: [RequestID] = []
    private var requestStates: [RequestID: RequestState] = [:]
    private var lastResponse: Response?
    private var canaries: [(key: String, value: String)] = []
    /// The last request that was sent. Its ID is known once it has produced an effect.
    private var newest: UInt64 = 0

    init(seed: UInt64, json: String = "{}") throws {
        world = try TestWorld(json: json, seed: seed)
        world.onEffect = { [unowned self] in follow($0) }
    }

    // MARK: Sending

    /// Sends the bytes over one connection, and then half-closes it.
    func send(_ bytes: [UInt8]) {
        var parser = RequestParser(remoteAddress: "127.0.0.1:50000")
        bytes.withUnsafeBytes { parser.feed($0) }
        var hasEnded = false
        while true {
            switch parser.next(bodyLimit: { world.bodyLimit(of: $0.request) }) {
            case .needsMore:
                if hasEnded {
                    return
                }
                parser.end()
                hasEnded = true
            case .sendContinue:
                break
            case .rejected(let error):
                rejectionCount += 1
                if !Self.isValid(error.status) {
                    problems.append("refused with \(error.status.code)")
                }
                return
            case .request(let request, _):
                receive(request)
            }
        }
    }

    private func receive(_ request: Request) {
        requestCount += 1
        // The shell responds to this request itself.
        if request.asteriskFormResponse != nil {
            return
        }

        // Skip requests that would delete the canary keys.
        if deletesCanaries(request) {
            return
        }

        let id = world.send(request, to: 0)
        if requestState(of: id) != .responded {
            waiting.append(id)
        }
    }

    /// Nil if the client has hung up.
    private func requestState(of id: RequestID) -> RequestState? {
        if id.serial > newest {
            newest = id.serial
            requestStates[id] = .waiting
        }
        return requestStates[id]
    }

    private func deletesCanaries(_ request: Request) -> Bool {
        if request.path.starts(with: "/v1/txn".utf8) {
            return String(decoding: request.body, as: UTF8.self).lowercased().contains("tree")
        }

        guard request.method == HTTPMethod("DELETE"),
            request.path.starts(with: "/v1/kv/".utf8)
        else {
            return false
        }

        return Self.canaryPrefix.utf8.starts(with: request.path.dropFirst(7))
    }

    func advance(by duration: Duration) {
        world.advance(by: duration)
        waiting.removeAll { requestStates[$0] == .responded }
    }

    /// Disconnects the clients of the oldest pending requests.
    func hangUp(_ count: Int) {
        for id in waiting.prefix(count) where requestStates[id] != .responded {
            let answersAfterHangUp = world.change { $0.clientHungUp(id) }
            if !answersAfterHangUp {
                requestStates[id] = nil
            }
        }

        waiting.removeFirst(min(count, waiting.count))
        if waiting.isEmpty && world.cluster.requests.blockedClientCount != 0 {
            problems.append("\(world.cluster.requests.blockedClientCount) queries are parked for nobody")
        }

        let hasStreams = world.cluster.agents.contains { !$0.streams.isEmpty }
        if waiting.isEmpty && hasStreams {
            problems.append("streams for nobody")
        }
    }

    // MARK: Invariants

    private static let canaryPrefix = "hostile-kept/"

    /// Writes a canary key. The response must be `true`.
    func writeCanary() {
        let pair = (key: "\(Self.canaryPrefix)\(canaries.count)", value: "v\(newest)")
        canaries.append(pair)
        let response = sendRequest("PUT", "/v1/kv/\(pair.key)", pair.value)
        if response?.status != .ok || response?.body.starts(with: "true".utf8) != true {
            problems.append("a plain write was answered \(response.map { "\($0.status.code)" } ?? "nothing")")
        }
    }

    /// Checks that every canary key is still there.
    func checkCanaries() {
        for (key, value) in canaries where sendRequest("GET", "/v1/kv/\(key)?raw", "")?.body != Array(value.utf8) {
            problems.append("\(key) is lost")
        }
    }

    private func sendRequest(_ method: String, _ target: String, _ body: String) -> Response? {
        lastResponse = nil
        send(SampleRequest(method: method, target: target, body: Array(body.utf8)).bytes)
        return lastResponse
    }

    func takeProblems() -> [String] {
        defer { problems = [] }
        return problems
    }

    // MARK: Effects

    private func follow(_ effect: Effect) {
        switch effect {
        case .respond(let id, let response):
            take(response, of: id)
        case .begin(let id, let head):
            if requestState(of: id) != .waiting {
                problems.append("a stream for a request that is \(requestStates[id].map { "\($0)" } ?? "gone")")
            }
            requestStates[id] = .streaming
            if !Self.isValid(head.status) {
                problems.append("status \(head.status.code)")
            }
        case .send(let id, _):
            if requestStates[id] != .streaming {
                problems.append("a piece for no stream")
            }
        default:
            break
        }
    }

    private func take(_ response: Response, of id: RequestID) {
        if requestState(of: id) != .waiting {
            problems.append("an answer to a request that is \(requestStates[id].map { "\($0)" } ?? "gone")")
        }

        requestStates[id] = .responded
        lastResponse = response
        statuses[response.status.code, default: 0] += 1

        if !Self.isValid(response.status) {
            problems.append("status \(response.status.code)")
        }
        if response.status.code >= 500, let word = Self.leakedWord(in: response.body) {
            problems.append("the text says \(word): \(String(decoding: response.body.prefix(300), as: UTF8.self))")
        }

        // Some handlers write an error, and then their normal response.
        let isJSON = response.headers[.contentType] == "application/json" && response.headers[.contentEncoding] == nil
        guard isJSON, response.status == .ok, response.body.count < 2000 else { return }

        if (try? JSONParser.parse(response.body, .whole)) == nil {
            problems.append("the answer is no JSON")
        }
    }

    private static func isValid(_ status: HTTPStatus) -> Bool {
        (200...599).contains(status.code) && status.reason != nil
    }

    /// Returns a word from our code or the Swift runtime that leaked into the body, and that no Consul response
    /// contains.
    private static func leakedWord(in body: [UInt8]) -> String? {
        let text = String(decoding: body.prefix(2000), as: UTF8.self)
        return [
            "Optional(",
            "FakeConsul",
            "unexpected return type",
            "FormatError",
            "Failure(",
            "Swift.",
        ].first { text.contains($0) }
    }
}

/// Returns the CPU time of a closure as a multiple of that of a reference workload, so that the result depends neither
/// on the speed nor on the load of the machine.
func relativeCost(of body: () -> Void) -> Double {
    let unit = referenceCPUTime
    return cpuTime(of: body) / unit
}

private let referenceCPUTime = cpuTime {
    _ = (0..<50_000).map { String($0 * 7_919 % 50_000) }.sorted()
}

private func cpuTime(of body: () -> Void) -> Double {
    let start = threadSeconds()
    body()
    return threadSeconds() - start
}

private func threadSeconds() -> Double {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
}
