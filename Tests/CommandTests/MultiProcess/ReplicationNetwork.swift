// SPDX-License-Identifier: MIT

import FakeConsulTestSupport

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Simulates processes that share a world, in virtual time. Their connections have latency, and can break or hang.
///
/// A copy of the world is the list of the events that it has applied. Each write has a number.
final class ReplicationNetwork {
    enum Event {
        case message(PeerMessage, over: PeerConnectionID, to: Int)
        case opened(PeerConnectionID, expected: String?, at: Int)
        case closed(PeerConnectionID, at: Int)
        case wake(Int)
        case review(Int, incarnation: Int)
        case write
        case fault
        case work(() -> Void)
    }

    let seed: UInt64
    var processes: [Process] = []
    private(set) var now = Instant(nanoseconds: 1_000_000_000_000)
    private var queue = EventQueue<Event>()
    var random: SeededRandom
    /// The other end of each connection.
    private var ends: [PeerConnectionID: (link: PeerConnectionID, process: Int)] = [:]
    private var lastLink: PeerConnectionID = 0
    /// The connection ends that send their hello as members of the WAN pool.
    private var wanLinks: Set<PeerConnectionID> = []
    /// The arrival time of each connection's last message, so that messages stay in order.
    private var busy: [PeerConnectionID: Instant] = [:]
    /// The processes that others cannot reach. Their messages wait.
    var isolated: Set<Int> = []
    private var held: [Event] = []
    private var lastWrite: UInt64 = 0
    /// The join IDs of the processes whose clients have written.
    private var writers: [UInt64: UInt64] = [:]
    private var nextComparison = Instant(nanoseconds: 0)
    /// The writes that were acknowledged to their clients.
    private(set) var acknowledged: Set<String> = []
    /// The serials of the writes whose leader's process exited before it could respond.
    private(set) var lost: Set<UInt64> = []
    /// The reasons of failed handshakes, by process.
    private(set) var rejections: [Int: [String]] = [:]
    var violation: String?
    var hasFaults = true
    /// False if faults may also affect a majority of the processes at the same time.
    var keepsMajority = true
    var writes = true
    /// The average number of ticks between two checkpoints, which are expensive if the processes have agents.
    private let ticksPerCheckpoint: UInt64 = 8
    /// The number of times that a process has loaded a snapshot.
    var loads = 0

    init(seed: UInt64) {
        self.seed = seed
        random = SeededRandom(seed: seed, name: "sharing")
        queue.schedule(at: now + .milliseconds(50), .write)
    }

    // MARK: Processes

    @discardableResult
    func start(
        _ name: String,
        isServer: Bool = true,
        nodeID: String = "",
        joining contact: Int? = nil,
        host: ReplicatedHost? = nil
    ) -> Int {
        let number = processes.count
        var own = PeerHello()
        own.name = name
        own.address = name
        own.datacenter = "dc1"
        own.nodeName = name
        own.nodeID = nodeID

        if let host {
            own = PeerHello(host.agent.identity, startingAt: now)
        }

        processes.append(Process(own.name, isServer: isServer, makeCore(own)))
        processes[number].host = host
        begin(number, joining: contact)
        return number
    }

    private func makeCore(_ process: PeerHello) -> ProcessReplication {
        // The time at which a world begins identifies it.
        now = now + .nanoseconds(1)
        var own = process
        own.joinStartedAt = now
        own.worldStartedAt = now
        own.launchedAt = now
        own.federation = own.datacenter
        own.memberCount = 1
        return ProcessReplication(localPeer: own, seed: 1, random: random.fork("\(own.nodeName) \(now.nanoseconds)"))
    }

    private func begin(_ number: Int, joining contact: Int?) {
        let process = processes[number]
        process.joins = contact != nil
        process.events = []
        process.isAlone = false
        process.isWaiting = false
        queue.schedule(
            at: now + ProcessReplication.tickInterval,
            .review(number, incarnation: process.incarnation)
        )

        if let contact {
            connect(number, to: contact, expected: nil)
        }
    }

