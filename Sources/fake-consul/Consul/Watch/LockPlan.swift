// SPDX-License-Identifier: MIT

import FakeConsul
import LibC

/// `consul lock`: acquires a lock or a semaphore slot, runs a child process, and then releases it.
///
/// Like Consul's command, it detects a lost lock only through its blocking query on the key, never through a failed
/// renewal. The child process can therefore keep running without the lock, for example after a snapshot is restored.
struct LockPlan: CommandPlan {
    enum Phase {
        case waiting, holding, stopping, releasing
    }

    let prefix, sessionName: String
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

    var agenda = Agenda<LockPlan>()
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

    private mutating func note(_ text: String) {
        if isVerbose {
            act(.print(text))
        }
    }

    // MARK: Session

    mutating func begin() {
        let place = isSemaphore ? "semaphore (limit \(limit)) at prefix: \(prefix)" : "lock at path: \(key())"
        note("Setting up \(place)\nAttempting lock acquisition")
        openSession()
    }

    private mutating func openSession() {
        let behavior = isSemaphore ? "delete" : "release"
        let body: JSONValue = ["Behavior": .string(behavior), "Name": .string(sessionName), "TTL": "15s"]
        ask("PUT", "/v1/session/create", [], body) { plan, answer in
            guard answer.status == 200 else { return plan.giveUp("failed to create session", answer) }

            plan.session = answer.json.text("ID")
            plan.renewed = plan.agenda.now
            plan.renewSession(after: Self.ttl / 2)
            guard plan.isSemaphore else { return plan.look() }

            // This key shows that the session is alive.
            let path = plan.path(plan.key(plan.session))
            plan.ask("PUT", path, [("acquire", plan.session), plan.flags]) {
                $1.isTrue ? $0.look() : $0.giveUp("failed to make contender entry", $1)
            }
        }
    }

    /// Renews the session until it is gone, or no renewal has succeeded within its TTL (`RenewPeriodic`).
    private mutating func renewSession(after pause: Duration) {
        guard agenda.now - renewed <= Self.ttl else { return }

        wait(pause) { plan in
            plan.ask("PUT", "/v1/session/renew/" + plan.session) { plan, answer in
                if answer.status == 404 {
                    return
                }
                guard answer.status == 200 else { return plan.renewSession(after: .seconds(1)) }
                plan.renewed = plan.agenda.now
                plan.renewSession(after: Self.ttl / 2)
            }
        }
    }

    // MARK: Lock

    /// Reads the lock and acts on the current phase: acquires it once it is free, monitors it while it is held, and
    /// deletes it after the release.
    private mutating func look(after index: UInt64? = nil, wasRefused: Bool = false) {
        var time = phase == .holding ? Self.monitorWait : Self.ttl
        if phase == .waiting, timeout > .zero {
            let end = deadline ?? agenda.now + timeout
            if agenda.now >= end {
                return interrupted()
            }
            deadline = end
            time = min(time, end - agenda.now)
        }

        // A semaphore has a key for each session, too.
        let (place, query) = isSemaphore ? (prefix, [(name: "recurse", value: "")]) : (key(), [])
        let consistency = phase == .holding ? [(name: "consistent", value: "")] : []
        follow(path(place), query + consistency, after: index, upTo: time) { plan, answer in
            guard let lock = plan.lock(in: answer) else { return plan.readFailed(answer) }

            plan.failures = 0
            let isOurs = lock.holders.contains(plan.session)
            if plan.phase == .holding {
                return isOurs ? plan.look(after: answer.index) : plan.stop()
            }
            if let conflict = lock.conflict {
                return plan.giveUp(conflict)
            }
            if plan.phase == .releasing {
                return plan.cleanUp(lock)
            }
            if isOurs {
                return plan.hold()
            }
            if lock.holders.count >= plan.limit {
                return plan.look(after: answer.index)
            }

            // Consul denied a free lock, so the lock-delay is in effect.
            if wasRefused, !plan.isSemaphore {
                return plan.wait(.seconds(5)) { $0.look() }
            }

            plan.take(lock)
        }
    }

