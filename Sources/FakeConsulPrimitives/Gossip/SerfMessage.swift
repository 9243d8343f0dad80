// SPDX-License-Identifier: MIT

/// The address and the settings that a member announces.
package struct MemberIdentity: Equatable, Sendable {
    /// These numbers rise whenever a new process has another address, or other tags.
    package var address = 0, tags = 0
    package var reconnectTimeout: Duration?

    package init() {}
}

/// The destination of a message. It gets lost if the member has moved to another address.
struct MemberAddress: Equatable, Sendable {
    let member: Int
    let address: Int
}

/// A message that spreads by gossip.
enum News: Sendable {
    // Memberlist's news about a member. The higher incarnation wins, and only the member itself can raise it.
    case alive(Int, incarnation: Int, MemberIdentity)
    case suspect(Int, incarnation: Int, accuser: Int)
    /// A member that accuses itself has left.
    case dead(Int, incarnation: Int, accuser: Int)

    // Serf's intents, which tell a leave from a failure. The later Lamport time wins.
    case join(Int, time: UInt64)
    case leave(Int, time: UInt64, prune: Bool)

    indirect case event(SerfEvent)

    /// The bytes in MessagePack, for node names of ten characters and Consul's usual tags.
    var size: Int {
        switch self {
        case .alive: 280
        case .suspect, .dead: 48
        case .join: 26
        case .leave: 33
        case .event(let event): event.size
        }
    }

    var isFromSerf: Bool {
        switch self {
        case .alive, .suspect, .dead: false
        case .join, .leave, .event: true
        }
    }
}

/// A UDP packet. It has at most one message for its recipient, and as much news as fits.
struct Datagram: Sendable {
    enum Message: Sendable {
        case ping(sequence: Int)
        /// Asks the recipient to ping another member.
        case indirectPing(sequence: Int, target: MemberAddress)
        case ack(sequence: Int)
        /// The target of an indirect ping hasn't responded.
        case nack(sequence: Int)
        /// Asks for the address at which the recipient lists the sender.
        case conflictQuery
        case conflictResponse(address: Int?)

        /// The bytes in MessagePack. An ack contains the sender's network coordinate.
        var size: Int {
            switch self {
            case .ping, .conflictQuery: 74
            case .indirectPing: 100
            case .ack, .conflictResponse: 140
            case .nack: 11
            }
        }
    }

    /// memberlist's `UDPBufferSize`.
    static let maxSize = 1_400
    /// The bytes that a compound message needs for itself, and for each of its parts.
    static let overhead = 2

    var message: Message?
    var news: [News] = []

    var size: Int {
        news.reduce(message?.size ?? 0) { $0 + $1.size + Self.overhead }
    }
}

/// A request or a response over TCP.
enum StreamMessage: Sendable {
    /// A ping, or its ack.
    case ping
    indirect case state(MemberState)

    var size: Int {
        guard case .state(let state) = self else { return Datagram.Message.ping(sequence: 0).size }
        return state.news.reduce(0) { $0 + $1.size }
    }
}

/// All that a member knows, as it sends it in a push/pull exchange.
struct MemberState: Sendable {
    var memberTime: UInt64
    var eventTime: UInt64
    /// The news that has the same effect. A suspicion in it has no accuser, so the recipient uses its own name.
    var news: [News] = []
}

/// The news that a member still has to pass on (memberlist's `TransmitLimitedQueue`).
struct BroadcastQueue: Sendable {
    private struct Broadcast {
        let news: News
        let size: Int
        let number: Int
        /// The member whose next news replaces this.
        let subject: Int?
        let wait: SerfNode.Wait?
        var transmissions = 0

        /// The news that was sent least often comes first, then the largest, then the newest.
        func precedes(_ other: Broadcast) -> Bool {
            (transmissions, other.size, other.number) < (other.transmissions, size, number)
        }
    }

    /// Consul's `MinQueueDepth`.
    private static let capacity = 4_096

    /// In the reverse order of sending, so that most changes are at the end.
    private var broadcasts: [Broadcast] = []
    private var lastNumber = 0

    var count: Int { broadcasts.count }

    /// - Parameters:
    ///   - subject: the member whose earlier news this replaces.
    ///   - wait: a wait that ends when the news has been sent often enough.
    mutating func add(_ news: News, replacing subject: Int? = nil, ending wait: SerfNode.Wait? = nil) {
        if let subject {
            broadcasts.removeAll { $0.subject == subject }
        }

        lastNumber += 1
        insert(Broadcast(news: news, size: news.size, number: lastNumber, subject: subject, wait: wait))
        if broadcasts.count > Self.capacity {
            broadcasts.removeFirst()
        }
    }

    /// Adds as much news to a datagram as fits. Returns the waits that this ends.
    ///
    /// - Parameter limit: the number of transmissions after which news leaves the queue.
    mutating func fill(_ datagram: inout Datagram, limit: Int) -> [SerfNode.Wait] {
        guard !broadcasts.isEmpty else { return [] }

        var room = Datagram.maxSize - Datagram.overhead - datagram.size
        var sent: [Broadcast] = []
        for index in broadcasts.indices.reversed() where broadcasts[index].size + Datagram.overhead <= room {
            room -= broadcasts[index].size + Datagram.overhead
            sent.append(broadcasts.remove(at: index))
        }

        var ended: [SerfNode.Wait] = []
        for var broadcast in sent {
            datagram.news.append(broadcast.news)
            broadcast.transmissions += 1
            if broadcast.transmissions < limit {
                insert(broadcast)
            } else if let wait = broadcast.wait {
                ended.append(wait)
            }
        }
        return ended
    }

    private mutating func insert(_ broadcast: Broadcast) {
        let next = broadcasts.lastIndex { broadcast.precedes($0) }
        broadcasts.insert(broadcast, at: next.map { $0 + 1 } ?? 0)
    }
}
