// SPDX-License-Identifier: MIT

@testable import ExamTests
@testable import FakeConsul
@testable import Scenarios

/// One start of a client whose switches choose its role, its style, its endpoint, its format, and at most one flaw.
final class ReferenceClient {
    enum Role: CaseIterable {
        case keyWatcher, prefixWatcher, balancer, ttlService, httpService, leader, job, oneTimeReader
        /// Watches three folders, one after the other.
        case folderWatcher
        /// Restarts its watch of a service whenever a key changes.
        case restartingWatcher
        /// Writes each entry to a new key.
        case auditLog
        // The replicas of these share a key.
        case counter, memberList, heartbeat, cache, semaphore, mutex
    }

    enum Style: CaseIterable {
        case pollsEachSecond, pollsEachMinute, waits10s, waits55s, waitsByDefault, startsSlowly, backsOffLong,
            exitsAtErrors
        /// Cancels its watch, or deregisters, and exits.
        case finishes
    }

    enum Endpoint: CaseIterable {
        case plain, transaction, preparedQuery, dns, otherDatacenter

        var canBlock: Bool { self == .plain || self == .otherDatacenter }
    }

    /// The form of the status page. Each also has a clock and counters.
    enum Format: CaseIterable {
        case json, csv, prometheus
        /// It has only the number of keys or instances, or the length of a single value.
        case count
    }

    enum Flaw: CaseIterable {
        case retriesAtOnce, retriesEvery25ms, hasNoTimeout, stopsAtAnError, stopsAtABrokenConnection, backsOffForAnHour
        case timesOutTooEarly, omitsTheIndex, exitsForGood
        case registersOnce, registersOnceWithHTTPCheck, forgetsItsPort, forgetsItsTags, forgetsItsCheck, usesNewIDs
        case stopsHeartbeats, beatsTooRarely, neverBeats, misspellsAPath
        case neverRenews, keepsADeadSession, givesUpItsLock, stopsItsJobs, leaksSessions
        case omitsTheUnitOfItsWait, watchesAnUncleanPath, ignoresJitter, stopsAtAShortList, retriesWithNewNames
        case neverPasses, failsWithConsul, contendsWithoutATimeout
        // Only two replicas show these.
        case countsWithoutCAS, editsWithoutCAS, deletesTheLock, destroysTheHolder, keepsDeadHolders, evictsLiveHolders
        case waitsForADeadCreator
        // Only an exam sees these.
        case keepsAHigherIndex, fallsBackToADefault, clearsItsInstances, keepsItsFirstValue, ignoresDataAfterAnError
        case keepsDeletedKeys, addsNoInstance, dropsNoInstance, rejectsRepeatedTags, ignoresHealth, neverStepsDown
    }

    struct Switches: CustomStringConvertible {
        let role: Role
        let style: Style
        var endpoint = Endpoint.plain
        var format = Format.json
        var flaw: Flaw?

        var description: String { "\(role) \(style) \(endpoint) \(format)" + (flaw.map { " \($0)" } ?? "") }
    }

    private let program: ScriptedProgram
    private let role: Role
    private let style: Style
    private let endpoint: Endpoint
    private let flaw: Flaw?
    private let format: Format

    private var isFinished = false
    private var requestCount = 0
    private var pending: RoutedRequest?
    private var failures = 0
    private var hasFailed = false
    private var data: Set<String> = []
    private var registrations = 0
    private var session = ""
    private var leaseEnd: Instant
    private var isConsulDown = false

    private var testbed: Testbed { program.testbed }
    private var agent: Int { program.launch.agent }

    init(_ switches: Switches, in program: ScriptedProgram) {
        (role, style, flaw) = (switches.role, switches.style, switches.flaw)
        (endpoint, format) = (switches.endpoint, switches.format)
        self.program = program
        leaseEnd = program.now
    }

    func begin() {
        program.state = { [self, start = program.now] in statusPage(uptime: program.now.seconds - start.seconds) }
        if style == .finishes {
            after(40, finish)
        }

        after(style == .startsSlowly ? 25 : 0) { [self] in
            switch role {
            case .keyWatcher, .prefixWatcher, .balancer, .oneTimeReader: read(from: 0)
            case .ttlService, .httpService: register()
            case .leader, .job, .semaphore: contend()
            case .folderWatcher: watchInTurn(["a", "app", "b"].map { ($0, 0) })
            case .restartingWatcher: restartWatchAtChanges(from: 0)
            case .auditLog: appendEntry()
            case .counter, .memberList, .heartbeat, .cache: update()
            case .mutex: createLockKey()
            }
        }
    }

