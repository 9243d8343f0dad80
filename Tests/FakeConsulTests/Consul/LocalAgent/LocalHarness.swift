// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// A `LocalAgent` without a cluster. The test advances time, and decides whether writes succeed.
final class LocalHarness {
    var agent: LocalAgent
    private(set) var now = Instant(nanoseconds: 1_764_000_000_000_000_000)
    private var timers: [LocalTimer: Instant] = [:]
    /// The writes that were sent to the servers, in order.
    private(set) var writes: [LocalWrite] = []
    private(set) var probes: [CheckRun] = []
    private(set) var files: [LocalFile] = []
    private(set) var lines: [AgentLog.Line] = []
    var logged: [String] { lines.map(\.message) }
    var catalog = CatalogNodeView()
    /// The error for unreachable servers; nil if they are reachable.
    var failure: String?
    /// Keeps writes in flight until `release`.
    var holdsWrites = false
    private var held: [LocalWrite] = []

    init(_ change: (inout LocalSettings) -> Void = { _ in }) {
        var settings = LocalSettings()
        change(&settings)
        agent = LocalAgent(
            node: Node(id: "i", name: "node1", address: "127.0.0.1"),
            settings: settings,
            random: SeededRandom(seed: 1)
        )
    }

    func start() {
        perform { $0.start(at: $1) }
    }

    func perform(_ body: (inout LocalAgent, Instant) throws -> Void) rethrows {
        defer { applyEffects() }
        try body(&agent, now)
    }

    /// Makes a change as a request would. Returns true if its sync has finished.
    @discardableResult
    func request(_ body: (inout LocalAgent, Instant) throws -> Void) rethrows -> UInt64 {
        var ticket: UInt64 = 0
        try perform {
            try body(&$0, $1)
            ticket = $0.syncForRequest(at: $1)
        }
        return ticket
    }

    func advance(by duration: Duration) {
        let end = now + duration
        while let next = timers.min(by: { ($0.value, "\($0.key)") < ($1.value, "\($1.key)") }),
            next.value <= end
        {
            timers[next.key] = nil
            now = max(now, next.value)
            perform { $0.receive(.timer(next.key), at: $1) }
        }

        now = end
    }

    func probed(_ id: String, _ status: HealthStatus, _ output: String = "") {
        guard let run = agent.runners[id]?.run else { return }
        perform { $0.receive(.probed(run, ProbeResult(status: status, output: output)), at: $1) }
    }

    func release() {
        holdsWrites = false
        let writes = held
        held = []
        for write in writes {
            finish(write)
        }
    }

    func status(_ id: String) -> String? {
        agent.state.check(id)?.status.name
    }

    private func applyEffects() {
        while true {
            let effects = agent.takeEffects()
            if effects.isEmpty {
                return
            }

            for effect in effects {
                applyEffects(effect)
            }
        }
    }

    private func applyEffects(_ effect: LocalEffect) {
        switch effect {
        case .schedule(let timer, let deadline):
            timers[timer] = deadline
        case .cancel(let timer):
            timers[timer] = nil
        case .write(let write):
            writes.append(write)
            if holdsWrites {
                held.append(write)
            } else {
                finish(write)
            }
        case .readCatalog:
            let error = failure.map { ConsulError.internal($0) }
            agent.receive(.readCatalog(error.map { .failure($0) } ?? .success(catalog)), at: now)
        case .probe(let run, _):
            probes.append(run)
        case .file(let file):
            files.append(file)
        case .log(_, let line):
            lines.append(line)
        case .readAlias, .readServiceConfig, .cancelProbe, .touch:
            break
        }
    }

    private func finish(_ write: LocalWrite) {
        agent.writeCompleted(write, failure.map { .failed($0) } ?? .done, at: now)
        agent.resume(at: now)
        applyEffects()
    }
}
