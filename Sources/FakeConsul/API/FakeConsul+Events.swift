// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Something that has happened in the cluster.
    public struct Event: Hashable, Sendable {
        /// The kinds of events. Agents and service instances have the names that faults use, such as `s1` or `web-2`.
        public enum Kind: Hashable, Sendable {
            /// A datacenter has a new leader, in the sense of ``FakeConsul/leader(of:)``.
            case leaderChanged(datacenter: String, leader: String)
            /// A datacenter no longer has a running leader.
            case leaderLost(datacenter: String)
            /// The process of an agent or a service instance has started.
            case processStarted(String)
            /// The process of an agent or a service instance has crashed or shut down.
            case processExited(String)
            /// The process of an agent or a service instance has been paused.
            case processPaused(String)
            /// A paused process runs again.
            case processResumed(String)
            /// The leader of an agent's datacenter sees the agent with another gossip status. Changes during an
            /// election are reported when there is a leader again.
            case memberChanged(String, MemberState.Status)
            /// A fault has been injected. This includes failure modes and wire rules.
            case faultInjected(FaultState)
            /// A fault has been undone or has expired. Faults that take no time, such as `scale`, have no such event.
            case faultEnded(FaultState)
            /// The simulation has been reset. The following events belong to the new cluster.
            case reset
        }

        /// The virtual time of the event.
        public var time: VirtualInstant
        /// The kind of event.
        public var kind: Kind
    }

    /// Returns the cluster's events from now on.
    ///
    /// ```swift
    /// let events = try await consul.events()
    /// try await consul.inject(.crash(.leader))
    /// for try await event in events {
    ///     if case .leaderChanged(_, let leader) = event.kind { return leader }
    /// }
    /// ```
    ///
    /// Inside `simulate`, the clock moves while you wait. Elsewhere, waiting doesn't advance a manual clock.
    ///
    /// The sequence continues after ``reset()``. It ends when the simulation stops, and when a run of `simulate` begins
    /// or ends.
    ///
    /// - Parameter bufferSize: the maximum number of unread events. If there are more, the sequence delivers the
    ///   buffered ones, and then throws ``FakeConsulError`` with the code `bufferOverflow`.
    /// - Throws: ``FakeConsulError`` if the simulation has been stopped, or `bufferSize` is less than 1.
    public func events(bufferSize: Int = 10_000) throws(FakeConsulError) -> Events {
        guard bufferSize > 0 else { throw FakeConsulError("must be at least 1", field: "bufferSize") }

        let host = try runningHost()
        host.run()
        if host.onWorldChange == nil {
            eventFeed = EventFeed(on: host)
        }

        let buffer = EventBuffer(capacity: bufferSize)
        eventFeed?.add(buffer, in: host.world.cluster)
        return Events(loop: loop, buffer: buffer)
    }

    /// The events of a cluster, from ``FakeConsul/events(bufferSize:)``.
    ///
    /// Each event is delivered once, so a second loop continues where the first one stopped. For independent readers,
    /// call `events` for each. Holding the sequence does not keep the simulation running.
    public struct Events: AsyncSequence, Sendable {
        fileprivate let loop: EventLoop
        fileprivate let buffer: EventBuffer

        /// An iterator over the events.
        public struct AsyncIterator: AsyncIteratorProtocol {
            fileprivate let events: Events

            /// Waits for the next event. Returns nil at the end of the sequence.
            ///
            /// - Throws: `CancellationError`, or ``FakeConsulError`` with the code `bufferOverflow`.
            public mutating func next() async throws -> Event? {
                let buffer = events.buffer
                // A finished buffer doesn't need the loop, which may have stopped or belong to another run by now.
                while !buffer.isFinished {
                    do {
                        try await events.loop.suspend(for: "a cluster event") { _, resume in
                            buffer.whenReadable { resume(.success(())) }
                        }
                    } catch let error as FakeConsulError where error.code == .stopped {
                        break
                    }

                    if let event = try buffer.take() {
                        return event
                    }
                }
                return try buffer.take()
            }
        }

        /// Returns an iterator over the unread events.
        public func makeAsyncIterator() -> AsyncIterator {
            AsyncIterator(events: self)
        }
    }
}

/// The unread events of one subscriber. Any thread may use `isFinished` and `take`; the rest is for the event loop.
private final class EventBuffer: @unchecked Sendable {
    private struct State {
        var events: ArraySlice<FakeConsul.Event> = []
        var isFinished = false
        var hasOverflowed = false
    }

    private let capacity: Int
    private let state = Locked(State())
    private var readers: [(id: Int, wake: () -> Void)] = []
    private var lastID = 0

    init(capacity: Int) {
        self.capacity = capacity
    }

    var isFinished: Bool { state { $0.isFinished } }

    /// Removes the oldest event. Returns nil if there is none.
    func take() throws -> FakeConsul.Event? {
        let (event, hasOverflowed) = state { ($0.events.popFirst(), $0.hasOverflowed) }
        if event == nil, hasOverflowed {
            let reason = "more than \(counted(capacity, "event")) were unread; read them sooner, or raise bufferSize"
            throw FakeConsulError(.bufferOverflow, reason)
        }
        return event
    }

