// SPDX-License-Identifier: MIT

extension LocalAgent {
    /// Syncs local changes for a request. `syncs.isDone` returns true for the ticket when the sync has ended.
    mutating func syncForRequest(at now: Instant) -> UInt64 {
        // Consul's aliases react before the sync, while a removed service is still in the local state. So they pass,
        // and notice the removal only at their next regular evaluation.
        for id in state.takeRemovedAliasTargets() {
            evaluateAliases(of: id, at: now)
        }
        let ticket = syncs.appendForRequest()
        resume(at: now)
        return ticket
    }

    mutating func perform(_ actions: [LocalAntiEntropy.Action], at now: Instant) {
        for action in actions {
            switch action {
            case .schedule(let timer, let delay):
                emit(.schedule(.antiEntropy(timer), at: now + delay))
            case _ where reload != nil:
                reload?.pausedSyncs.append(action)
            case .syncInFull:
                emit(.readCatalog(token: tokens.agentOrUser))
            case .syncChanges:
                syncs.append(.antiEntropy(inFull: false))
                resume(at: now)
            }
        }
    }

    mutating func readCatalog(_ result: Result<CatalogNodeView, ConsulError>, at now: Instant) {
        switch result {
        case .success(let view):
            isTokenRejected = false
            state.compare(with: view, node: node)
            syncs.append(.antiEntropy(inFull: true))
            resume(at: now)
        case .failure(let error):
            isTokenRejected = error.status == .forbidden
            finishedFullSync(failingWith: error.message, at: now)
            if isTokenRejected, !seedToken.isEmpty {
                state.markOutOfSync(registeredWith: seedToken)
                syncSeedDataIfTokenIsRejected(at: now)
            }
        }
    }

    /// Keeps the seed data in the catalog while anti-entropy can't run. Other registrations wait, as in Consul.
    mutating func syncSeedDataIfTokenIsRejected(at now: Instant) {
        let origin = LocalSyncQueue.Origin.seedData(token: seedToken)
        guard isTokenRejected, !seedToken.isEmpty, reload == nil, !syncs.waiting.contains(origin) else { return }

        syncs.append(origin)
        resume(at: now)
    }

    /// Handles the inputs that have waited for a sync. Then runs the waiting syncs, until one has something to write.
    mutating func resume(at now: Instant) {
        guard !syncs.isWriting, !syncs.isAdvancing else { return }
        syncs.isAdvancing = true
        processQueuedInputs(at: now)
        while beginNextSync() {
            advanceSync(at: now)
        }
        syncs.isAdvancing = false
    }

    /// Sends the next write of the current sync, or ends it.
    private mutating func advanceSync(at now: Instant) {
        guard var write = syncs.run?.next(in: &state, tokens: tokens) else {
            finishSync(at: now)
            return drainSignals(at: now)
        }

        write.service = write.service?.transmitted(settings.release)
        emit(.write(write))
    }

    private mutating func beginNextSync() -> Bool {
        guard syncs.begin(over: state, using: &mapOrders) else { return false }
        if state.isNodeInSync {
            log(.debug, "Node info in sync")
        }
        return true
    }

    private mutating func finishSync(at now: Instant) {
        guard let (origin, failure) = syncs.end() else { return }

        switch origin {
        case .request, .seedData:
            if let failure {
                log(.error, "failed to sync changes", ["error": failure])
            }
        case .antiEntropy(inFull: true):
            finishedFullSync(failingWith: failure, at: now)
        case .antiEntropy(inFull: false):
            if let failure {
                logAntiEntropy("failed to sync changes", failure)
            }
            perform(antiEntropy.finished(inFull: false, successfully: failure == nil), at: now)
        }

        emit(.touch(service: nil))
    }

    /// Continues the current sync. If that ends, the next one waits for `resume`, so that requests can go first.
    mutating func writeCompleted(_ write: LocalWrite, _ outcome: LocalWrite.Outcome, at now: Instant) {
        state.receive(outcome, of: write)
        syncs.run?.receive(outcome, of: write)
        report(write, outcome)

        syncs.isAdvancing = true
        advanceSync(at: now)
        syncs.isAdvancing = false
    }

    private mutating func finishedFullSync(failingWith error: String?, at now: Instant) {
        if let error {
            logAntiEntropy("failed to sync remote state", error)
        }
        perform(antiEntropy.finished(inFull: true, successfully: error == nil), at: now)
    }

    private mutating func logAntiEntropy(_ message: String, _ error: String) {
        guard settings.isObserved else { return }
        emit(.log(.error, AgentLog.Line("agent.anti_entropy", message, ["error": error])))
    }

    private mutating func report(_ write: LocalWrite, _ outcome: LocalWrite.Outcome) {
        guard settings.isObserved else { return }

        let messages = Self.logMessages(for: write.target)
        switch outcome {
        case .done:
            log(.info, messages.done, messages.id.isEmpty ? [:] : [messages.what: messages.id])
        case .denied(let accessor):
            let id = messages.id.isEmpty ? node.id : messages.id
            log(.warn, messages.denied + " blocked by ACLs", [messages.what: id, "accessorID": accessor])
        case .failed(let error):
            log(
                .warn,
                messages.failed,
                messages.id.isEmpty ? ["error": error] : [messages.what: messages.id, "error": error]
            )
        }
    }

    private static func logMessages(
        for target: LocalWrite.Target
    ) -> (what: String, id: String, done: String, denied: String, failed: String) {
        switch target {
        case .node:
            ("node", "", "Synced node info", "Node info update", "Syncing node info failed.")
        case .service(let id):
            ("service", id, "Synced service", "Service registration", "Syncing service failed.")
        case .check(let id):
            ("check", id, "Synced check", "Check registration", "Syncing check failed.")
        case .removedService(let id):
            ("service", id, "Deregistered service", "Service deregistration", "Deregistering service failed.")
        case .removedCheck(let id):
            ("check", id, "Deregistered check", "Check deregistration", "Deregistering check failed.")
        }
    }
}
