// SPDX-License-Identifier: MIT

/// A reload that has removed an agent's services and checks, and is loading them again one by one
/// (`consul agent/agent.go reloadConfigInternal`).
struct LocalReload: Sendable {
    fileprivate var remaining: ArraySlice<LocalDefinition>
    /// The checks from before the reload. Those that still exist keep their status and output.
    let checks: SortedMap<HealthCheck>
    fileprivate let nodeMeta: StringMap?
    /// Anti-entropy starts no sync during a reload. Syncs that were already waiting still run, and remove whatever is
    /// missing at that moment from the catalog.
    var pausedSyncs: [LocalAntiEntropy.Action] = []
}

extension LocalAgent {
    /// Removes all services and checks, and prepares to load those from the configuration and the data directory. A
    /// single `-dev` agent loses the registrations made through the API.
    mutating func beginReload(_ configuration: AgentConfiguration, _ files: LocalFiles, node: Node, at now: Instant) {
        let stored = settings.persists ? files : LocalFiles()
        reload = LocalReload(
            remaining: LocalDefinition.all(of: configuration, and: stored)[...],
            checks: SortedMap(state.allChecks.map { (key: $0.id, value: $0) }),
            nodeMeta: node.meta
        )

        for service in state.allServices {
            remove(service: service.id, keepingFiles: settings.persists)
        }
        for check in state.allChecks {
            remove(check: check.id, keepingFiles: settings.persists)
        }

        definitionError = nil
        loadCheckStates(stored)
        drainSignals(at: now)
    }

    /// Loads the next service or check. The reload ends after the last one, or at the first error.
    mutating func continueReload(at now: Instant) {
        if let next = reload?.remaining.popFirst() {
            load(next, at: now)
        }
        guard reload?.remaining.isEmpty == true || definitionError != nil, let ended = reload.take() else { return }

        // The node still counts as synced, so the catalog gets its new metadata only with the next full sync.
        node.meta = definitionError == nil ? ended.nodeMeta : [:]
        drainSignals(at: now)
        perform(ended.pausedSyncs, at: now)
    }

    /// Performs all steps of a reload at once.
    mutating func reload(_ configuration: AgentConfiguration, _ files: LocalFiles, node: Node, at now: Instant) {
        beginReload(configuration, files, node: node, at: now)
        while reload != nil {
            continueReload(at: now)
        }
    }
}