    func kill(_ number: Int) {
        let process = processes[number]
        process.isRunning = false
        process.hangs = false
        process.incarnation += 1

        for contact in process.core.connections {
            cut(contact.id, at: number)
        }

        process.host?.hangUpAll()
    }

    /// - Parameter peersFile: the `peers.json` that the new process finds, if any.
    func restart(_ number: Int, joining contact: Int, peersFile: [UInt8]? = nil) {
        let process = processes[number]
        process.isRunning = true
        process.core = makeCore(process.core.localPeer)

        if var plan = try? process.host?.record.plan() {
            do {
                if let peersFile {
                    _ = try plan.recover(from: peersFile)
                }
            } catch {
                violation = error.message
            }

            process.host = ReplicatedHost(plan, now: now)
        }

        begin(number, joining: contact)
    }

    func heal() {
        isolated = []
        for process in processes {
            process.hangs = false
        }
        releaseHeld()
    }

    func hang(_ number: Int, for duration: Duration) {
        processes[number].hangs = true
        after(duration) { [self] in
            processes[number].hangs = false
            releaseHeld()
        }
    }

    private func releaseHeld() {
        for event in held.takeAll() {
            if isHeld(event) {
                held.append(event)
                continue
            }

            if case .wake(let number) = event {
                processes[number].wake = now
            }

            queue.schedule(at: now, event)
        }
    }

    // MARK: Connections

    /// Makes a process join another one by hand.
    func join(_ number: Int, to target: Int) {
        connect(number, to: target, expected: nil)
    }

    private func connect(_ number: Int, to target: Int, expected: String?) {
        let near = lastLink + 1
        let far = lastLink + 2
        lastLink += 2

        if processes[number].core.localPeer.datacenter != processes[target].core.localPeer.datacenter {
            // Processes of one world call each other at the LAN port.
            wanLinks.formUnion(expected == nil ? [near, far] : [near])
        }

        if processes[target].isRunning {
            ends[near] = (far, target)
            ends[far] = (near, number)
            send(.opened(far, expected: nil, at: target), over: near, from: number)
        } else {
            send(.closed(near, at: number), over: near, from: target)
        }

        deliver(number, .opened(near, expectedPeer: expected))
    }

    /// Breaks a connection at one end. The other end learns it later.
    func cut(_ link: PeerConnectionID, at number: Int) {
        guard let end = ends.removeValue(forKey: link) else { return }
        send(.closed(end.link, at: end.process), over: link, from: number)
    }

    private func send(_ event: Event, over link: PeerConnectionID, from sender: Int) {
        let delay = random.duration(in: .microseconds(50)..<(.microseconds(900)))
        let time = max(now + delay, (busy[link] ?? now) + .nanoseconds(1))
        busy[link] = time
        queue.schedule(at: time, event)
    }

    private func isHeld(_ event: Event) -> Bool {
        let (link, target): (PeerConnectionID, Int)
        switch event {
        case .message(_, let over, let to):
            link = over
            target = to
        case .opened(let over, _, let at), .closed(let over, let at):
            link = over
            target = at
        case .wake(let number), .review(let number, _):
            return processes[number].hangs
        case .write, .fault, .work:
            return false
        }

        if processes[target].hangs || isolated.contains(target) {
            return true
        }

        return ends[link].map { isolated.contains($0.process) } ?? false
    }

    // MARK: Time

    func schedule(_ event: Event, after delay: Duration) {
        queue.schedule(at: now + delay, event)
    }

    func after(_ delay: Duration, _ work: @escaping () -> Void) {
        schedule(.work(work), after: delay)
    }

    func run(for duration: Duration) {
        let limit = now + duration
        while violation == nil, let (time, event) = queue.popNext(upTo: limit) {
            now = time
            if now >= nextComparison {
                nextComparison = now + .milliseconds(100)
                compareCopies()
            }

            if isHeld(event) {
                held.append(event)
            } else {
                handle(event)
            }
        }

        now = limit
    }

