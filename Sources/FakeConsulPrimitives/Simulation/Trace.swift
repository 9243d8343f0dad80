// SPDX-License-Identifier: MIT

/// The trace of a run, with one line per event. It keeps a running hash of all lines, and the most recent lines.
///
/// The same seed and the same calls give the same hash. The hash covers the bytes of each line, including its line
/// feed, so the lines show exactly what was hashed. Times are nanoseconds since the start of the run, so the start date
/// does not affect the hash.
package struct Trace<Event: TraceEvent> {
    private let start: Instant
    private var fnv = FNV1a()
    /// The last events, as a ring buffer. When it is full, the oldest one is at `recorded % capacity`.
    private var ring: [Event] = []
    /// The times of the events in `ring`.
    private var times: [Instant] = []
    private let capacity: Int
    /// The time of the last event, and its digits. In a large cluster, thousands of events have the same time.
    private var time: (at: Instant?, digits: [UInt8]) = (nil, [])
    package private(set) var recorded = 0

    /// - Parameter keeping: The number of recent lines to keep. The hash is computed even if this is zero.
    package init(start: Instant, keeping capacity: Int) {
        self.start = start
        self.capacity = max(0, capacity)
    }

    /// The hash of all lines so far, as sixteen hexadecimal digits.
    package var hash: String { hexadecimal(value) }
    package var value: UInt64 { fnv.value }

    package var lines: [String] { last(ring.count) }

    /// Returns the last lines, or fewer if not enough are kept.
    package func last(_ count: Int) -> [String] {
        (recorded - max(0, min(count, ring.count))..<recorded).map {
            var line = TraceLine()
            line.number((times[$0 % capacity] - start).nanoseconds)
            ring[$0 % capacity].write(to: &line)
            return String(decoding: line.bytes, as: UTF8.self)
        }
    }

    package mutating func record(_ event: Event, at now: Instant) {
        if time.at != now {
            time.at = now
            time.digits.removeAll(keepingCapacity: true)
            time.digits.append(decimal: Int(now.nanoseconds &- start.nanoseconds))
        }

        fnv.add(time.digits)
        var line = TraceLine(continuing: fnv)
        event.write(to: &line)
        fnv = line.hash ?? fnv
        fnv.add(UInt8(ascii: "\n"))

        if ring.count < capacity {
            ring.append(event)
            times.append(now)
        } else if capacity > 0 {
            ring[recorded % capacity] = event
            times[recorded % capacity] = now
        }

        recorded += 1
    }
}

/// An event that the trace can record.
///
/// It is a value rather than a string, because most lines are only hashed and never read.
package protocol TraceEvent {
    /// Appends the fields that follow the timestamp.
    func write(to line: inout TraceLine)
}

/// A builder for one line of the trace, which consists of words separated by single spaces.
package struct TraceLine: Sendable {
    private(set) var bytes: [UInt8] = []
    /// If set, the bytes are added to this hash instead of to `bytes`.
    private(set) var hash: FNV1a?
    private var isEmpty = true

    init() {}

    /// Continues a line whose first word has already been hashed.
    init(continuing hash: FNV1a) {
        self.hash = hash
        isEmpty = false
    }

    /// Appends a word that is known at compile time. It is not escaped.
    package mutating func word(_ word: StaticString) {
        separate()
        word.withUTF8Buffer { put($0) }
    }

    /// Appends an arbitrary string. Bytes that could split a line or a word are escaped as `\xNN`.
    mutating func text(_ text: [UInt8]) {
        putEscaped(text)
    }

    package mutating func text(_ text: String) {
        putEscaped(text.utf8)
    }

    package mutating func number(_ value: UInt64) {
        separate()
        withDigits(of: value) { put($0) }
    }

    mutating func number(_ value: Int64) {
        separate()
        if value < 0 {
            put(UInt8(ascii: "-"))
        }
        withDigits(of: value.magnitude) { put($0) }
    }

    package mutating func number(_ value: Int) {
        number(Int64(value))
    }

    private mutating func separate() {
        if isEmpty {
            isEmpty = false
        } else {
            put(UInt8(ascii: " "))
        }
    }

    private mutating func putEscaped(_ text: some Sequence<UInt8>) {
        separate()
        for byte in text {
            if byte > 0x20, byte != 0x5c, byte != 0x7f {
                put(byte)
            } else {
                put(("\\x" + hexadecimal(byte, digits: 2)).utf8)
            }
        }
    }

    private mutating func put(_ byte: UInt8) {
        if hash == nil {
            bytes.append(byte)
        } else {
            hash?.add(byte)
        }
    }

    private mutating func put(_ part: some Sequence<UInt8>) {
        for byte in part {
            put(byte)
        }
    }
}