    private func statusPage(uptime: Int64) -> String {
        let roles = testbed.now < leaseEnd ? ["primary"] : []
        let items = role == .leader || role == .job ? roles : data.sorted()
        switch format {
        case .json:
            let list = items.map { #"{"name": "\#($0)", "age": \#(uptime % 7)}"# }.joined(separator: ", ")
            return
                #"{"time": \#(testbed.now.seconds), "items": [\#(list)], "requests": \#(requestCount), "errors": \#(failures)}"#
        case .csv:
            let rows = items.map { "pool,\($0),UP,\(uptime),\(requestCount)\n" }.joined()
            return "# group,name,status,uptime,total\n\(rows)process,errors,OPEN,\(uptime / 60),\(failures)\n"
        case .prometheus:
            return items.map { "item_info{name=\"\($0)\"} 1\n" }.joined() + """
                # TYPE requests_total counter
                requests_total{result="any"} \(requestCount)
                requests_total{result="error"} \(failures)
                uptime_seconds \(uptime)
                """
        case .count:
            let count = role == .keyWatcher || role == .oneTimeReader ? items.joined().count : items.count
            return "\(count) in use, up \(uptime / 60) min, \(requestCount) requests, \(failures) errors"
        }
    }

    // MARK: The process

    private func after(_ seconds: Double, _ work: @escaping () -> Void) {
        program.after(seconds) { [self] in
            if !isFinished {
                work()
            }
        }
    }

    private func send(
        _ line: String,
        _ body: String = "",
        timeout: Double = 5,
        then: @escaping (ConsulResponse) -> Void
    ) {
        var (method, target) = line.cut(at: " ")!
        if endpoint == .transaction, let operation = Self.transaction(method, target, body) {
            return send("PUT /v1/txn", operation, timeout: timeout) { [method] in
                then(Self.response(to: method, from: $0))
            }
        }
        if endpoint == .otherDatacenter {
            target += target.contains("?") ? "&dc=dc2" : "?dc=dc2"
        }

        requestCount += 1
        program.timeout = flaw == .hasNoTimeout || flaw == .contendsWithoutATimeout ? nil : .seconds(timeout)
        pending = program.send(method + " " + target, body, then: then)
    }

    /// Returns the transaction that does the same as a request; nil unless that is for the KV store.
    private static func transaction(_ method: String, _ target: String, _ value: String) -> String? {
        guard let (_, rest) = target.cut(at: "/v1/kv/") else { return nil }

        let (key, text) = rest.cut(at: "?") ?? (rest, "")
        let query = QueryParameters.parse(text)
        let verb =
            switch method {
            case "GET": query.has("recurse") ? "get-tree" : "get"
            case "DELETE": query.has("cas") ? "delete-cas" : "delete"
            case _ where query.has("acquire"): "lock"
            case _ where query.has("release"): "unlock"
            default: query.has("cas") ? "cas" : "set"
            }
        return """
            [{"KV": {"Verb": "\(verb)", "Key": "\(key)", "Value": "\(Base64.standard.encode(Array(value.utf8)))",
                "Index": \(query["cas"] ?? "0"), "Session": "\(query["acquire"] ?? query["release"] ?? "")"}}]
            """
    }

    /// Returns the response that the KV store would have sent in place of a transaction's.
    private static func response(to method: String, from result: ConsulResponse) -> ConsulResponse {
        guard result.status == 200 || result.status == 409 else { return result }
        guard method == "GET" else { return response(.ok, "\(result.status == 200)") }

        let pairs = result.json.list("Results").compactMap { $0["KV"] }
        return pairs.isEmpty ? response(.notFound, "") : response(.ok, JSONValue.array(pairs).orderedJSON)
    }

    private static func response(_ status: HTTPStatus, _ body: String) -> ConsulResponse {
        var response = Response(status: status)
        response.body = Array(body.utf8)
        return ConsulResponse(response)
    }

    private func retry(after response: ConsulResponse, _ work: @escaping () -> Void) {
        failures += 1
        hasFailed = true
        switch flaw {
        case .retriesAtOnce: after(failures < 300 ? 0 : 1, work)
        case .retriesEvery25ms, .retriesWithNewNames: after(failures < 800 ? 0.025 : 1, work)
        case .backsOffForAnHour: after(3_600, work)
        case .stopsAtAnError, .stopsItsJobs: break
        case .stopsAtABrokenConnection where response.status == 0: break
        case _ where style == .exitsAtErrors || flaw == .exitsForGood: program.exit(1)
        default: after(style == .backsOffLong ? min(60, 15 * Double(failures)) : 2, work)
        }
    }

    /// Cancels the watch, or deregisters until that succeeds.
    private func finish() {
        isFinished = true
        program.closeConnections()
        guard role == .ttlService || role == .httpService else { return program.exit(0) }

        send("PUT /v1/agent/service/deregister/own") { [self] in
            $0.isResult ? program.exit(0) : program.after(2, finish)
        }
    }

    // MARK: Reading

    private var polls: Bool { style == .pollsEachSecond || style == .pollsEachMinute || !endpoint.canBlock }
    private var pause: Double { [.pollsEachMinute: 60, .pollsEachSecond: 1][style] ?? 3 }
    private var wait: Int { polls ? 0 : [.waits55s: 55, .waitsByDefault: 300][style] ?? 10 }

    private var timeout: Double {
        switch flaw {
        case .timesOutTooEarly: 5
        case .ignoresJitter: Double(wait)
        default: Double(wait) * 1.1 + 5
        }
    }

    private var target: String {
        switch role {
        case .balancer where endpoint == .preparedQuery: "query/backends/execute"
        case .balancer: "health/service/web?" + (flaw == .ignoresHealth ? "stale" : "passing")
        case .prefixWatcher: "kv/app/?recurse"
        default: "kv/app/color?pretty"
        }
    }

    private func get(_ target: String, from index: UInt64, then: @escaping (ConsulResponse) -> Void) {
        guard endpoint != .dns else { return resolve(then: then) }

        let isBlocking = !polls && index > 0 && flaw != .omitsTheIndex
        let unit = flaw == .omitsTheUnitOfItsWait ? "" : "s"
        let query = isBlocking ? "&index=\(index)&wait=\(wait)\(unit)" : ""
        let root = isBlocking && flaw == .watchesAnUncleanPath ? "/v1//" : "/v1/"
        send("GET " + root + target + query, timeout: timeout, then: then)
    }

    private func resolve(then: @escaping (ConsulResponse) -> Void) {
        program.lookUp("web.service.consul") { [self] addresses in
            let entries = addresses?.map { #"{"Service": {"ID": "\#($0)"}}"# }.joined(separator: ",")
            after(0.002) { then(entries.map { Self.response(.ok, "[\($0)]") } ?? ConsulResponse(nil)) }
        }
    }

    private func read(from index: UInt64) {
        get(target, from: index) { [self] response in
            guard response.isResult else {
                if flaw == .fallsBackToADefault {
                    data = ["default"]
                } else if flaw == .clearsItsInstances {
                    data = []
                }
                return retry(after: response) { [self] in read(from: index) }
            }

            failures = 0
            let count = data.count
            apply(response)
            guard role != .oneTimeReader, flaw != .stopsAtAShortList || data.count >= count else { return }

            let next = flaw == .keepsAHigherIndex ? max(index, response.indexOrZero) : response.index(after: index)
            after(polls && flaw != .omitsTheIndex ? pause : 0.04) { [self] in read(from: next) }
        }
    }

    private func watchInTurn(_ folders: [(name: String, index: UInt64)]) {
        let (name, index) = folders[0]
        get("kv/\(name)/?recurse", from: index) { [self] response in
            let next = response.isResult ? response.index(after: index) : index
            after(1) { [self] in watchInTurn(folders.dropFirst() + [(name, next)]) }
        }
    }

    private func restartWatchAtChanges(from index: UInt64, _ watch: RoutedRequest? = nil) {
        get("kv/release?pretty", from: index) { [self] response in
            watch?.cancel()
            send("GET /v1/health/service/target") { [self] instances in
                send("GET /v1/health/service/target?wait=5m&index=\(instances.indexOrZero)", timeout: 330) { _ in }
                after(1) { [self, pending] in restartWatchAtChanges(from: response.indexOrZero, pending) }
            }
        }
    }

    private func apply(_ response: ConsulResponse) {
        let entries = (response.json["Nodes"] ?? response.json).elements
        let found = Set(entries.map { $0["Service"]?.text("ID") ?? "\($0.text("Key"))=\($0.decodedValue)" })
        let tags = entries.compactMap { $0["Service"]?.list("Tags").map(\.text) }

        switch flaw {
        case _ where data.isEmpty: data = found
        case .keepsItsFirstValue: break
        case .ignoresDataAfterAnError where hasFailed: break
        case .rejectsRepeatedTags where tags.contains { $0.unique != $0 }: break
        case .keepsDeletedKeys, .dropsNoInstance: data.formUnion(found)
        case .addsNoInstance: data.formIntersection(found)
        default: data = found
        }
    }

    // MARK: Registering

    private var serviceID: String { flaw == .usesNewIDs ? "own-\(registrations)" : "own" }
    private var ttl: Int { style == .pollsEachMinute ? 120 : 15 }

    private func register() {
        registrations += 1
        let url = "http://\(testbed.cluster.instances.all[0].location)/"
        let check = role == .ttlService ? #"{"TTL": "\#(ttl)s"}"# : #"{"HTTP": "\#(url)", "Interval": "10s"}"#
        let parts: [(Flaw, String)] = [
            (.forgetsItsPort, #""Port": 80"#), (.forgetsItsTags, #""Tags": ["a"]"#),
            (.forgetsItsCheck, #""Check": \#(check)"#),
        ]
        let fields = parts.filter { $0.0 != flaw || registrations == 1 }.map { ", " + $0.1 }.joined()

        send("PUT /v1/agent/service/register", #"{"Name": "own", "ID": "\#(serviceID)"\#(fields)}"#) {
            [self] response in
            guard response.status == 200 else { return retry(after: response, register) }
            if flaw != .neverBeats, flaw != .registersOnceWithHTTPCheck {
                after(1, beat)
            }
        }
    }

    private func beat() {
        if flaw == .misspellsAPath {
            send("PUT /v1/agent/check/pass/typo") { _ in }
        }

        if flaw == .failsWithConsul {
            send("GET /v1/catalog/services") { [self] in isConsulDown = $0.status != 200 }
        }

        let status = flaw == .neverPasses || isConsulDown ? "fail" : "pass"
        send(role == .ttlService ? "PUT /v1/agent/check/\(status)/service:\(serviceID)" : "GET /v1/agent/service/own") {
            [self] response in
            if response.status == 404, flaw != .registersOnce {
                return register()
            }
            guard response.status == 200 || response.status == 404 else {
                guard flaw != .stopsHeartbeats else { return }
                return retry(after: response) { [self] in flaw == .usesNewIDs ? register() : beat() }
            }

            failures = 0
            after(flaw == .beatsTooRarely ? Double(ttl + 5) : pause, beat)
        }
    }

    // MARK: Locking

    private func contend() {
        guard !session.isEmpty else {
            return send("PUT /v1/session/create", flaw == .leaksSessions ? "" : #"{"TTL": "15s"}"#) { [self] response in
                session = response.json["ID"]?.text ?? ""
                session.isEmpty ? retry(after: response, contend) : acquire()
            }
        }

        send((flaw == .neverRenews ? "GET /v1/session/info/" : "PUT /v1/session/renew/") + session) { [self] response in
            guard response.status == 404 || response.status == 200 else { return retry(after: response, contend) }
            guard response.json.elements.isEmpty else { return acquire() }

            session = flaw == .keepsADeadSession ? session : ""
            if flaw != .givesUpItsLock {
                after(3, contend)
            }
        }
    }

    private func acquire() {
        guard role != .semaphore else { return takeSlot() }

        send("PUT /v1/kv/lock?acquire=" + session) { [self, sentAt = testbed.now] response in
            guard response.status == 200 else { return retry(after: response, contend) }

            failures = 0
            guard response.text.hasPrefix("true") else { return awaitLock() }

            let lease = role == .job ? 2 : 14
            leaseEnd = sentAt + .seconds(flaw == .neverStepsDown ? 9_999 : lease)
            after(role == .job ? 2 : 3) { [self] in role == .job ? release() : contend() }
        }
    }

    private func awaitLock() {
        if flaw == .deletesTheLock {
            send("DELETE /v1/kv/lock") { _ in }
        } else if flaw == .destroysTheHolder {
            readPair("lock", orRetry: {}) { [self] pair in
                if let holder = pair?["Session"]?.text {
                    send("PUT /v1/session/destroy/" + holder) { _ in }
                }
            }
        }
        after(3, contend)
    }

    private func release() {
        send("PUT /v1/kv/lock?release=" + session) { [self] _ in
            if flaw != .leaksSessions {
                send("PUT /v1/session/destroy/" + session) { _ in }
            }
            session = ""
            after(pause, contend)
        }
    }

    /// The semaphore of Consul's guide, with two slots.
    private func takeSlot() {
        send("PUT /v1/kv/slots/\(session)?acquire=\(session)") { [self] response in
            guard response.text.hasPrefix("true") else { return retry(after: response, contend) }

            send("GET /v1/kv/slots/?recurse") { [self] response in
                guard response.status == 200 else { return retry(after: response, contend) }

                failures = 0
                let lock = response.json.elements.first { $0.text("Key") == "slots/.lock" }
                let live = response.json.elements.map { $0.text("Session") }
                let listed = lock?.decodedValue.split(separator: ",").map(String.init) ?? []
                var holders = listed.filter { flaw == .keepsDeadHolders || live.contains($0) }
                if flaw == .evictsLiveHolders, holders.count < listed.count {
                    holders = []
                }
                guard holders.count < 2, !holders.contains(session) else { return after(3, contend) }

                let value = (holders + [session]).joined(separator: ",")
                send("PUT /v1/kv/slots/.lock?cas=" + lock.modifyIndex, value) { [self] _ in after(3, contend) }
            }
        }
    }

    /// A lock without a session. Its value is the time at which others may take it over.
    private func createLockKey() {
        readPair("mutex", orRetry: createLockKey) { [self] pair in
            let isExpired = pair.flatMap { Int64($0.decodedValue) }.map { $0 < testbed.now.seconds } ?? true
            guard pair == nil || isExpired && flaw != .waitsForADeadCreator else { return after(3, createLockKey) }

            send("PUT /v1/kv/mutex?cas=" + pair.modifyIndex, "\(testbed.now.seconds + 30)") { [self] response in
                guard response.text.hasPrefix("true") else { return after(3, createLockKey) }
                after(14) { [self] in send("DELETE /v1/kv/mutex") { [self] _ in after(1, createLockKey) } }
            }
        }
    }

    // MARK: Writing

    private func readPair(_ key: String, orRetry work: @escaping () -> Void, then: @escaping (JSONValue?) -> Void) {
        send("GET /v1/kv/" + key) { [self] response in
            response.isResult ? then(response.json.elements.first) : retry(after: response, work)
        }
    }

    private func write(_ target: String, _ value: String, thenRepeat work: @escaping () -> Void) {
        send("PUT /v1/kv/" + target, value) { [self] response in
            guard response.status == 200 else { return retry(after: response, work) }

            failures = 0
            after(pause, work)
        }
    }

    private func appendEntry() {
        write("audit/\(testbed.now.nanoseconds)", "entry", thenRepeat: appendEntry)
    }

    /// Reads a key, works for a moment, and writes it.
    private func update() {
        readPair("shared", orRetry: update) { [self] pair in
            let old = pair?.decodedValue ?? ""
            let time = testbed.now.seconds
            let new =
                switch role {
                case .counter: "\((Int(old) ?? 0) + 1)"
                case .memberList: "\(old) \(agent)-\(time % 1_000)"
                case .heartbeat: #"{"node": "app\#(agent)", "at": \#(time)}"#
                default: "version \(time / 300 % 100)"
                }
            let usesCAS = [.counter, .memberList].contains(role) && flaw == nil
            after(0.5) { [self] in write(usesCAS ? "shared?cas=" + pair.modifyIndex : "shared", new, thenRepeat: update)
            }
        }
    }
}

extension ConsulResponse {
    fileprivate var isResult: Bool { status == 200 || status == 404 }

    /// Returns the index for the next blocking query.
    fileprivate func index(after sent: UInt64) -> UInt64 {
        indexOrZero >= sent ? indexOrZero : 0
    }
}

extension JSONValue {
    fileprivate var decodedValue: String {
        String(decoding: (try? Base64.standard.decode(text("Value"))) ?? [], as: UTF8.self)
    }
}

extension JSONValue? {
    fileprivate var modifyIndex: String { self?["ModifyIndex"]?.text ?? "0" }
}
