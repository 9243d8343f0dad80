// SPDX-License-Identifier: MIT

extension Recording {
    /// Describes each input in one line, with its number and its time. No simulation is needed for that, so the list
    /// is the same in every release.
    ///
    /// - Parameter limit: the time since the start at which the list ends.
    package func inputLines(upTo limit: Duration? = nil) -> [String] {
        let lines = listedInputs().prefix { $0.time <= (limit ?? $0.time) }
        return lines.enumerated().map { "\($0.offset + 1)  \(GoDuration.format($0.element.time))  \($0.element.text)" }
    }

    /// Returns the inputs that users see, each with its index in `inputs` and its time since the start.
    func listedInputs() -> [(position: Int, time: Duration, text: String)] {
        let names: [String] = (try? plans().map(\.name)) ?? []
        return inputs.indices.compactMap { position in
            let (time, _, input) = inputs[position]
            return input.summary(agentNames: names).map { (position, time - origin.now, $0) }
        }
    }
}

extension Input {
    /// Describes the input without bodies and secrets. Returns nil if it is only a step of the shell.
    fileprivate func summary(agentNames names: [String]) -> String? {
        guard let text = text(agentNames: names) else { return nil }
        return GoQuote.isPrintable(Array(text.utf8)) ? text : GoQuote.quote(text)
    }

    private func text(agentNames names: [String]) -> String? {
        func name(_ agent: Int) -> String {
            if agent >= Instance.first {
                return "an instance"
            }
            return names.indices.contains(agent) ? names[agent] : "agent \(agent)"
        }

        switch self {
        case .request(let request, _, let agent): return "\(name(agent)): \(request.recordedSummary)"
        case .control(let operation, _): return "sim: " + operation.summary
        case .driverRequest(let request, _): return "sim: " + request.recordedSummary
        case .dns(let packet, _, let agent, _, _): return "\(name(agent)): DNS query" + Self.question(in: packet)
        case .resolverAnswer(_, let answer): return answer == nil ? "a recursor fails" : "a recursor answers"
        case .probe(let id, let result): return "probe \(id.number) is \(result.status.name)"
        case .handlerEnded(let id, let result):
            return "handler \(id.number) \(result.failure == nil ? "ends" : "fails")"
        case .command(let id, .output(let bytes)): return "command \(id.number) prints \(counted(bytes.count, "byte"))"
        case .command(let id, .exit(let status)): return "command \(id.number) exits with status \(status)"
        case .command(let id, .failed): return "command \(id.number) can't start"
        case .relay(_, let response?): return "a relayed request gets status \(response.status.code)"
        case .relay(_, nil): return "a relayed request fails"
        case .fetched(let agent, _, let result): return "\(name(agent)): a fetch \(result.isOK ? "succeeds" : "fails")"
        case .hangUp: return "a client closes its connection"
        case .heartbeats(let heartbeats): return heartbeats == nil ? "heartbeats end" : "heartbeats begin"
        case .reload(let agent, _, _): return "\(name(agent)): reload"
        case .file(let file): return "an agent \(file == nil ? "misses" : "reads") a file in its data directory"
        case .processJoined(let process, _): return "process \(process.name) joins"
        case .processExited(let process): return "process \(process) exits"
        case .processHung(let process, let hasRecovered):
            return "process \(process) \(hasRecovered ? "resumes" : "hangs")"
        case .processLeaving(let process): return "process \(process) leaves"
        case .processTerminating(let process): return "process \(process) shuts down"
        case .checkpoint(let saved?): return "the cluster resumes with \(counted(saved.agents.count, "agent"))"
        case .checkpoint(nil): return "a checkpoint is due"
        case .missedCall(let address, _): return "a client can't connect to \(address)"
        case .listenFailed(let failures): return "\(counted(failures.count, "instance")) can't listen"
        case .end(let reason): return "end: " + reason
        case .effectCompleted, .effectsTaken: return nil
        }
    }

    private static func question(in packet: [UInt8]) -> String {
        (try? DNSDecoder.decode(packet))?.questions.first.map { " for " + $0.name.text } ?? ""
    }
}

extension Request {
    fileprivate var recordedSummary: String {
        let query = rawQuery.isEmpty ? "" : "?" + Redaction.query(rawQuery)
        let size = body.isEmpty ? "" : " (\(counted(body.count, "byte")))"
        return SecretFilter().hide(in: "\(method.name) \(Redaction.path(rawPath))\(query)\(size)")
    }
}

extension ControlOperation {
    fileprivate var summary: String {
        switch self {
        case .inject(let injection), .injectSchedule(let injection, _):
            var secrets = SecretFilter()
            secrets.addAll(in: injection.json)
            return "inject " + secrets.hide(in: injection.json.orderedJSON)
        case .undo(let id): return "undo \(id)"
        case .heal: return "heal"
        case .elect(let selector): return "elect \(selector)"
        case .addInstances(let count, let service, _, _): return "add \(counted(count, "instance")) of \(service)"
        case .addApplication(let name, _, _): return "start \(name)"
        case .exitApplication(let name, let status, _): return "\(name) exits with status \(status)"
        case .addToken: return "add a token"
        case .edit(.key(let key, _, let value, _)): return "\(value == nil ? "delete" : "set") the key \(key)"
        case .edit(.newInstance(let service, _)): return "add an instance of \(service)"
        case .edit(.registration(let isOn, let instance)): return "\(isOn ? "register" : "deregister") \(instance)"
        case .edit(.maintenance(let isOn, let instance)): return "\(isOn ? "begin" : "end") maintenance of \(instance)"
        case .edit(.port(let port, let instance)): return "move \(instance) to port \(port)"
        case .clearJournal: return "clear the journal"
        case .beginRun: return "begin a simulation test"
        }
    }
}
