// SPDX-License-Identifier: MIT

import FakeConsul

/// Runs commands on the machines of a simulation, in real or in virtual time. Confined to the simulation's thread.
package protocol ProgramHost: AnyObject {
    var testbed: Testbed { get }
    /// True if the driver will report a gap.
    var hasGaps: Bool { get }

    /// Returns the variables that a command on an agent's machine inherits, as `NAME=value`.
    func environment(at agent: Int) -> [String]
    @discardableResult
    func start(_ launch: ProgramLaunch) -> any ProgramHandle
    /// Sends a request from an agent's machine.
    func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void)
    /// Starts an HTTP server outside the cluster, and returns its address. It has the host name only in virtual time.
    func serve(at host: String, _ handler: @escaping RequestHandler) throws -> String
    func terminateAll(_ done: @escaping () -> Void)
}

/// A command that has been started, with its children.
package protocol ProgramHandle: AnyObject {
    /// True if the first process has exited, but others are left.
    var hasChildren: Bool { get }

    func setFrozen(_ isFrozen: Bool)
    /// Sends SIGTERM to the first process, as a container runtime does.
    func terminate()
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
    /// The time after which it is killed.
    package var limit: Duration?
    package var onLine: ((String) -> Void)?

    package init(_ command: [String], as role: Role, agent: Int, onExit: @escaping (Int32, String) -> Void) {
        self.command = command
        self.role = role
        self.agent = agent
        self.onExit = onExit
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
final class RealTimeHost: ProgramHost {
    let launcher: ProgramLauncher
    let testbed: Testbed
    let hasGaps = false

    private let loop: EventLoop
    private var servers: [HandlerServer] = []
    private let tasks: ExternalTasks
    private var fetchCount: UInt64 = 0
    private let inherited: () -> [String]

    init(on testbed: Testbed, _ loop: EventLoop, environment: @escaping () -> [String]) {
        launcher = ProgramLauncher(on: loop, environment: environment)
        tasks = ExternalTasks(loop: loop)
        self.testbed = testbed
        self.loop = loop
        inherited = environment
    }

    func environment(at agent: Int) -> [String] {
        let all = inherited()
        let addresses = ["CONSUL_HTTP_ADDR", "CONSUL_DNS_ADDR"].compactMap { name in
            let prefix = name + Host.variableSuffix(ofAgent: testbed.agents[agent].name) + "="
            return all.first { $0.hasPrefix(prefix) }.map { name + "=" + $0.dropFirst(prefix.count) }
        }
        return ProgramLaunch.merge(addresses, over: all)
    }

    func start(_ launch: ProgramLaunch) -> any ProgramHandle {
        launcher.start(
            launch.command,
            with: launch.environment(inheriting: environment(at: launch.agent)),
            limit: launch.limit,
            onLine: launch.onLine,
            onExit: launch.onExit
        )
    }

    func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void) {
        fetchCount += 1
        tasks.start(request, as: ProbeID(fetchCount), completion)
    }

    func serve(at host: String, _ handler: @escaping RequestHandler) throws -> String {
        let server = try HandlerServer(on: loop, handler: handler)
        servers.append(server)
        return "\(VirtualAddress.localhost):\(server.port)"
    }

    func terminateAll(_ done: @escaping () -> Void) {
        for server in servers.takeAll() {
            server.close()
        }
        tasks.cancelAll()
        launcher.terminateAll(done)
    }
}
