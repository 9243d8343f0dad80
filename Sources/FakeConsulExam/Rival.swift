// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Another replica of the program, which takes over a lock that the program has lost.
final class Rival {
    let lock: ClusterInspector.HeldLock
    /// True until the rival has released the lock, or has given up.
    private(set) var isActive = true
    private(set) var hasLock = false
    private(set) var session: String?

    private let testbed: Testbed
    private let agent: Int
    /// The end of the lock-delay. The exam detects the loss up to a second late, so the real end can be earlier.
    private let freeAt: Instant
    /// It has the form of the program's own value, which that may parse.
    private let value: String

    /// How long the rival keeps trying after the lock-delay.
    private static let timeout = Duration.seconds(5)

    /// Starts to contend for a lock.
    init(for lock: ClusterInspector.HeldLock, on testbed: Testbed, agent: Int) {
        self.lock = lock
        self.testbed = testbed
        self.agent = agent
        freeAt = testbed.now + lock.lockDelay
        let own = testbed.state.value(of: lock.key, in: testbed.agents[agent].datacenter) ?? ""
        let fields = JSONValue.reading(Array(own.utf8))?.members.map { name, value in
            if case .string = value { (name, JSONValue.string("rival")) } else { (name, value) }
        }
        value = fields.map { JSONValue.object($0).compact } ?? "rival"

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
        guard isActive, !hasLock, testbed.now >= freeAt - .milliseconds(1_500) else { return false }
        return access.has { if case .acquire(_, let other, _) = $0 { other != session } else { false } }
    }

    private func acquire() {
        guard let session, isActive, testbed.now < freeAt + Self.timeout else { return leave() }

        // Consul's Go client rejects a lock that has other flags.
        send("PUT", "\(Client.path(of: lock.key))?acquire=\(session)&flags=\(lock.flags)", value) { [self] response in
            hasLock = response.text.hasPrefix("true")
            if !hasLock {
                testbed.after(max(.milliseconds(100), freeAt - .seconds(1) - testbed.now), acquire)
            }
        }
    }

    func release() {
        guard hasLock else { return leave() }
        send("DELETE", Client.path(of: lock.key)) { [self] _ in leave() }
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
