// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// `consul lock`: acquires a lock or a semaphore slot, runs a child process, and then releases it.
///
/// Like Consul's command, it detects a lost lock only through its blocking query on the key, never through a failed
/// renewal. The child process can therefore keep running without the lock, for example after a snapshot is restored.
struct LockPlan: CommandPlan {
    enum Phase {
        case waiting, holding, stopping, releasing
    }

    let prefix: String
    let sessionName: String
    /// The maximum number of holders. A limit above 1 makes the lock a semaphore.
    var limit = 1
    /// How often a failed read is retried while the lock is held. Other requests are not retried.
    var retries = 3
    /// How long to wait for the lock; zero waits forever.
    var timeout = Duration.zero
    var isVerbose = false
    var passesStandardInput = false
    /// The exit status is 2 if the child process fails.
    var passesFailure = false

    var pendingWork = PendingWork<LockPlan>()
    private(set) var phase = Phase.waiting
    private(set) var session = ""
    /// The time of the last successful renewal.
    private(set) var renewed = Instant(nanoseconds: 0)
    private(set) var deadline: Instant?
    private(set) var failures = 0
    private(set) var status: Int32 = 0

    private static let ttl = Duration.seconds(15)
    /// Consul's default `wait`, which the query of a lock's holder uses.
    private static let monitorWait = Duration.seconds(300)

    private struct Lock {
        /// The live sessions that hold the lock.
        var holders: Set<String> = []
        /// The reason why this command cannot use the key.
        var conflict: String?
        /// "0" if there is no such key.
        var modifyIndex = "0"
    }

    private var isSemaphore: Bool { limit > 1 }

    /// Marks the keys, so that locks and semaphores do not mix.
    private var flags: ConsulClient.Parameter {
        ("flags", isSemaphore ? "16210313421097356768" : "3304740253564472344")
    }

    private func key(_ name: String = ".lock") -> String {
        GoPath.join(prefix, name)
    }

    private func path(_ key: String) -> String {
        "/v1/kv/" + key.escaped
    }

    private mutating func logVerbose(_ text: String) {
        if isVerbose {
            act(.print(text))
        }
    }

    // MARK: Session

    mutating func begin() {
        let target = isSemaphore ? "semaphore (limit \(limit)) at prefix: \(prefix)" : "lock at path: \(key())"
        logVerbose("Setting up \(target)\nAttempting lock acquisition")
        createSession()
    }

    private mutating func createSession() {
        let behavior = isSemaphore ? "delete" : "release"
        let body: JSONValue = ["Behavior": .string(behavior), "Name": .string(sessionName), "TTL": "15s"]
        send("PUT", "/v1/session/create", [], body) { plan, response in
            guard response.status == 200 else { return plan.fail("failed to create session", response) }

            plan.session = response.json.text("ID")
            plan.renewed = plan.pendingWork.now
            plan.renewSession(after: Self.ttl / 2)
            guard plan.isSemaphore else { return plan.readLock() }

            // This key shows that the session is alive.
            let path = plan.path(plan.key(plan.session))
            plan.send("PUT", path, [("acquire", plan.session), plan.flags]) {
                $1.isTrue ? $0.readLock() : $0.fail("failed to make contender entry", $1)
            }
        }
    }

    /// Renews the session until it is gone, or no renewal has succeeded within its TTL (`RenewPeriodic`).
    private mutating func renewSession(after pause: Duration) {
        guard pendingWork.now - renewed <= Self.ttl else { return }

        wait(pause) { plan in
            plan.send("PUT", "/v1/session/renew/" + plan.session) { plan, response in
                if response.status == 404 {
                    return
                }
                guard response.status == 200 else { return plan.renewSession(after: .seconds(1)) }
                plan.renewed = plan.pendingWork.now
                plan.renewSession(after: Self.ttl / 2)
            }
        }
    }

    // MARK: Lock

    /// Reads the lock and acts on the current phase: acquires it once it is free, monitors it while it is held, and
    /// deletes it after the release.
    private mutating func readLock(after index: UInt64? = nil, wasDenied: Bool = false) {
        var time = phase == .holding ? Self.monitorWait : Self.ttl
        if phase == .waiting, timeout > .zero {
            let end = deadline ?? pendingWork.now + timeout
            if pendingWork.now >= end {
                return interrupted()
            }
            deadline = end
            time = min(time, end - pendingWork.now)
        }

        // A semaphore has a key for each session, too.
        let (target, query) = isSemaphore ? (prefix, [(name: "recurse", value: "")]) : (key(), [])
        let consistency = phase == .holding ? [(name: "consistent", value: "")] : []
        sendBlockingQuery(path(target), query + consistency, after: index, upTo: time) { plan, response in
            guard let lock = plan.lock(in: response) else { return plan.readFailed(response) }

            plan.failures = 0
            let isOurs = lock.holders.contains(plan.session)
            if plan.phase == .holding {
                return isOurs ? plan.readLock(after: response.index) : plan.stop()
            }
            if let conflict = lock.conflict {
                return plan.fail(conflict)
            }
            if plan.phase == .releasing {
                return plan.cleanUp(lock)
            }
            if isOurs {
                return plan.startChild()
            }
            if lock.holders.count >= plan.limit {
                return plan.readLock(after: response.index)
            }

            // Consul denied a free lock, so the lock-delay is in effect.
            if wasDenied, !plan.isSemaphore {
                return plan.wait(.seconds(5)) { $0.readLock() }
            }

            plan.acquire(lock)
        }
    }

