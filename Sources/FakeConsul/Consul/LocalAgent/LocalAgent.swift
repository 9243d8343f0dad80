// SPDX-License-Identifier: MIT

/// Manages the services and checks of one agent: registers, checks, syncs and removes them (`consul agent/agent.go`).
///
/// Its methods take inputs and emit effects, which the cluster performs. While a sync is writing, the local state must
/// not change. Consul holds a lock during all writes of a sync, so every call that touches the local state waits, even
/// through an outage.
package struct LocalAgent: Sendable {
    /// An input for the agent. Most inputs are queued while a sync is writing.
    indirect enum Input: Sendable {
        case timer(LocalTimer)
        case probed(CheckRun, ProbeResult)
        case readCatalog(Result<CatalogNodeView, ConsulError>)
        case readAlias(CheckRun, Result<AliasedNode, ConsulError>)
        case readServiceConfig(CheckRun, Result<CentralConfig, ConsulError>)
    }

    struct AliasedNode: Sendable {
        var checks: [HealthCheck]
        var hasService: Bool
        var index: UInt64
    }

    var state: LocalState
    var settings: LocalSettings
    var tokens = AgentTokens()
    /// The token with all permissions that registers the services and checks of the seed data; empty without ACLs.
    var seedToken: String = ""
    /// True if the servers have rejected the agent's own token in the last full sync. Anti-entropy then writes nothing.
    var isTokenRejected: Bool = false
    var node: Node
    var antiEntropy: LocalAntiEntropy
    var random: SeededRandom
    /// The order of the work that Consul takes from its maps of services and checks.
    var mapOrders: SeededRandom
    var syncs = LocalSyncQueue()

    var runners = CheckRunners()
    var exposed = ExposedChecks()
    var centralConfigWatches = SortedMap<CentralConfigWatch>()
    /// The last reported states of TTL checks, which survive restarts.
    var persistedStates = SortedMap<PersistedCheckState>()
    var isDiskFull = false
    /// True between the steps of a change, such as a reload. Other changes wait, but reads and syncs don't.
    var isChanging = false
    /// Nil unless a reload has removed the services and checks, and is loading them again.
    var reload: LocalReload?
    /// The reason why a service or check of the configuration is invalid; nil if all are valid.
    package var definitionError: String?
    private var runCount: UInt64 = 0
    private var effects: [LocalEffect] = []
    private var queuedInputs: [Input] = []

    init(node: Node, settings: LocalSettings, random: SeededRandom) {
        state = LocalState(nodeName: node.name)
        state.checkSettings = settings.checks
        self.settings = settings
        self.node = node
        self.random = random.fork("checks")
        mapOrders = random.fork("map orders")
        antiEntropy = LocalAntiEntropy(
            every: settings.antiEntropyInterval,
            random: random.fork("anti-entropy")
        )
    }

    /// True while a sync is writing. Nothing may read or change the local state until it ends.
    var isSyncing: Bool { syncs.isWriting }

    /// True if a new change has to wait.
    var isLocked: Bool { isSyncing || isChanging }

    mutating func emit(_ effect: LocalEffect) {
        effects.append(effect)
    }

    mutating func log(
        _ level: LogLevel,
        _ message: String,
        _ values: AgentLog.Values = [:]
    ) {
        guard settings.isObserved else { return }
        emit(.log(level, AgentLog.Line("agent", message, values)))
    }

    mutating func takeEffects() -> [LocalEffect] {
        effects.takeAll()
    }

    mutating func nextRunNumber() -> UInt64 {
        runCount += 1
        return runCount
    }

    // MARK: Inputs

    /// Starts syncing. The services and checks of the configuration must already be registered.
    mutating func start(at now: Instant) {
        emit(.schedule(.reap, at: now + settings.checks.reapInterval))
        perform(antiEntropy.start(), at: now)
        log(.info, "started state syncer")
        drainSignals(at: now)
    }

    mutating func receive(_ input: Input, at now: Instant) {
        if case .timer(.antiEntropy(let timer)) = input {
            return perform(antiEntropy.fired(timer), at: now)
        }
        guard !isSyncing else { return queuedInputs.append(input) }
        handle(input, at: now)
        drainSignals(at: now)
    }

    private mutating func handle(_ input: Input, at now: Instant) {
        switch input {
        case .timer(.check(let run)):
            checkDue(run, at: now)
        case .timer(.serviceConfig(let run)):
            retryServiceConfig(run)
        case .readServiceConfig(let run, let result):
            readServiceConfig(run, result, at: now)
        case .timer(.deferredSync(let check)):
            state.deferredSyncDue(check: check)
        case .timer(.reap):
            reap(at: now)
        case .timer(.antiEntropy):
            break
        case .probed(let run, let result):
            probed(run, result, at: now)
        case .readCatalog(let result):
            readCatalog(result, at: now)
        case .readAlias(let run, let result):
            readAlias(run, result, at: now)
        }
    }

    mutating func serverCameUp(at now: Instant) {
        perform(antiEntropy.serverCameUp(), at: now)
    }

    mutating func restartSync(after delay: Duration, at now: Instant) {
        perform(antiEntropy.restart(after: delay), at: now)
    }

    // MARK: Signals

    /// The maximum number of rounds in which a change propagates from alias to alias. Circular aliases could propagate
    /// it forever. Beyond this limit, they wait for their next regular evaluation.
    private static let maxAliasRounds = 64

    /// Handles the local state's signals until there are none left. A sync starts last because it blocks the state.
    mutating func drainSignals(at now: Instant) {
        var needsSync = false
        var rounds = 0

        // Thousands of services may have changed, and few agents have aliases.
        lazy var hasAliases = runners.all.contains { $0.kind == .alias }
        while true {
            let signals = state.takeSignals()
            if signals.isEmpty {
                break
            }

            rounds += 1
            // Evaluate the aliases of a service once per round: a registration may add thousands of checks.
            var notified = SortedMap<Bool>()
            for signal in signals {
                switch signal {
                case .syncRequested:
                    needsSync = true
                case .touched(let service):
                    emit(.touch(service: service))
                case .aliasesNotified(let service):
                    guard rounds <= Self.maxAliasRounds, notified[service] == nil else { continue }
                    notified[service] = true
                    if hasAliases {
                        evaluateAliases(of: service, at: now)
                    }
                case .syncDeferred(let check):
                    let interval = settings.checks.updateInterval
                    emit(
                        .schedule(
                            .deferredSync(check: check),
                            at: now + interval / 2 + random.duration(upTo: interval)
                        )
                    )
                }
            }
        }

        if needsSync {
            syncSeedDataIfTokenIsRejected(at: now)
            perform(antiEntropy.changed(), at: now)
        }
    }

    mutating func processQueuedInputs(at now: Instant) {
        for input in queuedInputs.takeAll() {
            handle(input, at: now)
            drainSignals(at: now)
        }
    }
}

