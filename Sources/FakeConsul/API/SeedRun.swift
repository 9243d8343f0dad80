// SPDX-License-Identifier: MIT

/// The progress of a test with one seed. `simulate` reports it, and the `SeedRunner` acts on it.
final class SeedRun: Sendable {
    /// The result of the first run of `simulate`.
    struct Outcome {
        let run: SimulationOutcome
        let allowsInconclusive: Bool
    }

    private struct State {
        var hasSimulated = false
        var outcome: Outcome?
        var result: Result<Bool, any Error>?
    }

    let search: SharedSearch
    let run: SeedSearch.Run
    let hasPorts: Bool
    /// Opens when the test has called `simulate`, or has passed without it.
    let setUp = Latch()
    /// Opens when all lower seeds have passed.
    let turn = Latch()

    /// Opens when the seed gets its turn, or is discarded.
    private let decision = Latch()
    private let state = Locked(State())
    private let capacity: SeedCapacity
    private let name: TestName
    private let onChange: @Sendable () -> Void

    /// - Parameter capacity: the capacity that has been reserved for the seed.
    init(
        _ run: SeedSearch.Run,
        of search: SharedSearch,
        named name: TestName,
        hasPorts: Bool,
        capacity: SeedCapacity,
        onChange: @escaping @Sendable () -> Void
    ) {
        self.run = run
        self.search = search
        self.name = name
        self.hasPorts = hasPorts
        self.capacity = capacity
        self.onChange = onChange
    }

    var hasSimulated: Bool { state { $0.hasSimulated } }
    var outcome: Outcome? { state { $0.outcome } }
    /// The test's result: true if it passed. Nil while it runs.
    var result: Result<Bool, any Error>? { state { $0.result } }

    func giveTurn() {
        turn.open()
        decision.open()
    }

    func discard() {
        decision.open()
    }

    /// Waits for `giveTurn` or `discard`. It ignores cancellation, so that a seed can't hide its failures that way.
    func awaitDecision() async {
        if !decision.isOpen {
            await Task { try? await decision.wait() }.value
        }
    }

    func beginSimulation() {
        state { $0.hasSimulated = true }
        setUp.open()
        onChange()
    }

    func endFirstRun(_ outcome: Outcome) {
        state { $0.outcome = outcome }
        capacity.releaseCore()
        onChange()
    }

    /// Shows new failures, because their report has to wait for further runs.
    func printNotices() {
        search.takeNotices().forEach(name.printProgress)
    }

    func end(_ result: Result<Bool, any Error>) {
        if outcome == nil {
            capacity.releaseCore()
        }
        capacity.releaseCluster()

        state { $0.result = result }
        if case .success(true) = result {
            setUp.open()
        }
        onChange()
    }
}

/// Limits the seeds of all tests in the process.
///
/// A test can always run one seed, and more only while a core is free. So no test ever waits for another one.
package final class SeedCapacity: Sendable {
    private let cores: Int
    /// A seed that waits for its turn has a cluster, but needs no core.
    private let used = Locked((cores: 0, clusters: 0))

    /// Each cluster has a thread and up to four descriptors, and the usual limit is 1,024 of those.
    private static let maxClusters = 128

    package init(cores: Int) {
        self.cores = cores
    }

    /// Reserves a core and a cluster. Returns false if there is none.
    ///
    /// - Parameter bytes: the memory that the cluster needs at its start. Four times as much must be available.
    func reserve(bytes: Int, evenIfFull: Bool) -> Bool {
        let clusters = min(3 * cores, Self.maxClusters, Memory.limit.bytes / max(1, 4 * bytes))
        return used { used in
            guard evenIfFull || used.cores < cores && used.clusters < clusters else { return false }

            used.cores += 1
            used.clusters += 1
            return true
        }
    }

    func releaseCore() {
        used { $0.cores -= 1 }
    }

    func releaseCluster() {
        used { $0.clusters -= 1 }
    }
}

/// Lets tasks wait for something that happens once.
package final class Latch: Sendable {
    /// Nil once the latch is open.
    private let waiters = Locked<[AsyncStream<Void>.Continuation]?>([])

    package init() {}

    var isOpen: Bool { waiters { $0 == nil } }

    package func open() {
        for waiter in waiters({ $0.take() }) ?? [] {
            waiter.finish()
        }
    }

    /// - Throws: `CancellationError` if the task is cancelled before the latch opens.
    package func wait() async throws {
        let (stream, waiter) = AsyncStream.makeStream(of: Void.self)
        guard waiters({ $0?.append(waiter) }) != nil else { return }

        for await _ in stream {}
        guard isOpen else { throw CancellationError() }
    }
}
