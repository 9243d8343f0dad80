// SPDX-License-Identifier: MIT

/// The agent side of `consul exec`. A client writes a job to the KV store and fires a user event. Each agent that
/// allows it runs the command on this machine and writes the result next to the job (`consul agent/remote_exec.go`).
final class RemoteExec {
    /// The exit status of a command that could not be run, or whose output could not be written.
    private static let failed: Int32 = 255

    private let agent: any RunningAgent
    /// The jobs whose commands are running.
    private var jobs: [CommandID: RemoteJob] = [:]

    init(of agent: any RunningAgent) {
        self.agent = agent
    }

    var count: Int { jobs.count }

    func runs(_ id: CommandID) -> Bool {
        jobs[id] != nil
    }

    /// Starts the job that a client's event announces, if the agent allows it.
    func begin(_ event: UserEvent) {
        if agent.configuration.agent.disableRemoteExec {
            let values: AgentLog.Values = ["event_name": event.name, "event_id": event.id]
            return agent.log(
                .info,
                AgentLog.Line("agent", "ignoring remote exec event, disabled.", values)
            )
        }

        agent.log(.debug, AgentLog.Line("agent", "received remote exec event", ["id": event.id]))
        do throws(JSONError) {
            let location = try RemoteJob.Location(payload: event.payload ?? [])
            read(RemoteJob(location: location, node: agent.identity.nodeName), .stale)
        } catch {
            logError("failed to decode remote exec event", error.message)
        }
    }

    private func logError(_ message: String, _ reason: String) {
        agent.log(.error, AgentLog.Line("agent", message, ["error": reason]))
    }

    /// Reads the job from any server, or from the leader if that server does not have it yet.
    private func read(_ job: RemoteJob, _ consistency: ConsistencyMode) {
        agent.readKey(
            job.key,
            consistency,
            "KVS.Get \(job.location.session)"
        ) { [self] outcome in
            switch outcome {
            case .failure(let error):
                logError("failed to get remote exec job", error.message)
            case .success(let document?):
                accept(job, document)
            case .success where consistency == .stale:
                agent.log(
                    .debug,
                    AgentLog.Line("agent", "trying consistent fetch of remote exec job spec")
                )
                read(job, .default)
            case .success:
                agent.log(.debug, AgentLog.Line("agent", "remote exec aborted, job spec missing"))
            }
        }
    }

    private func accept(_ job: RemoteJob, _ document: [UInt8]) {
        var job = job
        let command: RemoteCommand
        do throws(JSONError) {
            command = try job.read(document)
        } catch {
            return logError("failed to decode remote exec spec", error.message)
        }

        write("ack", [], of: job) { [self, job] failure in
            if let failure {
                return logError("failed to ack remote exec job", failure)
            }
            start(command, of: job)
        }
    }

    private func start(_ command: RemoteCommand, of job: RemoteJob) {
        agent.log(.info, AgentLog.Line("agent", "remote exec script", ["script": command.text]))
        guard let id = agent.run(command) else {
            logError("failed to start remote exec", "too many commands are running")
            return writeExit(Self.failed, of: job)
        }

        jobs[id] = job
        startHeartbeat(of: id)
    }

    /// Handles the shell's report about a command. Does nothing if the command has already exited.
    func reported(_ id: CommandID, _ event: RemoteCommandEvent) {
        switch event {
        case .output(let chunk):
            writeOutput(chunk, of: id)
        case .exit(let status):
            end(id, status)
        case .failed(let reason):
            if jobs[id] != nil {
                logError("failed to start remote exec", reason)
            }
            end(id, Self.failed)
        }
    }

    /// Kills all commands, because the agent's process has exited.
    func end() {
        for id in jobs.keys.sorted(by: { $0.number < $1.number }) {
            agent.order(.kill, to: id)
        }
        jobs = [:]
    }

    private func startHeartbeat(of id: CommandID) {
        stopHeartbeat(of: id)
        guard let job = jobs[id] else { return }
        jobs[id]?.timer = agent.runAfter(job.heartbeat) { [self] in writeOutput([], of: id) }
    }

    private func stopHeartbeat(of id: CommandID) {
        if let timer = jobs[id]?.timer.take() {
            agent.cancel(timer)
        }
    }