    /// Parses the lock's state from a KV response; nil for an error.
    private func lock(in answer: PlanAnswer) -> Lock? {
        if answer.status == 404 {
            return Lock()
        }

        guard answer.status == 200 else { return nil }

        let pairs = answer.json.elements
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

    private mutating func take(_ lock: Lock) {
        let holders = lock.holders.union([session]).sorted().map {
            (name: $0, value: JSONValue.bool(true))
        }
        let value: JSONValue = ["Limit": .number(limit), "Holders": .object(holders)]
        let mode = isSemaphore ? (name: "cas", value: lock.modifyIndex) : ("acquire", session)
        ask("PUT", path(key()), [mode, flags], isSemaphore ? value : nil) { plan, answer in
            if answer.isTrue {
                return plan.hold()
            }
            if answer.status == 200 {
                return plan.look(wasRefused: true)
            }

            plan.giveUp(plan.isSemaphore ? "failed to update lock" : "failed to acquire lock", answer)
        }
    }

    private mutating func readFailed(_ answer: PlanAnswer) {
        guard phase == .holding else {
            return giveUp(isSemaphore ? "failed to read prefix" : "failed to read lock", answer)
        }
        failures += 1
        guard failures <= retries, [0, 500].contains(answer.status) else { return stop() }
        wait(.seconds(1)) { $0.look() }
    }

    // MARK: Child process

    private mutating func hold() {
        phase = .holding
        note("Starting handler" + (passesStandardInput ? "\nStdin passed to handler process" : ""))
        act(.start(input: passesStandardInput ? nil : "", variables: ["CONSUL_LOCK_HELD=true"]))
        look()
    }

    private mutating func stop(_ reason: String = "Lock lost, killing child") {
        forget()
        phase = .stopping
        let child = agenda.child ?? 0
        note("\(reason)\nTerminating child pid \(child)")
        act(.signalChild(SIGTERM))
        wait(.seconds(5)) { plan in
            plan.note("Child did not exit after grace period of 5s\nKilling child pid \(child)")
            plan.act(.signalChild(SIGKILL))
        }
    }

    mutating func childEnded(_ failure: String?) {
        if let failure {
            act(.printError(failure))
        }
        if phase == .holding, failure != nil, passesFailure {
            status = 2
        }

        note(phase == .holding ? "Child terminated, releasing lock" : "Child terminated")
        forget()
        phase = .releasing

        // Deleting the session's contender key releases its semaphore slot.
        let (method, key) = isSemaphore ? ("DELETE", key(session)) : ("PUT", key())
        ask(method, path(key), isSemaphore ? [] : [("release", session), flags]) {
            $1.status == 200 ? $0.look() : $0.close("Lock release failed: failed to release lock", $1)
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
        ask("DELETE", path(key()), [("cas", lock.modifyIndex)]) {
            $1.status == 200 ? $0.finish(isClean: $1.isTrue) : $0.giveUp("failed to remove lock", $1)
        }
    }

    private mutating func finish(isClean: Bool) {
        note(isClean ? "Cleanup succeeded" : "Cleanup aborted, lock in use")
        close()
    }

    private mutating func giveUp(_ reason: String, _ answer: PlanAnswer? = nil) {
        close("Lock \(phase == .waiting ? "acquisition" : "cleanup") failed: " + reason, answer)
    }

    /// Destroys the session and exits.
    private mutating func close(_ failure: String? = nil, _ answer: PlanAnswer? = nil) {
        forget()
        phase = .releasing

        if let failure {
            act(.printError(failure + (answer.map { ": " + ($0.failure ?? "<nil>") } ?? "")))
            status = 1
        }

        guard !session.isEmpty else { return act(.end(status)) }

        ask("PUT", "/v1/session/destroy/" + session, patience: .seconds(5)) { plan, _ in
            plan.act(.end(plan.status))
        }
    }
}
