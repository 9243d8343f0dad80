// SPDX-License-Identifier: MIT

import FakeConsul

/// A simulated client, which sends its requests sequentially.
package final class Client {
    /// The latest result of a client's watch.
    enum WatchResult: Hashable {
        case nothing
        case instances([String])
        case addresses(Int)
        case value(String?)
    }

    /// A client's view of the cluster. Clients with equal views are evaluated as a group.
    struct View: Hashable {
        let datacenter: String
        var lastResult = WatchResult.nothing
        /// True if the latest list of instances was empty, and the client kept the previous one.
        var distrustsList = false
    }

    let load: Int
    let number: Int
    let misbehavior: Load.Misbehavior?
    private let agent: Int
    var datacenter: String { view.datacenter }
    private let isRemote: Bool
    private let token: String
    /// The client's name in the journal: that of its load.
    let name: String
    /// True if the client calls instances. Only its calls count then, not its requests to Consul.
    private let isCaller: Bool
    private let usesBlockingQueries: Bool
    private var lastResponse: RequestEvent.Response?
    unowned let run: RunningScenario
    var random: SeededRandom

    private(set) var view: View {
        didSet {
            if view != oldValue {
                run.clients.viewChanged(self, after: oldValue)
            }
        }
    }

    var lastResult: WatchResult {
        get { view.lastResult }
        set { view.lastResult = newValue }
    }

    /// The addresses of the instances that the client knows, for calls.
    var targets: [String] = []
    /// The client's session, and the last time at which it was known to exist.
    var session = (id: "", since: Duration.zero)

    /// True while the client believes that it holds its lock.
    var holdsLock = false {
        didSet {
            if holdsLock != oldValue {
                run.clients.lockChanged(self)
            }
        }
    }

    private var failures = 0

    /// True while the client is frozen. It catches up on its work afterwards.
    var isStopped = false {
        didSet {
            guard !isStopped else { return }
            let pendingWork = postponed
            postponed = []
            for work in pendingWork {
                runUnlessStopped(work)
            }
        }
    }

    private var postponed: [() -> Void] = []

    init(_ number: Int, of load: Int, at agent: Int, in run: RunningScenario) {
        let description = run.scenario.loads[load]
        self.number = number
        self.load = load
        self.agent = agent
        let own = run.testbed.agents[agent].datacenter
        view = View(datacenter: description.datacenter ?? own)
        isRemote = view.datacenter != own
        self.run = run
        misbehavior = description.misbehavior
        name = description.name
        isCaller = if case .callers = description.clients { true } else { false }
        usesBlockingQueries = description.clients.usesBlockingQueries
        token = description.token ?? run.scenario.token
        random = SeededRandom(seed: run.testbed.seed, name: "client \(description.name) \(number)")
    }

    /// Starts the client after a random delay, so that clients are not synchronized.
    func start(_ clients: Clients) {
        let begin = { [self] (jitter: Duration, work: @escaping () -> Void) in
            wait(random.duration(upTo: jitter), then: work)
        }
        switch clients {
        case .writers(let count, let folder, let rate):
            begin(rate.interval) { [self] in write(to: folder, of: count, 0, rate) }
        case .readers(let count, let folder, let rate, let consistency):
            begin(rate.interval) { [self] in read(from: folder, of: count, rate, consistency) }
        case .watchers(_, let service, let rate):
            begin(.seconds(1)) { [self] in watch(service: service, from: 0, rate) }
        case .keyWatchers(_, let key, let rate):
            begin(.seconds(1)) { [self] in watch(key: key, from: 0, rate) }
        case .lockers(_, let key, let time, let ttl):
            let job = Job(lock: key, duration: time, ttl: ttl)
            begin(.seconds(1)) { [self] in createSession(for: job) }
        case .registrars(_, let service, let ttl, let end):
            begin(.seconds(1)) { [self] in register(service, ttl, end) }
        case .resolvers(_, let service, let rate):
            begin(rate.interval) { [self] in lookUp(service, rate) }
        case .callers(_, let service, let discovery, let rate, let limit):
            begin(rate.interval) { [self] in call(service, discovery, rate, within: limit) }
        case .like(let kind, _, let service):
            // Real programs start at different times, so their tasks are not synchronized.
            for task in kind.tasks {
                begin(max(task.every, .seconds(1))) { [self] in
                    TaskRunner(task, of: self, service: service).startRound()
                }
            }
        }
    }

    // MARK: Requests

    private func runUnlessStopped(_ work: @escaping () -> Void) {
        if run.isOver {
            return
        }

        if isStopped {
            postponed.append(work)
        } else {
            work()
        }
    }

    func wait(_ time: Duration, then work: @escaping () -> Void) {
        run.after(time) { [self] in runUnlessStopped(work) }
    }

    /// Waits before the next request, with exponential back-off after errors.
    func waitWithBackoff(_ time: Duration, then work: @escaping () -> Void) {
        wait(backoff(atLeast: time), then: work)
    }

    private func backoff(atLeast time: Duration) -> Duration {
        guard failures > 0 else { return time }
        guard misbehavior != .noBackOff else { return .milliseconds(10) }

        let longest = Duration.seconds(1 << min(failures - 1, 5))
        return max(time, random.duration(in: longest / 2..<longest))
    }

    /// Waits for the next request of a client with a rate.
    ///
    /// The requests that are due while it waits for a response, or backs off, share the result of the request that has
    /// held them up. Otherwise, the longer an outage lasted, the less of it would count (coordinated omission).
    private func continueAt(_ rate: Rate, with work: @escaping () -> Void) {
        let pause = backoff(atLeast: rate.interval)
        wait(pause, then: work)
        guard var unsent = lastResponse else { return }

        unsent.isUnsent = true
        unsent.message = ""
        while unsent.took >= rate.interval, !run.isOver {
            unsent.took -= rate.interval
            run.clients.record(self, unsent)
        }
        if unsent.isError {
            skip(unsent, after: rate.interval - unsent.took, every: rate.interval, within: pause - rate.interval / 2)
        }
    }

    private func skip(
        _ unsent: RequestEvent.Response,
        after delay: Duration,
        every interval: Duration,
        within time: Duration
    ) {
        guard delay < time else { return }

        wait(delay) { [self] in
            var unsent = unsent
            unsent.took = .zero
            run.clients.record(self, unsent)
            skip(unsent, after: interval, every: interval, within: time - delay)
        }
    }

    private func record(_ response: RequestEvent.Response?) -> Duration {
        if !isCaller {
            run.clients.record(self, response)
        } else if response == nil, !run.hasEnded {
            run.clients.lookups += 1
        }

        return run.elapsed
    }

    /// Sends a request. The statuses in `expectedStatuses` do not count as errors.
    func send(
        _ method: String,
        _ target: String,
        _ body: String = "",
        within limit: Duration = .seconds(10),
        expectedStatuses: [Int] = [200],
        then: @escaping (ConsulResponse, _ isSuccess: Bool) -> Void
    ) {
        let sent = record(nil)
        let separator = target.contains("?") ? "&" : "?"
        let target = isRemote ? target + separator + "dc=" + datacenter : target
        let completion = run.ifAlive { [self] (response: ConsulResponse) in
            runUnlessStopped { [self] in
                let isSuccess = expectedStatuses.contains(response.status)
                var message = ""
                if !isSuccess {
                    message = "\(method) \(target): " + (response.status == 0 ? "no response" : response.text)
                }
                end(sent, status: response.status, isSuccess: isSuccess, message.truncated)
                then(response, isSuccess)
            }
        }

        run.testbed.send(
            method,
            target,
            Array(body.utf8),
            token: token,
            by: name,
            to: agent,
            within: limit,
            completion: completion
        )
    }

    private func end(_ sent: Duration, status: Int, isSuccess: Bool, _ message: String) {
        failures = isSuccess ? 0 : failures + 1
        lastResponse = RequestEvent.Response(
            isError: !isSuccess,
            status: status,
            took: run.elapsed - sent,
            message: message,
            isBlocking: usesBlockingQueries
        )
        _ = record(lastResponse)
    }

    // MARK: Keys

    private func write(to folder: String, of keys: Int, _ count: Int, _ rate: Rate) {
        let key = run.kvHistory.key(random.below(UInt64(keys)), in: folder)
        let value = "\(load)-\(number)-\(count)"
        let operation = run.kvHistory.begin(value, key, in: datacenter, by: number, at: run.elapsed)
        send("PUT", Self.path(of: key), value) { [self] response, _ in
            run.kvHistory.end(operation, response, at: run.elapsed)
            continueAt(rate) { [self] in write(to: folder, of: keys, count + 1, rate) }
        }
    }

    private func read(
        from folder: String,
        of keys: Int,
        _ rate: Rate,
        _ consistency: Clients.Consistency
    ) {
        let key = run.kvHistory.key(random.below(UInt64(keys)), in: folder)
        let isChecked = consistency == .consistent
        let operation = isChecked ? run.kvHistory.begin(nil, key, in: datacenter, by: number, at: run.elapsed) : nil
        let query = consistency == .default ? "" : "&" + consistency.rawValue
        send("GET", Self.path(of: key) + "?raw" + query, expectedStatuses: [200, 404]) { [self] response, _ in
            if let operation {
                run.kvHistory.end(operation, response, at: run.elapsed)
            }
            continueAt(rate) { [self] in read(from: folder, of: keys, rate, consistency) }
        }
    }

    package static func path(of key: String) -> String {
        "/v1/kv/" + PercentEncoding.encodePath(key)
    }

    // MARK: Watches

    func watch(service: String, from index: UInt64, _ rate: Rate = .perSecond(10)) {
        let path = "/v1/health/service/" + PercentEncoding.encodePath(service) + "?passing&"
        runBlockingQuery(path, from: index, expectedStatuses: [200], rate) { [self] response in
            let (found, addresses) = run.clients.instances(in: response)
            // If all instances disappear at the same time, Consul is more likely wrong than right.
            if found.isEmpty,
                misbehavior != .trustsEmptyList,
                case .instances(let known) = lastResult,
                !known.isEmpty
            {
                view.distrustsList = true
                return
            }

            view = View(datacenter: datacenter, lastResult: .instances(found))
            targets = addresses
        } next: { [self] in
            watch(service: service, from: $0, rate)
        }
    }

    private func watch(key: String, from index: UInt64, _ rate: Rate) {
        runBlockingQuery(Self.path(of: key) + "?raw&", from: index, expectedStatuses: [200, 404], rate) {
            [self] response in
            lastResult = .value(response.status == 200 ? response.text : nil)
        } next: { [self] in
            watch(key: key, from: $0, rate)
        }
    }

    private func runBlockingQuery(
        _ target: String,
        from index: UInt64,
        expectedStatuses: [Int],
        _ rate: Rate,
        onResponse: @escaping (ConsulResponse) -> Void,
        next: @escaping (UInt64) -> Void
    ) {
        let sent = run.elapsed
        let target = target + "index=\(index)&wait=5m"
        send("GET", target, within: .seconds(330), expectedStatuses: expectedStatuses) { [self] response, isSuccess in
            guard isSuccess else { return waitWithBackoff(.zero) { next(index) } }

            onResponse(response)
            // Treat an immediate response without a newer index as an error, to avoid a busy loop.
            if response.indexOrZero <= index, index > 0, run.elapsed - sent < .seconds(1) {
                failures += 1
            }

            let indexWentBack = response.indexOrZero < index && misbehavior != .ignoresIndex
            waitWithBackoff(rate.interval) { next(indexWentBack ? 0 : max(index, response.indexOrZero)) }
        }
    }

    private func lookUp(_ service: String, _ rate: Rate) {
        resolve("\(service).service.\(isRemote ? datacenter + "." : "")consul") { [self] found, _ in
            if let count = found?.count, count > 0 || misbehavior == .trustsEmptyList || lastResult == .nothing {
                lastResult = .addresses(count)
            }
            continueAt(rate) { [self] in lookUp(service, rate) }
        }
    }

    /// Resolves a name in DNS. The closure receives nil if the lookup fails.
    func resolve(
        _ name: String,
        _ type: String = "A",
        within limit: Duration = .seconds(5),
        then: @escaping ([String]?, _ code: String) -> Void
    ) {
        let sent = record(nil)
        let completion = run.ifAlive { [self] (found: [String]?, code: String) in
            runUnlessStopped { [self] in
                let message = found == nil ? "DNS \(name): \(code)" : ""
                end(sent, status: found == nil ? 0 : 200, isSuccess: found != nil, message)
                then(found, code)
            }
        }

        run.testbed.lookUp(name, type: type, at: agent, within: limit) { completion(($0, $1)) }
    }

    // MARK: Locks

    /// The work that a client does under a lock.
    private struct Job {
        let lock: String
        let duration: Duration
        let ttl: Duration
    }

    private func createSession(for job: Job) {
        let body: JSONValue = [
            "Name": .string("client \(number)"),
            "TTL": .string(GoDuration.format(job.ttl)),
        ]

        let sentAt = run.elapsed
        send("PUT", "/v1/session/create", body.compact) { [self] response, isSuccess in
            guard isSuccess, let id = response.json["ID"]?.text else {
                return waitWithBackoff(.seconds(1)) { [self] in createSession(for: job) }
            }
            session = (id, sentAt)
            renew(id, for: job)
            awaitLock(for: job, id)
        }
    }

    /// Renews the session until it has expired, or may have.
    private func renew(_ id: String, for job: Job) {
        let end = session.since + job.ttl
        wait(end - run.elapsed) { [self] in
            if session == (id, end - job.ttl) {
                loseSession(for: job)
            }
        }

        wait(job.ttl / 3) { [self] in
            guard session.id == id else { return }

            let sentAt = run.elapsed
            send("PUT", "/v1/session/renew/" + id, within: job.ttl / 2) { [self] response, isSuccess in
                guard session.id == id else { return }

                if isSuccess {
                    session.since = sentAt
                }

                if response.status == 404 {
                    loseSession(for: job)
                } else {
                    renew(id, for: job)
                }
            }
        }
    }

    /// Stops the work and contends for the lock again. A client that is still waiting for the lock notices by itself.
    private func loseSession(for job: Job) {
        session.id = ""
        guard holdsLock, misbehavior != .keepsLostLock else { return }
        holdsLock = false
        createSession(for: job)
    }

    /// Waits until the lock is free and acquires it, as Consul's own client does.
    private func awaitLock(for job: Job, _ id: String, from index: UInt64 = 0) {
        guard session.id == id else { return createSession(for: job) }

        let target = Self.path(of: job.lock) + "?wait=15s&index=\(index)"
        send("GET", target, within: .seconds(30), expectedStatuses: [200, 404]) { [self] response, isSuccess in
            let holder = response.json.elements.first?.text("Session") ?? ""
            // The client may still hold the lock if its release failed.
            if isSuccess, holder.isEmpty || holder == id {
                return acquireLock(for: job, id)
            }
            waitWithBackoff(isSuccess ? .zero : .seconds(1)) { [self] in
                awaitLock(for: job, id, from: response.indexOrZero)
            }
        }
    }

    private func acquireLock(for job: Job, _ id: String) {
        guard session.id == id else { return createSession(for: job) }

        send("PUT", Self.path(of: job.lock) + "?acquire=" + id, "\(number)") { [self] response, isSuccess in
            guard isSuccess, response.text.hasPrefix("true"), session.id == id else {
                // Another client was faster, or the lock-delay has not expired.
                return waitWithBackoff(.seconds(5)) { [self] in awaitLock(for: job, id) }
            }

            holdsLock = true
            wait(job.duration) { [self] in
                if session.id == id || misbehavior == .keepsLostLock {
                    releaseLock(for: job, id)
                }
            }
        }
    }

    private func releaseLock(for job: Job, _ id: String) {
        holdsLock = false
        guard session.id == id else { return createSession(for: job) }
        send("PUT", Self.path(of: job.lock) + "?release=" + id) { [self] _, _ in
            waitWithBackoff(.seconds(1)) { [self] in awaitLock(for: job, id) }
        }
    }

    // MARK: Registrations

    private func instanceID(of service: String) -> String {
        (run.clients.instancePrefix(of: load, sharing: service) ?? service + "-") + String(number + 1)
    }

    private func register(_ service: String, _ ttl: Duration, _ end: Duration?) {
        let body = Action.registration(
            of: service,
            id: instanceID(of: service),
            number,
            ttl: ttl,
            deregistersAfter: end
        )
        send("PUT", "/v1/agent/service/register", body.compact) { [self] _, isSuccess in
            if isSuccess {
                sendHeartbeat(service, ttl, end)
            } else {
                waitWithBackoff(ttl / 3) { [self] in register(service, ttl, end) }
            }
        }
    }

    private func sendHeartbeat(_ service: String, _ ttl: Duration, _ end: Duration?) {
        let id = PercentEncoding.encodePath("service:" + instanceID(of: service))
        send("PUT", "/v1/agent/check/pass/" + id) { [self] response, _ in
            let isForgotten = response.status == 404 && misbehavior != .registersOnce
            waitWithBackoff(ttl / 3) { [self] in
                if isForgotten {
                    register(service, ttl, end)
                } else {
                    sendHeartbeat(service, ttl, end)
                }
            }
        }
    }
}
