// SPDX-License-Identifier: MIT

/// When a process that has exited by itself starts again, like systemd's `Restart=` and `RestartSec=`.
///
/// The delay is between 100 ms and 24 hours, and the number of restarts has no limit. Faults that kill a process
/// restart it under every policy.
public struct RestartPolicy: Hashable, Sendable {
    package enum Condition: String, CaseIterable, Sendable {
        case never, always
        case onFailure = "on_failure"
    }

    var condition: Condition
    var delay = Duration.seconds(1)

    /// The process stays down.
    public static let never = Self(condition: .never)
    /// The process starts again after one second.
    public static let always = Self(condition: .always)
    /// The process starts again after one second, unless its exit status is 0.
    public static let onFailure = Self(condition: .onFailure)

    /// Returns the policy with another delay, as in `.always.after(.seconds(5))`.
    public func after(_ delay: Duration) -> Self {
        Self(condition: condition, delay: delay)
    }

    package func restarts(afterStatus status: Int) -> Bool {
        condition == .always || condition == .onFailure && status != 0
    }

    func validate() throws(FakeConsulError) {
        guard delay >= .milliseconds(100), delay <= .seconds(86_400) else {
            throw FakeConsulError("the restart delay must be between 100ms and 24h")
        }
    }
}

extension RestartPolicy.Condition {
    package var policy: RestartPolicy { RestartPolicy(condition: self) }
}

extension RestartPolicy: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        condition.rawValue.write(to: &writer)
        delay.write(to: &writer)
    }

    package init(from reader: inout BinaryReader) throws(FormatError) {
        guard let condition = Condition(rawValue: try reader.value()) else {
            throw reader.decodingError("invalid restart policy")
        }
        self.init(condition: condition, delay: try reader.value())
    }
}
