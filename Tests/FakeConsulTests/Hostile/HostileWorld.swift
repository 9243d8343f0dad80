// SPDX-License-Identifier: MIT

import LibC

@testable import FakeConsul

/// A world whose clients send arbitrary input. It checks that each request gets exactly one response or is still
/// pending.
final class HostileWorld {
    enum Fate: Equatable {
        case waiting, answered, streaming
    }

    private let world: TestWorld
    /// Descriptions of the problems found.
    private(set) var problems: [String] = []
    /// The number of requests that the parser produced, and the number of inputs that it rejected.
    private(set) var requestCount = 0
    private(set) var refusalCount = 0
    /// The number of responses by status code.
    private(set) var statuses: [Int: Int] = [:]
    /// The pending requests, in order of arrival.
    private(set) var waiting: [RequestID] = []
    private var fates: [RequestID: Fate] = [:]
    private var lastAnswer: Response?
    private var kept: [(key: String, value: String)] = []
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
            case .refused(let refusal):
                refusalCount += 1
                if !Self.isValid(refusal.status) {
                    problems.append("refused with \(refusal.status.code)")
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
        if deletesKept(request) {
            return
        }

        let id = world.send(request, to: 0)
        if fate(of: id) != .answered {
            waiting.append(id)
        }
    }

    /// Nil if the client has hung up.
    private func fate(of id: RequestID) -> Fate? {
        if id.serial > newest {
            newest = id.serial
            fates[id] = .waiting
        }
        return fates[id]
    }

    private func deletesKept(_ request: Request) -> Bool {
        if request.path.starts(with: "/v1/txn".utf8) {
            return String(decoding: request.body, as: UTF8.self).lowercased().contains("tree")
        }

        guard request.method == HTTPMethod("DELETE"),
            request.path.starts(with: "/v1/kv/".utf8)
        else {
            return false
        }

        return Self.keptPrefix.utf8.starts(with: request.path.dropFirst(7))
    }

    func advance(by duration: Duration) {
        world.advance(by: duration)
        waiting.removeAll { fates[$0] == .answered }
    }

    /// Disconnects the clients of the oldest pending requests.
    func hangUp(_ count: Int) {
        for id in waiting.prefix(count) where fates[id] != .answered {
            let answersAfterHangUp = world.change { $0.clientHungUp(id) }
            if !answersAfterHangUp {
                fates[id] = nil
            }
        }

        waiting.removeFirst(min(count, waiting.count))
        if waiting.isEmpty && world.cluster.blockedClientCount != 0 {
            problems.append("\(world.cluster.blockedClientCount) queries are parked for nobody")
        }

        let hasStreams = world.cluster.agents.contains { !$0.streams.isEmpty }
        if waiting.isEmpty && hasStreams {
            problems.append("streams for nobody")
        }
    }

    // MARK: Invariants

    private static let keptPrefix = "hostile-kept/"

    /// Writes a canary key. The response must be `true`.
    func keep() {
        let pair = (key: "\(Self.keptPrefix)\(kept.count)", value: "v\(newest)")
        kept.append(pair)
        let answer = answer("PUT", "/v1/kv/\(pair.key)", pair.value)
        if answer?.status != .ok || answer?.body.starts(with: "true".utf8) != true {
            problems.append("a plain write was answered \(answer.map { "\($0.status.code)" } ?? "nothing")")
        }
    }

    /// Checks that every canary key is still there.
    func checkKept() {
        for (key, value) in kept where answer("GET", "/v1/kv/\(key)?raw", "")?.body != Array(value.utf8) {
            problems.append("\(key) is lost")
        }
    }

    private func answer(_ method: String, _ target: String, _ body: String) -> Response? {
        lastAnswer = nil
        send(SampleRequest(method: method, target: target, body: Array(body.utf8)).bytes)
        return lastAnswer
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
            if fate(of: id) != .waiting {
                problems.append("a stream for a request that is \(fates[id].map { "\($0)" } ?? "gone")")
            }
            fates[id] = .streaming
            if !Self.isValid(head.status) {
                problems.append("status \(head.status.code)")
            }
        case .send(let id, _):
            if fates[id] != .streaming {
                problems.append("a piece for no stream")
            }
        default:
            break
        }
    }

    private func take(_ response: Response, of id: RequestID) {
        if fate(of: id) != .waiting {
            problems.append("an answer to a request that is \(fates[id].map { "\($0)" } ?? "gone")")
        }

        fates[id] = .answered
        lastAnswer = response
        statuses[response.status.code, default: 0] += 1

        if !Self.isValid(response.status) {
            problems.append("status \(response.status.code)")
        }
        if response.status.code >= 500, let word = Self.ownWord(in: response.body) {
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
    private static func ownWord(in body: [UInt8]) -> String? {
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

/// The CPU time that this thread has used, in seconds.
func threadSeconds() -> Double {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
}
