// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import Scenarios

/// The parts of typical programs. They are correct with their default arguments.
extension ScriptedProgram {
    func every(_ interval: Duration, _ work: @escaping () -> Void) {
        work()
        testbed.after(interval) { [self] in every(interval, work) }
    }

    func readKey(every interval: Duration = .seconds(1), retryDelay: Duration = .seconds(1)) {
        send("GET", "/v1/kv/color") { [self] response in
            testbed.after(response.status == 404 ? interval : retryDelay) { [self] in
                readKey(every: interval, retryDelay: retryDelay)
            }
        }
    }

    /// Watches the service `web`, and shows its instances as the state.
    func watch(
        _ query: String = "passing&wait=10s",
        from index: UInt64 = 0,
        resetsIndex: Bool = true,
        accepts: @escaping (ConsulResponse) -> Bool = { $0.status == 200 }
    ) {
        send("GET", "/v1/health/service/web?" + query + (index == 0 ? "" : "&index=\(index)")) { [self] response in
            if accepts(response) {
                show(response)
            }

            let next = response.indexOrZero < index && resetsIndex ? 0 : max(index, response.indexOrZero)
            testbed.after(.seconds(1)) { [self] in watch(query, from: next, resetsIndex: resetsIndex, accepts: accepts)
            }
        }
    }

    /// Polls `web` and then `api`, and shows the instances of `api` as the state.
    func pollTwoServices(stopsAtError: Bool = false) {
        poll("GET", "/v1/health/service/web?passing") { [self] response in
            if response.status == 200 || !stopsAtError {
                send("GET", "/v1/health/service/api?passing", then: show)
            }
        }
    }

    private func show(_ response: ConsulResponse) {
        let ids = response.json.elements.compactMap { $0["Service"]?.text("ID") }
        state = state.map { _ in ids.sorted().joined(separator: " ") }
    }

    func register(ttl: Int = 15, heartbeat: Int = 5, onlyOnce: Bool = false, forgetsCheck: Bool = false) {
        let body = #"{"Name": "own", "Check": {"TTL": "\#(ttl)s"}}"#
        send("PUT", "/v1/agent/service/register", body) { [self] _ in
            every(.seconds(heartbeat)) { [self] in
                send("PUT", "/v1/agent/check/pass/service:own") { [self] response in
                    if response.status == 404, !onlyOnce {
                        send("PUT", "/v1/agent/service/register", forgetsCheck ? #"{"Name": "own"}"# : body)
                    }
                }
            }
        }
    }

    /// Renews a session and acquires a lock every second.
    ///
    /// - Parameter report: receives whether the program is the leader, and its session. Returns the state.
    func lead(
        stepsDown: Bool = true,
        lockDelay: String = "15s",
        report: @escaping (Bool, String) -> String = { isLeader, _ in #"{"leader": \#(isLeader)}"# }
    ) {
        var session = ""
        var isLeader = false
        every(.seconds(1)) { [self] in
            let text = report(isLeader, session)
            state = state.map { _ in text }
            guard !session.isEmpty else {
                let body = #"{"TTL": "15s", "LockDelay": "\#(lockDelay)"}"#
                return send("PUT", "/v1/session/create", body) { session = $0.json["ID"]?.text ?? "" }
            }

            send("PUT", "/v1/kv/lock?acquire=" + session) {
                isLeader = $0.text.hasPrefix("true") || isLeader && !stepsDown
            }
            send("PUT", "/v1/session/renew/" + session) { session = $0.status == 404 ? "" : session }
        }
    }

    enum WorkerBug {
        /// Never creates a second session.
        case keepsSession
        /// Steps down when its session is gone, and does nothing more.
        case givesUp
        /// Creates a new session after any error, without destroying the old one.
        case leaksSession
        /// Reacquires the lock, but never leads again.
        case staysFollower
    }

    /// Renews a session and acquires a lock every two seconds. It leads for `lease` seconds after each success.
    ///
    /// - Parameter ttl: empty for a session without a TTL.
    func work(ttl: String = "15s", lockDelay: Int = 15, lease: Int = 14, role: String = "leader", bug: WorkerBug? = nil)
    {
        var session = ""
        var leaseEnd = testbed.now
        var hasLostSession = false
        every(.milliseconds(500)) { [self] in state = state.map { _ in "\(role)=\(testbed.now < leaseEnd)" } }

        func acquire(sentAt: Instant) {
            send("PUT", "/v1/kv/lock?acquire=" + session) { response in
                if response.text.hasPrefix("true"), bug != .staysFollower || !hasLostSession {
                    leaseEnd = sentAt + .seconds(lease)
                }
            }
        }

        timeout = .milliseconds(1_900)
        every(.seconds(2)) { [self] in
            guard bug != .givesUp || !hasLostSession else { return }
            guard !session.isEmpty else {
                let body = #"{"TTL": "\#(ttl)", "LockDelay": "\#(lockDelay)s"}"#
                return send("PUT", "/v1/session/create", body) { session = $0.json["ID"]?.text ?? "" }
            }

            send("PUT", "/v1/session/renew/" + session) { [sentAt = testbed.now] response in
                if response.status == 404 || response.status != 200 && bug == .leaksSession {
                    hasLostSession = true
                    leaseEnd = sentAt
                    session = bug == .keepsSession ? session : ""
                }
                if !session.isEmpty {
                    acquire(sentAt: sentAt)
                }
            }
        }
    }

    enum WatcherBug {
        case keepsFirstValue, ignoresValuesAfterAnError, skipsFirstResponseAfterAnError
    }

    /// Writes a default to the key `color`, and watches it.
    ///
    /// - Parameter show: returns the state for a response.
    func watchKey(
        value: String = "blue",
        wait: String = "10s",
        bug: WatcherBug? = nil,
        show: @escaping (ConsulResponse) -> String = { "color=" + $0.text }
    ) {
        var isIgnoring = false
        func watch(from index: UInt64) {
            send("GET", "/v1/kv/color?raw&wait=\(wait)&index=\(index)") { [self] response in
                if response.status == 200, response.indexOrZero != index {
                    state = state.map { isIgnoring ? $0 : show(response) }
                }

                let hasFailed = response.indexOrZero == 0
                isIgnoring =
                    bug == .keepsFirstValue || bug != nil && hasFailed
                    || bug == .ignoresValuesAfterAnError && isIgnoring
                let newIndex = response.indexOrZero < index ? 0 : response.indexOrZero
                let next = hasFailed ? index : newIndex
                testbed.after(.seconds(1)) { watch(from: next) }
            }
        }

        send("PUT", "/v1/kv/color", value) { _ in watch(from: 0) }
    }

    /// Uses every feature once, so that few test cases are skipped, and then does nothing.
    func idle() {
        send("GET", "/v1/health/service/web?passing&index=0")
        send("GET", "/v1/health/service/api?passing")
        send("PUT", "/v1/session/create")
        send("PUT", "/v1/agent/service/register", #"{"Name": "own"}"#)
        testbed.lookUp("web.service.consul", at: agent, within: .seconds(1)) { [self] addresses, _ in
            testbed.call(addresses?.first ?? "", of: "web", by: "program", within: .seconds(1)) { _ in }
        }
    }
}
