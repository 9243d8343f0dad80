// SPDX-License-Identifier: MIT

import FakeConsul

/// A webhook receiver that stands for a pager. It responds to every request with status 200.
///
/// The agents' watches reach it at `http://NAME/`. Conditions such as `calls of pager containing c2 >= 1` count its
/// calls.
public struct Receiver: Sendable {
    /// The name in conditions, which is also its host name.
    public var name: String

    /// Creates a receiver.
    public init(_ name: String) {
        self.name = name
    }
}

extension Receiver: ScenarioPart {
    /// Appends the receiver to the scenario.
    public func add(to scenario: inout Scenario) {
        scenario.receivers.append(self)
    }
}

extension Receiver: CodecRepresentable {
    package static let codecs: [Codec<Self>] = [
        Codec(
            "receiver",
            "A webhook receiver",
            Field<String>.text("name", "Its name, which is also its host name.")
                .converted(Program.validName, back: { $0 }),
            make: { Receiver($0) },
            parts: { $0.name }
        )
    ]
}
