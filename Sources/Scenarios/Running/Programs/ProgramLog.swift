// SPDX-License-Identifier: MIT

import FakeConsul

/// The output of a run's programs and the samples of its probes, for reports and for the user's own checks.
struct ProgramLog: Sendable {
    struct Line {
        /// Its position among the lines of all replicas.
        let number: Int
        let at: Instant
        var text: String
        /// True for a line on standard error.
        let isError: Bool
    }

    private typealias Event = (at: Instant, fields: JSONValue)

    /// The number of lines and samples in the history.
    private(set) var observationCount = 0
    /// The latest lines of each replica, by its name. Each stream has its own limit, so that errors are not displaced.
    private var output: [String: [Line]] = [:]
    private var errors: [String: [Line]] = [:]
    private var lineCount = 0
    /// Nil unless a command will read it, and if it has become too large.
    private var history: [Event]?
    private var historySize = 0

    private static let maxLines = 20_000
    private static let maxHistorySize = 128 << 20

    init(keepsHistory: Bool) {
        history = keepsHistory ? [] : nil
    }

    mutating func record(line: String, isError: Bool, of replica: String, at time: Instant) {
        lineCount += 1
        let new = Line(number: lineCount, at: time, text: line.shortened(to: 1_000), isError: isError)
        func append(to lines: inout [Line]) {
            lines.removeFirst(lines.count == Self.maxLines ? Self.maxLines / 4 : 0)
            lines.append(new)
        }

        isError ? append(to: &errors[replica, default: []]) : append(to: &output[replica, default: []])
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

    /// Returns the last lines of each of a replica's streams up to a time, and the first ones after it.
    func lines(of replica: String, around time: Instant) -> [Line] {
        let streams = [output[replica] ?? [], errors[replica] ?? []].map { lines -> [Line] in
            let next = lines.firstIndex { $0.at > time } ?? lines.count
            return Array(lines[..<next].suffix(100) + lines[next...].prefix(20))
        }
        return streams.joined().sorted { $0.number < $1.number }
    }

    /// Returns the last lines of a period, in order. The replicas share the limit, and standard error gets at least
    /// half of each share.
    func excerpt(
        of replicas: [String],
        from start: Instant?,
        through end: Instant,
        limit: Int
    ) -> [(replica: String, line: Line)] {
        let recent = replicas.map { replica in
            let lines = lines(of: replica, around: end).filter { $0.at >= start ?? $0.at && $0.at <= end }
            let streams = [true, false].map { isError in
                Self.folding(lines.filter { $0.isError == isError }.suffix(4 * limit))
            }
            return (replica: replica, errors: streams[0], others: streams[1])
        }
        let share = max(2, limit / max(1, recent.count { !$0.errors.isEmpty || !$0.others.isEmpty }))

        var shown: [(replica: String, line: Line)] = []
        for (replica, errors, others) in recent {
            let reserved = errors.suffix((share + 1) / 2)
            let rest = (errors.dropLast(reserved.count) + others).sorted { $0.number < $1.number }
            shown += (reserved + rest.suffix(share - reserved.count)).map { (replica, $0) }
        }
        return Array(shown.sorted { $0.line.number < $1.line.number }.suffix(max(limit, 2 * share)))
    }

    /// Keeps only the last of equal lines, and adds their number.
    private static func folding(_ lines: [Line]) -> [Line] {
        var counts = Dictionary(lines.map { ($0.text, 1) }, uniquingKeysWith: +)
        let folded = lines.reversed().compactMap { line -> Line? in
            guard let count = counts.removeValue(forKey: line.text) else { return nil }

            var line = line
            line.text += count > 1 ? " (\(count) times)" : ""
            return line
        }
        return folded.reversed()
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
