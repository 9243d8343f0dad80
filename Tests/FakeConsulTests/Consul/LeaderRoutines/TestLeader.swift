// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness

/// A leader without a cluster. Commands are applied immediately, and the test advances the time.
final class TestLeader: MeshLeader {
    private(set) var now = Instant(nanoseconds: 1_764_000_000_000_000_000)
    let since = Instant(nanoseconds: 1_764_000_000_000_000_000)
    let restoredAt: Instant? = nil
    let identity: AgentIdentity
    let configuration: AgentConfiguration
    let acl: ACLSettings
    var tokens = AgentTokens()
    var random = SeededRandom(seed: 1)
    let store = StateStore()
    let primaryDatacenter = TestPrimary()
    let meshOfPrimary = TestPrimaryMesh()

    var members: [(identity: AgentIdentity, status: Member.Status)] = []
    var knownServers: [AutopilotTracker.KnownServer] = []
    var group = RaftConfiguration()
    var canChangeGroup = true
    private(set) var health: AutopilotTracker
    private(set) var forcedToLeave: [ServerID] = []

    /// All commands that were proposed.
    private(set) var commands: [Command] = []
    private(set) var logged: [String] = []
    private var queue = EventQueue<() -> Void>()
    private var routines: [any LeaderRoutine] = []

    /// - Parameter text: settings in HCL, on top of `-dev`.
    init(_ text: String = "") throws {
        let plan = try AgentPlan.development(text)
        identity = plan.identity
        configuration = plan.configuration
        acl = ACLSettings(configuration)
        health = AutopilotTracker(startedAt: since)
    }

    func begin(_ routines: any LeaderRoutine...) {
        self.routines = routines
        for routine in routines {
            routine.begin()
        }
    }

    func advance(by duration: Duration) {
        let end = now + duration
        while let (deadline, work) = queue.popNext(upTo: end) {
            now = max(now, deadline)
            work()
        }
        now = end
    }

    func primaryApplies(_ command: Command) {
        for routine in routines {
            routine.primaryApplied(command)
        }
    }

    // MARK: Leader

    var clock: Instant { now }
    var commitIndex: LogIndex { store.appliedIndex }
    var primary: any PrimaryDatacenter { primaryDatacenter }
    var primaryMesh: any PrimaryMesh { meshOfPrimary }

    func inMapOrder<Element>(_ elements: [Element]) -> [Element] {
        random.inMapOrder(elements)
    }

    func runAfter(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        queue.schedule(at: now + delay, work)
    }

    func cancel(_ event: EventID) {
        queue.cancel(event)
    }

    func duration(of counted: Duration) -> Duration {
        counted
    }

    func propose(_ command: Command, then proceed: @escaping Completion<CommandResult>) {
        commands.append(command)
        let result = store.apply(command, index: store.appliedIndex + 1, at: now)
        for routine in routines {
            routine.applied(command, result)
        }
        proceed(.success(result))
    }

    func invalidate(session id: String) {
        propose(.session(.delete(id: id)))
    }

    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line) {
        logged.append(line().message)
    }

    func measure(_ event: Metric.Event, _ values: [String], since start: Instant) {}

    func revoke(because error: String) {
        routines = []
    }

    func changeGroup(_ change: MembershipChange, if isNeeded: @escaping (RaftConfiguration) -> Bool) {
        guard isNeeded(group) else { return }

        switch change {
        case .addVoter(let id, let address):
            add(RaftServer(suffrage: .voter, id: id, address: address))
        case .addNonvoter(let id, let address):
            add(RaftServer(suffrage: .nonvoter, id: id, address: address))
        case .demoteVoter:
            break
        case .remove(let id):
            group.servers.removeAll { $0.id == id }
        }
    }

    private func add(_ server: RaftServer) {
        group.servers.removeAll { $0.id == server.id }
        group.servers.append(server)
    }

    func checkHealth() {}

    func forceLeave(_ id: ServerID) {
        forcedToLeave.append(id)
    }
}

/// A primary datacenter whose responses the test supplies.
final class TestPrimary: PrimaryDatacenter {
    var configEntries: Result<(entries: [ConfigEntry], index: UInt64), ConsulError> = .failure(.noPathToDatacenter)
    var acls: Result<PrimaryACLs, ConsulError> = .failure(.noPathToDatacenter)

    func read(_ records: ReplicatedACLs, _ request: PrimaryACLs.Request, _ completed: @escaping Completion<PrimaryACLs>)
    {
        completed(acls)
    }

    func readConfigEntries(
        beyond index: UInt64,
        _ completed: @escaping Completion<(entries: [ConfigEntry], index: UInt64)>
    ) {
        completed(configEntries)
    }
}
