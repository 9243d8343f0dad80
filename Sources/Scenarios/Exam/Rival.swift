// SPDX-License-Identifier: MIT

import FakeConsul

/// Another replica of the program, which takes over a lock that the program has lost.
///
/// Without it, the program gets its lock back after the lock-delay, and never has to stop working.
final class Rival {
    let key: String
    /// True from the loss of the lock until the rival has released it, or has given up.
    private(set) var isActive = true
    /// The period for which the rival holds the lock; nil until it has acquired it.
    private(set) var period: ClosedRange<Instant>?

    private let testbed: Testbed
    private let agent: Int
    /// The end of the lock-delay. The exam detects the loss up to 250 ms late, so the real end can be earlier.
    private let freeAt: Instant
    /// The program's `flags` parameter. Consul's Go client rejects a lock that has other flags.
    private let flags: UInt64
    private var session: String?

    private static let holdTime = Duration.seconds(15)
    /// How long the rival keeps trying after the lock-delay.
    private static let timeout = Duration.seconds(5)

    /// Starts to contend for a lock.
    init(for lock: ClusterInspector.HeldLock, flags: UInt64, on testbed: Testbed, agent: Int) {
        key = lock.key
        self.testbed = testbed
        self.agent = agent
        freeAt = testbed.now + lock.lockDelay
        self.flags = flags

        // The cluster may be in the middle of handling a request.
        testbed.after(.zero) { [self] in
            send("PUT", "/v1/session/create") { [self] response in
                session = response.json["ID"]?.text
                acquire()
            }
        }
    }

    /// Returns true if a request has to wait so that the rival is first.
    func delays(_ access: RequestAccess) -> Bool {
        guard isActive, period == nil, testbed.now >= freeAt - .milliseconds(500) else { return false }
        return access.has { if case .acquire(_, let other, _) = $0 { other != session } else { false } }
    }

    private func acquire() {
        let isTaken = testbed.state.locks(in: testbed.agents[agent].datacenter).contains { $0.key == key }
        guard let session, !isTaken, testbed.now < freeAt + Self.timeout else { return leave() }

        send("PUT", "\(Client.path(of: key))?acquire=\(session)&flags=\(flags)", "rival") { [self] response in
            guard response.text.hasPrefix("true") else { return testbed.after(.milliseconds(100), acquire) }

            period = testbed.now...(testbed.now + Self.holdTime)
            testbed.after(Self.holdTime) { [self] in
                send("DELETE", Client.path(of: key)) { [self] _ in leave() }
            }
        }
    }

    private func leave() {
        isActive = false
        if let session {
            send("PUT", "/v1/session/destroy/" + session) { _ in }
        }
    }

    private func send(_ method: String, _ target: String, _ body: String = "", then: @escaping (ConsulResponse) -> Void)
    {
        let token = testbed.state.managementToken
        testbed.send(method, target, Array(body.utf8), token: token, to: agent, within: .seconds(10), completion: then)
    }
}
