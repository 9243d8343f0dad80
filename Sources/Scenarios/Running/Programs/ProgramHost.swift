// SPDX-License-Identifier: MIT

import FakeConsul

/// Runs commands on the machines of a simulation, in real or in virtual time. Confined to the simulation's thread.
package protocol ProgramHost: AnyObject {
    var testbed: Testbed { get }
    var disks: any MachineDisks { get }
    /// True if the driver will report a gap.
    var hasGaps: Bool { get }
    /// The limitations that the programs have met so far.
    var encounters: [LimitationEncounter] { get }

    /// Returns the variables that a command on an agent's machine inherits, as `NAME=value`.
    func environment(at agent: Int) -> [String]
    @discardableResult
    func start(_ launch: ProgramLaunch) -> any ProgramHandle
    /// Sends a request from an agent's machine.
    func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void)
    /// Starts an HTTP server outside the cluster, and returns its address. It has the host name only in virtual time.
    func serve(at host: String, _ handler: @escaping RequestHandler) throws -> String
    /// Sends the programs' TCP connections to an address elsewhere. That only works in virtual time.
    func redirect(_ address: VirtualAddress, to redirection: Redirection)
    func terminateAll(_ done: @escaping () -> Void)
}

/// The server that stands in for an address in a program's own files.
package enum Redirection {
    /// A port on an agent's machine.
    case port(Int, ofAgent: Int)
    /// The program that listens at the same port, on any machine. If none ever has, it is the fallback.
    case program(fallback: VirtualAddress?)
}

extension ProgramHost {
    package func redirect(_ address: VirtualAddress, to redirection: Redirection) {}

    /// Returns the `HOST` and the `PORT` of a replica.
    ///
    /// - Parameter position: the number of earlier replicas on the same machine.
    package func address(ofReplicaAt agent: Int, position: Int = 0) -> (host: String, port: Int) {
        guard let network = (testbed as? EmbeddedTestbed)?.socketNetwork else { return ProgramLaunch.localAddress }
        return (network.machine(of: agent).address, 8_080 + ProgramLaunch.portCount * position)
    }

    /// Runs the scripts of health checks on their agents' machines. In real time, the agents do that themselves.
    ///
    /// - Parameter script: returns the shell script for a check's command.
    package func runCheckScripts(with variables: [String], as script: @escaping (String) -> String = { $0 }) {
        (testbed as? EmbeddedTestbed)?.startCheckScripts { [unowned self] check, onExit in
            let command = script("exec " + check.arguments.map(ShellCommand.quoted).joined(separator: " "))
            var launch = ProgramLaunch(["/bin/sh", "-c", command], as: .setup, agent: check.agent, onExit: onExit)
            launch.variables = variables
            launch.limit = check.timeout
            return start(launch).kill
        }
    }
}

/// A command that has been started, with its children.
package protocol ProgramHandle: AnyObject {
    /// True if the first process has exited, but others are left.
    var hasChildren: Bool { get }

    func setFrozen(_ isFrozen: Bool)
    /// Sends a signal only to the main process, as a container runtime does.
    func signalMainProcess(_ signal: Int32)
    func kill()
}

package struct ProgramLaunch {
    package enum Role {
        /// The code under test.
        case program
        case setup, state
    }

    package let command: [String]
    package let role: Role
    /// The agent on the same machine.
    package let agent: Int
    /// Called with the exit status as a shell reports it, and the tail of the output.
    package let onExit: (_ status: Int32, _ output: String) -> Void
    /// Additional environment variables, as `NAME=value`.
    package var variables: [String] = []
    /// Nil unless it is an application process.
    package var sender: Request.Sender?
    /// False for a command that only uses the network of its agent's machine, and not its files or its processes.
    package var hasMachine = true
    /// True if it may be a monitor. It then also sees virtual times of a file's creation and last change, with which
    /// it may implement a cooldown.
    package var isMonitor = false
    /// The time after which it is killed.
    package var limit: Duration?
    package var onLine: ((String) -> Void)?
    /// If set, it gets the lines of standard error in place of `onLine`. In real time, lines that the program prints
    /// at once to both streams can then lose their order.
    package var onErrorLine: ((String) -> Void)?
    /// The time for which a call to `listen` waits. It only applies in virtual time.
    package var startsIn = Duration.zero
    /// Gets the exit status of the main process if others are left. If it returns true, a new daemon or else the oldest
    /// process becomes the main process, as under systemd. It only applies in virtual time.
    package var outlivesMainProcess: ((_ status: Int32, _ hasNewDaemon: Bool) -> Bool)?

    package init(_ command: [String], as role: Role, agent: Int, onExit: @escaping (Int32, String) -> Void) {
        self.command = command
        self.role = role
        self.agent = agent
        self.onExit = onExit
    }

    /// The number of ports that each replica can use, starting at its `PORT`.
    fileprivate static let portCount = 10

    /// A new `HOST` and `PORT` for a program in real time.
    package static var localAddress: (host: String, port: Int) { ("127.0.0.1", ProgramLauncher.freePorts(portCount)) }

    /// Returns the variables that every program gets: in `run`, in a scenario and in the exam.
    package static func variables(ofReplica name: String, at address: (host: String, port: Int)) -> [String] {
        // Python would keep its output in a buffer, so that lines had wrong times, or were lost.
        ["REPLICA=\(name)", "HOST=\(address.host)", "PORT=\(address.port)", "PYTHONUNBUFFERED=1"]
    }

    /// The value of one of its own variables.
    package subscript(name: String) -> String? { variables.first { $0.hasPrefix(name + "=") }?.cut(at: "=")?.1 }

    package func environment(inheriting inherited: [String]) -> [String] {
        Self.merge(variables, over: inherited)
    }

    /// Programs disagree about which of two equal names counts.
    package static func merge(_ variables: [String], over inherited: [String]) -> [String] {
        let prefixes = variables.map { ($0.cut(at: "=")?.0 ?? $0) + "=" }
        return variables + inherited.filter { !prefixes.contains(where: $0.hasPrefix) }
    }
}