    /// Parses the lock's state from a KV response; nil for an error.
    private func lock(in response: PlanResponse) -> Lock? {
        if response.status == 404 {
            return Lock()
        }

        guard response.status == 200 else { return nil }

        let pairs = response.json.elements
        guard let pair = pairs.first(where: { $0["Key"]?.text == key() }) else { return Lock() }

        var lock = Lock(modifyIndex: pair["ModifyIndex"]?.text ?? "0")
        if let session = pair["Session"]?.text, !session.isEmpty {
            lock.holders = [session]
        }

        if pair["Flags"]?.text != flags.value {
            lock.conflict = "Existing key does not match \(isSemaphore ? "semaphore" : "lock") use"
        } else if isSemaphore, let value = JSONValue.reading(pair.bytes("Value")) {
            let alive = Set(pairs.compactMap { $0["Session"]?.text })
            lock.holders = alive.filter { value["Holders"]?[$0] != nil }
            let theirs = value.text("Limit")
            let ours = "\(limit)"

            if theirs != ours {
                lock.conflict = "semaphore limit conflict (lock: \(theirs), local: \(ours))"
            }
        }

        return lock
    }

    private mutating func acquire(_ lock: Lock) {
        let holders = lock.holders.union([session]).sorted().map {
            (name: $0, value: JSONValue.bool(true))
        }
        let value: JSONValue = ["Limit": .number(limit), "Holders": .object(holders)]
        let mode = isSemaphore ? (name: "cas", value: lock.modifyIndex) : ("acquire", session)
        send("PUT", path(key()), [mode, flags], isSemaphore ? value : nil) { plan, response in
            if response.isTrue {
                return plan.startChild()
            }
            if response.status == 200 {
                return plan.readLock(wasDenied: true)
            }

            plan.fail(plan.isSemaphore ? "failed to update lock" : "failed to acquire lock", response)
        }
    }

    private mutating func readFailed(_ response: PlanResponse) {
        guard phase == .holding else {
            return fail(isSemaphore ? "failed to read prefix" : "failed to read lock", response)
        }
        failures += 1
        guard failures <= retries, [0, 500].contains(response.status) else { return stop() }
        wait(.seconds(1)) { $0.readLock() }
    }

    // MARK: Child process

    private mutating func startChild() {
        phase = .holding
        logVerbose("Starting handler" + (passesStandardInput ? "\nStdin passed to handler process" : ""))
        act(.start(input: passesStandardInput ? nil : "", variables: ["CONSUL_LOCK_HELD=true"]))
        readLock()
    }

    private mutating func stop(_ reason: String = "Lock lost, killing child") {
        cancelPending()
        phase = .stopping
        let child = pendingWork.child ?? 0
        logVerbose("\(reason)\nTerminating child pid \(child)")
        act(.signalChild(SIGTERM))
        wait(.seconds(5)) { plan in
            plan.logVerbose("Child did not exit after grace period of 5s\nKilling child pid \(child)")
            plan.act(.signalChild(SIGKILL))
        }
    }

    mutating func childExited(_ failure: String?) {
        if let failure {
            act(.printError(failure))
        }
        if phase == .holding, failure != nil, passesFailure {
            status = 2
        }

        logVerbose(phase == .holding ? "Child terminated, releasing lock" : "Child terminated")
        cancelPending()
        phase = .releasing

        // Deleting the session's contender key releases its semaphore slot.
        let (method, key) = isSemaphore ? ("DELETE", key(session)) : ("PUT", key())
        send(method, path(key), isSemaphore ? [] : [("release", session), flags]) {
            $1.status == 200 ? $0.readLock() : $0.close("Lock release failed: failed to release lock", $1)
        }
    }

    mutating func interrupted() {
        if phase == .holding {
            stop("Shutdown triggered, killing child")
        }
        if phase == .waiting {
            close("Shutdown triggered or timeout during lock acquisition")
        }
    }

    /// Deletes the lock's key if it has no holders.
    private mutating func cleanUp(_ lock: Lock) {
        if !lock.holders.isEmpty || lock.modifyIndex == "0" {
            return finish(isClean: lock.holders.isEmpty)
        }
        send("DELETE", path(key()), [("cas", lock.modifyIndex)]) {
            $1.status == 200 ? $0.finish(isClean: $1.isTrue) : $0.fail("failed to remove lock", $1)
        }
    }

    private mutating func finish(isClean: Bool) {
        logVerbose(isClean ? "Cleanup succeeded" : "Cleanup aborted, lock in use")
        close()
    }

    private mutating func fail(_ reason: String, _ response: PlanResponse? = nil) {
        close("Lock \(phase == .waiting ? "acquisition" : "cleanup") failed: " + reason, response)
    }

    /// Destroys the session and exits.
    private mutating func close(_ failure: String? = nil, _ response: PlanResponse? = nil) {
        cancelPending()
        phase = .releasing

        if let failure {
            act(.printError(failure + (response.map { ": " + ($0.failure ?? "<nil>") } ?? "")))
            status = 1
        }

        guard !session.isEmpty else { return act(.end(status)) }

        send("PUT", "/v1/session/destroy/" + session, timeout: .seconds(5)) { plan, _ in
            plan.act(.end(plan.status))
        }
    }
}