    /// Calls `wake` as soon as there is an event or the buffer is finished. Returns the closure that cancels this.
    func whenReadable(_ wake: @escaping () -> Void) -> () -> Void {
        lastID += 1
        readers.append((lastID, wake))
        if state({ $0.isFinished || !$0.events.isEmpty }) {
            wakeReaders()
        }
        return { [self, id = lastID] in readers.removeAll { $0.id == id } }
    }

    func append(_ event: FakeConsul.Event) {
        state { state in
            if state.events.count == capacity {
                state.hasOverflowed = true
                state.isFinished = true
            } else if !state.isFinished {
                state.events.append(event)
            }
        }
        wakeReaders()
    }

    func finish() {
        state { $0.isFinished = true }
        wakeReaders()
    }

    private func wakeReaders() {
        for reader in readers.takeAll() {
            reader.wake()
        }
    }
}

/// Turns the observations of a host's cluster into events. Must only be used on the event loop's thread.
final class EventFeed {
    private struct Subscriber {
        /// Weak, so that a subscription ends with its sequence.
        weak var buffer: EventBuffer?
    }

    private var subscribers: [Subscriber] = []
    /// The last reported state, by datacenter or by the number of an agent or instance. Outdated without subscribers.
    private var leaders: LeaderTracker
    private var processes: [Int: MachineCondition] = [:]
    private var members: [Int: Member.Status] = [:]

    fileprivate init(on host: Host) {
        leaders = LeaderTracker(host.world.cluster)
        observe(host.world.cluster)
        host.onWorldChange = { [self] world in
            guard let cluster = world?.cluster else { return finish() }

            observe(cluster)
            readState(of: cluster)
            emit(.reset, in: cluster)
        }
    }

    fileprivate func add(_ buffer: EventBuffer, in cluster: Cluster) {
        if subscribers.isEmpty {
            readState(of: cluster)
        }
        subscribers.append(Subscriber(buffer: buffer))
    }

    /// Ends all current subscriptions.
    func finish() {
        for subscriber in subscribers.takeAll() {
            subscriber.buffer?.finish()
        }
    }

    private func observe(_ cluster: Cluster) {
        cluster.addObserver { [self] in record($1, in: $0) }
    }

    private func readState(of cluster: Cluster) {
        leaders = LeaderTracker(cluster)
        processes = [:]
        members = [:]

        for agent in cluster.agents {
            let observer = leaders[agent.identity.datacenter].map { cluster.agents[$0] }
            processes[agent.number] = cluster.links[agent.machine]
            // Without a leader, only the next one's deviations from a healthy cluster are reported.
            members[agent.number] = observer.map { cluster.membership.status(of: agent, seenBy: $0) } ?? .alive
        }

        for process in cluster.applications.all {
            processes[process.number] = process.state
        }
        for instance in cluster.instances.all {
            processes[instance.number] = cluster.links[instance.machine]
        }
    }

    private func record(_ observation: Observation, in cluster: Cluster) {
        guard !subscribers.isEmpty else { return }

        switch observation {
        case .fault(let fault, let isOver) where !fault.isPart:
            let state = cluster.state(of: fault)
            emit(isOver ? .faultEnded(state) : .faultInjected(state), in: cluster)
        case .process(let number, let condition):
            updateProcess(number, condition, in: cluster)
        case .saw(let observer, let member, _) where leaders[cluster.agents[member].identity.datacenter] == observer:
            updateMember(cluster.agents[member], seenBy: cluster.agents[observer], in: cluster)
        default:
            break
        }

        if let (datacenter, leader) = leaders.update(after: observation, in: cluster) {
            report(leader, of: datacenter, in: cluster)
        }
    }

    private func updateProcess(_ number: Int, _ condition: MachineCondition, in cluster: Cluster) {
        let previous = processes.updateValue(condition, forKey: number) ?? .dead
        guard condition != previous else { return }

        let name = cluster.name(of: number)
        switch condition {
        case .dead: emit(.processExited(name), in: cluster)
        case .frozen: emit(.processPaused(name), in: cluster)
        case .running: emit(previous == .frozen ? .processResumed(name) : .processStarted(name), in: cluster)
        }
    }

    private func report(_ leader: Agent?, of datacenter: String, in cluster: Cluster) {
        guard let leader else { return emit(.leaderLost(datacenter: datacenter), in: cluster) }

        emit(.leaderChanged(datacenter: datacenter, leader: leader.name), in: cluster)
        for member in cluster.agents where member.identity.datacenter == datacenter {
            updateMember(member, seenBy: leader, in: cluster)
        }
    }

    private func updateMember(_ member: Agent, seenBy leader: Agent, in cluster: Cluster) {
        let status = cluster.membership.status(of: member, seenBy: leader)
        if members.updateValue(status, forKey: member.number) != status {
            emit(.memberChanged(member.name, status.state), in: cluster)
        }
    }

    private func emit(_ kind: FakeConsul.Event.Kind, in cluster: Cluster) {
        subscribers.removeAll { $0.buffer?.isFinished != false }
        for subscriber in subscribers {
            subscriber.buffer?.append(FakeConsul.Event(time: cluster.now, kind: kind))
        }
    }
}
