// SPDX-License-Identifier: MIT

/// Throws a configuration error with the message if the condition is true.
package func reject(if condition: Bool, _ message: @autoclosure () -> String) throws(FormatError) {
    if condition {
        throw FormatError(message())
    }
}

/// Returns the value. If evaluating it throws, rethrows the error with `failure` and a colon before its message.
func attempt<Value>(
    _ value: @autoclosure () throws(FormatError) -> Value,
    failure: @autoclosure () -> String
) throws(FormatError) -> Value {
    do {
        return try value()
    } catch {
        throw FormatError("\(failure()): \(error.message)")
    }
}

/// Collects warnings, and errors that do not abort loading immediately. The readers of all stanzas share it.
final class ConfigurationReport {
    private(set) var warnings: [String]
    private(set) var errors: [String] = []
    /// The paths of keys that have no effect on a simulated agent, but would have one on a real one.
    var withoutEffect: [String] = []
    /// The notes about files of the seed data. They are not for the agent's log.
    var seedNotes: [String] = []
    /// True to reject everything that a real Consul rejects, even if a simulated agent could start with it.
    let isStrict: Bool

    init(warnings: [String] = [], isStrict: Bool = false) {
        self.isStrict = isStrict
        self.warnings = warnings
    }

    func warn(_ message: String) {
        warnings.append(message)
    }

    /// Adds a warning about something that a simulated agent accepts, but a real one rejects.
    func warnThatConsulRejects(_ reason: String) {
        warn(Self.rejectionWarning(reason))
    }

    static let noEffect = "No effect on a simulated agent, see docs/reference/compatibility.md: "

    static func rejectionWarning(_ reason: String) -> String {
        "A real Consul agent would reject this configuration: " + reason
    }

    func fail(_ message: String) {
        errors.append(message)
    }

    func check() throws(FormatError) {
        try reject(if: !errors.isEmpty, GoMultiError.text(errors))
    }
}
