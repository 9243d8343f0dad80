// SPDX-License-Identifier: MIT

import FakeConsul

/// The output of a run's programs and the samples of its probes, for reports and for the user's own checks.
struct ProgramLog: Sendable {
    typealias Line = (at: Instant, text: String)

    private typealias Event = (at: Instant, fields: JSONValue)

    /// The number of lines and samples in the history.
    private(set) var observationCount = 0
    /// The latest lines of each replica, by its name.
    private var output: [String: [Line]] = [:]
    /// Nil unless a command will read it, and if it has become too large.
    private var history: [Event]?
    private var historySize = 0

    private static let maxLines = 20_000
    private static let maxHistorySize = 128 << 20

    init(keepsHistory: Bool) {
        history = keepsHistory ? [] : nil
    }

    mutating func record(line: String, of replica: String, at time: Instant) {
        if output[replica]?.count == Self.maxLines {
            output[replica]?.removeFirst(Self.maxLines / 4)
        }
        output[replica, default: []].append((time, line.shortened(to: 1_000)))
        guard history != nil else { return }

        record(["replica": .string(replica), "output": .string(line)], textSize: line.utf8.count, at: time)
    }

    mutating func record(
        _ sample: Probe.Sample,
        of probe: Probe,
        from replica: String,
        during time: ClosedRange<Instant>
    ) {
        guard history != nil else { return }

        let fields: JSONValue = [
            "replica": .string(replica),
            "probe": .string(probe.name),
            "passed": .bool(sample.failure == nil),
            "status": sample.reading.text == nil ? .null : .number(sample.reading.status),
            "value": sample.value.map(JSONValue.string) ?? .null,
            "latency": .seconds(time.upperBound - time.lowerBound),
        ]
        record(fields, textSize: sample.value?.utf8.count ?? 0, at: time.lowerBound)
    }

    mutating func record(_ event: String, of step: Step, _ index: Int, at time: Instant) {
        history?.append(
            (time, ["step": .string(step.name.isEmpty ? "\(index + 1)" : step.name), "event": .string(event)])
        )
    }

    private mutating func record(_ fields: JSONValue, textSize: Int, at time: Instant) {
        observationCount += 1
        history?.append((time, fields))
        historySize += textSize + 64 * fields.members.count
        if historySize > Self.maxHistorySize {
            history = nil
        }
    }

    /// Returns a replica's last lines up to a time, and its first ones after it.
    func lines(of replica: String, around time: Instant) -> [Line] {
        let lines = output[replica] ?? []
        let next = lines.firstIndex { $0.at > time } ?? lines.count
        return Array(lines[..<next].suffix(100) + lines[next...].prefix(20))
    }

    /// Returns one JSON object per line, in the order of their times; nil if there were too many.
    ///
    /// - Parameter scenario: its start is the origin of the times. Nothing from its end on is included.
    func jsonLines(in scenario: Range<Instant>) -> [UInt8]? {
        history?.filter { $0.at < scenario.upperBound }.sorted { $0.at < $1.at }.flatMap { at, fields in
            let time = JSONValue.seconds(at - scenario.lowerBound)
            return Array((JSONValue.object([("at", time)] + fields.members).orderedJSON + "\n").utf8)
        }
    }
}
