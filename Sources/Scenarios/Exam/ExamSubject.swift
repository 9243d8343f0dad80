// SPDX-License-Identifier: MIT

import FakeConsul

/// The program under test.
struct ExamSubject {
    /// The services that it needs from its start.
    var services: [String] = []
    /// Loads the program's data into Consul. The closure receives an error message if that fails.
    var setUp: (_ done: @escaping (String?) -> Void) -> Void = { $0(nil) }
    /// Starts the program. If it exits by itself, the closure receives its exit status and the tail of its output.
    var start: (_ ended: @escaping (Int32, String) -> Void) -> Void = { _ in }
    var end: (_ done: @escaping () -> Void) -> Void = { $0() }
    /// Queries the program's state; nil if the exam has no state command.
    var queryState: ((_ completion: @escaping (_ status: Int32, _ output: String) -> Void) -> Void)?
    /// Returns the time that was lost to a busy machine since the last call.
    var measureDelay: () -> SchedulingDelay = { SchedulingDelay() }
    /// How long the program runs before the first fault.
    var baselineDuration = Duration.seconds(15)
    /// The longest time for which a test case waits for a timeout.
    var maxFreezeTime = Duration.seconds(140)
    var disabledRules: Set<ClientRule> = []
    var secondValues: [String: String] = [:]
    /// The number of requests that the exam can evaluate.
    var journalCapacity = RunningScenario.journalCapacity
    /// Returns true once the exam has been cancelled.
    var isCancelled: () -> Bool = { false }

    /// It outlasts any timeout that the rules accept.
    static let maxVirtualFreezeTime = Duration.seconds(900)
}

extension ExamSubject {
    /// Runs a task in place of a command.
    mutating func replaceProgram(
        using launcher: ProgramLauncher,
        with body: @escaping @Sendable () async throws -> Void
    ) {
        var task: Task<Void, Never>?
        start = { ended in
            let ending = launcher.callback(ended)
            task = Task {
                do {
                    try await body()
                    ending(0, "")
                } catch {
                    if !Task.isCancelled {
                        ending(1, "\(error)")
                    }
                }
            }
        }
        end = { done in
            task?.cancel()
            launcher.terminateAll(done)
        }
    }

    /// Runs simulated clients in place of a program, as a scenario that outlasts the test case.
    init(simulating load: Load, after given: [Given], on testbed: Testbed) {
        self.init(maxFreezeTime: Self.maxVirtualFreezeTime)
        testbed.journal.assumeNoSockets()

        var scenario = Scenario("", duration: .seconds(7_200)) { load }
        scenario.given = given
        scenario.token = testbed.state.managementToken
        var running: RunningScenario?
        start = { ended in
            do throws(FakeConsulError) {
                running = try scenario.start(on: testbed) { _ in }
            } catch {
                ended(1, error.description)
            }
        }
        queryState = { $0(0, running?.clients.first?.stateDescription ?? "") }
    }
}
