// SPDX-License-Identifier: MIT

/// An agent's log level, from least to most severe (`log_level`, `?loglevel`).
package enum LogLevel: Int, Comparable, Sendable, CaseIterable {
    case trace, debug, info, warn, error

    /// Reads a level's name in any case; nil if Consul does not know it.
    init?(name: String) {
        switch name.uppercased() {
        case "TRACE": self = .trace
        case "DEBUG": self = .debug
        case "INFO": self = .info
        case "WARN": self = .warn
        case "ERR", "ERROR": self = .error
        default: return nil
        }
    }

    package static func < (a: LogLevel, b: LogLevel) -> Bool {
        a.rawValue < b.rawValue
    }
}
