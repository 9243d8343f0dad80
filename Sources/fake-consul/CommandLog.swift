// SPDX-License-Identifier: MIT

import FakeConsul

/// Log lines of commands, in the format of an agent's log.
enum CommandLog {
    /// Returns a warning line for a component, with the current time.
    static func warning(
        _ component: String,
        _ message: String,
        _ values: AgentLog.Values
    ) -> String {
        let line = AgentLog.Line(component, message, values)
        return AgentLog.Entry(time: WallClock().now, level: .warn, line: line).text
    }
}

extension Duration {
    /// Parses a duration in Go's format, such as `1m30s`. Returns nil if it is invalid.
    init?(goText text: String) {
        guard let duration = try? GoDuration.parse(text) else { return nil }
        self = duration
    }
}