    private func handle(_ event: Event) {
        switch event {
        case .message(let message, let link, let number):
            if ends[link] != nil, processes[number].isRunning {
                deliver(number, .received(message, over: link))
            }
        case .opened(let link, let expected, let number):
            if processes[number].isRunning {
                deliver(number, .opened(link, expectedPeer: expected))
            } else {
                cut(link, at: number)
            }
        case .closed(let link, let number):
            ends[link] = nil
            if processes[number].isRunning {
                deliver(number, .closed(link))
            }
        case .wake(let number):
            let process = processes[number]
            guard process.isRunning, process.wake == now else { return }
            process.wake = nil
            deliver(number, .deadlineReached)
            if let due = worldDeadline(of: process), due <= now {
                deliver(number, .worldDeadlineReached)
            }
        case .review(let number, let incarnation):
            guard processes[number].incarnation == incarnation else { return }

            queue.schedule(at: now + ProcessReplication.tickInterval, .review(number, incarnation: incarnation))
            review(number)

            if random.below(ticksPerCheckpoint) == 0 {
                checkpoint(at: number)
            }

            // An agent with `retry_join` tries again.
            let process = processes[number]
            if process.joins, process.core.connections.isEmpty, process.core.replicatedLog.members.count < 2 {
                let other = (number + 1 + Int(random.below(UInt64(processes.count - 1)))) % processes.count
                join(number, to: other)
            }
        case .write:
            queue.schedule(at: now + random.duration(in: .milliseconds(5)..<(.milliseconds(60))), .write)
            if writes {
                write(at: Int(random.below(UInt64(processes.count))))
            }
        case .fault:
            injectRandomFault()
        case .work(let work):
            work()
        }
    }

    /// The next time at which something happens in the world of the leading process.
    private func worldDeadline(of process: Process) -> Instant? {
        guard process.core.isLeader, !process.core.replicatedLog.isTimeEventPending else { return nil }
        return process.host?.world.cluster.machines.nextDeadline
    }

    private func review(_ number: Int) {
        var states: [String: ProcessState] = [:]
        for process in processes {
            if let host = processes[number].host {
                states[process.name] = host.state(of: process.name)
                continue
            }

            // A copy of the world knows only those that have joined.
            if processes[number].living[process.name] == nil {
                continue
            }

            var state = ProcessState()
            state.hasServer = process.isServer
            state.isRunning = processes[number].living[process.name] ?? false
            states[process.name] = state
        }

        deliver(number, .tick(states))
    }

    private func write(at number: Int) {
        let process = processes[number]
        guard process.isRunning,
            !process.hangs,
            process.core.phase.isShared,
            !process.isWaiting,
            !process.isAlone
        else {
            return
        }

        lastWrite += 1
        writers[lastWrite] = process.core.joinID
        deliver(number, .proposed(.input(.resolverAnswer(lastWrite, nil))))
    }

    func deliver(_ number: Int, _ input: ReplicationInput) {
        let process = processes[number]
        process.effects += process.core.handle(input, at: now, worldTime: now)

        if process.isBusy {
            return
        }

        process.isBusy = true
        while !process.effects.isEmpty {
            perform(process.effects.removeFirst(), process, number)
        }

        process.isBusy = false
        if process.core.needsStorageFlush {
            return deliver(number, .dataPersisted)
        }

        let deadlines = [process.core.nextDeadline, worldDeadline(of: process)].compactMap { $0 }
        guard let next = deadlines.min(), next != process.wake else { return }

        process.wake = max(next, now + .nanoseconds(1))
        queue.schedule(at: max(next, now + .nanoseconds(1)), .wake(number))
    }

    // MARK: Effects

