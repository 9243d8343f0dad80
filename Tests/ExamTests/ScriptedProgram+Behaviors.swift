// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import Scenarios

/// The parts of typical programs. They are correct with their default arguments.
extension ScriptedProgram {
    /// Repeats a blocking query, whose target must have a parameter.
    func watch(_ target: String, from index: UInt64 = 0, then: @escaping (ConsulResponse) -> Void = { _ in }) {
        send("GET \(target)&wait=\(GoDuration.format(wait))&index=\(index)") { [self] response in
            then(response)
            let next = response.indexOrZero < index ? 0 : response.indexOrZero
            after(next == 0 ? 5 : 0.1) { [self] in watch(target, from: next, then: then) }
        }
    }

    func showInstances(in response: ConsulResponse) {
        if response.status == 200 {
            show(response.instanceIDs.joined(separator: " "))
        }
    }

    /// Watches the key `color`, and shows its value.
    func watchKey(accepting isValid: @escaping (String) -> Bool = { _ in true }) {
        watch("/v1/kv/color?raw") { [self] response in
            if response.status == 200, isValid(response.text) {
                show("color=" + response.text)
            }
        }
    }

    func register(ttl: Int = 30, heartbeat: Double = 10) {
        let body = #"{"Name": "own", "Check": {"TTL": "\#(ttl)s"}}"#
        send("PUT /v1/agent/service/register", body) { [self] _ in
            poll("PUT /v1/agent/check/pass/service:own", every: heartbeat) { [self] response in
                if response.status == 404 {
                    send("PUT /v1/agent/service/register", body)
                }
            }
        }
    }

    func lockBriefly(every seconds: Double) {
        after(10) { [self] in
            poll("PUT /v1/session/create", every: seconds) { [self] response in
                let session = response.json.text("ID")
                send("PUT /v1/kv/jobs/\(now.seconds)?acquire=" + session)
                after(3) { [self] in send("PUT /v1/session/destroy/" + session) }
            }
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
        case neverStepsDown
    }

    /// Renews a session and acquires a lock every three seconds. It leads for `lease` seconds after each success.
    ///
    /// - Parameters:
    ///   - key: may contain `{session}`.
    ///   - ttl: empty for a session without a TTL.
    ///   - report: receives whether the program leads, and its session. Returns the state.
    func work(
        key: String = "lock",
        ttl: String = "15s",
        lockDelay: Int = 15,
        lease: Int = 14,
        bug: WorkerBug? = nil,
        report: @escaping (Bool, String) -> String = { isLeader, _ in "leader=\(isLeader)" }
    ) {
        var session = ""
        var leaseEnd = now
        var hasLostSession = false
        state = { [self] in report(now < leaseEnd, session) }

        func acquire(sentAt: Instant) {
            send("PUT /v1/kv/\(key.replacing("{session}", with: session))?acquire=" + session) { response in
                if response.text.hasPrefix("true"), bug != .staysFollower || !hasLostSession {
                    leaseEnd = sentAt + .seconds(bug == .neverStepsDown ? 99_999 : lease)
                }
            }
        }

        func renew() {
            guard bug != .givesUp || !hasLostSession else { return }
            guard !session.isEmpty else {
                send("PUT /v1/session/create", #"{"TTL": "\#(ttl)", "LockDelay": "\#(lockDelay)s"}"#) { [self] in
                    session = $0.json["ID"]?.text ?? ""
                    after(3, renew)
                }
                return
            }

            send("PUT /v1/session/renew/" + session) { [self, sentAt = now] response in
                if response.status == 404 || response.status != 200 && bug == .leaksSession {
                    hasLostSession = true
                    leaseEnd = bug == .neverStepsDown ? leaseEnd : sentAt
                    session = bug == .keepsSession ? session : ""
                }
                if !session.isEmpty {
                    acquire(sentAt: sentAt)
                }
                after(3, renew)
            }
        }
        renew()
    }
}

extension ConsulResponse {
    /// The service IDs in the response to a health query.
    var instanceIDs: [String] { json.elements.compactMap { $0["Service"]?.text("ID") } }
}
