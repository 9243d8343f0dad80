// SPDX-License-Identifier: MIT

/// Clients' heartbeats during a jump of the clock: renewals of sessions and updates of TTL checks.
///
/// Clients live in real time, so they have no chance to send any. With `keep` or `all`, the simulation renews for them.
public struct Heartbeats: Hashable, Sendable {
    enum Clients: String, CaseIterable, Sendable {
        case lapse, keep, all
    }

    let clients: Clients
    /// IDs or names of sessions and IDs of checks that are not renewed.
    let dead: Set<String>

    /// No heartbeat arrives: locks are lost, checks become critical.
    public static let lapse = Heartbeats(clients: .lapse, dead: [])
    /// Sessions and checks that their clients have renewed before are renewed in time.
    public static let keep = keep(except: [])
    /// Every session and TTL check is renewed in time, even if its client has not renewed it yet.
    public static let all = all(except: [])

    /// Like `keep`, but some clients are dead.
    ///
    /// - Parameter dead: the IDs or names of their sessions, and the IDs of their checks, such as `service:web`.
    public static func keep(except dead: Set<String>) -> Heartbeats {
        Heartbeats(clients: .keep, dead: dead)
    }

    /// Like `all`, but some clients are dead.
    ///
    /// - Parameter dead: the IDs or names of their sessions, and the IDs of their checks, such as `service:web`.
    public static func all(except dead: Set<String>) -> Heartbeats {
        Heartbeats(clients: .all, dead: dead)
    }
}

extension Heartbeats {
    /// Reads the text form that HTTP and the command line use.
    package init(_ text: String?, dead: [String]) throws(FaultRefusal) {
        guard let clients = Clients(rawValue: text ?? "lapse") else {
            throw FaultRefusal("heartbeats: must be lapse, keep or all, not \(GoQuote.quote(text ?? ""))")
        }
        guard clients != .lapse || dead.isEmpty else {
            throw FaultRefusal("dead: names clients only if heartbeats is keep or all")
        }

        self.init(clients: clients, dead: Set(dead))
    }

    /// Returns the body of the request that advances the clock.
    ///
    /// - Parameter duration: nil for the next event.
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

/// A client whose heartbeats the simulation sends during a jump of the clock.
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

/// The clients that renew sessions and checks while the clock jumps.
struct HeartbeatBook {
    var clients: [HeartbeatClient] = []
    /// The dead clients so far. Their sessions may be gone by now.
    var dead: Set<String> = []
    /// The agent through which a client last renewed each session, by session ID.
    private var renewals: [String: Int] = [:]

    mutating func renewed(_ session: String, through agent: Int) {
        renewals[session] = agent
    }

    mutating func ended(_ session: String) {
        renewals[session] = nil
    }

    func agent(renewing session: String) -> Int? {
        renewals[session]
    }
}
