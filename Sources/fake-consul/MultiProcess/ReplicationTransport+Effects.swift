// SPDX-License-Identifier: MIT

import FakeConsul

/// Selects the commands and effects of a shared world that this process has to perform.
extension ReplicationTransport {
    /// Executes a control command that affects every process of a shared world. Returns false for other commands.
    func perform(_ command: ControlCommand, completion: @escaping (Result<Void, FakeConsulError>) -> Void) -> Bool {
        guard core.phase.isShared else { return false }

        switch command {
        case .advance(let duration, _):
            host.clock.jump(by: duration)
        case .advanceToNextEvent:
            guard let next = host.world.nextDeadline else {
                completion(.failure(.noNextEvent))
                return true
            }
            host.clock.jump(by: next - host.now)
        case .reset:
            reset(completion)
            return true
        default:
            return false
        }

        completion(.success(()))
        return true
    }

    /// Translates an effect to this process's request IDs and agent numbers. Returns nil if it is for another process.
    func localEffect(of effect: Effect) -> Effect? {
        guard core.phase.isShared else { return effect }

        if mode == .replaying || host.ownAgents.isEmpty {
            switch effect {
            case .probe(let id, _), .callHandler(let id, _): deferredProbes[id] = effect
            default: break
            }
        }
        if mode == .replaying {
            return nil
        }

        switch effect {
        case .respond(let id, let response):
            if let id = localRequestID(id) {
                return .respond(id, response)
            }
            // Responses to reads have an index header.
            let isWrite = response.status == .ok && response.headers[.consulIndex] == nil
            if isWrite, host.ownAgents.first?.isLeader == true {
                handle(.dataChanged(lastEvent))
            }
            return nil
        case .begin(let id, let response):
            return localRequestID(id).map { .begin($0, response) }
        case .send(let id, let chunk):
            return localRequestID(id).map { .send($0, chunk) }
        case .end(let id):
            return localRequestID(id).map { .end($0) }
        case .hangUp(let id, let mode, let response):
            return localRequestID(id).map { .hangUp($0, mode, response) }
        case .drop(let id):
            return localRequestID(id).map { .drop($0) }
        case .respondDNS(let id, let message):
            return localRequestID(id).map { .respondDNS($0, message) }
        case .relay(let id, let request):
            return localRequestID(id).map { .relay($0, request) }
        case .control(let id, let command, let makeResponse):
            if let id = localRequestID(id) {
                return .control(id, command, makeResponse)
            }
            return command.affectsEveryProcess ? effect : nil
        case .persist(let agent, let change):
            // A process that is cut off from its peers does not persist its state.
            if mode == .standalone {
                return nil
            }
            handle(.dataChanged(lastEvent))
            return localAgentNumber(agent).map { .persist(agent: $0, change) }
        case .file(let agent, let file):
            return localAgentNumber(agent).map { .file(agent: $0, file) }
        case .reload(let number, let agent):
            return localAgentNumber(agent).map { .reload(number, agent: $0) }
        case .refuseConnections(let agent):
            return localAgentNumber(agent).map { .refuseConnections(agent: $0) }
        case .acceptConnections(let agent):
            return localAgentNumber(agent).map { .acceptConnections(agent: $0) }
        case .closePort(let agent):
            return localAgentNumber(agent).map { .closePort(agent: $0) }
        case .openPort(let agent):
            return localAgentNumber(agent).map { .openPort(agent: $0) }
        case .wipe(let agent):
            return localAgentNumber(agent).map { .wipe(agent: $0) }
        case .stop(let agent, let status):
            return localAgentNumber(agent).map { .stop(agent: $0, status: status) }
        case .probe, .callHandler, .fetch, .command(_, .run):
            return host.world.agent(running: effect).flatMap(localAgentNumber) == nil ? nil : effect
        case .sendMetrics(let agent, _, _):
            return localAgentNumber(agent) == nil ? nil : effect
        case .connectToProcess(_, let agent, _, _):
            if localAgentNumber(agent) != nil {
                return effect
            }
            deferredJoins.append(effect)
            return nil
        case .command, .cancelProbe, .queryResolver, .adjustConnections, .checkPort, .adjustApplication:
            return effect
        }
    }

    /// Returns a request's local ID, or nil if another process received the request. Read-only control API requests are
    /// not tagged with a process, because they are not replicated.
    private func localRequestID(_ id: RequestID) -> RequestID? {
        id.joinID == 0 || id.isTagged(core.joinID) ? id.untagged : nil
    }

    /// Returns an agent's local number, or nil if the agent belongs to another process.
    private func localAgentNumber(_ agent: Int) -> Int? {
        let number = agent - firstAgent
        return host.plan.agents.indices.contains(number) ? number : nil
    }
}

extension ControlCommand {
    /// True if every process of a shared world has to execute the command.
    fileprivate var affectsEveryProcess: Bool {
        switch self {
        case .pause, .resume, .advance, .advanceToNextEvent: true
        default: false
        }
    }
}
