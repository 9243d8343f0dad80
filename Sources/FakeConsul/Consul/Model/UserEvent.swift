// SPDX-License-Identifier: MIT

/// A user event: a small message that gossip carries to every agent (`consul agent/user_event.go`).
struct UserEvent: JSONWritable, Equatable, Sendable {
    /// The protocol version of Consul 1.16.
    static let currentVersion = 1

    /// A UUID.
    var id = ""
    var name: String
    /// Nil for an event without payload, which JSON shows as `null`.
    var payload: [UInt8]?
    /// Regular expressions that select nodes, services and service tags. Empty matches all.
    var nodeFilter = ""
    var serviceFilter = ""
    var tagFilter = ""
    var version = UserEvent.currentVersion
    /// The Lamport time at which gossip carried the event. It is zero in the response to the client that fired it.
    var lamportTime: UInt64 = 0

    /// The event's index in `/v1/event/list`: the XOR of the two halves of its UUID. A later event may have a smaller
    /// index.
    var index: UInt64 {
        let digits = id.utf8.filter { $0 != UInt8(ascii: "-") }
        guard digits.count == 32,
            let high = UInt64(String(decoding: digits[..<16], as: UTF8.self), radix: 16),
            let low = UInt64(String(decoding: digits[16...], as: UTF8.self), radix: 16)
        else {
            return 1
        }

        return high ^ low
    }

    /// Consul's error if the event is invalid, or nil.
    var validationError: String? {
        if name.isEmpty {
            return "User event missing name"
        }
        if !tagFilter.isEmpty && serviceFilter.isEmpty {
            return "Cannot provide tag filter without service filter"
        }

        for (filter, what) in [(nodeFilter, "node"), (serviceFilter, "service"), (tagFilter, "tag")]
        where !filter.isEmpty {
            do {
                _ = try RegularExpression(filter)
            } catch {
                return "Invalid \(what) filter: \(error.message)"
            }
        }

        return nil
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("ID", id)
            json.member("Name", name)
            json.base64("Payload", payload)
            json.member("NodeFilter", nodeFilter)
            json.member("ServiceFilter", serviceFilter)
            json.member("TagFilter", tagFilter)
            json.member("Version", version)
            json.member("LTime", lamportTime)
        }
    }

    // The size of an event in gossip. Consul encodes the event, and serf encodes the result again as part of its
    // message.

    var serfName: String { "consul:event:" + name }

    /// Serf's `UserEventSizeLimit`, in bytes.
    private static let sizeLimit = 512

    /// Returns Consul's error if the event is too large for gossip.
    ///
    /// - Parameter time: the Lamport time at which it would be sent.
    func sizeError(at time: UInt64) -> String? {
        let limit = Self.sizeLimit
        if serfName.utf8.count + encodedSize > limit {
            return "user event exceeds configured limit of \(limit) bytes before encoding"
        }
        if sentSize(at: time) > limit {
            return "encoded user event exceeds configured limit of \(limit) bytes after encoding"
        }

        return nil
    }

    /// The size of the event in MessagePack. Empty filters and an empty payload are omitted.
    private var encodedSize: Int {
        let filters = [
            ("nf", nodeFilter),
            ("sf", serviceFilter),
            ("tf", tagFilter),
        ].filter { !$0.1.isEmpty }

        let texts = [("ID", id), ("n", name)] + filters
        let payload = payload ?? []
        let headerSize = { (length: Int) -> Int in length < 256 ? 2 : 3 }
        let payloadSize = payload.isEmpty ? 0 : 2 + headerSize(payload.count) + payload.count
        return texts.reduce(1 + 2 + 1 + payloadSize) { sum, member in
            let length = member.1.utf8.count
            let header = length < 32 ? 1 : headerSize(length)
            return sum + 1 + member.0.utf8.count + header + length
        }
    }

    func sentSize(at time: UInt64) -> Int {
        SerfEvent.size(name: serfName, payloadSize: encodedSize, time: time)
    }
}

extension SerfEvent {
    /// Returns the size of serf's message with its type byte, in the older MessagePack format.
    static func size(name: String, payloadSize: Int, time: UInt64) -> Int {
        var message = MessagePackWriter()
        message.value(
            .record([
                "LTime": .uint(time),
                "Name": .bytes(Array(name.utf8)),
                "Payload": .bytes([UInt8](repeating: 0, count: payloadSize)),
                "CC": .bool(false),
            ])
        )

        return 1 + message.bytes.count
    }
}

extension UserEvent {
    /// Returns true if the filters match the agent: its node, one of its services, and one of that service's tags.
    func isFor(node: String, services: [NodeService]) -> Bool {
        guard Self.matches(node, nodeFilter) else { return false }

        if serviceFilter.isEmpty {
            return true
        }

        return services.contains { service in
            guard Self.matches(service.id, serviceFilter) else { return false }
            return tagFilter.isEmpty || (service.tags ?? []).contains { Self.matches($0, tagFilter) }
        }
    }

    private static func matches(_ text: String, _ filter: String) -> Bool {
        filter.isEmpty || (try? RegularExpression(filter))?.isMatch(text) == true
    }
}

extension UserEvent: BinaryRecord {
    init() {
        self.init(name: "")
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&id, &name, &payload)
        io(&nodeFilter, &serviceFilter, &tagFilter)
        io(&version, &lamportTime)
    }
}
