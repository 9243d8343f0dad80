// SPDX-License-Identifier: MIT

import FakeConsulTestSupport

@testable import FakeConsul
@testable import Scenarios

/// Stands in for the command after `--`. The test sends its requests, and makes it exit.
final class ScriptedCommand: ProgramHost, ProgramHandle {
    let simulation: EmbeddedTestbed
    let disks: any MachineDisks = UserDisk()
    var encounters: [LimitationEncounter] = []
    private(set) var launch: ProgramLaunch?
    private(set) var notices: [String] = []

    private var running: RunningScenario?
    private var result: FinishedRun?

    var testbed: Testbed { simulation }
    var hasGaps: Bool { false }
    var hasChildren: Bool { false }

    init(in scenario: Scenario, on testbed: EmbeddedTestbed? = nil) throws {
        simulation = try testbed ?? scenario.makeTestbed(seed: 1)
        var context = ProgramSet.Context(host: self) {}
        context.notify = { [weak self] in self?.notices.append($0) }
        running = try scenario.adding(command: ["tests"])
            .start(RunSettings(seed: 1), with: context, timing: .withoutWarmUp) { [weak self] in self?.result = $0 }
        simulation.advance(by: .zero)
    }

    /// Lets it exit unless the status is nil, and returns the result of the run.
    func finish(with status: Int32?) throws -> ScenarioRun {
        defer {
            simulation.cancelTimers()
            running = nil
        }

        status.map { launch?.onExit($0, "") }
        _ = simulation.advance(within: .seconds(600)) { self.result != nil }
        return try ScenarioRun(withoutControlRuns: require(result))
    }

    func start(_ launch: ProgramLaunch) -> any ProgramHandle {
        self.launch = launch
        return self
    }

    func environment(at agent: Int) -> [String] {
        []
    }

    func serve(at host: String, _ handler: @escaping RequestHandler) throws -> String {
        try simulation.serve(at: host, handler)
    }

    func terminateAll(_ done: @escaping () -> Void) {
        done()
    }

    func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void) {}
    func setFrozen(_ isFrozen: Bool) {}
    func signalMainProcess(_ signal: Int32) {}
    func kill() {}
}