    private func perform(_ effect: ReplicationEffect, _ process: Process, _ number: Int) {
        switch effect {
        case .connect(let other):
            let target = processes.lastIndex { $0.core.localPeer.address == other.address }
            connect(number, to: target ?? number, expected: other.name)
        case .sendHello(var hello, let link):
            hello.purpose = wanLinks.contains(link) ? .wan : .lan
            perform(.send(.hello(hello), over: link), process, number)
        case .send(let message, let link):
            guard let end = ends[link] else { return }
            send(.message(message, over: end.link, to: end.process), over: link, from: number)
        case .close(let link):
            cut(link, at: number)
        case .leaveWorld:
            process.isWaiting = true
            process.isAlone = false
            process.events = []
            process.living = [:]
            process.host?.enterWorld(seed: 0, at: now)
        case .proposeJoin:
            let records = process.host.map { [$0.record] } ?? []
            deliver(number, .proposed(.input(.processJoined(process: process.core.localPeer, records))))
        case .begin(let seed, let time):
            process.host?.enterWorld(seed: seed, at: time)
            process.events = []
            process.living = [:]
            add("world \(seed) \(time.nanoseconds)", to: process)
        case .reset:
            add("reset", to: process)
        case .apply(let event, let time, let index):
            apply(event, at: time, index, process, number)
        case .save(let snapshot):
            save(snapshot, at: number)
        case .load(let snapshot):
            load(snapshot, into: process)
        case .serve:
            process.isWaiting = false
            process.host?.serve(process.name)
        case .tickNow:
            review(number)
        case .detach:
            process.isAlone = true
        case .beginResync:
            process.events = []
        case .endResync:
            process.isAlone = false
        case .rejected(_, let reason, _):
            rejections[number, default: []].append(reason)
        case .skipped:
            violation = "seed \(seed): \(process.name): \(effect)"
        case .release(let id):
            acknowledged.insert("write \(id.serial)")
            process.host?.release(id)
        case .failWithLeaderLost(let id):
            lost.insert(id.serial)
            process.host?.respond(id, .text("EOF", .internalServerError))
        case .fail(let id):
            process.host?.respond(id, .text("No cluster leader", .internalServerError))
        case .failPendingRequests:
            break
        }
    }

    private func apply(
        _ event: ReplicatedEvent,
        at time: Instant,
        _ index: LogIndex,
        _ process: Process,
        _ number: Int
    ) {
        do {
            for input in try process.host?.apply(event, at: time, index, mark: process.core.joinID) ?? [] {
                deliver(number, input)
            }
        } catch {
            violation = "seed \(seed): \(process.name): \(error)"
        }

        switch event {
        case .input(.processJoined(let other, _)):
            process.living[other.name] = true
            process.isLast = false
            add("\(other.name) joined \(other.joinStartedAt.nanoseconds)", to: process)
        case .input(.processExited(let name)):
            process.living[name] = false
            add("\(name) ended", to: process)
        case .input(.resolverAnswer(let count, _)):
            let write = "write \(count)"
            if process.events.contains(write) {
                violation = "seed \(seed): \(process.name) has \(write) twice"
            }

            add(write, to: process)
            // A server that lives in two worlds could lead in both.
            if process.isLast,
                processes.count(where: { $0.isServer && process.living[$0.name] == true }) > 1
            {
                violation = "seed \(seed): \(process.name) has \(write) before the others have ended"
            }

            // A write succeeds only while most servers live, as in Consul.
            let living = process.living.values.count { $0 }
            guard !process.isAlone, living > process.living.count / 2 else { return }

            deliver(number, .dataChanged(index))
            if writers[count] == process.core.joinID {
                deliver(number, .responseReady(RequestID(slot: 0, serial: count), at: index, leader: nil))
            }
        case .takeover(let since):
            process.isLast = true
            add("continued \(since.nanoseconds)", to: process)
        case .time:
            add("time \(time.nanoseconds)", to: process)
        case .input(.request(_, let id, _)):
            add("request \(id.joinID) \(id.serial)", to: process)
        default:
            add("\(event)", to: process)
        }
    }

    private func add(_ event: String, to process: Process) {
        process.events.append(event)
    }
}
