// SPDX-License-Identifier: MIT

/// The policy for clients' heartbeats (session renewals and TTL check updates) while the clock is advanced.
///
/// Clients run in real time, so they cannot send heartbeats during the skipped time. With `keep` or `all`, the
/// simulation sends them on the clients' behalf.
public struct Heartbeats: Hashable, Sendable {
    enum Clients: String, CaseIterable, Sendable {
        case lapse, keep, all
    }

    let clients: Clients
    /// IDs or names of sessions and IDs of checks that are not renewed.
    let dead: Set<String>

    /// No heartbeats are sent, so locks are lost and checks become critical.
    public static let lapse = Heartbeats(clients: .lapse, dead: [])
    /// Sessions and checks that their clients have renewed before are renewed in time.
    public static let keep = keep(except: [])
    /// Every session and TTL check is renewed in time, even if its client has not renewed it yet.
    public static let all = all(except: [])

    /// Like `keep`, but treats some clients as dead.
    ///
    /// - Parameter dead: the IDs or names of their sessions, and the IDs of their checks, such as `service:web`.
    public static func keep(except dead: Set<String>) -> Heartbeats {
        Heartbeats(clients: .keep, dead: dead)
    }

    /// Like `all`, but treats some clients as dead.
    ///
    /// - Parameter dead: the IDs or names of their sessions, and the IDs of their checks, such as `service:web`.
    public static func all(except dead: Set<String>) -> Heartbeats {
        Heartbeats(clients: .all, dead: dead)
    }
}

extension Heartbeats {
    /// Parses the string representation that the HTTP API and the command line use.
    package init(_ text: String?, dead: [String]) throws(FakeConsulError) {
        guard let clients = Clients(rawValue: text ?? "lapse") else {
            throw FakeConsulError("heartbeats: must be lapse, keep or all, not \(GoQuote.quote(text ?? ""))")
        }
        guard clients != .lapse || dead.isEmpty else {
            throw FakeConsulError("dead: requires heartbeats to be keep or all")
        }

        self.init(clients: clients, dead: Set(dead))
    }

    /// Returns the body of the request that advances the clock.
    ///
    /// - Parameter duration: nil to advance to the next event.
    package func json(advancingBy duration: Duration?) -> [UInt8] {
        var json = JSONWriter()
        json.object { json in
            if let duration {
                json.member("by", duration)
            } else {
                json.member("to_next_event", true)
            }

            json.member("heartbeats", clients.rawValue)
            json.member("dead", dead.sorted())
        }

        return json.bytes
    }
}

/// A client whose heartbeats the simulation sends while the clock is advanced.
struct HeartbeatClient {
    enum Target {
        case session(String)
        case check(String)
    }

    let target: Target
    /// The agent that the client talks to.
    let agent: Agent
    let interval: Duration
    var next: EventID?
}

/// The clients that renew sessions and checks while the clock is advanced.
final class HeartbeatTracker {
    private(set) var clients: [HeartbeatClient] = []
    /// The clients that have been declared dead so far. Their sessions may no longer exist.
    private(set) var dead: Set<String> = []
    /// The agent through which a client last renewed each session, by session ID.
    private var renewals: [String: Int] = [:]

    func declareDead(_ names: Set<String>) {
        dead.formUnion(names)
    }

    func start(_ clients: [HeartbeatClient]) {
        self.clients = clients
    }

    /// Records the event of a client's next heartbeat.
    func setTimer(_ timer: EventID, ofClient index: Int) {
        clients[index].next = timer
    }

    /// Removes and returns all clients.
    func stop() -> [HeartbeatClient] {
        clients.takeAll()
    }

    func renewed(_ session: String, through agent: Int) {
        renewals[session] = agent
    }

    func ended(_ session: String) {
        renewals[session] = nil
    }

    func agent(renewing session: String) -> Int? {
        renewals[session]
    }
}
