// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import FakeConsulHarness

/// An agent without a cluster, for testing background tasks. The test supplies the servers' responses and advances the
/// time.
final class TestAgent: RunningAgent {
    private(set) var now = Instant(nanoseconds: 1_764_000_000_000_000_000)
    let identity: AgentIdentity
    let configuration: AgentConfiguration
    let random = RandomStreams(seed: 1)
    let memberCount = 3
    var coordinate = Coordinate.origin

    /// The error of all calls to servers, or nil.
    var failure: ConsulError?
    /// The content of every key.
    var document: [UInt8]?
    /// The coordinates that the leader has accepted.
    private(set) var coordinates: [Coordinate] = []
    private(set) var orders: [RemoteCommandAction] = []
    private var queue = EventQueue<() -> Void>()

    init() throws {
        let plan = try AgentPlan.development("disable_remote_exec = false")
        identity = plan.identity
        configuration = plan.configuration
    }

    func advance(by duration: Duration) {
        let end = now + duration
        while let (deadline, work) = queue.popNext(upTo: end) {
            now = max(now, deadline)
            work()
        }
        now = end
    }

    private func response<Value>(_ value: Value) -> Result<Value, ConsulError> {
        failure.map { .failure($0) } ?? .success(value)
    }

    // MARK: RunningAgent

    func runAfter(_ delay: Duration, _ work: @escaping () -> Void) -> EventID {
        queue.schedule(at: now + delay, work)
    }

    func cancel(_ event: EventID) {
        queue.cancel(event)
    }

    func log(_ level: LogLevel, _ line: @autoclosure () -> AgentLog.Line) {}

    func readKey(
        _ key: KVKey,
        _ consistency: ConsistencyMode,
        _ purpose: String,
        _ completed: @escaping Completion<[UInt8]?>
    ) {
        completed(response(document))
    }

    func write(_ command: Command, _ completed: @escaping Completion<CommandResult>) {
        completed(response(.accepted(true)))
    }

    func send(_ coordinate: Coordinate, _ completed: @escaping Completion<Void>) {
        if failure == nil {
            coordinates.append(coordinate)
        }
        completed(response(()))
    }

    func run(_ command: RemoteCommand) -> CommandID? {
        orders.append(.run(command))
        return CommandID(number: UInt64(orders.count))
    }

    func order(_ order: RemoteCommandAction, to command: CommandID) {
        orders.append(order)
    }
}