indirect enum LocalEffect: Sendable {
    /// Start a timer. It replaces an earlier one with the same name.
    case schedule(LocalTimer, at: Instant)
    case cancel(LocalTimer)
    /// Send this write to the servers, and pass the outcome to `writeCompleted`.
    case write(LocalWrite)
    /// Read the catalog's data for this node, allowing stale reads, and pass the result to `readCatalog`.
    case readCatalog(token: String)
    /// Read the checks of another node for an alias check. Blocks until the index exceeds `minIndex`.
    case readAlias(check: CheckRun, node: String, token: String, minIndex: UInt64)
    /// Read a proxy's settings from the configuration entries, and pass them to `readServiceConfig`. Blocks like
    /// `readAlias`.
    case readServiceConfig(CheckRun, CentralConfigRequest, minIndex: UInt64)
    case probe(CheckRun, CheckType)
    case cancelProbe(CheckRun)
    /// Wake the blocking queries on the agent's services, and those on this service if there is one.
    case touch(service: String?)
    case log(LogLevel, AgentLog.Line)
    case file(LocalFile)
}

enum LocalTimer: Hashable, Sendable {
    /// A TTL expires, a probe is due, a stopped check's probe is overdue, or an alias is evaluated again.
    case check(CheckRun)
    case deferredSync(check: String)
    case serviceConfig(CheckRun)
    case antiEntropy(LocalAntiEntropy.Timer)
    case reap
}

/// One registration of a check. It tells timers and results from those of earlier registrations with the same ID.
struct CheckRun: Hashable, Sendable {
    let checkID: String
    let number: UInt64
}

package enum LocalFile: Equatable, Sendable {
    case write(Folder, id: String, [UInt8])
    case remove(Folder, id: String)

    /// A file's name is the SHA-256 of its ID. In `data` and `serf`, it is the ID itself.
    package enum Folder: String, Sendable, CaseIterable {
        case data = "."
        case services, checks
        case checkState = "checks/state"
        case serf
    }
}
