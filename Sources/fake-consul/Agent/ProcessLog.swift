// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Writes the agents' logs to standard output, and to the log file and syslog if they are configured, at the end of
/// every event loop iteration. With several agents, each line names its agent. In a large cluster, only the servers'
/// logs are written, and only once the cluster is ready. Use `consul monitor` to see a client agent's log.
///
/// While the log file cannot be written, its lines are lost, and the process continues.
final class ProcessLog: EventLoop.Participant {
    private struct Line {
        let time: Instant
        /// The agent's name in brackets, if a text log has several agents.
        let prefix: String
        let content: [UInt8]

        var bytes: [UInt8] { prefix.utf8 + content }
    }

    private let host: Host
    /// False if standard output belongs to a command that the process runs.
    var writesToOutput = true
    /// True if the last write to standard output would have blocked.
    private var isFull = false
    /// How long to wait for a slow reader, in milliseconds.
    private static let writeTimeout: Int32 = 1000
    private let json: Bool
    private var file: RotatingFile?
    private let syslog: Syslog?
    /// The position in each agent's log: the agent's number in this process, its incarnation, and the number of entries
    /// written so far.
    private var cursors: [(number: Int, agent: Agent, process: Int, count: UInt64)]

    /// Consul's default: a new file every day.
    private static let defaultMaxAge = Duration.seconds(24 * 3600)

    init(of host: Host, _ configuration: AgentConfiguration) throws(IOError) {
        self.host = host
        let settings = configuration.log
        let isLarge = host.plan.agents.count > Cluster.maxListedAgents
        cursors = host.ownAgents.enumerated().filter { !isLarge || $1.identity.isServer }.map {
            ($0, $1, $1.incarnation, isLarge ? $1.log.count : 0)
        }
        json = settings.json
        syslog = configuration.agent.enableSyslog ? try Syslog(facility: configuration.agent.syslogFacility) : nil
        guard !settings.file.isEmpty else { return }

        let age = settings.rotateDuration == .zero ? Self.defaultMaxAge : settings.rotateDuration
        let limits = RotatingFile.Limits(
            bytes: settings.rotateBytes,
            age: age,
            files: settings.rotateMaxFiles,
            hasTimestampInName: !host.plan.agents[0].identity.release.has(.plainLogName)
        )

        let clock = host.loop.clock
        do throws(IOError) {
            file = try RotatingFile(settings.file, limits) { clock.now }
        } catch {
            throw IOError("Failed to setup logging: \(error.message)")
        }
    }

    /// Skips everything that has been logged so far.
    func skipPending() {
        for index in cursors.indices {
            cursors[index].count = cursors[index].agent.log.count
        }
    }

    func flush() {
        var lines: [Line] = []
        let agents = host.ownAgents
        for (index, last) in cursors.enumerated() where last.number < agents.count {
            write(agents[agents.startIndex + last.number], index, to: &lines)
        }

        guard !lines.isEmpty else { return }

        if host.ownAgents.count > 1 {
            lines.sort { $0.time < $1.time }
        }
        if writesToOutput {
            print(lines.flatMap(\.bytes))
        }
        if let error = file?.writeOrDrop(lines.map(\.bytes)) {
            Terminal.printError("fake-consul: dropping lines until the log file can be written: \(error.message)")
        }

        if let syslog {
            let time = host.loop.clock.now
            for line in lines {
                syslog.write(line.content, prefix: line.prefix, at: time)
            }
        }
    }

    /// Writes to standard output. Drops lines if the output is not being read, for example because a test started the
    /// agent with a pipe and never drains it.
    private func print(_ bytes: [UInt8]) {
        // A writable pipe accepts this much without blocking.
        let chunkSize = 4096
        for start in stride(from: 0, to: bytes.count, by: chunkSize) {
            var output = pollfd(fd: STDOUT_FILENO, events: Int16(POLLOUT), revents: 0)
            isFull = poll(&output, 1, isFull ? 0 : Self.writeTimeout) == 0

            if isFull {
                return
            }

            _ = try? Files.write(
                STDOUT_FILENO,
                Array(bytes[start..<min(start + chunkSize, bytes.count)]),
                "stdout"
            )
        }
    }

    private func write(_ agent: Agent, _ index: Int, to lines: inout [Line]) {
        let last = cursors[index]
        // A restarted agent starts a new log. A checkpoint replaces the agent object, but keeps its log.
        let isResumed = last.agent.startedAt == agent.startedAt && last.count <= agent.log.count
        let isSame = last.agent === agent ? last.process == agent.incarnation : isResumed
        if isSame && last.count == agent.log.count {
            return
        }

        var entries = agent.log.entries(from: isSame ? last.count : 0)[...]
        if last.agent !== agent, !isSame, host.transport?.core.joinID != nil {
            // The agent has restarted in the world that it joined. The real process has not, so skip the startup lines.
            let start = entries.firstIndex { $0.line.message == "Consul agent running!" }
            entries = entries.dropFirst(start.map { $0 + 1 } ?? 0)
        }

        cursors[index] = (last.number, agent, agent.incarnation, agent.log.count)
        let name = host.plan.agents.count > 1 ? host.plan.agents[last.number].name : ""
        let level = agent.configuration.log.level ?? .info
        for logged in entries where logged.level >= level {
            // A new cluster simulates its first seconds in the past, but no log line may predate the process.
            let entry = AgentLog.Entry(
                time: max(logged.time, host.world.readyAt),
                level: logged.level,
                line: logged.line
            )

            var line = json ? entry.json : entry.bytes
            if json, !name.isEmpty {
                line.replaceSubrange(0..<1, with: Array(#"{"@agent":"\#(name)","#.utf8))
            }

            line.append(UInt8(ascii: "\n"))
            lines.append(Line(time: logged.time, prefix: json || name.isEmpty ? "" : "[\(name)] ", content: line))
        }
    }
}
