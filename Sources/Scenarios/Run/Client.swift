// SPDX-License-Identifier: MIT

import FakeConsul

/// A simulated client, which sends its requests sequentially.
final class Client {
    /// The latest result of a client's watch.
    enum Sight: Hashable {
        case nothing
        case instances([String])
        case addresses(Int)
        case value(String?)
    }

    /// A client's view of the cluster. Clients with equal views are evaluated as a group.
    struct Knowledge: Hashable {
        let datacenter: String
        var sight = Sight.nothing
        /// True if the latest list of instances was empty, and the client kept the previous one.
        var distrustsList = false
    }

    let load: Int
    let number: Int
    let habit: Load.Habit?
    private let agent: Int
    var datacenter: String { knowledge.datacenter }
    private let isElsewhere: Bool
    private let token: String
    /// The client's name in the journal: that of its load.
    let name: String
    /// True if the client calls instances. Only its calls count then, not its requests to Consul.
    private let isCaller: Bool
    unowned let run: RunningScenario
    var random: SeededRandom

    private(set) var knowledge: Knowledge {
        didSet {
            if knowledge != oldValue {
                run.learned(self, after: oldValue)
            }
        }
    }

    var sight: Sight {
        get { knowledge.sight }
        set { knowledge.sight = newValue }
    }

    /// The addresses of the instances that the client knows, for calls.
    var targets: [String] = []
    /// The client's session, and the last time at which it was known to exist.
    var session = (id: "", since: Duration.zero)

    /// True while the client believes that it holds its lock.
    var holdsLock = false {
        didSet {
            if holdsLock != oldValue {
                run.lockChanged(self)
            }
        }
    }

    private var failures = 0

