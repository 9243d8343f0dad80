// SPDX-License-Identifier: MIT

import FakeConsul

/// The progress of long work, and what to show of it. All times count from the start of the work.
struct Progress {
    enum Style {
        /// A bar that is redrawn in place, for a terminal.
        case bar(width: Int)
        /// An occasional line, for a pipe or a log.
        case lines
    }

    enum Output: Equatable {
        /// Replaces the previous bar.
        case bar(String)
        case line(String)
    }

    /// The work that is in progress, after the count and the time.
    var detail: String?
    /// A line that is printed once if the work will take minutes.
    var hint: String?

    private let total: Int?
    private let unit: String
    private let concurrency: Int
    private var completed = 0
    private var lastCompletion = Duration.zero
    private var nextLine = Self.delay

    /// Work that is faster than this shows nothing.
    private static let delay = Duration.seconds(2)
    private static let lineInterval = Duration.seconds(10)
    private static let hintThreshold = Duration.seconds(120)
    private static let barWidth = 24

    /// - Parameters:
    ///   - total: the number of units; nil if it is unknown.
    ///   - unit: a singular noun, such as `seed`.
    ///   - concurrency: the number of units that run at the same time.
    init(total: Int?, unit: String, concurrency: Int = Threads.processors) {
        self.total = total
        self.unit = unit
        self.concurrency = concurrency
    }

    mutating func record(completed: Int, at now: Duration) {
        guard completed != self.completed else { return }

        self.completed = completed
        lastCompletion = now
    }

    /// Returns the output that is due.
    mutating func tick(at now: Duration, style: Style) -> [Output] {
        guard now >= Self.delay else { return [] }

        var outputs: [Output] = []
        if let hint, let left = timeLeft(at: now), left > Self.hintThreshold {
            outputs.append(.line(hint))
            self.hint = nil
        }

        if case .bar(let width) = style {
            outputs.append(.bar(bar(at: now, width: width)))
        } else if now >= nextLine {
            outputs.append(.line(text(at: now)))
            nextLine = now + Self.lineInterval
        }

        return outputs
    }

    /// Returns nil if there is no estimate yet, or if the work has already taken longer.
    private func timeLeft(at now: Duration) -> Duration? {
        guard let end = extrapolatedDuration, end > now else { return nil }
        return end - now
    }

    private var extrapolatedDuration: Duration? {
        // The first units start together, so the time of only some of them would overestimate the rest.
        guard let total, completed >= concurrency else { return nil }

        // The limit avoids an overflow with a practically endless range of seeds.
        let milliseconds = Double(lastCompletion.milliseconds) * Double(total) / Double(completed)
        return milliseconds < 1e12 ? .milliseconds(Int(milliseconds)) : nil
    }

    // MARK: Formatting

    /// Returns a text such as `120 of 1000 seeds, about 1m 20s left`.
    private func text(at now: Duration) -> String {
        let count = total.map { "\(completed) of \(counted($0, unit))" } ?? counted(completed, unit)
        let time = timeLeft(at: now).map { "about \(Self.format($0)) left" } ?? "\(Self.format(now)) elapsed"
        return "\(count), \(time)" + (detail.map { ": " + $0 } ?? "")
    }

    /// Returns the text, after a bar if the total is known and both fit.
    private func bar(at now: Duration, width: Int) -> String {
        let text = text(at: now)
        guard let total, total > 0 else { return text }

        let filled = min(completed, total) * Self.barWidth / total
        let bar = String(repeating: "#", count: filled) + String(repeating: "-", count: Self.barWidth - filled)
        let line = "[\(bar)] \(text)"
        return line.count <= width ? line : text
    }

    /// Formats a duration with at most two units, such as `45s`, `1m 20s` or `2h 5m`.
    private static func format(_ duration: Duration) -> String {
        let seconds = max(1, (duration.milliseconds + 500) / 1_000)
        return switch seconds {
        case ..<60: "\(seconds)s"
        case ..<3_600: "\(seconds / 60)m \(seconds % 60)s"
        default: "\(seconds / 3_600)h \(seconds / 60 % 60)m"
        }
    }
}