    /// Writes the next output key. An empty value is a heartbeat, which shows that the command is still running.
    private func writeOutput(_ chunk: [UInt8], of id: CommandID) {
        stopHeartbeat(of: id)
        guard let job = jobs[id] else { return }

        jobs[id]?.outputCount += 1
        let number = String(job.outputCount, radix: 16)
        let name = "out/" + String(repeating: "0", count: max(0, 5 - number.count)) + number
        write(name, chunk, of: job) { [self] failure in
            guard jobs[id] != nil else { return }

            if let failure {
                logError("failed to write output for remote exec job", failure)
                agent.order(.kill, to: id)
                return end(id, Self.failed)
            }

            if !chunk.isEmpty {
                agent.order(.readMore, to: id)
            }

            startHeartbeat(of: id)
        }
    }

    private func end(_ id: CommandID, _ status: Int32) {
        stopHeartbeat(of: id)
        if let job = jobs.removeValue(forKey: id) {
            writeExit(status, of: job)
        }
    }

    private func writeExit(_ status: Int32, of job: RemoteJob) {
        write("exit", Array(String(status).utf8), of: job) { [self] failure in
            if let failure {
                logError("failed to write exit code for remote exec job", failure)
            }
        }
    }

    /// Writes a key that belongs to the client's session. Calls `completion` with the error, or with nil.
    private func write(
        _ name: String,
        _ value: [UInt8],
        of job: RemoteJob,
        then completion: @escaping (_ failure: String?) -> Void
    ) {
        var pair = KVPair(key: job.responseKey(name))
        pair.value = value
        pair.session = job.location.session
        agent.write(.kv(.lock, pair)) { result in
            switch result {
            case .success(.accepted(true)): completion(nil)
            case .success(.rejected(let message)): completion(message)
            case .success: completion("write failed")
            case .failure(let error): completion(error.message)
            }
        }
    }
}

extension RemoteCommand {
    /// The command as the log shows it.
    fileprivate var text: String {
        switch self {
        case .program(let arguments): arguments.joined(separator: " ")
        case .line(let line): line
        case .script(let script): "\(script.count) bytes"
        }
    }
}

/// A job of `consul exec` at one agent.
struct RemoteJob {
    /// The job's location in the KV store, from the payload of the client's user event.
    struct Location: Sendable {
        var prefix: String
        /// The client's session. It locks the agent's keys, so that they are deleted when the client goes away.
        var session: String
    }

    let location: Location
    let node: String
    /// How long the command may produce no output before the agent writes a heartbeat.
    var heartbeat = Duration.zero
    var outputCount = 0
    var timer: EventID?

    /// A lower bound that we add. In Consul, a job without an interval makes the agent write continuously.
    private static let shortestHeartbeat = Duration.milliseconds(100)

    var key: KVKey { key(["job"]) }

    /// The key for a part of the agent's response: `ack`, `out/00000`, `exit`.
    func responseKey(_ name: String) -> KVKey {
        key([node, name])
    }

    /// Joins names as Go's `path.Join` does.
    private func key(_ names: [String]) -> KVKey {
        let path = "/" + ([location.prefix, location.session] + names).joined(separator: "/")
        let cleaned = GoPath.clean(Array(path.utf8))
        return KVKey(location.prefix.hasPrefix("/") ? cleaned : Array(cleaned.dropFirst()))
    }

    /// Reads the interval and the command from the content of the job's key.
    mutating func read(_ document: [UInt8]) throws(JSONError) -> RemoteCommand {
        let shape = JSONStruct.plain("agent.remoteExecSpec", unknownFields: .ignored)
        var wait: Int64 = 0
        let command = try JSONObjectReader.read(
            JSONParser.parse(document, .whole),
            shape,
            rejectsUnknown: false
        ) { object -> RemoteCommand in
            let line = object.string("Command")
            let arguments = object.strings("Args") ?? []
            let script = object.bytes("Script") ?? []
            wait = object.int64("Wait")
            guard arguments.isEmpty else { return .program(arguments) }
            return script.isEmpty ? .line(line) : .script(script)
        }

        heartbeat = max(.nanoseconds(wait), Self.shortestHeartbeat)
        return command
    }
}

extension RemoteJob.Location {
    init(payload: [UInt8]) throws(JSONError) {
        let shape = JSONStruct.plain("agent.remoteExecEvent", unknownFields: .ignored)
        self = try JSONObjectReader.read(
            JSONParser.parse(payload, .whole),
            shape,
            rejectsUnknown: false
        ) {
            RemoteJob.Location(prefix: $0.string("Prefix"), session: $0.string("Session"))
        }
    }
}