/// Keeps the tail of a program's output, and reports its lines.
package struct ProgramOutput {
    private let onLine: ((String) -> Void)?
    private var tail: [UInt8] = []
    private var line: [UInt8] = []

    /// The limit for the tail, and for each line.
    static let maxSize = 64 << 10

    package init(onLine: ((String) -> Void)?) {
        self.onLine = onLine
    }

    package mutating func append(_ bytes: [UInt8]) {
        tail += bytes
        if tail.count > 2 * Self.maxSize {
            tail.removeFirst(tail.count - Self.maxSize)
        }
        guard onLine != nil else { return }

        for byte in bytes {
            if byte == UInt8(ascii: "\n") {
                endLine()
            } else if line.count < Self.maxSize {
                line.append(byte)
            }
        }
    }

    /// Reports an incomplete last line, and returns the tail.
    package mutating func finish() -> String {
        endLine()
        return String(decoding: tail, as: UTF8.self)
    }

    /// Reports a line without its colours and other control characters.
    private mutating func endLine() {
        let parts = line.takeAll().split(separator: 0x1b, omittingEmptySubsequences: false)
        let visible =
            parts[0] + parts.dropFirst().flatMap { $0.dropFirst().drop { $0 < UInt8(ascii: "@") }.dropFirst() }
        onLine?(String(decoding: visible.map { max($0, UInt8(ascii: " ")) }, as: UTF8.self))
    }
}

/// Runs commands in real time. They share the real machine, but each gets the ports of its own agent.
package final class RealTimeHost: ProgramHost {
    package let launcher: ProgramLauncher
    package let testbed: Testbed
    package let hasGaps = false
    package var disks: any MachineDisks { userDisk }
    package var encounters: [LimitationEncounter] = []
    /// Starts the command after `--`, which gets our terminal.
    package var startCommand: ((ProgramLaunch, _ environment: [String]) -> any ProgramHandle)?

    private let loop: EventLoop
    private let userDisk = UserDisk()
    private var servers: [HandlerServer] = []
    private let tasks: ExternalTasks
    private var fetchCount: UInt64 = 0
    private let inherited: () -> [String]

    package init(on testbed: Testbed, _ loop: EventLoop, environment: @escaping () -> [String]) {
        launcher = ProgramLauncher(on: loop, environment: environment)
        tasks = ExternalTasks(loop: loop)
        self.testbed = testbed
        self.loop = loop
        inherited = environment
    }

    package func environment(at agent: Int) -> [String] {
        let all = inherited()
        let addresses = ["CONSUL_HTTP_ADDR", "CONSUL_DNS_ADDR"].compactMap { name in
            let prefix = name + Host.variableSuffix(ofAgent: testbed.agents[agent].name) + "="
            return all.first { $0.hasPrefix(prefix) }.map { name + "=" + $0.dropFirst(prefix.count) }
        }
        return ProgramLaunch.merge(addresses, over: all)
    }

    package func start(_ launch: ProgramLaunch) -> any ProgramHandle {
        let variables = launch.environment(inheriting: environment(at: launch.agent))
        if launch.role == .program, launch.sender == nil, let startCommand {
            return startCommand(launch, variables)
        }

        return launcher.start(
            launch.command,
            with: variables,
            limit: launch.limit,
            onLine: launch.onLine,
            onErrorLine: launch.onErrorLine,
            onExit: launch.onExit
        )
    }

    package func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void) {
        fetchCount += 1
        tasks.start(request, as: ProbeID(fetchCount), completion)
    }

    package func serve(at host: String, _ handler: @escaping RequestHandler) throws -> String {
        let server = try HandlerServer(on: loop, handler: handler)
        servers.append(server)
        return "\(VirtualAddress.localhost):\(server.port)"
    }

    package func terminateAll(_ done: @escaping () -> Void) {
        for server in servers.takeAll() {
            server.close()
        }
        tasks.cancelAll()
        launcher.terminateAll { [userDisk] in
            userDisk.removeFolders()
            done()
        }
    }
}
