// SPDX-License-Identifier: MIT

/// A process of the code under test, on the machine of an agent. The core decides when it runs, and a driver runs it.
package struct ApplicationProcess: Equatable, Sendable {
    struct Exit: Equatable {
        let status: Int
        /// One line, optionally followed by a traceback.
        var reason = ""
        /// True if SIGTERM has ended the process, as it does without a handler. That is no fault of the process.
        var isTermination = false

        /// SIGKILL at the end of the grace period.
        static let forced = Exit(status: 137, reason: "killed \(GoDuration.format(gracePeriod)) after SIGTERM")

        var summary: String {
            let line = reason.prefix(200).prefix { !$0.isNewline }
            return "exits with status \(status)" + (line.isEmpty ? "" : ": \(line)")
        }

        var details: String { String(reason.drop { !$0.isNewline }) }
    }

    /// The number of the first process. Agents and service instances have lower ones.
    static let first = 1 << 21
    static let maxCount = 1_000
    /// The time between SIGTERM and SIGKILL, as in Kubernetes.
    static let gracePeriod = Duration.seconds(30)
    /// The exit status of a process that SIGTERM has ended.
    static let terminatedStatus = 143

    let number: Int
    package let name: String
    /// The agent on the same machine.
    package let agent: Int
    package var state = MachineCondition.dead
    /// The number of times that the process has started.
    package var incarnation = 0
    var restart = RestartPolicy.never
    /// How the process has exited by itself. Nil once it has started again, or a fault keeps it down.
    var exit: Exit?
    /// True from SIGTERM until the process is dead.
    package var isTerminating = false

    /// True if it was killed at the end of the grace period.
    package var hasIgnoredTermination: Bool { exit == .forced }

    /// Identifies the requests of the current incarnation.
    package var sender: Request.Sender { Request.Sender(process: name, incarnation: incarnation) }
}

/// The application processes of a simulation, in the order of their declarations.
struct ApplicationProcesses {
    private(set) var all: [ApplicationProcess] = []

    subscript(number: Int) -> ApplicationProcess? {
        let index = number - ApplicationProcess.first
        return index >= 0 && index < all.count ? all[index] : nil
    }

    func named(_ name: String) -> ApplicationProcess? {
        all.first { $0.name == name }
    }

    /// Adds a process that has not started yet, and returns its number.
    mutating func add(_ name: String, at agent: Int, restart: RestartPolicy) -> Int {
        let number = ApplicationProcess.first + all.count
        all.append(ApplicationProcess(number: number, name: name, agent: agent, restart: restart))
        return number
    }

    mutating func setExit(_ exit: ApplicationProcess.Exit?, of number: Int) {
        all[number - ApplicationProcess.first].exit = exit
    }

    /// Marks a process as terminating, and returns it. Returns nil if it already was.
    mutating func terminate(_ number: Int) -> ApplicationProcess? {
        guard self[number]?.isTerminating == false else { return nil }

        all[number - ApplicationProcess.first].isTerminating = true
        return self[number]
    }

    /// Changes the state of a process, and returns the process. Returns nil if nothing has changed.
    mutating func change(_ number: Int, to state: MachineCondition) -> ApplicationProcess? {
        guard var process = self[number], process.state != state else { return nil }

        process.incarnation += process.state == .dead ? 1 : 0
        process.state = state
        process.isTerminating = process.isTerminating && state != .dead
        all[number - ApplicationProcess.first] = process
        return process
    }
}