    /// True while the client is frozen. It catches up on its work afterwards.
    var isStopped = false {
        didSet {
            guard !isStopped else { return }
            let works = postponed
            postponed = []
            for work in works {
                act(work)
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
        knowledge = Knowledge(datacenter: description.datacenter ?? own)
        isElsewhere = knowledge.datacenter != own
        self.run = run
        habit = description.habit
        name = description.name
        isCaller = if case .callers = description.clients { true } else { false }
        token = description.token ?? run.scenario.token
        random = SeededRandom(seed: run.testbed.seed, name: "client \(description.name) \(number)")
    }

    /// Starts the client after a random delay, so that clients are not synchronized.
    func start(_ clients: Clients) {
        let begin = { [self] (spread: Duration, work: @escaping () -> Void) in
            wait(random.duration(upTo: spread), then: work)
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
            let job = Job(lock: key, lasts: time, ttl: ttl)
            begin(.seconds(1)) { [self] in openSession(for: job) }
        case .registrars(_, let service, let ttl, let end):
            begin(.seconds(1)) { [self] in register(service, ttl, end) }
        case .resolvers(_, let service, let rate):
            begin(rate.interval) { [self] in lookUp(service, rate) }
        case .callers(_, let service, let finds, let rate, let limit):
            begin(rate.interval) { [self] in call(service, finds, rate, within: limit) }
        case .like(let kind, _, let service):
            // Real programs start at different times, so their tasks are not synchronized.
            for task in kind.tasks {
                begin(max(task.every, .seconds(1))) { [self] in
                    TaskRunner(task, of: self, service: service).begin()
                }
            }
        }
    }

    /// A description of the client's state, for exams.
    var words: String {
        switch sight {
        case .nothing:
            // A database without its lock is read-only. Other clients only have to do their work later.
            if case .like(let kind, _, let service) = run.scenario.loads[load].clients,
                !kind.lock(of: number, for: service).isEmpty
            {
                holdsLock ? "with its lock" : "without its lock"
            } else {
                ""
            }
        case .instances(let found):
            "\(found.count) instances"
        case .addresses(let count):
            "\(count) addresses"
        case .value(let value):
            value ?? "no value"
        }
    }

    // MARK: Requests

    private func act(_ work: @escaping () -> Void) {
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
        run.testbed.after(time) { [self] in act(work) }
    }

    /// Waits before the next request, with exponential back-off after errors.
    func rest(_ time: Duration, then work: @escaping () -> Void) {
        guard failures > 0 else { return wait(time, then: work) }
        if habit == .noBackOff {
            return wait(.milliseconds(10), then: work)
        }
        let longest = Duration.seconds(1 << min(failures - 1, 5))
        wait(max(time, random.duration(in: longest / 2..<longest)), then: work)
    }

    private func note(_ answer: RequestEvent.Answer?) -> Duration {
        if !isCaller {
            return run.note(self, answer)
        }
        if answer == nil {
            run.lookups += 1
        }

        return run.now
    }

    /// Sends a request. The statuses in `expectedStatuses` do not count as errors.
    func ask(
        _ method: String,
        _ target: String,
        _ body: String = "",
        within limit: Duration = .seconds(10),
        fine: [Int] = [200],
        then: @escaping (HTTPAnswer, _ isFine: Bool) -> Void
    ) {
        let sent = note(nil)
        let target = isElsewhere ? target + (target.contains("?") ? "&" : "?") + "dc=" + datacenter : target
        run.testbed.send(
            method,
            target,
            Array(body.utf8),
            token: token,
            by: name,
            to: agent,
            within: limit
        ) { [self] answer in
            act { [self] in
                let isFine = fine.contains(answer.status)
                let words = isFine ? "" : "\(method) \(target): " + (answer.status == 0 ? "no answer" : answer.text)
                end(sent, status: answer.status, isFine: isFine, words.shortened)
                then(answer, isFine)
            }
        }
    }

    private func end(_ sent: Duration, status: Int, isFine: Bool, _ words: String) {
        failures = isFine ? 0 : failures + 1
        _ = note(
            RequestEvent.Answer(
                isError: !isFine,
                status: status,
                took: run.now - sent,
                words: words
            )
        )
    }

    // MARK: Keys

    private func write(to folder: String, of keys: Int, _ count: Int, _ rate: Rate) {
        let key = run.registers.key(random.below(UInt64(keys)), in: folder)
        let value = "\(load)-\(number)-\(count)"
        let operation = run.registers.begin(value, key, in: datacenter, by: number, at: run.now)
        ask("PUT", Self.path(of: key), value) { [self] answer, _ in
            run.registers.end(operation, answer, at: run.now)
            rest(rate.interval) { [self] in write(to: folder, of: keys, count + 1, rate) }
        }
    }

    private func read(
        from folder: String,
        of keys: Int,
        _ rate: Rate,
        _ consistency: Clients.Consistency
    ) {
        let key = run.registers.key(random.below(UInt64(keys)), in: folder)
        let isJudged = consistency == .consistent
        let operation = isJudged ? run.registers.begin(nil, key, in: datacenter, by: number, at: run.now) : nil
        let query = consistency == .default ? "" : "&" + consistency.rawValue
        ask("GET", Self.path(of: key) + "?raw" + query, fine: [200, 404]) { [self] answer, _ in
            if let operation {
                run.registers.end(operation, answer, at: run.now)
            }
            rest(rate.interval) { [self] in read(from: folder, of: keys, rate, consistency) }
        }
    }

    static func path(of key: String) -> String {
        "/v1/kv/" + PercentEncoding.encodePath(key)
    }

    // MARK: Watches

    func watch(service: String, from index: UInt64, _ rate: Rate = .perSecond(10)) {
        let path = "/v1/health/service/" + PercentEncoding.encodePath(service) + "?passing&"
        follow(path, from: index, fine: [200], rate) { [self] answer in
            let (found, addresses) = run.instances(in: answer)
            // If all instances disappear at the same time, Consul is more likely wrong than right.
            if found.isEmpty,
                habit != .trustsEmptyList,
                case .instances(let known) = sight,
                !known.isEmpty
            {
                return knowledge.distrustsList = true
            }

            knowledge = Knowledge(datacenter: datacenter, sight: .instances(found))
            targets = addresses
        } next: { [self] in
            watch(service: service, from: $0, rate)
        }
    }

    private func watch(key: String, from index: UInt64, _ rate: Rate) {
        follow(Self.path(of: key) + "?raw&", from: index, fine: [200, 404], rate) { [self] answer in
            sight = .value(answer.status == 200 ? answer.text : nil)
        } next: { [self] in
            watch(key: key, from: $0, rate)
        }
    }

    private func follow(
        _ target: String,
        from index: UInt64,
        fine: [Int],
        _ rate: Rate,
        see: @escaping (HTTPAnswer) -> Void,
        next: @escaping (UInt64) -> Void
    ) {
        let sent = run.now
        let target = target + "index=\(index)&wait=5m"
        ask("GET", target, within: .seconds(330), fine: fine) { [self] answer, isFine in
            guard isFine else { return rest(.zero) { next(index) } }

            see(answer)
            // Treat an immediate response without a newer index as an error, to avoid a busy loop.
            if answer.index <= index, index > 0, run.now - sent < .seconds(1) {
                failures += 1
            }

            let isBack = answer.index < index && habit != .ignoresIndex
            rest(rate.interval) { next(isBack ? 0 : max(index, answer.index)) }
        }
    }

    private func lookUp(_ service: String, _ rate: Rate) {
        resolve("\(service).service.\(isElsewhere ? datacenter + "." : "")consul") { [self] found, _ in
            if let count = found?.count, count > 0 || habit == .trustsEmptyList || sight == .nothing {
                sight = .addresses(count)
            }
            rest(rate.interval) { [self] in lookUp(service, rate) }
        }
    }

    /// Resolves a name in DNS. The closure receives nil if the lookup fails.
    func resolve(
        _ name: String,
        _ type: String = "A",
        within limit: Duration = .seconds(5),
        then: @escaping ([String]?, _ code: String) -> Void
    ) {
        let sent = note(nil)
        run.testbed.lookUp(name, type: type, at: agent, within: limit) { [self] found, code in
            act { [self] in
                let words = found == nil ? "DNS \(name): \(code)" : ""
                end(sent, status: found == nil ? 0 : 200, isFine: found != nil, words)
                then(found, code)
            }
        }
    }

    // MARK: Locks

    /// The work that a client does under a lock.
    private struct Job {
        let lock: String
        let lasts: Duration
        let ttl: Duration
    }

    private func openSession(for job: Job) {
        let body: JSONValue = [
            "Name": .string("client \(number)"),
            "TTL": .string(GoDuration.format(job.ttl)),
        ]

        let asked = run.now
        ask("PUT", "/v1/session/create", body.compact) { [self] answer, isFine in
            guard isFine, let id = answer.json["ID"]?.text else {
                return rest(.seconds(1)) { [self] in openSession(for: job) }
            }
            session = (id, asked)
            renew(id, for: job)
            awaitLock(for: job, id)
        }
    }

    /// Renews the session until it has expired, or may have.
    private func renew(_ id: String, for job: Job) {
        let end = session.since + job.ttl
        wait(end - run.now) { [self] in
            if session == (id, end - job.ttl) {
                loseSession(for: job)
            }
        }

        wait(job.ttl / 3) { [self] in
            guard session.id == id else { return }

            let asked = run.now
            ask("PUT", "/v1/session/renew/" + id, within: job.ttl / 2) { [self] answer, isFine in
                guard session.id == id else { return }

                if isFine {
                    session.since = asked
                }

                if answer.status == 404 {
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
        guard holdsLock, habit != .keepsLostLock else { return }
        holdsLock = false
        openSession(for: job)
    }

    /// Waits until the lock is free and acquires it, as Consul's own client does.
    private func awaitLock(for job: Job, _ id: String, from index: UInt64 = 0) {
        guard session.id == id else { return openSession(for: job) }

        let target = Self.path(of: job.lock) + "?wait=15s&index=\(index)"
        ask("GET", target, within: .seconds(30), fine: [200, 404]) { [self] answer, isFine in
            let holder = answer.json.elements.first?.text("Session") ?? ""
            // The client may still hold the lock if its release failed.
            if isFine, holder.isEmpty || holder == id {
                return takeLock(for: job, id)
            }
            rest(isFine ? .zero : .seconds(1)) { [self] in awaitLock(for: job, id, from: answer.index) }
        }
    }

    private func takeLock(for job: Job, _ id: String) {
        guard session.id == id else { return openSession(for: job) }

        ask("PUT", Self.path(of: job.lock) + "?acquire=" + id, "\(number)") { [self] answer, isFine in
            guard isFine, answer.text.hasPrefix("true"), session.id == id else {
                // Another client was faster, or the lock-delay has not expired.
                return rest(.seconds(5)) { [self] in awaitLock(for: job, id) }
            }

            holdsLock = true
            wait(job.lasts) { [self] in
                if session.id == id || habit == .keepsLostLock {
                    releaseLock(for: job, id)
                }
            }
        }
    }

    private func releaseLock(for job: Job, _ id: String) {
        holdsLock = false
        guard session.id == id else { return openSession(for: job) }
        ask("PUT", Self.path(of: job.lock) + "?release=" + id) { [self] _, _ in
            rest(.seconds(1)) { [self] in awaitLock(for: job, id) }
        }
    }

    // MARK: Registrations

    private func register(_ service: String, _ ttl: Duration, _ end: Duration?) {
        let body = Action.registration(of: service, number, ttl: ttl, deregistersAfter: end)
        ask("PUT", "/v1/agent/service/register", body.compact) { [self] _, isFine in
            if isFine {
                beat(service, ttl, end)
            } else {
                rest(ttl / 3) { [self] in register(service, ttl, end) }
            }
        }
    }

    private func beat(_ service: String, _ ttl: Duration, _ end: Duration?) {
        let id = PercentEncoding.encodePath("service:\(service)-\(number)")
        ask("PUT", "/v1/agent/check/pass/" + id) { [self] answer, _ in
            let isForgotten = answer.status == 404 && habit != .registersOnce
            rest(ttl / 3) { [self] in
                if isForgotten {
                    register(service, ttl, end)
                } else {
                    beat(service, ttl, end)
                }
            }
        }
    }
}
