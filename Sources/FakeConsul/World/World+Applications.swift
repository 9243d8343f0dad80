// SPDX-License-Identifier: MIT

/// The requests of application processes.
extension World {
    /// Returns true if the request comes from a process that has been killed since, even if it has started again.
    func isFromDeadProcess(_ request: Request) -> Bool {
        guard let sender = request.sender else { return false }
        guard let process = cluster.applications.named(sender.process) else { return true }
        return process.state == .dead || process.sender != sender
    }

    func observeApplications() {
        cluster.addObserver { [weak self] cluster, observation in
            if case .process(let number, .dead) = observation, let process = cluster.applications[number] {
                self?.closeRequests(of: process)
            }
        }
    }

    /// Closes the connections of a process that has died. A write that Consul has received can still take effect.
    private func closeRequests(of process: ApplicationProcess) {
        for id in applicationRequests.filter({ $0.value == process.name }).keys.inOrder {
            _ = disconnect(id)
            cluster.journal.recordEnd(id, .hangUp, now: cluster.now)
            cluster.effects.append(.drop(id))
        }
    }
}

extension Effect {
    /// The request that ends with this effect.
    var completedRequest: RequestID? {
        switch self {
        case .respond(let id, _), .end(let id), .hangUp(let id, _, _), .drop(let id): id
        default: nil
        }
    }
}
