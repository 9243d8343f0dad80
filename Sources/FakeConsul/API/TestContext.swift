// SPDX-License-Identifier: MIT

/// The name of the test that uses a simulation, for reports and for the command that runs it again.
package struct TestName: Sendable {
    /// The name as in `#function`, such as `testOutages()`.
    package let function: String
    /// The type that has the test; nil if it has none, or if that is unknown.
    private let suite: String?
    /// True if the name is that of the calling function, which may be a helper of the test.
    let isGuess: Bool

    /// A name that the test framework has reported.
    package init(_ function: String, in suite: String? = nil) {
        self.function = function
        self.suite = suite
        isGuess = false
    }

    init(caller function: String) {
        self.function = function
        suite = nil
        isGuess = true
    }

    /// The name without its parameters.
    var baseName: String { String(function.prefix { $0 != "(" }) }

    /// The command that runs the test. A wildcard replaces the characters that the shell or the filter would interpret.
    package var command: String {
        let path = suite.map { "\($0)/\(baseName)" } ?? baseName
        return "swift test --filter " + String(path.map { $0.isLetter || $0.isNumber || "_/".contains($0) ? $0 : "." })
    }
}

/// How a test uses a simulation. Unlike the options, this is not the user's choice.
struct TestContext: Sendable {
    /// Nil if the simulation was started without a test.
    var name: TestName?
    /// True to start with the cluster of `simulate`, instead of one with ports.
    var startsIsolated = false
    /// False if the clients are programs, so that none runs in this process.
    var hasLocalClients = true
    /// The HTTP port of the first agent, from which those of the others follow; 0 for free ports.
    var firstPort = 0
    /// Nil unless the simulation is for one of a range of seeds.
    var seedRun: SeedRun?
}
