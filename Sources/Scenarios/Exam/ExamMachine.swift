// SPDX-License-Identifier: MIT

import FakeConsul

/// The machine of one replica in one run: its variables, its temporary folder, and the exam's commands on it.
struct ExamMachine: Sendable {

    /// The name of the replica in faults and timelines.
    let name: String

    private let replica: Int
    private let exam: Exam
    private let folder: TemporaryFolder
    private let variables: [String]

    private static let setupTimeout = Duration.seconds(60)
    private static let stateTimeout = Duration.seconds(5)

    /// - Parameter replica: counts from 1.
    init(replica: Int, in testCase: String, of exam: Exam) throws(FakeConsulError) {
        self.replica = replica
        self.exam = exam
        name = "replica-\(replica)"
        folder = try TemporaryFolder(modeForRoot: 0o1777)
        variables =
            [
                "EXAM_PORT=\(ProgramLauncher.freePorts(10))", "EXAM_CASE=\(testCase)", "EXAM_REPLICA=\(replica)",
                "TMPDIR=\(folder.path)",
            ]
            + (exam.certificates.map { ["CONSUL_CACERT=\($0.authority)"] } ?? [])
    }

    /// Returns its agent. The testbed must have one for each replica.
    func agent(in testbed: Testbed) -> Int {
        testbed.agents(for: nil)[replica - 1]
    }

    /// Removes their folders. All commands must have ended.
    static func remove(_ machines: [Self]) {
        for machine in machines {
            machine.folder.remove()
        }
    }

    /// - Parameter notesOutput: true to add the program's lines to the timeline.
    @discardableResult
    func startProgram(
        on host: any ProgramHost,
        as sender: Request.Sender? = nil,
        notesOutput: Bool,
        onExit: @escaping (Int32, String) -> Void
    ) -> any ProgramHandle {
        var launch = ProgramLaunch(exam.command, as: .program, agent: agent(in: host.testbed), onExit: onExit)
        launch.variables =
            variables + (exam.tokenRules.map { ["CONSUL_HTTP_TOKEN=" + host.testbed.state.token(for: $0)] } ?? [])
        launch.sender = sender
        if notesOutput {
            var previous = ""
            launch.onLine = { [testbed = host.testbed] line in
                // Indented lines are usually those of a stack trace.
                if line.first?.isWhitespace == false, line != previous {
                    previous = line
                    testbed.note("prints: " + line, from: name)
                }
            }
        }
        return host.start(launch)
    }

    /// Creates the program's token, and runs the setup command. `done` gets the error, or nil.
    func setUp(on host: any ProgramHost, done: @escaping (String?) -> Void) {
        do throws(FakeConsulError) {
            if let rules = exam.tokenRules {
                try host.testbed.perform(.addToken(rules: rules))
            }
            run(exam.setupCommand, named: "setup command", on: host, done: done)
        } catch {
            done(error.reason)
        }
    }

    /// Runs a command that prepares or changes the simulation. `done` gets the error, or nil.
    func run(_ command: String, named name: String, on host: any ProgramHost, done: @escaping (String?) -> Void) {
        guard !command.isEmpty else { return done(nil) }

        runShell(command, as: .setup, within: Self.setupTimeout, on: host) { status, output in
            done(status == 0 ? nil : "the \(name) exited with status \(status): \(output)")
        }
    }

    func queryState(on host: any ProgramHost, completion: @escaping (_ status: Int32, _ output: String) -> Void) {
        runShell(exam.stateCommand, as: .state, within: Self.stateTimeout, on: host, onExit: completion)
    }

    private func runShell(
        _ command: String,
        as role: ProgramLaunch.Role,
        within limit: Duration,
        on host: any ProgramHost,
        onExit: @escaping (Int32, String) -> Void
    ) {
        var launch = ProgramLaunch(
            ["/bin/sh", "-c", command],
            as: role,
            agent: agent(in: host.testbed),
            onExit: onExit
        )
        launch.variables = variables
        launch.limit = limit
        host.start(launch)
    }

    /// Returns the program as the subject of a test case.
    func subject(on host: any ProgramHost, notesOutput: Bool = false) -> ExamSubject {
        var subject = ExamSubject(baselineDuration: exam.baselineDuration)
        subject.disabledRules = exam.disabledRuleSet
        subject.secondValues = exam.secondValues
        subject.setUp = { setUp(on: host, done: $0) }
        subject.start = { startProgram(on: host, notesOutput: notesOutput, onExit: $0) }
        subject.end = host.terminateAll
        if !exam.stateCommand.isEmpty {
            subject.queryState = { queryState(on: host, completion: $0) }
        }
        return subject
    }
}
